"""play.py PATTERN: runs the rows of ways.py, rules.py and containers.py, for test_acls.sh."""
import concurrent.futures
import contextlib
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

# Each way, each shape and each rule occurs. The slowest rows come first.
SAMPLE = """
    primary_is_down unknown_scheme silent_source_returns silent_source_failover returning_container emptied_above_foreign_child
    container_returns_during_look
    container_stays_away-protected container_returns-protected container_returns_just_before_switch-open container_is_written-null
    container_is_no_difference-protected verify_finds_what_no_server_removes-open
    value_is_deleted-protected reverse-leaves_source reverse-include rejoin-exclude refill-nonempty_both pair-leaves_both ha-same_prefix
    emptied_reverse-nonempty_source emptied_prefix-after_set_acl open_parents-include open_parents_closed-nonempty_source
    open_parents_closed_after_cutover-leaves_values drained_queue-leaves_source open_parents_in_log outdated_prefix-revoked
    first_copy-plain first_copy-leaves_target following-general_reader following-nonempty_source wiped_target-counters
    single_pass-prefix_value single_pass-prefix_null single_pass-nonempty_target restore-plain followed_backup
    last_child-include delete_all-leaves_source closed_by_client_delete_all-include
    login-read_only no_login_at_target-granted no_login_at_target-not_granted no_login_prefers_protected_key hidden_digests_of_prefix
    above_prefix existing_parent-protected without_acls_copy-default quarantined_parent leases-keep saved_values_lack_acls
    source_denies source_lacks_parent emptied-leaves_both emptied_after_set_acl_goes-leaves_both emptied_at_old_store shared_prefix-below
""".split()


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


def main():
    for module in "ways", "rules", "containers":
        importlib.import_module(module)  # it adds its rows
    names = [name for name in ROWS if re.search(sys.argv[1], name)]
    if not names:
        sys.exit(f"no row matches {sys.argv[1]}")
    if not sys.argv[1] and not os.environ.get("KVTEST_LONG"):
        names = SAMPLE
    servers = Server("old"), Server("new")
    cases = {name: Case(name, number, *servers) for number, name in enumerate(names)}
    with concurrent.futures.ThreadPoolExecutor(ROWS_AT_ONCE) as pool:
        list(pool.map(play, cases, cases.values()))
    failed = sorted(name for name, case in cases.items() if case.faults)
    print(f"# {len(failed)} of {len(names)} rows have failed", *failed, sep="\n  ")
    sys.exit(bool(failed))


main()
