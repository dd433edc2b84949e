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

etcd_start e
etcd_start target
for tree in "${TREES[@]}"; do
	put_many e "/$tree/old" 10
	check "put" ectl e put "/$tree/setting" good
	printf 'state: %s.db\nroutes: [{name: app, source: "%s", target: "%s", rollback: hold}]\n' \
		"$tree" "$(etcd_uri e "/$tree")" "$(etcd_uri target "/$tree")" >"$tree.yaml"
	agent_start "$tree" run -c "$tree.yaml"
	check "the first copy" "$KVMIRROR" wait app -c "$tree.yaml"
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
	check "$tree: wait" "$KVMIRROR" wait app -c "$tree.yaml" --timeout 60
	equal "$tree: the keys" "$(ectl e get --prefix "/$tree/")" "$(ectl target get --prefix "/$tree/")"
	equal "$tree: the setting's writes" 1 "$(ectl target get "/$tree/setting" -w json | jq '.kvs[0].version')"
	check "$tree: no full comparison" conf_shows "$tree" '.phase == "FOLLOWING" and .counters.reconciles == 1'
	stop_cleanly "$tree"
done

echo PASS
