#!/usr/bin/env bash
# test_acls.sh: without any option, no znode that kvmirror creates is more open than the
# same znode at the source. ways.py, rules.py and containers.py have the rows.
#
# It runs a fixed sample of the rows, and all with KVTEST_LONG=1. An argument, or
# KVTEST_ROWS, selects among all by a regular expression:
#
#   KVTEST_ROWS=following-include tests/run.sh -R integration/test_acls
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/znode_table.bash"

start_old_and_new_zk
play_znode_table acls "${1:-}"
