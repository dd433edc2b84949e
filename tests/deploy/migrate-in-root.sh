#!/usr/bin/env bash
# migrate-in-root.sh ROOT: migrates ZooKeeper to etcd with ROOT's /usr/bin/kvmirror, as
# a user without rights, with TLS, SASL and DNS. It changes ROOT's /etc. The servers
# run outside of ROOT, in a network namespace of this script's own.
[ -n "${KVTEST_OWN_NETWORK:-}" ] || KVTEST_OWN_NETWORK=1 exec unshare --net "$0" "$@"
. "$(dirname "$0")/../fixtures/lib.sh"
R=$(realpath "$1")
cd "$T" || exit 1
ip link set lo up

as_user=(env -i PATH=/usr/bin:/usr/sbin:/bin HOME=/tmp chroot --userspec=54321:54321 "$R")
kv_inside() { "${as_user[@]}" kvmirror "$@"; }

# ---- servers -----------------------------------------------------------------
proc_start dns dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts \
	--listen-address=127.0.0.1 --bind-interfaces --local=/test/ --address=/zk.test/127.0.0.1
echo 'nameserver 127.0.0.1' >"$R/etc/resolv.conf"
# As on a host that leaves all names to systemd-resolved's plugin.
echo 'hosts: myhostname resolve' >"$R/etc/nsswitch.conf"

etcd_start e --tls
{ openssl pkcs8 -topk8 -nocrypt -in certs/server.key && cat certs/server.pem; } >server.pem
echo 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_joe="pw"; };' >jaas.conf
free_ports 2
zk_tls=${PORTS[0]} consul_tls=${PORTS[1]}
ZK_JAVA="$ZK_JAVA_CHEAP -Djava.security.auth.login.config=$T/jaas.conf"
zk_start z "secureClientPort=$zk_tls" ssl.clientAuth=none \
	authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider \
	serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory \
	"ssl.keyStore.location=$T/server.pem" ssl.keyStore.type=PEM
await 30 port_taken "$zk_tls"
consul_plan c "cert_file = \"$T/certs/server.pem\"" "key_file = \"$T/certs/server.key\""
sed -i "s/dns = -1/& https = $consul_tls/" c.hcl
consul_launch c
consul_ready c

install -m 600 -o 54321 <(echo pw) "$R/tmp/password"
ZK="zks://zk.test:$zk_tls/app?server_name=localhost&sasl=digest-md5&user=joe&password=file:/tmp/password"
ETCD=$(etcd_uri e /app | sed s/127.0.0.1/localhost/)
CONSUL=consuls://localhost:$consul_tls/app

note "each distribution's CA certificates are found"
rm -rf "$R"/etc/{ssl,pki}
for uri in "$ZK" "$ETCD" "$CONSUL"; do
	refuse "no CA" 3 kv_inside store put "$uri" /ca x
	said certificate
done
for bundle in /etc/ssl/certs/ca-certificates.crt /etc/ssl/cert.pem /etc/pki/tls/certs/ca-bundle.crt; do
	rm -rf "$R"/etc/{ssl,pki}
	install -D -m 644 certs/ca.pem "$R$bundle"
	for uri in "$ZK" "$ETCD" "$CONSUL"; do
		check "$bundle" kv_inside store put "$uri" /ca x
	done
done
install -m 644 certs/other-ca.pem "$R/tmp"
for uri in "$ZK" "$ETCD" "$CONSUL"; do
	refuse "another CA" 3 "${as_user[@]}" env SSL_CERT_FILE=/tmp/other-ca.pem kvmirror store get "$uri" /ca
done

note "the host's OpenSSL configuration is not read"
printf '%s\n' 'openssl_conf = a' '[a]' 'alg_section = b' '[b]' 'default_properties = fips=yes' |
	install -D -m 644 /dev/stdin "$R/usr/lib/ssl/openssl.cnf"
for uri in "$ZK" "$ETCD" "$CONSUL"; do
	check "a host in FIPS mode" kv_inside store get "$uri" /ca
done

note "a name may end with a dot"
check ZooKeeper kv_inside store get "${ZK/=localhost/=localhost.}" /ca
check etcd kv_inside store get "$ETCD?server_name=localhost." /ca

note "copy, follow and reload"
check "libzookeeper writes" kv_inside store put "zk://zk.test:${ZK_PORT[z]}/app" /größe $'\xff\x80'
conf=(-c /tmp/app.yaml)
kv_inside init "$ZK" "$ETCD?acls=open" >"$R/tmp/app.yaml" || fail init
proc_start agent "${as_user[@]}" kvmirror run "${conf[@]}"
check wait kv_inside wait app "${conf[@]}"
check "the first copy" etcd_has /app/größe $'\xff\x80'
echo "put /app/db one" | zk_do z
await 30 etcd_has /app/db one
equal "the name of the process" kvmirror "$(<"/proc/$(proc_pid agent)/comm")"
proc_signal agent HUP
await 30 grep -q "configuration read again" agent.log

note "switch"
check cutover kv_inside cutover app "${conf[@]}" --quiet 1s \
	--freeze 'env >/tmp/frozen; sh -c "kill -PIPE \$\$"; [ $? = 141 ]'
check "the freeze command has run" grep ^PATH= "$R/tmp/frozen"
equal "its settings for libraries" '' "$(grep -E '^(LD_|SASL_|SSL_|OPENSSL_)' "$R/tmp/frozen")"
check "a write at etcd" ectl e put /app/db two
is_copied_back() { [ "$(kv_inside store get "$ZK" /db)" = two ]; }
await 30 is_copied_back
check finish kv_inside cutover app "${conf[@]}" --finish
proc_stop agent || fail "the agent ended with $?"
echo PASS
