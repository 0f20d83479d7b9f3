"""The least work with which a program can give a new container a copy of another one's filters."""
import socket
import struct
import time
from collections.abc import Iterator

from fleet.namespaces import inside

NETLINK_NETFILTER = 12
ERROR, DONE, BATCH_BEGIN, BATCH_END, NFTABLES = 2, 3, 16, 17, 10
TABLE, CHAIN, RULE, SET = 0, 3, 6, 9
REQUEST, DUMP, CREATE, APPEND = 0x1, 0x300, 0x400, 0x800
INET, NETDEV = 1, 5
SET_ID = 10

# The attributes that only the kernel sets: handles, positions and counts.
REPORTED = {TABLE: {3, 4}, CHAIN: {2, 6}, RULE: {3, 6}, SET: {16, 19, 20}}


def read_filters(namespace: str) -> list[bytes]:
    """Returns the transactions that create a container's inet and netdev policy tables, without set elements."""
    with inside(namespace), socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER) as netlink:
        return [_encode(netlink, family) for family in (INET, NETDEV)]


def measure_commits(namespace: str, transactions: list[bytes]) -> tuple[float, float]:
    """Returns the elapsed and the CPU milliseconds. Only the latter include closing the socket."""
    started, used = time.perf_counter(), time.thread_time()
    with inside(namespace):
        netlink = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
    with netlink:
        for transaction in transactions:
            netlink.send(transaction)
        elapsed = time.perf_counter() - started
        try:
            error = struct.unpack_from("i", netlink.recv(1024, socket.MSG_DONTWAIT), 16)[0]
        except BlockingIOError:
            error = 0
    assert error == 0, f"the kernel refused the tables: errno {-error}"
    return elapsed * 1000, (time.thread_time() - used) * 1000


def _encode(netlink: socket.socket, family: int) -> bytes:
    header, batch = struct.pack(">BBH", family, 0, 0), struct.pack(">BBH", 0, 0, NFTABLES)
    messages = [_message(BATCH_BEGIN, 0, batch)]
    for kind in TABLE, CHAIN, SET, RULE:
        netlink.send(_message(NFTABLES << 8 | kind + 1, DUMP, header))
        for attributes in _receive(netlink):
            if b"ipvland_policy" not in attributes[1]:
                continue
            if kind == SET:
                attributes[SET_ID] = struct.pack("HHI", 8, SET_ID, len(messages))
            body = b"".join(value for key, value in attributes.items() if key not in REPORTED[kind])
            messages.append(_message(NFTABLES << 8 | kind, CREATE | (APPEND if kind == RULE else 0), header + body))
    return b"".join([*messages, _message(BATCH_END, 0, batch)])


def _receive(netlink: socket.socket) -> Iterator[dict[int, bytes]]:
    """Yields the encoded attributes of each object in a dump."""
    while data := netlink.recv(1 << 16):
        while data:
            length, kind = struct.unpack_from("IH", data)
            if kind in (DONE, ERROR):
                return
            attributes, rest, data = {}, data[20:length], data[length:]
            while rest:
                size, key = struct.unpack_from("HH", rest)
                size += -size % 4
                attributes[key & 0x3fff], rest = rest[:size], rest[size:]
            yield attributes


def _message(kind: int, flags: int, payload: bytes) -> bytes:
    return struct.pack("IHHII", 16 + len(payload), kind, REQUEST | flags, 0, 0) + payload
