#!/usr/bin/env bash
# test_consul_withheld.sh: a large value that makes Consul's leader step down is
# quarantined and not sent again, and the other keys are copied. A relay plays that bug.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
need_consul
need jq python3
cd "$T" || exit 1
CONSUL_LIMITS='txn_max_req_len = 4000000' consul_start c
free_ports 1
BUGGY=consul://127.0.0.1:${PORTS[0]} DIRECT=$(consul_uri c)
proc_start relay python3 "$FIXTURES/../tools/consul_relay.py" "${PORTS[0]}" "${CONSUL_PORT[c]}"
await 30 grep -q listening relay.log
head -c 524288 /dev/zero | tr '\0' ')' >harmful
head -c 300000 harmful >part
tr ')' a <harmful >harmless
printf 1 >small
ELECTIONS=0

# put_from_file KEY FILE
put_from_file() { equal "put $1" true "$(consul_call c PUT "/v1/kv/$1" "@$2")"; }
equals_file() { consul_call c GET "/v1/kv/$1?raw" | cmp -s - "$2"; }
lists_withheld() { kv_here status app --list quarantine | grep '/large.*raft_logstore'; }
# cost_elections N: since the last call.
cost_elections() {
	ELECTIONS=$((ELECTIONS + $1))
	equal "elections" $ELECTIONS "$(grep -c '^500' relay.log)"
}

note "a single sync"
put_from_file app/large harmful
put_from_file app/other small
refuse "sync" 1 "$KVMIRROR" sync "$DIRECT/app" "$BUGGY/once" --state once.state
said_like '/large.*raft_logstore'
check "the other key" equals_file once/other small
cost_elections 1

note "values that are harmful only in one transaction"
for key in {1..3}; do
	put_from_file "parts/$key" part
done
check "sync" "$KVMIRROR" sync "$DIRECT/parts" "$BUGGY/split?txn_max_bytes=4000000" --state parts.state
for key in {1..3}; do
	check "key $key" equals_file "split/$key" part
done
cost_elections 1

note "with ha, which writes only transactions"
cat >run.yaml <<-END
	state: $T/ha.state
	ha: {ttl: 60s}
	routes:
	  - {name: app, source: "$DIRECT/fresh", target: "$BUGGY/ha?txn_max_bytes=4000000"}
END
put_from_file fresh/large harmful
start_here
await 60 lists_withheld
put_from_file fresh/other small
await 60 equals_file ha/other small
stop_agent
cost_elections 1

note "a refill"
cat >run.yaml <<-END
	state: $T/refill.state
	routes:
	  - {name: app, source: "$BUGGY/fresh", target: "$DIRECT/standby", rollback: hold}
END
start_here
check "wait" kv_here wait app
check "the loss" consul_call c DELETE '/v1/kv/fresh/?recurse'
await 60 is_phase app HELD
refuse "refill" 1 kv_here refill app
said raft_logstore
check "the other key" equals_file fresh/other small
stop_agent
cost_elections 1

note "neither a comparison nor another key sends the value again"
cat >run.yaml <<-END
	state: $T/run.state
	routes:
	  - {name: app, source: "$DIRECT/app", target: "$BUGGY/copy"}
END
start_here
await 60 lists_withheld
await 60 is_phase app FOLLOWING
check "delete" consul_call c DELETE /v1/kv/copy/other
check "reconcile" kv_here ctl reconcile app
await 60 equals_file copy/other small
refuse "verify" 1 kv_here ctl verify app --wait
put_from_file app/twin harmful
put_from_file app/later small
await 60 equals_file copy/later small
await 60 lists_withheld

note "a changed value is sent at once"
put_from_file app/large harmless
await 60 equals_file copy/large harmless
cost_elections 1

note "but not if the key's values keep failing"
for serial in 1 2 3; do
	{ printf %s $serial && tail -c +2 harmful; } >edited
	put_from_file app/large edited
	check "wait" kv_here wait app
done
cost_elections 1
put_from_file app/large small
await 60 equals_file copy/large small
stop_agent

note "the server is mended"
touch wal
start_here
await 60 is_phase app FOLLOWING
check "reconcile" kv_here ctl reconcile app
await 60 equals_file copy/twin harmful
stop_agent
