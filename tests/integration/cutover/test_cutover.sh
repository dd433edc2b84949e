#!/usr/bin/env bash
# test_cutover.sh: applications move from ZooKeeper to etcd, and back. At every
# step of it something fails, or the agent is killed: before the switch the route
# goes on, after it the other one runs.
#
#   zk --app--> etcd      cutover: app is CUT, and app-back carries changes home
#   zk <--app-back-- etcd cutover --back: app runs again
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
need_zk
zk_start z
etcd_start e

# Many starts, which the release build does quickly.
KVMIRROR=$KVMIRROR_RELEASE
cat >"$T/run.yaml" <<-END
	state: $T/run.state
	routes:
	  - name: app
	    source: $(zk_uri z /app)
	    target: $(etcd_uri e /app)
END
# has zk|etcd KEY VALUE: the value arrives there; none: the key is gone.
side_value() {
	if [ "$1" = zk ]; then
		"$KVMIRROR" store get "$(zk_uri z /app)" "$2"
	else
		"$KVMIRROR" store get "$(etcd_uri e /app)" "$2"
	fi 2>/dev/null
}
side_has() { [ "$(side_value "$@")" = "${3:-}" ]; }
await_value() { await 20 side_has "$@"; }
put_zk_app() { echo "put /app$1 $2" | zk_do z >/dev/null || fail "put $1"; }
put_etcd_app() { ectl e put "/app$1" "$2" >/dev/null || fail "put $1"; }

# start_run [POINTS]: the agent, with faults at these points.
start_run() {
	KVMIRROR_POINTS=${1:-} agent_start agent run -c "$T/run.yaml"
}
cutover_app() { kv_run cutover app --quiet 0.1 "$@"; }

# still FROM N: the route carries a change as before.
N=0
expect_mirroring() {
	N=$((N + 1))
	await 20 run_phase_is "$1" FOLLOWING
	if [ "$1" = app ]; then
		put_zk_app /n "$N"
		await_value etcd /n "$N"
	else
		put_etcd_app /n "$N"
		await_value zk /n "$N"
	fi
}

# break_everywhere FROM TO POINT [--back]: all that may go wrong, step by step.
STEPS=(look freeze drain verify verified)
break_everywhere() {
	local from=$1 to=$2 last=$3 step points=

	shift 3
	note "something fails at each step: $from keeps running"
	for step in "${STEPS[@]}"; do
		points+=${points:+,}cutover.$step=fail
	done
	start_run "$points"
	for step in "${STEPS[@]}"; do
		await 20 run_phase_is "$from" FOLLOWING
		refuse "fail at $step" 3 cutover_app "$@"
		grep -q "route $from keeps running" "$T/check.out" ||
			fail "$step: $(cat "$T/check.out")"
		expect_mirroring "$from"
	done
	proc_kill agent

	note "the agent is killed at each step: $from keeps running"
	for step in "${STEPS[@]}" switch; do
		start_run "cutover.$step=kill"
		expect_mirroring "$from"
		proc_start typed "$KVMIRROR" cutover app --quiet 0.1 \
			-c "$T/run.yaml" "$@"
		await 20 proc_ended agent
		proc_kill agent
		start_run
		proc_wait typed
		equal "killed at $step" 1 "$?"
		expect_mirroring "$from"
		proc_kill agent
	done

	note "it is killed at $last, after the switch: $to runs"
	start_run "$last=kill"
	expect_mirroring "$from"
	proc_start typed "$KVMIRROR" cutover app --quiet 0.1 -c "$T/run.yaml" "$@"
	await 20 proc_ended agent
	proc_kill agent
	start_run
	proc_wait typed
	equal "killed when it was switched" 0 "$?"
	expect_mirroring "$to"
}

zk_do z >/dev/null <<'IN'
put /app/a 1
put /app/b/c 2
put /app/gone 3
put /app/n 0
IN
put_etcd_app /foreign theirs
put_etcd_app /changes theirs
break_everywhere app app-back cutover.marked
run_phase_is app CUT || fail "app is not cut"

note "what the new store has comes home, but for keys that it had before"
put_etcd_app /a 10
put_etcd_app /b/new x
ectl e del /app/gone >/dev/null
put_etcd_app /changes ours
await_value zk /a 10
await_value zk /b/new x
await_value zk /gone
await_value zk /changes ours
await_value zk /foreign
equal "the old store is changed by nobody else" 2 "$(side_value zk /b/c)"
put_zk_app /b/c old
put_zk_app /forgotten 1
check "compare both sides" kv_run ctl reconcile app-back
await 20 run_phase_is app-back FOLLOWING
await_value zk /foreign
proc_kill agent

break_everywhere app-back app cutover.switched --back
await_value zk /a 10
await_value zk /b/new x
await_value etcd /foreign theirs
# What somebody has written at the old store meanwhile.
await_value etcd /forgotten 1
equal "app-back is gone" "" "$(kv_run status --json | jq -r '.routes[1].name // ""')"

