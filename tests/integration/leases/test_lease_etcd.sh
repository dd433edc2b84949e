#!/usr/bin/env bash
# test_lease_etcd.sh: keys with a lease, from one etcd to another: dropped, kept,
# gone with the agent, attached to again, put again.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/stores.bash"
need_etcd
need sqlite3

store_start s etcd
store_start t etcd
route s /s t /t

TTL=20 # long enough for a start on a busy machine
# grant_source_lease VARIABLE: a short lease at the source, which lasts until it is revoked.
grant_source_lease() {
	LEASE=$(ectl s lease grant 60 | awk '{print $2}')
	proc_start "holder-$LEASE" etcdctl --endpoints "$(etcd_endpoints s)" lease keep-alive "$LEASE"
	printf -v "$1" %s "$LEASE"
}
put_leased_s() { ectl s put --lease="$1" "/s$2" "$3" >/dev/null || fail "put $2"; }
# The number of the lease of a key at the target (0: plain; "" : no such key).
lease_of() {
	ectl t get "/t$1" -w fields | sed -n 's/^"Lease" : //p'
}
target_value() { ectl t get "/t$1" --print-value-only; }
target_revision() { ectl t get "/t$1" -w fields | sed -n 's/^"ModRevision" : //p'; }
is_target() { [ "$(target_value "$1")" = "$2" ]; }
leased_key_is_gone() { [ -z "$(lease_of "$1")" ]; }
is_leased() { [ "$(lease_of "$1")" -gt 0 ] 2>/dev/null; }
is_plain() { [ "$(lease_of "$1")" = 0 ]; }

grant_source_lease L1
grant_source_lease L2
put_leased_s "$L1" /l1 one
put_leased_s "$L2" /l2 two
ectl s put /s/p plain >/dev/null

note "drop: plain keys, which go when the source's expire"
follow --leases drop
await 30 is_target /l1 one
is_plain /l1 || fail "/l1 hangs on a lease"
ectl s lease revoke "$L1" >/dev/null
await 30 leased_key_is_gone /l1
grant_source_lease L1
put_leased_s "$L1" /l1 one
await 30 is_target /l1 one
check "diff" "$KVMIRROR" diff "$SOURCE" "$TARGET" --leases drop
follow_stop

note "keep: the same keys are bound to a lease for each original, without a conflict"
follow_with_leases
await 30 is_leased /l1
await 30 is_leased /l2
is_plain /p || fail "/p hangs on a lease"
check "two leases" test "$(lease_of /l1)" != "$(lease_of /l2)"
await 30 status_is leased 2
status_is conflicts 0 || fail "conflicts: $(status conflicts)"
check "diff" "$KVMIRROR" diff "$SOURCE" "$TARGET"

note "a lease of the source ends"
ectl s lease revoke "$L2" >/dev/null
await 30 leased_key_is_gone /l2
grant_source_lease L2
put_leased_s "$L2" /l2 two
await 30 is_leased /l2

note "a key becomes plain, another one leased"
ectl s put /s/l2 two >/dev/null
put_leased_s "$L2" /p plain
await 30 is_plain /l2
await 30 is_leased /p
put_leased_s "$L2" /l2 two
ectl s put /s/p plain >/dev/null
await 30 is_leased /l2
await 30 is_plain /p

note "the agent is killed, and comes back in time"
await 30 status_is leased 2
LEASE=$(lease_of /l1)
VERSION=$(target_revision /l1)
proc_kill "$AGENT"
: >"$T/$AGENT.log"
follow_with_leases
await 30 agent_logged '"msg":"resume"'
# For longer than it stands when nobody renews it.
UNTIL=$((SECONDS + TTL + 5))
await $((TTL + 15)) has_passed
equal "the lease" "$LEASE" "$(lease_of /l1)"
equal "the version: it was not written" "$VERSION" "$(target_revision /l1)"

note "another lease_ttl is another lease"
follow_stop
TTL=5
follow_with_leases
has_new_lease() { is_leased /l1 && [ "$(lease_of /l1)" != "$LEASE" ]; }
await 30 has_new_lease
await 30 status_is phase FOLLOWING

note "the agent is killed: leased keys vanish, plain ones stay"
proc_kill "$AGENT"
await 60 leased_key_is_gone /l1
await 30 leased_key_is_gone /l2
equal "plain" plain "$(target_value /p)"

note "... and comes back too late: they are put again, and it is no conflict"
: >"$T/$AGENT.log"
follow_with_leases
await 30 is_leased /l1
await 30 is_leased /l2
agent_logged "leased copies have vanished" || fail "the log does not say why"
await 30 status_is leased 2
status_is conflicts 0 || fail "conflicts: $(status conflicts)"
status_is repaired 0 || fail "repaired: $(status repaired)"

note "the lease is revoked at the target while the agent runs"
ectl t lease revoke "$(printf %x "$(lease_of /l1)")" >/dev/null
put_leased_s "$L1" /l1 uno
await 60 is_target /l1 uno
await 60 is_leased /l2
status_is conflicts 0 || fail "conflicts: $(status conflicts)"

note "SIGTERM leaves it to its time"
follow_stop
is_leased /l1 || fail "/l1 went with the agent"
await 60 leased_key_is_gone /l1

note "dropped again: plain keys, for good"
follow --leases drop
await 30 is_plain /l1
await 30 is_plain /l2
status_is conflicts 0 || fail "conflicts: $(status conflicts)"
follow_stop

note "skip: a key that becomes leased is deleted, and log and status say why"
route s /s/skip t /t/skip
source_put /k plain
follow --leases skip --log-level debug
await 30 is_target /skip/k plain
put_leased_s "$L1" /skip/k leased
WHY="leased at the source, and leases: skip"
await 30 agent_logged "\"msg\":\"deleted\".*\"key\":\"/k\",\"why\":\"$WHY\""
leased_key_is_gone /skip/k || fail "the leased key is at the target"
tells_why() { "$KVMIRROR_RELEASE" status --state "$STATE" --key /k | grep "^  deleted .*: $WHY\$"; }
await 30 tells_why
follow_stop

echo PASS
