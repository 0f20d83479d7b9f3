"""Checks the traffic that host/manual/kubernetes-traffic.md lists, on three hosts and in each mode of kube-proxy.

With the argument direct, the pod network lacks the flag vepa.
"""
import socket
import sys
from concurrent.futures import ThreadPoolExecutor

import apiserver
import cluster
import echo
from support import eventually, report, run, start

IS_DIRECT = sys.argv[1:] == ["direct"]
OVERRIDES = {"flag": "bridge"} if IS_DIRECT else {}
PODS = {"client": "h1", "near": "h1", "far": "h2", "remote": "h3"}
PROXY_HOSTS = ["h1", "h2"]
ADDRESSES = {"router": cluster.ROUTER, **cluster.HOSTS}
# kube-proxy's masquerading does not select the IPv6 gateway address, which is deprecated.
SOURCES = {"gateway": ["10.244.0.1", "fd00:244::1"], "proxy": ["10.244.0.1", cluster.HOSTS["h1"][1]]}
SERVICES: dict[str, apiserver.Service] = {}

# The client, the route that it takes, the server, and the owner of the source address that the server sees.
PATHS = [
    ("client", "direct", "near", "client"),
    ("client", "direct", "far", "client"),
    ("client", "direct", "remote", "client"),
    ("client", "direct", "h1", "client"),
    ("client", "direct", "h2", "h1"),
    ("client", "direct", "router", "h1"),
    ("h1", "direct", "near", "gateway"),
    ("h1", "direct", "far", "h1"),
    ("h1", "direct", "remote", "h1"),
    ("client", "ClusterIP", "client", "proxy"),
    ("client", "ClusterIP", "near", "gateway" if IS_DIRECT else "client"),
    ("client", "ClusterIP", "far", "client"),
    ("client", "ClusterIP", "remote", "client"),
    ("far", "ClusterIP", "near", "far"),
    ("client", "ClusterIP", "h1", "client"),
    ("client", "ClusterIP", "h2", "h1"),
    ("h1", "ClusterIP", "near", "proxy"),
    ("h1", "ClusterIP", "far", "h1"),
    ("h1", "ClusterIP", "remote", "h1"),
    ("router", "NodePort", "near", "proxy"),
    ("router", "NodePort", "far", "h1"),
    ("router", "NodePort", "remote", "h1"),
    ("client", "NodePort", "near", "proxy"),
    ("router", "local NodePort", "near", "router"),
]


def find_mismatch(case):
    (client, route, server, seen), family, kind = case
    address, port = {
        "direct": lambda: (ADDRESSES[server][family], 80),
        "ClusterIP": lambda: (SERVICES[server].addresses[family], 80),
        "NodePort": lambda: (ADDRESSES["h1"][family], SERVICES[server].node_port),
        "local NodePort": lambda: (ADDRESSES["h1"][family], SERVICES["local"].node_port),
    }[route]()
    source = (ADDRESSES | SOURCES)[seen][family]
    expected, actual = f"{server} {source}", echo.query(client, address, port, kind)
    return actual != expected and f"{client} to {address} port {port} ({route}, {kind.name}): {actual}, not {expected}"


def assert_paths(paths):
    cases = [(path, family, kind) for path in paths for family in (0, 1)
             for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM)]
    with ThreadPoolExecutor(12) as pool:
        mismatches = [text for text in pool.map(find_mismatch, cases) if text]
    report(f"{len(cases) - len(mismatches)} of {len(cases)} queries have the expected reply"
           + "".join(f"; {text}" for text in mismatches[:2]))
    assert not mismatches, "\n".join(mismatches)


def connect_pods():
    daemons = []
    for host in cluster.HOSTS:
        cluster.configure_daemon(host)
        daemons.append(start(host, f"ipvland-{host}", f"out/bin/ipvland --config /run/{host}/ipvland.conf "
                                                      f"--data /run/{host}/data --socket {cluster.get_socket(host)}"))
    cluster.form_cluster()
    for name, host in PODS.items():
        ADDRESSES[name] = cluster.add_sandbox(host, name, **OVERRIDES)
    for netns in ADDRESSES:
        echo.serve(netns)
    eventually(lambda: assert_paths([path for path in PATHS if path[1] == "direct"]))
    # Their routes and rules stay in the kernel, and kube-proxy needs the single emulated CPU.
    for daemon in daemons:
        daemon.kill()


def check_mode(mode):
    proxies = [cluster.start_proxy(host, mode, SERVICES) for host in PROXY_HOSTS]
    eventually(lambda: assert_paths([("client", "ClusterIP", "far", "client")]))  # fewer queries while it starts
    eventually(lambda: assert_paths(PATHS))
    report(f"Services work in {mode} mode")
    for host, proxy in zip(PROXY_HOSTS, proxies):
        proxy.kill()
        proxy.wait()
        run(host, "nft 'flush ruleset ip; flush ruleset ip6'")  # ipvland's table is in the family inet


cluster.connect_hosts()
connect_pods()
SERVICES |= {name: apiserver.Service(number, ADDRESSES[name]) for number, name in enumerate([*PODS, "h1", "h2"], 20)}
SERVICES["local"] = apiserver.Service(40, ADDRESSES["near"], local_node="h1")
check_mode("iptables")
check_mode("nftables")
