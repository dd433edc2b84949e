#!/usr/bin/env bash
# test_etcd_undone.sh: while the target is down, a restore of the source undoes
# changes that the routes have received. The target must never get them.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/past.bash"
need_etcd
need curl jq
cd "$T" || exit 1

# The route `busy` has more changes than its batches take, so its watch keeps
# the last ones, and reports them before the lost connection.
TREES=(quiet busy)

source_revision() { ectl e get / -w json | jq .header.revision; }
mirror_tree() {
	printf 'state: %s.db\nroutes: [{name: app, source: "%s", target: "%s", rollback: hold}]\n' \
		"$1" "$(etcd_uri e "/$1")" "$(etcd_uri target "/$1")" >"$1.yaml"
	agent_start "$1" run -c "$1.yaml"
	check "the first copy" "$KVMIRROR" wait app -c "$1.yaml"
}
expect_good_copy() {
	check "$1: wait" "$KVMIRROR" wait app -c "$1.yaml" --timeout 60
	equal "$1: the keys" "$(ectl e get --prefix "/$1/")" "$(ectl target get --prefix "/$1/")"
	equal "$1: the setting's writes" 1 "$(ectl target get "/$1/setting" -w json | jq '.kvs[0].version')"
	check "$1: nothing is held" conf_shows "$1" '.phase == "FOLLOWING" and .health.level == "fine"'
}

etcd_start e
etcd_start target
for tree in "${TREES[@]}"; do
	put_many e "/$tree/old" 10
	check "put" ectl e put "/$tree/setting" good
	mirror_tree "$tree"
done

proc_kill target
put_many e /busy/new 2000
check "snapshot" ectl e snapshot save snapshot
for tree in busy quiet; do
	check "a bad delete" ectl e del --prefix "/$tree/old/"
	check "a bad put" ectl e put "/$tree/setting" bad
done
await 30 conf_shows quiet ".seen >= $(source_revision)"

proc_kill e
etcd_restore e snapshot
etcd_restart e
for key in a b c; do
	check "put" ectl e put "/quiet/later/$key" 1
	check "put" ectl e put "/busy/later/$key" 1
done
etcd_restart target

for tree in "${TREES[@]}"; do
	expect_good_copy "$tree"
done
# Its position is that of its own newest key, which the source still has.
check "busy: no full comparison" conf_shows busy '.counters.reconciles == 1'
stop_cleanly quiet
stop_cleanly busy

note "the route's position is beyond the snapshot, and a new key gets an earlier revision"
check "put" ectl e put /late/setting good
check "snapshot" ectl e snapshot save snapshot
for key in a b c; do
	check "put" ectl e put "/other/$key" 1
done
mirror_tree late
proc_kill target
check "a bad put" ectl e put /late/setting bad
await 30 conf_shows late ".seen >= $(source_revision)"
proc_kill e
etcd_restore e snapshot
proc_freeze late
etcd_restart e
for key in late/new other/{a,b,c,d,e}; do
	check "put" ectl e put "/$key" 1
done
proc_thaw late
etcd_restart target
expect_good_copy late
stop_cleanly late

echo PASS
