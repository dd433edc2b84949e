#!/usr/bin/env bash
# test_failover_distant.sh: `failover --all` skips the many routes of a healthy Consul
# that is far away, and stays within its default limit of connections.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq openssl
need_consul
need_etcd

KVMIRROR=$KVMIRROR_RELEASE
cd "$T" || exit 1
check "certificates" sh "$FIXTURES/make_certs.sh" certs
free_ports 2
https=${PORTS[0]} dead=${PORTS[1]}
consul_plan c "cert_file = \"$T/certs/server.pem\"" "key_file = \"$T/certs/server.key\""
sed -i "s/dns = -1/& https = $https/; /http_max_conns_per_client/d" c.hcl
consul_launch c
etcd_start e
consul_ready c
line_start far "$https" 125

{
	printf 'state: run.state\nroutes:\n'
	echo "  - {name: lost, source: 'etcd://127.0.0.1:$dead/lost', target: '$(etcd_uri e /lost)'}"
	for name in r{1..100}; do
		echo "  - {name: $name, target: '$(etcd_uri e "/$name")',"
		echo "     source: 'consuls://127.0.0.1:${LINE_PORT[far]}/$name?ca=$T/certs/ca.pem'}"
	done
} >run.yaml
# An empty target would be skipped in any case.
check "the copies" ectl e txn < <(echo && printf 'put /%s/k 1\n' lost r{1..100} && printf '\n\n')

check "failover --all" kv_here failover --all --json
equal "the routes that have failed over" lost \
	"$(jq -r '[.routes[] | select(.result != "skipped") | .route] | join(" ")' check.out)"

echo PASS
