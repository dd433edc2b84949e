#!/usr/bin/env bash
# test_cutover_refused.sh: what keeps a cutover from its switch, and what does
# not: differences, writers that go on, a person, a lost terminal.
. "$(dirname "$0")/../../fixtures/lib.sh"
need curl jq sqlite3

KVMIRROR=$KVMIRROR_RELEASE
cd "$T" || exit 1
put_below() { "$KVMIRROR" store put "sqlite:$1.db?prefix=/$2" "$3" "$4" >/dev/null || fail "put"; }
prefix_value() { "$KVMIRROR" store get "sqlite:$1.db?prefix=/$2" "$3" 2>/dev/null; }
prefix_value_is() { [ "$(prefix_value "$1" "$2" "$3")" = "$4" ]; }
cutover_briefly() { kv_here cutover "$1" --quiet 0.1 --timeout 10 "${@:2}"; }

prefix_route() {
	printf '  - {name: %s, source: "sqlite:a.db?prefix=/%s", target: "sqlite:b.db?prefix=/%s"%s}\n' \
		"$1" "${3:-$1}" "${3:-$1}" "${2:-}"
}
refusal_conf() {
	printf 'state: run.state\nroutes:\n'
	prefix_route app "${1:-}"
	prefix_route taken
	prefix_route taken-back '' other
	prefix_route yields ', conflict: target-wins'
	printf '  - {name: %s, source: "sqlite:%s.db?prefix=/pair", target: "sqlite:%s.db?prefix=/pair"}\n' \
		east a b west b a
}
refusal_conf >run.yaml
for at in app/a app/b app/c app/hidden taken/a other/a yields/both yields/gone yields/a pair/a; do
	put_below a "${at%/*}" "/${at#*/}" 1
done
put_below b yields /both theirs
put_below b yields /gone theirs
agent_start agent run -c run.yaml
for name in app taken yields east; do
	await 20 is_phase "$name" FOLLOWING
done

note "routes that cannot be turned round"
refuse "the name is taken" 2 cutover_briefly taken
said_like "would be named taken-back"
refuse "a pair" 2 cutover_briefly east
said_like "part of a pair"
agent_start single sync 'sqlite:a.db?prefix=/app' 'sqlite:c.db?prefix=/app' \
	--follow --state single.state
await 20 "$KVMIRROR" health --state single.state
refuse "no configuration" 2 "$KVMIRROR" cutover sync --state single.state
said_like "file with .state: $(pwd -P)/single.state. and a route .name: sync."
refuse "another name" 2 "$KVMIRROR" cutover app --state single.state
said_like "the only route is sync"
proc_stop single || fail "sync ended with $?"

note "what the message tells a person to do: no second copy"
cat >single.yaml <<-END
	state: single.state
	routes:
	  - {name: sync, source: "sqlite:a.db?prefix=/app", target: "sqlite:c.db?prefix=/app"}
END
agent_start single run -c single.yaml
await 20 grep -q '"msg":"resume","route":"sync"' single.log
check "cutover" "$KVMIRROR" cutover sync -c single.yaml --quiet 0.1
proc_stop single || fail "run ended with $?"
refuse "it was not cut" 1 cutover_briefly app --back
refuse "nor that" 1 cutover_briefly app --finish

note "what is misspelled does not begin a cutover"
post_command() {
	curl -sS -o check.out -w '%{http_code}' --unix-socket "$(cat run.state-admin)" \
		-H 'Content-Type: application/json' -d "$1" http://x/api/v1/routes/app/cutover
}
for body in '{"dryrun":true}' '{"dry_run":"yes"}' '{"dry_run":true,"quiet":"soon"}'; do
	equal "$body" 400 "$(post_command "$body")"
done
equal "a number has seconds" 200 "$(post_command '{"dry_run":true,"quiet":5}')"
looked() { [ "$(curl -sS --unix-socket "$(cat run.state-admin)" \
	http://x/api/v1/routes/app/cutover | jq -r .cutover.result)" = looked ]; }
await 20 looked

