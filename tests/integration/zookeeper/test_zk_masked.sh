#!/usr/bin/env bash
# test_zk_masked.sh: a copy by a user who may read a znode, and not change its
# ACL. Servers show such a user "joe:x" in place of joe's hash: a copy of that
# would let nobody in, joe neither. The znode is listed, and not copied.
#
#   a: x is joe's, others may read --> kvmirror, as nobody, as joe --> b
. "$(dirname "$0")/../../fixtures/lib.sh"
need_zk
zk_start a
zk_start b
export JOE=joe:pw
A=$(zk_uri a) B=$(zk_uri b)

by_joe() { zk_do "$1" joe:pw <<<"$2"; }
quarantine_has() {
	"$KVMIRROR_RELEASE" status --state "$T/$1.state" --list quarantine |
		grep -q "^$2[[:space:]].*hides the digests"
}

for reader in fast general; do
	note "reader=$reader"
	S="$A/$reader?reader=$reader" D="$B/$reader"
	zk_do a joe:pw <<-END
		put /$reader/x 1
		put /$reader/plain 1
		leave /$reader/x r
	END
	refuse "one pass" 1 "$KVMIRROR" sync "$S" "$D" --state "$T/$reader.state"
	equal "what is open to all" 1 "$(by_joe b "get /$reader/plain")"
	equal "joe's" "" "$(by_joe b "stat /$reader/x")"
	quarantine_has "$reader" /x || fail "it is not listed"

	agent_start "$reader" sync --follow "$S" "$D" --state "$T/$reader.state"
	await 30 grep -q '"reconciled"\|"resume"' "$T/$reader.log"
	zk_do a joe:pw <<-END
		put /$reader/y 1
		leave /$reader/y r
		put /$reader/y 2
		put /$reader/last 1
	END
	await 30 quarantine_has "$reader" /y
	proc_stop "$reader" || fail "SIGTERM ended with $?"

	check "as joe" "$KVMIRROR" sync "$S&digest=env:JOE" "$D?digest=env:JOE" \
		--state "$T/joe-$reader.state"
	equal "joe's" 1 "$(by_joe b "get /$reader/x")"
	by_joe b "put /$reader/x 2"
	equal "joe may change it" 2 "$(by_joe b "get /$reader/x")"
	equal "others may read it" 2 "$(zk_do b <<<"get /$reader/x")"
done
