#!/usr/bin/env bash
# test_cutover_leases.sh: while clients hold leases at the source, nothing is
# switched, however often both sides are compared. Later, the same holds the other way.
#
#   etcd a --app--> etcd b, then a <--app-back-- b
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
etcd_start a
etcd_start b

KVMIRROR=$KVMIRROR_RELEASE
cat >"$T/run.yaml" <<-END
	state: $T/run.state
	routes:
	  - {name: app, source: "$(etcd_uri a /app)", target: "$(etcd_uri b /app)"}
END
# register_on_lease ETCD KEY: sets LEASE.
register_on_lease() {
	LEASE=$(ectl "$1" lease grant 60 | cut -d ' ' -f 2)
	proc_start "holder-$LEASE" etcdctl --endpoints "$(etcd_endpoints "$1")" lease keep-alive "$LEASE"
	ectl "$1" put "--lease=$LEASE" "/app$2" here >/dev/null || fail "put $2"
}
leased() { ectl "$1" get "/app$2" -w json | jq -e '.kvs[0].lease > 0'; }

ectl a put /app/x 1 >/dev/null || fail "put"
register_on_lease a /svc/1
agent_start agent run -c "$T/run.yaml"
await 20 run_phase_is app FOLLOWING
await 20 leased b /svc/1

refuse "a client" 1 kv_run cutover app --quiet 0.1 --timeout 1
grep -q "clients, such as /svc/1:" "$T/check.out" || fail "$(cat "$T/check.out")"
run_phase_is app FOLLOWING || fail "app does not follow"

note "a cutover counts the keys down, and compares only before and after the wait"
FIRST=$LEASE
register_on_lease a /svc/0
for i in {10..33}; do
	ectl a put "--lease=$LEASE" "/app/svc/0$i" here >/dev/null || fail "put"
done
await 20 leased b /svc/033
comparisons() { grep -c '"step":"verify"' "$T/agent.log"; }
agent_start cutover cutover app --quiet 0.1 --timeout 300 -c "$T/run.yaml"
await 60 grep -q 'leases or sessions of 26 keys to end; .* left' "$T/cutover.log"
BEFORE=$(comparisons) || fail "no step is logged"
ectl a lease revoke "$LEASE" >/dev/null || fail "revoke"
await 60 grep -q 'lease or session of 1 key to end' "$T/cutover.log"
equal "comparisons" "$BEFORE" "$(comparisons)"
ectl a lease revoke "$FIRST" >/dev/null || fail "revoke"
proc_wait cutover 60 || fail "cutover ended with $?"
[ "$(comparisons)" -gt "$BEFORE" ] || fail "no comparison after the wait"
await 20 run_phase_is app-back FOLLOWING
register_on_lease b /svc/2
await 20 leased a /svc/2

refuse "a client of the way back" 1 kv_run cutover app --back --quiet 0.1 --timeout 1
grep -q "clients, such as /svc/2:" "$T/check.out" || fail "$(cat "$T/check.out")"
ectl b lease revoke "$LEASE" >/dev/null || fail "revoke"
check "back" kv_run cutover app --back --quiet 0.1
await 20 run_phase_is app FOLLOWING
equal "keys" "/app/x" "$(ectl a get --prefix --keys-only /app | grep .)"
proc_stop agent || fail "run ended with $?"

echo PASS
