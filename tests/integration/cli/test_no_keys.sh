#!/usr/bin/env bash
# test_no_keys.sh: a route that has never had a key says so. A single pass fails
# and deletes nothing, and an agent goes on.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq

cd "$T" || exit 1
export XDG_STATE_HOME=$T/states
WARNING='never had a key'
TYPO='sqlite:live.db?prefix=/confgi'
put_key sqlite:live.db /config/a 1

refuse "a dry run" 1 "$KVMIRROR" sync "$TYPO" sqlite:backup.db --dry-run
said "use --allow-empty"
for night in 1 2; do
	expect_error "night $night" 1 "$WARNING" sync "$TYPO" sqlite:backup.db --quiet --json
	out_has "the result" "$WARNING"
done
expect_error "diff" 0 "no keys to compare" diff "$TYPO" sqlite:backup.db
out_is "differences" ''
run_expecting "status" 0 status "$TYPO" sqlite:backup.db
out_has "status" "$WARNING"
refuse "a filter" 1 "$KVMIRROR" sync sqlite:live.db sqlite:filtered.db --include /none
said "$WARNING"
for how in --dry-run --quiet --stateless; do
	check "accepted, $how" "$KVMIRROR" sync "$TYPO" sqlite:backup.db --allow-empty "$how"
	not_said "$WARNING"
done
sync_job() {
	echo "routes: [{name: typo, source: '$TYPO', target: 'sqlite:job.db', ${1:-}}]" >job.yaml
	"$KVMIRROR" sync -c job.yaml
}
refuse "a job" 1 sync_job
said 'allow_empty: yes'
check "an accepted job" sync_job 'allow_empty: yes'

note "a source that was lost together with the state file"
put_key sqlite:standby.db /a 1
refuse "sync" 1 "$KVMIRROR" sync "$TYPO" sqlite:standby.db
said "but the target has keys"
run_expecting "status" 0 status "$TYPO" sqlite:standby.db
out_has "status" reference/disaster-recovery.md

note "nothing is deleted for such a source, and --allow-empty lifts no limit"
delete_all() { "$KVMIRROR" sync "$TYPO" sqlite:standby.db --delete all "$@"; }
for how in --dry-run --quiet --quiet --stateless; do
	refuse "--delete all $how" 1 delete_all --max-delete 100% "$how"
	said "$WARNING"
done
refuse "--allow-empty" 1 delete_all --allow-empty
said "the deletes are held"
key_is sqlite:standby.db /a 1 || fail "the target's key was deleted"
check "both options" delete_all --allow-empty --max-delete 100%
equal "the target" '' "$("$KVMIRROR" store list sqlite:standby.db)"

note "a job that has had keys gets a filter that matches none"
typo_job() { "$KVMIRROR" sync sqlite:live.db sqlite:narrowed.db "$@"; }
check "before" typo_job
for night in 1 2; do
	refuse "night $night" 1 typo_job --include '/confgi/**'
	said "$WARNING"
done
key_is sqlite:narrowed.db /config/a 1 || fail "the copy was deleted"
check "the right filter" typo_job --include '/config/**'

note "an export without keys"
refuse "a mistyped prefix" 1 "$KVMIRROR" store tree "$TYPO" --format consul
said "--allow-empty"
check "accepted" "$KVMIRROR" store tree "$TYPO" --format consul --allow-empty

note "a source that has become empty is not mistyped"
QUEUE='sqlite:live.db?prefix=/queue'
put_key "$QUEUE" /job 1
check "sync" "$KVMIRROR" sync "$QUEUE" sqlite:queue.db
check "delete" "$KVMIRROR" store delete "$QUEUE" /job
for command in sync diff; do
	run_expecting "$command" 0 $command "$QUEUE" sqlite:queue.db --max-delete 100%
	equal "warnings of $command" 0 "$(grep -c "check the source's prefix" err)"
done
check "the next pass" "$KVMIRROR" sync "$QUEUE" sqlite:queue.db
check "its dry run" "$KVMIRROR" sync "$QUEUE" sqlite:queue.db --dry-run

note "an agent; the keys of the pair come from one side, and one route is overridden"
cat >run.yaml <<-YAML
	state: run.db
	routes:
	  - {name: typo, source: "$TYPO", target: "sqlite:typo.db"}
	  - {name: west, source: "sqlite:queue.db", target: "sqlite:live.db?prefix=/config"}
	  - {name: east, source: "sqlite:live.db?prefix=/config", target: "sqlite:queue.db"}
	  - {name: upper, source: "sqlite:live.db?prefix=/upper", target: "sqlite:both.db"}
	  - {name: lower, source: "sqlite:live.db?prefix=/lower", target: "sqlite:both.db"}
YAML
put_key sqlite:live.db /upper/a 1
put_key sqlite:live.db /lower/a 2
routes_without_keys_are() {
	kv_here status --json | jq -e --arg names "$1" '.routes |
		all(.phase == "FOLLOWING") and .[0].health.level == "fine" and
		(map(select(.no_keys_reason).name) | join(" ")) == $names'
}
start_here
await 30 routes_without_keys_are typo
await 30 grep -q "$WARNING" agent.log
equal "the log" "warn typo" "$(grep "$WARNING" agent.log | jq -r '"\(.level) \(.route)"')"
check "status" kv_here status
said "$WARNING"
put_key "$TYPO" /a 1
await 30 routes_without_keys_are ''
stop_agent
echo PASS
