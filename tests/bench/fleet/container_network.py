"""The interface of a system in the container benchmark, and the wiring that the systems share."""
import subprocess
from abc import ABC, abstractmethod
from dataclasses import dataclass
from ipaddress import IPv4Network
from pathlib import Path

from hosts import Host, wait_for
from namespaces import inside, ip

PORT = 80
TIMEOUT_S = 300
SUBNETS = IPv4Network("10.128.0.0/9")


@dataclass
class Site:
    """Containers start on `server`, and are probed from `client`."""
    hosts: list[Host]
    directory: Path
    link_kind: str

    @property
    def server(self) -> Host:
        return self.hosts[1]

    @property
    def client(self) -> Host:
        return self.hosts[2]

    def connect(self) -> None:
        """Enables forwarding, and adds a segment for the peers' L2 networks, because a parent has only one mode."""
        ip(["link add lan up type bridge"])
        for host in self.hosts:
            run(host.name, "sysctl -w net.ipv4.ip_forward=1 net.ipv4.conf.all.rp_filter=0 "
                           "net.ipv4.conf.default.rp_filter=0 net.ipv4.conf.all.arp_ignore=1")
            ip([f"link add l{host.number} up master lan type veth peer name eth1 netns {host.name}"])
            ip(["link set eth1 up"], "-n", host.name)
        if self.link_kind == "macvlan":
            ip([f"link add forwarded up master switch type veth peer name forwarder netns {self.server.name}"])
            ip(["link set forwarder up", "address add 192.0.2.1/32 dev forwarder", "rule add iif eth0 lookup 100",
                "rule add iif forwarder lookup 101", "route add default dev eth0 table 101"], "-n", self.server.name)
            run(self.server.name, "sysctl -w net.ipv4.neigh.forwarder.proxy_delay=0")

    def forward_to_macvlan(self, subnet: IPv4Network) -> None:
        """
        Makes the server the gateway of its macvlan containers, through a second link to the switch. ipvlan in L3 mode
        needs no such help. Either way, the client needs ipvland's route.
        """
        if self.link_kind == "macvlan":
            ip([f"neighbour add proxy {subnet[1]} dev forwarder", f"route add {subnet} dev forwarder table 100"],
               "-n", self.server.name)

    def add_gateway(self, subnet: IPv4Network) -> None:
        """Puts the client on an L2 network, as its gateway."""
        ip([f"address add {subnet[1]}/{subnet.prefixlen} dev eth1"], "-n", self.client.name)

    def wait_for_network(self, subnet: IPv4Network | str) -> None:
        """Waits until ipvland's network, identified by its subnet or its name, is ready on all hosts."""
        def find_problem(host: Host) -> str:
            states = [network["state"] for network in host.request("/v1/networks") if str(subnet) in str(network)]
            return "" if states == ["ready"] else f"has the network {subnet} in the states {states}"

        wait_for(find_problem, self.hosts, TIMEOUT_S)


class ContainerNetwork(ABC):
    """One system. Each round creates a network with a new subnet, so that no cached neighbour or route applies."""
    label: str
    key = ""  # its name in --skip, unless the table needs it

    def __init__(self, site: Site) -> None:
        self.site = site
        self.client_namespace = site.client.name

    @abstractmethod
    def create(self, name: str, subnet: IPv4Network, containers: list[str]) -> None:
        """Does everything that happens before the clock starts."""

    @abstractmethod
    def start(self, container: str) -> tuple[str, int]:
        """Starts a container, and returns the address and TCP port at which the client reaches it. Thread-safe."""

    @abstractmethod
    def remove(self) -> None:
        """Removes the containers and the network."""


@dataclass
class Table:
    """The systems of one comparison. The first is ipvland."""
    title: str
    kind: str
    systems: list[ContainerNetwork]
    follows_creation: bool = False  # starts only the first container, as soon as its network has been created


def run(namespace: str, command: str, stdin: str = "", environment: dict[str, str] | None = None) -> str:
    with inside(namespace):
        result = subprocess.run(
            command.split(), input=stdin, env=environment, text=True, capture_output=True, timeout=TIMEOUT_S)
    if result.returncode != 0:
        raise RuntimeError(f"'{command}' failed on {namespace}: {result.stdout}{result.stderr}")
    return result.stdout
