#!/usr/bin/env bash
# test_lost_deletes.sh: a restore of SQLite brings back a deleted key. The route
# copies it, although all later changes were to locks that are gone again.
. "$(dirname "$0")/../../fixtures/lib.sh"
need sqlite3
cd "$T" || exit 1

sql_at_source() { check "$1" sqlite3 -cmd '.timeout 60000' source.db "$1"; }
copy_db_lists() { [ "$(sqlite3 copy.db 'SELECT key FROM kv ORDER BY key' | xargs)" = "$1" ]; }
start_and_catch_up() {
	agent_start "$1" run -c run.yaml
	check "wait" "$KVMIRROR" wait app -c run.yaml
}

cat >run.yaml <<-END
	state: run.db
	routes:
	  - {name: app, source: "sqlite:source.db?prefix=/app", target: "sqlite:copy.db", rollback: hold}
END
check "put" "$KVMIRROR" store put sqlite:source.db /app/a 1
sql_at_source "INSERT INTO kv(key, value) VALUES('/app/b', 1)"
start_and_catch_up first
sql_at_source ".backup backup.db"
sql_at_source "DELETE FROM kv WHERE key = '/app/a'"
sql_at_source "INSERT INTO kv(key, value) VALUES('/app/lock1', 1), ('/app/lock2', 1)"
await 30 copy_db_lists "/b /lock1 /lock2"
sql_at_source "DELETE FROM kv WHERE key LIKE '/app/lock%'"
await 30 copy_db_lists /b
stop_cleanly first

note "without a restore, the route resumes"
start_and_catch_up second
stop_cleanly second
equal "full comparisons" 0 "$(grep -c '"msg":"reconcile"' second.log)"

note "after a restore, other writes overtake the checkpoint"
sql_at_source ".restore backup.db"
for i in $(seq 10); do
	sql_at_source "INSERT INTO kv(key, value) VALUES('/other/$i', 1)"
done
start_and_catch_up third
check "the restored key is copied" copy_db_lists "/a /b"

echo PASS
