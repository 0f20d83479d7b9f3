"""Builds a topology with Docker's API, on bridges or on ipvland. The machines of all sites have the same addresses."""
import json
import subprocess
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from ipaddress import ip_address, ip_interface
from pathlib import Path
from typing import Any, TypeVar

import operator_rules
from fleet.namespaces import ip
from machines import IMAGE, OUTSIDE, SECOND_LINK, Host, create_lan
from topology import PUBLISHED_PORT, Container, Network, Topology

T = TypeVar("T")
# The manual allows a change 10 s to reach every host.
SETTLE_S = 10
# Docker 27 made this the default.
IPV6_FIREWALL = {"ip6tables": True, "experimental": True}


def concurrently(action: Callable[[T], Any], items: Iterable[T]) -> None:
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(action, items))


class Site:
    """Hosts whose networks are Docker's bridges."""

    def __init__(self, name: str, host_count: int, logs: Path) -> None:
        self.name = name
        self.hosts = [Host(name, number, logs) for number in range(1, host_count + 1)]
        self.addresses: dict[tuple[str, int], str] = {}  # by label and family
        self.subnets: dict[tuple[str, int], str] = {}  # by network and family
        self._undo: dict[Host, str] = {}

    def boot(self) -> None:
        create_lan(self.name, self.hosts)
        concurrently(self._boot_host, self.hosts)

    def build(self, topology: Topology) -> None:
        self.topology = topology
        concurrently(self._create_network, topology.networks.values())
        concurrently(self._run_container, topology.containers.values())
        self._read_addresses()
        concurrently(self._apply_rules, self.hosts)

    def apply_event(self) -> None:
        event, host = self.topology.event, self.host_of(self.topology.event.container)
        if event.kind == "lose-carrier":
            self._set_cable("down")
        elif event.kind == "restart":
            host.docker("POST", f"/containers/{event.container}/restart?t=0")
        elif event.kind == "remove":
            host.docker("DELETE", f"/containers/{event.container}?force=1")
        else:
            host.docker("POST", f"/networks/{event.network}/{event.kind}", {"Container": event.container})
        self.topology = self.topology.after_event()
        self._read_addresses()

    def clear(self) -> None:
        self._set_cable("up")
        concurrently(self._remove_containers, self.hosts)
        concurrently(self._remove_networks, self.hosts)

    def host_of(self, container: str) -> Host:
        """Returns h1 for a name that is not a container's."""
        found = self.topology.containers.get(container)
        return self.hosts[(found.host - 1) % len(self.hosts) if found else 0]

    def describe_problems(self) -> list[str]:
        return []

    def _boot_host(self, host: Host) -> None:
        host.boot(IPV6_FIREWALL, [], {})
        host.run("echo 0 > /proc/sys/net/ipv6/conf/default/accept_dad")  # saves a second for each new bridge

    def _define(self, network: Network) -> dict[str, Any]:
        index, ranges = list(self.topology.networks).index(network.name), []
        number = self.topology.seed % 60 + 1
        if network.prefix_length:
            ranges.append({"Subnet": f"10.{number}.{16 * index}.0/{network.prefix_length}"})
        if network.ipv6:
            ranges.append({"Subnet": f"fd00:{number}:{index}::/64"})
        outgoing = ",".join(host.second_address for host in self.hosts)
        options = {"com.docker.network.host_ipv4": outgoing} if network.host_ipv4 else {}
        return {"Name": network.name, "Internal": network.internal, "EnableIPv6": network.ipv6,
                "IPAM": {"Config": ranges}, "Options": options}

    def _list_rules(self, host: Host) -> list[operator_rules.Rule]:
        return operator_rules.allow_routed_clients(self.topology, self.subnets) + self._list_operator_rules(host)

    def _list_operator_rules(self, host: Host) -> list[operator_rules.Rule]:
        subnet = self.subnets[next(iter(self.topology.networks)), 4]
        return [operator_rules.translate(name, host, subnet) for name in self.topology.rules]

    def _create_network(self, network: Network) -> None:
        """Creates it only on the hosts that will need it, as Compose does."""
        containers = [*self.topology.containers.values(), *self.topology.after_event().containers.values()]
        users = {self.host_of(container.name) for container in containers if network.name in container.networks}
        for host in filter(users.__contains__, self.hosts):
            host.docker("POST", "/networks/create", self._define(network))

    def _run_container(self, container: Container) -> None:
        host, first = self.host_of(container.name), container.networks[0]
        bindings: dict[str, list[dict[str, str]]] = {}
        for port in container.ports:
            bindings.setdefault(f"{PUBLISHED_PORT}/{port.protocol}", []).append(
                {"HostIp": host.address[4] if port.address == "host" else port.address, "HostPort": str(port.number)})
        endpoints: dict[str, dict[str, Any]] = {name: {} for name in container.networks}
        endpoints[first] = {"Aliases": [container.alias] if container.alias else [], "MacAddress": container.mac or ""}
        host.docker("POST", f"/containers/create?name={container.name}", {
            "Image": IMAGE, "Cmd": ["/sleep", "1d"], "ExposedPorts": {port: {} for port in bindings},
            "HostConfig": {"NetworkMode": first, "PortBindings": bindings},
            "NetworkingConfig": {"EndpointsConfig": endpoints}})
        host.docker("POST", f"/containers/{container.name}/start")

    def _read_addresses(self) -> None:
        """Also links the containers' namespaces, and gives the router a route to each container's host, as BGP does."""
        known = OUTSIDE | {"h1/vpn": SECOND_LINK} | {host.name: host.address for host in self.hosts}
        known |= {f"{host.name}/second": {4: host.second_address} for host in self.hosts}
        self.addresses = {(label, family): known[label][family] for label in known for family in known[label]}
        self.subnets, routes = {}, []
        links = {host: json.loads(host.run("ip -json address")) for host in self.hosts}
        for name in self.topology.containers:
            host = self.host_of(name)
            settings = host.docker("GET", f"/containers/{name}/json")["NetworkSettings"]
            namespace = Path(f"/run/netns/{self.name}-{name}")
            namespace.unlink(missing_ok=True)
            namespace.symlink_to(host.root / "run/docker/netns" / Path(settings["SandboxKey"]).name)
            own = [entry["local"] for link in links[host] for entry in link["addr_info"]]
            for network, endpoint in settings["Networks"].items():
                for family in self.topology.networks[network].families:
                    keys = ("IPAddress", "IPPrefixLen") if family == 4 else ("GlobalIPv6Address", "GlobalIPv6PrefixLen")
                    address = ip_interface("/".join(str(endpoint[key]) for key in keys))
                    self.addresses[f"{name}/{network}", family] = str(address.ip)
                    self.subnets[network, family] = str(address.network)
                    for gateway in (each for each in own if ip_address(each) in address.network):
                        self.addresses[f"gateway/{network}", family] = gateway
                    routes.append(f"route replace {address.ip} via {host.address[family]}")
        ip(routes, "-n", f"{self.name}-lan")

    def _apply_rules(self, host: Host) -> None:
        rules = self._list_rules(host)
        self._undo[host] = "\n".join(rule.undo for rule in rules)
        host.run("\n".join(rule.apply for rule in rules))

    def _set_cable(self, state: str) -> None:
        ip([f"link set h1 {state}"], "-n", f"{self.name}-switch")

    def _remove_containers(self, host: Host) -> None:
        host.run(self._undo.pop(host, ""))
        concurrently(lambda container: host.docker("DELETE", f"/containers/{container['Id']}?force=1"),
                     host.docker("GET", "/containers/json?all=1"))

    def _remove_networks(self, host: Host) -> None:
        for network in host.docker("GET", "/networks"):
            if network["Name"] not in ("bridge", "host", "none"):
                host.docker("DELETE", f"/networks/{network['Id']}")


