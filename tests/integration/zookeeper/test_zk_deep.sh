#!/usr/bin/env bash
# test_zk_deep.sh: the first copy of a deep tree needs few requests, although its
# concurrent writes have parents in common.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_zk
need sqlite3
zk_start z
requests_at_zk() { zk_srvr z | sed -n 's/^Received: //p'; }

check "a file" "$KVMIRROR_RELEASE" store put "sqlite:$T/deep.db" /first 1
sqlite3 "$T/deep.db" "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 6000)
	INSERT INTO kv(key, value)
	SELECT printf('/s%d/e%d/z%d/h%d/conf/a/b/k', i % 20, i % 7, i % 13, i), 'v' FROM n" || fail "sqlite3"
before=$(requests_at_zk)
check "the copy" "$KVMIRROR" sync "sqlite:$T/deep.db" "$(zk_uri z /copy)" --state "$T/state"
requests=$(($(requests_at_zk) - before))
check "few requests, not $requests" test "$requests" -lt 2000
check "the copy is complete" "$KVMIRROR_RELEASE" diff "sqlite:$T/deep.db" "$(zk_uri z /copy)"
echo PASS
