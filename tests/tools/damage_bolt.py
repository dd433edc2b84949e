#!/usr/bin/env python3
"""damage_bolt.py FILE KIND: damages a page of etcd's bucket `key` in place.

Without arguments, it lists the kinds of damage."""
import struct
import sys

PAGE = 4096
HEADER = ELEMENT = 16
BRANCH = 1


def number(data, form, at):
    return struct.unpack_from("<" + form, data, at)[0]


def root_of_changes(data):
    meta = max((HEADER, PAGE + HEADER), key=lambda at: number(data, "Q", at + 48))
    page = number(data, "Q", meta + 16) * PAGE
    for i in range(number(data, "H", page + 10)):
        element = page + HEADER + i * ELEMENT
        key = element + number(data, "I", element + 4)
        if data[key : key + number(data, "I", element + 8)] == b"key":
            return number(data, "Q", key + 3) * PAGE
    sys.exit("the file has no bucket named key")


def find_last_leaves(data):
    """Returns the offsets of the last branch page, and of its last leaf but one."""
    page = root_of_changes(data)
    while True:
        last = page + HEADER + (number(data, "H", page + 10) - 1) * ELEMENT
        child = number(data, "Q", last + 8) * PAGE
        if number(data, "H", child + 8) != BRANCH:
            return page, number(data, "Q", last - ELEMENT + 8) * PAGE
        page = child


def changes(branch, leaf, data):
    """Maps each kind to an offset, and the bytes to write there."""
    first_key = leaf + HEADER + number(data, "I", leaf + HEADER + 4)
    count = number(data, "H", leaf + 10)
    return {
        "zeroed": (leaf, bytes(PAGE)),
        "fewer_items": (leaf + 10, struct.pack("<H", count - 1)),
        "many_items": (leaf + 10, b"\xff\xff"),
        "overflow": (leaf + 12, b"\xff\xff\xff\x7f"),
        "long_value": (leaf + HEADER + 12, b"\xff\xff\xff\xff"),
        "revision": (first_key + 1, b"\x01"),
        "record": (first_key + 17, b"\xff\xff\xff"),
        "cycle": (branch + HEADER + 8, struct.pack("<Q", branch // PAGE)),
        "far_child": (branch + HEADER + 8, struct.pack("<Q", 1 << 60)),
        "both_metas": (HEADER + 32, bytes(PAGE - 32) + b"\xed\xda\x0c\xed\x02" + bytes(59)),
    }


def main():
    if len(sys.argv) == 1:
        print(*changes(0, 0, b"\1" * PAGE))
        return
    with open(sys.argv[1], "r+b") as file:
        data = file.read()
        offset, damage = changes(*find_last_leaves(data), data)[sys.argv[2]]
        file.seek(offset)
        file.write(damage)


main()
