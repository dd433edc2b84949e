#!/usr/bin/env bash
# test_strays_etcd.sh: a member of an etcd cluster comes back as a cluster of its
# own, at the target and at the source.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need sqlite3 jq curl
. "$(dirname "$0")/../../lib/shell/stores.bash"
. "$(dirname "$0")/../../lib/shell/strays.bash"

etcd_cluster_start e 3
store_start f sqlite
STORE_KIND[e1]=etcd STORE_KIND[e2]=etcd
FIRST=$(etcd_endpoints e1)
MEMBERS=${ETCD_CLUSTER[e1]}

stray_is_empty() { equal "keys at the stray member" '' "$(ectl e1 get '' --prefix)"; }
# Its data is kept, so that it can return.
split_off() {
	proc_kill e1
	mv "$T/data-e1" "$T/member"
	ETCD_CLUSTER[e1]=${MEMBERS%%,*}
	etcd_restart e1
}
repair() {
	proc_kill e1
	rm -rf "$T/data-e1"
	mv "$T/member" "$T/data-e1"
	ETCD_CLUSTER[e1]=$MEMBERS
	etcd_restart e1
}

note "members that are restarted or hang are no strays"
store_fill f /app 1 20 old
configure_route in "$(store_uri f /app)" "$(etcd_uri e /in)" 'ha: {ttl: 10s}'
run_agent
await 30 store_has e2 /in/k20 old-20
etcd_restart e1
etcd_freeze e3
store_put f /app/k1 restarted
await 60 store_has e2 /in/k1 restarted
etcd_thaw e3
await 60 km cutover in --dry-run
no_alarm "a restarted member"

note "the target's first member splits off while the agent runs"
split_off
store_put f /app/k2 new
await 60 store_has e2 /in/k2 new
await_stray target "$FIRST"

note "and is still left alone after a restart"
stop_agent
store_put f /app/k3 new
run_agent
check "wait" km wait in --timeout 60
check "the cluster has the change" store_has e2 /in/k3 new
await_stray target "$FIRST"
check "diff" km diff in
check "diff --owned" km diff in --owned
check "verify" km ctl verify in
refuse "cutover" 1 km cutover in
said "stray server $FIRST"
stop_agent
check "failover" km failover in --dry-run
said "warning: at the target, stray server $FIRST"
stray_is_empty

note "without a state file, nothing is compared or written"
refuse "diff" 3 "$KVMIRROR" diff "$(store_uri f /app)" "$(etcd_uri e /in)" --timeout 2
said "not one store ($FIRST against"
refuse "sync" 3 "$KVMIRROR" sync "$(store_uri f /app)" "$(etcd_uri e /new)" --timeout 2
equal "keys in the cluster" '' "$(store_dump e2 /new)"
stray_is_empty

note "the alarm ends when the member is repaired"
run_agent
await_stray target "$FIRST"
repair
await_fine
stop_agent

note "a member that is forced into a new cluster keeps the ID and the revision"
etcd_stop e1
cp -r "$T/data-e1" "$T/member"
usual=${ETCD_MORE[e1]}
# The others would stop if it could tell them that they are no members.
free_ports 1
ETCD_MORE[e1]+=" --force-new-cluster --listen-peer-urls http://127.0.0.1:${PORTS[0]}"
etcd_restart e1
etcd_healthy e2
configure_route forced "$(store_uri f /app)" "$(etcd_uri e /forced)"
run_agent
await_stray target "$FIRST"
stop_agent
equal "keys at that member" '' "$(store_dump e1 /forced)"
ETCD_MORE[e1]=$usual
repair

note "a stray member of the source has other values"
sync_out() { "$KVMIRROR" sync "$(etcd_uri e /in)" "$(store_uri f /out)" --state "$T/out.state"; }
check "first copy" sync_out
split_off
store_fill e1 /in 1 20 wrong
store_put e2 /in/k4 right
check "second copy" sync_out
said "stray server $FIRST"
equal "the copy" "$(store_dump e2 /in)" "$(store_dump f /out)"

note "two clusters with the same ID differ in their revisions"
etcd_stop e2
etcd_stop e3
etcd_start twin
proc_kill twin
rm -rf "$T/data-twin"
# The ID follows from the token and the advertised peer address.
read -r -a first_ports <<<"${ETCD_PORTS[e1]}"
ETCD_TOKEN[twin]=${ETCD_TOKEN[e1]}
ETCD_CLUSTER[twin]=twin=http://127.0.0.1:${first_ports[1]}
ETCD_MORE[twin]+=" --initial-advertise-peer-urls http://127.0.0.1:${first_ports[1]}"
etcd_restart twin
cluster_id() { ectl "$1" get / -w fields | grep ClusterID; }
equal "the IDs" "$(cluster_id e1)" "$(cluster_id twin)"
refuse "sync" 3 "$KVMIRROR" sync "$(store_uri f /app)" \
	"etcd://$FIRST,$(etcd_endpoints twin)/new" --timeout 2
said "not one store"

note "a user with rights to one prefix can ask each server"
etcd_auth twin
line_start relay "${ETCD_PORTS[twin]%% *}" 0 0
narrow() {
	PASSWORD=mpw "$KVMIRROR" sync "$(store_uri f /app)" --state "$T/narrow.state" \
		"etcd://$1,$(etcd_endpoints twin)/m?user=m&password=env:PASSWORD" --timeout 10
}
check "two addresses of one server" narrow "127.0.0.1:${LINE_PORT[relay]}"
! grep disagree "$T/check.out" || fail "a false alarm"
check "one of them becomes another store" narrow "$FIRST"
said "stray server $FIRST"
