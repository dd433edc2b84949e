# shellcheck shell=bash
# inspect.sh: the part `inspect` of run.sh. Both commands send the same requests,
# so it compares their CPU time.

part_inspect() {
	local round

	zk_to_etcd inspect
	for ((round = 0; round < ROUNDS; round++)); do
		measure inspect cpu time --keys "$ZK_KEYS" -- "$KVMIRROR" inspect "$SOURCE" "$TARGET/copy"
		measure plan cpu time --keys "$ZK_KEYS" -- "$KVMIRROR" sync --dry-run --quiet \
			"$SOURCE" "$TARGET/copy" --state "$T/inspect.state"
	done
	history_row "inspect ZooKeeper, CPU s (peer: dry run)" inspect plan '<= 1.1'
	etcd_stop inspect-target
}
