"""Three etcd members with mutual TLS on the fleet's hosts, as a baseline for the registry."""
import http.client
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from hosts import Host
from namespaces import UNDERLAY, inside, ip

CLIENT_PORT, PEER_PORT, METRICS_PORT = 2379, 2380, 2381
SERIALIZABLE = b"\x38\x01"  # field 7 of RangeRequest


def _encode(field: int, value: bytes) -> bytes:
    """Encodes a protobuf field of fewer than 128 bytes."""
    return bytes([field << 3 | 2, len(value)]) + value


class Member:
    def __init__(self, host: Host, certificate: Path, key: Path) -> None:
        import grpc  # only this phase needs the package

        self.host = host
        self._certificate, self._key = certificate, key
        credentials = grpc.ssl_channel_credentials(certificate.read_bytes(), key.read_bytes(), certificate.read_bytes())
        self.channel = grpc.secure_channel(
            f"{host.address}:{CLIENT_PORT}", credentials, [("grpc.enable_http_proxy", 0)])
        self._put = self.channel.unary_unary("/etcdserverpb.KV/Put")
        self._range = self.channel.unary_unary("/etcdserverpb.KV/Range")

    def put(self, key: str) -> None:
        self._put(_encode(1, key.encode()) + _encode(2, b"x" * 64), timeout=60, wait_for_ready=True)

    def read_locally(self, key: str) -> None:
        """Reads without consensus or a write, which measures the cost of the client and its connection."""
        self._range(_encode(1, key.encode()) + SERIALIZABLE, timeout=60)

    def watch(self, prefix: str) -> "subprocess.Popen[str]":
        """Starts a process on the member's host that prints three lines for each change: operation, key and value."""
        with inside(self.host.name):
            return subprocess.Popen(
                ["/usr/bin/etcdctl", f"--endpoints=https://{self.host.address}:{CLIENT_PORT}", f"--key={self._key}",
                 f"--cert={self._certificate}", f"--cacert={self._certificate}",
                 "watch", "--rev=1", "--prefix", prefix],
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, env={"ETCDCTL_API": "3"})

    def is_leader(self) -> bool:
        with closing(http.client.HTTPConnection(self.host.address, METRICS_PORT, timeout=10)) as metrics:
            metrics.request("GET", "/metrics")
            return b"\netcd_server_is_leader 1" in metrics.getresponse().read()


@contextmanager
def run_etcd(hosts: list[Host], directory: Path, timeout: float) -> Iterator[list[Member]]:
    """Yields the members once they have a leader. Their data is in the same file system as the journals."""
    certificate, key = directory / "etcd.pem", directory / "etcd.key"
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
         "/CN=etcd", "-addext", "subjectAltName=" + ",".join(f"IP:{host.address}" for host in hosts),
         "-out", certificate, "-keyout", key], capture_output=True, check=True)
    ip([f"address replace {UNDERLAY[-2]}/{UNDERLAY.prefixlen} dev switch"])
    with ExitStack() as cleanup:
        for host in hosts:
            options = {
                "name": host.name,
                "data-dir": directory / f"etcd-{host.name}",
                "initial-cluster": ",".join(f"{h.name}=https://{h.address}:{PEER_PORT}" for h in hosts),
                "listen-metrics-urls": f"http://{host.address}:{METRICS_PORT}",
            }
            for name in ("listen-client-urls", "advertise-client-urls"):
                options[name] = f"https://{host.address}:{CLIENT_PORT}"
            for name in ("listen-peer-urls", "initial-advertise-peer-urls"):
                options[name] = f"https://{host.address}:{PEER_PORT}"
            for side in ("", "peer-"):
                options |= {f"{side}cert-file": certificate, f"{side}key-file": key,
                            f"{side}trusted-ca-file": certificate, f"{side}client-cert-auth": "true"}
            with inside(host.name), (directory / f"etcd-{host.name}.log").open("wb") as log:
                process = cleanup.enter_context(subprocess.Popen(
                    ["/usr/bin/etcd", *(f"--{name}={value}" for name, value in options.items())],
                    stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={"LANG": "C"}))
            cleanup.callback(process.kill)
        deadline = time.monotonic() + timeout
        logs = [directory / f"etcd-{host.name}.log" for host in hosts]
        while not all("ready to serve client requests" in path.read_text() for path in logs):
            if time.monotonic() > deadline:
                raise TimeoutError(f"etcd was not ready after {timeout:g} s: {logs[0].read_text()[-500:]}")
            time.sleep(0.25)
        members = [Member(host, certificate, key) for host in hosts]
        for member in members:
            cleanup.callback(member.channel.close)
            member.put("ready")
        yield members
