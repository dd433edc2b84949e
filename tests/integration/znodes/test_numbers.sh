#!/usr/bin/env bash
# test_numbers.sh: a recovered ZooKeeper gives out no sequential number twice.
# recoveries.py, counters.py and gaps.py have the rows, and drawing.py has what they share.
#
# It runs a fixed sample of the rows, and all with KVTEST_LONG=1. An argument, or
# KVTEST_ROWS, selects among all by a regular expression. KVTEST_ZK selects other
# servers, see znode_table.bash:
#
#   KVTEST_ROWS=failover KVTEST_ZK=3.4 tests/run.sh -R integration/test_numbers
#
# The rows of ordeals.py would disturb the others, so each gets its own servers.
# They run with KVTEST_LONG=1, or by their names: burst_before_failover, burst_memory
# and elections.
. "$(dirname "$0")/../../fixtures/lib.sh"
SCRIPT=$(realpath "$0")
. "$(dirname "$0")/znode_table.bash"

# on_own_servers KIND PATTERN
on_own_servers() {
	note "$2, with KVTEST_ZK=$1"
	KVTEST_ZK=$1 setpriv --pdeathsig KILL bash "$SCRIPT" "$2"
	case $? in
	0 | 77) ;; # it has reported a skip itself
	*) fail "some rows went wrong with KVTEST_ZK=$1" ;;
	esac
}

PATTERN=${1:-${KVTEST_ROWS:-}}
TABLE=sequences
case $PATTERN in
burst*) TABLE=ordeals KVMIRROR=$KVMIRROR_RELEASE ;; # sanitizers keep freed memory
elections) TABLE=ordeals KVTEST_ZK=ensemble ;;
esac
start_old_and_new_zk
play_znode_table "$TABLE" "$PATTERN"

if [ -n "${KVTEST_LONG:-}" ] && [ -z "$PATTERN" ]; then
	on_own_servers single burst_before_failover
	on_own_servers single burst_memory
	on_own_servers ensemble elections
	on_own_servers ensemble '^(back|failover_agent_lost|restore_all)-(fast|general)_skip$|^(too_far|went_back-|gap_is_awaited)'
	on_own_servers 3.4 '^(back|failover_agent_alive|refill_standby_went_back|restore_all)-general|^(too_far|went_back-|gap_is_awaited)'
fi
