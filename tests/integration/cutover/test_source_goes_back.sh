#!/usr/bin/env bash
# test_source_goes_back.sh: `wait` and a cutover ask a route to reach an index of
# the source. When the source is restored or wiped later, nobody goes on waiting
# for that index.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq sqlite3
need_etcd
etcd_start e
cd "$T" || exit 1

release_with() { "$KVMIRROR_RELEASE" "${@:2}" -c "$1.yaml"; }
release_shows() { release_with "$1" status --json | jq -e ".routes[0] | $2"; }
copy_db_has() { [ "$("$KVMIRROR_RELEASE" store get sqlite:copy.db "$1")" = "$2" ]; }
reconciles() { grep -c '"msg":"reconcile"' agent.log; }
# put_twenty VALUE: 20 keys, each in a revision of its own.
put_twenty() {
	local i

	for i in $(seq 20); do
		check "put" "$KVMIRROR_RELEASE" store put "$(etcd_uri e /app)" "/k$i" "$1"
	done
}
# replace_data [FOLDER]: etcd starts again with that data, or with none.
replace_data() {
	etcd_stop e
	rm -r data-e
	[ $# = 0 ] || cp -a "$1" data-e
	etcd_restart e
}
# stays_calm: the route copies a few changes without comparing again.
stays_calm() {
	local before i

	before=$(reconciles)
	for i in 1 2 3; do
		check "put" ectl e put /app/new "$before.$i"
		await 20 copy_db_has /new "$before.$i"
	done
	equal "full comparisons" "$before" "$(reconciles)"
}

cat >run.yaml <<-END
	state: run.db
	routes:
	  - {name: app, source: "$(etcd_uri e /app)", target: "sqlite:copy.db", rollback: follow}
END
put_twenty old
etcd_stop e
cp -a data-e backup
etcd_restart e
agent_start agent run -c run.yaml

note "a restore after wait"
put_twenty new
check "wait" release_with run wait app --timeout 60s
replace_data backup
await 30 copy_db_has /k20 old
await 30 release_shows run '.phase == "FOLLOWING"'
stays_calm

note "a wipe after a dry run and wait"
check "a dry run" release_with run cutover app --dry-run --quiet 0.1
check "wait" release_with run wait app --timeout 60s
replace_data
await 30 release_shows run '.phase == "HELD"'
stays_calm
check "still held" release_shows run '.phase == "HELD"'
check "the copy is kept" copy_db_has /k20 old

note "a released key comes back with a lower index than it had"
check "release" release_with run ctl release --hold "$(release_shows run .hold | tr -d '"')"
await 30 copy_db_has /k20 ''
check "put" ectl e put /app/k20 again
await 30 copy_db_has /k20 again
proc_stop agent || fail "the agent ended with $?"

note "wait at a standby, while a restored source is busy"
source_sql() { sqlite3 -bail -cmd '.timeout 10000' source.db "$@" || fail "sqlite3 $*"; }
# keep_writing: without a pause, so that the journal is never level with the source.
keep_writing() {
	proc_start writer sqlite3 -cmd '.timeout 10000' source.db \
		".read \"|yes 'UPDATE kv SET value = value + 1;'\""
}
check "the source" "$KVMIRROR_RELEASE" store put sqlite:source.db /k 1
source_sql '.backup source.old'
source_sql "UPDATE sqlite_sequence SET seq = 1000000000; UPDATE kv SET value = '2'"
for name in leader standby; do
	cat >$name.yaml <<-END
		state: $name.db
		ha: {}
		routes:
		  - {name: app, source: "sqlite:source.db", target: "$(etcd_uri e /copy)", rollback: follow}
	END
	agent_start $name run -c $name.yaml
	await 30 release_shows $name '.phase == "FOLLOWING" or .ha.phase == "FOLLOWING"'
done
keep_writing
await 30 release_shows standby '.saved > 1000000010'
check "wait" release_with standby wait app --timeout 60s
proc_kill writer
source_sql '.restore source.old'
keep_writing
await 30 release_shows standby '.saved < 1000000000'
check "wait" release_with standby wait app --timeout 60s
echo PASS
