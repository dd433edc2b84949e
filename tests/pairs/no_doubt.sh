#!/usr/bin/env bash
# no_doubt.sh etcd|zk|consul: everyday events at a busy cluster are not mistaken
# for a restore, and leave nothing to repair. All routes have `rollback: hold`.
# With KVTEST_LONG=1, they compare almost without a pause. The agents are:
#
#   plain       a route for each workload
#   pair        a two-way pair for each workload
#   ha, ha2     two agents that share a route for each workload
#   scheduled   a `sync` of each workload after each event
#   odd         routes with keys whose ledger rows are unusual
#   seeded      routes to a server that was made from the source's snapshot
. "$(dirname "$0")/../fixtures/lib.sh"
KIND=$1
. "$FIXTURES/../pairs/busy_source.bash"
. "$FIXTURES/../pairs/busy_agents.bash"
. "$FIXTURES/../pairs/busy_cluster.bash"

HOLD="rollback: hold, $NO_FUSE"
[ -z "${KVTEST_LONG:-}" ] || HOLD+=", verify: {every: 1s}"
FINDING_LOGGED='the source did not report|changed at the target|verify found'
TARGET_LIMIT=60000 # bytes in a request

configure_workloads() {
	local agent=$1 tree

	[ "$agent" != ha ] || echo "ha: {ttl: 10s}"
	echo "routes:"
	for tree in "${WORKLOADS[@]}"; do
		route_line "$tree" "$(tree_uri "$tree")" "$(copy_uri "$agent" "$tree")" "$HOLD"
		[ "$agent" != pair ] ||
			route_line "$tree-reverse" "$(copy_uri pair "$tree")" "$(tree_uri "$tree")" "$HOLD"
	done
}

use_address() {
	local agent

	ADDRESS=$1
	for agent in plain pair ha; do
		configure_workloads "$agent" >"$agent.yaml"
	done
	cp ha.yaml ha2.yaml
}

# The logs also show a doubt that has ended by itself. restore.sh checks that the
# pattern matches a real one.
doubts_logged() { grep -shE "$DOUBT_LOGGED" {plain,pair,ha,ha2,scheduled,odd,seeded}.log; }
doubted_or() { [ -n "$(doubts_logged)" ] || "$@"; }

# await_undoubted COMMAND...
await_undoubted() {
	await 60 doubted_or "$@"
	equal "doubts" "" "$(doubts_logged)"
}

is_following() { routes_all "$1" '.phase == "FOLLOWING"'; }

# Changes a key in each tree, so that equal copies show that every route works.
EVENTS=0
mark_event() { write_source in_each_tree event 1 $((++EVENTS)); }

# survives COMMAND...: the applications write during the event, and all copies are
# equal after it.
survives() {
	local tree copies=()

	note "$*"
	start_applications
	"$@"
	await 60 source_takes_writes
	await_undoubted is_following plain
	await_undoubted is_following pair
	stop_applications
	mark_event
	write_source one_beat # the newest keys are the busy ones again
	for tree in "${WORKLOADS[@]}"; do
		check "sync of $tree" scheduled_sync "$tree" hold
		copies+=({plain,pair,ha}/"$tree")
	done
	await_undoubted copies_are_equal "${copies[@]}"
	equal "repairs and differences" "" "$(grep -shE "$FINDING_LOGGED" {plain,pair,ha,ha2}.log)"
}

# ---- events ------------------------------------------------------------------

# The applications write at both ends of the pairs.
write_in_gap() {
	write_source long_beat
	printf "put /app/pair/%s/remote $EVENTS\n" "${WORKLOADS[@]}" | etcd_apply t ||
		fail "cannot write to the target"
}

agents_restart() {
	end_agents plain pair ha
	write_in_gap
	"$@"
	launch_agents plain pair ha
}

agents_crash() {
	proc_kill plain
	proc_kill pair
	write_in_gap
	launch_agents plain pair
}

# hand_over FROM TO HOW: the standby starts without a state file.
hand_over() {
	rm -f "$2".db*
	launch_agents "$2"
	await 60 routes_all "$2" .ha.role
	"$3" "$1"
	await_undoubted is_following "$2"
}

new_address_after_compaction() {
	compact_source
	line_start moved "$(first_address | cut -d : -f 2)"
	use_address "127.0.0.1:${LINE_PORT[moved]}"
}

new_address_by_reload() {
	local agent

	use_address "$(cluster_address)"
	for agent in plain pair ha; do
		check "reload of $agent" at_agent "$agent" ctl reload --timeout 240s
	done
}

