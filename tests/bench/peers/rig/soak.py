#!/usr/bin/python3
"""
Runs 64 clients against one node while restarting it with SIGTERM and SIGKILL alternately. Clients create and remove
networks and endpoints, list and inspect them, repeat requests and follow events. Finally, checks that the API and the
kernel match the acknowledged changes, removes everything and checks for leftovers.
soak.py [--kind ipvlan|macvlan] [MINUTES] [SEED]
"""
import argparse
import collections
import json
import os
import random
import re
import sys
import threading
import time

from follower import Follower
from node import Node
from soakclients import COMMON, Client, Tally, plain
from systems import System, percentile
from topology import Topology, ip, run

CLIENTS = 64
SANDBOXES = 4  # of each client
PARENT = ("link add up0 type veth peer name up1", "link set up1 up", "link set up0 up")
DISTURBED = .6  # the part of the run in which the node is restarted
LEAVES_BY = 6  # seconds that a node may take to end when it is told to
SETTLES_IN = 60  # seconds after which what is read must be what was acknowledged
GROWTH = 1.1  # how much more memory the node may have at the end than at the beginning of its last, undisturbed life
WARM_UP_REMOVALS: int = 10_000  # StateTable keeps this many removed items for watchers, so memory grows until then
MEASURED_REMOVALS: int = 15_000  # the run continues until memory has been sampled over this many


class Run:
    def __init__(self, system, path, clients, followers, tally, dice):
        self.system, self.path, self.clients, self.followers, self.tally, self.dice = system, path, clients, followers, tally, dice
        self.began, self.restarts, self.memory = time.monotonic(), collections.Counter(), []
        self.removals_at_start = 0

    def now(self):
        return time.monotonic() - self.began

    def removals(self) -> int:
        """Returns the number of networks and endpoints removed since the daemon last started."""
        return self.tally.done["DELETE networks"] + self.tally.done["DELETE endpoints"] - self.removals_at_start

    def work(self, seconds):
        restart, told = seconds / 10, 0
        while self.now() < seconds or (self.removals() < WARM_UP_REMOVALS + MEASURED_REMOVALS and not self.tally.wrongs):
            time.sleep(1)
            if not self.system.processes(1):
                self.tally.wrong("the daemon exited unexpectedly")
                self.start()
            if restart < self.now() < seconds * DISTURBED:
                self.restart()
                restart = self.now() + self.dice.uniform(15, 60)
            if self.removals() >= WARM_UP_REMOVALS:
                self.memory.append((self.now(), self.system.resident(1)))
            if self.now() - told > 30:
                told = self.now()
                self.tell()

    def tell(self):
        done, has = sum(self.tally.done.values()), [sum(len(own) for own in kind) for kind in zip(*((c.networks, c.endpoints) for c in self.clients))]
        print(f"  {self.now():5.0f} s: {done:,} requests, {has[0]} networks and {has[1]} endpoints, {sum(self.restarts.values())} restarts, "
              f"{self.removals():,} removals since, {self.system.resident(1):.0f} MiB{f', {sum(self.tally.wrongs.values())} FAILURES' if self.tally.wrongs else ''}", flush=True)

    def restart(self):
        word = ("stop", "die")[sum(self.restarts.values()) % 2]
        began = time.monotonic()
        self.system.do(word, 1)
        if time.monotonic() - began > LEAVES_BY:
            self.tally.wrong(f"the daemon did not stop within {LEAVES_BY} s")
        self.restarts[{"stop": "SIGTERM", "die": "SIGKILL"}[word]] += 1
        self.start()

    def start(self):
        self.system.do("start", 1)
        self.system.until("ready", [1])
        self.memory.clear()  # of the process that is no more
        self.removals_at_start += self.removals()

    def growth(self):
        """
        The median of the last fifth of the samples, beside that of the second fifth: in the first one its heap finds its size. Work
        and what there is of networks and endpoints are the same all the while, only the past grows.
        """
        fifth = len(self.memory) // 5
        if not fifth:
            return "not measured, because a check failed first"
        early, late = (percentile([mib for _, mib in part], .5) for part in (self.memory[fifth:2 * fifth], self.memory[-fifth:]))
        if late > early * GROWTH:
            self.tally.wrong(f"memory grew from {early} to {late} MiB")
        return f"{early:.0f} MiB, at the end {late:.0f} MiB ({self.now() - self.memory[0][0]:.0f} s after the warm-up)"


def settled(tally, what, found, meant):
    """What is read may be a moment behind."""
    for _ in range(SETTLES_IN * 2):
        has = found()
        if has == meant:
            return
        time.sleep(.5)
    tally.wrong(f"{what}: missing {sorted(meant - has)[:5]}, unexpected {sorted(has - meant)[:5]} ({len(meant - has)} and {len(has - meant)})")


def links(space):
    """Of a namespace: the link's name, and its addresses."""
    shown = json.loads(run(["ip", "-n", space, "-j", "addr", "show"]))
    return {(link["ifname"], *sorted(a["local"] for a in link["addr_info"] if a["scope"] == "global")) for link in shown if link["ifname"] != "lo"}


