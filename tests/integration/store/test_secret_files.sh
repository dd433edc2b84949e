#!/usr/bin/env bash
# test_secret_files.sh: passwords, digests, certificates and keys are replaced in
# their files while kvmirror runs: it goes on with the new ones.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need jq

cd "$T" || exit 1
umask 077
# replace FILE TEXT: at once, as secrets are mounted.
replace() {
	printf '%s' "$2" >"$1.new"
	mv "$1.new" "$1"
}
renewed() { [ "$(grep -c "credentials were replaced in their file" "$1.log")" -ge "$2" ]; }

# ---- etcd: a password, another user, an outage -------------------------------
etcd_start e
etcd_auth e
replace user m
replace pw $'mpw\r\n' # as an editor of Windows leaves it
E="$(etcd_uri e /m)?user=file:user&password=file:pw"
expect_put sqlite:etcd.db /a 1
agent_start etcd sync --follow sqlite:etcd.db "$E" --state etcd.state
await 30 key_is "$E" /a 1

replace pw second
ectl e user passwd m --interactive=false <<<second >/dev/null || fail "passwd"
expect_put sqlite:etcd.db /a 2
await 30 key_is "$E" /a 2
await 10 renewed etcd 1

ectl e user add n:npw >/dev/null && ectl e user grant-role n m >/dev/null ||
	fail "another user"
replace user n
replace pw $'npw\r\n\r\n'
ectl e user delete m >/dev/null || fail "user delete"
expect_put sqlite:etcd.db /a 3
await 30 key_is "$E" /a 3

# The server first: the route fails, and comes back when the file is there.
ectl e user passwd n --interactive=false <<<final >/dev/null || fail "passwd"
expect_put sqlite:etcd.db /a 4
fails() { phases_of --state etcd.state | grep FAILED; }
await 30 fails
replace pw final
await 60 key_is "$E" /a 4
grep -E 'mpw|second|npw|final' etcd.log && fail "a password is in the log"
proc_stop etcd || fail "etcd: SIGTERM ended with $?"
refuse "a file needs no restart" 1 grep "restart kvmirror" etcd.log

# These secrets are fixed when the process starts. With `ha`, the lock is refused.
replace old npw
check "the right to lock" ectl e role grant-permission m readwrite /.kvmirror/ --prefix=true
asks_for_restart() {
	"$KVMIRROR_RELEASE" status -c fixed.yaml "$1" --json |
		jq -r '.routes[0].error' | grep "if $2 has changed, restart kvmirror"
}
for ha in no yes; do
	cat >fixed.yaml <<-END
		state: fixed-$ha.state
		ha: $ha
		routes:
		  - {name: out, source: "$(etcd_uri e /m/a)?user=n&password=env:OLD", target: "${E/\?//b?}"}
		  - {name: in, source: "${E/\?//c?}", target: "$(etcd_uri e /m/d)?user=n&password=cred:old"}
	END
	OLD=npw CREDENTIALS_DIRECTORY=$T agent_start fixed run -c fixed.yaml
	await 30 asks_for_restart out env:OLD
	await 30 asks_for_restart in cred:old
	proc_stop fixed || fail "SIGTERM ended with $?"
done
refuse "a single call" 3 env OLD=npw "$KVMIRROR" sync "$(etcd_uri e /m)?user=n&password=env:OLD" sqlite:once.db --stateless
not_said restart
etcd_stop e

# ---- ZooKeeper: a digest, at the source and at the target --------------------
# lock_for PATH OLD NEW: its ACL is that of NEW from now on.
lock_for() {
	[ -z "$2" ] || zk_do z "$2" <<<"openup $1"
	zk_do z "$3" <<<"closeoff $1"
}
zk_start z
replace digest $'joe:old\n\n \n' # blank lines are no part of the password
zk_do z <<-END
	put /app/open 1
	put /app/sec 1
	put /app/sec/below 1
	null /copy
END
lock_for /app/sec '' joe:old
lock_for /copy '' joe:old
for reader in fast general; do
	S="$(zk_uri z /app)?reader=$reader&digest=file:digest"
	agent_start "$reader" sync --follow "$S" "sqlite:$reader.db" \
		--state "$reader.state"
	await 30 key_is "sqlite:$reader.db" /sec 1
