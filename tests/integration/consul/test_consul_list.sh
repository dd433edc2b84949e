#!/usr/bin/env bash
# test_consul_list.sh: `store list` prints Consul's own list of names, and reads
# no key. With --json, it prints the same names with their indexes.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_consul
need sqlite3 jq
export XDG_STATE_HOME=$T/xdg
consul_plan c 'log_level = "debug"'
consul_launch c
consul_ready c
URI=$(consul_uri c /m)

count_key_reads() { grep -c 'url=.*\(/v1/txn\|recurse\)' "$T/c.log"; }

check "a file" "$KVMIRROR_RELEASE" store put "sqlite:$T/names.db" /first 1
sqlite3 "$T/names.db" "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 11000)
	INSERT INTO kv(key, value) SELECT '/d' || (i % 7) || '/k' || i, 'v' FROM n" || fail "sqlite3"
check "the keys" "$KVMIRROR_RELEASE" sync --stateless "sqlite:$T/names.db" "$URI"
sqlite3 "$T/names.db" 'SELECT key FROM kv ORDER BY key' >"$T/names"

before=$(count_key_reads)
"$KVMIRROR" store list "$URI" / >"$T/listed" || fail "list ended with $?"
check "all names" cmp "$T/names" "$T/listed"
reads=$(($(count_key_reads) - before))
check "a request for the index of each page, not $reads" test "$reads" -le 3

"$KVMIRROR" store list --json "$URI" / >"$T/json" || fail "list --json ended with $?"
check "the same names" cmp "$T/names" <(jq -r 'select(.index > 0).key' "$T/json")
check "the log shows its reads" test "$(count_key_reads)" -gt $((before + 100))
echo PASS