note "keys that the target has in its own way"
refuse "a conflict" 1 cutover_briefly yields
said_like "accept-differences"
check "look at it" cutover_briefly yields --dry-run --accept-differences
check "accept it" cutover_briefly yields --accept-differences
await 20 is_phase yields-back FOLLOWING
put_below b yields /a 2
await 20 prefix_value_is a yields /a 2
equal "it is left alone" 1 "$(prefix_value a yields /both)"
put_below b yields /both 2
await 20 prefix_value_is a yields /both 2
equal "that, too" 1 "$(prefix_value a yields /gone)"
"$KVMIRROR" store delete 'sqlite:b.db?prefix=/yields' /gone >/dev/null
await 20 prefix_value_is a yields /gone ''

note "somebody has changed the target"
put_below b app /a changed
"$KVMIRROR" store delete 'sqlite:b.db?prefix=/app' /b >/dev/null
# The source loses a key, and its history does not say so. A restart would notice.
file_sql a.db "BEGIN IMMEDIATE; DELETE FROM kv WHERE key = '/app/hidden';
	DELETE FROM kv_log WHERE key = CAST('/app/hidden' AS BLOB); COMMIT"
await 20 is_phase app FOLLOWING
refuse "differences" 1 cutover_briefly app
for line in "changed /a" "missing /b" "extra /hidden"; do
	said_like "^$line"
done
check "repair it" kv_here ctl reconcile app
await 20 prefix_value_is b app /a 1
await 20 is_phase app FOLLOWING

note "somebody still writes"
(
	while [ ! -e quiet ]; do
		put_below a app /busy "$RANDOM"
	done
) &
refuse "a busy source" 1 kv_here cutover app --quiet 2 --timeout 2
said_like "a client writes /busy"
touch quiet
wait $!
put_below a app /c 2
await 20 prefix_value_is b app /c 2

note "a person"
refuse "the writers could not be stopped" 1 cutover_briefly app --freeze 'exit 1'
cutover_waits() {
	: >typed.log
	proc_start typed "$KVMIRROR" cutover app --quiet 60 --timeout 90 -c run.yaml
	await 20 grep -q "without writes to" typed.log
}
cutover_waits
proc_signal typed INT
proc_wait typed
equal "Ctrl-C" 1 "$?"
proc_start typed "$KVMIRROR" cutover app --freeze 'echo $$ >freezer; exec sleep 600' -c run.yaml
await 20 test -s freezer
refuse "another order" 1 cutover_briefly app
proc_signal typed INT
proc_wait typed
equal "Ctrl-C while writers are stopped" 1 "$?"
! kill -0 "$(cat freezer)" 2>/dev/null || fail "the writers are still being stopped"
cutover_waits
proc_freeze agent
proc_signal typed INT
interrupted() { grep -Eq '^ShdPnd:[[:space:]]0+$' "/proc/$(proc_pid typed)/status"; }
await 20 interrupted
proc_signal typed INT
proc_wait typed
equal "the agent stands still" 3 "$?"
proc_thaw agent
check "cancel" kv_here ctl cancel app
cutover_waits
check "cancel" kv_here ctl cancel app
proc_wait typed
equal "canceled" 1 "$?"
cutover_waits
refusal_conf ', drift: keep' >run.yaml
check "reload" kv_here ctl reload
proc_wait typed
equal "the route has changed" 1 "$?"
await 20 is_phase app FOLLOWING
cutover_waits
proc_stop agent || fail "run ended with $?"
agent_start agent run -c run.yaml
proc_wait typed
equal "the agent has ended" 1 "$?"
await 20 is_phase app FOLLOWING

note "a lost terminal cancels it"
: >typed.log
proc_start typed env --default-signal=HUP \
	"$KVMIRROR" cutover app --quiet 600 --timeout 900 -c run.yaml
await 20 grep -q "without writes to" typed.log
proc_signal typed HUP
proc_wait typed
equal "a lost terminal" 1 "$?"
grep -q "it was canceled; route app keeps running" typed.log || fail "it was not canceled"
await 20 is_phase app FOLLOWING

: >typed.log
proc_start typed nohup "$KVMIRROR" cutover app --quiet 600 --timeout 900 -c run.yaml
await 20 grep -q "without writes to" typed.log
check "under nohup, SIGHUP stays ignored" \
	grep -Eq '^SigIgn:.*[13579bdf]$' "/proc/$(proc_pid typed)/status"
check "cancel" kv_here ctl cancel app
proc_wait typed
equal "canceled under nohup" 1 "$?"

