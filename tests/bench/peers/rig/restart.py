#!/usr/bin/python3
"""
Measures the time from restarting a killed daemon until the kernel is in sync, with 1,000 endpoints and 20,000 events.
Runs with all links intact (as in an upgrade), with all links lost because the parent was re-created, and with a million
events. The first start with a million events replays a network's full history, as after a snapshot format change.
restart.py [--kind ipvlan|macvlan] [--times N]
"""
import argparse
import os
import re
import sqlite3
import time

from node import Node, load, pool
from systems import Results, System
from topology import Topology, ip

ENDPOINTS = 1_000
EVENTS = 20_000
PAST = 1_000_000
PARENT = ("link add up0 type veth peer name up1", "link set up1 up", "link set up0 up")
results = Results()


def fill(folder, prefix):
    """Endpoints with links, and addresses that came and went until there are so many events."""
    api, docker = f"{folder}/api.sock", f"{folder}/docker.sock"
    for name, subnet, parent in (("kept", "10.20.0.0/16", "up0"), ("gone", "10.30.0.0/16", "eth0")):
        Node(api).do("POST", "/v1/networks", {"name": name, "subnets": [subnet], "options": {"parent": parent, "ipvlan_mode": "l3"}})
    load(api, 64, [("POST", "/v1/endpoints", {"network": "kept", "netns": f"{prefix}{n}", "name": f"e{n}"}) for n in range(ENDPOINTS)])
    subnet = pool(docker, "gone", "10.30.0.0/16")
    addresses = [f"10.30.{16 + n // 250}.{1 + n % 250}" for n in range((EVENTS - events(folder)) // 2)]
    for word in ("RequestAddress", "ReleaseAddress"):
        load(docker, 64, [("POST", f"/IpamDriver.{word}", {"PoolID": subnet, "Address": address}) for address in addresses])


def events(folder):
    with sqlite3.connect(f"file:{folder}/data/journal.db?mode=ro", uri=True) as journal:
        return journal.execute("SELECT COUNT(*) FROM event_journal").fetchone()[0]


def age(folder):
    """Of each container that was: two events of its network, and four of its own under an id that nobody asks for any more."""
    with sqlite3.connect(f"{folder}/data/journal.db") as journal:
        rows = "SELECT persistence_id, manifest, timestamp, payload, serializer_id FROM event_journal WHERE manifest = ?"
        taken = journal.execute(f"{rows} ORDER BY ordering DESC LIMIT 1", ("AddressAllocated",)).fetchone()
        endpoint = taken[3].index(b"\x1a\x10") + 2  # protobuf: field 3, 16 bytes
        freed = journal.execute(f"{rows} AND instr(payload, ?)", ("AddressReleased", taken[3][endpoint:endpoint + 16])).fetchone()
        own = journal.execute(f"{rows} LIMIT 1", ("EndpointCreated",)).fetchone()
        last = journal.execute("SELECT MAX(sequence_nr) FROM event_journal WHERE persistence_id = ?", taken[:1]).fetchone()[0]
        add = "INSERT INTO event_journal (sequence_nr, persistence_id, is_deleted, manifest, timestamp, payload, serializer_id) VALUES (?, ?, 0, ?, ?, ?, ?)"
        for n in range((PAST - EVENTS) // 6):
            gone = "endpoint-" + os.urandom(16).hex()
            journal.executemany(add, [(last + 2 * n + 1, *taken), (last + 2 * n + 2, *freed), *((k, gone, *own[1:]) for k in range(1, 5))])


def waited_for_snapshot(folder):
    """Seconds until the network has read its past, and answers."""
    begun = time.time()
    while True:
        with sqlite3.connect(f"file:{folder}/data/journal.db?mode=ro", uri=True) as journal:
            newest = "SELECT IFNULL(MAX(sequence_nr), 0) FROM snapshot WHERE persistence_id LIKE 'host-%'"
            if journal.execute(newest).fetchone()[0] > PAST // 10:
                return time.time() - begun
        time.sleep(.2)


def started(system, folder):
    """Seconds from the start of its process, as it says itself when its kernel is in sync."""
    said = f"{folder}/ipvland.out"
    before = os.path.getsize(said)
    system.do("start", 1)
    for _ in range(1_000):
        with open(said) as file:
            file.seek(before)
            if ready := re.search(r"ready in ([\d.]+) s", file.read()):
                return float(ready[1])
        time.sleep(.02)
    raise RuntimeError(f"not ready: {system.said()}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kind", default="ipvlan", choices=("ipvlan", "macvlan"))
    parser.add_argument("--times", type=int, default=5)
    given = parser.parse_args()
    with Topology("restart", hosts=1) as topology:
        host, folder, prefix = topology.hosts[0], f"{topology.folder}/h1", f"bench-{topology.instance}-e"
        ip(host, *PARENT)
        ip(None, *[f"netns add {prefix}{n}" for n in range(ENDPOINTS)])
        try:
            system = System("ipvland", topology, {"RIG_DOCKER": "on", "RIG_BREAK": "macvlan" if given.kind == "macvlan" else ""})
            system.start()
            fill(folder, prefix)
            for links in (ENDPOINTS, 0):
                took = []
                for _ in range(given.times):
                    system.do("die", 1)
                    if not links:
                        ip(host, "link del up0", *PARENT)
                    took.append(started(system, folder))
                there = sum("eth0" in ip(f"{prefix}{n}", "link show") for n in range(ENDPOINTS))
                results.add("restart", "ipvland", links=links, s=sorted(took)[len(took) // 2], worst_s=max(took), there=there, events=events(folder), rss_mib=system.resident(1))
            system.do("die", 1)
            age(folder)
            took = [started(system, folder)]
            kept = waited_for_snapshot(folder)
            for _ in range(given.times):
                system.do("die", 1)
                took.append(started(system, folder))
            results.add("long past", "ipvland", links=ENDPOINTS, s=sorted(took[1:])[len(took) // 2 - 1], first_s=took[0], first_join_s=kept, events=events(folder), rss_mib=system.resident(1))
        finally:
            ip(None, *[f"netns del {prefix}{n}" for n in range(ENDPOINTS)])


if __name__ == "__main__":
    main()
