#!/usr/bin/env bash
# test_ha_steer.sh: with `ha`, commands work at a standby, and all agents follow
# a switch. The agents a and b always start without a state file.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq curl
need_etcd
etcd_start s
etcd_start t

cd "$T" || exit 1
mkdir none
CLI=$KVMIRROR_RELEASE
OLD=$(etcd_uri s /app)
NEW=$(etcd_uri t /app)
for name in a b none; do
	cat >$name.yaml <<-END
		state: $name/state.db
		ha: {ttl: 3s}
		routes:
		  - {name: r, source: "$OLD", target: "$NEW", exclude: ["/noise/**"]}
	END
done
at() { "$CLI" "${@:2}" -c "$1.yaml"; }
says() { grep -q -- "$1" check.out || fail "it does not say '$1': $(cat check.out)"; }
put() { "$CLI" store put "$@" >/dev/null || fail "put $*"; }
del() { "$CLI" store delete "$@" >/dev/null || fail "delete $*"; }
value() { "$CLI" store get "$1" "$2" 2>/dev/null; }
is_value() { [ "$(value "$1" "$2")" = "$3" ]; }
field() { at "$1" status "$2" --json 2>/dev/null | jq -r ".routes[0].$3"; }
is() { [ "$(field "$1" "$2" phase)" = "$3" ]; }
# fresh NAME: kills the agent, and starts one with an empty state.
fresh() {
	[ ! -d "$1" ] || proc_kill "$1"
	rm -rf "$1"
	agent_start "$1" run -c "$1.yaml"
}
# roles ROUTE: awaits a leader L that follows, and a standby S.
has_roles() {
	case $(field a "$1" phase),$(field b "$1" phase) in
	FOLLOWING,STANDBY) L=a S=b ;;
	STANDBY,FOLLOWING) L=b S=a ;;
	*) return 1 ;;
	esac
}
roles() { await 20 has_roles "$1"; }
# copies ROUTE FROM TO: a change and a delete are copied without a conflict, and
# the other direction is silent. The deleted key is older than the switch.
N=0
copies() {
	N=$((N + 1))
	del "$2" "/old$N"
	put "$2" /n "$N"
	roles "$1"
	put "$3" "/stray$N" 1
	check "wait" at $S wait "$1"
	equal "$1 copies" "$N" "$(value "$3" /n)"
	equal "$1 deletes" "" "$(value "$3" "/old$N")"
	equal "conflicts" 0 "$(field $L "$1" counters.conflicts)"
	equal "the other direction" "" "$(value "$2" "/stray$N")"
	del "$3" "/stray$N"
}

for i in 1 2 3 4 5 6 7 8; do
	put "$OLD" "/old$i" "$i"
done
fresh a
await 20 is a r FOLLOWING
fresh b

note "wait and diff at a standby"
copies r "$OLD" "$NEW"
put "$OLD" /noise/1 1
ectl s put /elsewhere 1 >/dev/null
check "changes that are not copied" at b wait r --timeout 20s
check "with --lag" at b wait r --lag 5s
put "$OLD" /owned 1
put "$NEW" /foreign 1
check "wait" at b wait r
put "$NEW" /owned drift
for name in b none; do
	refuse "diff at $name" 1 at $name diff --owned
	equal "it knows the ledger" "changed /owned" "$(grep '^[a-z]* /' check.out)"
done
put "$NEW" /owned 1
del "$NEW" /foreign

note "bad commands leave the lead alone"
refuse "a hold" 2 at b ctl release r --hold x
refuse "a limit" 2 at b ctl limit r --max-writes x
refuse "not cut" 1 at b cutover r --back
refuse "nothing to finish" 1 at b cutover r --finish
check "a still leads" is a r FOLLOWING

note "a standby survives the loss of its state file"
rm -r b/state.db
await 20 grep -q "state file lost" b.log
check "it still answers" at b ctl log-level info
fresh b
await 20 is b r STANDBY

