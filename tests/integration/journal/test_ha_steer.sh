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
cli_at() { "$CLI" "${@:2}" -c "$1.yaml"; }
cli_put() { "$CLI" store put "$@" >/dev/null || fail "put $*"; }
cli_del() { "$CLI" store delete "$@" >/dev/null || fail "delete $*"; }
cli_value() { "$CLI" store get "$1" "$2" 2>/dev/null; }
cli_value_is() { [ "$(cli_value "$1" "$2")" = "$3" ]; }
field_at() { cli_at "$1" status "$2" --json 2>/dev/null | jq -r ".routes[0].$3"; }
phase_at_is() { [ "$(field_at "$1" "$2" phase)" = "$3" ]; }
# restart_without_state NAME: kills the agent, and starts one with an empty state.
restart_without_state() {
	[ ! -d "$1" ] || proc_kill "$1"
	rm -rf "$1"
	agent_start "$1" run -c "$1.yaml"
}
# await_roles ROUTE: awaits a leader L that follows, and a standby S.
has_roles() {
	case $(field_at a "$1" phase),$(field_at b "$1" phase) in
	FOLLOWING,STANDBY) L=a S=b ;;
	STANDBY,FOLLOWING) L=b S=a ;;
	*) return 1 ;;
	esac
}
await_roles() { await 20 has_roles "$1"; }
# expect_copying ROUTE FROM TO: a change and a delete are copied without a conflict, and
# the other direction is silent. The deleted key is older than the switch.
N=0
expect_copying() {
	N=$((N + 1))
	cli_del "$2" "/old$N"
	cli_put "$2" /n "$N"
	await_roles "$1"
	cli_put "$3" "/stray$N" 1
	check "wait" cli_at $S wait "$1"
	equal "$1 copies" "$N" "$(cli_value "$3" /n)"
	equal "$1 deletes" "" "$(cli_value "$3" "/old$N")"
	equal "conflicts" 0 "$(field_at $L "$1" counters.conflicts)"
	equal "the other direction" "" "$(cli_value "$2" "/stray$N")"
	cli_del "$3" "/stray$N"
}

for i in 1 2 3 4 5 6 7 8; do
	cli_put "$OLD" "/old$i" "$i"
done
restart_without_state a
await 20 phase_at_is a r FOLLOWING
restart_without_state b

note "wait and diff at a standby"
expect_copying r "$OLD" "$NEW"
cli_put "$OLD" /noise/1 1
ectl s put /elsewhere 1 >/dev/null
check "changes that are not copied" cli_at b wait r --timeout 20s
check "with --lag" cli_at b wait r --lag 5s
cli_put "$OLD" /owned 1
cli_put "$NEW" /foreign 1
check "wait" cli_at b wait r
cli_put "$NEW" /owned drift
for name in b none; do
	refuse "diff at $name" 1 cli_at $name diff --owned
	equal "it knows the ledger" "changed /owned" "$(grep '^[a-z]* /' check.out)"
done
cli_put "$NEW" /owned 1
cli_del "$NEW" /foreign

note "bad commands leave the lead alone"
refuse "a hold" 2 cli_at b ctl release r --hold x
refuse "a limit" 2 cli_at b ctl limit r --max-writes x
refuse "not cut" 1 cli_at b cutover r --back
refuse "nothing to finish" 1 cli_at b cutover r --finish
check "a still leads" phase_at_is a r FOLLOWING

note "a standby survives the loss of its state file"
rm -r b/state.db
await 20 grep -q "state file lost" b.log
check "it still answers" cli_at b ctl log-level info
restart_without_state b
await 20 phase_at_is b r STANDBY

note "a command takes the lead, and outlives it"
check "pause" cli_at b ctl pause r
said_like PAUSED
proc_kill b
await 20 phase_at_is a r PAUSED
restart_without_state b
await 20 phase_at_is b r STANDBY
refuse "wait while paused" 1 cli_at b wait r --timeout 0.1
said_like paused
check "resume" cli_at b ctl resume r
await 20 phase_at_is a r STANDBY
check "limit" cli_at a ctl limit r --max-writes 1000
await_roles r
equal "the leader" a $L

