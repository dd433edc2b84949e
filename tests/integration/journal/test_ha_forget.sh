#!/usr/bin/env bash
# test_ha_forget.sh: with `ha`, --forget lasts, although the state files of other
# agents still record the switch, and one of those agents takes the lead.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
etcd_start s
etcd_start t

cd "$T" || exit 1
for name in a b; do
	cat >$name.yaml <<-END
		state: $name.db
		ha: {ttl: 5s}
		routes:
		  - {name: r, source: "$(etcd_uri s /app)", target: "$(etcd_uri t /app)"}
	END
done

command_at() { "$KVMIRROR" "${@:2}" -c "$1.yaml"; }
start_member() { agent_start "$1" run -c "$1.yaml"; }
member_is() { [ "$(command_at "$1" status r --json 2>/dev/null | jq -r '.routes[0].phase')" = "$2" ]; }
target_has_round() { [ "$(ectl t get --print-value-only /app/round)" = "$1" ]; }

# leads_alone NAME ROUND: the agent replaces the target's value, and no mark is back.
leads_alone() {
	check "put" ectl s put /app/round "$2"
	await 60 member_is "$1" FOLLOWING
	await 60 target_has_round "$2"
	equal "marks" "" "$(ectl s get --prefix /.kvmirror/primary/)$(ectl t get --prefix /.kvmirror/primary/)"
}

rehearse_at() {
	check "failover" command_at "$1" failover r --force
	await 60 member_is a CUT
	await 60 member_is b CUT
	check "put" ectl t put /app/round rehearsal
}

start_member a
leads_alone a first
start_member b
await 60 member_is b STANDBY

note "b misses --forget, and later is the only agent"
rehearse_at a
proc_kill b
check "--forget" command_at a failover r --forget
leads_alone a second
proc_kill a
start_member b
leads_alone b third
start_member a
await 60 member_is a STANDBY

note "the reverse route runs, and the agent dies right after --forget"
check "cutover" command_at b cutover r --quiet 0.1
await 60 member_is a CUT
check "--forget" command_at a cutover r --forget
proc_kill a
leads_alone b fourth
start_member a
await 60 member_is a STANDBY
check "b ends well" proc_stop b
leads_alone a fifth
check "a ends well" proc_stop a
echo PASS
