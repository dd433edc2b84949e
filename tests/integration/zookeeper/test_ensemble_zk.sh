#!/usr/bin/env bash
# test_ensemble_zk.sh: an ensemble of three as source and as target: its leader
# is killed and paused while the agent follows; a queue turns over while the agent
# is down; then it is rebuilt from nothing, and restored from an older state.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/stores.bash"
need_zk
need sqlite3

zk_ensemble_start z 3
STORE_KIND[z]=zk
store_start f sqlite

# await_leader: one leads, and its name is in LEADER.
some_leader() { LEADER=$(zk_leader z) && [ -n "$LEADER" ]; }
await_leader() {
	await 60 some_leader
	LEADER=$(zk_leader z)
}

# trouble FROM TO: the route's leader is killed, then another one is paused, and
# the source changes all the while.
trouble() {
	note "the leader is killed: $1 to $2"
	await_leader
	zk_kill "$LEADER"
	source_put /k1 killed
	await 60 target_is /k1 killed
	zk_restart "$LEADER"
	settled "a leader came back"
	note "the leader is paused: $1 to $2"
	await_leader
	proc_freeze "$LEADER"
	source_put /k2 paused
	source_del /k3
	await 60 target_is /k2 paused
	proc_thaw "$LEADER"
	source_put /k4 thawed
	await 60 target_is /k4 thawed
	settled "a leader woke up"
}

store_fill z /z 1 300 v
route z /z f /z
follow
trouble ZooKeeper file
follow_stop

store_fill f /f 1 300 v
route f /f z /f
follow
trouble file ZooKeeper
follow_stop

note "a queue turns over while the agent is down, whichever server it asks then"
route z /q f /q
store_fill z /q 1 50 0
follow
settled "first copy"
follow_stop
for round in 1 2 3 4; do
	{
		for ((i = 1; i <= 50; i++)); do
			echo "del /q/k$((round * 50 - 50 + i))"
			echo "put /q/k$((round * 50 + i)) $round"
		done
	} | zk_do z
	follow
	settled "round $round"
	follow_stop
done
equal "read as a whole" 1 "$(grep -c '"reconcile"' "$T/$AGENT.log")"

# restart_all_nodes COMMAND...: on every node, then started anew.
restart_all_nodes() {
	local node

	for node in ${ZK_NODES[z]}; do
		zk_kill "$node"
		"$1" "$node"
	done
	for node in ${ZK_NODES[z]}; do
		zk_launch "$node"
	done
	for node in ${ZK_NODES[z]}; do
		zk_ready "$node"
	done
}
drop() { rm -rf "$T/data-$1/version-2"; }
bring_back() {
	rm -rf "$T/data-$1"
	cp -a "$T/backup-$1" "$T/data-$1"
}

note "restored from an older state"
route z /z f /z2
follow --rollback follow
settled "first copy"
for node in ${ZK_NODES[z]}; do
	zk_backup "$node"
done
source_put /k5 lost
await 30 target_is /k5 lost
restart_all_nodes bring_back
await 90 target_is /k5 v-5
source_put /k6 alive
await 60 target_is /k6 alive
settled "restored"
note "rebuilt from nothing: nothing is deleted"
restart_all_nodes drop
await 90 is_held
equal "kept" 299 "$(target_count)"
follow_stop
# The first member of a rebuilt ensemble is not believed until a second answers.
alarms=$(grep -h 'of a URI disagree' "$T"/agent-*.log | grep -v 'cannot be asked')
equal "members that were taken for stray servers" '' "$alarms"

note "a member that restarts standalone with its data is a stray"
store_fill z /kept 1 5 old
route z /kept f /kept
check "first copy" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$STATE"
zk_stop z1
sed -i '/^server\./d' "$T/z1.cfg"
zk_restart z1
zk_ready z2
zk_ready z3
STORE_KIND[z2]=zk
store_put z2 /other x
store_put z2 /other y
check "second copy" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$STATE"
grep -q "stray server $(zk_endpoints z1):" "$T/check.out" || fail "no stray: $(cat "$T/check.out")"
equal "the copy" "$(store_dump z2 /kept)" "$(store_dump f /kept)"
