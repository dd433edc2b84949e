#!/usr/bin/env bash
# test_zk_kerberos.sh: ZooKeeper with SASL GSSAPI: a Kerberos server and a
# ZooKeeper server that lets in nobody without a login; a keytab, a ticket
# cache, and what is said when one of them is missing. ACLs are copied.
#
#   kvmirror --ticket for zookeeper/localhost--> krb5kdc (unpacked, not installed)
#       `--the ticket--> ZooKeeper
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/zk_logins.bash"

need_zk
cd "$T" || exit 1
export XDG_STATE_HOME=$T/xdg
SUITE=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")
KRB=${KVTEST_DEBS:-$KVTEST_CACHE}/krb5-$SUITE
"$FIXTURES/get-deb.sh" "$KRB" "$SUITE" krb5-kdc krb5-admin-server libkdb5-10 \
	libkadm5srv-mit12 libkadm5clnt-mit12 libgssrpc4 libverto1 libverto-libev1 \
	libev4 >"$T/deb.log" 2>&1 || skip "Kerberos: $(head -n 1 "$T/deb.log")"
LIB=$(dirname "$(find "$KRB/usr/lib" -name 'libkdb5.so.*' -print -quit)")

free_ports 1
cat >krb5.conf <<-END
	[libdefaults]
	default_realm = KVMIRROR.TEST
	dns_lookup_kdc = false
	dns_lookup_realm = false
	dns_canonicalize_hostname = false
	rdns = false
	udp_preference_limit = 1
	[realms]
	KVMIRROR.TEST = {
	  kdc = 127.0.0.1:${PORTS[0]}
	}
	[dbmodules]
	db_module_dir = $LIB/krb5/plugins/kdb
END
cat >kdc.conf <<-END
	[kdcdefaults]
	kdc_listen = 127.0.0.1:${PORTS[0]}
	kdc_tcp_listen = 127.0.0.1:${PORTS[0]}
	[realms]
	KVMIRROR.TEST = {
	  database_name = $T/principals
	  key_stash_file = $T/stash
	}
END
export KRB5_CONFIG=$T/krb5.conf KRB5_KDC_PROFILE=$T/kdc.conf
krb() { LD_LIBRARY_PATH=$LIB "$KRB/usr/sbin/$1" "${@:2}" >>krb.log 2>&1; }
krb kdb5_util create -s -P master || fail "no realm"
for name in zookeeper/localhost joe ann; do
	krb kadmin.local addprinc -randkey "$name" || fail "no $name"
	krb kadmin.local ktadd -k "$T/${name%/*}.keytab" "$name" || fail "no keytab"
done
kdc_start() { proc_start kdc env "LD_LIBRARY_PATH=$LIB" "$KRB/usr/sbin/krb5kdc" -n; }
kdc_serves() { (exec 9<>"/dev/tcp/127.0.0.1/${PORTS[0]}") 2>/dev/null; }
kdc_start
await 30 kdc_serves

cat >jaas.conf <<-END
	Server {
	  com.sun.security.auth.module.Krb5LoginModule required
	  useKeyTab=true storeKey=true useTicketCache=false
	  keyTab="$T/zookeeper.keytab"
	  principal="zookeeper/localhost@KVMIRROR.TEST";
	};
END
ZK_JAVA="-Xmx512m -XX:TieredStopAtLevel=1 -Djava.security.krb5.conf=$T/krb5.conf"
ZK_JAVA+=" -Djava.security.auth.login.config=$T/jaas.conf"
zk_start s authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider \
	enforce.auth.enabled=true enforce.auth.schemes=sasl,digest
U="zk://localhost:${ZK_PORT[s]}/app?sasl=gssapi&timeout_ms=600000"

# kerberos_refused REASON URI
kerberos_refused() {
	refuse "$1" 3 "$KVMIRROR" store get "$2" /a
	grep -q "$1" "$T/check.out" || fail "why? $(cat "$T/check.out")"
}

note "nobody without a ticket or a keytab"
export KRB5CCNAME=FILE:$T/tickets
kerberos_refused "Kerberos: No Kerberos credentials available.*KRB5_CLIENT_KTNAME" "$U"

note "a keytab, whose ticket is kept in a file or in memory"
check "in memory" env KRB5CCNAME=MEMORY: KRB5_CLIENT_KTNAME="$T/joe.keytab" \
	"$KVMIRROR" store put "$U" /a one
kerberos_refused "No Kerberos credentials" "$U"
check "in a file" env KRB5_CLIENT_KTNAME="$T/joe.keytab" \
	"$KVMIRROR" store put "$U" /a two
kerberos_refused "Server kafka/localhost@KVMIRROR.TEST not found" "$U&sasl_server=kafka"
check "the name in full" "$KVMIRROR" store get "$U&sasl_server=zookeeper/localhost" /a

note "a ticket: no Kerberos server is needed any more"
proc_stop kdc
for reader in fast general; do
	equal "$reader" two "$("$KVMIRROR" store get "$U&reader=$reader" /a)"
done
check "lock" "$KVMIRROR" store lock "$U" /l -- true
check "a source" "$KVMIRROR" store put "sqlite:$T/a.db" /b 1
check "sync" "$KVMIRROR" sync "sqlite:$T/a.db" "$U"

note "a Kerberos server that is away is waited for"
kerberos_reads() { [ "$("$KVMIRROR_RELEASE" store get "$U" "$1" 2>/dev/null)" = "$2" ]; }
proc_start live env KRB5CCNAME=MEMORY: KRB5_CLIENT_KTNAME="$T/joe.keytab" \
	"$KVMIRROR" sync "sqlite:$T/a.db" "$U" --follow --log-level debug
await 60 grep -q "Cannot contact any KDC" live.log
kdc_start
check "a change" "$KVMIRROR_RELEASE" store put "sqlite:$T/a.db" /b 2
await 90 kerberos_reads /b 2
proc_stop live || fail "the route ended with $?"

note "ACLs are copied, and a revoked principal loses the copies"
kerberos_uri() { echo "zk://localhost:${ZK_PORT[s]}$1?sasl=gssapi&timeout_ms=600000"; }
ann_reads() {
	KRB5CCNAME=MEMORY: KRB5_CLIENT_KTNAME=$T/ann.keytab \
		"$KVMIRROR_RELEASE" store get "$(kerberos_uri "$1")" "$2"
}
expect_acls_follow s sasl:joe@KVMIRROR.TEST sasl:ann@KVMIRROR.TEST kerberos_uri ann_reads
