"""The accepted differences. Each is a row of the table in host/manual/nat.md, and any other difference is a bug."""
from collections.abc import Callable
from typing import NamedTuple

from probes import Probe
from topology import PRIVATE_PORT, PUBLISHED_PORT, ROUTED_CLIENTS, Topology
from traffic import Result


class Difference(NamedTuple):
    topology: Topology
    probe: Probe
    expected: Result
    actual: Result

    @property
    def server(self) -> str:
        """The container that the probe addresses, or the label of another target."""
        return self.probe.publisher or self.probe.target.split("/")[0]

    @property
    def crosses_hosts(self) -> bool:
        """Whether the probe passes between two hosts once the containers are spread."""
        containers, probe = self.topology.containers, self.probe
        if probe.is_query or self.server not in containers:
            return False
        if probe.client in containers:
            return containers[probe.client].host != containers[self.server].host
        is_local = probe.client == "lan" or (probe.client == "host" and probe.publisher)
        return not is_local and containers[self.server].host != 1


Rules = dict[str, Callable[[Difference], bool]]


def _is_host_address(label: str) -> bool:
    return label.split("/")[0] in ("host", "gateway", "h1", "h2", "h3")


def _old_docker_admits_routed_clients(d: Difference) -> bool:
    container = d.topology.containers.get(d.server)
    return (d.probe.client in ROUTED_CLIENTS and d.probe.port == PUBLISHED_PORT and not d.actual.server
            and container is not None and any(port.protocol == d.probe.protocol for port in container.ports))


def _new_docker_drops_exempt_replies(d: Difference) -> bool:
    return ("exempt" in d.topology.rules and (d.probe.target, d.probe.family) == ("lan", 4) and not d.expected.replied
            and d.actual == Result("lan", f"{d.probe.client}/{next(iter(d.topology.networks))}", True))


def _new_docker_uses_the_outgoing_address(d: Difference) -> bool:
    client = d.topology.containers.get(d.probe.client)
    return (client is not None and any(d.topology.networks[name].host_ipv4 for name in client.networks)
            and bool(d.probe.publisher) and d.actual.source.startswith("gateway/")
            and d.expected == d.actual._replace(source="host/second"))


def _proxy_loses_udp_replies(d: Difference) -> bool:
    return d.probe.protocol == "udp" and bool(d.probe.publisher) and d.actual == d.expected._replace(replied=True)


def _siblings_skip_the_firewall(d: Difference) -> bool:
    client, target = d.probe.client, d.probe.target
    return (_is_banned_port(d) and client in d.topology.containers and not d.expected.server
            and d.actual == Result(d.server, f"{client}/{target.partition('/')[2]}", True))


def _is_banned_port(d: Difference) -> bool:
    probe = d.probe
    return "ban-port" in d.topology.rules and (probe.protocol, probe.family, probe.port) == ("tcp", 4, PRIVATE_PORT)


def _reverse_name_is_full(d: Difference) -> bool:
    return d.probe.protocol == "PTR" and d.actual.server == f"{d.expected.server}.ipvland.internal"


def _first_network_by_name_answers(d: Difference) -> bool:
    if d.probe.protocol not in ("A", "AAAA"):
        return False
    containers, name = d.topology.containers, d.probe.target
    owners = {network: [f"{each.name}/{network}" for each in containers.values() if network in each.networks
                        and (each.name == name or (each.alias, each.networks[0]) == (name, network))]
              for network in containers[d.probe.client].networks}
    networks = sorted(network for network in owners if owners[network])
    if len(networks) < 2:
        return False
    has_records = d.probe.protocol == "A" or d.topology.networks[networks[0]].ipv6
    return d.actual.server == (", ".join(owners[networks[0]]) if has_records else "no data")


def _ipv6_loopback_is_refused(d: Difference) -> bool:
    return ((d.probe.target, d.probe.family) == ("loopback", 6) and not d.actual.server
            and any(d.topology.networks[name].ipv6 for name in d.topology.containers[d.server].networks))


FROM_BRIDGE: Rules = {
    "name in several networks": _first_network_by_name_answers,
    "reverse names": _reverse_name_is_full,
    "ports on ::1": _ipv6_loopback_is_refused,
    "routed clients of a published container port": _old_docker_admits_routed_clients,
    "replies without masquerading": _new_docker_drops_exempt_replies,
    "host_ipv4 at a published port": _new_docker_uses_the_outgoing_address,
    "UDP replies through a published port": _proxy_loses_udp_replies,
    "firewall between siblings": _siblings_skip_the_firewall,
}


def _multicast_stays_on_its_host(d: Difference) -> bool:
    hosts = {container.name: container.host for container in d.topology.containers.values()}
    return d.probe.protocol == "multicast" and d.actual.server.split() == [
        name for name in d.expected.server.split() if name == "host" or hosts[name] == hosts[d.probe.client]]


def _source_is_a_host(d: Difference) -> bool:
    return (d.crosses_hosts and d.actual._replace(source=d.expected.source) == d.expected
            and _is_host_address(d.actual.source)
            and (_is_host_address(d.expected.source) or d.expected.source in ROUTED_CLIENTS))


def _firewall_sees_other_hosts(d: Difference) -> bool:
    if not d.crosses_hosts or d.probe.family != 4:
        return False
    if not d.actual.server and (_is_banned_port(d) or "only-lan-on-eth0" in d.topology.rules):
        return True
    # A container in two networks replies to another host through its default route.
    return ("strict-paths" in d.topology.rules and d.probe.client == "host" and not d.actual.replied
            and len(d.topology.containers[d.server].networks) > 1)


BETWEEN_HOSTS: Rules = {
    "multicast": _multicast_stays_on_its_host,
    "source address": _source_is_a_host,
    "gateway": lambda d: d.crosses_hosts and d.probe.target.startswith("gateway/") and not d.actual.server,
    "firewall between hosts": _firewall_sees_other_hosts,
}
