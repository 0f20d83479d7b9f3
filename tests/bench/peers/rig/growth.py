#!/usr/bin/python3
"""Measures the daemon's CPU time for one request, on a host of some size and on one of ten times that size."""

import argparse
import json
import statistics
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import count

from node import Node, load
from sandbox import Sandbox
from systems import Results, System
from topology import BIN, Topology, ip, run

Request = tuple[str, str, dict[str, object] | None]

ROUNDS = 3
BATCH = 32
# Each round includes the work that the daemon defers, such as publishing its endpoints.
TAIL_SECONDS = 0.3
L3 = {"parent": "eth0", "ipvlan_mode": "l3"}
results = Results()


class Host:
    """One daemon and the namespaces of its containers."""

    def __init__(self, topology: Topology, kind: str, binary: str) -> None:
        self.namespace, self.prefix = topology.hosts[0], f"bench-{topology.instance}-e"
        self.socket = f"{topology.folder}/h1/api.sock"
        self.networks = self.containers = self.endpoints = 0
        system = System("ipvland", topology, {"RIG_BREAK": "macvlan" if kind == "macvlan" else "", "RIG_NODE": binary})
        system.start()
        # This is the ID that clock_getcpuclockid returns. Unlike schedstat, it includes threads that have ended.
        self._clock = (~system.processes(1)[0] << 3) | 2

    def read_cpu_ms(self) -> float:
        return 1000 * time.clock_gettime(self._clock)

    def create_networks(self, total: int, options: dict[str, str]) -> None:
        requests = [
            ("POST", "/v1/networks", {"name": f"n{n}", "subnets": [get_subnet(n)], "options": options})
            for n in range(self.networks, total)
        ]
        load(self.socket, 16, requests)
        self.networks = total

    def create_containers(self, number: int) -> range:
        created = range(self.containers, self.containers + number)
        self.containers += number
        ip(None, *[f"netns add {self.prefix}{n}" for n in created])
        return created

    def prepare_joins(self, number: int) -> list[Request]:
        self.endpoints += number
        return [
            ("POST", "/v1/endpoints", {"network": f"n{n % self.networks}", "netns": f"{self.prefix}{n}"})
            for n in self.create_containers(number)
        ]

    def fill(self, endpoints: int) -> None:
        while self.endpoints < endpoints:
            load(self.socket, 64, self.prepare_joins(min(1000, endpoints - self.endpoints)))

    def wait_until_idle(self) -> None:
        before = -1000.0
        while (now := self.read_cpu_ms()) - before > 50:
            before = now
            time.sleep(1.2)

    def measure(self, prepare: Callable[[], list[Request]]) -> dict[str, float]:
        """Returns the medians of several rounds, so that one periodic scan does not count."""
        self.wait_until_idle()
        cpu, latencies = [], []
        for _ in range(ROUNDS):
            requests = prepare()
            before = self.read_cpu_ms()
            latencies += load(self.socket, 1, requests)[0]
            time.sleep(TAIL_SECONDS)
            cpu.append((self.read_cpu_ms() - before) / len(requests))
        return {"core_ms": statistics.median(cpu), "p50_ms": statistics.median(latencies)}

    def measure_kernel(self, link: list[str]) -> dict[str, float]:
        """Creates links on the same parent with the C baseline, which shows the kernel's share of a join."""
        first = self.create_containers(BATCH)[0]
        arguments = ["-m", "eth0", *link, "ADD", self.prefix, str(first), str(BATCH)]
        reply = json.loads(run(["ip", "netns", "exec", self.namespace, f"{BIN}/rawep", *arguments]))
        return {"p50_ms": reply["p50_us"] / 1000}


def get_subnet(network: int) -> str:
    return f"10.{64 + network // 16}.{network % 16 * 16}.0/20"


@contextmanager
def start_host(options: argparse.Namespace) -> Iterator[Host]:
    with Topology("growth", hosts=1) as topology:
        yield Host(topology, options.kind, options.node)


def measure_labels(host: Host, options: argparse.Namespace) -> None:
    values = count()

    def prepare() -> list[Request]:
        return [("PATCH", f"/v1/networks/n{n}", {"labels": {"round": str(next(values))}}) for n in range(BATCH)]

    for size in (options.networks // 10, options.networks):
        host.create_networks(size, L3)
        host.fill(size)
        results.add("label update", "ipvland", held=size, **host.measure(prepare))


def measure_joins(host: Host, name: str, size: int, link: list[str]) -> None:
    host.fill(size)
    results.add(name, "ipvland", held=size, **host.measure(lambda: host.prepare_joins(BATCH)))
    results.add(name, "limit", held=size, **host.measure_kernel(link))


def measure_macvlan(host: Host, options: argparse.Namespace) -> None:
    host.create_networks(1, {"parent": "eth0", "link": "macvlan"})
    for size in (options.macvlans // 10, options.macvlans):
        measure_joins(host, "macvlan join", size, ["-t", "macvlan", "-a"])


def measure_l3(host: Host, options: argparse.Namespace) -> None:
    host.create_networks(25, L3)
    for size in (options.endpoints // 10, options.endpoints):
        measure_joins(host, "L3 join", size, ["-t", "macvlan" if options.kind == "macvlan" else "ipvlan-l3"])
        cpu_ms = host.measure(lambda: [("GET", "/v1/doctor", None)])["core_ms"]
        results.add("doctor per endpoint", "ipvland", held=size, core_ms=cpu_ms / host.endpoints)
    measure_scan(host, options.endpoints)


def measure_scan(host: Host, size: int) -> None:
    """Joins every 10 ms until a scan of all containers has restored a deleted link."""
    joins, node, latencies = host.prepare_joins(500), Node(host.socket), []
    witness = Sandbox(f"{host.prefix}0")
    host.wait_until_idle()
    ip(f"{host.prefix}0", "link del eth0")
    ip(host.namespace, "link set lo alias scan")  # This starts the same scan as the periodic timer.
    started = time.monotonic()
    for join in joins:
        sent = time.monotonic()
        node.do(*join)
        latencies.append(1000 * (time.monotonic() - sent))
        if witness.addresses():
            break
        time.sleep(0.01)
    else:
        raise RuntimeError(f"the scan did not end within {len(joins)} joins")
    seconds, median = time.monotonic() - started, statistics.median(latencies)
    results.add("join during a scan", "ipvland", held=size, max_ms=max(latencies), p50_ms=median, scan_s=seconds)


def main() -> None:
    parts = {"labels": measure_labels, "macvlan": measure_macvlan, "l3": measure_l3}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--parts", nargs="+", choices=parts, default=parts)
    parser.add_argument("--kind", default="ipvlan", choices=("ipvlan", "macvlan"))
    parser.add_argument("--networks", type=int, default=400, help="the larger number of networks for label updates")
    parser.add_argument("--macvlans", type=int, default=1200, help="the larger number of macvlan endpoints")
    parser.add_argument("--endpoints", type=int, default=5000, help="the larger number of L3 endpoints")
    parser.add_argument("--node", default="", metavar="PATH", help="another ipvland binary to measure")
    options = parser.parse_args()
    for part in options.parts:
        with start_host(options) as host:
            try:
                parts[part](host, options)
            finally:
                ip(None, *[f"netns del {host.prefix}{n}" for n in range(host.containers)], check=False)


if __name__ == "__main__":
    main()
