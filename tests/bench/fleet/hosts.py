"""The benchmark hosts: their daemons, APIs and resource counters."""
import http.client
import json
import os
import re
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from namespaces import address_of, hide_other_hosts, inside, ip, own_process_namespace, switched_network

REQUEST_TIMEOUT_S = 30
POLL_INTERVAL_S = 0.25
CPUCLOCK_SCHED = 2
VOTERS = 3


class RequestFailed(Exception):
    pass


class Host:
    def __init__(self, number: int, program: Path, directory: Path, logs: Path) -> None:
        self.number = number
        self.name = f"h{number}"
        self.address = address_of(number)
        self._program = program
        self._data = directory / self.name
        self._config = self._data.with_suffix(".conf")
        self._certificates = directory / "certificates"
        self.socket = self._data.with_suffix(".sock")
        self.docker_socket = self._data.with_suffix(".docker.sock")
        self.discovery_socket = directory / f"discovery-{self.name}" / "docker.sock"
        self._log = logs / f"{self.name}.log"
        self._process: subprocess.Popen[bytes] | None = None

    def configure(self, seeds: list["Host"], has_docker_plugin: bool, docker_api: str = "",
                  has_discovery: bool = False) -> None:
        """Without seeds, the host is standalone until 'cluster init' or 'cluster join'."""
        settings: dict[str, Any] = {
            "host.name": self.name,
            "docker.enabled": "on" if has_docker_plugin else "off",
            "docker.socket": str(self.docker_socket),
            "docker.api": docker_api,
        }
        if seeds:
            settings |= {
                "cluster.bind": self.address,
                "cluster.seeds": [f"{seed.address}:4053" for seed in seeds],
                "cluster.registry": self is seeds[0],
                "security.tls.ca": f"{self._certificates}/ca.pem",
                "security.tls.certificate": f"{self._certificates}/{self.name}.pem",
                "security.tls.key": f"{self._certificates}/{self.name}.key",
            }
        if has_discovery:
            settings["discovery.socket"] = str(self.discovery_socket)
        self._config.write_text("".join(f"ipvland.{key} = {json.dumps(value)}\n" for key, value in settings.items()))
        self._log.write_text("")

    def start_at_gate(self, gate: int) -> None:
        """Starts a daemon once a pipe is closed. It sees only its own container, as it would on its own machine."""
        with own_process_namespace():
            self._launch(["sh", "-c", 'read -r _; exec "$0" "$@"'], gate, "macvlan",
                         lambda: hide_other_hosts(f"c{self.number}"))

    def start(self, link_kind: str) -> None:
        """Starts a daemon that sees all processes and namespaces, so that it can serve a container runtime."""
        self._launch([], subprocess.DEVNULL, link_kind, None)

    def _launch(self, wrapper: list[str], stdin: int, link_kind: str, prepare: Callable[[], None] | None) -> None:
        environment = dict(os.environ, IPVLAND_BREAK="macvlan" if link_kind == "macvlan" else "")
        with inside(self.name), self._log.open("ab") as log:
            self._process = subprocess.Popen(
                [*wrapper, self._program, "--config", self._config, "--data", self._data, "--socket", self.socket],
                stdin=stdin, stdout=log, stderr=log, env=environment, preexec_fn=prepare)

    def kill(self) -> None:
        if self._process:
            self._process.kill()

    def stop(self) -> None:
        if self._process:
            self._process.terminate()
        self.wait_for_exit()

    def wait_for_exit(self) -> None:
        if self._process:
            self._process.wait()

    def set_link(self, state: str) -> None:
        ip([f"link set p{self.number} {state}"])

    @property
    def pid(self) -> int:
        self.check_running()
        assert self._process
        return self._process.pid

    def check_running(self) -> None:
        if not self._process or self._process.poll() is not None:
            raise RuntimeError(f"the daemon of {self.name} has exited: {self._log.read_text()[-500:]}")

    def request(self, path: str, body: dict[str, Any] | None = None) -> Any:
        """Sends a GET request, or a POST request that is safe to repeat if there is a body."""
        self.check_running()
        try:
            with closing(http.client.HTTPConnection(self.name)) as api:
                api.sock = socket.socket(socket.AF_UNIX)
                api.sock.settimeout(REQUEST_TIMEOUT_S)
                api.sock.connect(str(self.socket))
                if body is None:
                    api.request("GET", path)
                else:
                    headers = {"Content-Type": "application/json", "Idempotency-Key": body["name"]}
                    api.request("POST", path, json.dumps(body), headers)
                response = api.getresponse()
                text = response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            raise RequestFailed(f"{self.name} {path}: {error}") from error
        if response.status >= 300:
            raise RequestFailed(f"{self.name} {path}: {text}")
        return json.loads(text)

    def read_cpu_seconds(self) -> float:
        return time.clock_gettime((~self.pid << 3) | CPUCLOCK_SCHED)  # as clock_getcpuclockid(3), which Python lacks

    def read_counters(self) -> tuple[float, float, int]:
        """Returns the current time, the daemon's CPU seconds and the bytes that the host has sent."""
        return time.monotonic(), self.read_cpu_seconds(), self._read("net/dev", r"eth0:\s*(?:\d+\s+){8}(\d+)")

    def read_gauges(self) -> dict[str, float]:
        return {
            "rss_mib": self._read("status", r"VmRSS:\s+(\d+)") / 1024,
            "anonymous_mib": self._read("status", r"RssAnon:\s+(\d+)") / 1024,
            "pss_mib": self._read("smaps_rollup", r"\nPss:\s+(\d+)") / 1024,
            "connections": self._read("net/snmp", r"Tcp: (?:-?\d+ ){8}(\d+)"),  # CurrEstab
        }

    def read_received_bytes(self) -> int:
        """Returns the bytes received on the host's open TCP connections, including TLS handshakes."""
        with inside(self.name):
            sockets = subprocess.run(["ss", "-tin"], capture_output=True, text=True, check=True).stdout
        return sum(map(int, re.findall(r"bytes_received:(\d+)", sockets)))

    def _read(self, file: str, pattern: str) -> int:
        return int(re.findall(pattern, Path(f"/proc/{self.pid}/{file}").read_text())[0])


