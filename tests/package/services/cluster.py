"""Three hosts behind a router that has no routes to pods. h1 and h2 share a segment, and h3 is in another rack."""
import json
import re
from pathlib import Path

import yaml  # type: ignore[import]

import apiserver
from support import KUBERNETES, eventually, inside, run, start

HOSTS = {"h1": ["10.1.0.1", "fd01::1"], "h2": ["10.1.0.2", "fd01::2"], "h3": ["10.2.0.3", "fd02::3"]}
ROUTER = ["10.1.0.254", "fd01::254"]
MANIFEST = Path("host/kubernetes/ipvland.yaml").read_text()
# Loading these on demand in the busy guest can exceed ipvland's timeout for nft.
MODULES = ("macvlan veth nft_chain_nat nft_nat nft_masq nft_ct nft_fib_inet nft_compat nft_numgen nft_reject_inet "
           "nf_conntrack_netlink xt_comment xt_conntrack xt_addrtype xt_mark xt_nat xt_tcpudp xt_MASQUERADE")


def read_networks():
    """Returns the CNI files in the manual's ConfigMap."""
    manual = re.findall(r"^# pods\.yaml\n(.*?)^```", Path("host/manual/kubernetes-traffic.md").read_text(), re.M | re.S)
    return yaml.safe_load(manual[0])["data"]


def read_plugin():
    network = json.loads(read_networks()["10-pods.conflist"])
    return network["plugins"][0] | {"cniVersion": network["cniVersion"], "name": network["name"]}


def connect_hosts():
    Path("/run/netns").mkdir()
    Path("/run/netns/h1").symlink_to("/proc/1/ns/net")
    run("h1", f"modprobe --all {MODULES}")
    run("h1", "for name in router h2 h3; do ip netns add $name; done")
    for netns in "router", *HOSTS:
        run(netns, """ip link set lo up
                      sysctl -w net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv4.conf.all.rp_filter=1 \
                        net.ipv6.conf.default.accept_dad=0""")
    for rack in 1, 2:
        run("router", "ip -batch -", f"""link add rack{rack} up type bridge mcast_snooping 0
                                         addr add 10.{rack}.0.254/24 dev rack{rack}
                                         addr add fd0{rack}::254/64 dev rack{rack}\n""")
    for host, (ipv4, ipv6) in HOSTS.items():
        rack = int(ipv4.split(".")[1])
        run("router", f"ip link add {host}-port up master rack{rack} type veth peer name eth0 netns {host}")
        run(host, "ip -batch -", f"""link set eth0 up
                                     addr add {ipv4}/24 dev eth0
                                     addr add {ipv6}/64 dev eth0
                                     route add default via 10.{rack}.0.254
                                     route add default via fd0{rack}::254\n""")


def write_files(directory, files):
    Path(directory).mkdir()
    for name, text in files.items():
        Path(directory, name).write_text(text)


def get_socket(host):
    return "/run/ipvland/api.sock" if host == "h1" else f"/run/{host}/api.sock"


def configure_daemon(host):
    # The busy guest can delay probes for so long that the default settings would withdraw routes.
    write_files(f"/run/{host}", {"ipvland.conf": f"""ipvland {{
        host.name = {host}, docker.enabled = off
        cluster.probe {{ interval = 2s, count = 100 }}
    }}"""})


def form_cluster():
    def ctl(host, command):
        return eventually(lambda: run(
            host, f"out/bin/ipvlanctl --socket {get_socket(host)} cluster {command} --advertise {HOSTS[host][0]}"))

    join = ctl("h1", "init").split("ipvlanctl cluster ")[-1].strip()
    for host in "h2", "h3":
        ctl(host, join)


def start_proxy(host, mode, services):
    with inside(host):
        url = apiserver.serve(host, HOSTS[host], services)
    subnets = ",".join(ranges[0]["subnet"] for ranges in read_plugin()["ipam"]["ranges"])
    return start(host, f"kube-proxy-{mode}-{host}",
                 f"{KUBERNETES}/kube-proxy --master {url} --hostname-override {host} --proxy-mode {mode} "
                 f"--cluster-cidr {subnets} --conntrack-max-per-core 0")


def add_sandbox(host, name, **overrides):
    """Connects a new namespace by calling the CNI plugin, and returns its IPv4 and IPv6 addresses."""
    def call_plugin(command):
        return run(
            host, "out/bin/cni/ipvland", json.dumps(read_plugin() | overrides), IPVLAND_SOCKET=get_socket(host),
            CNI_COMMAND=command, CNI_CONTAINERID=name, CNI_NETNS=f"/run/netns/{name}", CNI_IFNAME="eth0",
            CNI_PATH="out/bin/cni")

    def add():
        try:
            return call_plugin("ADD")
        except AssertionError as error:
            print(error)
            call_plugin("DEL")  # The CNI specification requires this before another ADD.
            raise

    run(host, f"ip netns add {name}")
    result = eventually(add)
    return sorted((ip["address"].split("/")[0] for ip in json.loads(result)["ips"]), key=lambda ip: ":" in ip)
