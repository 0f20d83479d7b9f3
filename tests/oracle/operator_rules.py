"""The commands with which an operator changes a host's firewall and settings."""
from typing import NamedTuple

from machines import OUTSIDE, Host
from topology import PRIVATE_PORT, Topology


class Rule(NamedTuple):
    apply: str
    undo: str


def translate(name: str, host: Host, subnet: str) -> Rule:
    """Returns the commands for one of topology.RULES. Source NAT applies to one network, which has this subnet."""
    lan, internet = OUTSIDE["lan"][4], OUTSIDE["internet"]
    to_internet = f"ip daddr {internet[4]} drop; ip6 daddr {internet[6]} drop"
    return {
        "ban-internet": _iptables(f"DOCKER-USER -d {internet[4]} -j DROP"),
        "ban-lan": _iptables(f"DOCKER-USER -s {lan} -m conntrack --ctstate NEW -j DROP"),
        "ban-port": _iptables(f"DOCKER-USER -p tcp --dport {PRIVATE_PORT} -j DROP"),
        "only-lan-on-eth0": _iptables(f"DOCKER-USER -i eth0 ! -s {lan} -m conntrack --ctstate NEW -j DROP"),
        "deny-input": _nftables("input", f"iif != lo ct state new th dport {PRIVATE_PORT} drop"),
        "deny-output": _nftables("output", to_internet),
        "deny-forward": _nftables("forward", to_internet),
        "snat": _iptables(f"POSTROUTING -t nat -s {subnet} -d {internet[4]} -j SNAT --to {host.second_address}"),
        "exempt": _iptables(f"POSTROUTING -t nat -s {subnet} -d {lan} -j ACCEPT"),
        "strict-paths": Rule(*(f"echo {value} > /proc/sys/net/ipv4/conf/all/rp_filter" for value in (1, 0))),
    }[name]


def allow_routed_clients(topology: Topology, subnets: dict[tuple[str, int], str]) -> list[Rule]:
    """Returns the rules that do for bridges what nat_allow does. Docker 28 also filters in the raw table."""
    return [_iptables(f"{chain} -s {OUTSIDE[network.allowed][family]} -d {subnets[network.name, family]} -j ACCEPT",
                      "iptables" if family == 4 else "ip6tables")
            for network in topology.networks.values() if network.allowed
            for family in network.families
            for chain in ("DOCKER-USER" if family == 4 else "FORWARD", "PREROUTING -t raw")]


def _iptables(rule: str, program: str = "iptables") -> Rule:
    return Rule(f"{program} -I {rule}", f"{program} -D {rule}")


def _nftables(hook: str, rules: str) -> Rule:
    table = f"table inet operator_{hook}"
    return Rule(f"nft '{table} {{ chain rules {{ type filter hook {hook} priority 0; {rules}; }}; }}'",
                f"nft delete {table}")
