#!/usr/bin/env bash
# test_consul_restored.sh: a snapshot is restored into a running Consul. That
# breaks no connection, and the next write hides that the index went back. A
# relay delays the agent's requests, so that it sees only one sign each time.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_consul
need jq python3 curl
cd "$T" || exit
consul_start c
free_ports 1
RELAY=consul://127.0.0.1:${PORTS[0]}
proc_start relay python3 "$FIXTURES/../tools/consul_relay.py" "${PORTS[0]}" "${CONSUL_PORT[c]}"
await 30 grep -q listening relay.log

online_snapshot() { check "$1" "$KVTEST_CONSUL" snapshot "$1" -http-addr "$(consul_host c)" snapshot; }
write_directly() { check "put $1" consul_call c PUT "/v1/kv/$1" "$2"; }
standby_has_newer() { [ "$("$KVMIRROR" store get "sqlite:$TREE.db" "/$1")" = newer ]; }
is_order_logged() { kv_here status --key /order | grep undelete; }

mirror_newer() {
	write_directly "$TREE/$1" newer
	INDEX=$(consul_call c GET "/v1/kv/$TREE/$1" | jq '.[0].ModifyIndex')
	await 30 standby_has_newer "$1"
}

# Starts a mirror of this tree, which then gets a key that the snapshot lacks.
mirror_past_snapshot() {
	TREE=$1
	write_directly "$TREE/setting" old
	write_directly "$TREE/beat" old
	online_snapshot save
	cat >run.yaml <<-END
		state: $T/$TREE.state
		routes:
		  - {name: app, source: "$RELAY/$TREE", target: "sqlite:$TREE.db", rollback: hold}
	END
	start_here
	check "first copy" kv_here wait app --timeout 60s
	mirror_newer order
	# An agent's first waits are short, and might run out during the restore.
	await 30 grep -qE "^blocking /v1/kv/$TREE/.*index=$INDEX&wait=[0-9]{5}" relay.log
}

expect_order_kept() {
	refuse "wait" 1 kv_here wait app --timeout 4s
	await 30 is_phase app HELD
	check "the lost key" standby_has_newer order
	stop_agent
	rm -f stall
}

note "only the watch sees the store's lower index"
mirror_past_snapshot store
echo 'txn|/store/[a-z]+/' >stall
online_snapshot restore
await 30 grep -q "index went back" agent.log
write_directly store/beat again
rm stall
expect_order_kept

note "a write hides the restore, but the lost key is logged"
mirror_past_snapshot list
echo 'txn|no-such-key' >stall
online_snapshot restore
write_directly list/beat again
rm stall
await 30 is_order_logged
stop_agent

note "the restore falls between two blocking queries"
mirror_past_snapshot between
echo index= >stall
mirror_newer beat
online_snapshot restore
expect_order_kept

note "the same, and another tree raises the store's index"
mirror_past_snapshot quiet
echo index= >stall
mirror_newer beat
echo . >stall
online_snapshot restore
write_directly elsewhere again
echo index= >stall
expect_order_kept
echo PASS
