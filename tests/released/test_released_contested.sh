#!/usr/bin/env bash
# test_released_contested.sh: in a state file, only the sentence CONTESTED_REASON tells
# a contested key from one that the target had no room for. It is part of the format.
#
# contested-0.8.db is the state file of 0.8.0, which was stopped while a client kept
# rewriting /hot at a distant etcd, as in integration/test_contested.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../fixtures/lib.sh"
need jq gzip

gzip -dc "$(dirname "$0")/contested-0.8.db.gz" >"$T/state.db" || fail "gzip"
counts=$("$KVMIRROR" status --state "$T/state.db" --json | jq -c '.routes[0] | [.quarantine, .refused]')
equal "the key is in quarantine, but does not count as refused" '[1,0]' "$counts"
echo PASS