done
expect_put sqlite:zk.db /a 1
agent_start copy sync --follow sqlite:zk.db \
	"$(zk_uri z /copy)?digest=file:digest" --state copy.state
await 30 key_is "$(zk_uri z /copy)?digest=file:digest" /a 1

replace digest joe:new
lock_for /app/sec joe:old joe:new
lock_for /copy joe:old joe:new
zk_do z joe:new <<<'put /app/sec 2'
expect_put sqlite:zk.db /b 2
for reader in fast general; do
	await 30 key_is "sqlite:$reader.db" /sec 2
	await 10 renewed "$reader" 1
	equal "$reader: quarantine" '' \
		"$("$KVMIRROR_RELEASE" status --state "$reader.state" --list quarantine)"
	proc_stop "$reader" || fail "$reader: SIGTERM ended with $?"
done
await 30 key_is "$(zk_uri z /copy)?digest=file:digest" /b 2
renewed copy 1 || fail "the target took the old digest"
proc_stop copy || fail "copy: SIGTERM ended with $?"
zk_stop z

# ---- certificates and keys of etcd and Consul, all at once -------------------
certs() {
	"$FIXTURES/make_certs.sh" "$T/fresh" >certs.log 2>&1 || fail "certificates"
	mkdir -p certs
	cp fresh/* certs/
	rm -r fresh
}
certs
etcd_start t --tls --client-cert
free_ports 1
PORT=${PORTS[0]}
consul_start c "cert_file = \"$T/certs/server.pem\"" \
	"key_file = \"$T/certs/server.key\"" "ca_file = \"$T/certs/ca.pem\"" \
	'verify_incoming_https = true'
sed -i "s/ports {/ports { https = $PORT/" c.hcl
consul_restart c
TLS="ca=$T/certs/ca.pem&cert=$T/certs/client.pem&key=file:$T/certs/client.key"
S="$(etcd_uri t /app)?$TLS"
D="consuls://127.0.0.1:$PORT/app?$TLS"
expect_put "$S" /a 1
agent_start tls sync --follow "$S" "$D" --state tls.state
await 30 key_is "$(consul_uri c /app)" /a 1
certs
etcd_restart t
consul_restart c
expect_put "$S" /a 2
await 60 key_is "$(consul_uri c /app)" /a 2
proc_stop tls || fail "tls: SIGTERM ended with $?"
for uri in "$S" "$D"; do
	"$KVMIRROR" store get "${uri/ca=*ca.pem/insecure_skip_verify=yes}" /a \
		>out.log 2>err.log || fail "insecure_skip_verify: $(cat err.log)"
	equal "insecure_skip_verify warns" 1 \
		"$(grep -c 'insecure_skip_verify: anyone' err.log)"
done

# Without TLS. 0.0.0.0 is this machine, but counts as another one.
replace both joe:right
for options in 'etcd:user=joe&password=file:both' zk:digest=file:both \
	consul:token=file:both 'consul:user=joe&password=file:both'; do
	for warnings in 0.0.0.0=1 127.0.0.1=0; do
		refuse "no target" 2 "$KVMIRROR" diff \
			"${options%%:*}://${warnings%=*}:1/app?${options#*:}" sqlite:none.db
		equal "warnings for $options at ${warnings%=*}" "${warnings#*=}" \
			"$(grep -c 'over the network unencrypted' check.out)"
	done
done

# ---- what a file must not be -------------------------------------------------
replace latin $'a\nt\xf6ken'
refuse "another encoding" 2 "$KVMIRROR" store get \
	"$(consul_uri c /app)?token=file:latin" /a
grep -q "option token: latin: line 2: invalid UTF-8; convert the file" check.out ||
	fail "$(cat check.out)"

# What everybody may read is told, once; a folder above it may close it.
chmod 755 "$T"
replace token ''
printf 'anonymous' >token
chmod 644 token
readable_warnings() {
	"$KVMIRROR" store get "$(consul_uri c /app)?token=file:token" /a 2>&1 |
		grep -c "a secret file is readable by every user of this machine.*token"
}
[ "$(stat -c %A "$(dirname "$T")" | cut -c 10)" != x ] ||
	equal "warnings" 1 "$(readable_warnings)"
chmod 700 "$T"
equal "warnings in a closed folder" 0 "$(readable_warnings)"
echo PASS
