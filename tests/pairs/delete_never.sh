#!/usr/bin/env bash
# delete_never.sh etcd|zk|consul: with `rollback: hold`, a route or a `sync` that
# deletes nothing still waits if its source has lost keys.
. "$(dirname "$0")/../fixtures/lib.sh"
KIND=$1
. "$FIXTURES/../pairs/busy_source.bash"
export XDG_STATE_HOME=$T/xdg

sync_without_deletes() {
	"$KVMIRROR" sync "$SOURCE" "$(etcd_uri t /once)" --rollback hold --delete never
}
counts_lost_keys() { kv_here status app | grep "the source lacks $1 mirrored keys"; }

"${KIND}_start" s1
etcd_start t
SOURCE=$KIND://$(first_address)/app
cat >run.yaml <<-END
	state: run.db
	routes:
	  - {name: app, source: "$SOURCE", target: "$(etcd_uri t /app)",
	     rollback: hold, delete: never, leases: skip}
END
write_source echo "put /other 1"
save_snapshot
write_source numbered old 2 real
write_source numbered setting 20 real
start_here
check "wait" kv_here wait app --timeout 2m
check "the first sync" sync_without_deletes

note "deletes hold nothing, even during a stop"
write_source echo "del /app/old1"
check "wait" kv_here wait app --timeout 2m
stop_agent
write_source echo "del /app/old2"
start_here
check "wait" kv_here wait app --timeout 2m
check "the second sync" sync_without_deletes
BEFORE=$("${KIND}_listing" s1)

note "the source loses all keys"
restore_snapshot s1
await 60 counts_lost_keys 20
refuse "sync" 1 sync_without_deletes
said "the source lacks 20 mirrored keys"
said "such as /old1, /old2. Add --exclude"

note "an application writes its defaults, and a refill undoes that"
stop_agent
write_source numbered setting 5 default
start_here
await 60 counts_lost_keys 15
check "refill" kv_here refill app
equal "the source" "$BEFORE" "$("${KIND}_listing" s1)"
equal "intact copies" 22 "$(etcd_listing t | grep -c real)"
check "wait" kv_here wait app --timeout 2m
check "the last sync" sync_without_deletes
stop_agent
echo PASS
