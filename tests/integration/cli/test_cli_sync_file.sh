#!/usr/bin/env bash
# test_cli_sync_file.sh: `sync -c` between files and folders, and the other
# commands of a scheduled job. test_sync_file_switch.sh has switches and servers.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq sqlite3
export XDG_STATE_HOME=$T/xdg

# begin_job WHAT ROUTE...: a new folder with run.yaml, and a.db with three keys.
begin_job() {
	note "$1"
	cd "$(mktemp -d "$T/job-XXXX")" || exit 1
	write_job "${@:2}"
	cp "$T/three.db" a.db
}
write_job() {
	printf 'state: state.db\nroutes:\n' >run.yaml
	printf '  - {%s}\n' "$@" >>run.yaml
}
# job_ends CODE [ARGUMENT...]
job_ends() { refuse "sync -c" "$1" kv_here sync "${@:2}"; }
copy_has_keys() { equal "the keys of $1" "$2" "$(sqlite3 "$1" "SELECT key FROM kv WHERE key NOT LIKE '/.kvmirror/%' ORDER BY 1" | xargs)"; }
saved_field() { kv_here status "$1" --json | jq -r ".routes[0].$2"; }

for key in /1 /2 /3; do
	put_key "sqlite:$T/three.db" "$key" old
done
APP='name: app, source: "sqlite:a.db", target: "sqlite:b.db"'
OTHER='name: other, source: "sqlite:a.db", target: "sqlite:c.db"'

begin_job "a pass copies and deletes" "$APP, verify: 1h" "$OTHER, exclude: [/3]"
printf 'health: {listen: "127.0.0.1:1", cert_file: none.pem, key_file: none.pem}\n' >>run.yaml
job_ends 0 --dry-run
said $'app\tput /3'
said $'other\tplan: 2 keys to copy'
equal "a dry run creates no file" "a.db" "$(echo *.db)"
job_ends 0 app
said $'app\tindex '
job_ends 0 --dry-run
said $'other\tplan: 2 keys to copy'
equal "only the named route runs" "a.db b.db state.db" "$(echo *.db)"
job_ends 0
file_sql a.db "DELETE FROM kv WHERE key = '/1'"
job_ends 0 --quiet
equal "--quiet" "" "$(cat "$T/check.out")"
put_key sqlite:b.db /2 edited
job_ends 0 --quiet
said "1 value of the target was saved"
copy_has_keys b.db "/2 /3"
copy_has_keys c.db "/2"
job_ends 0 other
equal "the status of a route that was not chosen" fine "$(saved_field app health.level)"

note "run continues from it, and the reverse"
write_job "$APP"
file_sql a.db "DELETE FROM kv WHERE key = '/2'; INSERT INTO kv(key, value) VALUES('/4', 'new')"
start_here
check "wait" kv_here wait app
copy_has_keys b.db "/3 /4"
job_ends 3
said "in use"
check "pause" kv_here ctl pause app
stop_agent
file_sql a.db "DELETE FROM kv WHERE key = '/4'"
for option in --dry-run --quiet; do
	job_ends 1 "$option"
	said "app: left out: the route is paused"
done
copy_has_keys b.db "/3 /4"
start_here
await 30 kv_here ctl pause app --for 3s
stop_agent
await 30 kv_here sync
copy_has_keys b.db "/3"

begin_job "it goes on after a failure, and exits with the worst code" \
	'name: missing, source: "sqlite:none.db", target: "sqlite:d.db"' \
	'name: damaged, source: "sqlite:a.db", target: "sqlite:junk.db"' \
	"$APP" 'name: chained, source: "sqlite:b.db", target: "sqlite:c.db"'
seq 2000 >junk.db
run_expecting "--json" 3 sync -c run.yaml --json
equal "results" "missing:2:true damaged:3:true app:0:false chained:0:false" \
	"$(jq -r '"\(.route):\(.exit_code):\(.error != null)"' out | xargs)"
