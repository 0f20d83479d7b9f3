"""The least work with which a program can add a member to the sets of many containers."""
import resource
import socket
import struct
import subprocess

from fleet.namespaces import inside

NETLINK_NETFILTER = 12
BATCH_BEGIN, BATCH_END, NFTABLES, NEW_ELEMENTS = 16, 17, 10, 12
REQUEST, ACKNOWLEDGE, CREATE = 0x1, 0x4, 0x400
NESTED = 0x8000
INET = 1


def measure_member_update(namespaces: list[str], rounds: int) -> float:
    """
    Returns the kernel's CPU milliseconds for one transaction in one namespace. Each opens its own socket, because an
    open socket would keep the namespace and the address of a dead container alive.
    """
    for namespace in namespaces:
        with inside(namespace):
            subprocess.run(["nft", "table inet floor { set members { type ipv4_addr; }; }"], check=True)
    before = resource.getrusage(resource.RUSAGE_THREAD).ru_stime
    for number in range(rounds):
        transaction = _encode(struct.pack(">I", number + 1))
        for namespace in namespaces:
            with inside(namespace):
                netlink = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
            with netlink:
                netlink.send(transaction)
                error = struct.unpack_from("i", netlink.recv(1024), 16)[0]
            assert error == 0, f"the kernel refused the element: errno {-error}"
    return (resource.getrusage(resource.RUSAGE_THREAD).ru_stime - before) * 1000 / rounds / len(namespaces)


def _encode(address: bytes) -> bytes:
    element = _attribute(1 | NESTED, _attribute(1 | NESTED, _attribute(1, address)))
    body = _attribute(1, b"floor\0") + _attribute(2, b"members\0") + _attribute(3 | NESTED, element)
    batch = struct.pack(">BBH", 0, 0, NFTABLES)
    return (_message(BATCH_BEGIN, 0, batch)
            + _message(NFTABLES << 8 | NEW_ELEMENTS, ACKNOWLEDGE | CREATE, struct.pack(">BBH", INET, 0, 0) + body)
            + _message(BATCH_END, 0, batch))


def _message(kind: int, flags: int, payload: bytes) -> bytes:
    return struct.pack("IHHII", 16 + len(payload), kind, REQUEST | flags, 0, 0) + payload


def _attribute(kind: int, value: bytes) -> bytes:
    return struct.pack("HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)
