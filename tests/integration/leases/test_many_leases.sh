#!/usr/bin/env bash
# test_many_leases.sh: many keys, each on a lease of its own, go from one etcd to another. Both
# have passwords, and kvmirror has only the role that the manual gives it. With KVTEST_LONG=1,
# there are 100,000.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/many_leases.bash"
need_etcd
need jq sqlite3
cd "$T" || exit 1

KEYS=5000 # more than are renewed in one request
[ -z "${KVTEST_LONG:-}" ] || KEYS=100000
export PASSWORD=mpw
uri_with_role() { etcd_uri "$1" "/m?user=m&password=env:PASSWORD"; }
leases_at() { ectl "$1" lease list | head -n 1; }
lease_in_hex() { printf %x "$(ectl "$1" get "/m$2" -w fields | sed -n 's/^"Lease" : //p')"; }
renewals() { curl -s --noproxy '*' "http://$(etcd_endpoints t)/metrics" | sed -n 's/^etcd_debugging_lease_renewed_total //p'; }
has_renewed() { [ "$(renewals)" -ge "$1" ]; }

etcd_start s
etcd_start t
check "the keys" fill_with_leases "$KVMIRROR_RELEASE" "$(etcd_endpoints s)" /m "$KEYS" 1 3600
for server in s t; do
	etcd_auth $server
	check "the prefix's own key" ectl $server role grant-permission m readwrite /m
done
echo "{state: app.db, routes: [{name: app, source: '$(uri_with_role s)', target: '$(uri_with_role t)'}]}" >run.yaml

note "the first copy"
start_here
check "wait" kv_here wait app --timeout 10m
equal "leased copies" $KEYS "$(run_field leased)"
equal "leases" "found $KEYS leases" "$(leases_at t)"
check "the TTL" grep -q 'granted with TTL(3600s)' <(ectl t lease timetolive "$(lease_in_hex t /k000007)")
equal "renewals" 0 "$(renewals)"

note "a restart renews each lease once, and rewrites only the copy that has lost its lease"
stop_agent
revision=$(server_revision t)
check "revoke" ectl t lease revoke "$(lease_in_hex t /k000007)"
start_here
await 300 has_renewed $((KEYS - 1))
await 300 key_is "$(uri_with_role t)" /k000007 7
check "wait" kv_here wait app --timeout 10m
check "no more renewals than leases" test "$(renewals)" -le $KEYS
equal "writes, with the revocation" $((revision + 2)) "$(server_revision t)"
equal "conflicts" 0 "$(run_field conflicts)"
stop_agent
echo PASS
