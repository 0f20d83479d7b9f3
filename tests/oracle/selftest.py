"""Gives the ipvland sites deliberate faults, each of which the comparison must report."""
from collections.abc import Callable
from dataclasses import replace

from topology import Container, Event, Network, Port, Topology

FRONT = Network("front", "on", internal=False, ipv6=True, prefix_length=24, allowed=None, host_ipv4=False)
BACK = replace(FRONT, name="back", internal=True)
WEB = Container("c0", 2, ("front",), "web", (Port("", 8000, "tcp"), Port("127.0.0.1", 8001, "udp")), None)
DB = Container("c1", 3, ("back",), "db", (), None)
APP = Container("c2", 1, ("front", "back"), None, (), None)


def _create(networks: list[Network], containers: list[Container], rules: tuple[str, ...] = ()) -> Topology:
    return Topology(0, {each.name: each for each in networks}, {each.name: each for each in containers}, rules,
                    Event("restart", APP.name))


TOPOLOGY = _create([FRONT, BACK], [WEB, DB, APP])
FAULTY = {
    "single": _create([FRONT, replace(BACK, internal=False)], [replace(WEB, ports=(Port("", 8001, "udp"),)), DB, APP],
                      rules=("snat",)),
    "spread": _create([replace(FRONT, allowed="vpn"), BACK], [WEB, replace(DB, alias=None), APP]),
}
EXPECTED = [
    "c1 -> internet 80/tcp over IPv6: bridge: nothing; single: lan from host",
    "lan -> host 8000/tcp of c0 over IPv4: bridge: c0 from lan; single: nothing",
    "lan -> host 8001/udp of c0 over IPv4: bridge: nothing; single: c0 from lan",
    "c0 -> internet 80/udp over IPv4: bridge: lan from host; single: lan from host/second",
    "vpn -> c0/front 81/tcp over IPv4: single: nothing; spread: c0 from host",
    "c2 queries A db: single: c1/back; spread: no name",
]


def run(check: Callable[[Topology, dict[str, Topology]], list[str]]) -> list[str]:
    reported = check(TOPOLOGY, FAULTY)
    missed = [f"not reported: {line}" for line in EXPECTED if line not in reported]
    return missed and missed + reported