note "wait outlasts a frozen leader"
proc_freeze a
cli_del "$OLD" /owned
check "wait" cli_at b wait r
equal "it is deleted" "" "$(cli_value "$NEW" /owned)"
proc_thaw a
await_roles r

check "a dry run" cli_at $S cutover r --dry-run
equal "it leaves no key" "" "$(ectl s get --prefix /.kvmirror)"
await_roles r

note "only a pause at the standby ends the leader's cutover"
proc_start typed "$CLI" cutover r -c $L.yaml --quiet 60
await 20 grep -q "without writes to" typed.log
refuse "a dry run" 1 cli_at $S cutover r --dry-run
said_like "busy with the command 'cutover' at agent $(field_at $L r ha.leader)"
refuse "verify" 3 cli_at $S ctl verify r
equal "its status" "$(field_at $L r ha.leader)" "$(field_at $S r command.agent)"
check "it still leads" phase_at_is $L r FOLLOWING
check "pause" cli_at $S ctl pause r
refuse "the cutover" 1 proc_wait typed
check "it says why" grep -q "lost the lead" typed.log
check "resume" cli_at $S ctl resume r
await_roles r

note "also if that agent is about to write the mark"
KVMIRROR_POINTS=cutover.switch=stop restart_without_state $S
await_roles r
proc_start typed "$CLI" cutover r -c $S.yaml --quiet 0.1
await 20 grep -q '^State:.T' "/proc/$(proc_pid $S)/status"
check "pause" cli_at $L ctl pause r
check "resume" cli_at $L ctl resume r
proc_thaw $S
refuse "the cutover" 1 proc_wait typed
equal "marks" "" "$(ectl t get --prefix /.kvmirror/primary)"
restart_without_state $S
await_roles r

note "cutover; the agent is killed right after it"
check "cutover" cli_at $S cutover r --quiet 0.1
restart_without_state $S
expect_copying r-back "$NEW" "$OLD"
restart_without_state a
restart_without_state b
expect_copying r-back "$NEW" "$OLD"

note "--back"
check "--back" cli_at $S cutover r --back --quiet 0.1
expect_copying r "$OLD" "$NEW"

note "failover and --rejoin"
etcd_stop s
check "failover" cli_at $S failover r
await 20 phase_at_is $L r CUT
restart_without_state $S
await 20 phase_at_is $S r CUT
etcd_restart s
await 20 cli_at $S failover r --rejoin --dry-run
check "--rejoin" cli_at $S failover r --rejoin
restart_without_state $S
expect_copying r-back "$NEW" "$OLD"

note "--finish and --forget"
check "--finish" cli_at $S cutover r --finish --accept-differences
has_one_route() { [ "$(cli_at "$1" status --json | jq '.routes | length')" = 1 ]; }
await 20 has_one_route $L
cli_put "$NEW" /n rehearsed
check "--forget" cli_at $S cutover r --forget
await 20 cli_value_is "$NEW" /n "$N"
await_roles r

note "failover without an agent"
# The position of a first copy gets into the journal up to a second after it.
journal_has_position() {
	cli_at none failover r --force --dry-run --json | jq -e '.index > 0' >/dev/null
}
await 20 journal_has_position
rm -f none/state.db*
check "failover" cli_at none failover r --force --json
equal "it has read the journal" true "$(jq '.index > 0' check.out)"
restart_without_state $L
await 20 phase_at_is a r CUT
await 20 phase_at_is b r CUT
check "--rejoin" cli_at none failover r --rejoin
expect_copying r-back "$NEW" "$OLD"

note "the store that has the lock is dead"
etcd_stop s
check "--finish" cli_at $S cutover r --finish --accept-differences
await 30 has_one_route $L
check "$S ends well" proc_stop $S
check "$L ends well" proc_stop $L

note "a dry run finds that the old store refuses the journal"
etcd_restart s
etcd_auth s
echo mpw >pw
sed -i "s|$OLD|$(etcd_uri s /m/app)?user=m\&password=file:$T/pw|; s|$NEW|&2?acls=open|" a.yaml
restart_without_state a
await 20 phase_at_is a r FOLLOWING
refuse "a dry run" 1 cli_at a cutover r --dry-run
said_like "keeps its journal below /.kvmirror"
