"""The systems that the container benchmark calls through CNI."""
import json
import os
import socket
import subprocess
import threading
from abc import abstractmethod
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from ipaddress import IPv4Network
from pathlib import Path
from typing import Any

from container_network import PORT, TIMEOUT_S, ContainerNetwork, Site, Table, run
from etcd import Member, run_etcd
from hosts import Host, wait_for
from namespaces import inside, ip

REFERENCE_PLUGINS = Path("/usr/lib/cni")
LEASES = "/leases/"


class CniNetwork(ContainerNetwork):
    """A container is a namespace with a listening socket. As with a runtime, the namespace exists before ADD."""
    plugins = REFERENCE_PLUGINS

    @abstractmethod
    def configure(self, name: str, subnet: IPv4Network) -> dict[str, Any]:
        """Prepares the network, and returns the plugin's configuration."""

    def create(self, name: str, subnet: IPv4Network, containers: list[str]) -> None:
        self._config = {"cniVersion": "1.0.0", "name": name} | self.configure(name, subnet)
        self._listeners = {}
        ip(f"netns add {container}" for container in containers)
        for container in containers:
            with inside(container):
                self._listeners[container] = socket.create_server(("", PORT))

    def start(self, container: str) -> tuple[str, int]:
        return json.loads(self._call("ADD", container))["ips"][0]["address"].split("/")[0], PORT

    def remove(self) -> None:
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda container: self._call("DEL", container), self._listeners))
        for listener in self._listeners.values():
            listener.close()
        ip(f"netns delete {container}" for container in self._listeners)

    def host_local(self, subnet: IPv4Network) -> dict[str, Any]:
        return {"type": "host-local", "subnet": str(subnet), "routes": [{"dst": "0.0.0.0/0"}],
                "dataDir": str(self.site.directory / "host-local")}

    def _call(self, command: str, container: str) -> str:
        environment = {"CNI_COMMAND": command, "CNI_CONTAINERID": container, "CNI_NETNS": f"/run/netns/{container}",
                       "CNI_IFNAME": "eth0", "CNI_PATH": str(self.plugins), "PATH": os.environ["PATH"]}
        plugin = f"{self.plugins}/{self._config['type']}"
        return run(self.site.server.name, plugin, json.dumps(self._config), environment)


class Ipvland(CniNetwork):
    """A runtime with CNI 1.1 calls STATUS before it starts a container."""
    label = "ipvland"
    has_status = True

    def __init__(self, site: Site, programs: Path) -> None:
        super().__init__(site)
        self._programs = programs
        self.plugins = programs / "cni"

    def configure(self, name: str, subnet: IPv4Network) -> dict[str, Any]:
        self._name = name
        options = {"parent": "eth0", "ipvlan_mode": "l3"}
        self.site.server.request("/v1/networks", {"name": name, "subnets": [str(subnet)], "options": options})
        self.site.forward_to_macvlan(subnet)
        self.site.wait_for_network(subnet)
        return {"cniVersion": "1.1.0", "type": "ipvland", "network": name, "socket": str(self.site.server.socket)}

    def create(self, name: str, subnet: IPv4Network, containers: list[str]) -> None:
        super().create(name, subnet, containers)
        if self.has_status:
            self._call("STATUS", "")

    def remove(self) -> None:
        super().remove()
        server = self.site.server
        run(server.name, f"{self._programs}/ipvlanctl --socket {server.socket} network rm {self._name}")


class IpvlandWithoutStatus(Ipvland):
    """The first ADD has to claim a block."""
    label = "ipvland, without STATUS"
    key = "no-status"
    has_status = False


class Reference(CniNetwork):
    def __init__(self, site: Site) -> None:
        super().__init__(site)
        self.label = f"{site.link_kind} + host-local"

    def configure(self, name: str, subnet: IPv4Network) -> dict[str, Any]:
        self.site.add_gateway(subnet)
        return {"type": self.site.link_kind, "master": "eth1", "ipam": self.host_local(subnet)}


class Flannel(CniNetwork):
    """Follows flannel's host-gw backend. flanneld leases its subnet when it starts, so the lease is not timed."""
    label = "flannel stand-in"
    key = "flannel"

    def __init__(self, site: Site, members: list[Member]) -> None:
        super().__init__(site)
        self._member = next(member for member in members if member.host is site.server)

    def configure(self, name: str, subnet: IPv4Network) -> dict[str, Any]:
        def find_problem(host: Host) -> str:
            return "" if run(host.name, f"ip route show {subnet}") else f"has no route to {subnet}"

        self._member.put(f"{LEASES}{subnet} via {self.site.server.address}")
        wait_for(find_problem, [self.site.client], TIMEOUT_S)
        return {"type": "bridge", "bridge": "cni0", "isGateway": True, "ipam": self.host_local(subnet)}

    def remove(self) -> None:
        super().remove()
        ip(["link delete cni0"], "-n", self.site.server.name)


def _install_routes(host: Host, watcher: "subprocess.Popen[str]") -> None:
    for line in watcher.stdout or ():
        if line.startswith(LEASES) and line.split()[-1] != host.address:
            ip([f"route replace {line.removeprefix(LEASES).strip()}"], "-n", host.name)


@contextmanager
def run_cni_networks(site: Site, programs: Path, skipped: list[str]) -> Iterator[Table]:
    systems = [Ipvland(site, programs), IpvlandWithoutStatus(site, programs), Reference(site)]
    with ExitStack() as cleanup:
        if Flannel.key not in skipped:
            print("Stand-in: flannel is a lease in etcd, route watchers, bridge and host-local, without flanneld.")
            members = cleanup.enter_context(run_etcd(site.hosts, site.directory, TIMEOUT_S))
            for member in members:
                watcher = member.watch(LEASES)
                cleanup.callback(watcher.kill)
                threading.Thread(target=_install_routes, args=(member.host, watcher), daemon=True).start()
            systems.append(Flannel(site, members))
        yield Table("CNI ADD", site.link_kind, [system for system in systems if system.key not in skipped])
