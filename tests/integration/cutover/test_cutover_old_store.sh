#!/usr/bin/env bash
# test_cutover_old_store.sh: after a cutover, an overlooked application writes to
# the old store. One agent has a route from each kind of store to one SQLite file,
# and one between two trees of ZooKeeper.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/failover.bash"
need_etcd
need_zk
need_consul
ROUTES=(etcd zk consul sqlite)
store_start etcd etcd
store_start zk zk
store_start sqlite sqlite
store_start new sqlite
STORE_KIND['consul']=consul
consul_start consul

app_uri() {
	if [ "$1" = consul ]; then consul_uri consul /app; else store_uri "$1" /app; fi
}
# at_old|at_new ROUTE LINE...: lines such as "put /k1 2".
at_old() { printf '%s\n' "${@:2}" | sed 's| /| /app/|' | write "$1" || fail "write to $1"; }
at_new() { printf '%s\n' "${@:2}" | sed "s| /| /$1/|" | write new || fail "write to /$1"; }
# Except in ZooKeeper, a round puts deleted keys back. They then count as overwritten.
old_store_findings() {
	agent_cli a status "$1" --json | jq -r '.routes[0].old_store |
		.unchecked // ([.changed, (.keys | map("\(.kind) \(.key)" |
			sub("overwritten(?= /k[46]$)"; "deleted")) | sort[])] | join(", "))'
}
is_found() { [ "$(old_store_findings "$1")" = "$2" ]; }
finds() { await 30 is_found "$@"; }

mkdir a
printf 'state: %s/a/state\nroutes:\n' "$T" >a/run.yaml
for r in "${ROUTES[@]}"; do
	cat >>a/run.yaml <<-END
		  - name: $r
		    source: $(app_uri "$r")
		    target: $(store_uri new "/$r")
		    exclude: ["/private*"]
		    conflict: target-wins
	END
	[ "$r" = sqlite ] || echo "    leases: skip" >>a/run.yaml
	puts /app/k 9 1 | write "$r" || fail "fill $r"
	at_old "$r" "put /accepted old" "put /kept old"
	at_new "$r" "put /accepted new" "put /kept new"
done
# To other clients, containers look like these znodes.
check "empty znodes" zk_do zk <<<$'null /app/container\nnull /zk2/container\nput /zk2/k 1'
cat >>a/run.yaml <<-END
	  - name: zk2
	    source: $(zk_uri zk /zk2)
	    target: $(zk_uri zk /zk2-new)
END
start_named a
for r in "${ROUTES[@]}" zk2; do
	await 30 in_phase a "$r" FOLLOWING
	check "cutover $r" agent_cli a cutover "$r" --quiet 0.1 --accept-differences
done

note "the way back's own writes, excluded keys, sessions and accepted differences do not count"
printf 'del %s\n' /app/container /zk2/container /zk2/k | write zk || fail "delete znodes"
finds zk2 "1, deleted /k"
check "a removed container is no difference" agent_cli a ctl verify zk-back --wait
for r in "${ROUTES[@]}"; do
	at_old "$r" "put /private 1"
	[ "$r" = sqlite ] || occupy "$r" /app/clients/one
	at_new "$r" "put /k1 2" "del /k2" "put /dir/new 1" "put /accepted newer"
	await 20 has "$r" /app "/accepted newer"
	at_old "$r" "put /k3 stray" "del /k4" "put /made stray"
done
for r in "${ROUTES[@]}"; do
	finds "$r" "3, changed /k3, created /made, deleted /k4"
done
check "status" agent_cli a status etcd
grep -q "changed 3 keys at the old store" check.out || fail "$(cat check.out)"
check "the log" grep 'changed keys at the old store.*"route":"zk","keys":3' a.log

note "a write that was copied by hand is settled; one that was overwritten is not"
for r in "${ROUTES[@]}"; do
	at_new "$r" "put /made stray" "put /k3 newer"
done
for r in "${ROUTES[@]}"; do
	finds "$r" "2, deleted /k4, overwritten /k3"
done

note "writes while the agent is down, without the store's history"
proc_kill a
for r in "${ROUTES[@]}"; do
	at_old "$r" "put /k5 stray" "del /k6"
done
check "compact" ectl etcd compact "$(ectl etcd get / -w json | jq .header.revision)"
start_named a
for r in "${ROUTES[@]}"; do
	finds "$r" "4, changed /k5, deleted /k4, deleted /k6, overwritten /k3"
	[ "$r" = zk ] || await 30 has "$r" /app "/k6 1"
done

note "--finish sees a write just before it"
for r in "${ROUTES[@]}"; do
	at_old "$r" "put /last stray"
	refuse "finish $r" 1 agent_cli a cutover "$r" --finish
	grep -qx 'created /last' check.out || fail "$(cat check.out)"
	grep -q 'changed 5 keys.*--accept-differences' check.out || fail "$(cat check.out)"
	check "$r-back runs on" in_phase a "$r-back" FOLLOWING
done
equal "accepted" "finished 5 1" "$(agent_cli a cutover zk --finish --accept-differences --json |
	jq -r '"\(.result) \(.old_store.changed) \(.old_store.overwritten)"')"
equal "it is no longer watched" null "$(agent_cli a status zk --json | jq '.routes[0].old_store')"

note "an old store that never returns"
proc_kill consul
refuse "finish" 1 agent_cli a cutover consul --finish
grep -q 'could not be checked.*--accept-differences' check.out || fail "$(cat check.out)"
check "give it up" agent_cli a cutover consul --finish --accept-differences
grep -q '^warning: the old store could not be checked' check.out || fail "$(cat check.out)"
proc_stop a || fail "exit code $? after SIGTERM"

echo PASS
