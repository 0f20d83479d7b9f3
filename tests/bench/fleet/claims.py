"""Allocates addresses through the Docker IPAM driver, which claims blocks without the cost of creating links."""
import http.client
import json
import socket
import statistics
import time
from collections.abc import Callable
from ipaddress import IPv4Address, IPv4Network
from typing import Any

from etcd import Member
from hosts import REQUEST_TIMEOUT_S, Host, RequestFailed

SUBNET = IPv4Network("10.128.0.0/10")
NETWORK = {"name": "claims", "subnets": [str(SUBNET)],
           "options": {"ipvlan_mode": "l3", "parent": "eth0", "block_size": "26"}}
BATCH = 20
_unused_blocks = SUBNET.subnets(new_prefix=26)


class Allocator(http.client.HTTPConnection):
    """Keeps its connection open, as dockerd does."""

    def __init__(self, host: Host) -> None:
        super().__init__(host.name)
        self._path = host.docker_socket
        self._address = IPv4Address(0)
        self._pool = self._call(
            "RequestPool", {"AddressSpace": "ipvland", "Pool": str(SUBNET), "Options": {"network": "claims"}})["PoolID"]

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(REQUEST_TIMEOUT_S)
        self.sock.connect(str(self._path))

    def allocate_in_new_block(self) -> None:
        self._address = next(_unused_blocks)[1]
        self.allocate_in_own_block()

    def allocate_in_own_block(self) -> None:
        self._address += 1
        self._call("RequestAddress", {"PoolID": self._pool, "Address": str(self._address)})

    def _call(self, method: str, body: dict[str, Any]) -> Any:
        try:
            self.request("POST", f"/IpamDriver.{method}", json.dumps(body).encode())
            response = self.getresponse()
            reply = json.load(response)
        except (OSError, http.client.HTTPException) as error:
            self.close()
            raise RequestFailed(f"{self.host} {method}: {error}") from error
        if response.status >= 300 or reply.get("Err") or reply.get("Error"):
            raise RequestFailed(f"{self.host} {method}: {reply}")
        return reply


def compare(allocator: Allocator, member: Member, count: int) -> dict[str, float]:
    """
    Returns median milliseconds. Each system's cost without consensus is subtracted from its cost with it. The systems
    alternate in batches, so that both see the same machine. The first batch is a warm-up.
    """
    samples: dict[str, list[float]] = {}

    def measure(name: str, request: Callable[..., None], *arguments: str) -> None:
        started = time.perf_counter()
        request(*arguments)
        samples.setdefault(name, []).append(1000 * (time.perf_counter() - started))

    for first in range(0, count + BATCH, BATCH):
        for _ in range(BATCH):
            measure("new_block_ms", allocator.allocate_in_new_block)
            measure("own_block_ms", allocator.allocate_in_own_block)
        for number in range(first, first + BATCH):
            key = f"/blocks/{allocator.host}/{number}"
            measure("etcd_put_ms", member.put, key)
            measure("etcd_read_ms", member.read_locally, key)
    medians = {name: statistics.median(values[BATCH:]) for name, values in samples.items()}
    claim = medians["new_block_ms"] - medians["own_block_ms"]
    ratios = {"ratio": claim / (medians["etcd_put_ms"] - medians["etcd_read_ms"]),
              "end_to_end_ratio": medians["new_block_ms"] / medians["etcd_put_ms"]}
    return {name: round(value, 2) for name, value in (medians | {"claim_ms": claim} | ratios).items()}
