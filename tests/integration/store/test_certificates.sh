#!/usr/bin/env bash
# test_certificates.sh: a server that refuses our certificate is alive, and a dead
# one is not, with and without proxies. Also intermediate CAs, ALPN, and a
# certificate as the login in ZooKeeper's ACLs.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/proxies.bash"
. "$(dirname "$0")/../../lib/shell/zk_logins.bash"
need_etcd
need_zk
need_consul
need_proxies
need openssl jq

cd "$T" || exit 1
umask 077

# ---- certificates ------------------------------------------------------------
cat >ca.cnf <<-END
	[issuer]
	database = index
	rand_serial = yes
	new_certs_dir = .
	default_md = sha256
	policy = policy
	[policy]
	commonName = supplied
	[authority]
	basicConstraints = critical,CA:true
	[leaf]
	subjectAltName = IP:127.0.0.1
END

# issue NAME ISSUER KIND [FROM_YEAR UNTIL_YEAR]: NAME.crt, and NAME.pem with the key
# and the chain.
issue() {
	local signer=(-cert "$2.crt")

	[ "$1" != "$2" ] || signer=(-selfsign)
	: >index
	check "request $1" openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
		-subj "/CN=$1" -keyout "$1.key" -out "$1.csr"
	check "sign $1" openssl ca -batch -notext -config ca.cnf -name issuer "${signer[@]}" \
		-keyfile "$2.key" -extensions "$3" -in "$1.csr" -out "$1.crt" \
		-startdate "${4:-2020}0101000000Z" -enddate "${5:-2099}0101000000Z"
	cat "$1.key" "$1.crt" "$2.crt" >"$1.pem"
}
issue root root authority
issue middle root authority
issue sibling root authority
issue lapsed root authority 2020 2022
issue foreign foreign authority
issue server middle leaf
issue good root leaf
issue expired root leaf 2020 2021
issue early root leaf 2098
issue orphan lapsed leaf
issue stranger foreign leaf

use_certificate() { cp "$1.pem" next.pem && mv next.pem client.pem; }

# ---- servers, and a route from each address ----------------------------------
declare -A AT=()
free_ports 2
ZK_TLS=${PORTS[0]} CONSUL_TLS=${PORTS[1]}
zk_start z "secureClientPort=$ZK_TLS" secureClientPortAddress=127.0.0.1 \
	serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory \
	"ssl.keyStore.location=$T/server.pem" "ssl.trustStore.location=$T/root.crt" \
	ssl.trustStore.type=PEM ssl.enabledProtocols=TLSv1.2,TLSv1.3 ssl.protocol=TLSv1.3 \
	ssl.ciphersuites=TLS_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
consul_plan c "cert_file = \"$T/server.pem\"" "key_file = \"$T/server.key\"" \
	"ca_file = \"$T/root.crt\"" 'verify_incoming_https = true'
sed -i "s/ports {/ports { https = $CONSUL_TLS/" c.hcl
consul_launch c
etcd_start t --tls --cert-file server.pem --key-file server.key --client-cert-auth \
	--trusted-ca-file root.crt
etcd_start e
consul_ready c
AT[etcd]=$(etcd_uri t)
AT[zk]=zks://127.0.0.1:$ZK_TLS
AT[consul]=consuls://127.0.0.1:$CONSUL_TLS
free_ports 1
DEAD=127.0.0.1:${PORTS[0]}

declare -A PLAIN=([etcd]=$(etcd_endpoints e) [zk]=$(zk_endpoints z) [consul]=$(consul_host c))
BIND="ssl crt $T/server.pem"
NGINX_TLS="ssl_certificate $T/server.pem; ssl_certificate_key $T/server.key;"
NGINX_TLS+=" ssl_protocols TLSv1.2 TLSv1.3;"
NGINX_VERIFY="ssl_client_certificate $T/root.crt; ssl_verify_client on;"
for kind in etcd zk consul; do
	haproxy_start "$kind-haproxy" "$BIND alpn h2,http/1.1 verify required ca-file $T/root.crt" \
		"server s ${PLAIN[$kind]}"
	AT[$kind-haproxy]=${kind}s://$(proxy_host "$kind-haproxy")
	AT[$kind-list]=${AT[$kind]},$DEAD
done
nginx_start etcd-nginx 'ssl http2' "$NGINX_TLS $NGINX_VERIFY" \
	"location / { grpc_pass ${PLAIN[etcd]}; }"
nginx_start consul-nginx ssl "$NGINX_TLS $NGINX_VERIFY" \
	"location / { proxy_pass http://${PLAIN[consul]}; }"
AT[etcd-nginx]=etcds://$(proxy_host etcd-nginx)
AT[consul-nginx]=consuls://$(proxy_host consul-nginx)
# curl ignores the MaxProtocol that is set below.
haproxy_start old "$BIND ssl-max-ver TLSv1.2 verify required ca-file $T/root.crt" \
	"server s ${PLAIN[consul]}"
AT[consul-old]=consuls://$(proxy_host old)

# uri_with ROUTE CERTIFICATE [CA]
uri_with() { echo "${AT[$1]}/$1?ca=${3:-middle}.crt${2:+&cert=$2.pem}"; }

write_routes() {
	printf 'state: %s\nroutes:\n' "$T/state.db"
	for route in "${!AT[@]}"; do
		echo "  - {name: $route, source: '$(uri_with "$route" "$1")', target: 'sqlite:$route.db'}"
	done
} >run.yaml

put_everywhere() {
	for route in "${!AT[@]}"; do
		await 30 "$KVMIRROR_RELEASE" store put "$(uri_with "$route" good)" /a "$1"
	done
}

