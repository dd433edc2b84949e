#!/usr/bin/env bash
# test_rehearsal.sh: after `failover --force` and `--forget`, the target follows its
# sources again, whatever the route's policies are. No command is offered that would
# write the rehearsal's values to production.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
. "$(dirname "$0")/../../lib/shell/stores.bash"
cd "$T" || exit

store_start east etcd
store_start west etcd

on_route() { check "$*" "$KVMIRROR" "$@" app -c app.yaml; }
target_has() { [ "$(target_get "$1")" = "$2" ]; }

# begin_with_setting PREFIX SETTING [LAST LINE OF THE FILE]
begin_with_setting() {
	store_fill east "$1" 1 10 copied
	route east "$1" west "$1"
	cat >app.yaml <<-END
		state: $STATE
		routes:
		- {name: app, source: "$SOURCE", target: "$TARGET", $2}
		${3:-}
	END
	agent_start agent run -c app.yaml
	on_route wait
}

# offers_no_command ARGUMENTS...
offers_no_command() {
	on_route "$@"
	equal "$*: commands" '' "$(grep "kvmirror sync [^ ]* '*$SOURCE" "$T/check.out")"
}

status_offers_no_command() {
	offers_no_command status --json
	check "the released command for the target" jq -e '.routes[0].replaced | . == null or (.restore | type) == "string"' <<<"$(<"$T/check.out")"
	offers_no_command status --verbose
	said_like "old values\? \(is\|are\) saved"
}

note "options that contradict --forget"
for option in --rejoin --back --force --save=file --all; do
	refuse "$option" 2 "$KVMIRROR" failover app --forget "$option"
	said_like "failover: .*--forget.* ${option%=*}"
done
refuse "no route" 2 "$KVMIRROR" failover --forget
said "needs the names of routes"

note "the rehearsal's values are saved, but not offered"
begin_with_setting /offer 'drift: repair'
on_route failover --force
said "kvmirror failover app --forget"
store_put west /offer/k1 rehearsal
offers_no_command failover --forget --dry-run
said "kvmirror failover app --forget"
check "a dry run changes nothing" target_has /k1 rehearsal
offers_no_command failover --forget
on_route wait
status_offers_no_command
stop_agent
equal "the log" '' "$(grep 'kvmirror sync' "$T/agent.log")"
status_offers_no_command
equal "the saved value" rehearsal "$("$KVMIRROR" store get "sqlite:$(echo "$STATE"-saved-*.sqlite)" /k1)"

note "nor during and after the next rehearsal, which a job follows"
on_route failover --force
status_offers_no_command
store_put west /offer/k2 rehearsal
offers_no_command cutover --forget --json
said '"restore":null'
said "\"primary\":\"$SOURCE\""
offers_no_command sync --quiet
said "1 value of the target was saved"
agent_start agent run -c app.yaml
on_route wait
status_offers_no_command

note "nor when the test's application keeps writing"
store_put west /offer/k3 rehearsal
source_put /k3 changed
on_route wait
status_offers_no_command
stop_agent
equal "the log" '' "$(grep 'kvmirror sync' "$T/agent.log")"

note "a backup can stay as it is"
route east /kept west /kept
begin_with_setting /kept 'drift: repair' "- {name: backup, source: \"$SOURCE\", target: \"sqlite:backup.db\"}"
check "the backup" "$KVMIRROR" wait backup -c app.yaml
on_route failover --force
said "if this is a rehearsal, leave it as it is; otherwise change it"
check "status" "$KVMIRROR" status backup --json -c app.yaml
said "if this is a rehearsal, leave the route as it is; otherwise change it"
on_route failover --forget
stop_agent

for policy in stop target-wins; do
	note "with conflict: $policy, the route's own old copies are not conflicts"
	begin_with_setting "/$policy" "conflict: $policy"
	on_route failover --force
	source_put /k1 changed
	source_del /k2
	store_del west "/$policy/k3"
	on_route cutover --forget
	await 30 same
	stop_agent
done

note "with ha, drift: keep does not keep the rehearsal's values"
begin_with_setting /ha 'drift: keep' 'ha: {ttl: 5s}'
on_route failover --force
store_put west /ha/k1 rehearsal
offers_no_command failover --forget
await 30 same
status_offers_no_command
stop_agent

note "without an agent, the other route of a shared target is repaired too"
store_put east /defaults/own default
route east /defaults west /shared
begin_with_setting /shared 'drift: repair' "- {name: defaults, source: \"$SOURCE\", target: \"$TARGET\"}"
check "the defaults" "$KVMIRROR" wait defaults -c app.yaml
stop_agent
on_route failover --force
store_put west /shared/own rehearsal
on_route cutover --forget
agent_start agent run -c app.yaml
await 30 target_has /own default
check "the defaults" "$KVMIRROR" wait defaults -c app.yaml
for next in stop_agent true; do
	check "status" "$KVMIRROR" status defaults --verbose -c app.yaml
	said "may be from the rehearsal"
	equal "commands" '' "$(grep -h 'kvmirror sync' "$T/check.out" "$T/agent.log")"
	"$next"
done

note "kvmirror's own keys are not the data of a whole store"
check "wipe" ectl east del --prefix /
check "wipe" ectl west del --prefix /
begin_with_setting '' 'drift: repair' 'ha: {ttl: 5s}'
stop_agent
store_put west /revived 1
on_route failover --force
said "with 11 keys"
said "1 key that only"
agent_start agent run -c app.yaml
await 30 "$KVMIRROR" health --ready -c app.yaml
check "delete the data" ectl west del /a /z
refuse "an empty primary" 1 "$KVMIRROR" cutover app --finish -c app.yaml
said "the primary has 0 keys"
stop_agent
