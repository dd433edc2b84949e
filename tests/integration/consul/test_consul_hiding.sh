#!/usr/bin/env bash
# test_consul_hiding.sh: a Consul that says when ACLs have removed keys from a list,
# as it does since 1.11. A relay adds that header. Without a filter, such a source
# is incomplete for as long as the header comes; with one, kvmirror only warns.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_consul
need jq
need python3
cd "$T" || exit
CONSUL_TOKEN[c]=3a4b5c6d-0000-4000-8000-00000000aaaa
consul_start c 'acl { enabled = true default_policy = "deny" tokens {' \
	"master = \"${CONSUL_TOKEN[c]}\" } }"
echo "${CONSUL_TOKEN[c]}" >root
free_ports 1
proc_start relay python3 "$FIXTURES/../tools/consul_relay.py" "${PORTS[0]}" "${CONSUL_PORT[c]}"
await 30 grep -q listening relay.log
ADVICE='grant it the right to read them, or exclude those keys'

# policy_denying PREFIX...: allows everything else.
policy_denying() {
	jq -nc '{Name: "part", Rules: ([
		"key_prefix \"\" { policy = \"write\" } session_prefix \"\" { policy = \"write\" }",
		($ARGS.positional[] | "key_prefix \"\(.)\" { policy = \"deny\" }")] | join(" "))}' --args "$@"
}
deny_only() {
	check "the policy" consul_call c PUT "/v1/acl/policy/$POLICY" "$(policy_denying "$@")"
	said '"ID"'
}
POLICY=$(consul_call c PUT /v1/acl/policy "$(policy_denying app/secret/)" | jq -r .ID)
consul_call c PUT /v1/acl/token '{"Policies":[{"Name":"part"}]}' | jq -r .SecretID >token
through_relay() { echo "consul://127.0.0.1:${PORTS[0]}$1?token=file:$T/token"; }
APP=$(through_relay /app)
create_as_root() { equal "put $1" true "$(consul_call c PUT "/v1/kv/$1" v)"; }
for key in a b c secret/1; do create_as_root "app/$key"; done

# inspect_finds CODE 'KIND LEVEL' ARGUMENT...
inspect_finds() {
	run_expecting "inspect $3" "$1" inspect "${@:3}" --json
	equal "the finding" "$2" "$(jq -r --arg advice "$ADVICE" \
		'.findings[] | select(.text | contains($advice)) | "\(.kind) \(.level)"' out)"
}

note "without a filter, the commands say that keys are missing"
inspect_finds 1 'unlisted blocking' "$APP" sqlite:once.db
for command in 'sync --dry-run' sync sync diff; do
	# shellcheck disable=SC2086 # a command and its option
	refuse "$command" 1 "$KVMIRROR" $command "$APP" sqlite:once.db --state once.state
	said "$ADVICE"
done
said 'unreadable /'
key_is sqlite:once.db /c v || fail "the other keys were not copied"

for dir in / /app; do
	refuse "store tree $dir" 1 "$KVMIRROR" store tree "$(through_relay /)" "$dir"
	said "$ADVICE"
	said /app/c
done
check "store tree of a key" "$KVMIRROR" store tree "$APP" /c

note "an empty list can hide keys, too"
deny_only app/a app/b app/c app/secret/
refuse "sync" 1 "$KVMIRROR" sync "$APP" sqlite:empty.db --stateless
said "$ADVICE"
deny_only app/secret/

note "a filter could cover what is hidden"
inspect_finds 0 'hidden warning' "$APP" sqlite:once.db --exclude '/secret/**'
inspect_finds 0 'hidden warning' "$APP" sqlite:once.db --include /a
check "sync" "$KVMIRROR" sync "$APP" sqlite:once.db --exclude '/secret/**' --stateless
said "$ADVICE"
check "diff" "$KVMIRROR" diff "$APP" sqlite:once.db --exclude '/secret/**'

note "a copy of the whole store is incomplete, too"
inspect_finds 1 'unlisted blocking' "$(through_relay /)" sqlite:whole.db
refuse "sync" 1 "$KVMIRROR" sync "$(through_relay /)" sqlite:backup.db --stateless
said "$ADVICE"
check "sync with an exclude" "$KVMIRROR" sync "$(through_relay /)" sqlite:backup.db --stateless --exclude '/app/secret/**'
cat >whole.yaml <<-END
	state: $T/whole.state
	routes: [{name: whole, source: "$(through_relay /)", target: "sqlite:$T/whole.db"}]
