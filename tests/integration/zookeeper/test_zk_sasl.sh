#!/usr/bin/env bash
# test_zk_sasl.sh: ZooKeeper with SASL DIGEST-MD5: a server that lets in nobody
# else, over TLS; who is refused, and whether the reason is told at once; znodes
# that only one user may read.
. "$(dirname "$0")/../../fixtures/lib.sh"

need_zk
need openssl
cd "$T" || exit 1
export XDG_STATE_HOME=$T/xdg
PROVIDER=authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
cat >jaas.conf <<-END
	Server {
	  org.apache.zookeeper.server.auth.DigestLoginModule required
	  user_joe="right"
	  user_ann="other";
	};
END
printf right >joe.password
printf wrong >wrong.password
chmod 600 ./*.password
"$FIXTURES/make_certs.sh" certs >certs.log 2>&1 || fail "no certificates"
{ openssl pkcs8 -topk8 -nocrypt -in certs/server.key && cat certs/server.pem; } \
	>certs/server-all.pem || fail "no certificate for Java"
free_ports 1
TLS=${PORTS[0]}
ZK_JAVA="-Xmx512m -XX:TieredStopAtLevel=1"
zk_start plain
ZK_JAVA+=" -Djava.security.auth.login.config=$T/jaas.conf"
zk_start open "$PROVIDER" enforce.auth.enabled=true enforce.auth.schemes=sasl,digest
zk_start s "$PROVIDER" sessionRequireClientSASLAuth=true \
	"secureClientPort=$TLS" secureClientPortAddress=127.0.0.1 \
	serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory \
	"ssl.keyStore.location=$T/certs/server-all.pem" ssl.keyStore.type=PEM \
	"ssl.trustStore.location=$T/certs/ca.pem" ssl.trustStore.type=PEM \
	ssl.clientAuth=none

# No answer in time would be another reason: it comes long before that.
LONG=timeout_ms=600000
S="$(zk_uri s /app)?$LONG"
login() { printf 'sasl=digest-md5&user=%s&password=file:%s' "$1" "$T/$2.password"; }
JOE=$(login joe joe)
SECURE="zks://127.0.0.1:$TLS/app?$LONG&ca=$T/certs/ca.pem&$JOE"

# sasl_refused REASON ARGUMENTS...
sasl_refused() {
	refuse "$2 $3" 3 "$KVMIRROR" "${@:2}"
	grep -q "$1" "$T/check.out" || fail "why? $(cat "$T/check.out")"
}

# nobody REASON URI: neither reads nor writes nor locks.
nobody() {
	sasl_refused "$1" store get "$2" /a
	sasl_refused "$1" store put "$2" /a 1
	sasl_refused "$1" store lock "$2" /l -- true
}

note "without credentials, and with others"
check "a source" "$KVMIRROR" store put "sqlite:$T/a.db" /a 1
nobody "requires authentication: add" "$S&reader=general"
sasl_refused "requires authentication" store get "$S&reader=fast" /a
sasl_refused "requires authentication" sync "$S" "sqlite:$T/b.db"
sasl_refused "requires authentication" sync "sqlite:$T/a.db" "$S"
export DIGEST=joe:right
sasl_refused "than the option digest: add sasl=" store get "$S&digest=env:DIGEST" /a
sasl_refused "requires authentication" store get "$(zk_uri open /app)?$LONG" /a

note "a wrong password; a server without SASL"
nobody "SASL: the server refuses user joe" "$S&$(login joe wrong)"
sasl_refused "refuses user joe" sync "sqlite:$T/a.db" "$S&$(login joe wrong)"
sasl_refused "or is not set up for SASL" store get "$(zk_uri plain)?$LONG&$JOE" /a
# A server in FIPS mode gives the same answer to the first message.
grep -q "zookeeper.fips-mode=false" "$T/check.out" || fail "why? $(cat "$T/check.out")"
! grep -q "and password" "$T/check.out" || fail "the password is blamed"

note "who is let in reads, writes, locks and follows, over TLS as well"
for uri in "$S&$JOE" "$SECURE"; do
	check "put" "$KVMIRROR" store put "$uri" /d/a one
	for reader in fast general; do
		equal "$reader" one "$("$KVMIRROR" store get "$uri&reader=$reader" /d/a)"
	done
	check "lock" "$KVMIRROR" store lock "$uri" /l -- true
	check "delete" "$KVMIRROR" store delete "$uri" /d/a
done
proc_start live "$KVMIRROR" sync "sqlite:$T/a.db" "$SECURE" --follow
sasl_reads() { [ "$("$KVMIRROR_RELEASE" store get "$S&$JOE" "$1" 2>/dev/null)" = "$2" ]; }
await 60 sasl_reads /a 1
zk_restart s
check "a change" "$KVMIRROR_RELEASE" store put "sqlite:$T/a.db" /a 2
await 60 sasl_reads /a 2
proc_stop live || fail "the route ended with $?"
check "equal" "$KVMIRROR" diff "sqlite:$T/a.db" "$S&$JOE"

note "znodes for one user alone; what kvmirror makes is open to all"
O=$(zk_uri open /app)
zk_do open joe:right <<-END
	put /app/theirs secret
	only /app/theirs joe
END
equal "joe reads it" secret "$("$KVMIRROR" store get "$O?$JOE" /theirs)"
printf other >ann.password
refuse "ann does not" 3 "$KVMIRROR" store get "$O?$(login ann ann)" /theirs
grep -q "may not be read" "$T/check.out" || fail "why? $(cat "$T/check.out")"
check "joe writes" "$KVMIRROR" store put "$O?$JOE" /made 1
equal "everybody reads it" 1 "$("$KVMIRROR" store get "$O?digest=env:DIGEST" /made)"
equal "ann, too" 1 "$("$KVMIRROR" store get "$O?$(login ann ann)" /made)"
check "ACLs are copied" "$KVMIRROR" sync "$O?$JOE&acls=copy" \
	"$(zk_uri open /copy)?$JOE&acls=copy" --state "$T/acl.state"
equal "joe reads the copy" secret "$("$KVMIRROR" store get "$(zk_uri open /copy)?$JOE" /theirs)"
refuse "ann does not" 3 "$KVMIRROR" store get "$(zk_uri open /copy)?$(login ann ann)" /theirs
grep -q "may not be read" "$T/check.out" || fail "why? $(cat "$T/check.out")"

note "a password that is replaced in its file is read again"
cp wrong.password late.password
nobody "refuses user joe" "$S&$(login joe late)"
proc_start live "$KVMIRROR" sync "sqlite:$T/a.db" "$S&$(login joe late)" --follow \
	--state "$T/late.state"
await 60 grep -q "refuses user joe" live.log
printf right >late.password
check "a change" "$KVMIRROR_RELEASE" store put "sqlite:$T/a.db" /a 3
await 90 sasl_reads /a 3
proc_stop live || fail "the route ended with $?"
