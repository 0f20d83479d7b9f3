"""Follows the IPv4 routes between hosts through netlink notifications, so that even a brief loss is recorded."""
import selectors
import socket
import struct
import threading
import time
from collections.abc import Iterator
from typing import NamedTuple

from hosts import Host
from namespaces import inside

RTMGRP_IPV4_ROUTE = 0x40
RTM_NEWROUTE, RTM_DELROUTE = 24, 25
RTA_DST, RTA_GATEWAY = 1, 5
SO_RCVBUFFORCE = 33
NLMSGHDR_SIZE, RTMSG_SIZE, RTATTR_SIZE = 16, 12, 4


class Deletion(NamedTuple):
    time: float
    host: Host
    peer: Host


class RouteMonitor:
    """Must be created before the first route exists."""

    def __init__(self, hosts: list[Host]) -> None:
        self.deletions: list[Deletion] = []
        self.last_addition = 0.0
        self._by_address = {socket.inet_aton(host.address): host for host in hosts}
        self._routes: dict[Host, dict[Host, set[bytes]]] = {host: {} for host in hosts}
        self._sockets = {host: _subscribe(host) for host in hosts}
        self._is_closed = False
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def get_peers(self, host: Host) -> list[Host]:
        """Returns the hosts to which this host has a route."""
        if not self._thread.is_alive():
            raise RuntimeError("the route monitor has failed, so route changes were missed")
        return list(self._routes[host])

    def close(self) -> None:
        self._is_closed = True
        self._thread.join()
        for netlink in self._sockets.values():
            netlink.close()

    def _run(self) -> None:
        with selectors.DefaultSelector() as selector:
            for host, netlink in self._sockets.items():
                selector.register(netlink, selectors.EVENT_READ, host)
            while not self._is_closed:
                for key, _ in selector.select(timeout=1):
                    for kind, message in _split(self._sockets[key.data].recv(8192), "IH", NLMSGHDR_SIZE):
                        self._record(key.data, kind, dict(_split(message[RTMSG_SIZE:], "HH", RTATTR_SIZE)))

    def _record(self, host: Host, kind: int, attributes: dict[int, bytes]) -> None:
        peer = self._by_address.get(attributes.get(RTA_GATEWAY, b""))
        if peer is None:
            return
        routes = self._routes[host]
        if kind == RTM_NEWROUTE:
            self.last_addition = time.monotonic()
            routes.setdefault(peer, set()).add(attributes[RTA_DST])
        elif kind == RTM_DELROUTE:
            self.deletions.append(Deletion(time.monotonic(), host, peer))
            routes[peer].remove(attributes[RTA_DST])
            if not routes[peer]:
                del routes[peer]


def _subscribe(host: Host) -> socket.socket:
    with inside(host.name):
        netlink = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE)
    netlink.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 4 << 20)
    netlink.bind((0, RTMGRP_IPV4_ROUTE))
    return netlink


def _split(data: bytes, header: str, header_size: int) -> Iterator[tuple[int, bytes]]:
    """Yields the type and payload of each netlink message or attribute."""
    offset = 0
    while offset < len(data):
        length, kind = struct.unpack_from(header, data, offset)
        yield kind, data[offset + header_size:offset + length]
        offset += (length + 3) & ~3
