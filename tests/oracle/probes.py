"""Lists the connections and DNS queries to try in a topology. They name addresses by label, so they fit every site."""
from collections.abc import Iterator
from typing import NamedTuple

from topology import PRIVATE_PORT, PUBLISHED_PORT, ROUTED_CLIENTS, Topology

PROTOCOLS = ("tcp", "udp")
EXTERNAL_NAME = "www.example.test"


class Probe(NamedTuple):
    """
    The labels are CONTAINER/NETWORK, gateway/NETWORK, 'loopback', those of machines.OUTSIDE, and 'host' with its
    other addresses. 'host' is the publisher's host, or else the client's, or else h1.
    """
    client: str
    protocol: str  # tcp, udp, multicast, or a DNS query type
    target: str  # a label, or a DNS name
    family: int = 4
    port: int = 53
    publisher: str = ""  # the container whose published port this is

    @property
    def is_query(self) -> bool:
        return self.protocol.isupper()

    def __str__(self) -> str:
        if self.is_query:
            return f"{self.client} queries {self.protocol} {self.target}" + (" (IPv6)" if self.family == 6 else "")
        published = f" of {self.publisher}" if self.publisher else ""
        return f"{self.client} -> {self.target} {self.port}/{self.protocol}{published} over IPv{self.family}"


def list_probes(topology: Topology, names: list[str]) -> list[Probe]:
    """Takes the names to query, so that those of a removed container are included."""
    probes = [*_list_direct(topology), *_list_published(topology), *_list_multicast(topology),
              *_list_queries(topology, names)]
    return [probe for probe in probes if not _needs_vpn_on_another_host(topology, probe)]


def list_names(topology: Topology) -> list[str]:
    names = {EXTERNAL_NAME, "missing"}
    for container in topology.containers.values():
        own = [container.name, *filter(None, [container.alias])]
        names.update(own, (f"{name}.{network}" for name in own for network in container.networks))
    return sorted(names)


def _needs_vpn_on_another_host(topology: Topology, probe: Probe) -> bool:
    """Only h1 has a link to 'vpn'."""
    container = probe.client if probe.target == "vpn" else probe.publisher if probe.client == "vpn" else ""
    return bool(container) and topology.containers[container].host != 1


def _list_endpoints(topology: Topology) -> list[tuple[str, int]]:
    return [(f"{container.name}/{network}", family) for container in topology.containers.values()
            for network in container.networks for family in topology.networks[network].families]


def _list_gateways(topology: Topology) -> list[tuple[str, int]]:
    return sorted({(f"gateway/{label.split('/')[1]}", family) for label, family in _list_endpoints(topology)})


def _list_direct(topology: Topology) -> Iterator[Probe]:
    endpoints = _list_endpoints(topology)
    machines = [(label, family) for label in ("host", "internet", *ROUTED_CLIENTS) for family in (4, 6)]
    for client in (*topology.containers, "host", *ROUTED_CLIENTS):
        others = machines + _list_gateways(topology) if client in topology.containers else []
        for target, family in endpoints + others:
            for protocol in PROTOCOLS:
                yield from (Probe(client, protocol, target, family, port) for port in (PUBLISHED_PORT, PRIVATE_PORT))


def _list_published(topology: Topology) -> Iterator[Probe]:
    for publisher in topology.containers.values():
        for client in (*topology.containers, "host", "lan", "vpn"):
            targets = [("host", 4), ("host", 6), ("host/second", 4)]
            if client == "host":
                targets += [("loopback", 4), ("loopback", 6)]
            elif client in topology.containers:
                network = topology.networks[topology.containers[client].networks[0]]
                targets += [(f"gateway/{network.name}", family) for family in network.families]
            yield from (Probe(client, protocol, target, family, port.number, publisher.name)
                        for port in publisher.ports for target, family in targets for protocol in PROTOCOLS)


def _list_multicast(topology: Topology) -> Iterator[Probe]:
    """The target is the sender's own endpoint, which selects the link."""
    for label, family in _list_endpoints(topology):
        if family == 4:
            yield Probe(label.split("/")[0], "multicast", label, family, PRIVATE_PORT)


def _list_queries(topology: Topology, names: list[str]) -> Iterator[Probe]:
    for client in topology.containers:
        for name in names:
            kinds = ("A", "AAAA") if "." in name and name != EXTERNAL_NAME else ("A", "AAAA", "MX", "TXT", "SRV")
            yield from (Probe(client, kind, name) for kind in kinds)
        yield from (Probe(client, "PTR", label, family) for label, family in _list_endpoints(topology))
