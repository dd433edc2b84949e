# shellcheck shell=bash
# leases.sh: the part `leases` of run.sh. It copies LEASE_KEYS keys whose leases last an hour
# between two etcds with passwords: once with a lease for each key, and once with 1,000 keys on
# each, as Kubernetes has for events. The peer makes permanent copies. It is BASELINE if that
# is set.
# shellcheck source=tests/lib/shell/many_leases.bash
. "$ROOT/tests/lib/shell/many_leases.bash"

LEASE_KEYS=${LEASE_KEYS:-100000}
declare -A LEASE_FIGURES=() # "WHO WHAT" -> number

leases_protect() {
	etcd_auth "$1"
	check "the prefix's own key" ectl "$1" role grant-permission m readwrite /m
}
leases_uri() { etcd_uri "$1" "/m?user=m&password=env:PASSWORD"; }
leases_all_ticks() { echo $(($(ticks leases-agent) + $(ticks leases-to))); }

# leases_follow WHO SHAPE: starts the agent, and returns once it has caught up.
leases_follow() {
	local program=$KVMIRROR options=(--follow --state "$T/state-leases-$1-$2")

	[ "$1" = kvmirror ] || program=${BASELINE:-$KVMIRROR} options+=(--leases drop)
	PASSWORD=mpw proc_start leases-agent "$program" sync "$(leases_uri leases-from)" "$(leases_uri leases-to)" "${options[@]}"
	await 600 "$program" wait --state "$T/state-leases-$1-$2" --timeout 10m
}

# leases_turn WHO SHAPE
leases_turn() {
	local began before

	rm -rf "$T/data-leases-to"
	etcd_start leases-to --fsync
	leases_protect leases-to
	began=$(date +%s.%N)
	leases_follow "$@"
	LEASE_FIGURES[$1 copy]=$(calc "$(date +%s.%N) - $began")
	LEASE_FIGURES[$1 memory]=$(awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$(proc_pid leases-agent)/status")
	LEASE_FIGURES[$1 lag]=$(python3 "$ROOT/tests/bench/lease_lag.py" "$(etcd_endpoints leases-from)" "$(etcd_endpoints leases-to)" /m "$2")
	before=$(leases_all_ticks)
	sleep "$IDLE_SECONDS"
	LEASE_FIGURES[$1 idle]=$(($(leases_all_ticks) - before))
	proc_stop leases-agent || fail "kvmirror ended with $?"

	# A start renews every lease, as the agent otherwise does three times in the TTL.
	before=$(ticks leases-to)
	leases_follow "$@"
	sleep 5
	LEASE_FIGURES[$1 start]=$(($(leases_all_ticks) - before))
	proc_stop leases-agent || fail "kvmirror ended with $?"
	proc_kill leases-to
}

# leases_row TITLE WHAT
leases_row() {
	local ours=${LEASE_FIGURES[kvmirror $2]} theirs=${LEASE_FIGURES[peer $2]}

	row "$1" "$ours" "$theirs" "$(calc "$ours / ($theirs + 0.001)")" '' ''
}

part_leases() {
	local shape who

	need python3 sqlite3
	need_disk
	for shape in 1 1000; do
		rm -rf "$T/data-leases-from"
		etcd_start leases-from --fsync
		(cd "$T" && check "the keys" fill_with_leases "$KVMIRROR" "$(etcd_endpoints leases-from)" /m "$LEASE_KEYS" $shape 3600) || exit
		leases_protect leases-from
		for who in kvmirror peer; do
			leases_turn $who $shape
		done
		proc_kill leases-from
		leases_row "$shape on a lease: first copy, s (peer: no leases)" copy
		leases_row "  peak memory, MiB" memory
		leases_row "  lag of a leased put, ms" lag
		leases_row "  ticks of agent and target in $IDLE_SECONDS idle s" idle
		leases_row "  their ticks for a start, which renews all" start
	done
}
