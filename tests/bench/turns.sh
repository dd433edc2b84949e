# shellcheck shell=bash
# turns.sh: the part `turns` of run.sh: peak memory while many routes of 8 MB
# between two etcds all compare their stores.

TURNS_ROUTES=${TURNS_ROUTES:-64}
TURNS_LIMIT=256

# turns_conf SETTINGS
turns_conf() {
	local name

	printf 'state: %s\nroutes:\n' "$T/turns.state"
	for name in "${TURNS_NAMES[@]}"; do
		printf '  - {name: %s, source: "%s", target: "%s"%s}\n' "$name" \
			"$(etcd_uri turns-old "/$name")" "$(etcd_uri turns-new "/$name")" "$1"
	done
} >"$T/turns.yaml"

# turns_fill SIZE: writes all keys of the old store.
turns_fill() {
	local name

	for name in "${TURNS_NAMES[@]}"; do
		check "the keys" "$KVBENCH" fill "$(etcd_uri turns-old "/$name")" --keys 2000 --size "$1" --window 2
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

# turns_row TEXT [LIMIT]: the agent's peak since the previous row.
turns_row() {
	local proc peak

	proc=/proc/$(proc_pid turns)
	peak=$(awk '/^VmHWM/ { print int($2 / 1024) }' "$proc/status")
	echo 5 >"$proc/clear_refs"
	row "$TURNS_ROUTES routes, MiB: $1" "$peak" '' '' "${2:+<= $2}" "${2:+$peak <= $2}"
}

part_turns() {
	local name

	mapfile -t TURNS_NAMES < <(seq -f r%g "$TURNS_ROUTES")
	etcd_start turns-old --quota-backend-bytes=8000000000
	etcd_start turns-new
	turns_fill 4000
	turns_conf ''
	agent_start turns run -c "$T/turns.yaml" --log-level info
	await 600 site_is_copied turns "$TURNS_ROUTES"
	turns_row "first copy" "$TURNS_LIMIT"

	turns_conf ', verify: 24h'
	turns_command ctl reload
	await 600 turns_are_verified
	turns_row verify "$TURNS_LIMIT"

	turns_conf ''
	turns_command ctl reload
	turns_command cutover "${TURNS_NAMES[@]}" --dry-run
	turns_row "cutover --dry-run" "$TURNS_LIMIT"

	turns_command failover "${TURNS_NAMES[@]}" --force
	turns_row failover

	turns_restart
	turns_fill 4001 # the rejoin has to save and replace every key
	turns_command failover "${TURNS_NAMES[@]}" --rejoin
	await 600 turns_old_stores_are_checked
	turns_row rejoin "$TURNS_LIMIT"

	turns_restart
	await 600 turns_old_stores_are_checked
	turns_row "restart after a switch" "$TURNS_LIMIT"

	turns_command cutover "${TURNS_NAMES[@]}" --back --quiet 1s
	turns_row cutover
	for name in turns turns-old turns-new; do proc_kill "$name"; done
}
