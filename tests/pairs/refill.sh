#!/usr/bin/env bash
# refill.sh etcd|zk|consul: `kvmirror refill` puts back what a restored source has
# lost, from a standby and from a backup.
. "$(dirname "$0")/../fixtures/lib.sh"
KIND=$1
. "$FIXTURES/../pairs/busy_source.bash"
export XDG_STATE_HOME=$T/xdg LOGIN=joe:pw
ZK_LOGIN[s1]=$LOGIN
PATH=$(dirname "$KVMIRROR"):$PATH

source_keys() {
	if [ "$KIND" = zk ]; then zk_apply s1 <<<"dump /app"; else "${KIND}_listing" s1; fi |
		sed 's|^/app||' | grep ' .' | sort
}
route_shows() { kv_here status "$1" --json | jq -e ".routes[0] | $2"; }
both_catch_up() { kv_here wait app --timeout 2m && kv_here wait backup --timeout 2m; }
go_back_to() {
	check "wait" both_catch_up
	rm -rf snapshot
	cp -a "$1" snapshot
	restore_snapshot s1
	await 60 route_shows app '.hold != null'
	await 60 route_shows backup '.hold != null'
}
# refill_until_killed ROUTE POINT
refill_until_killed() {
	stop_agent
	start_here "$2=kill"
	await 60 kv_here health --ready
	refuse "the first attempt" 3 kv_here refill "$1"
	proc_wait agent || :
	start_here
	await 60 kv_here health --ready
}

# What each kind of server has beside keys and values.
add_attributes() {
	case $KIND in
	zk) write_source printf '%s\n' 'put /app/secret/a 1' 'closeoff /app/secret' \
		'put /app/a%25b x' 'put /app/user/bob/keys/k 1' 'put /app/user/bob/pw 1' \
		'put /app/jobs/j 1' 'next /app/setting1' ;;
	consul) check "flags" consul_call s1 PUT '/v1/kv/app/setting1?flags=7' ;;
	esac
}
flags_of_setting() { consul_call s1 GET /v1/kv/app/setting1 | jq '.[0].Flags'; }
znode_acl() { zk_apply s1 <<<"acls $1" | head -n 1 | cut -d ' ' -f 2; }

"${KIND}_start" s1
etcd_start t
SOURCE=$KIND://$(first_address)/app
[ "$KIND" != zk ] || SOURCE+='?digest=env:LOGIN'
cat >run.yaml <<-END
	state: run.db
	routes:
	  - {name: app, source: "$SOURCE", target: "$(etcd_uri t /app)?acls=open",
	     rollback: hold, leases: skip, escape: percent}
	  - {name: backup, source: "$SOURCE", target: "sqlite:backup.db?history=1d",
	     rollback: hold, leases: skip}
END
write_source echo "put /other 1"
save_snapshot
mv snapshot empty
write_source numbered setting 200 old
write_source numbered user/u 5 allowed
add_attributes
save_snapshot
mv snapshot older
start_here
check "wait" both_catch_up
write_source numbered setting 150 newer
write_source numbered order/o 1100 paid
write_source echo "del /app/user/u3"
case $KIND in
zk) write_source printf '%s\n' 'put /app/secret/b 2' 'next /app/setting1' 'next /app/setting1' \
	'next /app/setting1' 'del /app/setting1/n-0000000001' 'del /app/setting1/n-0000000002' \
	'del /app/user/bob/keys/k' 'del /app/user/bob/keys' 'del /app/user/bob/pw' \
	'del /app/user/bob' 'del /app/jobs/j' ;;
consul) check "flags" consul_call s1 PUT '/v1/kv/app/setting1?flags=7' newer ;;
esac
NEWEST=$(source_keys)

note "a restored source is refilled from the standby, and the agent is killed meanwhile"
go_back_to older
RESTORED=$(source_keys)
check "dry run" kv_here refill app --dry-run
said "To delete again: "
said "/user/u3)"
said "If you will restore a snapshot, do that first."
equal "the source after the dry run" "$RESTORED" "$(source_keys)"
# After the deletes, of which ZooKeeper's directories need three rounds.
refill_until_killed app "refill.written:$([ "$KIND" = zk ] && echo 3 || echo 1)"
check "the second attempt" kv_here refill app --json
grep '^{' "$T/check.out" >result.json
equal "the source" "$NEWEST" "$(source_keys)"
check "the route follows" route_shows app '.phase == "FOLLOWING"'
equal "saved values" "$([ "$KIND" = zk ] && echo 154 || echo 151)" "$(jq .saved_keys result.json)"
case $KIND in
zk)
	equal "a new znode inherits its ACL" "$(znode_acl /app/secret)" "$(znode_acl /app/secret/b)"
	equal "emptied directories" /app/jobs "$(zk_apply s1 <<<"acls /app" | grep -oE '/app/(jobs|user/bob)')"
	equal "the next name" 4 "$(zk_apply s1 <<<"next /app/setting1")"
	;;