END
agent_start whole run -c whole.yaml
check "wait" "$KVMIRROR" wait whole -c whole.yaml
refuse "cutover" 1 "$KVMIRROR" cutover whole -c whole.yaml
said "$ADVICE"
stop_cleanly whole

note "a target may hide keys, and so may the neighbours of a source"
check "sync" "$KVMIRROR" sync sqlite:once.db "$APP" --stateless
not_said "$ADVICE"
check "diff" "$KVMIRROR" diff sqlite:once.db "$APP"
create_as_root app/%C3%A9/k # no URL for a list can have this prefix
inspect_finds 0 '' "$(through_relay /app/%C3%A9)" sqlite:odd.db

# write_three_routes AGENT [SETTING]
write_three_routes() {
	cat >"$1.yaml" <<-END
		state: $T/$1.state
		ha: {ttl: 60s}
		routes:
		  - {name: app, source: "$APP", target: "$(through_relay /copy)", rollback: hold, ${2:-}}
		  - {name: twin, source: "$APP", target: "$(through_relay /twin)", rollback: hold}
		  - {name: part, source: "$APP", target: "$(through_relay /part)", exclude: ["/secret/**"]}
	END
}
# follows_and AGENT ROUTE FILTER
follows_and() {
	"$KVMIRROR_RELEASE" status "$2" -c "$1.yaml" --json |
		jq -e ".routes[0] | .phase == \"FOLLOWING\" and $3"
}
lacks_keys() { follows_and "$1" app ".health.level == \"degraded\" and (.health.reason | contains(\"$ADVICE\"))"; }
is_complete() { follows_and "$1" "$2" '.health.level == "fine"'; }
has_arrived() { [ "$(consul_call c GET "/v1/kv/$1?raw")" = v ]; }
count_new_starts() { cat one.log two.log | grep -c 'starting over\|history lost' || true; }

note "a route is degraded, and is not switched"
write_three_routes one
write_three_routes two
touch two.log
agent_start one run -c one.yaml
await 60 lacks_keys one
await 60 is_complete one part
equal "warnings" 3 "$(grep -c "$ADVICE" one.log)"
refuse "cutover" 1 "$KVMIRROR" cutover app -c one.yaml
said "$ADVICE"
refuse "verify" 1 "$KVMIRROR" ctl verify app --wait -c one.yaml
said "$ADVICE"
check "verify with a filter" "$KVMIRROR" ctl verify part --wait -c one.yaml
check "a cutover with a filter" "$KVMIRROR" cutover part --dry-run -c one.yaml
said "Consul hides some keys"

note "it knows that after a restart, a reload and a take-over"
stop_cleanly one
agent_start one run -c one.yaml
create_as_root app/restarted
await 60 has_arrived copy/restarted
await 60 lacks_keys one
write_three_routes one 'max_delete: 90%'
check "reload" "$KVMIRROR" ctl reload -c one.yaml
create_as_root app/reloaded
await 60 has_arrived copy/reloaded
await 60 lacks_keys one
agent_start two run -c two.yaml
await 60 conf_shows two '.phase == "STANDBY" and .health.level == "fine"'
stop_cleanly one
await 60 lacks_keys two
await 60 is_complete two part
create_as_root app/secret/2
create_as_root app/taken
await 60 has_arrived copy/taken
equal "comparisons while the keys stay hidden" 0 "$(count_new_starts)"

note "a grant ends it, although nothing is written"
deny_only
for copy in {copy,twin}/secret/{1,2}; do await 30 has_arrived "$copy"; done
await 30 is_complete two app
await 30 is_complete two twin

note "it appears while the route follows, and ends while no agent runs"
deny_only app/new/
create_as_root app/new/1
await 30 lacks_keys two
create_as_root app/later # moves the checkpoint past the hidden key
await 60 has_arrived copy/later
stop_cleanly two
deny_only
agent_start two run -c two.yaml
await 30 has_arrived copy/new/1
await 30 is_complete two app
! grep -i '"the source went back' one.log two.log || fail "a grant was taken for a restore"

note "it appears while a cutover waits for the writers"
# Keeps writing, so that the cutover gets no further.
is_waiting_for_writers() {
	consul_call c PUT /v1/kv/app/busy "$SECONDS"
	grep -q "without writes to" cutover.log
}
proc_start cutover "$KVMIRROR" cutover app -c two.yaml
await 60 is_waiting_for_writers
deny_only app/last/
create_as_root app/last/1
! proc_wait cutover || fail "the cutover has succeeded"
grep -q "aborted: .*$ADVICE" cutover.log || fail "it does not say why"
stop_cleanly two
