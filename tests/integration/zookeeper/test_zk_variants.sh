#!/usr/bin/env bash
# test_zk_variants.sh: servers that differ from a default ZooKeeper: ClickHouse
# Keeper (played by a relay), WatchManagerOptimized, and local sessions that
# cannot be upgraded.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/stores.bash"
need_zk
need sqlite3 python3

zk_ensemble_start z 2 localSessionsEnabled=true
STORE_KIND[z]=zk
zk_start o watchManagerName=org.apache.zookeeper.server.watch.WatchManagerOptimized
STORE_KIND[o]=zk
store_start f sqlite
free_ports 1
KEEPER=zk://127.0.0.1:${PORTS[0]}
proc_start relay python3 "$FIXTURES/../tools/keeper_relay.py" "${PORTS[0]}" "${ZK_PORT[z1]}"
await 30 grep -q listening "$T/relay.log"

explained() { grep -q "$1" "$T/check.out" || fail "why? $(cat "$T/check.out")"; }
# keeper_route PREFIX [QUERY]
keeper_route() {
	route z "$1" f "$1"
	SOURCE=$KEEPER$1${2:-}
}

# changes_arrive: while the agent runs, and while it is stopped.
changes_arrive() {
	source_put /dir/k old
	source_put /leaf 1
	follow
	source_put /dir/k new
	await 30 target_is /dir/k new
	source_put /dir/added 1
	await 30 target_is /dir/added 1
	source_del /dir/k
	await 30 target_is /dir/k ""
	follow_stop
	source_put /dir/later 2
	source_put /top 3
	follow
	await 30 target_is /dir/later 2
	await 30 target_is /top 3
	follow_stop
}

note "ZooKeeper: changes of the prefix's own znode raise no suspicion"
route z /own f /own
SOURCE+="?reader=fast"
follow
zk_do z <<-END
	put /own 1
	put /own 2
	begin
	put /own 3
	put /own 4
	commit
	del /own
	put /own/a 1
	delall /own
	put /own/b 2
	put /own 5
	put /own/c 3
END
await 30 target_is /c 3
follow_stop
! agent_logged Keeper || fail "ZooKeeper was taken for Keeper"

note "a server whose events name the watch, and that does not say who it is"
keeper_route /unnamed
changes_arrive
agent_logged "does not report which znode has changed" || fail "the log does not say why"

note "... when the prefix's znode changes in the same transaction"
keeper_route /masked
source_put /k old
follow
printf 'begin\nput /masked 1\nput /masked/k new\ncommit\n' | zk_do z
await 30 target_is /k new
follow_stop

note "... when it is created together with a key"
keeper_route /born
follow
printf 'begin\nput /born 1\nput /born/k new\ncommit\n' | zk_do z
await 30 target_is /k new
follow_stop

note "... with reader=fast"
keeper_route /insists "?reader=fast"
source_put /k old
follow
source_put /k new
await 30 agent_logged "ClickHouse Keeper: remove reader=fast"
await 30 phase_is FAILED
follow_stop

note "Keeper is recognized at once"
zk_do z <<<'put /keeper/api_version 2'
keeper_route /named
changes_arrive
agent_logged "the server is ClickHouse Keeper" || fail "the log does not name Keeper"
! agent_logged "does not report" || fail "a recursive watch was tried"
for reader in auto fast; do
	pass=("$KEEPER/named?reader=$reader" "$(store_uri f "/$reader")" --state "$T/$reader.state")
	check "a single pass" "$KVMIRROR" sync "${pass[@]}"
	source_put "/top/$reader" 4
	check "another one" "$KVMIRROR" sync "${pass[@]}"
	equal "a key's first child" 4 "$(store_get f "/$reader/top/$reader")"
done

note "WatchManagerOptimized"
route o /o f /o
changes_arrive
! agent_logged '"level":"warn"' || fail "the route was interrupted"
check "a single pass" "$KVMIRROR" sync "$SOURCE" "$(store_uri f /o2)" --state "$T/o2.state"
refuse "reader=fast" 3 "$KVMIRROR" sync "$SOURCE?reader=fast" "$(store_uri f /o3)" \
	--state "$T/o3.state"
explained "watchManagerName.*remove reader=fast"

note "local sessions without upgrading, at the leader and at the follower"
mkfifo "$T/life"
exec 8<>"$T/life"
proc_start owner bash -c "exec '$ZKHAND' $(zk_endpoints o) <'$T/life'"
printf '%s\n' 'put /e/d/plain 1' 'ephemeral /e/a 2' 'ephemeral /e/d/b 3' 'put /e/z 4' 'say made' >&8
await 30 grep -q made "$T/owner.log"
for node in z1 z2; do
	route o /e z "/$node"
	TARGET=zk://127.0.0.1:${ZK_PORT[$node]}/$node
	follow --leases keep
	await 30 status_is quarantine 2
	source_put /z "$node"
	await 30 target_is /z "$node"
	equal "an ordinary key" 1 "$(target_get /d/plain)"
	follow_stop
	check "status" "$KVMIRROR" status --state "$STATE" --list quarantine
	explained "/a.*localSessionsUpgradingEnabled"
	explained "/d/b.*localSessionsUpgradingEnabled"
	for key in /d /new/lock; do
		refuse "a lock at $key" 3 "$KVMIRROR" store lock "$TARGET" $key -- true
		explained localSessionsUpgradingEnabled
	done
done

note "with local sessions, no transaction follows an election"
elect() {
	local leader

	leader=$(zk_leader z)
	zk_kill "$leader"
	zk_restart "$leader"
	zk_ready z1
	zk_ready z2
}
store_fill z /elected 1 5 v
route z /elected f /elected
check "first copy" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$STATE" --rollback hold
elect
check "after the election" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$STATE" --rollback hold
equal "alarms" '' "$(grep 'stray\|disagree' "$T/check.out")"
