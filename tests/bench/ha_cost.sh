# shellcheck shell=bash
# ha_cost.sh: the part `hacost` of run.sh: what `ha` adds to the history of an etcd that
# never compacts. Two agents mirror one source at the same time, one of them with `ha`.
# Slower rates are simulated, in tests/simulation/stories/test_ha_cost.c.

# cost_call SERVER PATH JSON
cost_call() { curl -fsS "http://$(etcd_endpoints "$1")/v3/$2" -d "$3"; }

# cost_of SERVER: its revision and the bytes of its database.
cost_of() { cost_call "$1" maintenance/status '{}' | jq -r '"\(.header.revision) \(.dbSizeInUse)"'; }

# cost_change NUMBER ROUTES: puts 100 bytes at one of 200 keys of each route.
cost_change() {
	jq -nc --argjson n "$1" --argjson routes "$2" '{success: [range($routes) | {requestPut: {
		key: ("/r\(.)/k\(100 + $n % 200)" | @base64), value: (("0" * 100 + "\($n)")[-100:] | @base64)}}]}' |
		cost_call cost-source kv/txn @- >/dev/null
}

# Waits until both targets have all changes, and etcd has counted them.
cost_settle() {
	local side

	for side in plain ha; do
		check "wait" "$KVMIRROR" wait r0 -c "$T/cost-$side.yaml"
	done
	sleep 3
}

# cost_rows WHAT CHANGES ROUTES PAUSE MOST_BYTES
cost_rows() {
	local i side revision bytes
	local -A revisions sizes

	for side in plain ha; do
		read -r "revisions[$side]" "sizes[$side]" < <(cost_of "cost-$side")
	done
	for ((i = 0; i < $2; i++)); do
		cost_change "$((++COST_CHANGES))" "$3" || fail "a change of the source"
		sleep "$4"
	done
	cost_settle
	for side in plain ha; do
		read -r revision bytes < <(cost_of "cost-$side")
		revisions[$side]=$((revision - revisions[$side]))
		sizes[$side]=$((bytes - sizes[$side]))
	done
	cost_row "ha, $1: revisions" "${revisions[ha]}" "${revisions[plain]}" 1.2
	cost_row "  bytes" "${sizes[ha]}" "${sizes[plain]}" "$5"
}

# cost_row WHAT WITH WITHOUT MOST
cost_row() {
	local ratio

	ratio=$(calc "$2 / $3")
	row "$1" "$2" "$3" "$ratio" "<= $4" "$ratio <= $4"
}

# cost_agent SIDE [SETTING]
cost_agent() {
	local i

	{
		printf 'state: %s\n%s\nroutes:\n' "$T/cost-$1.db" "${2:-}"
		for ((i = 0; i < 10; i++)); do
			echo "  - {name: r$i, source: '$(etcd_uri cost-source "/r$i")'," \
				"target: '$(etcd_uri "cost-$1" "/r$i")'}"
		done
	} >"$T/cost-$1.yaml"
	agent_start "cost-agent-$1" run -c "$T/cost-$1.yaml"
}

part_hacost() {
	local name before after

	need jq
	need curl
	for name in source plain ha; do etcd_start "cost-$name"; done
	for ((COST_CHANGES = 0; COST_CHANGES < 200; COST_CHANGES++)); do
		cost_change "$COST_CHANGES" 10 || fail "filling the source"
	done
	cost_agent plain
	cost_agent ha "ha: {ttl: ${HA_TTL}s}"
	cost_settle
	read -r before _ < <(cost_of cost-ha)
	sleep "$IDLE_SECONDS"
	read -r after _ < <(cost_of cost-ha)
	row "ha: revisions in $IDLE_SECONDS idle seconds" $((after - before)) '' '' '= 0' "$after == $before"
	cost_rows "10 routes, 2 changes/s each" 160 10 0.5 3
	# This includes many sweeps of notes, and a base.
	cost_rows "1 route, $HA_CHANGES changes" "$HA_CHANGES" 1 0 3.5
	for name in agent-plain agent-ha source plain ha; do proc_kill "cost-$name"; done
}