copy_has_keys c.db "/1 /2 /3"
mv a.db away.db
job_ends 2 app
equal "the status after a failed pass" needs_person "$(saved_field app health.level)"

begin_job "held deletes" "$APP" "$OTHER, delete: never"
job_ends 0
file_sql a.db "DELETE FROM kv"
job_ends 1
said "app: held: the source is empty"
said "max_delete: 100%"
refuse "diff --owned" 1 kv_here diff app --owned
said "extra /1"
check "diff --owned with delete: never" kv_here diff other --owned
put_key sqlite:a.db /1 new
refuse "a held key is back with another value" 1 kv_here diff app --owned
said "changed /1"
job_ends 1 app
copy_has_keys b.db "/1 /2 /3"
write_job "$APP, max_delete: 100%"
job_ends 0
copy_has_keys b.db "/1"

begin_job "the advised limit releases a busy source" "$APP"
file_sql a.db "INSERT INTO kv(key, value) SELECT '/k' || value, 'v' FROM generate_series(1, 70)"
job_ends 0
file_sql a.db "DELETE FROM kv WHERE key LIKE '/k%'"
job_ends 1
write_job "$APP, $(grep -o 'max_delete: [0-9]*' "$T/check.out")"
file_sql a.db "DELETE FROM kv WHERE key = '/1'"
job_ends 0
write_job "$APP"
file_sql a.db "DELETE FROM kv WHERE key = '/2'"
job_ends 0
copy_has_keys b.db /3

begin_job "keys that a restore of the target brings back wait, as for run" "$APP, max_delete: 100%"
job_ends 0
file_sql b.db ".backup backup.db"
file_sql a.db "DELETE FROM kv WHERE key = '/1'; UPDATE kv SET value = 'new'"
job_ends 0
cp backup.db b.db
job_ends 1
said "max_delete: 4\`"
copy_has_keys b.db "/1 /2 /3"
write_job "$APP, max_delete: 4"
job_ends 0
copy_has_keys b.db "/2 /3"

begin_job "a source that went back" "$APP, rollback: hold"
put_key sqlite:a.db /1 new
job_ends 0
cp "$T/three.db" a.db
job_ends 1
said "setting \`rollback: follow\`"
check "the target keeps its value" key_is sqlite:b.db /1 new
write_job "$APP, rollback: follow"
job_ends 0
check "the advice works" key_is sqlite:b.db /1 old

note "another source is in doubt, as for run"
put_key sqlite:z.db /1 another
write_job "${APP/a.db/z.db}, rollback: hold"
job_ends 1 --dry-run
job_ends 1
check "the target keeps its value" key_is sqlite:b.db /1 old

begin_job "routes that need an agent are refused before anything is written" "$APP" \
	'name: there, source: "sqlite:a.db", target: "sqlite:p.db?prefix=/x"' \
	'name: beside, source: "sqlite:q.db", target: "sqlite:p.db"' \
	'name: east, source: "sqlite:e.db", target: "sqlite:w.db"' \
	'name: west, source: "sqlite:w.db", target: "sqlite:e.db"'
job_ends 2
said "route 'there': it shares its target with route 'beside'"
said "route 'west': it is a pair with route 'east'"
for argument in there east unknown --follow --stateless --delete=all; do
	job_ends 2 "$argument"
done
job_ends 2 sqlite:a.db sqlite:b.db
expect_error "no arguments" 2 "arguments are missing" sync
expect_error "no target" 2 "arguments are missing" sync sqlite:a.db
equal "files" "a.db" "$(echo *.db)"
job_ends 0 app
job_ends 2 app-back

begin_job "a filter keeps nested targets apart" "$APP, delete: all, exclude: [/x, /x/**]" \
	'name: inner, source: "sqlite:a.db", target: "sqlite:b.db?prefix=/x", include: [/1]'
job_ends 0
job_ends 0 app
copy_has_keys b.db "/1 /2 /3 /x/1"
start_here
check "wait" kv_here wait inner
equal "run needs no comparison" 1 "$(saved_field inner counters.reconciles)"
stop_agent

