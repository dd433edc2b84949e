#!/usr/bin/env bash
# test_lost_values.sh: while deletes are held, a route may replace the only copy
# of other values. The ways out that keep the data bring those back too.
. "$(dirname "$0")/../../fixtures/lib.sh"
need sqlite3 jq
. "$(dirname "$0")/../../lib/shell/stores.bash"
export XDG_STATE_HOME=$T/xdg
PATH=$(dirname "$KVMIRROR"):$PATH
cd "$T" || exit

store_start t sqlite

# begin NAME: mirrors 20 keys. An earlier backup has older values of 10.
begin() {
	store_start "$1" sqlite
	store_fill "$1" /app 1 10 old
	check "backup" sqlite3 "$1.db" '.backup backup.db'
	store_fill "$1" /app 1 20 new
	route "$1" /app t "/$1"
	printf 'state: %s\nroutes: [{name: sync, source: "%s", target: "%s", rollback: follow}]\n' "$STATE" "$SOURCE" "$TARGET" >c.yaml
	check "first copy" sync_route --rollback follow
	NEWEST=$(target_dump)
}
wipe_store_file() {
	rm -f "$1".db*
	store_start "$1" sqlite
}
copy_backup_over() {
	rm -f "$1".db*
	cp backup.db "$1.db"
}
paste_printed_refill() {
	run_printed "the refill" "$(sed -n '/refill it/,/^  If /p' "$T/check.out" | grep '^      ')"
}

note "a single sync: a default in the wiped source, and then a restore"
begin once
wipe_store_file once
source_put /k1 default
refuse "after the wipe" 1 sync_route --rollback follow
copy_backup_over once
refuse "after the restore" 1 sync_route --rollback follow
refuse "a run that saves nothing" 1 sync_route --rollback follow
paste_printed_refill
equal "the source" "$NEWEST" "$(store_dump once /app)"
check "the next run" sync_route --rollback follow
equal "the target" "$NEWEST" "$(target_dump)"

note "a kill before the checkpoint counts the saved values"
begin killed
copy_backup_over killed
KVMIRROR_POINTS=apply.write_answered=kill refuse "sync" 137 sync_route --rollback follow
refuse "the next run" 1 sync_route --rollback follow
paste_printed_refill
equal "the source" "$NEWEST" "$(store_dump killed /app)"

note "an agent: a default returns during each hold, after an unrelated conflict"
begin held
agent_start held run -c c.yaml
for round in 1 2; do
	source_put /k1 "round-$round"
	await 30 same
	check "wait" kvmirror wait sync -c c.yaml
	wipe_store_file held
	await 30 conf_shows c '.advice.reason == "deletes_held" and .hold_saved == 0'
	store_put t "/held/other$round" theirs
	source_put "/other$round" ours
	await 30 target_is "/other$round" ours
	NEWEST=$(target_dump)
	source_put /k1 default
	await 30 target_is /k1 default
	check "status" kvmirror status -c c.yaml
	paste_printed_refill
	equal "the source" "$NEWEST" "$(store_dump held /app)"
	await 30 conf_shows c '.phase == "FOLLOWING"'
done
stop_cleanly held

note "a refill that was shown before a default returned"
begin early
copy_backup_over early
agent_start early run -c c.yaml
await 30 conf_shows c '.advice.reason == "deletes_held"'
kvmirror status -c c.yaml >screen
source_put /k20 default
await 30 target_is /k20 default
check "the earlier screen" cat screen
paste_printed_refill
equal "the source" "$NEWEST" "$(store_dump early /app)"
stop_cleanly early

note "deletes that follow a rollback later belong to it"
begin late
copy_backup_over late
agent_start late run -c c.yaml
await 30 conf_shows c '.advice.reason == "deletes_held"'
run_printed "release" "$(kvmirror status -c c.yaml | grep -o 'kvmirror ctl release.*')"
await 30 conf_shows c '[.replaced.bring_back[] | select(.of_loss).file_values] == [10, 10]'
stop_cleanly late

note "a failover points to the values, and status still has them afterwards"
begin over
copy_backup_over over
agent_start over run -c c.yaml
await 30 conf_shows c '.advice.reason == "deletes_held"'
source_put /k20 default
await 30 target_is /k20 default
check "failover" kvmirror failover sync -c c.yaml
said "the route has replaced values that the old store had lost"
run_printed "bring them back" "$(kvmirror status -c c.yaml | grep -o 'kvmirror sync sqlite.*')"
equal "the new primary" "$NEWEST" "$(target_dump)"
stop_cleanly over

echo PASS
