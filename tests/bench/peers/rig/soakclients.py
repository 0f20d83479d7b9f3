"""Clients of the soak run: each does one thing after the other to what is its own, and remembers what was acknowledged."""
import collections
import http.client
import json
import random
import re
import threading
import time
import uuid

from node import Node
from sandbox import Sandbox

COMMON = "common"  # a network that all join
NETWORKS = {  # the options of each kind; a client has one of each at a time, {} is its own number
    "ipvlan": ({}, {"parent": "up0.{}"}, {"parent": "up0", "ipvlan_mode": "l3"}, {"parent": "up1"}),
    "macvlan": ({"parent": "up0", "ipvlan_mode": "l3"}, {"parent": "up1"}),  # a kernel without ipvlan often lacks dummy and vlan too
}
PATIENCE = 120  # seconds for one request, restarts of the node included
PAUSE = .2  # before it is repeated
NOT_NOW = (429, 503)


class Tally:
    """What was done how often, and what was wrong."""

    def __init__(self):
        self.lock, self.done, self.wrongs, self.examples = threading.Lock(), collections.Counter(), collections.Counter(), {}

    def add(self, what):
        with self.lock:
            self.done[what] += 1

    def wrong(self, what):
        with self.lock:
            alike = plain(what)
            self.wrongs[alike] += 1
            self.examples.setdefault(alike, what)
            if self.wrongs[alike] == 1:  # A run that is interrupted prints no report.
                print(f"  FAILED: {what[:600]}", flush=True)


def plain(text):
    """Without what differs each time: ids and numbers."""
    return re.sub(r"[0-9a-f]{12,}|\d+", "N", text)[:160]


class Client(threading.Thread):
    """It joins each of its sandboxes (network namespaces) once at a time. What it has: name to what the node answered."""

    def __init__(self, number, seed, kind, path, sandboxes, tally, over):
        super().__init__(name=f"client {number}", daemon=True)
        self.number, self.node, self.tally, self.over = number, Node(path), tally, over
        self.dice, self.made = random.Random(f"{seed} {number}"), 0
        self.networks, self.endpoints = {}, {}
        self.free_options, self.free_sandboxes = list(NETWORKS[kind]), list(sandboxes)
        self.sandboxes = {name: Sandbox(name) for name in sandboxes}
        self.acknowledged = set()  # ids of all that it ever made
        self.last = None  # the last POST: key, path, body

    def run(self):
        work = ((self.create, 2), (self.remove, 2), (self.join_endpoint, 8), (self.leave, 8), (self.look, 2), (self.inspect, 4), (self.repeat, 2))
        while not self.over.is_set():
            self.guarded(self.dice.choices([w[0] for w in work], [w[1] for w in work])[0])
            self.over.wait(self.dice.random() * .2)

    def guarded(self, piece):
        try:
            piece()
        except Exception as e:  # the others go on, and the run fails
            self.tally.wrong(f"{piece.__name__}: {type(e).__name__}: {e}")
            self.over.wait(1)

    def clear(self):
        """Gives back all that it has."""
        while self.endpoints:
            self.leave()
        while self.networks:
            self.remove()

    def create(self):
        if not self.free_options:
            return
        free = self.free_options.pop(self.dice.randrange(len(self.free_options)))
        options = {key: value.format(self.number + 2) for key, value in free.items()}
        name, subnet = self.name("n"), f"10.{self.number + 1}.{self.made % 250}.0/24"
        made = self.post("/v1/networks", {"name": name, "subnets": [subnet], "options": options})
        self.networks[name] = {**made, "free": free}

    def remove(self):
        used = {endpoint["network"] for endpoint in self.endpoints.values()}
        if unused := sorted(self.networks.keys() - used):
            name = self.dice.choice(unused)
            self.insist("DELETE", f"/v1/networks/{name}", good=(204, 404))
            self.free_options.append(self.networks.pop(name)["free"])

    def join_endpoint(self):
        if not self.free_sandboxes:
            return
        network = self.dice.choice([COMMON, *self.networks])
        sandbox = self.free_sandboxes.pop()
        name = self.name("e")
        self.endpoints[name] = self.post("/v1/endpoints", {"network": network, "netns": sandbox, "name": name}) | {"netns": sandbox}
        self.check_link("after a join", sandbox, self.endpoints[name]["addresses"])

    def leave(self):
        if self.endpoints:
            name = self.dice.choice(sorted(self.endpoints))
            endpoint = self.endpoints[name]
            self.check_link("before a leave", endpoint["netns"], endpoint["addresses"])
            self.insist("DELETE", f"/v1/endpoints/{name}", good=(200, 404))
            self.free_sandboxes.append(self.endpoints.pop(name)["netns"])
            self.check_link("after a leave", endpoint["netns"], [])

    def check_link(self, when: str, sandbox: str, addresses: list[str]) -> None:
        expected = {address.split("/")[0] for address in addresses}
        self.compare(f"eth0 of {sandbox} {when}", self.sandboxes[sandbox].addresses(), expected)

    def look(self):
        """A list shows all that is this client's, and nothing that it has removed."""
        for kind, own in (("networks", self.networks), ("endpoints", self.endpoints)):
            self.compare(f"the list of {kind}", self.listed(kind), own.keys())

    def listed(self, kind):
        return {each["name"] for each in self.insist("GET", f"/v1/{kind}") if each["name"].startswith(f"{kind[0]}{self.number}-")}

    def inspect(self):
        for kind, own in (("networks", self.networks), ("endpoints", self.endpoints)):
            if own:
                name = self.dice.choice(sorted(own))
                found = self.insist("GET", f"/v1/{kind}/{name}")
                self.compare(f"the details of one of the {kind}", {found["id"], *found.get("addresses", ())}, {own[name]["id"], *own[name].get("addresses", ())})

    def repeat(self):
        """The last POST once more, as if its answer had been lost: it takes effect once."""
        if self.last and self.last[2]["name"] in (self.networks | self.endpoints):
            key, path, body = self.last
            again = self.insist("POST", path, body, key)
            self.compare("the response to a repeated request", {again["id"]}, {(self.networks | self.endpoints)[body["name"]]["id"]})

    def post(self, path, body):
        self.last = str(uuid.UUID(int=self.dice.getrandbits(128))), path, body
        made = self.insist("POST", path, body, self.last[0])
        self.acknowledged.add(made["id"])
        return made

    def name(self, kind):
        self.made += 1
        return f"{kind}{self.number}-{self.made}"

    def compare(self, what, found, meant):
        if found != set(meant):
            self.tally.wrong(f"{what}: missing {sorted(meant - found)}, unexpected {sorted(found - meant)}")

    def insist(self, method, path, body=None, key=None, good=(200, 201)):
        """Asks until there is an answer other than "not now", as one does whose answer was lost. What was said."""
        began = time.monotonic()
        while time.monotonic() - began < PATIENCE:
            try:
                status, text = self.node.ask(method, path, body, key)
            except (OSError, http.client.HTTPException):
                self.node.close()
                self.tally.add("no response")
            else:
                if status in good:
                    self.tally.add(f"{method} {path.split('/')[2]}")
                    return json.loads(text) if text else None
                if status not in NOT_NOW:
                    raise RuntimeError(f"{method} {path} {body}: {status} {text}")
                self.tally.add(f"retried ({status})")
            time.sleep(PAUSE)
        raise RuntimeError(f"{method} {path} {body}: timed out after {PATIENCE} s")
