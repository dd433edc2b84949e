# shellcheck shell=bash
# turns.sh: the part `turns` of run.sh: peak memory while many routes of 8 MB
# all compare their stores, and how long a cutover of them stops the writers.

TURNS_ROUTES=${TURNS_ROUTES:-64}
TURNS_PAIRS=${TURNS_PAIRS:-etcd:etcd zk:consul}
TURNS_SIZE=${TURNS_SIZE:-4000}
TURNS_LIMIT=256
declare -A TURNS_URI

# turns_server SIDE KIND
turns_server() {
	ETCD_QUOTA_BACKEND_BYTES=8000000000 far_server "$2" "$TURNS-$1"
	TURNS_URI[$1]=$2://127.0.0.1:$PORT
}

# turns_conf SETTINGS
turns_conf() {
	local name

	printf 'state: %s\nroutes:\n' "$T/$TURNS.state"
	for name in "${TURNS_NAMES[@]}"; do
		printf '  - {name: %s, source: "%s", target: "%s"%s}\n' "$name" \
			"${TURNS_URI[old]}/$name" "${TURNS_URI[new]}/$name" "$1"
	done
} >"$T/turns.yaml"

# turns_fill SIZE: writes all keys of the old store.
turns_fill() {
	local name

	for name in "${TURNS_NAMES[@]}"; do
		check "the keys" "$KVBENCH" fill "${TURNS_URI[old]}/$name" --size "$1" --window 2 \
			--keys $((8000000 / TURNS_SIZE)) --ops $((1 + 200000 / (TURNS_SIZE + 4000)))
	done
}

turns_restart() {
	proc_kill turns
	agent_start turns run -c "$T/turns.yaml" --log-level info
}

turns_command() {
	check "$1" "$KVMIRROR" "$@" -c "$T/turns.yaml"
}

turns_are_verified() {
	[ "$(grep -c '"verified"' "$T/turns.log")" -ge "$TURNS_ROUTES" ]
}

turns_old_stores_are_checked() {
	[ "$("$KVMIRROR" status --json -c "$T/turns.yaml" | grep -o '"unchecked":null' | wc -l)" -ge "$TURNS_ROUTES" ]
}

# turns_row TEXT: sets TURNS_PEAK to the agent's peak since the previous row.
turns_row() {
	local proc

	proc=/proc/$(proc_pid turns)
	TURNS_PEAK=$(awk '/^VmHWM/ { print int($2 / 1024) }' "$proc/status")
	echo 5 >"$proc/clear_refs"
	row "${TURNS#turns-}, MiB: $1" "$TURNS_PEAK" '' '' "<= $TURNS_LIMIT" "$TURNS_PEAK <= $TURNS_LIMIT"
}

# turns_ratio TEXT VALUE PEER [LIMIT]
turns_ratio() {
	row "  $1 (peer: dry run)" "$2" "$3" "$(calc "$2 / $3")" "${4:+<= $4}" "${4:+$2 <= $4 * $3}"
}

# turns_cut_over [--back]: a dry run, and then the cutover.
turns_cut_over() {
	local began_ms dry_ms dry_peak

	began_ms=$(date +%s%3N)
	turns_command cutover "${TURNS_NAMES[@]}" "$@" --dry-run
	dry_ms=$(($(date +%s%3N) - began_ms))
	turns_row "cutover${1:+ $1} --dry-run"
	dry_peak=$TURNS_PEAK

	turns_command cutover "${TURNS_NAMES[@]}" "$@" --quiet 500ms --freeze "date +%s%3N >'$T/frozen'"
	turns_row "cutover${1:+ $1}"
	turns_ratio MiB "$TURNS_PEAK" "$dry_peak" 2
	turns_ratio "pause, ms" $(($(date +%s%3N) - $(<"$T/frozen"))) "$dry_ms"
}

turns_measure() {
	turns_fill "$TURNS_SIZE"
	turns_conf ''
	agent_start turns run -c "$T/turns.yaml" --log-level info
	await 600 site_is_copied turns "$TURNS_ROUTES"
	turns_row "first copy"

	turns_conf ', verify: 24h'
	turns_command ctl reload
	await 600 turns_are_verified
	turns_row verify

	turns_conf ''
	turns_command ctl reload
	turns_command failover "${TURNS_NAMES[@]}" --force
	turns_row failover

	turns_restart
	turns_fill $((TURNS_SIZE + 1)) # the rejoin has to save and replace every key
	turns_command failover "${TURNS_NAMES[@]}" --rejoin
	await 600 turns_old_stores_are_checked
	turns_row rejoin

	turns_restart
	await 600 turns_old_stores_are_checked
	turns_row "restart after a switch"

	turns_cut_over --back
	turns_cut_over
}

part_turns() {
	local pair name

	mapfile -t TURNS_NAMES < <(seq -f r%g "$TURNS_ROUTES")
	for pair in $TURNS_PAIRS; do
		TURNS=turns-${pair/:/-}
		turns_server old "${pair%:*}"
		turns_server new "${pair#*:}"
		turns_measure
		for name in turns "$TURNS"-{old,new}; do proc_kill "$name"; done
		rm "$T/turns.log"
	done
}
