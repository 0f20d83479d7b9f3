"""The systems that the container benchmark calls through Docker, with a dockerd on each host."""
import http.client
import itertools
import json
import socket
import subprocess
import tarfile
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from ipaddress import IPv4Network
from pathlib import Path
from typing import Any

from container_network import PORT, TIMEOUT_S, ContainerNetwork, Site, Table, run
from hosts import Host, wait_for
from namespaces import inside, ip

IMAGE = "server"
COMMAND = f"/busybox httpd -f -p {PORT}"
CONTAINERD_CONFIG = """version = 2
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]
"""


class Dockerd:
    def __init__(self, host: Host, directory: Path) -> None:
        self.host = host
        self._data = directory / f"docker-{host.name}"
        self._state = Path(f"/run/docker-{host.name}")
        self.socket = self._state / "docker.sock"
        self.driver = f"ipvland-{host.name}"  # the hosts share the plugin directory

    @contextmanager
    def running(self) -> Iterator[None]:
        self._state.mkdir()
        self._data.mkdir()
        (self._state / "containerd.toml").write_text(CONTAINERD_CONFIG)
        (self._state / "daemon.json").write_text("{}")
        containerd = f"{self._state}/containerd.sock"
        commands = [
            f"containerd --config {self._state}/containerd.toml --root {self._data}/containerd "
            f"--state {self._state}/containerd --address {containerd}",
            # A relative cgroup parent keeps the containers within the benchmark's own resource limits.
            f"dockerd --config-file {self._state}/daemon.json --containerd {containerd} --host unix://{self.socket} "
            f"--data-root {self._data}/docker --exec-root {self._state}/exec --pidfile {self._state}/pid "
            "--storage-driver overlay2 --cgroup-parent ipvland-bench --shutdown-timeout 1",
        ]
        log = self._data.with_suffix(".log")

        def find_problem(_: Host) -> str:
            if any(process.poll() is not None for process in processes):
                raise RuntimeError(f"Docker has exited on {self.host.name}: {log.read_text()[-1000:]}")
            return "" if "API listen on" in log.read_text() else "has no Docker API"

        with ExitStack() as cleanup:
            # Detaching this mount also detaches those that dockerd leaves below it.
            subprocess.check_call(["mount", "--bind", self._data, self._data])
            cleanup.callback(subprocess.check_call, ["umount", "--lazy", self._data])
            processes = []
            for command in commands:
                with inside(self.host.name), log.open("ab") as output:
                    processes.append(cleanup.enter_context(
                        subprocess.Popen(command.split(), stdin=subprocess.DEVNULL, stdout=output, stderr=output)))
                cleanup.callback(processes[-1].terminate)
            wait_for(find_problem, [self.host], TIMEOUT_S)
            yield

    def run(self, arguments: str) -> str:
        return run(self.host.name, f"docker --config {self._state}/client --host unix://{self.socket} {arguments}")

    def inspect(self, container: str) -> Any:
        """Uses the API, because starting the client again would add tens of milliseconds."""
        with closing(http.client.HTTPConnection("docker")) as api:
            api.sock = socket.socket(socket.AF_UNIX)
            api.sock.settimeout(TIMEOUT_S)
            api.sock.connect(str(self.socket))
            api.request("GET", f"/containers/{container}/json")
            return json.load(api.getresponse())


class DockerNetwork(ContainerNetwork):
    has_subnet = True

    def __init__(self, site: Site, dockerds: dict[Host, Dockerd]) -> None:
        super().__init__(site)
        self.docker = dockerds[site.server]
        self.client_docker = dockerds[site.client]
        self.options = ""

    def create(self, name: str, subnet: IPv4Network, containers: list[str]) -> None:
        self.name, self._containers = name, containers
        self.docker.run(f"network create {f'--subnet {subnet}' if self.has_subnet else ''} {self.options} {name}")

    def start(self, container: str) -> tuple[str, int]:
        self.run_container(self.docker, container)
        return self.docker.inspect(container)["NetworkSettings"]["Networks"][self.name]["IPAddress"], PORT

    def remove(self) -> None:
        self.docker.run(f"rm --force {' '.join(self._containers)}")
        self.remove_network()

    def remove_network(self) -> None:
        self.docker.run(f"network rm {self.name}")

    def run_container(self, docker: Dockerd, container: str, options: str = "") -> None:
        docker.run(f"run --detach --pull never --name {container} --network {self.name} {options} {IMAGE} {COMMAND}")


class Ipvland(DockerNetwork):
    label = "ipvland"

    def create(self, name: str, subnet: IPv4Network, containers: list[str]) -> None:
        self.options = f"-d {self.docker.driver} --ipam-driver {self.docker.driver} -o parent=eth0 -o ipvlan_mode=l3"
        super().create(name, subnet, containers)
        self.site.forward_to_macvlan(subnet)
        self.site.wait_for_network(subnet)


