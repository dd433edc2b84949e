#!/usr/bin/env bash
# test_marks.sh: primary marks and failover between SQLite files: which routes a
# mark stops, how an agent finds its direction in the marks, and what a failover
# or a rejoin refuses.
. "$(dirname "$0")/../../fixtures/lib.sh"
need curl jq sqlite3

cd "$T" || exit 1
# What is asked again and again runs without sanitizers.
store() { "$KVMIRROR_RELEASE" store "$1" "sqlite:$2" "${@:3}"; }
put_in_store() { store put "$@" >/dev/null || fail "put $*"; }
file_value_is() { [ "$(store get "$1" "$2" 2>/dev/null)" = "${3:-}" ]; }
await_file_value() { await 20 file_value_is "$@"; }
tree_keys() { store tree "$1" | grep -v kvmirror/ | tr '\t\n' '= '; }
mark_count() { store tree "$1" | grep -c kvmirror/primary/; }
is_marked() { [ "$(mark_count "$1")" = 1 ]; }
# begin_case NAME [SETTINGS]: a folder of its own, with a route from a.db to b.db.
begin_case() {
	mkdir "$T/$1" && cd "$T/$1" && ln -s ../check.out . || exit 1
	printf 'state: run.state\nroutes:\n  - {name: app, source: "sqlite:a.db", target: "sqlite:b.db"%s}\n' \
		"${2:-}" >run.yaml
	for key in a b c; do
		put_in_store a.db "/$key" 1
	done
}
start_following() {
	start_here "$@"
	await 20 release_phase_is app FOLLOWING
}

note "a mark stops the routes from the old store, and no others"
begin_case stops
start_following
equal "a user who never switches gets no mark" 0 "$(mark_count b.db)"
check "a dry run" kv_here failover app --dry-run --verbose
said_like "would become primary, with .* as of "
said_like "complete up to index [0-9]* of "
equal "nor does a dry run leave one" 0 "$(mark_count b.db)"
refuse "the source answers" 1 kv_here failover app
said_like "kvmirror cutover app"
refuse "nothing to rejoin" 1 kv_here failover app --rejoin
refuse "the source is primary" 1 kv_here failover app --back
refuse "--save alone" 2 kv_here failover app --save x.db
check "failover" kv_here failover app --force
check "the same again" kv_here failover app
stop_agent
put_in_store b.db /a newer
put_in_store b.db /sub/x newer
put_in_store a.db /sub/x older
refuse "sync" 2 "$KVMIRROR" sync sqlite:a.db sqlite:b.db --state 1.state
said_like "primary since 20.*/.kvmirror/primary/.*failover ROUTE --forget"
refuse "a part of the tree" 2 "$KVMIRROR" sync 'sqlite:a.db?prefix=/sub' \
	"sqlite:$PWD/b.db?prefix=/sub" --state 2.state
refuse "repair" 2 "$KVMIRROR" diff sqlite:a.db sqlite:b.db --repair --state 3.state
equal "the primary" "/a=newer /b=1 /c=1 /sub/x=newer " "$(tree_keys b.db)"
put_in_store other.db /other 1
check "another source" "$KVMIRROR" sync sqlite:other.db sqlite:b.db --state 4.state --not-old-store
check "a mirror of the primary" "$KVMIRROR" sync sqlite:b.db sqlite:c.db --state 5.state
equal "the mark does not travel" 0 "$(mark_count c.db)"
check "nor is it a difference" "$KVMIRROR" diff sqlite:b.db sqlite:c.db
check "a mirror into the primary" "$KVMIRROR" sync sqlite:c.db sqlite:b.db \
	--delete all --state 6.state --not-old-store
is_marked b.db || fail "--delete all has deleted the mark"
refuse "a route inside the meta prefix" 2 "$KVMIRROR" sync sqlite:c.db \
	'sqlite:d.db?prefix=/.kvmirror/x' --state 7.state

note "the record restores a lost mark; --forget removes both"
store delete b.db -r /.kvmirror >/dev/null
start_here
await 20 is_marked b.db
refuse "the way back needs a rejoin" 1 kv_here cutover app --back
said_like "failover app --rejoin"
check "forget" kv_here cutover app --forget
equal "marks" 0 "$(mark_count b.db)"
await_file_value b.db /a 1
stop_agent
start_following
stop_agent

note "a rejoin that is killed loses nothing, and can be repeated"
begin_case rejoin ', meta_prefix: /ops/kvmirror'
put_in_store a.db /many/0 1
sqlite3 a.db "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1499)
	INSERT INTO kv(key, value) SELECT '/many/' || i, 'old' FROM n" || fail "fill"
start_following rejoin.saved=kill
mv a.db a.away
check "failover" kv_here failover app --force
store list b.db | grep -q '^/ops/kvmirror/primary/' || fail "meta_prefix is ignored"
refuse "the old store is missing" 1 kv_here failover app --rejoin
mv a.away a.db
store delete b.db -r /many >/dev/null
put_in_store b.db /a newer
put_in_store a.db /b last
put_in_store old.db /x 1
touch -d yesterday old.db
refuse "an older file" 3 kv_here failover app --rejoin --save old.db
refuse "one of the stores" 3 kv_here failover app --rejoin --save b.db
proc_start typed "$KVMIRROR" failover app --rejoin --save saved.db -c run.yaml
await 60 proc_ended agent
proc_kill agent
start_here
proc_wait typed
equal "killed" 3 "$?"
file_value_is a.db /b last || fail "the old store was changed"
put_in_store a.db /b "very last"
chmod 644 saved.db
check "rejoin" kv_here failover app --rejoin --save saved.db
equal "the file's mode" 600 "$(stat -c %a saved.db)"
said "saved 1503 keys"
said_like "overwritten at .*: 2 keys, such as /a, /b"
said_like "Look at the values first: kvmirror store tree sqlite:.*/saved.db"
equal "the old store" "/a=newer /b=1 /c=1 " "$(tree_keys a.db)"
store tree saved.db | grep -v ^/many/ | sed 's/~[0-9a-f]*/~/' | tr '\t\n' '= ' >saved
equal "the saved values" "/a=1 /b=last /b~=very last " "$(cat saved)"
await 20 release_phase_is app-back FOLLOWING
store delete b.db /c >/dev/null
await_file_value a.db /c
stop_agent

