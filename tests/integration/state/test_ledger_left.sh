#!/usr/bin/env bash
# test_ledger_left.sh: an edit that leaves a ledger behind gets one warning, whose
# command lists the keys that stay.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq sqlite3
cd "$T" || exit 1

# route_named NAME [SETTING]
route_named() {
	echo "state: run.db
routes:
- {name: $1, source: 'sqlite:$FROM.db', target: 'sqlite:$TO.db', delete: owned, ${2:-}}" >run.yaml
}
# Like route_named. check.out has the answer.
reload_as() {
	route_named "$@"
	check "reload" kv_here ctl reload
	await 30 kv_here wait "$1"
}
restart_as() {
	stop_agent
	route_named "$@"
	start_here
	await 30 kv_here wait "$1"
}
# expect_old_routes NAMES: in the log since the last call.
expect_old_routes() {
	equal "old routes" "$1" "$(jq -r '.old_route // empty' agent.log | xargs)"
	: >agent.log
}
lists_stale_key() {
	check "the advice" eval "\"\$KVMIRROR\" ${1#*kvmirror}"
	said /gone
}

FROM=a TO=b
put_key sqlite:a.db /kept 1
put_key sqlite:a.db /gone 1
route_named one
start_here
await 30 kv_here wait one

note "a rename at a start"
check "pause" kv_here ctl pause one
file_sql a.db "DELETE FROM kv WHERE key = '/gone'"
restart_as two
lists_stale_key "$(jq -r 'select(.old_route).command' agent.log)"
expect_old_routes one
restart_as two
reload_as two 'exclude: [/x]'
not_said warning
reload_as two
expect_old_routes ''

note "at a reload, and back"
reload_as three
said "ledger of route 'two'"
lists_stale_key "$(grep -e '--list foreign' check.out)"
reload_as two
said "ledger of route 'three'"
restart_as two
expect_old_routes 'two three'
restart_as three
restart_as three
expect_old_routes two

note "a refused reload"
route_named four
put_key sqlite:c.db /kept 1
echo "- {name: ring, source: 'sqlite:b.db', target: 'sqlite:c.db'}
- {name: closed, source: 'sqlite:c.db', target: 'sqlite:a.db'}" >>run.yaml
refuse "reload" 2 kv_here ctl reload
expect_old_routes ''

note "another escape"
reload_as three 'escape: percent'
lists_stale_key "$(grep -e '--list foreign' check.out)"
reload_as three 'escape: percent, drift: keep'
not_said warning

note "a source that turns out to be another store"
FROM=other
put_key sqlite:other.db /new 1
reload_as three 'escape: percent'
lists_stale_key "$(grep -e '--list foreign' check.out)"

note "a route to another target is no rename"
FROM=a TO=c
reload_as five
not_said warning
expect_old_routes ''

note "after a cutover, the reverse route has the ledger"
check "cutover" kv_here cutover five --quiet 0.1
await 30 kv_here wait five-back
route_named six
check "reload" kv_here ctl reload
said "status six-back"
await 30 kv_here wait six-back
route_named seven
for _ in 1 2; do
	stop_agent
	start_here
	await 30 kv_here wait seven-back
done
expect_old_routes 'five-back six-back'
stop_agent
echo PASS
