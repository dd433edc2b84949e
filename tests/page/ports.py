"""Free ports, by the rules of free_ports in ../fixtures/lib.sh: they lie below
the range of outgoing connections, so that a server that restarts finds its port
free, and a lock keeps other tests away from them."""
import contextlib
import fcntl
import os
import random
import socket

_left = []
_locks = []


def _block():
    for block in random.sample(range(240), 240):
        path = f"/tmp/kvtest-port-block-{block}"
        with contextlib.suppress(FileExistsError):
            os.mkdir(path)
            os.chmod(path, 0o755)
        lock = os.open(path, os.O_RDONLY)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            os.close(lock)
            continue
        _locks.append(lock)  # held until the process ends
        return list(range(20000 + block * 50, 20050 + block * 50))
    raise RuntimeError("other tests have all ports")


def free_port():
    while True:
        if not _left:
            _left.extend(_block())
        port = _left.pop()
        with socket.socket() as s:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                s.bind(("127.0.0.1", port))
                return port
            except OSError:
                pass  # a program that is no test has it
