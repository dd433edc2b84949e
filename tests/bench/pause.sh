# shellcheck shell=bash
# pause.sh: part `pause` of run.sh: the writers' outage in the migration guide's
# cutover, beside the time of the whole command.

PAUSE_KEYS=${PAUSE_KEYS:-100000 500000}

# pause_time KEYS: adds the seconds of one cutover to the two lists.
pause_time() {
	local began=$EPOCHREALTIME ended

	check "cutover" "$KVMIRROR" cutover app -c "$T/pause.yaml" --freeze "date +%s.%N >'$T/frozen'"
	ended=$EPOCHREALTIME
	printf '%s\n' "$(calc "$ended - $(<"$T/frozen")")" >>"$T/pause-outage-$1.n"
	printf '%s\n' "$(calc "$ended - $began")" >>"$T/pause-whole-$1.n"
}

# pause_tree KEYS SOURCE TARGET
pause_tree() {
	local outage whole

	measure pause-fill rate fill "$2" --keys "$1" --size 100 --fan 1000 --ops 1000
	cat >"$T/pause.yaml" <<-END
		state: $T/pause-$1.db
		routes:
		  - {name: app, source: "$2", target: "$3", rollback: hold, leases: skip}
	END
	agent_start "pause-$1" run -c "$T/pause.yaml"
	for _ in 1 2 3; do
		check "the route catches up" "$KVMIRROR" wait app -c "$T/pause.yaml"
		pause_time "$1"
		check "back" "$KVMIRROR" cutover app -c "$T/pause.yaml" --back
	done
	proc_stop "pause-$1" || fail "kvmirror ended with $?"
	outage=$(median "$T/pause-outage-$1.n") whole=$(median "$T/pause-whole-$1.n")
	# 7 s are fixed waits. The last comparison must not be slower than the first.
	row "outage with $1 znodes, and whole cutover, s" "$outage" "$whole" \
		"$(calc "($outage - 7) / ($whole - $outage)")" '<= 1' "$outage - 7 <= $whole - $outage"
}

part_pause() {
	local keys source

	far_server zk pause-zk
	source=zk://127.0.0.1:$PORT
	far_server etcd pause-etcd
	for keys in $PAUSE_KEYS; do
		pause_tree "$keys" "$source/k$keys" "etcd://127.0.0.1:$PORT/k$keys"
	done
	proc_stop pause-zk
	proc_stop pause-etcd
}
