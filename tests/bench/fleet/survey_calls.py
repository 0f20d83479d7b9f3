"""The calls that the survey times. Each function leaves the networks, endpoints and rules as it found them."""
import json
import secrets
import time
from pathlib import Path
from typing import Any

from survey_meter import Meter

# The network net0 has NAT, and endpoint e0 of the container app-0. The namespace c1 is empty.
QUERIES = """
status | version | cluster | cluster/certificates | cluster/enrolment | cluster/tokens | access/credentials
access/revoked | bgp | page | openapi.json | networks | networks?limit=10 | networks/net0
networks/net0?allHosts=true | definitions | definitions/net0 | removed-networks | endpoints | endpoints?limit=10
endpoints?network=net0 | endpoints/e0 | endpoints/app-0 | directory/hosts | directory/endpoints
directory/endpoints?network=net0 | routes | policy/rules | policy/denials | whois?query=app-0 | journal
journal?limit=10 | journal/{stream} | journal/{stream}/state | events?from=0&follow=false&only=journal
events?from=0&follow=false&only=journal&endpoint=e0 | history/events?endpoint=e0 | history/state?at={now}
history/definitions?at={now} | flows | flows?network=net0 | traffic | traffic/metrics
"""
COMMANDS = """
version | status | top | page | reload | completions bash | network ls | network ls --at now | network inspect net0
network export | network export net0 | network removed | endpoint ls | endpoint ls --all-hosts | endpoint ls --at now
endpoint ls --network net0 | endpoint inspect e0 | endpoint repair e0 | policy ls | policy ls --filter network=net0
policy export | policy denied | policy suggest | route ls | whois app-0 | whois 10.64.0.2 | whois job-0 | events
events --network net0 | events --endpoint e0 | events --all-hosts | events --all-hosts --endpoint job-0
cluster status | cluster ls | cluster token ls | cluster ca status | access credentials | access ls
bgp config bird --as 65001 --router 198.18.0.254 | journal ls | journal ls --by root | journal show net0
journal show e0 | journal replay net0 | journal verify | flows | flows --to app-0
"""


def split(table: str) -> list[str]:
    return [line.strip() for line in table.strip().replace("\n", "|").split("|")]


def query(m: Meter, _: Path) -> None:
    stream = "endpoint-" + m.host.request("/v1/endpoints/e0")["id"]
    for path in split(QUERIES):
        m.api(f"GET /v1/{path}", stream=stream, now=int(time.time()))
    for command in split(COMMANDS):
        m.run(f"ipvlanctl {command}")
    m.api("POST /v1/reload")
    m.api("POST /v1/trace", {"from": "e0", "to": "e1"})
    m.run("ipvlanctl trace e0 e1", may_fail=True)


def change_by_api(m: Meter, _: Path) -> None:
    network = {"name": "new", "subnets": ["10.60.0.0/24"], "options": {"nat": "on"}}
    created = m.api("POST /v1/networks", network)
    m.api("PATCH /v1/networks/new", {"labels": {"tier": "edge"}})
    m.api("POST /v1/apply", {"networks": [network]})
    m.api("POST /v1/networks/new/check", {"network": "new"})
    m.api("PUT /v1/networks/new/users/survey")
    m.api("DELETE /v1/networks/new")
    m.api("POST /v1/removed-networks/{id}/recover", id=created["id"])
    m.api("DELETE /v1/networks/new")
    m.api("POST /v1/endpoints", {"network": "net0", "netns": "c1", "name": "new"})
    m.api("POST /v1/endpoints/new/check", {"network": "net0"})
    m.api("POST /v1/endpoints/new/repair")
    m.api("POST /v1/endpoints/new/leave")
    m.api("DELETE /v1/endpoints/new")
    for change in ("allow", "remove"):
        m.api("POST /v1/policy/rules", {change: [{"from": "net0", "to": "net4/web", "ports": ["81"]}]})
    m.api("PUT /v1/access/revoked/former")
    m.api("DELETE /v1/access/revoked/former")
    m.api("DELETE /v1/cluster/tokens/{id}", id=m.api("POST /v1/cluster/tokens", {})["id"])


def change_by_command(m: Meter, directory: Path) -> None:
    for options in ("-o nat=on", "-o ipvlan_mode=l3 -o parent=eth0", "-o link=macvlan -o parent=spare"):
        m.run(f"ipvlanctl network create --subnet 10.61.0.0/24 {options} new")
        m.execute("ipvlanctl endpoint join new --netns c1 --name new")
        m.execute("ipvlanctl endpoint rm new")
        m.settle()
        network = m.host.request("/v1/networks/new")["id"]
        m.run("ipvlanctl network rm new")
    m.run("ipvlanctl network recover {id}", id=network)
    m.run("ipvlanctl network update --label tier=edge new")
    m.run("ipvlanctl network update -o mtu=1400 new")
    m.run("ipvlanctl network rm new")
    m.run("ipvlanctl endpoint join net0 --netns c1 --name new --alias api --publish 8080:80")
    m.run("ipvlanctl endpoint leave new")
    m.run("ipvlanctl endpoint rm new")
    m.run("ipvlanctl policy allow net0 net4/web 81")
    m.run("ipvlanctl policy rm net0 net4/web 81")
    (directory / "networks.yaml").write_text(m.execute("ipvlanctl network export"))
    (directory / "rules.yaml").write_text(m.execute("ipvlanctl policy export"))
    m.run("ipvlanctl apply -f networks.yaml")
    m.run("ipvlanctl policy apply -f rules.yaml")
    token = json.loads(m.run("ipvlanctl cluster token create --format json"))
    m.run("ipvlanctl cluster token revoke {id}", id=token["id"])
    name = f"service-{secrets.token_hex(4)}"
    for command in ("issue {name} --role reader", "renew {name} --out -", "revoke {name}", "allow {name}"):
        m.run(f"ipvlanctl access {command}", name=name)


