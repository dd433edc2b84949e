#!/usr/bin/env bash
# test_edits.sh: an edit that leaves the same data behind a route's URIs loses no
# delete, or warns that it does. This file starts the servers; table.py has the
# edits, and apply.py applies them.
#
# It runs a fixed sample of the combinations, and all with KVTEST_LONG=1. An
# argument selects among all by a regular expression: test_edits.sh 'pair.*dc=dc1'
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need python3 openssl
HERE=$(cd "$(dirname "$0")" && pwd)
cd "$T" || exit 1

"$FIXTURES/make_certs.sh" certs >certs.log 2>&1 || fail "no certificates"
{ openssl pkcs8 -topk8 -nocrypt -in certs/server.key && cat certs/server.pem; } \
	>certs/server-all.pem || fail "no certificate for Java"
free_ports 6
declare -A TLS=([etcd]=${PORTS[0]} [zk]=${PORTS[1]} [consul]=${PORTS[2]})
declare -A FRONT=([etcd]=${PORTS[3]} [zk]=${PORTS[4]} [consul]=${PORTS[5]})

echo 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_joe="secret"; };' >jaas.conf
zk_plan zk zk "secureClientPort=${TLS[zk]}" secureClientPortAddress=127.0.0.1 \
	authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider \
	serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory \
	"ssl.keyStore.location=$T/certs/server-all.pem" ssl.keyStore.type=PEM \
	"ssl.trustStore.location=$T/certs/ca.pem" ssl.trustStore.type=PEM ssl.clientAuth=none
ZK_JAVA="$ZK_JAVA_CHEAP -Djava.security.auth.login.config=$T/jaas.conf" zk_launch zk

consul_plan consul "cert_file = \"$T/certs/server.pem\"" "key_file = \"$T/certs/server.key\""
sed -i "s/ports {/ports { https = ${TLS[consul]}/" consul.hcl
consul_launch consul

etcd_cluster_plan etcd etcd --cert-file certs/server.pem --key-file certs/server.key
ETCD_MORE['etcd']+=" --listen-client-urls http://$(etcd_endpoints etcd),https://127.0.0.1:${TLS[etcd]}"
etcd_launch etcd
etcd_start partner
etcd_healthy etcd
zk_ready zk
consul_ready consul

declare -A PLAIN=([etcd]=${ETCD_PORTS[etcd]%% *} [zk]=${ZK_PORT[zk]} [consul]=${CONSUL_PORT[consul]})
for kind in etcd zk consul; do
	ports=("${PLAIN[$kind]}" "${TLS[$kind]}" "${FRONT[$kind]}")
	proc_start "front-$kind" python3 "$HERE/front.py" "${ports[@]}"
	await 10 grep -q ready "front-$kind.log"
	export "PORTS_$kind=${ports[*]}"
done

export KVMIRROR KVMIRROR_RELEASE ZKHAND PORTS_partner=${ETCD_PORTS[partner]%% *}
export SECRET=secret DIGEST=joe:secret
setpriv --pdeathsig KILL python3 -B -u "$HERE/apply.py" "$@" || fail "some edits went wrong"
echo PASS
