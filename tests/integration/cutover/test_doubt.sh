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
printed() { kvmirror status -v --state "$STATE" | grep -o "kvmirror $1 .*" | tail -n 1; }
restore_source_file() {
	rm -f s.db*
	cp backup.db s.db
}

note "a source that is restored from a backup"
store_fill s /app 1 20 old
check "backup" sqlite3 s.db '.backup backup.db'
store_fill s /app 1 30 new
route s /app e /mirror
check "first copy" sync_route
newer=$(target_dump)
restore_source_file
source_put /fresh 1
expect_doubt --dry-run
expect_doubt
said "--rollback follow"
equal "without an agent" '{"cause":"rollback","overwrites":20,"deletes":10}' "$(state_json doubt)"
hold=$(state_json hold)

agent_start "$AGENT" sync "$SOURCE" "$TARGET" --state "$STATE" --follow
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
expect_doubt
check "follow" sync_route --rollback follow --max-delete 100%
check "it has copied the source" same
equal "no doubt is left" null "$(state_json doubt)"

note "a folder never counts as gone back"
mkdir folder
echo 1 >folder/a
for round in 1 2; do
	check "round $round" kvmirror sync dir:folder "$(store_uri e /folder)" --state folder.db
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

note "so does sync of two URIs, until it is told that the source is another store"
for option in --stateless --dry-run "--rollback follow" "--state sync.state"; do
	# shellcheck disable=SC2086 # an option and its value
	refuse "sync $option" 1 kvmirror sync "$SOURCE" "$TARGET" $option
	said "may be that old store under another name"
	said "repeat the command with --not-old-store"
	! grep 'kvmirror failover' check.out || fail "no failover can name this route"
done
go_on=$(grep -o 'kvmirror sync --not-old-store .*' check.out)
refuse "diff --repair" 1 kvmirror diff "$SOURCE" "$TARGET" --repair
said "--not-old-store"
refuse "sync -c" 1 kvmirror sync -c here.yaml
go_on_with_file=$(grep -o 'kvmirror sync app --not-old-store .*' check.out)
equal "the primary" "$primary" "$(target_dump)"
run_printed "another store" "$go_on"
said "1 value of the target was saved"
equal "its value" stray "$(target_get /k1)"
check "the state file remembers it" kvmirror sync "$SOURCE" "$TARGET" --state sync.state

note "saved values and a backup's past are never the old store"
check "saved values" kvmirror sync "sqlite:$(echo sync.state-saved-*.sqlite)" "$TARGET"
equal "the saved value" production "$(target_get /k1)"
check "a backup" kvmirror sync "$SOURCE" 'sqlite:past.db?history=1d'
check "restore" kvmirror sync 'sqlite:past.db?at=0s' "$TARGET"
equal "the restored value" stray "$(target_get /k1)"

note "the other commands accept the source in the same way"
source_put /k1 job
run_printed "sync -c" "$go_on_with_file"
equal "the job's value" job "$(target_get /k1)"
source_put /k1 repair
check "diff --repair" kvmirror diff "$SOURCE" "$TARGET" --repair --not-old-store
equal "the repaired value" repair "$(target_get /k1)"

note "a job whose source is generated anew for each run"
generate() { rm -f made.db* && check "generate" kvmirror store put sqlite:made.db /k "$1"; }
TARGET=sqlite:published.db
configure_source job sqlite:made.db
generate 1
check "first run" kvmirror sync -c job.yaml
generate 2
refuse "second run" 1 kvmirror sync -c job.yaml
said 'generated anew each time, copy it by setting `rollback: follow`'
sed -i 's/}$/, rollback: follow}/' job.yaml
check "with the setting" kvmirror sync -c job.yaml
equal "its value" 2 "$(kvmirror store get "$TARGET" /k)"

echo PASS
