#!/usr/bin/env bash
# test_strays_consul.sh: Consul agents of two clusters in one URI.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_consul
need sqlite3 jq
. "$(dirname "$0")/../../lib/shell/stores.bash"
. "$(dirname "$0")/../../lib/shell/strays.bash"

consul_start a
consul_start b
store_start f sqlite
A=$(consul_host a) B=$(consul_host b)

consul_has() { [ "$(consul_call "$1" GET "/v1/kv/$2?raw")" = "$3" ]; }
has_only_its_own() {
	equal "keys at $1" '["kvtest-ready"]' "$(consul_call "$1" GET '/v1/kv/?keys' | jq -c .)"
}

note "a new route writes nothing"
store_fill f /app 1 20 old
refuse "sync" 3 "$KVMIRROR" sync "$(store_uri f /app)" "consul://$B,$A/app" --timeout 2
said "not one store"
has_only_its_own a
has_only_its_own b

note "a client agent is one store with its server"
free_ports 2
CONSUL_PORT[client]=${PORTS[0]}
cat >"$T/client.hcl" <<-END
	node_name = "client"
	data_dir = "$T/data-client"
	bind_addr = "127.0.0.1"
	disable_update_check = true
	log_level = "warn"
	retry_join = ["127.0.0.1:$(sed -n 's/.*serf_lan = \([0-9]*\).*/\1/p' "$T/a.hcl")"]
	ports { http = ${PORTS[0]} dns = -1 serf_lan = ${PORTS[1]} }
END
consul_restart client
consul_kill b
configure_route app "$(store_uri f /app)" "consul://$B,$(consul_host client),$A/app"
run_agent
check "wait" km wait app --timeout 60
check "a cutover could switch" km cutover app --dry-run
no_alarm "a client agent"

note "the agent of another cluster appears"
consul_restart b
await_stray target "$B"
refuse "cutover" 1 km cutover app
said "stray server $B"

note "it is first in the list, and is left alone after a restart"
stop_agent
consul_kill client
store_put f /app/k1 new
run_agent
await 30 consul_has a app/k1 new
await_stray target "$B"
has_only_its_own b
stop_agent
