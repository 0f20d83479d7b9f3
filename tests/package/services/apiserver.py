"""A stand-in for the Kubernetes API server. It lists fixed objects for kube-proxy, and its watches report nothing."""
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple

FAMILIES = ["IPv4", "IPv6"]


class Service(NamedTuple):
    """A dual-stack Service with one endpoint, for TCP and UDP."""
    number: int
    endpoint: list[str]
    port: int = 80
    local_node: str | None = None  # the endpoint's node, for externalTrafficPolicy: Local

    @property
    def addresses(self):
        return [f"10.96.0.{self.number}", f"fd96::{self.number}"]

    @property
    def node_port(self):
        return 30000 + self.number


def format_ports(service, **fields):
    return [{"name": name.lower(), "protocol": name, "port": service.port, **fields} for name in ("TCP", "UDP")]


def format_service(name, service):
    spec = {"type": "NodePort", "clusterIP": service.addresses[0], "clusterIPs": service.addresses,
            "ipFamilies": FAMILIES, "ports": format_ports(service, nodePort=service.node_port),
            "externalTrafficPolicy": "Local" if service.local_node else "Cluster"}
    return {"metadata": {"name": name, "namespace": "default"}, "spec": spec}


def format_slice(name, service, family, address):
    metadata = {"name": f"{name}-{family.lower()}", "namespace": "default",
                "labels": {"kubernetes.io/service-name": name}}
    return {"metadata": metadata, "addressType": family, "ports": format_ports(service),
            "endpoints": [{"addresses": [address], "conditions": {"ready": True}, "nodeName": service.local_node}]}


def serve(node, addresses, services):
    """Serves one node's kube-proxy in the calling thread's namespace, and returns the URL."""
    status = {"addresses": [{"type": "InternalIP", "address": address} for address in addresses]}
    slices = [format_slice(name, service, family, address)
              for name, service in services.items() for family, address in zip(FAMILIES, service.endpoint)]
    lists = {
        "/api/v1/nodes": ("NodeList", [{"metadata": {"name": node}, "status": status}]),
        "/api/v1/services": ("ServiceList", [format_service(*item) for item in services.items()]),
        "/apis/discovery.k8s.io/v1/endpointslices": ("EndpointSliceList", slices),
        "/apis/networking.k8s.io/v1/servicecidrs": ("ServiceCIDRList", []),
    }

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            path, _, parameters = self.path.partition("?")
            if path not in lists:
                return self.send_error(404)
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            if "watch=true" in parameters:
                return self.rfile.read()  # returns when the client disconnects
            kind, items = lists[path]
            body = {"kind": kind, "apiVersion": "/".join(path.split("/")[2:-1]), "items": items,
                    "metadata": {"resourceVersion": "1"}}
            self.wfile.write(json.dumps(body).encode())

        def log_message(self, *_):
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}"
