# shellcheck shell=bash
# zk_list.sh: the part `zklist` of run.sh. kvmirror writes to a list of ZooKeeper
# servers with its own client, and to a single server through libzookeeper. This
# compares the two in first copies to the same ensemble.

ZKLIST_MEMBERS=3

# All copies stay in the servers' memory, at less than 1 KB a key. A heap that
# never grows needs no full collection, which would hit one copy of a round, and
# a small young generation spreads the other collections evenly.
zklist_start() {
	local heap=$((512 + 2 * (ROUNDS + 1) * ZK_KEYS / 1000))m

	need_zk
	ZK_JAVA="-Xms$heap -Xmx$heap -Xmn64m" zk_ensemble_start zkl "$ZKLIST_MEMBERS"
	note "the leader is $(zk_leader zkl)"
}

# zklist_copy NAME SERVERS ROUND
zklist_copy() {
	sync_once "zklist-$1" "$SOURCE" "$(zk_uri "$2" "/$1$3")" "$ZK_KEYS"
	field cpu "$LINE" >>"$T/zklist-$1-cpu.n"
}

# A follower forwards each write to the leader. kvmirror picks a member of a list
# at random, so the library gets each member in turn.
zklist_round() {
	local member=zkl$(($1 % ZKLIST_MEMBERS + 1))

	if [ $(($1 % 2)) = 0 ]; then
		zklist_copy own zkl "$1"
		zklist_copy lib "$member" "$1"
	else
		zklist_copy lib "$member" "$1"
		zklist_copy own zkl "$1"
	fi
}

part_zklist() {
	local round member

	zklist_start
	sqlite_tree zklist "$ZK_KEYS"
	# Java compiles the servers' code during the first copies.
	zklist_copy warm zkl 0
	zklist_copy warm zkl 1
	for ((round = 0; round < ROUNDS; round++)); do
		zklist_round "$round"
	done
	zk_ratio "copy to a list, keys/s (peer: libzookeeper)" \
		"$(median "$T/zklist-own.n")" "$(median "$T/zklist-lib.n")" \
		'>= 0.95' 'RATIO >= 0.95'
	zk_ratio "  processor time of the client, s" \
		"$(median "$T/zklist-own-cpu.n")" "$(median "$T/zklist-lib-cpu.n")" '' ''
	for member in ${ZK_NODES[zkl]}; do
		zk_kill "$member"
		rm -rf "$T/data-$member"
	done
	rm -f "$T"/zklist-from*
}
