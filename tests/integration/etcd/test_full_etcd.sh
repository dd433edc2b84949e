#!/usr/bin/env bash
# test_full_etcd.sh: a target that is full (etcd's NOSPACE alarm). Puts wait in
# quarantine with that reason, deletes go on, and when an operator has made room
# all comes back by itself.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need jq

export XDG_STATE_HOME=$T/xdg
cd "$T" || exit 1

etcd_start a
etcd_start b --quota-backend-bytes=4194304
A=$(etcd_uri a /app)
B=$(etcd_uri b /copy)
LARGE=$(head -c 100000 /dev/zero | tr '\0' v)

put_app_at_a() { ectl a put "/app/$1" "$2" >/dev/null || fail "put $1"; }
copy_at_b_is() { [ "$(ectl b get --print-value-only "/copy/$1")" = "$2" ]; }
copy_is_gone() { [ -z "$(ectl b get --keys-only "${@:1:$#-1}" "/copy/${!#}")" ]; }
route_field_equals() { "$KVMIRROR_RELEASE" status "$A" "$B" --json | jq -e ".routes[0].$1 == $2"; }
quarantine_names() {
	"$KVMIRROR_RELEASE" status "$A" "$B" --list quarantine | grep "^[^	]*/$1	"
}
full() { ectl b alarm list | grep -q NOSPACE; }
# As the manual says: the revision after the deletes, defragmentation, the alarm.
make_room() {
	local revision

	revision=$(ectl b get /none -w json | jq .header.revision)
	ectl b compact "$revision" --physical >/dev/null || fail "compact"
	ectl b defrag >/dev/null || fail "defrag"
	ectl b alarm disarm >/dev/null || fail "disarm"
}

for i in $(seq 10); do put_app_at_a "k$i" "v$i"; done
agent_start live sync "$A" "$B" --follow --log-level debug
await 30 copy_at_b_is k10 v10

# ---- full: by the mirror itself ----------------------------------------------
for i in $(seq 60); do put_app_at_a "large$i" "$LARGE"; done
await 60 full
put_app_at_a after 1
await 30 quarantine_names after
quarantine_names after | grep -q "no room at the target.*database space exceeded" ||
	fail "the reason: $(quarantine_names after)"
await 30 route_field_equals 'health.level' '"degraded"'
route_field_equals refused 0 >/dev/null && fail "no key counts as refused"
proc_alive live || fail "the agent ended"

# What is refused holds nothing up: deletes are carried out, also in one
# transaction with a put, and the position moves on.
ectl a del /app/k1 >/dev/null
await 30 copy_is_gone k1
printf '\nput /app/k2 newer\ndel /app/k3\n\n\n' | ectl a txn >/dev/null ||
	fail "a transaction"
await 30 copy_is_gone k3
copy_at_b_is k2 v2 || fail "k2 is not as it was"
await 30 quarantine_names k2
ectl a del --prefix /app/large >/dev/null
await 30 copy_is_gone --prefix large

# ---- room again: nobody tells the agent ---------------------------------------
make_room
await 60 copy_at_b_is after 1
await 30 copy_at_b_is k2 newer
await 30 route_field_equals quarantine 0
await 30 "$KVMIRROR" diff "$A" "$B"
await 30 grep -q '"trouble is over".*"side":"target"' live.log
check "the log shows the phases" grep -q '"to":"FOLLOWING"' live.log
! grep -q BACKOFF live.log || fail "the route stopped"
proc_stop live || fail "SIGTERM ended with $?"

# ---- a single pass: it ends, with 1, and has done what can be done --------------
until full; do
	ectl b put /neighbour "$LARGE" >/dev/null 2>&1
done
put_app_at_a z last
ectl a del /app/k4 >/dev/null
"$KVMIRROR" sync "$A" "$B" >once.log 2>&1
equal "a pass to a full target" 1 $?
copy_is_gone k4 || fail "a delete waits"
quarantine_names z || fail "z is not listed"
make_room
"$KVMIRROR" sync "$A" "$B" >once.log 2>&1 || fail "sync after room: $?"
copy_at_b_is z last || fail "z is missing"

# ---- full during a first copy: etcd does some writes and still refuses them -----
A=$(etcd_uri a /first)
B=$(etcd_uri b /second)
for part in $(seq 40); do
	{ echo && printf "put /first/$part/%s ${LARGE:0:8000}\n" {1..100} &&
		printf '\n\n'; } | ectl a txn >/dev/null || fail "put"
done
ectl b del /neighbour >/dev/null
make_room
second_count() { ectl b get --keys-only --prefix /second/ | grep -c .; }
"$KVMIRROR" sync "$A" "$B" >once.log 2>&1
equal "a first copy to a target that fills up" 1 $?
grep -q "database space exceeded" once.log || fail "no reason: $(cat once.log)"
route_field_equals keys "$(second_count)" || fail "the ledger lacks some of $(second_count) keys"
ectl a del --prefix /first/ >/dev/null
check "deletes" "$KVMIRROR" sync "$A" "$B" --max-delete 100%
equal "keys that stay" 0 "$(second_count)"