def compare(path, host, before, clients, followers, tally):
    """What was acknowledged, beside lists, followers, and kernel."""
    node = Node(path)
    endpoints = {name: endpoint for client in clients for name, endpoint in client.endpoints.items()}
    networks = {name for client in clients for name in client.networks} | {COMMON}
    listed = {"networks": networks, "endpoints": set(endpoints)}
    for kind, meant in listed.items():
        settled(tally, f"the list of {kind}", lambda: {each["name"] for each in node.do("GET", f"/v1/{kind}")}, meant)
        settled(tally, f"the followed state of {kind}", lambda: followers["state"].names(kind[:-1]), meant)
    settled(tally, "ids in the followed journal", lambda: {i for c in clients for i in c.acknowledged} - followers["journal"].mentioned, set())
    there = {endpoint["netns"]: ("eth0", *sorted(a.split("/")[0] for a in endpoint["addresses"])) for endpoint in endpoints.values()}
    for client in clients:
        for sandbox in [*client.free_sandboxes, *(endpoint["netns"] for endpoint in client.endpoints.values())]:
            settled(tally, f"links in {sandbox}", lambda: links(sandbox), {there[sandbox]} if sandbox in there else set())
    node.close()  # The daemon may have closed the idle connection by now.
    made = {each["parent"] for each in node.do("GET", "/v1/networks") if each["parentKind"] in ("vlan", "dummy")}
    settled(tally, "parents in the host's kernel", lambda: {name for name, *_ in links(host)}, before | made)
    return f"{len(networks)} networks, {len(endpoints)} endpoints, {len(made)} parent links"


def errors(file, kind, tally):
    """What the log calls an error is wrong; how many warnings there are."""
    warnings = collections.Counter()
    with open(file, errors="replace") as log:
        for line in log:
            if found := re.match(r"\S+ (error|warn) +(.*)", line):
                if found[1] == "warn":
                    warnings[plain(found[2])] += 1
                elif kind == "ipvlan" or "This kernel has no " not in line:
                    tally.wrong(f"log: {found[2][:1000]}")
            elif re.match(r"Unhandled|Process terminated|   at ", line):
                tally.wrong(f"log: {line.strip()[:160]}")
    return warnings


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kind", default="ipvlan", choices=("ipvlan", "macvlan"))
    parser.add_argument("minutes", type=float, nargs="?", default=60)
    parser.add_argument("seed", type=int, nargs="?", default=random.randrange(100_000))
    given = parser.parse_args()
    tally, over, stop_following = Tally(), threading.Event(), threading.Event()
    with Topology("soak", hosts=1) as topology:
        host, path = topology.hosts[0], f"{topology.folder}/h1/api.sock"
        sandboxes = [f"bench-{topology.instance}-e{n}" for n in range(CLIENTS * SANDBOXES)]
        try:
            ip(None, *[f"netns add {name}" for name in sandboxes])
            ip(host, *PARENT)
            before = {name for name, *_ in links(host)}
            system = System("ipvland", topology, {"RIG_BREAK": "macvlan" if given.kind == "macvlan" else ""})
            system.start()
            print(f"  {CLIENTS} clients, {given.minutes:g} minutes, seed {given.seed}", flush=True)
            Node(path).do("POST", "/v1/networks", {"name": COMMON, "subnets": ["10.128.0.0/16"], "options": {"parent": "up0", "ipvlan_mode": "l3"}})
            clients = [Client(n, given.seed, given.kind, path, sandboxes[n::CLIENTS], tally, over) for n in range(CLIENTS)]
            followers = {only: Follower(path, only, tally, stop_following) for only in ("journal", "state")}
            for thread in (*followers.values(), *clients):
                thread.start()
            soak = Run(system, path, clients, followers, tally, random.Random(given.seed))
            soak.work(given.minutes * 60)
            over.set()
            for client in clients:
                client.join()
            there = compare(path, host, before, clients, followers, tally)
            clear(clients, path)
            settled(tally, "host links after cleanup", lambda: {name for name, *_ in links(host)}, before)
            stop_following.set()
            memory = soak.growth()
            system.do("stop", 1)
        finally:
            ip(None, *[f"netns del {name}" for name in sandboxes], check=False)
            # The log is deleted with the topology, so report its errors even if the run was aborted.
            log = f"{topology.folder}/h1/ipvland.out"
            warnings = errors(log, given.kind, tally) if os.path.exists(log) else collections.Counter()
    report(given, tally, soak, there, memory, warnings)
    return 1 if tally.wrongs else 0


def clear(clients, path):
    threads = [threading.Thread(target=client.guarded, args=(client.clear,)) for client in clients]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    Node(path).do("DELETE", f"/v1/networks/{COMMON}")


def report(given, tally, soak, there, memory, warnings):
    print(f"  requests: {', '.join(f'{what} {count:,}' for what, count in sorted(tally.done.items()))}")
    print(f"  restarts: {', '.join(f'{how} {count}' for how, count in soak.restarts.items())}; memory: {memory}")
    print(f"  checked and then removed: {there}")
    for text, count in warnings.most_common(10):
        print(f"  {count} warnings: {text}")
    for alike, count in tally.wrongs.most_common(20):
        print(f"  FAILED {count} times: {tally.examples[alike][:600]}")
    wrong = sum(tally.wrongs.values())
    print(f"soak: {f'{wrong} checks failed' if wrong else 'all checks passed'} (seed {given.seed})")


if __name__ == "__main__":
    sys.exit(main())
