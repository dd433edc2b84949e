#!/usr/bin/env python3
"""name_server.py ZONE: a name server on 127.0.0.1, for a test's own network namespace.

The file ZONE is read for each query. Its lines are "NAME ADDRESS..." or "NAME silent", and the last line for a name
counts. A silent name gets no answer, and a name without a line does not exist. Each name that is asked for is printed.
"""
import ipaddress
import socket
import struct
import sys

HEADER = 12
IP_VERSION_OF_TYPE = {1: 4, 28: 6}  # A, AAAA
FOUND, NO_SUCH_NAME = 0x8180, 0x8183
NAME_OF_QUESTION = 0xC000 | HEADER


def read_zone(path: str) -> dict[str, list[str]]:
    with open(path, encoding="ascii") as file:
        return {name: rest for name, *rest in map(str.split, file)}


def read_question(query: bytes) -> tuple[str, int, bytes]:
    """The name, the type, and the question as it was sent."""
    at, labels = HEADER, []
    while length := query[at]:
        labels.append(query[at + 1:at + 1 + length].decode())
        at += 1 + length
    (kind,) = struct.unpack_from(">H", query, at + 1)
    return ".".join(labels), kind, query[HEADER:at + 5]


def records(kind: int, addresses: list[str]) -> list[bytes]:
    return [
        struct.pack(">HHHIH", NAME_OF_QUESTION, kind, 1, 0, len(address.packed)) + address.packed
        for address in map(ipaddress.ip_address, addresses)
        if address.version == IP_VERSION_OF_TYPE.get(kind)
    ]


def main(zone_path: str) -> None:
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 53))
    print("ready", flush=True)
    while True:
        query, client = server.recvfrom(4096)
        name, kind, question = read_question(query)
        print(name, flush=True)
        zone = read_zone(zone_path)
        if zone.get(name) == ["silent"]:
            continue
        found = records(kind, zone.get(name, []))
        header = struct.pack(">5H", FOUND if name in zone else NO_SUCH_NAME, 1, len(found), 0, 0)
        server.sendto(query[:2] + header + question + b"".join(found), client)


if __name__ == "__main__":
    main(sys.argv[1])
