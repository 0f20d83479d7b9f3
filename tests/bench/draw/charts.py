"""Selects the results for each plot."""
import re
import statistics
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from bars import Bar, Panel

NAMES = {
    "bird": "BIRD", "frr": "FRR", "gobgp": "GoBGP", "limit": "C baseline", "cni": "CNI + host-local",
    "etcd": "etcd, one member", "etcd3": "etcd, three members", "alone": "one rack, plain ipvlan",
    "rack": "one rack, with tunnels", "tunnel": "two racks, tunnel", "router": "two racks, router",
    "flannel": "two racks, flannel stand-in",
}
OURS = re.compile("ipvland|nat=on|pods|host with NAT|closed|dns=on|rack|tunnel|router")


class Results:
    def __init__(self, records: list[dict[str, Any]], directory: Path) -> None:
        self._records = records
        self._directory = directory

    def select(self, section: str, **conditions: Any) -> list[dict[str, Any]]:
        return [r for r in self._records if r["section"] == section and conditions.items() <= r.items()]

    def list_values(self, section: str, key: str) -> list[Any]:
        return list(dict.fromkeys(record[key] for record in self.select(section)))

    def compare(self, title: str, section: str, key: str, **conditions: Any) -> Panel:
        """Returns a bar for each system: the median of its records, in which a list counts as its maximum."""
        systems: dict[str, list[dict[str, Any]]] = {}
        for record in self.select(section, **conditions):
            if record.get(key) is not None and record[key] is not False:  # False means that it timed out
                systems.setdefault(record["system"], []).append(record)
        bars = []
        for system, records in sorted(systems.items(), key=lambda item: item[0] != "ipvland"):
            value = statistics.median(max(r[key]) if isinstance(r[key], list) else r[key] for r in records)
            bars.append(Bar(NAMES.get(system, system), value, bool(OURS.fullmatch(system)), _format_ratio(records[-1])))
        return Panel(title, bars)

    def read_output(self, component: str) -> str:
        """Returns the text that a component benchmark has printed."""
        path = self._directory / f"{component}.txt"
        return path.read_text() if path.exists() else ""


def _format_ratio(record: dict[str, Any]) -> str:
    if "ratio" not in record:
        return ""
    interval = " to ".join(f"{bound:.2f}" for bound in record["interval"] or ())
    return f"×{record['ratio']:.2f}" + (f" ({interval})" if interval else "")


def containers(results: Results) -> Iterator[Panel]:
    """Time until a container answers another host. × is ipvland's ratio to the peer, with its 95 % interval"""
    rows = results.list_values("containers", "what")
    for what in sorted(rows, key=lambda row: ("at once" in row, "later" in row, "docker" not in row)):
        kind = results.select("containers", what=what)[0]["kind"]
        yield results.compare(f"{what}, ms ({kind} links)", "containers", "ms", what=what)


def single_route(results: Results) -> Iterator[Panel]:
    """Time until one route is in the other hosts' kernels"""
    for table in results.list_values("one", "table"):
        if results.select("one", table=table, system="ipvland"):
            for name, key in ("median", "p50_ms"), ("p99", "p99_ms"):
                yield results.compare(f"{table:,} existing routes, {name}, ms", "one", key, table=table)
    for title, what in ("block already owned", "begins"), ("withdrawal, with ipvland's link deletion", "ends"):
        yield results.compare(f"{title}, ms", "flip", "p50_ms", what=what)


def bulk_routes(results: Results) -> Iterator[Panel]:
    """Time until all routes have changed in the other hosts' kernels"""
    for count in sorted(results.list_values("announced", "n")):
        for title, section in ("advertised", "announced"), ("withdrawn", "withdrawn"):
            yield results.compare(f"{count:,} {title}, s", section, "s", n=count)


def failures(results: Results) -> Iterator[Panel]:
    """Failures and restarts"""
    yield results.compare("host link down: routes withdrawn, s", "lost", "gone_s")
    yield results.compare("host link up: routes restored, s", "lost", "back_s")
    yield results.compare("daemon killed: routes lost on other hosts", "killed", "lost")
    yield results.compare("late joiner: all routes installed, s", "late", "s")


