"""Makes a state file look like one of version 1.0 after its upgrade: a route has got another source, and knows nothing of the former one."""
import contextlib
import ctypes
import json
import sqlite3
import struct

XXH3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
XXH3.argtypes, XXH3.restype = (ctypes.c_char_p, ctypes.c_size_t), ctypes.c_uint64
HISTORY_REPLACED = 2


def hash_of(data):
    return XXH3(data, len(data))


def checksum(route, *texts):
    """As checkpoint_sum() in state/checkpoint.c."""
    return hash_of(struct.pack("<4Q", route, *(hash_of(text.encode()) for text in texts))) >> 32


def forget_old_identity(file, name):
    with contextlib.closing(sqlite3.connect(file, isolation_level=None)) as db:
        route, source, target, text, saved_sum = db.execute(
            "SELECT id, source_identity, target_identity, checkpoint, progress.sum FROM progress JOIN route ON id = progress.route"
            " WHERE name = ?", [name]).fetchone()
        checkpoint = json.loads(text)
        assert checkpoint.get("source_history") == HISTORY_REPLACED, text
        assert saved_sum == checksum(route, source, target, text), "the checksum has another form"
        checkpoint.pop("source_address", None)
        text = json.dumps(checkpoint)
        db.execute("UPDATE progress SET source_identity = '', checkpoint = ?, sum = ? WHERE route = ?",
                   [text, checksum(route, "", target, text), route])
