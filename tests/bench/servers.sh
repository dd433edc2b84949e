# shellcheck shell=bash
# servers.sh: part `servers` of run.sh: what one route between two servers of a kind
# costs them. At each server, another client writes outside the route's tree. Its
# latency is compared with that at the same server before kvmirror starts.
# Each of the ROUNDS has new servers.

SERVERS_KINDS=${SERVERS_KINDS:-etcd zk consul}
SERVERS_KEYS=${SERVERS_KEYS:-100000}
SERVERS_SECONDS=${SERVERS_SECONDS:-10}
SERVERS_OTHER_RATE=50
SERVERS_CHANGE_RATE=100
SERVERS_MAX_WRITES=500

declare -A SERVERS_TITLE=([etcd]=etcd [zk]=ZooKeeper [consul]=Consul)
declare -A SERVERS_USUAL=() # side -> the other client's latency without kvmirror

# servers_probe_start NAME URI RATE
servers_probe_start() {
	: >"$T/$1.log"
	proc_start "$1" "$KVBENCH" probe "$2" --rate "$3"
}
servers_probe_ready() { await 30 grep -q '^ready' "$T/$1.log"; }

# servers_probe_result NAME: sets LINE. The probe must have got its SIGTERM.
servers_probe_result() {
	proc_wait "$1" || fail "kvbench probe ended with $?"
	LINE=$(tail -n 1 "$T/$1.log")
	note "$1: $LINE"
}

# servers_open KIND SIDE: starts a server that syncs to disk.
servers_open() {
	local pass

	if [ "$1" != zk ]; then
		grow_open "$1" "servers-$2"
		return
	fi
	need_zk
	# The default heap of zkServer.sh.
	ZK_JAVA=-Xmx1000m zk_start "servers-$2" tickTime=2000 forceSync=yes
	# Java is slow at first, which would flatter the ratios.
	for pass in create update; do
		measure "servers-warm-$pass" rate fill "$(zk_uri "servers-$2" /other)" \
			--keys $((SERVERS_KEYS / 20 + 1)) --ops 1 --window 16
	done
}

# servers_agent TREE [OPTION...]: starts a route to that tree of the target.
servers_agent() {
	agent_start servers-agent sync "$SOURCE/k" "$TARGET/$1" --follow \
		--state "$T/data-servers-state-$1" "${@:2}"
}
servers_agent_stop() { proc_stop servers-agent || fail "kvmirror ended with $?"; }
servers_catch_up() {
	check "the route catches up" "$KVMIRROR" wait --state "$T/data-servers-state-k"
}

# ---- the phases --------------------------------------------------------------

servers_phase_without() { sleep "$SERVERS_SECONDS"; }

# The whole copy would take minutes, so this is only its beginning.
servers_phase_limited() {
	servers_agent limited --max-writes "$SERVERS_MAX_WRITES"
	sleep "$SERVERS_SECONDS"
}

servers_phase_copy() {
	check "first copy" "$KVMIRROR" sync --quiet "$SOURCE/k" "$TARGET/k" \
		--state "$T/data-servers-state-k"
}

servers_phase_restart() {
	servers_agent k
	sleep "$SERVERS_SECONDS"
}

servers_phase_idle() { sleep "$SERVERS_SECONDS"; }

servers_phase_following() {
	servers_probe_start servers-writer "$SOURCE/k/d0000" "$SERVERS_CHANGE_RATE"
	servers_probe_ready servers-writer
	sleep "$SERVERS_SECONDS"
	proc_signal servers-writer TERM
	servers_probe_result servers-writer
}

# ---- measuring ---------------------------------------------------------------

servers_reset_peak() {
	echo 5 >"/proc/$(proc_pid "$1")/clear_refs" || fail "cannot reset the peak memory of $1"
}
servers_peak_mib() { awk '/^VmHWM:/ { print int($2 / 1024) }' "/proc/$(proc_pid "$1")/status"; }

