# shellcheck shell=bash
# group.sh: the part `group` of run.sh. It compares the cutover of many routes
# with that of one route that has all their keys, and the traffic of the idle
# routes after it with that before. With GROUP_BUSY=yes, another client writes to
# each server once a second.

GROUP_ROUTES=${GROUP_ROUTES:-64}
GROUP_PAIRS=${GROUP_PAIRS:-etcd:etcd zk:etcd consul:consul}
GROUP_QUIET=${GROUP_QUIET:-500ms}
GROUP_SECONDS=${GROUP_SECONDS:-120}
declare -A GROUP_URI GROUP_DIRECT

# group_server SIDE KIND: a server behind a link that counts bytes.
group_server() {
	far_server "$2" "$GROUP-$1"
	line_start "$GROUP-$1-link" "$PORT"
	GROUP_DIRECT[$1]=$2://127.0.0.1:$PORT
	GROUP_URI[$1]=$2://127.0.0.1:${LINE_PORT[$GROUP-$1-link]}
	[ "${GROUP_BUSY:-}" = yes ] || return 0
	# shellcheck disable=SC2016
	proc_start "$GROUP-$1-writer" bash -c \
		'while sleep 1; do "$0" store put "$1/other" /beat "$SECONDS"; done' \
		"$KVMIRROR" "${GROUP_DIRECT[$1]}"
}

group_bytes() {
	echo $(($(traffic_bytes "$GROUP-old-link") + $(traffic_bytes "$GROUP-new-link")))
}

# group_route NAME PATH
group_route() {
	printf '  - {name: %s, source: "%s", target: "%s", meta_prefix: /%s-meta}\n' \
		"$1" "${GROUP_URI[old]}$2" "${GROUP_URI[new]}$2" "$SITE"
}

# group_begin ROUTES: starts an agent, and sets SITE to its name.
group_begin() {
	local i

	SITE=$GROUP-$1
	seq -f 'r%g/key=1' "$GROUP_ROUTES" >"$T/keys.properties"
	check "the keys" "$KVMIRROR" sync "file:$T/keys.properties" "${GROUP_DIRECT[old]}/$SITE" \
		--state "$T/$SITE-fill.state"
	{
		printf '%s\nroutes:\n' "${GROUP_SETTINGS:-}"
		if [ "$1" = 1 ]; then
			group_route r1 "/$SITE"
		else
			for ((i = 1; i <= $1; i++)); do group_route "r$i" "/$SITE/r$i"; done
		fi
	} >"$T/$SITE.yaml"
	agent_start "$SITE" run -c "$T/$SITE.yaml" --state "$T/$SITE.state" --log-level info
	await 120 site_is_copied "$SITE" "$1"
}

# group_cut_over ROUTES: sets GROUP_BYTES, and the times from --freeze until the last
# route has switched (GROUP_SWITCH_MS) and until the command ends (GROUP_MS).
group_cut_over() {
	local before

	before=$(group_bytes)
	# shellcheck disable=SC2046
	check "the cutover" "$KVMIRROR" cutover $(seq -f r%g "$1") --quiet "$GROUP_QUIET" \
		--freeze "date +%s%3N >'$T/frozen'" -c "$T/$SITE.yaml" --state "$T/$SITE.state"
	GROUP_MS=$(($(date +%s%3N) - $(<"$T/frozen")))
	GROUP_BYTES=$(($(group_bytes) - before))
	GROUP_SWITCH_MS=$(grep -o 'writers_stood_ms":[0-9]*' "$T/$SITE.log" | cut -d: -f2 | sort -n | tail -n 1)
}

# Prints bytes a second.
group_idle() {
	local before

	sleep 5 # leaves out the checks that follow a start
	before=$(group_bytes)
	sleep "$GROUP_SECONDS"
	echo $((($(group_bytes) - before) / GROUP_SECONDS))
}

# group_row TEXT VALUE PEER LIMIT
group_row() {
	row "${GROUP#group-}: $1" "$2" "$3" "$(calc "$2 / $3")" "<= $4" "$2 <= $4 * $3"
}

group_compare() {
	local few=$((GROUP_ROUTES / 4)) one_ms one_switch_ms few_bytes idle_before

	group_begin 1
	group_cut_over 1
	one_ms=$GROUP_MS one_switch_ms=$GROUP_SWITCH_MS
	proc_kill "$SITE"

	group_begin "$few"
	group_cut_over "$few"
	few_bytes=$GROUP_BYTES
	proc_kill "$SITE"

	group_begin "$GROUP_ROUTES"
	idle_before=$(group_idle)
	group_cut_over "$GROUP_ROUTES"
	group_row "pause, ms (peer: 1 route)" "$GROUP_MS" "$one_ms" 2
	row "  until the switch, ms" "$GROUP_SWITCH_MS" "$one_switch_ms" \
		"$(calc "$GROUP_SWITCH_MS / $one_switch_ms")" '' ''
	group_row "bytes (peer: $few routes)" "$GROUP_BYTES" "$few_bytes" 6
	group_row "idle bytes/s (peer: before)" "$(group_idle)" "$idle_before" 2
	proc_kill "$SITE"
}

part_group() {
	local pair name

	for pair in $GROUP_PAIRS; do
		GROUP=group-${pair/:/-}
		group_server old "${pair%:*}"
		group_server new "${pair#*:}"
		group_compare
		for name in "$GROUP"-{old,new}{-writer,-link,}; do
			! proc_alive "$name" || proc_kill "$name"
		done
	done
}
