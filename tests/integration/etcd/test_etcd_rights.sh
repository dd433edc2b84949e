#!/usr/bin/env bash
# test_etcd_rights.sh: the user of an etcd target may read the whole prefix, and
# write only a part of it. The other keys are quarantined, and come by
# themselves with the right. A user who may write nothing fails the route.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need jq

export XDG_STATE_HOME=$T/xdg
cd "$T" || exit 1

etcd_start a
etcd_start b --tls --client-cert
etcd_auth b
echo pw >"$T/pw"
CERT="ca=$T/certs/ca.pem&cert=$T/certs/client.pem&key=$T/certs/client.key"
A=$(etcd_uri a /app)

admin() { ectl b "$@" >/dev/null || fail "etcdctl $*"; }
# add_user NAME: with a role of that name.
add_user() {
	admin user add "$1:pw"
	admin role add "$1"
	admin user grant-role "$1" "$1"
}
# to PREFIX [USER]: the target. Without a user, the certificate names one.
to() { B="$(etcd_uri b "$1")?$CERT${2:+&user=$2&password=file:$T/pw}"; }
# put_in_batches VALUE KEY...: in transactions of 100.
put_in_batches() {
	printf "put /app/%s $1\n" "${@:2}" | split -l 100 - "$T/txn."
	for part in "$T"/txn.*; do
		{ echo && cat "$part" && printf '\n\n'; } | ectl a txn >/dev/null ||
			fail "put"
		rm "$part"
	done
}
b_has() { [ "$(ectl b get --print-value-only "$1")" = "$2" ]; }
keys_at() { ectl b get --keys-only --prefix "$1" | grep -c .; }
quarantine_list() { "$KVMIRROR_RELEASE" status "$A" "$B" --list quarantine; }
quarantined_keys_are() {
	"$KVMIRROR_RELEASE" status "$A" "$B" --json |
		jq -e ".routes[0].quarantine == $1"
}
sync_a_to_b() { "$KVMIRROR" sync "$A" "$B" >once.log 2>&1; }

# More keys than a plain transaction takes, with denied ones between others.
put_in_batches 1 open/{1..200} secret/{1..150} one one-more top/{1..20} zoo

# ---- a single pass: rights of two roles, for a prefix, a key, and a range -------
add_user part
admin role grant-permission part read /copy/ --prefix=true
admin role grant-permission part readwrite /copy/open/ --prefix=true
admin role add more
admin role grant-permission more write /copy/one
admin role grant-permission more write /copy/top/ /copy/zoo
admin user grant-role part more
to /copy part
sync_a_to_b
equal "a pass that leaves keys out" 1 $?
equal "keys that were written" 221 "$(keys_at /copy/)"
equal "keys that are listed" \
	"$(printf '/%s\n' one-more secret/{1..150} zoo | LC_ALL=C sort)" \
	"$(quarantine_list | cut -f 1 | LC_ALL=C sort)"
quarantine_list | grep -q "/zoo	.*no right to write it.*user part has no role" ||
	fail "the reason: $(quarantine_list | tail -n 1)"

# ---- a route that follows loses a right, and gets all -------------------------
agent_start live sync "$A" "$B" --follow --log-level debug
put_in_batches 2 open/1 secret/1 top/1
await 30 b_has /copy/top/1 2
b_has /copy/open/1 2 || fail "open/1 is missing"
admin role revoke-permission more /copy/top/ /copy/zoo
ectl a del /app/top/2 >/dev/null
put_in_batches 3 top/1 open/1
await 30 b_has /copy/open/1 3
await 30 quarantined_keys_are 154
b_has /copy/top/1 2 && b_has /copy/top/2 1 || fail "a denied key has changed"

admin role grant-permission more write /copy/ --from-key
await 120 quarantined_keys_are 0
await 30 "$KVMIRROR" diff "$A" "$B"
check "the log shows the phases" grep -q '"to":"FOLLOWING"' live.log
! grep -q FAILED live.log || fail "the route stopped"
proc_stop live || fail "SIGTERM ended with $?"

# ---- the user of a client certificate ------------------------------------------
NAME=$(openssl x509 -in "$T/certs/client.pem" -noout -subject | sed 's/.*= *//')
add_user "$NAME"
admin role grant-permission "$NAME" read /cert/ --prefix=true
admin role grant-permission "$NAME" readwrite /cert/open/ --prefix=true
to /cert
sync_a_to_b
equal "a pass with a certificate" 1 $?
equal "keys that were written" 200 "$(keys_at /cert/)"

# ---- the right to write elsewhere does not count -------------------------------
add_user reader
admin role grant-permission reader read /read/ --prefix=true
admin role grant-permission reader readwrite /read0 --from-key
admin role grant-permission reader readwrite /a /read/
to /read reader
sync_a_to_b
equal "a user who may only read" 3 $?
grep -q "user reader may not write below this prefix" once.log ||
	fail "it says: $(cat once.log)"
quarantined_keys_are 0 >/dev/null || fail "keys were quarantined: $(quarantine_list)"

# ---- ETCDCTL_USER is not used, and the error says what to write instead ----------
etcd_auth a
ETCDCTL_USER=root:hush sync_a_to_b
grep -q "ETCDCTL_USER is not read.*user=NAME&password=env:" once.log ||
	fail "no hint: $(cat once.log)"
! grep hush once.log || fail "the password is printed"
sync_a_to_b
equal "no login" 3 $?
! grep ETCDCTL_USER once.log || fail "a hint without the variable"
