# shellcheck shell=bash
# dir.sh: the part `dir` of run.sh. The other end is an SQLite file. The files
# have 100 bytes, and are in folders of 1,000.

# dir_sync NAME SOURCE TARGET: notes kvmirror's time, processor time and memory.
dir_sync() {
	grow_time "$1" sync --quiet "$2" "$3" --state "$T/dir/state-${3%%:*}"
}

# dir_delay NAME: notes the milliseconds from an edit until it is at the target.
dir_delay() {
	local begin round

	: >"$T/dir-agent.log"
	agent_start dir-agent sync --follow "dir:$T/dir/in" "sqlite:$T/dir/copy" \
		--state "$T/dir/state-sqlite" --log-level info
	await 120 grep -q '"reconciled"' "$T/dir-agent.log"
	for ((round = 0; round < 2 * ROUNDS + 1; round++)); do
		begin=$(now_ms)
		printf %s "$begin" >"$T/dir/in/d0/probe"
		until [ "$("$KVMIRROR" store get "sqlite:$T/dir/copy" /d0/probe 2>/dev/null)" = "$begin" ]; do
			(($(now_ms) - begin < 60000)) || fail "the change has not arrived"
			sleep 0.02
		done
		echo $(($(now_ms) - begin)) >>"$T/$1.n"
	done
	proc_stop dir-agent || fail "kvmirror ended with $?"
}

part_dir() {
	local n first='' before='' d what now was ratio

	for n in ${DIR_FILES:-1000 10000 100000}; do
		for ((d = 0; d < n / 1000; d++)); do
			mkdir -p "$T/dir/in/d$d"
			head -c 100000 /dev/urandom | split -b 100 -d -a 3 - "$T/dir/in/d$d/key-"
		done
		dir_sync "dir$n-source" "dir:$T/dir/in" "sqlite:$T/dir/copy"
		dir_sync "dir$n-unchanged" "dir:$T/dir/in" "sqlite:$T/dir/copy"
		dir_sync "dir$n-target" "sqlite:$T/dir/copy" "dir:$T/dir/out"
		dir_delay "dir$n-delay"
		for what in source unchanged target; do
			row "folder of $n files, $what, s" "$(median "$T/dir$n-$what.n")" '' '' '' ''
			row "  memory, MiB" "$(median "$T/dir$n-$what-memory.n")" '' '' '' ''
			[ -n "$before" ] || continue
			now=$(median "$T/dir$n-$what-cpu.n")
			was=$(median "$T/dir$before-$what-cpu.n")
			ratio=$(calc "$now / $was * $before / $n")
			row "  processor time, s; ratio for one file" "$now" "$was" "$ratio" \
				'< 1.5' "$ratio < 1.5"
		done
		ha_row "delay of a change" "dir$n-delay" 1000
		first=${first:-$n}
		now=$(median "$T/dir$n-delay.n")
		was=$(median "$T/dir$first-delay.n")
		ratio=$(calc "$now / $was")
		row "  against $first files, ms" "$now" "$was" "$ratio" '< 1.5' "$ratio < 1.5"
		rm -rf "$T/dir"
		before=$n
	done
}