note "a command takes the lead, and outlives it"
check "pause" at b ctl pause r
says PAUSED
proc_kill b
await 20 is a r PAUSED
fresh b
await 20 is b r STANDBY
refuse "wait while paused" 1 at b wait r --timeout 0.1
says paused
check "resume" at b ctl resume r
await 20 is a r STANDBY
check "limit" at a ctl limit r --max-writes 1000
roles r
equal "the leader" a $L

note "wait outlasts a frozen leader"
proc_freeze a
del "$OLD" /owned
check "wait" at b wait r
equal "it is deleted" "" "$(value "$NEW" /owned)"
proc_thaw a
roles r

check "a dry run" at $S cutover r --dry-run
equal "it leaves no key" "" "$(ectl s get --prefix /.kvmirror)"
roles r

note "only a pause at the standby ends the leader's cutover"
proc_start typed "$CLI" cutover r -c $L.yaml --quiet 60
await 20 grep -q '^freeze' typed.log
refuse "a dry run" 1 at $S cutover r --dry-run
says "busy with the command 'cutover' at agent $(field $L r ha.leader)"
refuse "verify" 3 at $S ctl verify r
equal "its status" "$(field $L r ha.leader)" "$(field $S r command.agent)"
check "it still leads" is $L r FOLLOWING
check "pause" at $S ctl pause r
refuse "the cutover" 1 proc_wait typed
check "it says why" grep -q "lost the lead" typed.log
check "resume" at $S ctl resume r
roles r

note "also if that agent is about to write the mark"
KVMIRROR_POINTS=cutover.switch=stop fresh $S
roles r
proc_start typed "$CLI" cutover r -c $S.yaml --quiet 0.1
await 20 grep -q '^State:.T' "/proc/$(proc_pid $S)/status"
check "pause" at $L ctl pause r
check "resume" at $L ctl resume r
proc_thaw $S
refuse "the cutover" 1 proc_wait typed
equal "marks" "" "$(ectl t get --prefix /.kvmirror/primary)"
fresh $S
roles r

note "cutover; the agent is killed right after it"
check "cutover" at $S cutover r --quiet 0.1
fresh $S
copies r-back "$NEW" "$OLD"
fresh a
fresh b
copies r-back "$NEW" "$OLD"

note "--back"
check "--back" at $S cutover r --back --quiet 0.1
copies r "$OLD" "$NEW"

note "failover and --rejoin"
etcd_stop s
check "failover" at $S failover r
await 20 is $L r CUT
fresh $S
await 20 is $S r CUT
etcd_restart s
await 20 at $S failover r --rejoin --dry-run
check "--rejoin" at $S failover r --rejoin
fresh $S
copies r-back "$NEW" "$OLD"

note "--finish and --forget"
check "--finish" at $S cutover r --finish --accept-differences
has_one_route() { [ "$(at "$1" status --json | jq '.routes | length')" = 1 ]; }
await 20 has_one_route $L
put "$NEW" /n rehearsed
check "--forget" at $S cutover r --forget
await 20 is_value "$NEW" /n "$N"
roles r

note "failover without an agent"
check "failover" at none failover r --force --json
check "it has read the journal" jq -e '.index > 0' check.out
fresh $L
await 20 is a r CUT
await 20 is b r CUT
check "--rejoin" at none failover r --rejoin
copies r-back "$NEW" "$OLD"

note "the store that has the lock is dead"
etcd_stop s
check "--finish" at $S cutover r --finish --accept-differences
await 30 has_one_route $L
check "$S ends well" proc_stop $S
check "$L ends well" proc_stop $L

note "a dry run finds that the old store refuses the journal"
etcd_restart s
etcd_auth s
echo mpw >pw
sed -i "s|$OLD|$(etcd_uri s /m/app)?user=m\&password=file:$T/pw|; s|$NEW|&2|" a.yaml
fresh a
await 20 is a r FOLLOWING
refuse "a dry run" 1 at a cutover r --dry-run
says "keeps its journal below /.kvmirror"