def call_plugins(m: Meter, _: Path) -> None:
    container, netns = secrets.token_hex(32), "/run/netns/c1"
    config: dict[str, Any] = {"cniVersion": "1.1.0", "name": "pods", "type": "ipvland", "network": "net1",
                              "cni.dev/valid-attachments": []}
    for command in ("VERSION", "STATUS", "ADD", "CHECK", "DEL", "GC"):
        result = m.plugin(f"CNI {command}", "cni/ipvland", config, CNI_COMMAND=command, CNI_CONTAINERID=container,
                          CNI_NETNS=netns, CNI_IFNAME="eth0", CNI_PATH="/opt/cni/bin")
        config["prevResult"] = result if command == "ADD" else config.get("prevResult")
    m.plugin("netavark info", "netavark/ipvland info", None)
    network = m.plugin("netavark create", "netavark/ipvland create", {"name": "podman", "options": {"network": "net0"}})
    request = {"container_id": container, "container_name": "pod", "network": network,
               "network_options": {"interface_name": "eth0", "aliases": ["api"]},
               "port_mappings": [{"host_port": 8080, "container_port": 80, "protocol": "tcp", "range": 1}]}
    for command in ("setup", "teardown"):
        m.plugin(f"netavark {command}", f"netavark/ipvland {command} {netns}", request)


def call_as_docker(m: Meter, _: Path) -> None:
    """Makes dockerd's calls for the life of a network and a container. The link stays on the host."""
    network, subnet = {"NetworkID": secrets.token_hex(32)}, "10.62.0.0/24"
    endpoint = network | {"EndpointID": secrets.token_hex(32)}
    options = {"com.docker.network.generic": {"nat": "on"}}
    ports = {"com.docker.network.portmap": [{"Proto": 6, "Port": 80, "HostPort": 8080, "HostPortEnd": 8080}]}
    for method in split("Plugin.Activate | NetworkDriver.GetCapabilities | IpamDriver.GetCapabilities"):
        m.docker(method)
    m.docker("IpamDriver.GetDefaultAddressSpaces")
    m.docker("NetworkDriver.GwAllocCheck", Options=options)
    pool = m.docker("IpamDriver.RequestPool", AddressSpace="ipvland", Pool=subnet)["PoolID"]
    m.docker("NetworkDriver.CreateNetwork", **network, Options=options,
             IPv4Data=[{"AddressSpace": "ipvland", "Pool": subnet, "Gateway": "10.62.0.1/24"}])
    address = m.docker("IpamDriver.RequestAddress", PoolID=pool)["Address"]
    m.docker("NetworkDriver.CreateEndpoint", **endpoint, Interface={"Address": address}, Options=ports)
    m.docker("NetworkDriver.Join", **endpoint, SandboxKey="/run/netns/c1")
    m.docker("NetworkDriver.ProgramExternalConnectivity", **endpoint, Options=ports)
    for method in split("EndpointOperInfo | RevokeExternalConnectivity | Leave | DeleteEndpoint"):
        m.docker(f"NetworkDriver.{method}", **endpoint)
    m.docker("IpamDriver.ReleaseAddress", PoolID=pool, Address=address.split("/")[0])
    m.docker("NetworkDriver.DeleteNetwork", **network)
    m.docker("IpamDriver.ReleasePool", PoolID=pool)


def maintain(m: Meter, _: Path) -> None:
    """Runs the slow commands, those that write files, and those that can run only once."""
    for command in split("""
        support-bundle --config h1.conf --data h1 | journal backup backup.db | journal export events.jsonl
        journal compact --keep 1h | cluster ca backup ca | cluster ca restore ca
    """):
        m.run(f"ipvlanctl {command}")
    for command in split("""
        check-config h1.conf | certs --out issued h3 | token ops | journal restore backup.db --data restored
        journal import events.jsonl --data imported | install-cni --bin plugins --conf networks
    """):
        m.run(f"ipvland {command}")
    m.api("GET /v1/doctor")
    m.run("ipvlanctl doctor", may_fail=True)
    m.run("ipvland doctor --config h1.conf --data h1", may_fail=True)
    m.run("ipvland check-upgrade --data h1", may_fail=True)
    m.api("POST /v1/journal/compact?keep=1h")
    m.api("POST /v1/cluster/ca/restore", {"key": m.api("POST /v1/cluster/ca/backup")["key"]})
    m.run("ipvlanctl cluster ca rotate")


REPEATABLE = [query, change_by_api, change_by_command, call_plugins, call_as_docker]
