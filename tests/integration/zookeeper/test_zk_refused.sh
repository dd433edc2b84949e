#!/usr/bin/env bash
# test_zk_refused.sh: a target that refuses single keys: by a quota (enforceQuota),
# or by an ACL. They are listed with that reason, all others are mirrored, and they
# come back by themselves.
. "$(dirname "$0")/../../fixtures/lib.sh"

need_zk
cd "$T" || exit 1
export XDG_STATE_HOME=$T/xdg
# It alone knows the scheme "sasl".
zk_start a "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
zk_start b enforceQuota=true
A=$(zk_uri a /app)
B=$(zk_uri b /copy)

joe_reads_copy() { [ "$(zk_do b joe:pw <<<"get /copy$1")" = "$2" ]; }
is_refused() { "$KVMIRROR_RELEASE" status "$A" "$B" --list quarantine | grep "^$1	"; }
none_is_refused() { [ -z "$("$KVMIRROR_RELEASE" status "$A" "$B" --list quarantine)" ]; }

zk_do a <<-END
	put /app/a/1 x
	put /app/b/1 x
	put /app/c/1 x
END
agent_start live sync "$A" "$B" --follow --log-level debug
await 30 joe_reads_copy /c/1 x

note "a quota on /copy/a"
zk_do b <<-END
	null /zookeeper/quota/copy/a
	put /zookeeper/quota/copy/a/zookeeper_limits count=2,bytes=-1=;byteHardLimit=-1;countHardLimit=2
	put /zookeeper/quota/copy/a/zookeeper_stats count=2,bytes=1
END
zk_do a <<<"put /app/a/2 y"
await 30 is_refused /a/2
is_refused /a/2 | grep -q "key /a/2: the quota" || fail "why? $(is_refused /a/2)"
zk_do a <<<"put /app/b/2 y"
await 30 joe_reads_copy /b/2 y

note "an ACL on /copy/c/1"
zk_do b joe:pw <<<"leave /copy/c/1 r"
zk_do a <<<"put /app/c/1 y"
await 30 is_refused /c/1
is_refused /c/1 | grep -q "key /c/1: the server refuses" ||
	fail "why? $(is_refused /c/1)"
zk_do a <<<"put /app/c/2 y"
await 30 joe_reads_copy /c/2 y
joe_reads_copy /c/1 x || fail "the old value went"

note "one trouble ends, and many keys stay refused that stand before it"
# With /a/2, they fill one retry (ROOM_KEYS). Each further retry doubles the wait.
for i in $(seq 10 24); do echo "put /app/a/$i y"; done | zk_do a
await 30 is_refused /a/24
zk_do b joe:pw <<<"openup /copy/c/1"
await 90 joe_reads_copy /c/1 y
# That success starts a comparison, which empties the list and fills it again.
await 30 is_refused /a/2

note "the other one ends"
zk_do b <<<"delall /zookeeper/quota/copy"
await 90 joe_reads_copy /a/2 y
await 90 joe_reads_copy /a/24 y
await 30 none_is_refused
check "the log shows the phases" grep -q '"to":"FOLLOWING"' live.log
! grep -q BACKOFF\\\|FAILED live.log || fail "the route stopped"
proc_stop live || fail "SIGTERM ended with $?"

note "an ACL whose scheme the target does not know"
zk_do a <<-END
	put /acl/plain 1
	put /acl/theirs 1
	sasl /acl/theirs joe
END
refuse "a pass" 1 "$KVMIRROR" sync "$(zk_uri a /acl)" "$(zk_uri b /acls)" --state "$T/acl.state"
equal "the other one is there" 1 "$(zk_do b <<<'get /acls/plain')"
"$KVMIRROR_RELEASE" status --state "$T/acl.state" --list quarantine |
	grep -q '^/theirs.*enable the schemes' || fail "why is it not there?"

note "a refused delete is not reported as done"
zk_do a <<<$'put /del/dir/1 x\nput /del/dir/2 x'
PASS=("$KVMIRROR" sync "$(zk_uri a /del)" "$(zk_uri b /del)" --delete all)
check "the first pass" "${PASS[@]}"
zk_do b joe:pw <<<$'put /del/dir/3 x\nleave /del/dir r'
refuse "the second pass" 1 "${PASS[@]}"
said "1 value of the target was saved, but not every write succeeded"

note "no rights to the prefix itself are the store's trouble"
zk_do b joe:pw <<<"leave /copy r"
zk_do a <<<"put /app/new 1"
refuse "a pass" 3 "$KVMIRROR" sync "$A" "$B"
