#!/usr/bin/env bash
# test_consul_partition.sh: the server in use is cut off from its two peers, but
# not from its clients. The test has a network of its own.
if [ -z "${IN_NAMESPACE:-}" ] && unshare --map-root-user --net true 2>/dev/null; then
	IN_NAMESPACE=1 exec unshare --map-root-user --net bash "$0" "$@"
fi
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/proxies.bash"
[ -n "${IN_NAMESPACE:-}" ] || skip "no network namespace"
need jq ip iptables
need_consul
need_proxies
cd "$T" || exit 1
check "loopback" ip link set lo up

for i in 1 2 3; do
	# Autopilot would remove the server, and the sessions that it has created.
	CONSUL_SERVERS=3 consul_plan "c$i" "retry_join = [${JOIN:-}]" 'retry_interval = "200ms"' \
		'autopilot { cleanup_dead_servers = false }'
	JOIN=${JOIN:-\"127.0.1.1:${PORTS[2]}\"}
	# Elections are slower than usual, so that a busy machine causes none.
	sed -i -e "/^bind_addr/s/127.0.0.1/127.0.1.$i/" \
		-e 's/raft_multiplier = 1/raft_multiplier = 2/' "c$i.hcl"
	consul_launch "c$i"
done
for i in 1 2 3; do
	consul_ready "c$i"
done

# A follower is cut off, so the other two serve all the time.
case $(consul_call c1 GET /v1/status/leader) in
*127.0.1.1:*) BAD=c2 GOOD=c1 ;;
*) BAD=c1 GOOD=c2 ;;
esac
ALL=consul://$(consul_host $BAD),$(consul_host $GOOD),$(consul_host c3)
haproxy_start balancer "" 'mode tcp' 'option httpchk GET /v1/status/leader' \
	'http-check expect string :' "server bad $(consul_host $BAD) check inter 1s" \
	"server good $(consul_host $GOOD) backup"

write_sources() {
	equal "put" true "$(consul_call $GOOD PUT /v1/kv/app/k "$1")"
	put_key sqlite:in.db /k "$1"
}
three_routes_copied() {
	local copy

	for copy in listed balanced; do
		[ "$(sqlite3 $copy.db "SELECT value FROM kv WHERE key = '/k'")" = "$1" ] || return 1
	done
	[ "$(consul_call $GOOD GET '/v1/kv/copy/k?raw')" = "$1" ]
}
session_ids() { consul_call $GOOD GET /v1/session/list | jq -c 'map(.ID) | sort'; }
recovers_without_advice() {
	"$KVMIRROR_RELEASE" status -c run.yaml listed >>statuses
	three_routes_copied new
}

cat >run.yaml <<END
state: run.state
routes:
  - {name: listed, source: "$ALL/app?dc=dc1", target: "sqlite:listed.db"}
  - {name: balanced, source: "consul://$(proxy_host balancer)/app", target: "sqlite:balanced.db"}
END
cat >ha.yaml <<END
state: ha.state
ha: {ttl: 40s}
routes:
  - {name: in, source: "sqlite:in.db", target: "$ALL/copy"}
END
write_sources old
start_here
agent_start ha run -c ha.yaml
await 30 three_routes_copied old
await 30 release_phase_is listed FOLLOWING
SESSIONS=$(session_ids)

check "partition" iptables -A INPUT -s "127.0.1.${BAD#c}" -j DROP
check "partition" iptables -A INPUT -d "127.0.1.${BAD#c}" -j DROP
write_sources new

note "the source is not dead"
refuse "failover" 1 kv_here failover listed
said "still answers"

note "commands and routes use another server"
agent_start get store get "$ALL/app" /k
agent_start put store put "$ALL/other" /k v
agent_start lock store lock "$ALL/other" /lock -- true
await 20 recovers_without_advice
check "status has answered" grep -q '^listed: ' statuses
refuse "advice to fail over" 1 grep failover statuses
for name in get put lock; do
	proc_wait $name || fail "store $name ended with $?"
done
equal "the sessions of ha" "$SESSIONS" "$(session_ids)"

echo PASS
