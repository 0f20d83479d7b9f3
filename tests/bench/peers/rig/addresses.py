#!/usr/bin/python3
"""
Compares durable address allocation through ipvland's Docker IPAM driver with a create-if-absent transaction on
single-member etcd. addresses.py [--seconds S]
"""
import argparse
import json
import time

from node import Node, load, pool
from systems import Results, System
from topology import RIG, Topology, run
from work import told

SUBNET = "10.30.0.0/16"
IN_USE = 60_000
RESTING = 5_000  # half a minute of containers that come and go, 170 a second
results = Results()


def etcd(seconds):
    with Topology("etcd", hosts=1) as topology:
        system = System("etcd", topology)
        system.do("prepare")
        for clients in (1, 64):
            done = json.loads(run(["ip", "netns", "exec", topology.switch, "/usr/bin/python3", f"{RIG}/src/etcd_alloc.py", "127.0.0.1:2379", str(clients), str(seconds), str(clients)]))
            results.add("allocate", "etcd", clients=clients, **told(done["lat"], done["per_s"]))


def ipvland(count):
    with Topology("ipam", hosts=1) as topology:
        system = System("ipvland", topology, {"RIG_DOCKER": "on"})
        system.start()
        path = f"{topology.folder}/h1/docker.sock"
        network = {"name": "pool", "subnets": [SUBNET], "options": {"parent": "eth0", "ipvlan_mode": "l3"}}
        Node(f"{topology.folder}/h1/api.sock").do("POST", "/v1/networks", network)

        def measure(**what):
            for clients, times in ((1, count // 4), (64, count)):
                results.add("allocate", "ipvland", clients=clients, **what, **told(*load(path, clients, [one] * times)))

        def released(number):  # they were given out from the lowest on, the first of which is the gateway
            address = ".".join(map(str, (10, 30, number + 2 >> 8, number + 2 & 255)))
            return "POST", "/IpamDriver.ReleaseAddress", {"PoolID": ours, "Address": address}

        ours = pool(path, "pool", SUBNET)
        one = ("POST", "/IpamDriver.RequestAddress", {"PoolID": ours, "Address": "", "Options": {}})
        load(path, 1, [one] * 300)  # does not count: a young node is slower
        measure(held=0)
        load(path, 64, [one] * (RESTING - 300 - count - count // 4))
        load(path, 64, [released(number) for number in range(RESTING)])
        measure(resting=RESTING)
        time.sleep(31)  # until they have rested: there is not room for both in the subnet
        load(path, 64, [one] * (IN_USE - count - count // 4))
        measure(held=IN_USE)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=3)
    parser.add_argument("--count", type=int, default=2_000)
    given = parser.parse_args()
    etcd(given.seconds)
    ipvland(given.count)


if __name__ == "__main__":
    main()