def joins(results: Results) -> Iterator[Panel]:
    """Joining and removing an endpoint, one at a time"""
    for section in "join", "leave":
        for held in results.list_values(section, "held"):
            if results.select(section, held=held, system="ipvland"):
                yield results.compare(f"{section} with {held:,} endpoints, ms", section, "p50_ms", clients=1, held=held)


def allocation(results: Results) -> Iterator[Panel]:
    """Durable address allocation"""
    for title, key, clients in ("one client, ms", "p50_ms", 1), ("64 clients, per second", "per_s", 64):
        bars = []
        for record in results.select("allocate", clients=clients):
            label = NAMES.get(record["system"], record["system"])
            for state, name in ("held", "in use"), ("resting", "in cooldown"):
                label = f"with {record[state]:,} {name}" if record.get(state) else label
            bars.append(Bar(label, record[key], record["system"] == "ipvland"))
        yield Panel(title, sorted(bars, key=lambda bar: not bar.is_ours))


def cni(results: Results) -> Iterator[Panel]:
    """Duration of a CNI call"""
    output = results.read_output("cni")
    peer = "".join(re.findall(r"\w+ \+ host-local", output))
    for title, theirs, ours in re.findall(r"^(\d+ leases.*(?:ADD|DEL)) +([\d.]+) \(\S+\) +([\d.]+) \(", output, re.M):
        yield Panel(f"{title}, ms", [Bar("ipvland", float(ours), True), Bar(peer, float(theirs), False)])


def claim(results: Results) -> Iterator[Panel]:
    """A block claim on three voters and a put on three etcd members, both with TLS"""
    for role in "leader", "follower":
        for r in results.select("fleet claim", what=f"on_{role}")[:1]:
            put = r["etcd_put_ms"]
            for title, ours, theirs in (("without the client's cost", r["claim_ms"], put - r["etcd_read_ms"]),
                                        ("end to end", r["new_block_ms"], put)):
                yield Panel(f"on the {role}, {title}, ms", [Bar("ipvland", ours, True), Bar("etcd", theirs, False)])


def dns(results: Results) -> Iterator[Panel]:
    """DNS"""
    rates = re.findall(r"^(\w+): (\d+) queries/s", results.read_output("dns"), re.M)
    yield Panel("queries per second", [Bar(system, float(rate), system == "ipvland") for system, rate in rates])
    yield results.compare("query for an external name, ms", "relay", "ms")


def racks(results: Results) -> Iterator[Panel]:
    """Traffic between two containers, within a rack and between racks"""
    yield results.compare("throughput, Mbit/s", "racks", "mbit_per_s")
    yield results.compare("round trip, ms", "racks", "ms")


def nat(results: Results) -> Iterator[Panel]:
    """NAT. × is the ratio to the first bar, with its 95 % interval"""
    for what in results.list_values("nat", "what"):
        yield results.compare(f"{what}: throughput, Mbit/s", "nat", "value", what=what, unit="Mbit/s")
        yield results.compare(f"{what}: round trip, µs", "nat", "value", what=what, unit="us")


def policy(results: Results) -> Iterator[Panel]:
    """A closed network and an open one"""
    yield results.compare("join, ms", "policy join", "ms")
    for what in results.list_values("policy throughput", "what"):
        yield results.compare(f"{what}, Gbit/s", "policy throughput", "gbit_per_s", what=what)


def encryption(results: Results) -> Iterator[Panel]:
    """An encrypted network and plain WireGuard"""
    yield results.compare("throughput, Gbit/s", "encryption", "gbit_per_s")


# Each chart's docstring is its title. The value names the result files that it is drawn from.
CHARTS = {
    containers: "containers", single_route: "one flip", bulk_routes: "bulk bulk100k", failures: "lost killed late",
    joins: "endpoints", allocation: "addresses", cni: "house", claim: "claim", dns: "dns relay", racks: "racks",
    nat: "nat", policy: "policy", encryption: "encryption",
}
