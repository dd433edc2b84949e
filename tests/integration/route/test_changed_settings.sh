#!/usr/bin/env bash
# test_changed_settings.sh: a changed setting affects the keys that it concerns
# and no others, also while the route is cut. And keys that the source's URI
# leaves out stay in sight.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq sqlite3

KVMIRROR=$KVMIRROR_RELEASE
cd "$T" || exit 1
put() { "$KVMIRROR" store put "sqlite:$1.db" "$2" "$3" >/dev/null || fail "put"; }
del() { "$KVMIRROR" store delete "sqlite:$1.db" "$2" >/dev/null || fail "delete"; }
sql() { sqlite3 -bail -cmd '.timeout 10000' "$@" || fail "sqlite3 $1"; }
keys() { sql "$1.db" "SELECT key || '=' || value FROM kv WHERE key NOT LIKE '/.kv%' ORDER BY key" | xargs; }
has() { [ "$(keys "$1")" = "$2" ]; }
ctl() { "$KVMIRROR" "$@" -c run.yaml; }
field() { ctl status "$1" --json | jq -r ".routes[0] | .$2"; }
is() { [ "$(field "$1" "$2")" = "$3" ]; }
says() { ctl status "$1" | grep -q -- "$2" || fail "no '$2' in: $(ctl status "$1")"; }
conf() {
	printf 'state: run.state\nroutes:\n  - {name: app, source: "sqlite:a.db%s", target: "sqlite:b.db", %s}\n' \
		"${2:-}" "$1" >run.yaml
}
settle() {
	await 20 is "$1" 'phase + " \(.command)"' "FOLLOWING null"
}
start() { agent_start agent run -c run.yaml; }
reload() { check "reload" ctl ctl reload; }
restart() {
	proc_stop agent || fail "run ended with $?"
	start
}
# change HOW SETTINGS [ROUTE]: returns when ROUTE has reconciled.
change() {
	local route=${3:-app} before

	before=$(field "$route" counters.reconciles)
	conf "$2"
	$1
	await 20 is "$route" "counters.reconciles > $before" true
	settle "$route"
}
verify() {
	check "verify" ctl ctl verify "$1"
	settle "$1"
}
switch() { check "cutover $*" ctl cutover app --quiet 0.1 "$@"; }

note "a changed setting does not repair drift"
for key in changed deleted x/new; do
	put a "/$key" old
done
conf 'exclude: ["/x/**"]'
start
await 20 has b "/changed=old /deleted=old"
settle app
put b /changed newer
del b /deleted
verify app
change reload 'exclude: ["/x/**"], leases: skip'
change restart 'exclude: ["/x/**"], delete: never'
change reload 'prefix_value: copy'
equal "only the included key is written" "/changed=newer /x/new=old" "$(keys b)"
says app "1 missing, 0 extra, 1 changed"

note "nor if the agent is killed before it has compared"
check "pause" ctl ctl pause app
conf 'leases: skip'
reload
await 20 is app seeded false
proc_kill agent
start
await 20 is app phase PAUSED
check "resume" ctl ctl resume app
await 20 is app seeded true
settle app
equal "drift" "/changed=newer /x/new=old" "$(keys b)"

note "a requested reconcile does, and so does a changed policy"
check "pause" ctl ctl pause app
check "reconcile" ctl ctl reconcile app
conf 'drift: repair'
reload
check "resume" ctl ctl resume app
await 20 has b "/changed=old /deleted=old /x/new=old"
settle app
put b /changed newer
change reload 'drift: keep'
equal "drift: keep" newer "$("$KVMIRROR" store get sqlite:b.db /changed)"
change reload 'drift: repair'
equal "drift: repair" "/changed=old /deleted=old /x/new=old" "$(keys b)"

note "a filter that changes while the route is cut"
for how in reload restart; do
	proc_stop agent || fail "run ended with $?"
	rm a.db* b.db* run.state*
	for key in dropped kept x/both x/old; do
		put a "/$key" old
	done
	put b /foreign theirs
	conf 'exclude: ["/x/**"]'
	start
	await 20 is app seeded true
	settle app
	switch
	settle app-back
	put b /x/both newer
	put b /x/new newer
	change "$how" 'exclude: ["/dropped"]' app-back
	equal "$how: the reverse route" \
		"/dropped=old /kept=old /x/both=newer /x/new=newer /x/old=old" "$(keys a)"
	verify app-back
	says app-back "1 left unequal at the cutover, no other differences"
	put b /dropped newer
	switch --back
	await 20 has b \
		"/dropped=newer /foreign=theirs /kept=old /x/both=newer /x/new=newer /x/old=old"
	settle app
	verify app
	says app "compared as of [^ ]*, no differences$"
done

note "names without a slash that appear after the first copy"
is app left_out 0 || fail "$(ctl status)"
sql a.db "INSERT INTO kv(key, value) VALUES('loose', 1), ('other', 1)"
verify app
says app "2 left out by the source's URI, no other differences"
says app "warning: 2 keys are left out.* for example loose: .*?prefix=/"
proc_stop agent || fail "run ended with $?"
is app left_out 2 || fail "without an agent: $(ctl status)"
start
await 20 is app 'phase + " \(.left_out)"' "FOLLOWING 2"
sql a.db "DELETE FROM kv WHERE key = 'other'"
await 30 is app left_out 1
conf 'drift: repair' '?prefix=/'
reload
settle app
proc_stop agent || fail "run ended with $?"
is app left_out 0 || fail "confirmed: $(ctl status)"
