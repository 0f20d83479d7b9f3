"""Generates a seed's networks, containers, operator rules and event. It knows no driver and no address."""
import random
from dataclasses import dataclass, replace

HOSTS = 3
PUBLISHED_PORT, PRIVATE_PORT = 80, 81
ROUTED_CLIENTS = ("lan", "neighbour", "vpn")
RULES = ("ban-internet", "ban-lan", "ban-port", "only-lan-on-eth0", "deny-input", "deny-output", "deny-forward",
         "snat", "exempt", "strict-paths")


@dataclass(frozen=True)
class Network:
    name: str
    nat: str
    internal: bool
    ipv6: bool
    prefix_length: int | None  # None lets the driver choose the subnet
    allowed: str | None  # the routed client that may reach unpublished ports
    host_ipv4: bool

    @property
    def families(self) -> tuple[int, ...]:
        return (4, 6) if self.ipv6 else (4,)


@dataclass(frozen=True)
class Port:
    address: str  # 'host' stands for the IPv4 address of the container's host
    number: int
    protocol: str


@dataclass(frozen=True)
class Container:
    name: str
    host: int  # applies only where the containers are spread
    networks: tuple[str, ...]
    alias: str | None  # in its first network
    ports: tuple[Port, ...]
    mac: str | None  # in its first network


@dataclass(frozen=True)
class Event:
    kind: str
    container: str = ""
    network: str = ""

    def __str__(self) -> str:
        return " ".join(filter(None, (self.kind, self.container, self.network)))


@dataclass(frozen=True)
class Topology:
    seed: int
    networks: dict[str, Network]
    containers: dict[str, Container]
    rules: tuple[str, ...]
    event: Event

    def after_event(self) -> "Topology":
        containers, event = dict(self.containers), self.event
        if event.kind == "remove":
            del containers[event.container]
        elif event.kind in ("connect", "disconnect"):
            container = containers[event.container]
            kept = tuple(name for name in container.networks if name != event.network)
            added = (event.network,) if event.kind == "connect" else ()
            containers[event.container] = replace(container, networks=kept + added)
        return replace(self, containers=containers)

    def __str__(self) -> str:
        parts = [*self.networks.values(), *self.containers.values(), f"rules: {self.rules}", f"event: {self.event}"]
        return "\n".join(f"  {part}" for part in parts)


def generate(seed: int) -> Topology:
    dice = random.Random(seed)
    networks = [_generate_network(dice, f"s{seed}n{n}", may_be_internal=n > 0) for n in range(dice.randint(2, 3))]
    names = [network.name for network in networks]
    containers = [_generate_container(dice, number, names) for number in range(dice.randint(4, 5))]
    return Topology(seed, {network.name: network for network in networks},
                    {container.name: container for container in containers},
                    tuple(sorted(dice.sample(RULES, dice.choice((0, 1, 1, 2, 3))))),
                    _generate_event(dice, containers, names))


def _generate_network(dice: random.Random, name: str, may_be_internal: bool) -> Network:
    internal, ipv6 = may_be_internal and dice.random() < 0.4, dice.random() < 0.5
    return Network(
        name, nat=dice.choice(("on", "on", "full", "only")), internal=internal, ipv6=ipv6,
        prefix_length=dice.choice((20, 24) if ipv6 else (20, 24, None)),
        allowed=dice.choice(ROUTED_CLIENTS) if not internal and dice.random() < 0.35 else None,
        host_ipv4=not internal and dice.random() < 0.15)


def _generate_container(dice: random.Random, number: int, networks: list[str]) -> Container:
    first = networks[number] if number < len(networks) else dice.choice(networks)  # no network is empty
    others = [name for name in networks if name != first and dice.random() < 0.25]
    ports = tuple(Port(dice.choice(("", "", "", "0.0.0.0", "127.0.0.1", "host", "::")), 8000 + 10 * number + index,
                       dice.choice(("tcp", "tcp", "udp"))) for index in range(dice.choice((0, 0, 1, 1, 2))))
    return Container(f"c{number}", dice.randint(1, HOSTS), (first, *others), dice.choice((None, "web", "web", "db")),
                     ports, f"02:00:00:00:01:{number:02x}" if dice.random() < 0.15 else None)


def _generate_event(dice: random.Random, containers: list[Container], networks: list[str]) -> Event:
    container = dice.choice(containers)
    events = [Event("lose-carrier"), Event("restart", container.name), Event("remove", container.name)]
    events += [Event("connect", container.name, name) for name in networks if name not in container.networks][:1]
    events += [Event("disconnect", container.name, name) for name in container.networks[1:]]
    return dice.choice(events)