note "without its command the agent goes on"
: >typed.log
proc_start typed "$KVMIRROR" cutover app --quiet 2 -c run.yaml
await 20 grep -q "without writes to" typed.log
proc_kill typed
await 20 is_phase app-back FOLLOWING
put_below b app /a home
await 20 prefix_value_is a app /a home

note "the configuration"
check "look" kv_here status app-back
{ cat run.yaml && prefix_route app-back '' more; } >more.yaml
mv run.yaml good.yaml
mv more.yaml run.yaml
refuse "its name is taken by a reload" 2 kv_here ctl reload
said_like "app-back is taken"
mv good.yaml run.yaml
check "reload" kv_here ctl reload
is_phase app-back FOLLOWING || fail "app-back has ended"
cp run.yaml good.yaml
sed -i 's/name: app,/name: renamed,/' run.yaml
check "another name" kv_here ctl reload
await 20 is_phase renamed-back FOLLOWING
is_phase renamed CUT || fail "renamed is not cut"
mv good.yaml run.yaml
check "its name" kv_here ctl reload
await 20 is_phase app-back FOLLOWING
put_below a app /a other
refuse "differences on the way home" 1 cutover_briefly app --back
proc_stop agent || fail "run ended with $?"
cp run.yaml good.yaml
sed -i 's/name: app,/name: renamed,/' run.yaml
agent_start agent run -c run.yaml
await 20 is_phase renamed-back FOLLOWING
is_phase renamed CUT || fail "renamed is not cut"
mv good.yaml run.yaml
check "its name again" kv_here ctl reload
await 20 is_phase app-back FOLLOWING
put_below b app /a home2
await 20 prefix_value_is a app /a home2
check "back, with the writers stopped by a command" \
	cutover_briefly app --back --freeze 'echo stopped >stopped'
equal "the command" stopped "$(cat stopped)"
await 20 is_phase app FOLLOWING
put_below a app /a again
await 20 prefix_value_is b app /a again
check "a command in another folder" env -C / "$KVMIRROR" cutover app --dry-run -c "$T/run.yaml"

note "the marks are lost with the state file, and the configuration says cut: yes"
file_sql run.state ".backup older.state"
check "cutover" cutover_briefly app
! grep 'cut: yes' check.out || fail "the mark makes that line unnecessary"
await 20 is_phase app-back FOLLOWING
refusal_conf ', drift: keep, cut: yes' >run.yaml
check "reload" kv_here ctl reload
is_phase app-back FOLLOWING || fail "app-back has ended"
is_phase app CUT || fail "app is not cut"
put_below b app /a newer
await 20 prefix_value_is a app /a newer
proc_stop agent || fail "run ended with $?"
put_below b app /a newest
mkdir right
mv run.state* right
for store in a b; do
	"$KVMIRROR" store delete -r "sqlite:$store.db" /.kvmirror >/dev/null || fail "delete"
done
# stands_still WHAT: app does not write, others do.
stands_still() {
	agent_start agent run -c run.yaml
	await 20 is_phase taken FOLLOWING
	await 20 is_phase app FAILED
	kv_here status app >check.out || fail "status: $?"
	said_like "nothing is written: .*cut: yes"
	put_below a app /c "$1"
	put_below a taken /a "$1"
	await 20 prefix_value_is b taken /a "$1"
	equal "$1" newest "$(prefix_value b app /a)"
	refuse "$1: cutover" 1 cutover_briefly app
	proc_stop agent || fail "run ended with $?"
	refuse "$1: repair" 3 kv_here diff app --repair
	rm run.state*
}
stands_still lost
cp older.state run.state
stands_still older

note "the way back with that line"
mv right/* .
agent_start agent run -c run.yaml
await 20 prefix_value_is a app /a newest
put_below b app /c home
await 20 prefix_value_is a app /c home
check "back" cutover_briefly app --back
said_like 'Remove `cut: yes`'
await 20 is_phase app FOLLOWING
proc_stop agent || fail "run ended with $?"
agent_start agent run -c run.yaml
await 20 is_phase app FAILED
refusal_conf >run.yaml
check "reload" kv_here ctl reload
await 20 is_phase app FOLLOWING
proc_stop agent || fail "run ended with $?"

echo PASS
