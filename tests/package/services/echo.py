"""A TCP and UDP server on port 80 that replies with its name and the client's address, and its client."""
import contextlib
import socket
import threading

from support import inside

# TCP messages are padded to many segments, so that a wrong path MTU fails the query.
TCP_SIZE = 32768


def serve(netns):
    with inside(netns):
        tcp = socket.create_server(("::", 80), family=socket.AF_INET6, dualstack_ipv6=True)
        udp = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
    udp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
    udp.bind(("::", 80))

    def describe(peer):
        return f"{netns} {peer[0].removeprefix('::ffff:')}".encode()

    def reply(client, peer):
        with client, contextlib.suppress(OSError):
            client.recv(TCP_SIZE, socket.MSG_WAITALL)
            client.sendall(describe(peer).ljust(TCP_SIZE))

    def serve_tcp():
        while True:
            threading.Thread(target=reply, args=tcp.accept(), daemon=True).start()

    def serve_udp():
        while True:
            # A node would otherwise reply to its own pod from the gateway address, which the pod did not query.
            _, [(level, kind, info)], _, peer = udp.recvmsg(1, 64)
            with contextlib.suppress(OSError):
                udp.sendmsg([describe(peer)], [(level, kind, info[:16] + bytes(4))], 0, peer)

    for loop in serve_tcp, serve_udp:
        threading.Thread(target=loop, daemon=True).start()


def query(netns, address, port, kind):
    """Returns the server's reply, or the error."""
    with inside(netns):
        client = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)
    with client:
        client.settimeout(10)
        try:
            client.connect((address, port))
            if kind == socket.SOCK_DGRAM:
                client.send(b"?")
                return client.recv(100).decode()
            client.sendall(bytes(TCP_SIZE))
            return client.makefile().read().strip()
        except OSError as error:
            return str(error)
