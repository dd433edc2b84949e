#!/usr/bin/env bash
# test_sync_file_switch.sh: `sync -c` between servers obeys switches as `run`
# does, wherever they were made.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
need_consul
cd "$T" || exit 1
export XDG_STATE_HOME=$T/xdg
etcd_start e
consul_start c
OLD=$(etcd_uri e /app)
NEW=$(consul_uri c /app)

# write_job_routes [SETTING]: `copy` has the same source as `app`, and never switches.
write_job_routes() {
	cat >run.yaml <<-YAML
		state: state.db
		routes:
		  - {name: app, source: "$OLD", target: "$NEW", rollback: hold, ${1:-}}
		  - {name: copy, source: "$OLD", target: "dir:copy"}
	YAML
}
# pass_ends CODE [ARGUMENT...]
pass_ends() { refuse "sync -c" "$1" kv_here sync "${@:2}"; }
# A command on another machine, which lacks the job's state file.
switch_elsewhere() { check "$*" kv_here "$@" --state elsewhere.db; }
both_stores_have() {
	equal "the old store" "$1" "$(ectl e get --print-value-only /app/key)"
	equal "the new store" "$2" "$(consul_call c GET '/v1/kv/app/key?raw')"
}

note "settings that need an agent"
put_key "$OLD" /key 1
printf 'ha: true\nroutes: [{name: app, source: "%s", target: "%s"}]\n' "$OLD" "$NEW" >run.yaml
pass_ends 2
said "route 'app': the file has \`ha\`"
write_job_routes "cut: yes"
pass_ends 1
said "app: left out: "
both_stores_have 1 ""

note "a silent server fails only its route"
write_job_routes
pass_ends 0
CHANGED_MS=$(date +%s%3N)
put_key "$OLD" /key 2
proc_freeze c
pass_ends 3 --timeout 5
proc_thaw c
equal "the next route" 2 "$(cat copy/key)"
AS_OF_MS=$(kv_here failover app --force --dry-run --json | jq .complete_ms)
check "a failed pass does not make the target look fresh" test "$AS_OF_MS" -lt $((CHANGED_MS + 2000))
pass_ends 0

note "a failover elsewhere"
switch_elsewhere failover app --force
put_key "$OLD" /key 3
pass_ends 1 app --dry-run
check "a dry run records nothing" is_phase app STOPPED
pass_ends 1 app
said "app: left out: "
check "the state file has the switch" is_phase app CUT
pass_ends 1
said "has failed over"
said "copy: the source has handed over"
both_stores_have 3 2

note "the old store may return under another name"
etcd_start rebuilt
put_key "$(etcd_uri rebuilt /app)" /key outdated
OLD=$(etcd_uri rebuilt /app) write_job_routes
pass_ends 1 app --state renamed.db
said "the source may be that old store under another name"
both_stores_have 3 2
write_job_routes

note "it is forgotten elsewhere"
switch_elsewhere cutover app --forget
pass_ends 0
both_stores_have 3 3

note "after a cutover, only the reverse route runs"
start_here
check "wait" kv_here wait app
check "cutover" kv_here cutover app --quiet 1s
stop_agent
put_key "$NEW" /key 4
pass_ends 1 app
said "app: left out: the route was cut over"
both_stores_have 3 4
pass_ends 1 app --state new.db
both_stores_have 3 4
pass_ends 1
said $'app-back\tindex '
both_stores_have 4 4
put_key "$NEW" /key 5
pass_ends 0 app-back
both_stores_have 5 5

note "it reports a client's change at the old store, and does not undo it"
put_key "$OLD" /key overlooked
put_key "$NEW" /other 1
for option in --dry-run --quiet --quiet; do
	pass_ends 1 app-back "$option"
	said "other clients have changed 1 key at the old store, such as /key"
done
both_stores_have overlooked 5
check "other keys are copied" etcd_has /app/other 1
put_key "$NEW" /key 5.1
pass_ends 1 app-back # it has overwritten the client's value
put_key "$NEW" /key 5
check "delete" consul_call c DELETE /v1/kv/app/other
pass_ends 0 app-back
check "deletes are copied" etcd_has /app/other ""

note "after a failover back, neither direction runs before the rejoin"
switch_elsewhere failover app --back --force
put_key "$NEW" /key 6
pass_ends 1
pass_ends 1 app --state newer.db
both_stores_have 5 6
check "rejoin" kv_here failover app --rejoin
put_key "$OLD" /key 7
pass_ends 0
both_stores_have 7 7

note "a source that was rebuilt on another server"
check "empty it" ectl rebuilt del /app/key
OLD=$(etcd_uri rebuilt /app)
write_job_routes
pass_ends 1 app
said "the source went back or was replaced"
both_stores_have 7 7

note "a Consul tree that changes as a whole may have been restored, so its values are logged"
echo "routes: [{name: all, source: '$(consul_uri c /all)', target: 'sqlite:all.db'}]" >run.yaml
for value in newer older; do
	check "put" consul_call c PUT '/v1/kv/all/[1-10]' "$value"
	pass_ends 0
done
said "If the source was restored"
run_printed "undelete" "$(grep -o 'kvmirror undelete .*' check.out | sed "s|^kvmirror|$KVMIRROR|")"
check "the newer value" key_is "$(consul_uri c /all)" /10 newer
