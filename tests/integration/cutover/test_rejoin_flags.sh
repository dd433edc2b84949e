#!/usr/bin/env bash
# test_rejoin_flags.sh: a Consul whose standby has no Flags gets its keys back. It
# keeps the Flags that it still has, and a warning covers the others.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
need_consul
consul_start old
etcd_start new
cd "$T" || exit

flagged_key_is() {
	equal "value and Flags" "$1" \
		"$(consul_call old GET /v1/kv/app/k | jq -r '.[0] | "\(.Value | @base64d) \(.Flags)"')"
}

cat >app.yaml <<-END
	state: app.db
	routes:
	- {name: app, source: "$(consul_uri old /app)", target: "$(etcd_uri new /app)"}
END
check "a key" consul_call old PUT '/v1/kv/app/k?flags=42' 1
agent_start agent run -c app.yaml
command_for_app wait

note "the rejoin and the reverse route keep them"
command_for_app failover --force
check "a change" ectl new put /app/k 2
command_for_app failover --rejoin
! grep Flags check.out || fail "no key was created"
flagged_key_is "2 42"
check "a change" ectl new put /app/k 3
command_for_app cutover --back --quiet 100ms
flagged_key_is "3 42"

note "a refill of an empty source warns"
check "a wipe" consul_call old DELETE /v1/kv/app/k
is_refill_offered() { "$KVMIRROR_RELEASE" refill app --dry-run -c app.yaml; }
await 30 is_refill_offered
command_for_app refill
said_like "consul kv put -flags"

note "so does a rejoin"
command_for_app failover --force
check "a wipe" consul_call old DELETE /v1/kv/app/k
command_for_app failover --rejoin
said_like "consul kv put -flags"
echo PASS
