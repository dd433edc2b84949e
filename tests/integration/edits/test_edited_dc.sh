#!/usr/bin/env bash
# test_edited_dc.sh: one Consul agent serves two datacenters with equal keys. If
# dc= is added or removed, the ledger stays only with proof of the same store.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq sqlite3
need_consul
cd "$T" || exit 1
consul_plan near
CONSUL_DC=dc2 consul_plan far "retry_join_wan = [\"127.0.0.1:${PORTS[3]}\"]" \
	'retry_interval_wan = "200ms"'
consul_launch near
consul_launch far
consul_ready near
consul_ready far
NEAR=$(consul_uri near)

# put_through_agent DC KEY [VALUE]
put_through_agent() { [ "$(consul_call near PUT "/v1/kv/$2?dc=$1" "${3:-v}")" = true ]; }
names_in_dc() { consul_call near GET "/v1/kv/$2/?keys&dc=$1" | jq -r 'map(sub(".*/"; "")) | join(" ")'; }
# sync_in_consul STATE SOURCE TARGET [OPTION...]
sync_in_consul() { "$KVMIRROR" sync "$NEAR/$2" "$NEAR/$3" --state "$1.state" --rollback hold "${@:4}"; }
expect_other_tree() {
	refuse "$1" 2 sync_in_consul "${@:2}"
	said "belongs to a different"
}

await 60 put_through_agent dc2 ready
# The indexes of dc2 get far ahead, so that nothing there seems to have gone back.
curl -sS -X PUT -d v "http://$(consul_host far)/v1/kv/filler[1-200]" >/dev/null
for key in app/{a,b,gone} busy/beat; do
	check "put" put_through_agent dc1 "$key"
done
for key in {app,copy}/{a,b}; do
	check "put" put_through_agent dc2 "$key"
done

note "sync --state refuses the other datacenter"
check "first copy" sync_in_consul one app copy
expect_other_tree "added at the source" one "app?dc=dc2" copy
expect_other_tree "added at the target" one app "copy?dc=dc2"
check "first copy" sync_in_consul two "app?dc=dc2" second
expect_other_tree "removed" two app second
expect_other_tree "another value" two "app?dc=dc1" second

note "and the same one, without proof"
check "first copy" sync_in_consul empty nothing third --allow-empty
expect_other_tree "an empty ledger" empty "nothing?dc=dc1" third
check "first copy" sync_in_consul busy busy fourth
check "put" put_through_agent dc1 busy/beat 2
expect_other_tree "every key has changed" busy "busy?dc=dc1" fourth

note "run does not take the other datacenter for a rebuilt source"
write_dc_routes() {
	cat >run.yaml <<-END
		state: run.state
		routes:
		  - {name: alike, source: "$NEAR/app$1", target: "$NEAR/alike", rollback: hold}
		  - {name: empty, source: "$NEAR/busy$1", target: "$NEAR/empty", rollback: hold}
	END
}
write_dc_routes ""
start_here
for route in alike empty; do
	check "first copy" kv_here wait "$route"
done
write_dc_routes "?dc=dc2"
check "reload" kv_here ctl reload
for route in alike empty; do
	said "$route: the source is a new store; the ledger is dropped"
done
for route in alike empty; do
	check "it follows" kv_here wait "$route" --timeout 60s
done
equal "nothing is deleted" "a b gone" "$(names_in_dc dc1 alike)"
read -r -a review < <(grep 'meanwhile stay at the target' agent.log | jq -r 'select(.route == "alike").command')
check "the warning's command" "$KVMIRROR" "${review[@]:1}"
said /gone
stop_agent

note "the agent's own datacenter is spelled out, and left out again"
check "delete" consul_call near DELETE /v1/kv/app/gone
check "a dry run" sync_in_consul one "app?dc=dc1" "copy?dc=dc1" --dry-run
not_said "or was replaced"
check "added" sync_in_consul one "app?dc=dc1" "copy?dc=dc1"
equal "the copy" "a b" "$(names_in_dc dc1 copy)"
check "delete" consul_call near DELETE /v1/kv/app/b
check "removed" sync_in_consul one app copy
equal "the copy" a "$(names_in_dc dc1 copy)"

note "a datacenter that was made from a snapshot of the target is compared"
copy_to_dc() { echo "{state: clone.state, routes: [{name: app, source: 'sqlite:a.db', target: '$NEAR/clone$1'}]}" >run.yaml; }
put_key sqlite:a.db /old 1
copy_to_dc ""
start_here
check "first copy" kv_here wait
consul_call near GET /v1/snapshot >snapshot
put_key sqlite:a.db /new 1
check "wait" kv_here wait
check "restore" curl -fsS -T snapshot "http://$(consul_host far)/v1/snapshot"
await 30 put_through_agent dc2 ready
copy_to_dc "?dc=dc2"
check "reload" kv_here ctl reload
said "the ledger is kept"
check "wait" kv_here wait
equal "the clone" "new old" "$(names_in_dc dc2 clone)"
stop_agent

note "with ha, an agent without a state file asks after a rename"
start_with_name() {
	echo "{state: $1.state, ha: {ttl: 10s}, routes: [{name: $1, source: 'sqlite:a.db', target: '$NEAR/ha'}]}" >run.yaml
	start_here
}
start_with_name before
check "wait" kv_here wait
stop_agent
file_sql a.db "DELETE FROM kv WHERE key = '/old'"
start_with_name after
refuse "wait" 1 kv_here wait
said "an earlier copy"
stop_agent

echo PASS
