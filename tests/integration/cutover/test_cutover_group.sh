#!/usr/bin/env bash
# test_cutover_group.sh: several routes with different stores switch together
# or not at all, wherever the agent is killed; and what the command says about
# canceling and about the writers.
#
#   zk --one--> etcd     file --two--> zk     etcd --three--> file
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq curl
need_etcd
need_zk
zk_start z
etcd_start e

KVMIRROR=$KVMIRROR_RELEASE
cd "$T" || exit 1
ALL=(one two three)
declare -A OLD=([one]=$(zk_uri z /one) [two]="sqlite:$T/a.db?prefix=/two" [three]=$(etcd_uri e /three))
declare -A NEW=([one]=$(etcd_uri e /one) [two]=$(zk_uri z /two) [three]="sqlite:$T/b.db?prefix=/three")
group_conf() {
	local name

	printf 'state: run.state\nroutes:\n'
	for name; do
		printf '  - {name: %s, source: "%s", target: "%s"}\n' "$name" "${OLD[$name]}" "${NEW[$name]}"
	done
}
cutover_all() { kv_here cutover "${ALL[@]}" --quiet 0.1 "$@"; }
file_says() { grep -q -- "$1" "${2:-check.out}" || fail "it does not say '$1': $(cat "${2:-check.out}")"; }
never() { ! grep -- "$1" "${2:-check.out}" || fail "it says '$1'"; }
# start_cutover ARG...: the command, in the background.
start_cutover() {
	: >typed.log
	proc_start typed "$KVMIRROR" cutover "${ALL[@]}" -c run.yaml "$@"
}
cutover_ends() {
	local code=0

	proc_wait typed || code=$?
	equal "$1: $(cat typed.log)" "$2" "$code"
}
pending() {
	local uri

	for uri in "$(etcd_uri e /.kvmirror)" "$(zk_uri z /.kvmirror)" sqlite:{a,b}.db; do
		"$KVMIRROR" store tree "$uri"
	done | grep -c '"pending"'
}
none_pending() { [ "$(pending)" = 0 ]; }

# primary old|new: every route copies from that side to the other.
N=0
primary() {
	local name

	N=$((N + 1))
	for name in "${ALL[@]}"; do
		if [ "$1" = old ]; then
			put_key "${OLD[$name]}" /n "$N"
			await 30 key_is "${NEW[$name]}" /n "$N"
			await 20 is_phase "$name" FOLLOWING
		else
			put_key "${NEW[$name]}" /n "$N"
			await 30 key_is "${OLD[$name]}" /n "$N"
			await 20 is_phase "$name-back" FOLLOWING
		fi
	done
}

# cutover_killed_at POINT FROM [ARG...]: the agent dies there; FROM is primary before.
cutover_killed_at() {
	proc_kill agent
	start_here "$1=kill"
	primary "$2"
	start_cutover --quiet 0.1 "${@:3}"
	await 20 proc_ended agent
	proc_kill agent
}

group_conf "${ALL[@]}" >run.yaml
for name in "${ALL[@]}"; do
	put_key "${OLD[$name]}" /a 1
done
start_here
primary old

note "wrong names"
refuse "twice" 2 kv_here cutover one two one
file_says "'one' is named twice"
refuse "unknown" 2 kv_here cutover one four
file_says "no route named .*four"
{
	group_conf "${ALL[@]}"
	echo "  - {name: fan, source: \"${OLD[two]}\", target: \"sqlite:$T/fan.db\"}"
} >run.yaml
check "reload" kv_here ctl reload
await 20 is_phase fan FOLLOWING
refuse "one source" 2 kv_here cutover two fan
file_says "read the same keys"
group_conf "${ALL[@]}" >run.yaml
check "reload" kv_here ctl reload
check "a dry run" cutover_all --dry-run
equal "each is looked at" 3 "$(grep -c "^Comparing .* (route " check.out)"

note "one route does not pass LOOK: no writer is stopped"
put_key "${NEW[three]}" /a other
refuse "a difference" 1 cutover_all --freeze 'touch stopped'
file_says "route three: "
file_says "no route has switched"
never "start the writers"
check "the command has not run" test ! -e stopped
put_key "${OLD[three]}" /a 2
await 20 key_is "${NEW[three]}" /a 2

note "the freeze command fails, or hangs"
refuse "it fails" 1 cutover_all --freeze false
file_says "start the writers again"
refuse "it hangs" 1 cutover_all --timeout 4 --freeze 'trap "" TERM; sleep 600 & echo $! >child; wait'
file_says "freeze command has not finished after 4s"
file_says "start the writers again"
! kill -0 "$(cat child)" 2>/dev/null || fail "the command still runs"

note "one route is canceled, paused, removed, or keeps changing"
group_waits() {
	start_cutover --quiet 60 --timeout 90
	await 20 grep -q "^Stop the writers now" typed.log
}
group_waits
equal "without a terminal" "kvmirror ctl cancel one -c run.yaml" "$(sed -n '1s/.*run: //p' typed.log)"
equal "one answer has the whole group" '["one","three"]' \
	"$(curl -s --unix-socket "$(<run.state-admin)" 'http://localhost/api/v1/routes/two/cutover?peers=1' |
		jq -c '.peers | keys')"
