"""Times single calls of the programs, the API and Docker's plugin protocol on one host."""
import http.client
import json
import os
import resource
import socket
import subprocess
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from hosts import Host, RequestFailed
from namespaces import inside

TIMEOUT_S = 120
QUIET_S, MAX_SETTLE_S = 0.01, 5


class Cost(NamedTuple):
    wall_ms: float
    daemon_ms: float
    client_ms: float


def send(path: Path, line: str, body: object = None) -> Any:
    """Sends a request such as 'GET /v1/status' to a Unix socket, and returns the reply's JSON or text."""
    with closing(http.client.HTTPConnection("node")) as api:
        api.sock = socket.socket(socket.AF_UNIX)
        api.sock.settimeout(TIMEOUT_S)
        api.sock.connect(str(path))
        method, target = line.split()
        api.request(method, target, None if body is None else json.dumps(body), {"Content-Type": "application/json"})
        response = api.getresponse()
        text = response.read().decode()
    if response.status >= 300 or text.startswith('{"Err"'):
        raise RequestFailed(f"{line}: {text}")
    return json.loads(text) if text and "json" in response.getheader("Content-Type", "") else text


def read_children_cpu_seconds() -> float:
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


class Meter:
    """Collects costs by title. A title is the call itself, without the values that change between runs."""

    def __init__(self, host: Host, programs: Path, directory: Path) -> None:
        self.host, self._programs, self._directory = host, programs, directory
        self.costs: dict[str, list[Cost]] = defaultdict(list)

    @contextmanager
    def measure(self, title: str) -> Iterator[None]:
        """The daemon's time includes the work that directly follows its reply, and any periodic work meanwhile."""
        daemon, client, started = self.host.read_cpu_seconds(), read_children_cpu_seconds(), time.perf_counter()
        yield
        wall, client = time.perf_counter() - started, read_children_cpu_seconds() - client
        self.costs[title].append(Cost(1000 * wall, 1000 * (self.settle() - daemon), 1000 * client))

    def settle(self) -> float:
        """Waits until the daemon is idle, and returns its CPU seconds."""
        deadline, before = time.monotonic() + MAX_SETTLE_S, -1.0
        while (now := self.host.read_cpu_seconds()) - before > QUIET_S / 10 and time.monotonic() < deadline:
            before = now
            time.sleep(QUIET_S)
        return now

    def api(self, line: str, body: object = None, **values: object) -> Any:
        with self.measure(line):
            return send(self.host.socket, line.format(**values), body)

    def docker(self, method: str, **body: object) -> Any:
        with self.measure(f"Docker {method}"):
            return send(self.host.docker_socket, f"POST /{method}", body)

    def run(self, line: str, may_fail: bool = False, **values: object) -> str:
        """Runs a command of ipvlanctl or ipvland. `may_fail` is for those that report findings with exit code 1."""
        with self.measure(line):
            return self.execute(line.format(**values), may_fail=may_fail)

    def plugin(self, title: str, line: str, request: object, **variables: str) -> Any:
        with self.measure(title):
            return json.loads(self.execute(line, json.dumps(request), variables) or "null")

    def execute(self, line: str, stdin: str = "", variables: dict[str, str] | None = None,
                may_fail: bool = False) -> str:
        program, *arguments = line.split()
        environment = {"PATH": os.environ["PATH"], "IPVLAND_SOCKET": str(self.host.socket), **(variables or {})}
        with inside(self.host.name):
            result = subprocess.run([self._programs / program, *arguments], input=stdin, env=environment, text=True,
                                    cwd=self._directory, capture_output=True, timeout=TIMEOUT_S, check=False)
        if result.returncode not in (0, int(may_fail)):
            raise RequestFailed(f"{line}: {result.stdout[-500:]}{result.stderr}")
        return result.stdout
