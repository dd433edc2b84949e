#!/usr/bin/env bash
# restore.sh etcd|etcd-bumped|zk|consul: a busy source is restored from a
# snapshot. All combinations of workload, agent and `rollback` meet the same
# restore. During the restore, the agent is:
#
#   running     following, and sees the source as soon as it is back
#   frozen      following, but sees it only after the applications have written
#   paused      paused with `ctl pause`
#   stopped     stopped
#   replaced    stopped, and its successor has only the journal of `ha`
#   scheduled   a `sync` between two runs
. "$(dirname "$0")/../fixtures/lib.sh"
KIND=${1%-bumped}
. "$FIXTURES/../pairs/busy_source.bash"
. "$FIXTURES/../pairs/busy_agents.bash"

if [ "$1" = etcd-bumped ]; then
	use_etcd 3.5
	ETCD_RESTORE_OPTIONS=(--bump-revision 1000000 --mark-compacted)
fi

AGENTS=(running frozen paused stopped replaced)
HOLDING=("${WORKLOADS[@]/%/-hold}")
# The tree `orders` loses only new keys, which need not prove the restore.
FOLLOWING=("${WORKLOADS[@]/%/-follow}" orders-follow)
ROUTES=("${HOLDING[@]}" "${FOLLOWING[@]}")

configure_for_restore() {
	local agent=$1 route

	[ "$agent" != replaced ] || echo "ha: {ttl: 60s}"
	echo "routes:"
	for route in "${ROUTES[@]}"; do
		route_line "$route" "$(tree_uri "$route")" "$(copy_uri "$agent" "$route")" \
			"rollback: ${route#*-}, $NO_FUSE"
	done
}

# catch_up ROUTE...: these routes of all agents make their copies equal.
catch_up() {
	local route copies=()

	for route in "$@"; do
		check "sync of $route" scheduled_sync "$route" "${route#*-}"
		copies+=("scheduled/$route" "${AGENTS[@]/%//$route}")
	done
	await 60 copies_are_equal "${copies[@]}"
}

wait_for_all_routes() {
	local agent route

	for agent in "${AGENTS[@]}"; do
		for route in "${ROUTES[@]}"; do
			check "$agent: wait" at_agent "$agent" wait "$route" --timeout 240s
		done
	done
}

steer_paused_agent() {
	local route

	for route in "${ROUTES[@]}"; do
		check "$1" at_agent paused ctl "$1" "$route"
	done
}

# The routes that are not in doubt yet are in unaware.log.
all_are_in_doubt() {
	local agent

	for agent in "${AGENTS[@]}"; do
		echo "$agent: $(routes_where "$agent" '(.name | endswith("-hold")) and
			(.phase != "HELD" or .doubt.cause != "rollback")' || echo "no status")"
	done >unaware.log
	! grep ': .' unaware.log
}

# gone_values AGENT ROUTE: what the copy had before the restore, and no longer has.
# A rewritten heartbeat may count as changed while the restore is undetected.
gone_values() {
	comm -23 <(subtree before.keys "$1/$2") <(subtree target.keys "$1/$2") | grep -v ^/heartbeat
}

# saved_values AGENT ROUTE: from its files, and from the log of deleted values.
saved_values() {
	local file

	{
		for file in "$1.db-saved-$2"-*.sqlite "$1-$2.db-saved"-*.sqlite; do
			[ ! -e "$file" ] || sqlite3 -separator ' ' "$file" 'SELECT key, value FROM kv'
		done
		for file in "$1.db-deleted.sqlite" "$1-$2.db-deleted.sqlite"; do
			[ ! -e "$file" ] || sqlite3 -separator ' ' "$file" "SELECT key, value FROM value
				WHERE route IN (SELECT id FROM route WHERE name IN ('$2', 'sync'))"
		done
	} | sort
}

expect_untouched() {
	local agent route

	etcd_listing t >target.keys
	for agent in "${AGENTS[@]}" scheduled; do
		for route in "${HOLDING[@]}"; do
			equal "values that $agent/$route has replaced" "" "$(gone_values "$agent" "$route")"
		done
	done
}

expect_nothing_lost() {
	local agent route

	for agent in "${AGENTS[@]}" scheduled; do
		for route in "$@"; do
			equal "values that $agent/$route has lost" "" \
				"$(comm -23 <(gone_values "$agent" "$route") <(saved_values "$agent" "$route"))"
		done
	done
}

# release_doubt AGENT ROUTE: fails if a new count has changed the ID in between.
release_doubt() {
	at_agent "$1" ctl release "$2" --hold "$(at_agent "$1" status "$2" --json | jq -r '.routes[0].hold')"
}

note "the mirrors have newer values than the snapshot"
"${KIND}_start" s1
etcd_start t
ADDRESS=$(first_address)
write_source in_each_tree setting 40 old
write_source numbered orders/setting 40 old
write_source one_beat
save_snapshot
for agent in "${AGENTS[@]}"; do
	configure_for_restore "$agent" >"$agent.yaml"
done
launch_agents "${AGENTS[@]}"
catch_up "${ROUTES[@]}"
write_source in_each_tree setting 10 newer
write_source in_each_tree order 10 newer
write_source numbered orders/order 10 newer
write_source long_beat
catch_up "${ROUTES[@]}"
wait_for_all_routes
cp target.keys before.keys
equal "newer values in a copy" 20 "$(subtree before.keys stopped/quiet-hold | grep -c newer)"

note "the source is restored, and its index overtakes the old one"
steer_paused_agent pause
end_agents stopped replaced
rm replaced.db*
proc_freeze frozen
restore_snapshot s1
# In etcd, one of these writes has the very revision and value that the ledgers know.
write_source printf 'put /app/one/heartbeat alive\n%.0s' {1..400}
write_source long_beat
start_applications
proc_thaw frozen
steer_paused_agent resume
launch_agents stopped replaced

note "rollback: hold waits"
await 60 all_are_in_doubt
check "the log" grep -E "$DOUBT_LOGGED" running.log
for route in "${HOLDING[@]}"; do
	refuse "sync of $route" 1 scheduled_sync "$route" hold
	check "its doubt" routes_all "scheduled-$route" '.doubt.cause == "rollback"'
done
expect_untouched

note "rollback: follow saves the newer values, and copies the source"
stop_applications
catch_up "${FOLLOWING[@]}"
expect_nothing_lost "${FOLLOWING[@]}"

note "the doubt outlasts the keys that proved it"
end_agents stopped replaced
rm replaced.db*
write_source in_each_tree setting 40 default
launch_agents stopped replaced
for route in "${HOLDING[@]}"; do
	refuse "sync of $route" 1 scheduled_sync "$route" hold
done
for agent in stopped replaced; do
	await 60 routes_all "$agent" '(.name | endswith("-follow")) or .doubt.overwrites >= 40'
done
await 60 all_are_in_doubt
expect_untouched

note "a release saves the newer values, too"
for route in "${HOLDING[@]}"; do
	check "sync of $route" scheduled_sync "$route" follow
	for agent in "${AGENTS[@]}"; do
		await 30 release_doubt "$agent" "$route"
	done
done
catch_up "${HOLDING[@]}"
expect_nothing_lost "${HOLDING[@]}"

note "all routes follow again, and none compares in a loop"
write_source long_beat
catch_up "${ROUTES[@]}"
wait_for_all_routes
for agent in "${AGENTS[@]}"; do
	equal "$agent: routes with many comparisons" "" "$(routes_where "$agent" '.counters.reconciles > 5')"
done
end_agents "${AGENTS[@]}"
echo PASS
