#!/usr/bin/python3
"""
Measures network creation, endpoint join and startup time on a host with thousands of networks and endpoints, or with
100,000 endpoints on another host.
many.py [--kind ipvlan|macvlan] [--networks N] [--endpoints N] [--elsewhere N] [--node NAME=PATH]...
"""
import argparse
import time

from node import Node, load
from restart import started
from systems import Results, System
from topology import Topology, ip
from work import told

SAMPLES = 100
MARKS = (0, 100, 1_000, 2_400, 10_000)
PATIENCE_MS = 20  # If one network takes longer, creating thousands more would exceed the time limit.
FULL = 200  # endpoints in one network
results = Results()


def create(number):
    subnet, options = f"10.{number // 256}.{number % 256}.0/24", {"parent": "eth0", "ipvlan_mode": "l3"}
    return "POST", "/v1/networks", {"name": f"n{number}", "subnets": [subnet], "options": options}


def join(prefix, number):
    return "POST", "/v1/endpoints", {"network": f"n{number // FULL}", "netns": f"{prefix}{number}", "name": f"e{number}"}


def settled(system):
    """Nothing is left to do of what was asked for."""
    before = -1_000
    while (now := system.processor_ms()[-1]) - before > 100:
        before = now
        time.sleep(1)


def measured(system, path, asked):
    """One after another. With the processor time of each, which says more on a busy machine."""
    before = system.processor_ms()[-1]
    took = told(*load(path, 1, asked))
    return {**took, "core_ms": (system.processor_ms()[-1] - before) / len(asked)}


def networks(name, system, path, most):
    """One after another, on a host that has so many. How many there are in the end."""
    there = SAMPLES
    for mark in (m for m in MARKS if m <= most):
        load(path, 16, [create(n) for n in range(there, mark)]) if mark > there else None
        there = max(there, mark)
        settled(system)
        took = measured(system, path, [create(n) for n in range(there, there + SAMPLES)])
        there += SAMPLES
        results.add("create", name, held=mark, rss_mib=system.resident(1), **took)
        if took["p50_ms"] > PATIENCE_MS:
            break
    return there


def endpoints(name, system, path, prefix, count, networks_there):
    """Joins on a host without endpoints, and with so many."""
    load(path, 1, [join(prefix, n) for n in range(SAMPLES)])
    for held, first in ((0, SAMPLES), (count, count - SAMPLES)):
        load(path, 16, [join(prefix, n) for n in range(2 * SAMPLES, first)]) if held else None
        settled(system)
        took = measured(system, path, [join(prefix, n) for n in range(first, first + SAMPLES)])
        results.add("join among many", name, held=held, networks=networks_there, rss_mib=system.resident(1), **took)


def start(name, system, path, endpoints_there, networks_there):
    """With the links of all endpoints in place."""
    folder, took = path.rsplit("/", 1)[0], []
    for _ in range(3):
        system.do("die", 1)
        took.append(started(system, folder))
    results.add("start with many", name, held=endpoints_there, networks=networks_there, s=sorted(took)[1], worst_s=max(took), rss_mib=system.resident(1))


def alone(name, options, given):
    with Topology("many", hosts=1) as topology:
        prefix, path = f"bench-{topology.instance}-e", f"{topology.folder}/h1/api.sock"
        ip(None, *[f"netns add {prefix}{n}" for n in range(given.endpoints)])
        try:
            system = System("ipvland", topology, options)
            system.start()
            load(path, 1, [create(n) for n in range(SAMPLES)])  # a young node is slower
            endpoints(name, system, path, prefix, given.endpoints, SAMPLES)
            start(name, system, path, given.endpoints, SAMPLES)
            there = networks(name, system, path, given.networks)
            start(name, system, path, given.endpoints, there)
        finally:
            ip(None, *[f"netns del {prefix}{n}" for n in range(given.endpoints)])


def elsewhere(name, options, count):
    """Another host has so many endpoints, each in a block of its own: more than there would be of full ones."""
    for held in (0, count):
        with Topology("others", hosts=2) as topology:
            prefix, path = f"bench-{topology.instance}-e", f"{topology.folder}/h2/api.sock"
            ip(None, *[f"netns add {prefix}{n}" for n in range(2 * SAMPLES)])
            try:
                system = System("ipvland", topology, dict(options, RIG_PREPARED=f"table 10.128.0.0/9 {held}" if held else ""))
                system.start()
                system.until("settled")
                Node(path).do(*create(0))
                load(path, 1, [join(prefix, n) for n in range(SAMPLES)])
                for what, asked in (("join", [join(prefix, n) for n in range(SAMPLES, 2 * SAMPLES)]), ("create", [create(n) for n in range(1, SAMPLES)])):
                    settled(system)
                    results.add(f"{what} beside others", name, held=held, **measured(system, path, asked))
            finally:
                ip(None, *[f"netns del {prefix}{n}" for n in range(2 * SAMPLES)])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kind", default="ipvlan", choices=("ipvlan", "macvlan"))
    parser.add_argument("--networks", type=int, default=MARKS[-1], help="maximum number of local networks")
    parser.add_argument("--endpoints", type=int, default=10_000, help="number of local endpoints")
    parser.add_argument("--elsewhere", type=int, default=100_000, help="number of remote endpoints; 0 skips this scenario")
    parser.add_argument("--node", action="append", default=[], metavar="NAME=PATH", help="another ipvland binary to measure first for comparison")
    given = parser.parse_args()
    for name, path in [*(node.split("=", 1) for node in given.node), ("ipvland", "")]:
        options = {"RIG_BREAK": "macvlan" if given.kind == "macvlan" else "", **({"RIG_NODE": path} if path else {})}
        alone(name, options, given)
        if given.elsewhere:
            elsewhere(name, options, given.elsewhere)


if __name__ == "__main__":
    main()