consul) equal "an overwritten key keeps its flags" 7 "$(flags_of_setting)" ;;
esac

note "a wiped source is refilled from the backup, with its attributes"
NEWEST=$(source_keys)
go_back_to empty
if [ "$KIND" = zk ]; then
	refill_until_killed backup refill.complete
	await 60 route_shows backup '.phase == "HELD"'
fi
check "refill" kv_here refill backup
equal "the source" "$NEWEST" "$(source_keys)"
check "wait" both_catch_up
case $KIND in
zk)
	equal "a directory's ACL" digest "$(znode_acl /app/secret | cut -d : -f 1)"
	equal "the next name" 5 "$(zk_apply s1 <<<"next /app/setting1")"
	;;
consul) equal "flags" 7 "$(flags_of_setting)" ;;
esac
equal "files of saved values" 1 "$(find . -name '*-refill-*.sqlite' | wc -l)"

note "the printed command brings back what the first refill has replaced"
run_printed "undo" "$(jq -r .undo result.json)"
equal "values that are still missing" "" "$(comm -23 <(echo "$RESTORED") <(source_keys))"
stop_agent

# ---- keys are deleted while no route follows, and defaults are written -------

tree_of() { source_keys | grep "^/$1/"; }
# lose_keys TREE COUNT: the first and the last key come back with a default.
lose_keys() {
	write_source seq -f "del /app/$1/k%g" "$2"
	write_source printf "put /app/$1/k%s default\n" 1 "$2"
}
sync_tree() { kvmirror sync "${SOURCE/\/app//app/$1}" "sqlite:$1.db" --state "$1.state"; }
take_refill_way() {
	run_printed "the way out" "$(sed -n '/refill it/,/^  If /p' "$T/check.out" | grep '^      ')"
}

note "the way out of a sync replaces the defaults, and revives no earlier delete"
write_source numbered job/k 61 real
check "first copy" sync_tree job
write_source echo "del /app/job/k61"
check "an ordinary delete" sync_tree job
NEWEST=$(tree_of job)
lose_keys job 60
refuse "after the loss" 1 sync_tree job
take_refill_way
equal "the source" "$NEWEST" "$(tree_of job)"
check "the next run" sync_tree job

note "after a partial loss, it undoes no ordinary change"
write_source numbered part/k 60 real
write_source numbered part/other 2 first # the newest key survives
check "first copy" sync_tree part
write_source numbered part/other 1 second
lose_keys part 60
refuse "after the loss" 1 sync_tree part
said "2 values of the target were saved" # those of the recreated keys
take_refill_way
check "the change" key_is "$SOURCE" /part/other1 second
check "a recreated key" key_is "$SOURCE" /part/k1 real

note "the way out of a route that was paused"
cat >run.yaml <<-END
	state: paused.state
	routes: [{name: job, source: "${SOURCE/\/app//app/job}", target: "sqlite:paused.db"}]
END
start_here
await 60 route_shows job '.phase == "FOLLOWING"'
check "pause" kv_here ctl pause job
await 60 route_shows job '.phase == "PAUSED"'
lose_keys job 60
# Otherwise these stores report the deletes, and none is held.
case $KIND in
etcd) check "compact" ectl s1 compact "$(ectl s1 get / -w json | jq .header.revision)" ;;
zk) zk_restart s1 ;;
esac
check "resume" kv_here ctl resume job
await 60 route_shows job '.held_keys == 58 and .advice.reason == "deletes_held"'
check "status" kv_here status job
take_refill_way
equal "the source" "$NEWEST" "$(tree_of job)"

if [ "$KIND" = consul ]; then
	note "a running route finds the loss and the default in one round"
	check "wait" kv_here wait job
	check "the loss" consul_call s1 PUT /v1/txn \
		'[{"KV": {"Verb": "delete-tree", "Key": "app/job/"}}, {"KV": {"Verb": "set", "Key": "app/job/k2"}}]'
	await 60 route_shows job '.held_keys == 59 and .hold_saved == 1 and .advice != null'
	check "status" kv_here status job
	take_refill_way
	equal "the source" "$NEWEST" "$(tree_of job)"
fi
stop_agent
echo PASS