@contextmanager
def create_hosts(count: int, programs: Path, logs: Path | None) -> Iterator[tuple[list[Host], Path]]:
    """Yields connected hosts, which have certificates but no configuration, and the directory of their data."""
    # /tmp may be in memory, and the journals must be on disk.
    with tempfile.TemporaryDirectory(prefix="ipvland-fleet-", dir="/var/tmp") as name:
        directory, program = Path(name), programs.resolve() / "ipvland"
        (logs or directory).mkdir(parents=True, exist_ok=True)
        hosts = [Host(number, program, directory, logs or directory) for number in range(1, count + 1)]
        subprocess.run([program, "certs", "--out", directory / "certificates", *(host.name for host in hosts)],
                       stdout=subprocess.DEVNULL, check=True)
        with switched_network(count):
            try:
                yield hosts, directory
            finally:
                kill_all(hosts)


def start_all(hosts: list[Host]) -> None:
    """Starts the daemons at the same moment. The first ones would otherwise slow down the launch of the rest."""
    gate, release = os.pipe()
    try:
        for host in hosts:
            host.start_at_gate(gate)
    finally:
        os.close(gate)
        os.close(release)


def kill_all(hosts: list[Host]) -> None:
    for host in hosts:
        host.kill()
    for host in hosts:
        host.wait_for_exit()


def wait_for(find_problem: Callable[[Host], str | None], hosts: list[Host], timeout: float) -> None:
    """Polls one host at a time until it has no problem, which keeps the load independent of the host count."""
    deadline = time.monotonic() + timeout
    for host in hosts:
        while True:
            try:
                problem = find_problem(host)
            except RequestFailed as error:
                problem = f"fails the request ({error})"
            if not problem:
                break
            if time.monotonic() > deadline:
                raise TimeoutError(f"after {timeout:g} s, {host.name} {problem}")
            time.sleep(POLL_INTERVAL_S)


def check_voters(host: Host) -> str:
    cluster = host.request("/v1/cluster")
    is_complete = len(cluster["voters"]) == VOTERS and not cluster["missingVoters"] and cluster["registry"]
    return "" if is_complete else f"has the voters {cluster['voters']} and the registry '{cluster['registry']}'"
