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
# grant_source_lease: a lease at the source that stands until it is revoked: its number.
grant_source_lease() { ectl s lease grant 1000 | awk '{print $2}'; }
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

L1=$(grant_source_lease)
L2=$(grant_source_lease)
put_leased_s "$L1" /l1 one
put_leased_s "$L2" /l2 two
ectl s put /s/p plain >/dev/null

note "drop: plain keys, which go when the source's expire"
follow
await 30 is_target /l1 one
is_plain /l1 || fail "/l1 hangs on a lease"
ectl s lease revoke "$L1" >/dev/null
await 30 leased_key_is_gone /l1
L1=$(grant_source_lease)
put_leased_s "$L1" /l1 one
await 30 is_target /l1 one
check "diff" "$KVMIRROR" diff "$SOURCE" "$TARGET"
refuse "diff with leases" 1 "$KVMIRROR" diff "$SOURCE" "$TARGET" --leases keep
equal "diff with leases" "$(printf 'changed /l1\nchanged /l2')" \
	"$(grep changed "$T/check.out")"
follow_stop

note "keep: the same keys are bound to one lease, without a conflict"
follow_with_leases
await 30 is_leased /l1
await 30 is_leased /l2
is_plain /p || fail "/p hangs on a lease"
equal "one lease" "$(lease_of /l1)" "$(lease_of /l2)"
await 30 status_is leased 2
status_is conflicts 0 || fail "conflicts: $(status conflicts)"
check "diff" "$KVMIRROR" diff "$SOURCE" "$TARGET" --leases keep

note "a lease of the source ends"
ectl s lease revoke "$L2" >/dev/null
await 30 leased_key_is_gone /l2
L2=$(grant_source_lease)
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
await 30 agent_logged "attached to the lease"
await 30 agent_logged '"msg":"resume"'
# For longer than it stands when nobody renews it.
UNTIL=$((SECONDS + TTL + 5))
await $((TTL + 15)) has_passed
equal "the lease" "$LEASE" "$(lease_of /l1)"
equal "the version: it was not written" "$VERSION" "$(target_revision /l1)"

note "another lease_ttl is another lease"
follow_stop
ectl t put /t/p newer >/dev/null
TTL=5
follow_with_leases
has_new_lease() { is_leased /l1 && [ "$(lease_of /l1)" != "$LEASE" ]; }
await 30 has_new_lease
await 30 agent_logged "lease_ttl was changed"
await 30 status_is phase FOLLOWING
equal "drift is not repaired" newer "$(target_value /p)"
ectl t put /t/p plain >/dev/null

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
agent_logged "expired because it was not renewed" || fail "the log does not say why"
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
follow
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

note "what cannot be"
route s /s t /t
refuse "a single pass" 2 "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$STATE" \
	--leases keep
grep -q "needs an agent that keeps running" "$T/check.out" ||
	fail "it does not say why"
refuse "a source without leases" 2 "$KVMIRROR" sync "sqlite:$T/none.db" \
	"$TARGET" --leases keep --follow
grep -q "source (sqlite)" "$T/check.out" || fail "it does not say which"
refuse "a target without leases" 2 "$KVMIRROR" sync "$SOURCE" \
	"sqlite:$T/none.db" --leases keep --follow
grep -q "target (sqlite)" "$T/check.out" || fail "it does not say which"
cat >"$T/bad.yaml" <<END
routes:
  - name: a
    source: $SOURCE
    target: sqlite:$T/none.db
    leases: keep
END
refuse "check" 2 "$KVMIRROR" check -c "$T/bad.yaml"
grep -q "bad.yaml:2: route 'a'.*target (sqlite)" "$T/check.out" ||
	fail "check does not say where: $(cat "$T/check.out")"
cat >"$T/pair.yaml" <<END
state: $T/pair.db
routes:
  - {name: a, source: '$SOURCE', target: '$TARGET', leases: keep}
  - {name: b, source: '$TARGET', target: '$SOURCE'}
END
refuse "a pair" 2 "$KVMIRROR" run -c "$T/pair.yaml"
grep -q "are a pair" "$T/check.out" || fail "it does not say why"
refuse "diff --repair" 2 "$KVMIRROR" diff "$SOURCE" "$TARGET" --state "$STATE" \
	--leases keep --repair