note "an older state file finds the direction in the marks"
begin_case older
start_following
check "cutover" kv_here cutover app --quiet 0.1
await 20 release_phase_is app-back FOLLOWING
sqlite3 run.state ".backup older.state"
check "back" kv_here cutover app --back --quiet 0.1
stop_agent
put_in_store a.db /a newer
put_in_store b.db /a older
rm run.state*
cp older.state run.state
start_following
await_file_value b.db /a newer

note "so does a route that is renamed after --finish"
check "cutover" kv_here cutover app --quiet 0.1
check "a dry run through the API" curl -fsS --unix-socket "$(cat run.state-admin)" \
	--json '{"finish":true,"dry_run":true}' http://localhost/api/v1/routes/app/cutover
equal "an unknown member" 400 "$(curl -sS -o /dev/null -w '%{http_code}' --unix-socket "$(cat run.state-admin)" \
	--json '{"finish":true,"check_finish":true}' http://localhost/api/v1/routes/app/cutover)"
equal "that member alone" 400 "$(curl -sS -o /dev/null -w '%{http_code}' --unix-socket "$(cat run.state-admin)" \
	--json '{"check_finish":true}' http://localhost/api/v1/routes/app/cutover)"
check "a dry run of the command" kv_here cutover app --finish --dry-run
await 20 release_phase_is app-back FOLLOWING
check "finish" kv_here cutover app --finish
stop_agent
put_in_store b.db /a newest
sed -i 's/name: app/name: renamed/' run.yaml
rm run.state*
start_here
await 20 release_phase_is renamed CUT
file_value_is b.db /a newest || fail "the primary was overwritten"
refuse "no way back" 1 kv_here failover renamed --back
said_like "failover renamed --back --force"
stop_agent

note "after failover --back, the returning target is not overwritten either"
begin_case back
start_following
check "cutover" kv_here cutover app --quiet 0.1
stop_agent
put_in_store b.db /a last
mv b.db b.away
rm run.state*
check "failover without agent and state" kv_here failover app --back
said_like "unknown"
mv b.away b.db
put_in_store a.db /a newer
start_here
await 20 release_phase_is app CUT
file_value_is b.db /a last || fail "the last write is lost"
check "rejoin" kv_here failover app --rejoin --json
file_value_is "$(head -n 1 check.out | jq -r .saved_file)" /a last || fail "the last write is not saved"
await 20 release_phase_is app FOLLOWING
await_file_value b.db /a newer
stop_agent

note "a failover outranks a newer mark at the dead store"
begin_case again
put_in_store b.db /a 1
check "failover" kv_here failover app --force
check "and back" kv_here failover app --back --force
check "rejoin" kv_here failover app --rejoin
mv a.db a.away
rm -f run.state*
check "the target still has its first mark" kv_here failover app
put_in_store b.db /a newer
mv a.away a.db
refuse "sync" 2 "$KVMIRROR" sync sqlite:a.db sqlite:b.db --state sync.state

note "a failover needs only the secrets of the store that becomes primary"
begin_case secrets
put_in_store b.db /a 1
free_ports 1
LOST="etcd://127.0.0.1:${PORTS[0]}"
cat >run.yaml <<-END
	state: run.state
	routes:
	  - {name: app, source: "$LOST/app?user=u&password=file:gone", target: "sqlite:b.db"}
	  - {name: other, source: "sqlite:a.db", target: "$LOST/other?user=u&password=env:GONE"}
END
refuse "the target's secret" 2 kv_here failover other --force
said_like "route 'other': target: option password"
check "failover" kv_here failover app
is_marked b.db || fail "the target has no mark"

note "a shared target refuses the rejoin, not the failover; a pair has no primary"
begin_case shared
put_in_store c.db /other 1
cat >>run.yaml <<-END
	  - {name: other, source: "sqlite:c.db", target: "sqlite:b.db"}
	  - {name: east, source: "sqlite:e.db", target: "sqlite:w.db"}
	  - {name: west, source: "sqlite:w.db", target: "sqlite:e.db"}
END
start_following
refuse "a pair" 2 kv_here failover east --force
check "failover" kv_here failover app --force
refuse "rejoin" 2 kv_here failover app --rejoin
said_like "shares its target"
# Its source could be the old store under another name.
await 20 release_phase_is other HELD
hold_of() { kv_here status "$1" --json | jq -r '.routes[0].hold // empty'; }
has_hold() { [ -n "$(hold_of "$1")" ]; }
await 20 has_hold other
check "release" kv_here ctl release other --hold "$(hold_of other)"
put_in_store c.db /other 2
await_file_value b.db /other 2
stop_agent

echo PASS