# After a gap, a route lists its source, but need not reconcile.
scans_logged() { grep -h '"msg":"reconcile"' plain.log pair.log; }

start_cluster
etcd_start t --max-request-bytes=$TARGET_LIMIT
write_source in_each_tree setting 40 old
use_address "$(cluster_address)"
survives launch_agents plain pair ha

scans=$(scans_logged)
survives agents_restart
survives agents_crash
survives elect_new_leader
survives restart_cluster
[ "$KIND" != etcd ] || equal "scans after restarts" "$scans" "$(scans_logged)"

survives hand_over ha ha2 end_agents
survives hand_over ha2 ha proc_kill
[ "$KIND" != etcd ] || survives agents_restart compact_source
survives agents_restart new_address_after_compaction
survives new_address_by_reload
end_agents plain pair ha

# ---- unusual ledger rows -----------------------------------------------------

# configure_odd LEASES: the file keeps ACLs, and only its route has a fuse.
configure_odd() {
	local source=$KIND://$ADDRESS/app

	{
		echo "routes:"
		route_line server "$source" "$(copy_uri odd server)" "$HOLD, leases: $1"
		route_line file "$source$ACL_OPTIONS" sqlite:odd-copy.db \
			"rollback: hold, max_delete: 5, exclude: '/queue/**'"
	} >odd.yaml
}

odd_has_event() {
	key_is "$(copy_uri odd server)" /quiet/event1 "$EVENTS" &&
		key_is sqlite:odd-copy.db /quiet/event1 "$EVENTS"
}

# odd_survives COMMAND...: runs it in a gap, and then has all keys compared.
odd_survives() {
	end_agents odd
	"$@"
	write_source one_beat
	compact_source
	launch_agents odd
	mark_event
	await_undoubted odd_has_event
	check "reconcile" at_agent odd ctl reconcile server
	check "reconcile" at_agent odd ctl reconcile file
	await_undoubted routes_all odd '.command == null'
}

# A changed policy starts a full comparison, so these deletes count as inferred.
lose_odd_keys() {
	write_source seq -f 'del /app/odd/key%g' 10
	sed -i 's/max_delete: 5/&, drift: keep/' odd.yaml
}

odd_routes_are() { [ "$(routes_where odd "$2")" = "$1" ]; }

write_source numbered odd/key 10 value
put_leased_key /app/odd/leased
configure_odd drop
launch_agents odd
await_undoubted is_following odd

note "a quarantined key"
write_source printf "put /app/odd/key1 %0${TARGET_LIMIT}d\n" 0
await_undoubted odd_routes_are server '.quarantine == 1'
odd_survives true
odd_survives write_source numbered odd/key 1 value
await_undoubted routes_all odd '.quarantine == 0'

note "held keys that return"
odd_survives lose_odd_keys
await_undoubted odd_routes_are file '.held_keys == 10'
odd_survives write_source numbered odd/key 10 value
await_undoubted is_following odd

if [ "$KIND" != etcd ]; then
	note "ACLs hide keys, which return with their old indexes"
	odd_survives set_access deny
	await_undoubted routes_all odd '.name != "file" or .held_keys + .quarantine >= 10'
	odd_survives set_access read
	odd_survives set_access write
	await_undoubted routes_all odd '.phase == "FOLLOWING" and .quarantine == 0'
fi

note "a changed setting for leases"
for leases in keep drop skip drop; do
	odd_survives configure_odd "$leases"
	await_undoubted is_following odd
done
end_agents odd

# ---- a target with the source's versions -------------------------------------

twin_is_equal() {
	diff <("${KIND}_listing" s1 | grep -v ^/app/odd/ | sort) \
		<("${KIND}_listing" twin | grep -v ^/app/odd/ | sort) >differences.log
}

note "a target that was made from the source's snapshot"
save_snapshot
"${KIND}_start" twin
restore_snapshot twin
{
	echo "routes:"
	for tree in "${WORKLOADS[@]}"; do
		route_line "$tree" "$(tree_uri "$tree")" "$("${KIND}_uri" twin "/app/$tree")" "$HOLD, delete: all"
	done
} >seeded.yaml
for _ in first second; do
	start_applications
	launch_agents seeded
	await_undoubted is_following seeded
	stop_applications
	write_source long_beat
	mark_event
	await_undoubted twin_is_equal
	end_agents seeded
done
echo PASS
