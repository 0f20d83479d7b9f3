"""Checks cluster DNS, an HTTP probe and a hostPort on one node, where the kubelet runs ipvland's image."""
import yaml  # type: ignore[import]

import apiserver
import cluster
import echo
import kubelet
from support import eventually, report, run, start

# The pod passes its probe only after it has reached the Service 'near' by name.
WEB_SCRIPT = """until echo | busybox timeout 60 busybox nc near 80 | busybox grep near; do busybox sleep 3; done
                echo ready > /index.html
                exec busybox httpd -f"""
WEB_CONTAINER = {
    "name": "web", "image": kubelet.IMAGE, "command": ["/bin/sh", "-c", WEB_SCRIPT],
    "ports": [{"containerPort": 80, "hostPort": 8080}],
    "readinessProbe": {"httpGet": {"port": 80}, "timeoutSeconds": 60},
}


def start_ipvland():
    """Runs the DaemonSet's template as a static pod, with directories instead of ConfigMaps."""
    cluster.configure_daemon("h1")
    cluster.write_files("/run/networks", cluster.read_networks())
    daemon_set = next(item for item in yaml.safe_load_all(cluster.MANIFEST) if item["kind"] == "DaemonSet")
    spec = daemon_set["spec"]["template"]["spec"]
    replaced = {"config": "/run/h1", "networks": "/run/networks"}
    spec["volumes"] = [volume for volume in spec["volumes"] if volume["name"] not in (*replaced, "credentials")]
    spec["volumes"] += [{"name": name, "hostPath": {"path": path}} for name, path in replaced.items()]

    # Without an API server, the init container installs the networks.
    del spec["serviceAccountName"]
    installer, daemon = spec["initContainers"][0], spec["containers"][0]
    daemon["env"] = [variable for variable in daemon["env"] if "KUBERNETES" not in variable["name"]]
    daemon["volumeMounts"] = [mount for mount in daemon["volumeMounts"] if mount["name"] != "credentials"]
    installer["volumeMounts"] += [m for m in daemon["volumeMounts"] if m["name"] in ("networks", "cni-conf")]
    installer["args"] += ["--networks", "/networks"]
    kubelet.add_pod("ipvland", spec)
    eventually(lambda: kubelet.assert_ready("ipvland"))


def start_services():
    addresses = cluster.add_sandbox("h1", "near")
    services = {"dns": apiserver.Service(10, addresses, port=53), "near": apiserver.Service(20, addresses)}
    echo.serve("near")
    start("near", "dnsmasq", "dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/cluster.local/ "
                             f"--host-record=near.default.svc.cluster.local,{services['near'].addresses[0]}")
    cluster.start_proxy("h1", "iptables", services)


cluster.connect_hosts()
kubelet.start_node(cluster.HOSTS["h1"], cluster_dns="10.96.0.10")
start_ipvland()
report("the ipvland pod is ready")
start_services()
kubelet.add_pod("web", {"containers": [WEB_CONTAINER]})
eventually(lambda: kubelet.assert_ready("web"))
report("a pod reached a Service by name and passed the kubelet's probe")
assert run("router", f"busybox wget -qO- http://{cluster.HOSTS['h1'][0]}:8080") == "ready\n"
report("its hostPort is reachable from outside")
