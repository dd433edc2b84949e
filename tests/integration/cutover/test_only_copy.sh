#!/usr/bin/env bash
# test_only_copy.sh: an etcd loses its data, or is restored from a snapshot. The
# backup in a file survives the first, and deleted keys do not survive the second.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/stores.bash"
need_etcd
need sqlite3

# Even a route that follows a rollback holds its deletes.
sync_pass() { "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$STATE" --rollback follow "$@"; }
wipe_etcd() {
	etcd_stop e
	rm -r "$T/data-e"
	etcd_restart e
}

store_start e etcd
store_start f sqlite

note "a wiped source, and then one new key"
store_fill e /app 1 40 v
route e /app f /seen
follow --rollback follow
wipe_etcd
await 30 is_held
source_put /new 1
await 30 target_is /new 1
follow_stop
for option in --dry-run --quiet; do
	refuse "sync $option" 1 sync_pass "$option"
	said "the source was empty, and still lacks 40 of 40"
done
equal "keys in the backup" 41 "$(target_count)"
said "--max-delete 40"
check "release" sync_pass --max-delete 40
equal "keys after the release" 1 "$(target_count)"

note "the application writes before kvmirror looks"
store_fill e /app 1 7 v
route e /app f /unseen
check "backup" sync_pass
wipe_etcd
source_put /k1 again
refuse "sync" 1 sync_pass
said "replaced or rolled back"
equal "keys in the backup" 8 "$(target_count)"

note "a restored target"
store_fill f /app 1 20 v
route f /app e /copy
check "copy" sync_pass
store_put e /copy/theirs 1
check "snapshot" ectl e snapshot save "$T/snapshot"
store_del e /copy/theirs
source_del /k7
check "delete" sync_pass
etcd_stop e
etcd_restore e "$T/snapshot" --initial-cluster-token another
etcd_restart e
refuse "dry run" 1 sync_pass --dry-run
said "the target was restored"
agent_start "$AGENT" sync "$SOURCE" "$TARGET" --state "$STATE" --follow --log-level info
await 30 is_held
check "the log counts" grep '"deleted_before":1,"others":1' "$T/$AGENT.log"
check "status" "$KVMIRROR" status --state "$STATE" --key /k7
said "held until you release it"
refuse "verify" 1 "$KVMIRROR" ctl verify sync --wait --state "$STATE"
said "with the delete held"
check "release" "$KVMIRROR" ctl release sync --hold "$(status hold)" --state "$STATE"
await 30 target_is /k7 ''
equal "a key of somebody else" 1 "$(target_get /theirs)"
follow_stop

echo PASS
