#!/usr/bin/env bash
# test_lease_rights.sh: a token's lease also has a key outside the route's prefix. Newer etcds
# then let kvmirror neither renew nor use that lease, so the reverse route takes another one.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need jq
cd "$T" || exit 1
export PASSWORD=mpw
uri_of() { etcd_uri "$1" "/m?user=m&password=env:PASSWORD"; }
lease_at() { ectl "$1" get /m/token -w fields | sed -n 's/^"Lease" : //p'; }
has_moved() { [ "$(lease_at old)" -gt 0 ] && [ "$(lease_at old)" != "$ORIGINAL" ]; }
# change_token VALUE
change_token() {
	check "put" ectl new put --ignore-lease /m/token "$1"
	await 60 key_is "$(uri_of old)" /token "$1"
	check "wait" kv_here wait app-back --timeout 60s
	check "it is leased" has_moved
}

use_etcd 3.5
for server in old new; do
	etcd_start $server
	etcd_auth $server
	check "the prefix's own key" ectl $server role grant-permission m readwrite /m
	check "the marks" ectl $server role grant-permission m readwrite --prefix /.kvmirror/
done
lease=$(ectl old lease grant 3600 | cut -d ' ' -f 2)
check "a token" ectl old put --lease "$lease" /m/token 1
check "another key" ectl old put --lease "$lease" /other 1
ORIGINAL=$(lease_at old)
echo "{state: app.db, routes: [{name: app, source: '$(uri_of old)', target: '$(uri_of new)'}]}" >run.yaml
start_here
check "wait" kv_here wait app --timeout 60s
check "cutover" kv_here cutover app --quiet 0.1
await 60 has_moved
change_token 2

note "the same after a restart"
stop_agent
start_here
change_token 3
check "back" kv_here cutover app --back --quiet 0.1
stop_agent
echo PASS
