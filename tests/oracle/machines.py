"""A LAN of network namespaces, whose hosts run Docker and optionally ipvland."""
import http.client
import io
import json
import socket
import subprocess
import tarfile
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

from fleet.namespaces import inside, ip

TIMEOUT_S = 180
IMAGE = "sleep"

# 'lan' is the hosts' router and DNS server, and also has the address 'internet'. 'neighbour' is on the LAN and 'vpn' on
# a second link of h1. Both route through h1.
OUTSIDE = {"lan": {4: "192.0.2.254", 6: "2001:db8::254"}, "internet": {4: "198.51.100.9", 6: "2001:db8:2::9"},
           "neighbour": {4: "192.0.2.200", 6: "2001:db8::200"}, "vpn": {4: "203.0.113.7", 6: "2001:db8:1::7"}}
SECOND_LINK = {4: "203.0.113.1", 6: "2001:db8:1::1"}
PREFIX_LENGTHS = {4: 24, 6: 64}

# A host has its own /run and processes, and powers off when its standard input closes.
BOOT = r"""
mount -t tmpfs host /run
resolver=$(readlink -m /etc/resolv.conf)
[ -e "$resolver" ] || install -D /dev/null "$resolver"
echo "nameserver $DNS_SERVER" > /run/resolv.conf
mount --bind /run/resolv.conf "$resolver"
mount --make-rshared /run
echo "$DOCKER_SETTINGS" > /run/daemon.json
printf 'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]' > /run/cd.toml
containerd --config /run/cd.toml --root /run/containerd-data --log-level warn &
dockerd --config-file /run/daemon.json &
if [ $# != 0 ]; then
  echo "$IPVLAND_SETTINGS" > /run/ipvland.conf
  "$@" --config /run/ipvland.conf --socket /run/ipvland.sock &
fi
read -r _
"""
DOCKER_SETTINGS = {
    "containerd": "/run/containerd/containerd.sock", "data-root": "/run/docker-data", "storage-driver": "overlay2",
    "log-driver": "none", "log-level": "warn", "seccomp-profile": "unconfined",
    "cgroup-parent": "ipvland-oracle",  # a relative one keeps the containers within the test's own resource limits
    "features": {"time-namespaces": False, "containerd-snapshotter": False},
}


class RequestFailed(Exception):
    pass


class Host:
    def __init__(self, site: str, number: int, logs: Path) -> None:
        self.name = f"h{number}"
        self.namespace = f"{site}-{self.name}"
        self.address = {4: f"192.0.2.{number}", 6: f"2001:db8::{number}"}
        self.second_address = f"192.0.2.{100 + number}"
        self.log = logs / f"{self.namespace}.log"

    def boot(self, docker_settings: dict[str, Any], daemon: list[str], settings: dict[str, Any]) -> None:
        """Starts ipvland with its settings too, unless its command line is empty."""
        variables = [f"DNS_SERVER={OUTSIDE['lan'][4]}",
                     f"DOCKER_SETTINGS={json.dumps(DOCKER_SETTINGS | docker_settings)}",
                     f"IPVLAND_SETTINGS={''.join(f'ipvland.{k} = {json.dumps(v)},' for k, v in settings.items())}"]
        with inside(self.namespace), self.log.open("wb") as log:
            self._process = subprocess.Popen(
                ["unshare", "--pid", "--fork", "--mount-proc", "env", *variables, "bash", "-ec", BOOT, "boot", *daemon],
                stdin=subprocess.PIPE, stdout=log, stderr=log)
        self.root = Path(f"/proc/{self._process.pid}/root")
        self.wait_for("dockerd", lambda: self.docker("GET", "/version"))
        image = io.BytesIO()
        with tarfile.open(fileobj=image, mode="w", dereference=True) as archive:
            archive.add("/usr/bin/busybox", "sleep")
        self.docker("POST", f"/images/create?fromSrc=-&repo={IMAGE}", image.getvalue())

    def power_off(self) -> None:
        if hasattr(self, "_process"):
            self._process.communicate()

    def wait_for(self, subject: str, is_ready: Callable[[], Any], seconds: float = TIMEOUT_S) -> None:
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline and self._process.poll() is None:
            try:
                if is_ready():
                    return
            except RequestFailed:
                pass
            time.sleep(0.1)
        raise RequestFailed(f"{subject} is not ready on {self.namespace}:\n{self.log.read_text()[-3000:]}")

    def run(self, script: str) -> str:
        with inside(self.namespace):
            return subprocess.run(["sh", "-ec", script], stdout=subprocess.PIPE, text=True, check=True).stdout

    def docker(self, method: str, path: str, body: Any = None) -> Any:
        return self._request("docker.sock", method, path, body)

    def ipvland(self, path: str) -> Any:
        return self._request("ipvland.sock", "GET", path, None)

    def _request(self, file: str, method: str, path: str, body: Any) -> Any:
        is_json = isinstance(body, dict)
        try:
            with closing(http.client.HTTPConnection("localhost")) as api:
                api.sock = socket.socket(socket.AF_UNIX)
                api.sock.settimeout(TIMEOUT_S)
                api.sock.connect(str(self.root / "run" / file))
                api.request(method, path, json.dumps(body) if is_json else body,
                            {"Content-Type": "application/json"} if is_json else {})
                response = api.getresponse()
                text = response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            raise RequestFailed(f"{self.namespace}: {method} {path}: {error}") from error
        if response.status >= 300:
            raise RequestFailed(f"{self.namespace}: {method} {path}: {text.strip()}")
        return json.loads(text.splitlines()[-1]) if text else None


def create_lan(site: str, hosts: list[Host]) -> None:
    """Connects the hosts and the outside machines. Each port of the switch is named after its machine."""
    def configure(namespace: str, link: str, addresses: dict[int, str], router: dict[int, str]) -> None:
        ip(["link set lo up", f"link set {link} up",
            *(f"address add {address}/{PREFIX_LENGTHS[family]} dev {link}" for family, address in addresses.items()),
            *(f"route add default via {address}" for address in router.values())], "-n", namespace)

    switch, lan, neighbour, vpn = (f"{site}-{name}" for name in ("switch", "lan", "neighbour", "vpn"))
    ports = {host.name: host.namespace for host in hosts} | {"lan": lan, "neighbour": neighbour}
    ip(f"netns add {namespace}" for namespace in (switch, vpn, *ports.values()))
    ip(["link add switch up type bridge mcast_snooping 0",
        *(f"link add {port} up master switch type veth peer name eth0 netns {namespace}"
          for port, namespace in ports.items())], "-n", switch)
    ip([f"link add eth1 type veth peer name eth0 netns {vpn}"], "-n", hosts[0].namespace)
    for namespace, link in (*((name, "eth0") for name in (vpn, *ports.values())), (hosts[0].namespace, "eth1")):
        with inside(namespace):
            Path(f"/proc/sys/net/ipv6/conf/{link}/accept_dad").write_text("0")
    for host in hosts:
        configure(host.namespace, "eth0", host.address, OUTSIDE["lan"])
        host.run(f"ip address add {host.second_address}/24 dev eth0")
    configure(hosts[0].namespace, "eth1", SECOND_LINK, {})
    configure(lan, "eth0", OUTSIDE["lan"], {})
    ip((f"address add {address} dev lo" for address in OUTSIDE["internet"].values()), "-n", lan)
    configure(neighbour, "eth0", OUTSIDE["neighbour"], hosts[0].address)
    configure(vpn, "eth0", OUTSIDE["vpn"], SECOND_LINK)
