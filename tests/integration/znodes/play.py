"""play.py TABLE PATTERN: runs rows side by side.

TABLE is a module that adds them. It names a SAMPLE of them, and has a pattern for those that are NOT_ON_3_4.
If its rows need more than two ZooKeepers, it also has a function new_case.
"""
import concurrent.futures
import contextlib
import functools
import importlib
import os
import re
import sys
import time
import traceback

from case import ROWS, Case, Failure
from znodes import Server

ROWS_AT_ONCE = 12  # most of them wait for a switch or a retry
FAULTS_SHOWN = 6


@contextlib.contextmanager
def noting_failure(case):
    try:
        yield
    except Failure as failure:
        case.faults.insert(0, str(failure))
    except Exception:  # such as a missing znode; the other rows go on
        case.faults.insert(0, traceback.format_exc())


def play(name, case):
    function, arguments = ROWS[name]
    began = time.monotonic()
    with noting_failure(case):
        function(case, *arguments)
    for agent in case.agents:
        with noting_failure(case):
            agent.stop()
    report = "".join(f"FAIL: {name}: {fault.strip()}\n" for fault in case.faults[:FAULTS_SHOWN])
    sys.stdout.write(report or f"# {name}: {time.monotonic() - began:.0f} s\n")  # in one piece, because threads call this


@functools.cache
def zookeepers():
    return Server("old"), Server("new")


def new_case(name, number):
    return Case(name, number, *zookeepers())


def main():
    table, pattern = importlib.import_module(sys.argv[1]), sys.argv[2]
    names = [name for name in ROWS if re.search(pattern, name)]
    if not names:
        sys.exit(f"no row matches {pattern}")
    if not pattern and not os.environ.get("KVTEST_LONG"):
        names = table.SAMPLE
    if os.environ.get("KVTEST_ZK") == "3.4":
        names = [name for name in names if not re.search(table.NOT_ON_3_4, name)]
    cases = {name: getattr(table, "new_case", new_case)(name, number) for number, name in enumerate(names)}
    with concurrent.futures.ThreadPoolExecutor(ROWS_AT_ONCE) as pool:
        list(pool.map(play, cases, cases.values()))
    failed = sorted(name for name, case in cases.items() if case.faults)
    print(f"# {len(failed)} of {len(names)} rows have failed", *failed, sep="\n  ")
    sys.exit(bool(failed))


main()
