#!/usr/bin/python3
"""
Measures per-host traffic (including TLS, TCP and IP overhead), CPU and memory in idle clusters. Each host runs a real
daemon in a full mesh, so this machine's capacity limits the cluster size. rest.py [HOSTS...] [--seconds N]
"""
import argparse
import time

from systems import Results, System, percentile
from topology import Topology

SETTLING = 30  # until the last newcomer is known to all and the journals are written
results = Results()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("hosts", type=int, nargs="*", default=[3, 10, 24])
    parser.add_argument("--seconds", type=int, default=30)
    given = parser.parse_args()
    for hosts in given.hosts:
        with Topology("rest", hosts) as topology:
            system = System("ipvland", topology)
            system.start(patience=600)
            time.sleep(SETTLING)
            sent, busy = topology.sent(), system.processor_ms()
            time.sleep(given.seconds)
            sent = [(after - before) / given.seconds for before, after in zip(sent, topology.sent())]
            busy = [(after - before) / given.seconds / 10 for before, after in zip(busy, system.processor_ms())]
            results.add("rest", "ipvland", hosts=hosts, sent_per_s=percentile(sent, .5), most_sent_per_s=max(sent), core_percent=percentile(busy, .5), rss_mib=system.resident(hosts))


if __name__ == "__main__":
    main()
