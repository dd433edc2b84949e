#!/usr/bin/env bash
# test_consul_datacenters.sh: an agent forwards requests to another datacenter,
# but cannot create a session there.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_consul
cd "$T" || exit 1
consul_plan near
CONSUL_DC=dc2 consul_plan far "retry_join_wan = [\"127.0.0.1:${PORTS[3]}\"]" \
	'retry_interval_wan = "200ms"'
consul_launch near
consul_launch far
consul_ready near
consul_ready far
is_forwarded() { [ "$(consul_call near PUT '/v1/kv/app/k?dc=dc2' v)" = true ]; }
await 60 is_forwarded
equal "put" true "$(consul_call far PUT /v1/kv/other/k v)"

NEAR=$(consul_uri near)
ADVICE="name an agent of datacenter dc2 in the URI"
fails_with_advice() {
	"$KVMIRROR_RELEASE" status -c run.yaml into --json | jq -e --arg advice "$ADVICE" \
		'.routes[0] | .phase == "FAILED" and (.health.reason | contains($advice))'
}
far_keys_and_sessions() {
	consul_call far GET '/v1/kv/?keys'
	consul_call far GET /v1/session/list
}
far_has_only() { [ "$(far_keys_and_sessions)" = "$1" ]; }

# try_across NAME TOP_LEVEL_SETTING: leaves the agent running.
try_across() {
	local before

	cat >run.yaml <<-END
		state: $1.state
		$2
		routes:
		  - {name: into, source: "$NEAR/near?dc=dc1", target: "$NEAR/$1/into?dc=dc2"}
		  - {name: out, source: "$NEAR/app?dc=dc2", target: "$NEAR/$1/out?dc=dc1"}
		  - {name: direct, source: "$(consul_uri far /other)?dc=dc2",
		     target: "$NEAR/$1/direct"}
	END
	start_here
	await 60 fails_with_advice
	await 60 release_phase_is out FOLLOWING
	await 60 release_phase_is direct FOLLOWING
	before=$(far_keys_and_sessions)
	refuse "a dry run" 1 kv_here cutover out --dry-run
	said "$ADVICE"
	refuse "a cutover" 1 kv_here cutover out --freeze "touch frozen"
	said "$ADVICE"
	[ ! -e frozen ] || fail "the writers were stopped"
	check "with an agent of that datacenter" kv_here cutover direct --dry-run
	await 5 far_has_only "$before"
}

note "store lock"
refuse "another datacenter" 2 "$KVMIRROR" store lock "$NEAR?dc=dc2" /l -- true
said "$ADVICE"
check "the agent's own" "$KVMIRROR" store lock "$NEAR?dc=dc1" /l -- true

note "ha"
try_across ha "ha: {ttl: 60s}"
refuse "no lock, no switch" 1 kv_here cutover out --dry-run --accept-differences
stop_agent

note "only the leased keys of a route need a session"
session=$(consul_call near PUT /v1/session/create '{"Behavior":"delete"}' | jq -r .ID)
equal "a lock" true "$(consul_call near PUT "/v1/kv/locks/lock?acquire=$session" me)"
equal "a plain key" true "$(consul_call near PUT /v1/kv/locks/plain 1)"
echo "{state: locks.state, routes: [{name: locks, source: '$NEAR/locks', target: '$NEAR/copies?dc=dc2'}]}" >run.yaml
start_here
await 60 run_field_is quarantine 1
await 60 key_is "$(consul_uri far /copies)" /plain 1
check "the route goes on" release_phase_is locks FOLLOWING
check "the reason" grep -q "^/lock.*$ADVICE" <(kv_here status --list quarantine)
stop_agent

note "a closed port"
consul_kill far
refuse "get" 3 "$KVMIRROR" store get "$(consul_uri far)" /k --timeout 1
said "$(consul_host far): connection refused"

echo PASS