class Bridge(DockerNetwork):
    label = "bridge, published port"
    _ports = itertools.count(10_000)

    def start(self, container: str) -> tuple[str, int]:
        port = next(self._ports)
        self.run_container(self.docker, container, f"--publish {port}:{PORT}")
        self.docker.inspect(container)  # the other systems pay for this lookup too
        return self.site.server.address, port


class IpvlandNat(Bridge):
    """The network of the README's Compose file."""
    label = "ipvland"
    has_subnet = False

    def create(self, name: str, subnet: IPv4Network, containers: list[str]) -> None:
        self.options = f"-d {self.docker.driver} --ipam-driver {self.docker.driver} -o nat=on"
        super().create(name, subnet, containers)
        self.site.wait_for_network(repr(name))


class Ipvlan(DockerNetwork):
    key = "ipvlan"

    def __init__(self, site: Site, dockerds: dict[Host, Dockerd]) -> None:
        super().__init__(site, dockerds)
        self.label = f"{site.link_kind} driver"
        self.options = f"-d {site.link_kind} -o parent=eth1"

    def create(self, name: str, subnet: IPv4Network, containers: list[str]) -> None:
        super().create(name, subnet, containers)
        self.site.add_gateway(subnet)


class Macvlan(DockerNetwork):
    label = "macvlan driver"

    def create(self, name: str, subnet: IPv4Network, containers: list[str]) -> None:
        self.options = self.options or "-d macvlan -o parent=eth1"
        self.site.add_gateway(subnet)
        super().create(name, subnet, containers)


class IpvlandMacvlan(Macvlan):
    label = "ipvland"
    probe = "on"

    def create(self, name: str, subnet: IPv4Network, containers: list[str]) -> None:
        self.options = f"-d {self.docker.driver} --ipam-driver {self.docker.driver} -o parent=eth1 -o link=macvlan"
        self.options += f" -o address_probe={self.probe}"
        super().create(name, subnet, containers)


class UnprobedMacvlan(IpvlandMacvlan):
    """Like Docker's driver, it does not check whether a device has the address."""
    label = "ipvland, address_probe=off"
    key = "unprobed"
    probe = "off"


class Overlay(DockerNetwork):
    """Hosts have no address in an overlay network, so the client is a container."""
    label = "Swarm overlay"
    key = "overlay"

    def create(self, name: str, subnet: IPv4Network, containers: list[str]) -> None:
        self.options = "-d overlay --attachable"
        super().create(name, subnet, containers)
        self.client_namespace = f"{name}-client"
        self.run_container(self.client_docker, self.client_namespace)
        pid = self.client_docker.inspect(self.client_namespace)["State"]["Pid"]
        ip([f"netns attach {self.client_namespace} {pid}"])

    def remove_network(self) -> None:
        def find_problem(_: Host) -> str:
            try:
                self.docker.run(f"network rm {self.name}")
            except RuntimeError as error:  # Swarm detaches containers in the background
                return str(error)
            return ""

        ip([f"netns delete {self.client_namespace}"])
        self.client_docker.run(f"rm --force {self.client_namespace}")
        wait_for(find_problem, [self.site.server], TIMEOUT_S)


def create_image(directory: Path) -> Path:
    image = directory / "image.tar"
    with tarfile.open(image, "w", dereference=True) as archive:
        archive.add("/usr/bin/busybox", "busybox")
    return image


def create_tables(site: Site, dockerds: dict[Host, Dockerd], skipped: list[str]) -> dict[str, Table]:
    """Returns the tables by their name in --only."""
    def create(*systems: type[DockerNetwork]) -> list[ContainerNetwork]:
        return [system(site, dockerds) for system in systems if system.key not in skipped]

    return {
        "docker": Table("docker run", site.link_kind, create(Ipvland, Bridge, Ipvlan, Overlay)),
        "nat": Table("nat=on", "macvlan", create(IpvlandNat, Bridge)),
        "macvlan": Table("link=macvlan", "macvlan", create(IpvlandMacvlan, UnprobedMacvlan, Macvlan)),
        "new-macvlan": Table("link=macvlan, just created", "macvlan", create(IpvlandMacvlan, Macvlan), True),
    }


@contextmanager
def run_docker(site: Site, dockerds: dict[Host, Dockerd], tables: list[Table]) -> Iterator[None]:
    """Starts the server's dockerd, or a swarm of all hosts if a table needs one."""
    image = create_image(site.directory)
    needs_swarm = any(isinstance(system, Overlay) for table in tables for system in table.systems)
    first, *others = dockerds.values() if needs_swarm else [dockerds[site.server]]
    with ExitStack() as cleanup:
        for dockerd in first, *others:
            cleanup.enter_context(dockerd.running())
            dockerd.run(f"import {image} {IMAGE}")
        if needs_swarm:
            first.run(f"swarm init --advertise-addr {first.host.address}")
        for dockerd in others:
            token = first.run("swarm join-token --quiet manager")
            dockerd.run(f"swarm join --advertise-addr {dockerd.host.address} --token {token} {first.host.address}")
        yield
