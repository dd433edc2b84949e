# shellcheck shell=bash
# team.sh: the part `team` of run.sh. TEAM_ROUTES routes between two etcds run on
# one, two and four agents. Every route gets a change in each round of the load.

TEAM_ROUNDS=${TEAM_ROUNDS:-30} # one a second

# team_agent NAME [PRIORITY]
team_agent() {
	local i

	{
		printf 'state: %s\nha: {ttl: %ss, priority: %s}\nroutes:\n' \
			"$T/state-$1" "$HA_TTL" "${2:-0}"
		for ((i = 0; i < TEAM_ROUTES; i++)); do
			printf '  - {name: r%d, source: "%s/d%04d", target: "%s/d%04d"}\n' \
				"$i" "$SOURCE" "$i" "$TARGET" "$i"
		done
	} >"$T/$1.yaml"
	agent_start "$1" run -c "$T/$1.yaml" --log-level info
}

team_metric() {
	curl -sf --unix-socket "$(cat "$T/state-$1-admin")" http://localhost/metrics |
		grep -c "^kvmirror_route_phase{.*phase=\"$2\"} 1"
}

# team_is_even AGENT...: all routes follow, and no agent has more than 1.2 shares.
team_is_even() {
	local agent n all=0

	sleep 1
	for agent in "$@"; do
		n=$(team_metric "$agent" following)
		((5 * n * $# <= 6 * TEAM_ROUTES)) || return 1
		all=$((all + n))
	done
	((all == TEAM_ROUTES))
}
team_stands_by() { (($(team_metric "$1" standby) == TEAM_ROUTES)) || { sleep 1 && false; }; }

# team_change N: rewrites the key of each route with a value of another size.
team_change() {
	"$KVBENCH" fill "$SOURCE" --keys "$TEAM_ROUTES" --fan 1 --ops 20 \
		--size $((100 + $1)) >/dev/null || fail "kvbench fill"
}

# team_load AGENT...: sets TEAM_MS and TEAM_KIB to the highest of these agents.
team_load() {
	local agent round ms kib
	local -A before

	for agent in "$@"; do
		before[$agent]=$(ticks "$agent")
	done
	for ((round = 0; round < TEAM_ROUNDS; round++)); do
		team_change "$round"
		sleep 1
	done
	TEAM_MS=0 TEAM_KIB=0
	for agent in "$@"; do
		ms=$((($(ticks "$agent") - before[$agent]) * 1000 / $(getconf CLK_TCK)))
		kib=$(awk '/^VmRSS/ { print $2 }' "/proc/$(proc_pid "$agent")/status")
		((ms < TEAM_MS)) || TEAM_MS=$ms
		((kib < TEAM_KIB)) || TEAM_KIB=$kib
	done
}

# The longest time in ms from a leader's stepping down until the next one follows.
team_longest_move() {
	cat "$T"/team-?.log | jq -s '
		def ms: (.[0:19] + "Z" | fromdate) * 1000 + (.[20:23] | tonumber);
		map(select(.msg == "stepping down" or .msg == "resume")) | group_by(.route) |
		map(sort_by(.time) | . as $l | range(1; length) |
			select($l[. - 1].msg == "stepping down") |
			($l[.].time | ms) - ($l[. - 1].time | ms)) | max'
}

# The gRPC messages that both etcds receive in a second. Leaders check their
# stores once a minute, so a shorter sample depends on when it begins.
team_requests() {
	local before after

	before=$(team_messages)
	sleep 60
	after=$(team_messages)
	echo $(((after - before) / 60))
}
team_messages() {
	curl -sf "http://${SOURCE#*://}/metrics" "http://${TARGET#*://}/metrics" |
		awk '/^grpc_server_msg_received_total/ { n += $2 } END { print n }'
}

part_team() {
	local agents=() n half_ms begin alone ms agent

	need jq curl
	two_etcds team
	team_change 99
	for n in 1 2 4; do
		begin=$(now_ms)
		while ((${#agents[@]} < n)); do
			agents+=("team-${#agents[@]}")
			team_agent "${agents[-1]}"
		done
		await 600 team_is_even "${agents[@]}"
		ms=$(($(now_ms) - begin))
		sleep "$HA_TTL"
		team_load "${agents[@]}"
		if ((n == 1)); then
			row "team of 1: busiest agent's CPU time, ms" "$TEAM_MS" '' '' '' ''
		else
			row "team of $n: the same (peer: half the team)" "$TEAM_MS" "$half_ms" \
				"$(calc "$TEAM_MS / $half_ms")" '<= 0.67' "$TEAM_MS / $half_ms <= 2 / 3"
			row "  until the routes are spread, ms" "$ms" '' '' \
				"< $((4000 * HA_TTL))" "$ms < 4000 * $HA_TTL"
		fi
		row "  the largest agent's memory, KiB" "$TEAM_KIB" '' '' '' ''
		half_ms=$TEAM_MS
	done
	ms=$(team_longest_move)
	row "  the longest planned move, ms" "$ms" '' '' '< 1000' "$ms < 1000"

	sleep "$HA_TTL"
	alone=$(team_requests)
	team_agent team-idle -1
	await 600 team_stands_by team-idle
	sleep "$HA_TTL"
	row "  an idle standby's requests a second" "$(($(team_requests) - alone))" '' '' '' ''
	for agent in team-idle "${agents[@]}"; do
		ha_stop "$agent"
	done
	stop_etcds team
}
