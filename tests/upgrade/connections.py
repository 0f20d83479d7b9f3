"""Checks that idle, busy and new TCP connections keep working.

    connections.py serve PORT [DENIED]          echo on PORT, and listen on the port DENIED
    connections.py use ADDRESS PORT [DENIED]    use that server until SIGTERM, and exit with 1 at the first wrong result
    connections.py hold ADDRESS PORT [DENIED]   the same with one new connection at the end, and print the longest pause
"""
import signal
import socket
import socketserver
import struct
import sys
import threading
import time

TIMEOUT = 180  # a pause can include a restart of the daemon
INTERVAL = 0.1
TOTAL_RETRANSMISSIONS = struct.Struct("100xI")  # in struct tcp_info


class Echo(socketserver.BaseRequestHandler):
    def handle(self):
        while data := self.request.recv(1):
            self.request.sendall(data)


class Server(socketserver.ThreadingTCPServer):
    address_family = socket.AF_INET6


def serve(port, denied=0):
    with socket.create_server(("", int(denied)), family=socket.AF_INET6, dualstack_ipv6=True):
        Server(("", int(port)), Echo).serve_forever()


def connect(server):
    connection = socket.create_connection(server, TIMEOUT)
    info = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TOTAL_RETRANSMISSIONS.size)
    assert TOTAL_RETRANSMISSIONS.unpack(info) == (0,), "an allowed SYN was lost"
    return exchange(connection)


def exchange(connection):
    connection.sendall(b"x")
    assert connection.recv(1) == b"x", "the connection was closed"
    return connection


def use(may_pause, address, port, denied=None):
    stop, server = threading.Event(), (address, int(port))
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    idle, busy, rounds = connect(server), connect(server), 0
    print("connected", flush=True)
    pause = 0.0
    while not stop.is_set():
        started = time.monotonic()
        exchange(busy)
        pause = max(pause, time.monotonic() - started)
        if not may_pause:
            connect(server).close()
        if denied:
            with socket.socket(busy.family) as probe:
                probe.settimeout(INTERVAL)
                assert probe.connect_ex((address, int(denied))) != 0, "a denied connection was admitted"
        else:
            time.sleep(INTERVAL)
        rounds += 1
    exchange(idle)
    connect(server).close()
    print(f"longest pause {pause:.2f} s" if may_pause else f"{rounds} new connections")


if sys.argv[1] == "serve":
    serve(*sys.argv[2:])
else:
    use(sys.argv[1] == "hold", *sys.argv[2:])