note "it is canceled while it drains: app goes on"
# Once the source stands still, the step cannot end: it asks for the source's index.
ZK=$(proc_pid z)
proc_start canceled "$KVMIRROR" cutover app --quiet 0.1 --timeout 1h -c "$T/run.yaml" \
	--freeze "kill -STOP $ZK; until grep -q '^State:.T' /proc/$ZK/status; do sleep 0.05; done"
is_draining() {
	curl -s --unix-socket "$(<"$T/run.state-admin")" http://localhost/api/v1/routes/app/cutover | grep -F '"step":"drain"'
}
await 20 is_draining
check "cancel" kv_run ctl cancel app
proc_wait canceled
equal "canceled" 1 "$?"
proc_thaw z
grep -q '"cutover aborted.*"step":"drain".*it was canceled' "$T/agent.log" ||
	fail "it was not canceled at that step"
expect_mirroring app
await 20 run_phase_is app FOLLOWING

note "again, and for good"
check "cutover" cutover_app
await 20 run_phase_is app-back FOLLOWING
refuse "twice" 1 cutover_app
check "finish" kv_run cutover app --finish
equal "finish twice" finished "$(kv_run cutover app --finish --json | jq -r .result)"
refuse "no way back" 1 cutover_app --back
proc_kill agent
start_run
await 20 grep -q "finished: remove the route from the configuration" "$T/agent.log"
await 20 run_phase_is app CUT
put_zk_app /late 1
put_etcd_app /later 1
refuse "an order" 3 kv_run ctl reconcile app
check "check" kv_run check
grep -q "app was cut over .* remove it from" "$T/check.out" || fail "$(cat "$T/check.out")"
proc_stop agent || fail "run ended with $?"
refuse "repair" 2 kv_run diff app --repair
await_value etcd /late
await_value zk /later

note "the way back may not write to the source: the look says so, and changes nothing"
zk_do z joe:pw >/dev/null <<'IN'
put /nodes/a 1
put /nodes/b 2
put /nodes/c 3
leave /nodes/a r
leave /nodes/b r
leave /nodes/c r
put /parent/a 1
put /parent/b 2
put /parent/c 3
leave /parent r
put /few/a 1
IN
for key in a b c; do
	ectl e put "/read/$key" "$key" >/dev/null || fail "put"
done
etcd_auth e
{
	ectl e role add reader && ectl e user add reader:pw &&
		ectl e role grant-permission reader read /read/ --prefix=true &&
		ectl e role grant-permission reader read /read &&
		ectl e user grant-role reader reader
} >/dev/null || fail "reader"
echo pw >"$T/pw"
cat >"$T/run.yaml" <<-END
	state: $T/rights.state
	routes:
	  - {name: nodes, source: "$(zk_uri z /nodes)", target: "sqlite:$T/nodes.db"}
	  - {name: parent, source: "$(zk_uri z /parent)", target: "sqlite:$T/parent.db"}
	  - {name: few, source: "$(zk_uri z /few)", target: "sqlite:$T/few.db"}
	  - {name: read, source: "$(etcd_uri e /read)?user=reader&password=file:$T/pw",
	     target: "sqlite:$T/read.db"}
END
looks() { kv_run cutover "$1" --dry-run "${@:2}"; }
source_versions() {
	ectl e get --prefix /read/ -w json | jq -c '[.header.revision, .kvs]'
	printf 'stat /%s\n' nodes/{a,b,c} parent parent/{a,b,c} | zk_do z joe:pw
}
start_run
for name in nodes parent few read; do
	await 20 run_phase_is "$name" FOLLOWING
done
source_versions >"$T/before"
for name in nodes parent read; do
	refuse "$name" 1 looks "$name"
	said_like "route $name-back, .* may not write to .*/$name"
	check "$name, accepted" looks "$name" --accept-differences
	said_like "^Nothing blocks the switch"
done
said_like "with user=reader"
check "too few keys to try it" looks few
said_like "^  Could not check whether route few-back will have write access"
zk_do z joe:pw >/dev/null <<<"leave /parent rcd"
ectl e role grant-permission reader readwrite /read/ --prefix=true >/dev/null || fail "grant"
source_versions >"$T/granted"
for name in parent read; do
	check "$name, with the right to write" looks "$name"
	equal "$name" "Nothing blocks the switch. Replace --dry-run with --freeze 'COMMAND' to stop the writers." \
		"$(tail -n 1 "$T/check.out")"
	! grep "Could not check" "$T/check.out" || fail "$name was not checked"
done
source_versions >"$T/after"
check "the refused looks changed nothing" cmp "$T/before" "$T/granted"
check "nor did the others" cmp "$T/granted" "$T/after"
proc_stop agent || fail "run ended with $?"

echo PASS
