#!/usr/bin/env bash
# test_lease_storms.sh: leases and sessions end at random moments, in every arrangement of
# routes. lease_storms.py has the rows. It runs a fixed sample of them, and all with
# KVTEST_LONG=1. An argument, or KVTEST_ROWS, selects among all. SEED repeats a row's actions.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/lease_table.bash"

play_lease_table lease_storms "${1:-}"
