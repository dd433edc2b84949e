#!/usr/bin/env bash
# test_changed_settings.sh: a changed setting affects the keys that it concerns
# and no others, also while the route is cut. And keys that the source's URI
# leaves out stay in sight.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq sqlite3

KVMIRROR=$KVMIRROR_RELEASE
cd "$T" || exit 1
put_in_file() { "$KVMIRROR" store put "sqlite:$1.db" "$2" "$3" >/dev/null || fail "put"; }
del_in_file() { "$KVMIRROR" store delete "sqlite:$1.db" "$2" >/dev/null || fail "delete"; }
file_keys() { sqlite3 "$1.db" "SELECT key || '=' || value FROM kv WHERE key NOT LIKE '/.kv%' ORDER BY key" | xargs; }
file_keys_are() { [ "$(file_keys "$1")" = "$2" ]; }
named_field() { kv_here status "$1" --json | jq -r ".routes[0] | .$2"; }
named_field_is() { [ "$(named_field "$1" "$2")" = "$3" ]; }
status_says() { kv_here status -v "$1" | grep -q -- "$2" || fail "no '$2' in: $(kv_here status "$1")"; }
settings_conf() {
	printf 'state: run.state\nroutes:\n  - {name: app, source: "sqlite:a.db%s", target: "sqlite:b.db", %s}\n' \
		"${2:-}" "$1" >run.yaml
}
await_idle() {
	await 20 named_field_is "$1" 'phase + " \(.command)"' "FOLLOWING null"
}
start_plain() { agent_start agent run -c run.yaml; }
reload() { check "reload" kv_here ctl reload; }
restart() {
	proc_stop agent || fail "run ended with $?"
	start_plain
}
# change_setting HOW SETTINGS [ROUTE]: returns when ROUTE has reconciled.
change_setting() {
	local route=${3:-app} before

	before=$(named_field "$route" counters.reconciles)
	settings_conf "$2"
	$1
	await 20 named_field_is "$route" "counters.reconciles > $before" true
	await_idle "$route"
}
verify_route() {
	check "verify" kv_here ctl verify "$1"
	await_idle "$1"
}
switch_app() { check "cutover $*" kv_here cutover app --quiet 0.1 "$@"; }

note "a changed setting overwrites no edit"
for key in changed deleted x/new; do
	put_in_file a "/$key" old
done
settings_conf 'exclude: ["/x/**"]'
start_plain
await 20 file_keys_are b "/changed=old /deleted=old"
await_idle app
put_in_file b /changed newer
del_in_file b /deleted
verify_route app
change_setting reload 'exclude: ["/x/**"], leases: skip'
change_setting restart 'exclude: ["/x/**"], delete: never'
change_setting reload 'prefix_value: copy'
await 20 file_keys_are b "/changed=newer /deleted=old /x/new=old"
status_says app "0 missing, 0 extra, 1 changed"

note "nor if the agent is killed before it has compared"
check "pause" kv_here ctl pause app
settings_conf 'leases: skip'
reload
await 20 named_field_is app seeded false
proc_kill agent
start_plain
await 20 named_field_is app phase PAUSED
check "resume" kv_here ctl resume app
await 20 named_field_is app seeded true
await_idle app
equal "drift" "/changed=newer /deleted=old /x/new=old" "$(file_keys b)"
equal "the reason in the log" "an earlier comparison did not finish" \
	"$(jq -r 'select(.msg == "reconcile").why' agent.log | tail -n 1)"

note "a requested reconcile does, and so does a changed policy"
check "pause" kv_here ctl pause app
check "reconcile" kv_here ctl reconcile app
settings_conf 'drift: repair'
reload
check "resume" kv_here ctl resume app
await 20 file_keys_are b "/changed=old /deleted=old /x/new=old"
await_idle app
put_in_file b /changed newer
change_setting reload 'drift: keep'
equal "drift: keep" newer "$("$KVMIRROR" store get sqlite:b.db /changed)"
change_setting reload 'drift: repair'
equal "drift: repair" "/changed=old /deleted=old /x/new=old" "$(file_keys b)"

note "a filter that changes while the route is cut"
for how in reload restart; do
	proc_stop agent || fail "run ended with $?"
	rm a.db* b.db* run.state*
	for key in dropped kept x/both x/old; do
		put_in_file a "/$key" old
	done
	put_in_file b /foreign theirs
	settings_conf 'exclude: ["/x/**"]'
	start_plain
	await 20 named_field_is app seeded true
	await_idle app
	switch_app
	await_idle app-back
	put_in_file b /x/both newer
	put_in_file b /x/new newer
	change_setting "$how" 'exclude: ["/dropped"]' app-back
	equal "$how: the reverse route keeps the old store's value" \
		"/dropped=old /kept=old /x/both=old /x/new=newer /x/old=old" "$(file_keys a)"
	verify_route app-back
	status_says app-back "2 left unequal at the cutover, no other differences"
	put_in_file b /x/both newest
	await 20 file_keys_are a "/dropped=old /kept=old /x/both=newest /x/new=newer /x/old=old"
	verify_route app-back
	status_says app-back "1 left unequal at the cutover, no other differences"
	put_in_file b /dropped newer
	switch_app --back
	await 20 file_keys_are b \
		"/dropped=newer /foreign=theirs /kept=old /x/both=newest /x/new=newer /x/old=old"
	await_idle app
	verify_route app
	status_says app "compared as of [^ ]*, no differences$"
done

note "names without a slash that appear after the first copy"
named_field_is app left_out 0 || fail "$(kv_here status)"
file_sql a.db "INSERT INTO kv(key, value) VALUES('loose', 1), ('other', 1)"
verify_route app
status_says app "2 left out by the source's URI, no other differences"
status_says app "Warning: 2 keys are left out.* for example loose: .*?prefix=/"
proc_stop agent || fail "run ended with $?"
named_field_is app left_out 2 || fail "without an agent: $(kv_here status)"
start_plain
await 20 named_field_is app 'phase + " \(.left_out)"' "FOLLOWING 2"
file_sql a.db "DELETE FROM kv WHERE key = 'other'"
await 30 named_field_is app left_out 1
settings_conf 'drift: repair' '?prefix=/'
reload
await_idle app
proc_stop agent || fail "run ended with $?"
named_field_is app left_out 0 || fail "confirmed: $(kv_here status)"