# servers_measure KIND PHASE
servers_measure() {
	local side latency
	local -A before

	servers_probe_start servers-other-source "$SOURCE/other" "$SERVERS_OTHER_RATE"
	servers_probe_start servers-other-target "$TARGET/other" "$SERVERS_OTHER_RATE"
	for side in source target; do
		servers_probe_ready "servers-other-$side"
		servers_reset_peak "servers-$side"
		before[$side]=$(ticks "servers-$side")
	done
	"servers_phase_$2"
	for side in source target; do
		proc_signal "servers-other-$side" TERM
		calc "($(ticks "servers-$side") - ${before[$side]}) / 100" >>"$T/servers-$1-$side-$2-cpu.n"
		servers_peak_mib "servers-$side" >>"$T/servers-$1-$side-$2-memory.n"
	done
	for side in source target; do
		servers_probe_result "servers-other-$side"
		latency=$(field mean_us "$LINE")
		[ "$2" != without ] || SERVERS_USUAL[$side]=$latency
		calc "$latency / ${SERVERS_USUAL[$side]}" >>"$T/servers-$1-$side-$2-slowdown.n"
	done
}

servers_kind() {
	servers_open "$1" source
	servers_open "$1" target
	SOURCE=$("$1_uri" servers-source)
	TARGET=$("$1_uri" servers-target)
	measure servers-fill rate fill "$SOURCE/k" --keys "$SERVERS_KEYS" --fan 1000 --window 4
	sleep 2 # leaves out the work that follows the fill

	servers_measure "$1" without
	servers_measure "$1" limited
	servers_agent_stop
	servers_measure "$1" copy
	servers_agent k
	servers_catch_up
	servers_agent_stop
	servers_measure "$1" restart
	servers_catch_up
	servers_measure "$1" idle
	servers_measure "$1" following
	servers_catch_up
	servers_agent_stop

	check "the trees are equal" "$KVMIRROR" diff "$SOURCE/k" "$TARGET/k"
	proc_kill servers-source
	proc_kill servers-target
	rm -rf "$T"/data-servers-*
}

# servers_rows KIND: the medians of the rounds, and their ranges.
servers_rows() {
	local side phase what series

	for side in source target; do
		for phase in without limited copy restart idle following; do
			for what in cpu memory slowdown; do
				series=$T/servers-$1-$side-$phase-$what.n
				row "$1 $side, $phase: $what" "$(median "$series")" '' "$(range "$series")" '' ''
			done
		done
	done
}

# servers_cells PHASE: a row of the manual's table, rounded as far as runs differ.
servers_cells() {
	local kind side series

	for kind in $SERVERS_KINDS; do
		for side in source target; do
			series=$T/servers-$kind-$side-$1
			awk -v cpu="$(median "$series-cpu.n")" -v memory="$(median "$series-memory.n")" \
				-v slowdown="$(median "$series-slowdown.n")" 'BEGIN {
				printf " %g / %d / %.0f |", sprintf("%.1g", cpu),
					int(memory / 10 + 0.5) * 10, sprintf("%.1g", slowdown) }'
		done
	done
}

# The table for the manual.
servers_table() {
	local kind head='' rule=''

	for kind in $SERVERS_KINDS; do
		head+=" ${SERVERS_TITLE[$kind]} source | ${SERVERS_TITLE[$kind]} target |"
		rule+='---|---|'
	done
	cat <<-END

		| CPU seconds / MiB / slowdown |$head
		|---|$rule
		| Without kvmirror |$(servers_cells without)
		| First copy, \`max_writes: $SERVERS_MAX_WRITES\` |$(servers_cells limited)
		| Whole first copy, no limit |$(servers_cells copy)
		| Restart |$(servers_cells restart)
		| Idle |$(servers_cells idle)
		| Following $SERVERS_CHANGE_RATE changes a second |$(servers_cells following)
	END
}

part_servers() {
	local kind round

	need_disk
	for kind in $SERVERS_KINDS; do
		[ -n "${SERVERS_TITLE[$kind]:-}" ] ||
			fail "SERVERS_KINDS: '$kind' is not etcd, zk or consul"
		for ((round = 0; round < ROUNDS; round++)); do
			servers_kind "$kind"
		done
		servers_rows "$kind"
	done
	servers_table
}
