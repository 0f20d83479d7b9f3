"""The DNS messages of the probes, and of the LAN's server."""
import socket
import struct
from collections.abc import Callable

from machines import OUTSIDE
from probes import EXTERNAL_NAME

TYPES = {"A": 1, "PTR": 12, "MX": 15, "TXT": 16, "AAAA": 28, "SRV": 33}
HEADER = struct.Struct("!6H")
RECORD = struct.Struct("!HHIH")
QUESTION_NAME = b"\xc0\x0c"  # a compression pointer
NO_ERROR, NAME_ERROR = 0, 3
RECURSION_DESIRED, RESPONSE = 0x0100, 0x8180
EXTERNAL_RECORDS = {TYPES["A"]: socket.inet_pton(socket.AF_INET, OUTSIDE["internet"][4]),
                    TYPES["AAAA"]: socket.inet_pton(socket.AF_INET6, OUTSIDE["internet"][6]), TYPES["TXT"]: b"\2ok"}


def encode_query(number: int, name: str, kind: str) -> bytes:
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    return HEADER.pack(number, RECURSION_DESIRED, 1, 0, 0, 0) + labels + struct.pack("!BHH", 0, TYPES[kind], 1)


def respond(query: bytes) -> bytes:
    """Answers as a server that knows only the external name."""
    name, end = _read_name(query, HEADER.size)
    kind = struct.unpack_from("!H", query, end)[0]
    data = EXTERNAL_RECORDS.get(kind) if name == EXTERNAL_NAME else None
    flags = RESPONSE | (NO_ERROR if name == EXTERNAL_NAME else NAME_ERROR)
    header = HEADER.pack(HEADER.unpack_from(query)[0], flags, 1, 1 if data else 0, 0, 0)
    answer = QUESTION_NAME + RECORD.pack(kind, 1, 0, len(data)) + data if data else b""
    return header + query[HEADER.size:end + 4] + answer


def describe(response: bytes, label: Callable[[str], str]) -> str:
    """Returns the sorted answers, 'no data' or 'no name', or an empty string for a server's failure."""
    _, flags, _, count, _, _ = HEADER.unpack_from(response)
    if flags & 15 != NO_ERROR:
        return "no name" if flags & 15 == NAME_ERROR else ""
    answers, offset = [], _read_name(response, HEADER.size)[1] + 4
    for _ in range(count):
        offset = _read_name(response, offset)[1] + RECORD.size
        kind, _, _, length = RECORD.unpack_from(response, offset - RECORD.size)
        data = response[offset:offset + length]
        if kind in (TYPES["A"], TYPES["AAAA"]):
            answers.append(label(socket.inet_ntop(socket.AF_INET if length == 4 else socket.AF_INET6, data)))
        else:
            answers.append(_read_name(response, offset)[0] if kind == TYPES["PTR"] else data.hex())
        offset += length
    return ", ".join(sorted(answers)) or "no data"


def _read_name(message: bytes, offset: int) -> tuple[str, int]:
    """Returns a name and the offset after it."""
    labels: list[str] = []
    while length := message[offset]:
        if length >= 0xc0:
            return ".".join([*labels, _read_name(message, (length & 0x3f) << 8 | message[offset + 1])[0]]), offset + 2
        labels.append(message[offset + 1:offset + 1 + length].decode())
        offset += 1 + length
    return ".".join(labels), offset + 1
