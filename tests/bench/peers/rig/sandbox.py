"""Reads a container's address without starting a process, so that a client can check it on every request."""

import ctypes
import errno
import fcntl
import os
import socket
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

CLONE_NEWNET = 0x40000000
SIOCGIFADDR = 0x8915


class Sandbox:
    """A network namespace under /run/netns."""

    def __init__(self, name: str) -> None:
        # A socket stays in the namespace of the thread that created it.
        with ThreadPoolExecutor(1) as thread:
            self._socket = thread.submit(_open_socket, name).result()

    def addresses(self) -> set[str]:
        """Returns the primary IPv4 address of eth0, or an empty set if the link does not exist."""
        try:
            request = fcntl.ioctl(self._socket, SIOCGIFADDR, b"eth0".ljust(40, b"\0"))
        except OSError as error:
            if error.errno != errno.ENODEV:
                raise
            return set()
        return {socket.inet_ntoa(request[20:24])}


def _open_socket(name: str) -> socket.socket:
    with Path("/run/netns", name).open("rb") as namespace:
        if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), name)
    return socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