class IpvlandSite(Site):
    """A standalone host or a cluster, whose networks are ipvland's."""

    def __init__(self, name: str, host_count: int, logs: Path, daemon: Path, data: Path) -> None:
        super().__init__(name, host_count, logs)
        self._daemon, self._data, self._certificates = daemon, data, data / "certificates"

    def boot(self) -> None:
        is_cluster = len(self.hosts) > 1
        if is_cluster:
            subprocess.run([self._daemon, "certs", "--out", self._certificates, *(host.name for host in self.hosts)],
                           stdout=subprocess.DEVNULL, check=True)
        super().boot()
        for host in self.hosts:
            host.wait_for("ipvland", lambda: (host.root / "run/docker/plugins/ipvland.sock").exists())
            if is_cluster:
                host.wait_for("the cluster", lambda: self._has_formed(host.ipvland("/v1/cluster")))

    def describe_problems(self) -> list[str]:
        return [f"{host.namespace}: {problem}" for host in self.hosts
                for problem in host.ipvland("/v1/status")["problems"]]

    def _has_formed(self, cluster: dict[str, Any]) -> bool:
        return bool(cluster["registry"]) and len(cluster["voters"]) == len(self.hosts) and not cluster["missingVoters"]

    def _boot_host(self, host: Host) -> None:
        settings: dict[str, Any] = {"host.name": host.name, "docker.enabled": "on"}
        if len(self.hosts) > 1:
            settings |= {
                "cluster.bind": host.address[4], "cluster.seeds": [f"{self.hosts[0].address[4]}:4053"],
                "cluster.registry": host is self.hosts[0], "security.tls.ca": f"{self._certificates}/ca.pem",
                "security.tls.certificate": f"{self._certificates}/{host.name}.pem",
                "security.tls.key": f"{self._certificates}/{host.name}.key"}
        command = [str(self._daemon), "--data", str(self._data / host.namespace)]
        host.boot({} if host.name == "h3" else IPV6_FIREWALL, command, settings)

    def _apply_rules(self, host: Host) -> None:
        super()._apply_rules(host)
        if "exempt" in self.topology.rules:  # ipvland follows such a rule only once it has added a marking copy
            host.wait_for("the exemption", lambda: "MARK" in host.run("iptables -t nat -S POSTROUTING"), SETTLE_S)

    def _define(self, network: Network) -> dict[str, Any]:
        definition = super()._define(network)
        definition["Driver"] = definition["IPAM"]["Driver"] = "ipvland"
        definition["Options"]["nat"] = network.nat
        if network.allowed:
            definition["Options"]["nat_allow"] = ",".join(OUTSIDE[network.allowed][f] for f in network.families)
        return definition

    def _list_rules(self, host: Host) -> list[operator_rules.Rule]:
        return self._list_operator_rules(host)
