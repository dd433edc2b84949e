#!/usr/bin/env bash
# test_lease_zk.sh: leased keys between ZooKeeper and etcd, both ways: an
# ephemeral znode becomes a key with a lease, and the other way round; what
# becomes of them when the agent is killed.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/stores.bash"
need_etcd
need_zk

store_start e etcd
store_start z zk

TTL=20 # long enough for a start on a busy machine
# At etcd below /x, at ZooKeeper below /y.
etcd_value() { ectl e get "/x$1" --print-value-only; }
etcd_lease() { ectl e get "/x$1" -w fields | sed -n 's/^"Lease" : //p'; }
etcd_is() { [ "$(etcd_value "$1")" = "$2" ]; }
etcd_leased() { [ "$(etcd_lease "$1")" -gt 0 ] 2>/dev/null; }
etcd_plain() { [ "$(etcd_lease "$1")" = 0 ]; }
etcd_gone() { [ -z "$(etcd_lease "$1")" ]; }
put_leased_x() { ectl e put --lease="$1" "/x$2" "$3" >/dev/null || fail "put $2"; }
stat_of_copy() { zk_do z <<<"stat /y$1"; }
zk_is() { [ "$(zk_do z <<<"get /y$1")" = "$2" ]; }
zk_leased() { [ "$(stat_of_copy "$1" | awk '{print $5}')" = 1 ]; }
zk_plain() { [ "$(stat_of_copy "$1" | awk '{print $5}')" = 0 ]; }
zk_gone() { [ -z "$(stat_of_copy "$1")" ]; }

# ---- etcd to ZooKeeper ---------------------------------------------------------
route e /x z /y
L1=$(grant_lease)
L2=$(grant_lease)
put_leased_x "$L1" /l1 one
put_leased_x "$L2" /d/l2 two
ectl e put /x/d/p plain >/dev/null

note "etcd to ZooKeeper: dropped, then kept: the same keys, without a conflict"
follow --leases drop
await 30 zk_is /d/l2 two
zk_plain /l1 || fail "/l1 is ephemeral"
follow_stop
follow_with_leases
await 30 zk_leased /l1
await 30 zk_leased /d/l2
zk_plain /d/p || fail "/d/p is ephemeral"
await 30 status_is leased 2
status_is conflicts 0 || fail "conflicts: $(status conflicts)"
check "diff" "$KVMIRROR" diff "$SOURCE" "$TARGET"

note "a lease of the source ends; keys change what they are"
ectl e lease revoke "$L2" >/dev/null
await 30 zk_gone /d/l2
L2=$(grant_lease)
put_leased_x "$L2" /d/l2 two
await 30 zk_leased /d/l2
ectl e put /x/l1 now-plain >/dev/null
put_leased_x "$L2" /d/p now-leased
await 30 zk_is /l1 now-plain
await 30 zk_is /d/p now-leased
zk_plain /l1 || fail "/l1 is ephemeral"
zk_leased /d/p || fail "/d/p is not ephemeral"
put_leased_x "$L1" /l1 one
ectl e put /x/d/p plain >/dev/null
await 30 zk_leased /l1
await 30 zk_plain /d/p

note "an ephemeral znode has no children: the key is quarantined until it can be"
put_leased_x "$L1" /l1/below child
await 30 status_is quarantine 1
"$KVMIRROR_RELEASE" status --state "$STATE" --list quarantine | grep -qF /l1/below ||
	fail "/l1/below is not listed"
zk_is /l1 one || fail "/l1 has gone"
ectl e del /x/l1/below >/dev/null
await 30 status_is quarantine 0

note "the agent is killed, and comes back in time"
await 30 status_is leased 2
STAT=$(stat_of_copy /l1)
proc_kill "$AGENT"
: >"$T/$AGENT.log"
follow_with_leases
await 30 agent_logged "attached to the lease"
UNTIL=$((SECONDS + TTL + 5))
await $((TTL + 15)) has_passed
equal "the znode: it was not written" "$STAT" "$(stat_of_copy /l1)"

note "it is killed for good: leased keys vanish, plain ones stay"
proc_kill "$AGENT"
await 60 zk_gone /l1
await 30 zk_gone /d/l2
zk_is /d/p plain || fail "/d/p has gone"

note "... and comes back too late: they are put again, and it is no conflict"
: >"$T/$AGENT.log"
follow_with_leases
await 30 zk_leased /l1
await 30 zk_leased /d/l2
await 30 status_is leased 2
status_is conflicts 0 || fail "conflicts: $(status conflicts)"

note "the server dies and comes back: the lease stays"
STAT=$(stat_of_copy /l1)
zk_kill z
zk_restart z
put_leased_x "$L2" /d/l2 three
await 60 zk_is /d/l2 three
equal "the znode" "$STAT" "$(stat_of_copy /l1)"
follow_stop
await 60 zk_gone /l1
ectl e del /x --prefix >/dev/null

# ---- ZooKeeper to etcd ---------------------------------------------------------
zk_do z <<<"delall /y"
route z /y e /x

# Somebody who holds a znode until he is killed.
hold_ephemeral() { # NAME PATH VALUE
	rm -f "$1.in"
	mkfifo "$1.in"
	exec 7<>"$1.in"
	proc_start "$1" bash -c "exec '$ZKHAND' $(zk_endpoints z) <'$1.in'"
	printf 'ephemeral /y%s %s\nsay made\n' "$2" "$3" >&7
	await 30 grep -q made "$1.log"
}

cd "$T" || exit 1
for reader in fast general; do
	note "ZooKeeper to etcd, reader=$reader"
	SOURCE=$(zk_uri z "/y?reader=$reader")
	STATE=$T/state-$reader
	AGENT=agent-$reader
	zk_do z <<<"put /y/p plain"
	hold_ephemeral "holder-$reader" /e1 one
	follow_with_leases
	await 30 etcd_is /e1 one
	await 30 etcd_is /p plain
	etcd_leased /e1 || fail "/e1 has no lease"
	etcd_plain /p || fail "/p has a lease"
	status_is leased 1 || fail "leased: $(status leased)"

	note "the agent is killed, and comes back in time"
	LEASE=$(etcd_lease /e1)
	proc_kill "$AGENT"
	: >"$T/$AGENT.log"
	follow_with_leases
	equal "the lease" "$LEASE" "$(etcd_lease /e1)"

	note "its owner goes, and another one comes"
	proc_kill "holder-$reader"
	await 60 zk_gone /e1
	await 60 etcd_gone /e1
	hold_ephemeral "again-$reader" /e1 two
	await 30 etcd_is /e1 two
	etcd_leased /e1 || fail "/e1 has no lease"

	note "the agent is killed for good"
	proc_kill "$AGENT"
	await 60 etcd_gone /e1
	etcd_is /p plain || fail "/p has gone"
	proc_kill "again-$reader"
	await 60 zk_gone /e1
	ectl e del /x --prefix >/dev/null
done
note done