await_copies() {
	for route in "${!AT[@]}"; do
		await 30 key_is "sqlite:$route.db" /a "$1"
	done
}

# ---- ca is an intermediate CA ------------------------------------------------
put_everywhere 1
for kind in etcd zk consul; do
	expect_error "$kind: its sibling" 3 "server's certificate" \
		store get "$(uri_with "$kind" good sibling)" /a
done
# Our own chain is still completed from ca, beyond the first intermediate.
issue lower middle authority
issue deep lower leaf
cat deep.key deep.crt >deep.pem
cat lower.crt middle.crt >both.crt
check "a chain from ca" key_is "$(uri_with etcd deep both)" /a 1

# ---- ACLs that name certificates ---------------------------------------------
issue ann root leaf
x509_uri() { echo "${AT[zk]}$1?ca=root.crt&cert=${2:-good}.pem"; }
reads_with_certificate() { "$KVMIRROR_RELEASE" store get "$(x509_uri "$1" ann)" "$2"; }
expect_acls_follow z x509:CN=good x509:CN=ann x509_uri reads_with_certificate

note "beside a digest, the certificate gets no permissions"
export KVTEST_LOGIN=kv:pw
with_digest() { echo "$(x509_uri "$1")&digest=env:KVTEST_LOGIN"; }
run_as_admin z 'acl = [make_digest_acl("admin", "pw", all=True), make_digest_acl("kv", "pw", read=True, admin=True)]
zk.create("/shared", b"", acl)
zk.create("/shared/key", b"secret", acl)'
check "sync" "$KVMIRROR" sync "$(with_digest /shared)" "$(with_digest /closed)" --stateless
check "kvmirror keeps its access" "$KVMIRROR" store put "$(with_digest /closed)" /key newer
refuse "the certificate alone" 3 "$KVMIRROR" store get "$(x509_uri /closed)" /key
said "may not be read"

# ---- ALPN --------------------------------------------------------------------
haproxy_start tcp "$BIND" "server s ${PLAIN[etcd]}"
haproxy_start http "$BIND alpn http/1.1" 'mode http' "server s ${PLAIN[etcd]} proto h2"
nginx_start web ssl "$NGINX_TLS" "location / { grpc_pass ${PLAIN[etcd]}; }"
asks_for_alpn() {
	[[ $("$KVMIRROR" store get "etcds://$1?ca=root.crt" /a --timeout 1s 2>&1) = *'needs ALPN h2'* ]]
}
for proxy in tcp http web; do
	await 10 asks_for_alpn "$(proxy_host "$proxy")"
done

# ---- refusals, without an agent ----------------------------------------------
use_certificate good
write_routes client
start_here
await_copies 1
stop_agent

# A source that is silent for KEEPER_SILENT_MS counts as dead, so a slower run is
# repeated if it fails the filter.
preview_in_time() {
	local began

	began=$(clock)
	"$KVMIRROR_RELEASE" failover "${!AT[@]}" --dry-run --json -c run.yaml >preview 2>preview.log
	[ $(($(clock) - began)) -lt 5000 ] || jq -e "all(.routes[]; $1)" preview
}

# expect_preview WHAT FILTER: the filter is true of each route's failover.
expect_preview() {
	await 30 preview_in_time "$2"
	equal "$1: routes" "${#AT[@]}" "$(jq '.routes | length' preview)"
	equal "$1" '' "$(jq -c ".routes[] | select(($2) | not) | [.route, .reason, .next]" preview)"
}
expect_refusal() { expect_preview "$1" ".needs_force and (tostring | test(\"$1\"))"; }

EXPIRED='client.pem expired on 2021-01-01T00:00:00Z'
for version in 1.2 1.3; do
	note "TLS $version"
	printf '%s\n' 'openssl_conf = a' '[a]' 'ssl_conf = b' '[b]' 'system_default = c' '[c]' \
		"MaxProtocol = TLSv$version" >openssl.cnf
	export OPENSSL_CONF=$T/openssl.cnf
	write_routes ''
	expect_refusal 'options cert and key'
	write_routes client
	use_certificate early
	expect_refusal 'client.pem is not valid before 2098-01-01'
	use_certificate orphan
	expect_refusal 'a CA in the chain .*client.pem expired on 2022-01-01'
	use_certificate stranger
	expect_refusal 'accept our client certificate .*client.pem'
	use_certificate expired
	expect_refusal "$EXPIRED"
done
refuse "failover" 1 kv_here failover etcd
said "$EXPIRED"

# ---- with an agent -----------------------------------------------------------
all_routes_show() { "$KVMIRROR_RELEASE" status -c run.yaml --json | jq -e "all(.routes[]; $1)"; }

start_here
await 10 all_routes_show "(tostring | contains(\"$EXPIRED\")) and .advice == null"
expect_refusal "$EXPIRED"
use_certificate good
put_everywhere 2
await_copies 2

# ---- dead servers, behind proxies that accept any client ---------------------
for server in t e z c old {etcd,zk,consul}-haproxy {etcd,consul}-nginx; do
	proc_kill "$server"
done
use_certificate expired
for kind in etcd zk consul; do
	haproxy_start "$kind-haproxy" "$BIND alpn h2,http/1.1" 'retries 0' "server s $DEAD"
done
nginx_start etcd-nginx 'ssl http2' "$NGINX_TLS" "location / { grpc_pass $DEAD; }"
nginx_start consul-nginx ssl "$NGINX_TLS" "location / { proxy_pass http://$DEAD; }"
await 10 all_routes_show '.advice.reason == "source_down"'
expect_preview "dead" '.source_answers == false and .needs_force == false'
stop_agent
expect_preview "dead, without an agent" '.source_answers == false and .needs_force == false'

echo PASS
