# shellcheck shell=bash
# rounds.sh: parts `rounds` and `roundcost` of run.sh: what the comparison that
# always runs takes, from etcd to etcd. It uses the helpers of traffic.sh.

ROUND_KEYS=${ROUND_KEYS:-1000 100000 1000000}
ROUND_IDLE_SECONDS=${ROUND_IDLE_SECONDS:-120}

rounds_start_servers() {
	etcd_start rounds-source
	etcd_start rounds-target
	SOURCE=$(etcd_uri rounds-source)
	TARGET=$(etcd_uri rounds-target)
}

rounds_stop_servers() {
	etcd_stop rounds-source
	etcd_stop rounds-target
	rm -rf "$T"/data-rounds-*
}

# rounds_link NAME DELAY_MS: sets FROM and TO. Only the target is distant.
rounds_link() {
	line_start "$1-from" "${ETCD_PORTS['rounds-source']%% *}"
	line_start "$1-to" "${ETCD_PORTS['rounds-target']%% *}" "$2"
	FROM=etcd://127.0.0.1:${LINE_PORT[$1-from]}
	TO=etcd://127.0.0.1:${LINE_PORT[$1-to]}
}

rounds_bytes() { echo $(($(traffic_bytes "$1-from") + $(traffic_bytes "$1-to"))); }

# last_round NAME MEMBER
last_round() { grep '"verified"' "$T/$1.log" | tail -n 1 | jq ".$2"; }

# The first key is lost, so that `wait` calls for a round that reads no values.
rounds_of_tree() {
	local name=rounds-$1 before interval first rounds

	measure rounds-fill rate fill "$SOURCE/k$1" --keys "$1" --fan 1000 --ops 128
	rounds_link "$name" 0
	agent_start "$name" sync "$FROM/k$1" "$TO/k$1" --follow --state "$T/state-$name"
	check "the first copy" "$KVMIRROR" wait --state "$T/state-$name" --timeout 600
	check "log" "$KVMIRROR" ctl log-level debug --state "$T/state-$name"
	first=$(ectl rounds-target get --prefix "/k$1/" --limit 1 --keys-only)
	check "the loss" ectl rounds-target del "$first"
	before=$(rounds_bytes "$name")
	check "the repair" "$KVMIRROR" wait --state "$T/state-$name" --timeout 600
	interval=$(last_round "$name" interval_s)
	row "$1 keys, seconds between rounds" "$interval" '' '' '' ''
	row "  a round at full speed, ms" "$(last_round "$name" took_ms)" '' '' '' ''
	# A second quick check during the round calls for another one.
	rounds=$(grep -c '"verified"' "$T/$name.log")
	before=$(calc "($(rounds_bytes "$name") - $before) / $rounds / $interval / 1000")
	row "  kB/s" "$before" '' '' '<= 10' "$before <= 10"
	proc_stop "$name" || fail "kvmirror ended with $?"
}

part_rounds() {
	local keys

	rounds_start_servers
	for keys in $ROUND_KEYS; do
		rounds_of_tree "$keys"
	done
	rounds_stop_servers
}

# ---- beside another version --------------------------------------------------

# rounds_start_agent NAME PROGRAM ROUTES DELAY_MS
rounds_start_agent() {
	local i

	rounds_link "$1" "$4"
	printf 'state: %s\nroutes:\n' "$T/state-$1" >"$T/$1.yaml"
	for ((i = 0; i < $3; i++)); do
		printf -- '- {name: r%s, source: "%s", target: "%s"}\n' \
			"$i" "$FROM/$1-$i" "$TO/$1-$i" >>"$T/$1.yaml"
		"$KVBENCH" fill "$SOURCE/$1-$i" --keys 1000 --ops 128 >/dev/null ||
			fail "cannot fill $1-$i"
	done
	proc_start "$1" "$2" run -c "$T/$1.yaml"
	for ((i = 0; i < $3; i++)); do
		check "the first copy" "$2" wait "r$i" -c "$T/$1.yaml" --timeout 600
	done
}

rounds_lag() {
	local ours theirs

	measure rounds-lag n lag "$SOURCE" "$TARGET" "/$1-0" "/${1}b-0" --keys 200
	ours=$(field a_p50 "$LINE") theirs=$(field b_p50 "$LINE")
	row "  lag, us, p50" "$ours" "$theirs" "$(calc "$ours / $theirs")" '<= 1.5' "$ours <= 1.5 * $theirs"
}

# The agents run side by side. Each route has 1,000 keys. Their names are short,
# because kvbench takes directories of up to 8 bytes.
part_roundcost() {
	local name names=() titles=() routes delay i
	local -A bytes cpu

	[ -n "$BASELINE" ] || fail "roundcost needs BASELINE"
	rounds_start_servers
	for routes in 1 200; do
		for delay in 0 50; do
			name=a${#titles[@]}
			rounds_start_agent "$name" "$KVMIRROR" "$routes" "$delay"
			rounds_start_agent "${name}b" "$BASELINE" "$routes" "$delay"
			names+=("$name" "${name}b")
			titles+=("routes: $routes, at $((2 * delay)) ms")
		done
	done
	for name in "${names[@]}"; do
		bytes[$name]=$(rounds_bytes "$name") cpu[$name]=$(ticks "$name")
	done
	sleep "$ROUND_IDLE_SECONDS"
	for name in "${names[@]}"; do
		bytes[$name]=$(calc "($(rounds_bytes "$name") - ${bytes[$name]}) / $ROUND_IDLE_SECONDS / 1000")
		cpu[$name]=$(calc "($(ticks "$name") - ${cpu[$name]}) / $ROUND_IDLE_SECONDS")
	done
	for i in "${!titles[@]}"; do
		row "${titles[i]}, idle, kB/s" "${bytes[a$i]}" "${bytes[a${i}b]}" '' '' ''
		row "  % of a CPU" "${cpu[a$i]}" "${cpu[a${i}b]}" '' '' ''
		rounds_lag "a$i"
	done
	for name in "${names[@]}"; do
		proc_stop "$name" || fail "kvmirror ended with $?"
	done
	rounds_stop_servers
}
