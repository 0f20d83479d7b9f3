"""Checks that a closed network keeps admitting port 80 and denying port 81.

    connections.py            serve both ports
    connections.py ADDRESS    use that server until SIGTERM, and exit with 1 at the first wrong result
"""
import signal
import socket
import socketserver
import struct
import sys
import threading

ALLOWED, DENIED = 80, 81
TIMEOUT = 30
TOTAL_RETRANSMISSIONS = struct.Struct("100xI")  # in struct tcp_info


class Echo(socketserver.BaseRequestHandler):
    def handle(self):
        while data := self.request.recv(1):
            self.request.sendall(data)


def serve():
    with socket.create_server(("", DENIED)), socketserver.ThreadingTCPServer(("", ALLOWED), Echo) as server:
        server.serve_forever()


def connect(address):
    connection = socket.create_connection((address, ALLOWED), TIMEOUT)
    info = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TOTAL_RETRANSMISSIONS.size)
    assert TOTAL_RETRANSMISSIONS.unpack(info) == (0,), "an allowed SYN was lost"
    return exchange(connection)


def exchange(connection):
    connection.sendall(b"x")
    assert connection.recv(1) == b"x", "the connection was closed"
    return connection


def use(address):
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    idle, busy, rounds = connect(address), connect(address), 0
    print("connected", flush=True)
    while not stop.is_set():
        exchange(busy)
        connect(address).close()
        with socket.socket() as denied:
            denied.settimeout(0.1)
            assert denied.connect_ex((address, DENIED)) != 0, "a denied connection was admitted"
        rounds += 1
    exchange(idle)
    print(f"{rounds} new connections")


if len(sys.argv) > 1:
    use(sys.argv[1])
else:
    serve()