check "status" kv_here status three
file_says "a cutover is in progress .* kvmirror ctl cancel three -c run.yaml"
refuse "a part of the group" 1 kv_here cutover one --quiet 60 --timeout 90
check "cancel" kv_here ctl cancel three
cutover_ends "canceled" 1
file_says "route three: it was canceled" typed.log
equal "said once" 1 "$(grep -c "start the writers again" typed.log)"
group_waits
check "pause" kv_here ctl pause two
cutover_ends "paused" 1
check "resume" kv_here ctl resume two
primary old
group_waits
group_conf two three >run.yaml
check "reload" kv_here ctl reload
cutover_ends "removed" 1
file_says "route one was removed" typed.log
group_conf "${ALL[@]}" >run.yaml
check "reload" kv_here ctl reload
primary old
while [ ! -e quiet ]; do put_key "${OLD[two]}" /busy "$RANDOM"; sleep 0.1; done &
refuse "a busy source" 1 kv_here cutover "${ALL[@]}" --quiet 2 --timeout 4
file_says "route two: .*/busy"
touch quiet
wait $!

note "killed before the first mark: none switches"
for point in pledge switch pledged pledged:2 switch:3; do
	cutover_killed_at "cutover.$point" old --freeze true
	[ "$point" != switch:3 ] || equal "pending marks" 2 "$(pending)"
	code=1 advice="start the writers again"
	if [ "$point" = pledged:2 ]; then
		rm run.state* # it had the proof that no mark was sent
		code=3 advice="Keep the writers stopped"
	fi
	start_here
	cutover_ends "killed at $point" "$code"
	file_says "$advice" typed.log
	await 20 none_pending
	equal "no way back is left" "${ALL[*]}" "$(kv_here status --json | jq -r '[.routes[].name] - ["fan"] | join(" ")')"
done

note "killed after it: all switch, in both directions"
from=old back=()
for point in marked switched marked:2 switched:3; do
	cutover_killed_at "cutover.$point" "$from" "${back[@]}"
	start_here
	cutover_ends "killed at $point" 0
	never "start the writers again" typed.log
	if [ "$from" = old ]; then from=new back=(--back); else from=old back=(); fi
	primary "$from"
	await 20 none_pending
done

note "the state file is lost, and the store of the first mark is down"
cutover_killed_at cutover.marked old
equal "the mark names the others" '["two","three"]' \
	"$(ectl e get --prefix /.kvmirror/ --print-value-only | jq -c 'select(.prefix == "/one/") | [.group[].route]')"
rm run.state*
etcd_stop e
put_key "${OLD[two]}" /a late
start_here
is_waiting() { kv_here status two 2>&1 | grep -q "mark of route one decides"; }
await 20 is_waiting
check "the old direction has not run" key_is "${NEW[two]}" /a 1
put_key "${OLD[two]}" /a 1
etcd_restart e
await 60 is_phase two CUT
proc_wait typed
primary new

note "the same on the way back"
cutover_killed_at cutover.marked new --back
rm run.state*
start_here
cutover_ends "without the state file" 0
primary old

note "undisturbed; then --forget and --finish"
cutover_all --json --freeze 'echo ran >>freezes' >result || fail "cutover: $?"
equal "the result" '["done","one","done","two","done","three","done"]' \
	"$(jq -c '[.result, (.routes[] | .route, .result)]' result)"
equal "the command ran once" ran "$(cat freezes)"
equal "no mark is pending" 0 "$(pending)"
refuse "a wrong name" 2 kv_here cutover one four --forget
check "nothing was forgotten" is_phase one CUT
check "forget" kv_here failover two three --forget
refuse "two is not cut" 1 kv_here cutover one two --finish
await 20 is_phase one-back FOLLOWING
for name in two three; do
	await 20 is_phase "$name" FOLLOWING
done
check "cutover" kv_here cutover two three --quiet 0.1
check "finish" kv_here cutover "${ALL[@]}" --finish
equal "all are finished" 3 "$(grep -c '^Finished' check.out)"
proc_stop agent || fail "run ended with $?"

note "two routes may not use their marks: the state file switches all at once"
etcd_auth e
echo mpw >pw
rm run.state*
for name in "${ALL[@]}"; do
	OLD[$name]="sqlite:$T/c.db?prefix=/$name"
	NEW[$name]="$(etcd_uri e "/m/$name")?user=m&password=file:$T/pw"
	put_key "${OLD[$name]}" /a 1
done
NEW[one]="sqlite:$T/d.db"
group_conf "${ALL[@]}" >run.yaml
start_here
cutover_killed_at cutover.switch:3 old --without-mark
start_here
cutover_ends "killed before the record" 1
cutover_killed_at cutover.switched old --without-mark
start_here
cutover_ends "killed after the record" 0
primary new
proc_stop agent || fail "run ended with $?"

echo PASS
