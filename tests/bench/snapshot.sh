# shellcheck shell=bash
# snapshot.sh: the part `snapshot` of run.sh. It copies one of SNAPSHOT_TREES prefixes
# from an etcd snapshot to an etcd: directly, and through a scratch server.

SNAPSHOT_MIB=${SNAPSHOT_MIB:-1024}
SNAPSHOT_TREES=${SNAPSHOT_TREES:-10}
SNAPSHOT_VALUE=${SNAPSHOT_VALUE:-700}
SNAPSHOT_QUOTA=--quota-backend-bytes=20000000000

snapshot_make() {
	local round=0 tree

	etcd_start snapshot-source "$SNAPSHOT_QUOTA"
	until (($(stat -c %s "$T/data-snapshot-source/member/snap/db") >> 20 > SNAPSHOT_MIB + 16)); do
		for ((tree = 0; tree < SNAPSHOT_TREES; tree++)); do
			"$KVBENCH" fill "$(etcd_uri snapshot-source "/tree$tree/$round")" --window 4 \
				--keys $((50000 / SNAPSHOT_TREES)) --size "$SNAPSHOT_VALUE" >/dev/null ||
				fail "cannot fill the source"
		done
		round=$((round + 1))
	done
	check "save" ectl snapshot-source snapshot save "$T/snapshot.db" --command-timeout 10m
	proc_kill snapshot-source
	SNAPSHOT_KEYS=$((round * (50000 / SNAPSHOT_TREES)))
}

# snapshot_through_server TARGET
snapshot_through_server() {
	local began=$EPOCHREALTIME

	etcd_restore snapshot-source "$T/snapshot.db"
	etcd_restart snapshot-source
	check "copy" "$KVMIRROR" sync --stateless "$(etcd_uri snapshot-source /tree0)" "$1"
	calc "$EPOCHREALTIME - $began" >>"$T/snapshot-server.n"
	proc_kill snapshot-source
}

part_snapshot() {
	local round peak

	snapshot_make
	etcd_start snapshot-target --fsync "$SNAPSHOT_QUOTA"
	for ((round = 0; round < ROUNDS; round++)); do
		rm -rf "$T/data-snapshot-source"
		XDG_STATE_HOME=$T grow_time snapshot sync --quiet "file:$T/snapshot.db?prefix=/tree0" \
			"$(etcd_uri snapshot-target "/direct$round")"
		XDG_STATE_HOME=$T snapshot_through_server "$(etcd_uri snapshot-target "/server$round")"
	done
	row "a snapshot, MiB" "$(($(stat -c %s "$T/snapshot.db") >> 20))" '' '' '' ''
	zk_ratio "  $SNAPSHOT_KEYS of its keys, s (peer: a server)" "$(median "$T/snapshot.n")" \
		"$(median "$T/snapshot-server.n")" '<= 0.5' 'RATIO <= 0.5'
	peak=$(median "$T/snapshot-memory.n")
	row "  memory, MiB" "$peak" '' '' '<= 256' "$peak <= 256"
	proc_kill snapshot-target
	rm -rf "$T"/data-snapshot-* "$T/snapshot.db"
}
