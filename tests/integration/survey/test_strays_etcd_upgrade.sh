#!/usr/bin/env bash
# test_strays_etcd_upgrade.sh: an etcd cluster with passwords in which only some
# members name their leader, because 3.5.30 shows its status only to root.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need sqlite3 jq curl
. "$(dirname "$0")/../../lib/shell/stores.bash"
. "$(dirname "$0")/../../lib/shell/strays.bash"

use_etcd 3.5
NEW_PATH=$PATH
use_etcd 3.4
export PASSWORD=mpw

etcd_cluster_start e 3
store_start f sqlite
for i in 1 2 3; do ectl e put "/m/k$i" old >/dev/null || fail "put"; done
etcd_auth e
ectl e role grant-permission m readwrite /.kvmirror/ --prefix >/dev/null || fail "grant"
ectl e role grant-permission m readwrite /m >/dev/null || fail "grant"
SOURCE="$(etcd_uri e /m)?user=m&password=env:PASSWORD"
TARGET=$(store_uri f /app)
LAST=$(etcd_endpoints e3)

put_at() { ectl "$1" --user root:rootpw put "$2" "$3" >/dev/null || fail "put at $1"; }
# The others would stop if it could tell them that they are no members.
force_new_cluster() {
	etcd_stop e3
	free_ports 1
	ETCD_MORE[e3]+=" --force-new-cluster --listen-peer-urls http://127.0.0.1:${PORTS[0]}"
	etcd_restart e3
	etcd_healthy e1
	etcd_healthy e2
}
expect_no_diff_or_cutover() {
	refuse "diff" 3 "$KVMIRROR" diff "$SOURCE" "$TARGET" --timeout 2
	said "not one store ($LAST against"
	refuse "cutover" 1 km cutover app --dry-run
	said "stray server $LAST"
}

note "an upgraded member is no stray"
configure_route app "$SOURCE" "$TARGET"
run_agent
check "wait" km wait app --timeout 60
PATH=$NEW_PATH etcd_restart e1
refuse "the status of the upgraded member" 1 ectl e1 --user m:mpw endpoint status
put_at e2 /m/k1 upgraded
await 60 store_has f /app/k1 upgraded
check "diff" "$KVMIRROR" diff "$SOURCE" "$TARGET"
await 60 km cutover app --dry-run
await_fine
no_alarm "an upgraded member"

note "a stray that names no leader is found before anything is written"
PATH=$NEW_PATH force_new_cluster
await_stray source "$LAST"
expect_no_diff_or_cutover

note "and also if no member names its leader"
stop_agent
PATH=$NEW_PATH etcd_restart e2
etcd_healthy e1
put_at e2 /m/k2 new
run_agent
await 60 store_has f /app/k2 new
await_stray source "$LAST"
expect_no_diff_or_cutover
stop_agent