begin_job "a signal ends all routes" "$APP, max_writes: 1" "$OTHER"
file_sql a.db "INSERT INTO kv(key, value) SELECT '/k' || value, 'v' FROM generate_series(1, 900)"
agent_start job sync -c run.yaml
await 30 key_is sqlite:b.db /1 old
proc_stop job
equal "its exit code" 3 "$?"
check "the next route is named" grep "other: interrupted" "$T/job.log"
check "the next route has not run" test ! -e c.db

begin_job "diff --repair without a state file" "$APP"
put_key sqlite:b.db /extra value
check "delete: owned" kv_here diff --repair
said "kept 1 extra key of route app"
said "kvmirror sync -c $PWD/run.yaml"
write_job "$APP, delete: never"
check "delete: never" kv_here diff --repair
not_said "kept 1"
write_job "$APP, delete: all"
refuse "delete: all" 1 kv_here diff --repair
refuse "--delete all" 1 "$KVMIRROR" diff sqlite:a.db sqlite:b.db --repair --delete all
copy_has_keys b.db "/1 /2 /3 /extra"
job_ends 0
copy_has_keys b.db "/1 /2 /3"

begin_job "diff --owned knows the --delete of its sync" "$APP"
for statement in "SELECT 1" "DELETE FROM kv WHERE key = '/1'"; do
	check "edit" file_sql a.db "$statement"
	check "sync" "$KVMIRROR" sync sqlite:a.db sqlite:b.db --delete never
done
check "diff --owned" "$KVMIRROR" diff sqlite:a.db sqlite:b.db --owned

begin_job "a state file from another workspace" "$APP"
mkdir one two
echo value | tee one/key >two/key
check "sync" "$KVMIRROR" sync dir:one sqlite:b.db --state job.db
expect_error "another folder" 2 "source, dir:$PWD/one;" sync dir:two sqlite:b.db --state job.db
expect_error "another target" 2 "target, sqlite:$PWD/b.db;" sync dir:one sqlite:c.db --state job.db
write_job 'name: app, source: "dir:one", target: "sqlite:c.db", delete: all'
job_ends 0
mkdir empty
write_job 'name: app, source: "dir:empty", target: "sqlite:c.db", delete: all'
for option in --dry-run --quiet; do
	job_ends 2 "$option"
	said "source, $PWD/one;"
done
copy_has_keys c.db /key

# begin_switched_job WHAT
begin_switched_job() {
	begin_job "$1" "$APP, rollback: hold"
	start_here
	check "wait" kv_here wait app
	check "cutover" kv_here cutover app --quiet 200ms
	stop_agent
}

begin_switched_job "source and target are swapped after a cutover"
put_key sqlite:b.db /1 new
write_job 'name: app, source: "sqlite:b.db", target: "sqlite:a.db"'
job_ends 2
said "swap them back"
refuse "check" 2 kv_here check
write_job "$APP"
job_ends 0 app-back
check "the primary's value" key_is sqlite:a.db /1 new

begin_switched_job "the target of a rehearsal is replaced"
put_key sqlite:c.db /own value
write_job "${APP/b.db/c.db}, rollback: hold"
job_ends 1
said "app-back: left out: one of the stores was replaced"
job_ends 1
said "kvmirror failover app --forget"
check "forget" kv_here failover app --forget
job_ends 0
copy_has_keys a.db "/1 /2 /3"
check "the new target" key_is sqlite:c.db /1 old

begin_switched_job "a reverse route that shares its target"
write_job "$APP" 'name: feed, source: "sqlite:../three.db", target: "sqlite:a.db"'
job_ends 1 feed
said "feed: left out: since a cutover, it shares its target"

note "a finished cutover"
write_job "$APP"
start_here
check "wait" kv_here wait app-back
check "finish" kv_here cutover app --finish
stop_agent
job_ends 1
said "the cutover is finished"
not_said app-back
