#!/usr/bin/env bash
# test_doubt.sh: a route in doubt, on real stores: what `sync`, `status` and the
# metrics say, and the commands that they print. tests/simulation/stories has
# the other cases.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need sqlite3 jq curl
. "$(dirname "$0")/../../lib/shell/stores.bash"
mkdir "$T/bin"
ln -s "$KVMIRROR" "$T/bin/kvmirror"
PATH=$T/bin:$PATH
cd "$T" || exit

store_start e etcd
store_start s sqlite

state_json() { "$KVMIRROR_RELEASE" status --state "$STATE" --json | jq -cr ".routes[0].$1"; }
state_json_is() { [ "$(state_json "$1")" = "$2" ]; }
expect_doubt() {
	sync_route "$@" >"$T/check.out" 2>&1
	equal "exit code of sync $*" 1 $?
	said "would overwrite 20 keys and delete 10"
}
held_keys() {
	curl -sS --unix-socket "$(cat "$STATE-admin")" http://localhost/metrics |
		awk '/^kvmirror_route_held_keys/ { print $2 }'
}
# printed WORDS: the command in the status that begins so.
printed() { kvmirror status --state "$STATE" | grep -o "kvmirror $1 .*" | tail -n 1; }
restore_source_file() {
	rm -f s.db*
	cp backup.db s.db
}

note "a source that is restored from a backup"
store_fill s /app 1 20 old
check "backup" sqlite3 s.db '.backup backup.db'
store_fill s /app 1 30 new
route s /app e /mirror
check "first copy" sync_route --rollback hold
newer=$(target_dump)
restore_source_file
source_put /fresh 1
expect_doubt --rollback hold --dry-run
expect_doubt --rollback hold
said "--rollback follow"
equal "without an agent" '{"cause":"rollback","overwrites":20,"deletes":10}' "$(state_json doubt)"
hold=$(state_json hold)

agent_start "$AGENT" sync "$SOURCE" "$TARGET" --state "$STATE" --follow --rollback hold
await 30 state_json_is phase HELD
equal "the ID after a restart" "$hold" "$(state_json hold)"
equal "the metric" 30 "$(held_keys)"
check "--list held" kvmirror status --state "$STATE" --list held
said "30 keys wait for your decision; kvmirror diff lists them"
equal "nothing is written" "$newer" "$(target_dump)"
run_printed "release" "$(printed 'ctl release')"
await 30 same
await 30 state_json_is phase FOLLOWING
equal "the metric afterwards" 0 "$(held_keys)"
follow_stop
run_printed "bring the values back" "$(printed sync)"
equal "the newer values" "$newer" "$(target_dump | grep -v fresh)"

note "a single sync is allowed by the other setting"
source_del /fresh
store_fill s /app 1 30 new
route s /app e /second
check "first copy" sync_route
restore_source_file
expect_doubt --rollback hold
check "follow" sync_route --rollback follow --max-delete 100%
check "it has copied the source" same
equal "no doubt is left" null "$(state_json doubt)"

note "a folder never counts as gone back"
mkdir folder
echo 1 >folder/a
for round in 1 2; do
	check "round $round" kvmirror sync dir:folder "$(store_uri e /folder)" --state folder.db --rollback hold
	rm -r folder
	mkdir folder
	echo 2 >folder/a
done
equal "its value" 2 "$(store_get e /folder/a)"

note "a failover at another site, which knows the source by another name"
# configure_source NAME SOURCE: NAME.yaml, whose state file is NAME.state.
configure_source() {
	printf 'state: %s\nroutes:\n- {name: app, source: "%s", target: "%s"}\n' \
		"$T/$1.state" "$2" "$TARGET" >"$1.yaml"
}
store_start t sqlite
route s /app t /app
STATE=$T/here.state
configure_source here "$SOURCE"
configure_source there "sqlite:$T/gone.db?prefix=/app"
agent_start here run -c here.yaml
await 30 same
check "failover" kvmirror failover app -c there.yaml --force
store_put t /app/k1 production
primary=$(target_dump)
# Nothing watches the marks of a file, so these writes have to find them.
printf 'put /app/k1 stray\ndel /app/k2\nput /app/fresh 1\n' | store_txn s
await 30 state_json_is doubt '{"cause":"mark","overwrites":1,"deletes":1}'
stop_cleanly here
refuse "diff --repair" 1 kvmirror diff -c here.yaml app --repair
equal "the primary" "$primary" "$(target_dump)"

note "sync warns, saves and goes on"
check "sync" kvmirror sync "$SOURCE" "$TARGET" --state sync.state
said "may be that old store under another name"
said "1 value of the target was saved"
equal "its value" stray "$(target_get /k1)"

note "init writes the setting"
check "init" kvmirror init "$SOURCE" "$TARGET"
said "    rollback: hold"
said "    verify: {every: 24h}"

note "check and the log warn of a route with ha that does not set it"
cat >ha.yaml <<END
state: ha.db
x-safe: &safe {rollback: hold}
routes:
  - {name: unset, source: "$SOURCE", target: "$(store_uri e /ha/1)"}
  - {name: holds, source: "$SOURCE", target: "$(store_uri e /ha/2)", <<: *safe}
  - {name: follows, source: "$SOURCE", target: "$(store_uri e /ha/3)", rollback: follow}
  - {name: folder, source: "dir:folder", target: "$(store_uri e /ha/4)"}
END
rollback_warnings() { [ "$(grep -c 'rollback. is not set' "$2")" = "$1" ]; }
run_expecting "check" 0 check ha.yaml
check "no warning without ha" rollback_warnings 0 err
echo 'ha: true' >>ha.yaml
run_expecting "check" 0 check ha.yaml
check "one warning" rollback_warnings 1 err
check "its place" grep "ha.yaml:4: warning: route 'unset'" err
agent_start ha run -c ha.yaml
check "wait" kvmirror wait unset -c ha.yaml --timeout 120s
check "a warning at the start" rollback_warnings 1 ha.log
check "reload" kvmirror ctl reload -c ha.yaml
await 30 rollback_warnings 2 ha.log

echo PASS
