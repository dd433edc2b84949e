#!/usr/bin/env bash
# test_rejoin_sessions.sh: a Consul rejoins while the sessions of dead clients still hold
# its locks. Their end is no write of an application, and does not block the switch back.
. "$(dirname "$0")/../../fixtures/lib.sh"
need curl jq
need_consul
consul_start old
consul_start new
cd "$T" || exit

put() { equal "put $2" true "$(consul_call "$1" PUT "/v1/kv/app/$2" "$3")"; }
has_caught_up() { check "wait" "$KVMIRROR" wait app-back -c app.yaml; }
reverse_shows() { "$KVMIRROR" status app-back -c app.yaml --json | jq -e ".routes[0] | $1"; }

cat >app.yaml <<-END
	state: app.db
	routes:
	- {name: app, source: "$(consul_uri old /app)", target: "$(consul_uri new /app)", leases: skip}
END
session=$(consul_call old PUT /v1/session/create '{}' | jq -r .ID)
put old setting 1
for lock in abandoned equal different; do
	put old "$lock?acquire=$session" node1
done
agent_start agent run -c app.yaml
command_for_app wait
command_for_app failover --force
put new different node2
command_for_app failover --rejoin
put new equal node1
has_caught_up
await 30 reverse_shows '.yielded >= 1'

note "the session ends"
equal "destroy" true "$(consul_call old PUT "/v1/session/destroy/$session")"
await 30 reverse_shows '.yielded == 0 and .left_alone == 0'

note "only a real write counts, also after a restart"
stop_agent
put old stray 1
agent_start agent run -c app.yaml
await 30 conf_shows app '.old_store.changed > 0'
equal "the changed keys" 1 "$(conf_shows app .old_store.changed)"
equal "delete" true "$(consul_call old DELETE /v1/kv/app/stray)"
command_for_app cutover --back --quiet 100ms
equal "the primary's value" node2 "$(consul_call old GET '/v1/kv/app/different?raw')"
stop_agent
