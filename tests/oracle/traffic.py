"""Runs probes concurrently. One thread owns the clients' and the servers' sockets in all namespaces."""
import itertools
import select
import socket
import struct
from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from ipaddress import ip_address
from typing import NamedTuple

import dns
from fleet.namespaces import inside
from machines import OUTSIDE
from probes import Probe
from sites import Site
from topology import PRIVATE_PORT, PUBLISHED_PORT, ROUTED_CLIENTS

QUIET_S = 0.25
DOCKER_RESOLVER = "127.0.0.11"
ALL_HOSTS_GROUP = "224.0.0.1"
LOOPBACK = {4: "127.0.0.1", 6: "::1"}
RESET_ON_CLOSE = struct.pack("ii", 1, 0)
BATCH = 40  # the probes to start before reading, so that no queue overflows

# A client port is not reused while connection tracking may remember it.
_client_ports: dict[str, "itertools.cycle[int]"] = defaultdict(lambda: itertools.cycle(range(10_000, 32_000)))


class Result(NamedTuple):
    """The default value means that nothing arrived."""
    server: str = ""  # or a DNS answer, or all receivers of a multicast
    source: str = ""
    replied: bool = False

    def __str__(self) -> str:
        if not self.source:
            return self.server or "nothing"
        return f"{self.server} from {self.source}" + ("" if self.replied else ", no reply")


def run_probes(work: dict[Site, list[Probe]]) -> dict[Site, dict[Probe, Result]]:
    """Returns once all sockets have been quiet for a moment."""
    poller = _Poller()
    try:
        rounds = {site: _Round(site, probes, poller) for site, probes in work.items()}
        for each in rounds.values():
            each.start()
        poller.run_until_quiet(QUIET_S)
        return {site: each.results for site, each in rounds.items()}
    finally:
        poller.close()


class _Poller:
    def __init__(self) -> None:
        self._epoll = select.epoll()
        self._handlers: dict[int, tuple[socket.socket, Callable[[socket.socket], None]]] = {}

    def watch(self, sock: socket.socket, handler: Callable[[socket.socket], None], event: int = select.EPOLLIN) -> None:
        if sock.fileno() in self._handlers:
            self._epoll.modify(sock, event)
        else:
            self._epoll.register(sock, event)
        self._handlers[sock.fileno()] = sock, handler

    def discard(self, sock: socket.socket) -> None:
        del self._handlers[sock.fileno()]
        sock.close()

    def run_until_quiet(self, seconds: float) -> None:
        while events := self._epoll.poll(seconds):
            for descriptor, _ in events:
                sock, handler = self._handlers[descriptor]
                try:
                    handler(sock)
                except (BlockingIOError, ConnectionAbortedError):
                    pass
                except OSError:  # refused, reset or unreachable
                    self.discard(sock)

    def close(self) -> None:
        for sock, _ in self._handlers.values():
            sock.close()
        self._epoll.close()


