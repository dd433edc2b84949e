#!/usr/bin/env bash
# test_shared_attributes.sh: a key passes between two routes that share a target. Only
# the route from Consul reads the flags there, so their hashes of one copy differ.
. "$(dirname "$0")/../../fixtures/lib.sh"

need_consul
need jq
cd "$T" || exit 1
consul_start c

km() { "$KVMIRROR_RELEASE" "$@" -c conf.yaml; }
catch_up() {
	check "wait for consul" km wait consul --timeout 60
	check "wait for file" km wait file --timeout 60
}
consul_puts() { check "put $1" consul_call c PUT "/v1/kv/$CASE/source$1?flags=42" "$2"; }
consul_deletes() { check "delete $1" consul_call c DELETE "/v1/kv/$CASE/source$1"; }
file_puts() { put_key "$FILE" "$@"; }
file_deletes() { check "delete $1" "$KVMIRROR_RELEASE" store delete "$FILE" "$1"; }
target_lacks() { [ -z "$(consul_call c GET "/v1/kv/$CASE/target$1")" ]; }

# start_routes FIRST SECOND: any false conflict stops a route.
start_routes() {
	local -A sources

	CASE=$1-first FILE=sqlite:$T/$1-first.db TARGET=$(consul_uri c "/$1-first/target")
	sources=([consul]=$(consul_uri c "/$CASE/source") [file]=$FILE)
	cat >conf.yaml <<-END
		state: $T/$CASE.state
		routes:
		- {name: $1, source: '${sources[$1]}', target: '$TARGET', conflict: stop}
		- {name: $2, source: '${sources[$2]}', target: '$TARGET', conflict: stop}
	END
	consul_puts /only-consul 1
	file_puts /only-file 2
	agent_start agent run -c conf.yaml
	await 30 km health
}
stop_routes() {
	catch_up
	equal "conflicts and foreign keys" 0 \
		"$(km status --json | jq '[.routes[] | .conflicts, .foreign] | add')"
	proc_stop agent || fail "the agent ended with $?"
}

note "the route with flags gives keys up"
start_routes consul file
for key in /replaced /gone; do
	file_puts "$key" default
	await 30 key_is "$TARGET" "$key" default
	consul_puts "$key" team
	await 30 key_is "$TARGET" "$key" team
done
consul_deletes /replaced
await 30 key_is "$TARGET" /replaced default
check "pause" km ctl pause file
consul_deletes /gone
check "wait" km wait consul --timeout 60
file_deletes /gone
check "resume" km ctl resume file
await 30 target_lacks /gone
stop_routes

note "the route without flags takes keys over, and gives them back"
start_routes file consul
consul_puts /differs default
consul_puts /equal same
catch_up
file_puts /differs team
file_puts /equal same
catch_up
check "the first route wins" key_is "$TARGET" /differs team
file_deletes /differs
file_deletes /equal
await 30 key_is "$TARGET" /differs default
has_flags() { consul_call c GET "/v1/kv/$CASE/target$1" | jq -e '.[0].Flags == 42'; }
await 30 has_flags /differs
await 30 has_flags /equal
stop_routes
