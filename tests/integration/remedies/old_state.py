"""Makes a state file look as version 1.0 leaves it after a route got another source: with a bare "?" as that identity."""
import contextlib
import ctypes
import sqlite3
import struct

XXH3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
XXH3.argtypes, XXH3.restype = (ctypes.c_char_p, ctypes.c_size_t), ctypes.c_uint64


def hash_of(data):
    return XXH3(data, len(data))


def checksum(row, identity):
    """As checkpoint_sum() in state/checkpoint.c, for a route that has only just begun to count its deletes."""
    numbers = [row["route"], row["position"], row["complete"], hash_of(identity.encode()), hash_of(row["target_identity"].encode()),
               row["source_index"], row["target_index"], hash_of(row["counters"].encode())]
    if row["fuse_since_ms"] or row["fuse_deletes"]:
        numbers += [row["fuse_since_ms"], row["fuse_deletes"]]
    return hash_of(struct.pack(f"<{len(numbers)}Q", *numbers)) >> 32


def forget_old_identity(file, route):
    with contextlib.closing(sqlite3.connect(file, isolation_level=None)) as db:
        db.row_factory = sqlite3.Row
        row = db.execute("SELECT progress.* FROM progress JOIN route ON id = progress.route WHERE name = ?", [route]).fetchone()
        assert row["source_identity"].startswith("?"), row["source_identity"]
        assert row["sum"] == checksum(row, row["source_identity"]), "the checksum has another form"
        db.execute("UPDATE progress SET source_identity = '?', sum = ? WHERE route = ?", [checksum(row, "?"), row["route"]])