class _Round:
    """A client sends the number of its probe. The server records its name and the source, and echoes the number."""

    def __init__(self, site: Site, probes: list[Probe], poller: _Poller) -> None:
        self._site, self._probes, self._poller = site, probes, poller
        self._labels = {address: label for (label, _), address in site.addresses.items()}
        self._token = str(next(_client_ports["rounds"])).encode()  # tells a late packet of an earlier round apart
        self.results = {probe: Result() for probe in probes}

    def start(self) -> None:
        for name in (*self._site.topology.containers, *ROUTED_CLIENTS, *(host.name for host in self._site.hosts)):
            with inside(f"{self._site.name}-{name}"):
                self._listen(name)
        clients = defaultdict(list)
        for number, probe in enumerate(self._probes):
            client = self._site.host_of(probe.publisher).name if probe.client == "host" else probe.client
            clients[f"{self._site.name}-{client}"].append(number)
        for namespace, numbers in clients.items():
            with inside(namespace):
                for count, number in enumerate(numbers, 1):
                    self._connect(number, next(_client_ports[namespace]))
                    if count % BATCH == 0:
                        self._poller.run_until_quiet(0)

    def _listen(self, name: str) -> None:
        for port in PUBLISHED_PORT, PRIVATE_PORT:
            listener = socket.create_server(("::", port), family=socket.AF_INET6, backlog=1024, dualstack_ipv6=True)
            listener.setblocking(False)
            self._poller.watch(listener, partial(self._accept, name))
            receiver = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
            receiver.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
            receiver.bind(("::", port))
            self._poller.watch(receiver, partial(self._echo_datagram, name))
        if name == "lan":
            server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
            server.bind((OUTSIDE["lan"][4], 53))
            self._poller.watch(server, self._answer_query)

    def _connect(self, number: int, port: int) -> None:
        probe, message = self._probes[number], b"%s %d" % (self._token, number)
        family = socket.AF_INET6 if probe.family == 6 and not probe.is_query else socket.AF_INET
        kind = socket.SOCK_STREAM if probe.protocol == "tcp" else socket.SOCK_DGRAM
        client = socket.socket(family, kind | socket.SOCK_NONBLOCK)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET_ON_CLOSE)
        client.bind(("", port))
        self._poller.watch(client, partial(self._read_reply, probe))
        try:
            if probe.is_query:
                name = ip_address(self._resolve(probe)).reverse_pointer if probe.protocol == "PTR" else probe.target
                client.sendto(dns.encode_query(port, name, probe.protocol), (DOCKER_RESOLVER, probe.port))
            elif probe.protocol == "multicast":
                client.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, socket.inet_aton(self._resolve(probe)))
                client.sendto(message, (ALL_HOSTS_GROUP, probe.port))
            elif probe.protocol == "udp":
                client.connect((self._resolve(probe), probe.port))
                client.send(message)
            else:
                self._poller.watch(client, partial(self._send, probe, message), select.EPOLLOUT)
                with suppress(BlockingIOError):
                    client.connect((self._resolve(probe), probe.port))
        except OSError:  # no route, or a firewall's verdict
            self._poller.discard(client)

    def _resolve(self, probe: Probe) -> str:
        if probe.target == "loopback":
            return LOOPBACK[probe.family]
        host = self._site.host_of(probe.publisher or probe.client)
        return self._site.addresses[probe.target.replace("host", host.name), probe.family]

    def _label(self, address: str) -> str:
        address = address.removeprefix("::ffff:")
        return self._labels.get(address, address)

    def _send(self, probe: Probe, message: bytes, client: socket.socket) -> None:
        client.send(message)
        self._poller.watch(client, partial(self._read_reply, probe))

    def _read_reply(self, probe: Probe, client: socket.socket) -> None:
        reply = client.recv(4096)
        if probe.is_query:
            self.results[probe] = Result(dns.describe(reply, self._label))
        elif reply:
            self.results[probe] = self.results[probe]._replace(replied=True)
        self._poller.discard(client)

    def _accept(self, name: str, listener: socket.socket) -> None:
        connection, (source, *_) = listener.accept()
        self._poller.watch(connection, partial(self._echo_stream, name, source))

    def _echo_stream(self, name: str, source: str, connection: socket.socket) -> None:
        message = connection.recv(64)
        if self._record(name, source, message):
            connection.send(message)
        self._poller.discard(connection)

    def _echo_datagram(self, name: str, receiver: socket.socket) -> None:
        message, [(level, kind, destination)], _, peer = receiver.recvmsg(64, 64)
        if self._record(name, peer[0], message):
            with suppress(OSError):  # replies from the address that was contacted, over any link
                receiver.sendmsg([message], [(level, kind, destination[:16] + bytes(4))], 0, peer)

    def _record(self, name: str, source: str, message: bytes) -> bool:
        """Returns whether to reply."""
        token, _, number = message.partition(b" ")
        if token != self._token:
            return False
        probe = self._probes[int(number)]
        own_host = self._site.host_of(probe.publisher if probe.client == "host" else probe.client).name
        server, label = name.replace(own_host, "host"), self._label(source).replace(own_host, "host")
        if probe.protocol == "multicast":
            self.results[probe] = Result(" ".join(sorted({server, *self.results[probe].server.split()})))
            return False
        self.results[probe] = Result(server, label)
        return True

    def _answer_query(self, server: socket.socket) -> None:
        query, peer = server.recvfrom(4096)
        with suppress(OSError):
            server.sendto(dns.respond(query), peer)
