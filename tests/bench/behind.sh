# shellcheck shell=bash
# behind.sh: the part `behind` of run.sh: peak memory while many routes, each 10 MB
# behind, catch up with an etcd. One more route is quiet, and gets single changes.
#
#   stopped  the agent did not run while the keys were written
#   silent   it ran, but the target was frozen
#   down     it ran, but the target did not
#   first    it has never run

BEHIND_ROUTES=${BEHIND_ROUTES:-200}
BEHIND_KINDS=${BEHIND_KINDS:-etcd zk consul sqlite}
BEHIND_CAUSES=${BEHIND_CAUSES:-stopped silent}
BEHIND_SIZES=${BEHIND_SIZES:-10000}
BEHIND_BYTES=${BEHIND_BYTES:-10000000}
BEHIND_OUTAGE=20
BEHIND_QUOTA=--quota-backend-bytes=8000000000

behind_open() {
	if [ "$1" = etcd ]; then
		etcd_start behind-source "$BEHIND_QUOTA"
		STORE=$(etcd_uri behind-source /k)
	else
		grow_open "$1" behind-source
	fi
	etcd_start behind-target "$BEHIND_QUOTA"
	SOURCE=$STORE TARGET=$(etcd_uri behind-target /k)
}

# behind_source NAME: the sources are nested, so that keys in the innermost one are in
# all of them, although no two routes share a watch. With 2 GB of separate trees, etcd
# 3.4 would read all of it again for each watch that is behind, and stop answering.
behind_source() {
	local path

	if [ "$1" = quiet ]; then
		echo "$SOURCE/quiet"
	else
		printf -v path '%*s' "$1" ''
		echo "$SOURCE${path// //a}"
	fi
}

behind_conf() {
	local name

	printf 'state: %s\nroutes:\n' "$T/data-behind-state"
	for name in $(seq "$BEHIND_ROUTES") quiet; do
		printf '  - {name: r%s, source: "%s", target: "%s"}\n' \
			"$name" "$(behind_source "$name")" "$TARGET/$name"
	done
} >"$T/behind.yaml"

# behind_fill KEYS SIZE TREE...
behind_fill() {
	local name

	for name in "${@:3}"; do
		"$KVBENCH" fill "$(behind_source "$name")" --keys "$1" --size "$2" --window 2 \
			--ops $((300000 / ($2 + 500))) >/dev/null || fail "cannot fill $name"
	done
}

behind_wait() {
	local name

	for name in "$@"; do
		"$KVMIRROR" wait "r$name" -c "$T/behind.yaml" >"$T/wait.log" 2>&1 ||
			fail "route $name did not catch up"
	done
}

# `wait` would also wait for the watch to be confirmed, which a slow server is spared
# for up to 30 s (store/watch/silence.c).
behind_quiet_has() {
	[ "$("$KVMIRROR" store tree --json "$TARGET/quiet" | jq '.value | length')" = $((($1 + 2) / 3 * 4)) ]
}

# behind_run KIND CAUSE SIZE
behind_run() {
	local all began quiet peak

	mapfile -t all < <(seq "$BEHIND_ROUTES")
	behind_open "$1"
	behind_conf
	behind_fill 1 10 "$BEHIND_ROUTES" quiet
	if [ "$2" != first ]; then
		agent_start behind run -c "$T/behind.yaml"
		behind_wait "${all[@]}" quiet
	fi
	case $2 in
	stopped) proc_stop behind ;;
	silent) etcd_freeze behind-target ;;
	down) proc_kill behind-target ;;
	esac
	behind_fill $((BEHIND_BYTES / $3)) "$3" "$BEHIND_ROUTES"
	! proc_alive behind || sleep "$BEHIND_OUTAGE"
	case $2 in
	silent) etcd_thaw behind-target ;;
	down) etcd_restart behind-target ;;
	*) agent_start behind run -c "$T/behind.yaml" ;;
	esac
	began=$EPOCHREALTIME
	behind_wait quiet
	quiet=$EPOCHREALTIME
	behind_fill 1 20 quiet
	await 60 behind_quiet_has 20
	quiet=$(calc "$EPOCHREALTIME - $quiet")
	behind_wait "${all[@]}"
	peak=$(awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$(proc_pid behind)/status")
	row "$BEHIND_ROUTES routes, $1, $2, $3 B: MiB" "$peak" '' '' '<= 256' "$peak <= 256"
	row "  a quiet route's change, s (peer: all)" "$quiet" \
		"$(calc "$EPOCHREALTIME - $began")" '' '' ''
	proc_stop behind || fail "kvmirror ended with $?"
	proc_kill behind-source
	proc_kill behind-target
	rm -rf "$T"/data-behind-*
}

part_behind() {
	local kind cause size

	for kind in $BEHIND_KINDS; do
		for cause in $BEHIND_CAUSES; do
			for size in $BEHIND_SIZES; do
				behind_run "$kind" "$cause" "$size"
			done
		done
	done
}
