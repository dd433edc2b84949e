#!/usr/bin/env bash
# test_lease_outcomes.sh: with default settings, what expires at the source expires at the
# target. lease_outcomes.py has the rows. An argument, or KVTEST_ROWS, selects some of them.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/lease_table.bash"

start_http_servers idle # no other row makes a lease there
play_lease_table lease_outcomes "${1:-}"
