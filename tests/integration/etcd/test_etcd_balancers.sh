#!/usr/bin/env bash
# test_etcd_balancers.sh: etcd behind nginx and HAProxy, and a distant one with a
# low limit.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/proxies.bash"
need jq sqlite3
need_etcd
need_proxies
etcd_start e
cd "$T" || exit

# add_rows NAME COUNT SIZE: in one transaction of the source.
add_rows() {
	file_sql source.db "INSERT INTO kv(key, value)
		SELECT '/$1' || value, printf('%.$3c', 'v') FROM generate_series(1, $2)"
}
# follow_into URI: the route app, with a new state file.
follow_into() {
	rm -f state.db*
	cat >app.yaml <<-END
		state: state.db
		routes:
		- {name: app, source: "sqlite:source.db", target: "$1"}
		- {name: back, source: "$1", target: "sqlite:back.db"}
	END
	agent_start agent run -c app.yaml
	command_for_app wait
}
makes_round_trip() {
	put_key sqlite:source.db /beat "$1"
	await 20 key_is sqlite:back.db /beat "$1"
}

put_key sqlite:source.db /beat 0
nginx_start nginx http2 "location / { grpc_pass grpc://$(etcd_endpoints e); }"

note "413 splits a batch, and quarantines a single key"
follow_into "etcd://$(proxy_host nginx)/limited"
add_rows small 3000 1000
add_rows fits 1 1000000
add_rows large 1 1200000
await 20 conf_shows app '.keys == 3002 and .quarantine == 1'
command_for_app status --list quarantine
said_like "/large1.*413"
makes_round_trip 1
stop_agent
file_sql source.db "DELETE FROM kv WHERE key != '/beat'"

note "a proxy that has lost its member is left for the next one"
for name in first second; do
	haproxy_start "to-$name" "" "server e $(etcd_endpoints e)"
done
nginx_start first http2 "location / { grpc_pass grpc://$(proxy_host to-first); }"
haproxy_start second "proto h2" "mode http" "retries 0" "server e $(proxy_host to-second) proto h2"
ALL=etcd://$(proxy_host first),$(proxy_host second),$(proxy_host nginx)/balanced
follow_into "$ALL"
for name in first second; do
	proc_kill "to-$name"
	makes_round_trip "$name"
done
check "a single command" key_is "$ALL" /beat second
stop_agent

note "errors name the status"
refuse "nginx" 3 "$KVMIRROR" store get "etcd://$(proxy_host first)" /k --timeout 1s
said "HTTP status 502"
refuse "HAProxy" 3 "$KVMIRROR" store get "etcd://$(proxy_host second)" /k --timeout 1s
said "HTTP status 503"

# source_behind PROXY: the route app, without an agent.
source_behind() {
	cat >app.yaml <<-END
		state: other.db
		routes:
		- {name: app, source: "etcd://$(proxy_host "$1")/a", target: "$(etcd_uri e /balanced)"}
	END
}

note "a source that turns us away is alive"
for status in 403:true 429:true 502:false; do
	nginx_start refusing http2 "return ${status%:*};"
	source_behind refusing
	failover_finds_source_alive "${status#*:}"
	proc_kill refusing
done

note "so is one whose balancer first chooses a member that is dead, or silent"
haproxy_start silent "" 'tcp-request inspect-delay 1h' 'tcp-request content accept if WAIT_END'
for bad in refusing silent; do
	# The first server gets the connection of haproxy_start.
	haproxy_start tcp "" "balance roundrobin" "retries 0" "server unused $(proxy_host $bad)" \
		"server bad $(proxy_host $bad)" "server good $(etcd_endpoints e)"
	source_behind tcp
	failover_finds_source_alive true
	proc_kill tcp
done

note "writes that are refused together lower the limit once"
etcd_start low --max-txn-ops=20
line_start far "${ETCD_PORTS[low]%% *}" 30
add_rows key 2000 1
for round in 1 2 3; do
	BEFORE=$(server_revision low)
	follow_into "etcd://127.0.0.1:${LINE_PORT[far]}/$round"
	add_rows "more$round-" 200 1
	command_for_app wait
	WRITES=$(($(server_revision low) - BEFORE))
	[ "$WRITES" -le 300 ] || fail "$WRITES writes for at most 2,600 keys"
	stop_agent
done
echo PASS
