#!/usr/bin/env bash
# test_owners.sh: what somebody registered at the target, on a lease or session of
# their own, is theirs: also under the name and with the data of a key that is
# mirrored. One etcd is mirrored to itself, to ZooKeeper and to Consul.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
. "$(dirname "$0")/../../lib/shell/targets.bash"

STATE=$T/state
AGENT=agent

# ---- the source --------------------------------------------------------------

put_source() { ectl e put "/s$1" "$2" >/dev/null || fail "put $1"; }
del_source() { ectl e del "/s$1" >/dev/null || fail "del $1"; }

# ---- the targets, as others see them -----------------------------------------

target_value_is() { [ "$(value "$1" "$2")" = "$3" ]; }
# is_owned KIND KEY: does it hang on a lease or session?
is_owned() {
	case $1 in
	etcd) [ "$(ectl e get "/t$2" -w fields |
		sed -n 's/^"Lease" : //p')" -gt 0 ] ;;
	zk) [ "$(zk_do z <<<"stat /t$2" | awk '{print $5}')" = 1 ] ;;
	consul) consul_call c GET "/v1/kv/t$2" | grep -q '"Session"' ;;
	esac 2>/dev/null
}
# version KIND KEY: another one after each write.
version() {
	case $1 in
	etcd) ectl e get "/t$2" -w fields | sed -n 's/^"ModRevision" : //p' ;;
	zk) zk_do z <<<"stat /t$2" ;;
	consul) consul_call c GET "/v1/kv/t$2" |
		sed 's/.*"ModifyIndex":\([0-9]*\).*/\1/' ;;
	esac
}
for_all_kinds() { # COMMAND KEY...: of each kind
	local kind

	for kind in $KINDS; do
		"$1" "$kind" "${@:2}" || return 1
	done
}

# A service at the targets: a lease, a session, a connection. NAME is its own.
declare -A LEASE SESSION
service() {
	LEASE[$1]=$(ectl e lease grant 1000 | awk '{print $2}')
	SESSION[$1]=$(consul_call c PUT /v1/session/create \
		'{"Behavior":"'"${2:-delete}"'","TTL":"1h","LockDelay":"0s"}' |
		sed 's/.*"ID":"\([^"]*\)".*/\1/')
	mkfifo "$1.in"
	proc_start "$1" bash -c "exec '$ZKHAND' $(zk_endpoints z) <>'$1.in'"
}
# register_everywhere NAME KEY VALUE: as clients do it: etcd and Consul take over what is
# there, ZooKeeper's delete it first.
register_everywhere() {
	ectl e put "--lease=${LEASE[$1]}" "/t$2" "$3" >/dev/null || fail "$2"
	equal "acquire $2" true "$(consul_call c PUT \
		"/v1/kv/t$2?acquire=${SESSION[$1]}" "$3")"
	printf 'del /t%s\nephemeral /t%s %s\n' "$2" "$2" "$3" >"$1.in"
	await 30 is_owned zk "$2"
}
# end_owner NAME: with all that it registered.
end_owner() {
	ectl e lease revoke "${LEASE[$1]}" >/dev/null || fail "revoke"
	consul_call c PUT "/v1/session/destroy/${SESSION[$1]}" >/dev/null
	echo quit >"$1.in"
	proc_wait "$1" || fail "$1 ended with $?"
}

# ---- the agent ---------------------------------------------------------------

# start_three_routes [OPTION: VALUE]: until all routes follow.
start_three_routes() {
	cat >conf.yaml <<-END
		state: $STATE
		routes:
		  - {name: etcd, source: '$(etcd_uri e /s)', target: '$(etcd_uri e /t)'$1}
		  - {name: zk, source: '$(etcd_uri e /s)', target: '$(zk_uri z /t)'$1}
		  - {name: consul, source: '$(etcd_uri e /s)', target: '$(consul_uri c /t)'$1}
	END
	agent_start "$AGENT" run -c conf.yaml
	await 30 three_follow
}
three_follow() {
	[ "$(phases_of -c conf.yaml | grep -c ': FOLLOWING')" = 3 ]
}
# counter_is KIND COUNTER NUMBER
counter_is() {
	[ "$("$KVMIRROR_RELEASE" status "$1" -c conf.yaml --json | jq ".routes[0].counters.$2")" = "$3" ]
}
# passed: what was written at the source before is at the targets.
PASSED=0
passed() {
	PASSED=$((PASSED + 1))
	put_source /passed $PASSED
	await 30 for_all_kinds target_value_is /passed $PASSED
}
lists_foreign() { # KIND KEY
	"$KVMIRROR_RELEASE" status -c conf.yaml --list foreign | grep -qF "$2"
}

zk_do z <<<"null /t"
service one
put_source /both 1
put_source /moved 1
put_source /down 1
put_source /other source
put_source /p plain
register_everywhere one /both 1
register_everywhere one /other target

note "registered in both from the start: foreign, and not written"
BEFORE=$(for_all_kinds version /both)
# planned_actions URI: what a first copy would do with these two.
planned_actions() {
	"$KVMIRROR" sync "$(etcd_uri e /s)" "$1" --state plan --dry-run --quiet |
		grep -E ' /(both|other)\b' | cut -f1
}
for uri in "$(etcd_uri e /t)" "$(zk_uri z /t)" "$(consul_uri c /t)"; do
	equal "planned for $uri" $'foreign /both\nput /other' "$(planned_actions "$uri")"
done
start_three_routes ""
await 30 for_all_kinds target_value_is /p plain
equal "/both" "$BEFORE" "$(for_all_kinds version /both)"
for_all_kinds lists_foreign /both || fail "/both is not listed"

note "other data is a conflict, and the source wins: a plain key"
await 30 for_all_kinds target_value_is /other source
for_all_kinds is_owned /other && fail "/other hangs on a lease"
for_all_kinds counter_is conflicts 1 || fail "conflicts"

note "a registration moves while the agent runs; then the old one ends"
await 30 for_all_kinds target_value_is /moved 1
register_everywhere one /moved 1
del_source /both
del_source /moved
passed
for_all_kinds target_value_is /both 1 || fail "/both is gone"
for_all_kinds target_value_is /moved 1 || fail "/moved is gone"
for_all_kinds counter_is conflicts 1 || fail "conflicts"
for_all_kinds lists_foreign /moved || fail "/moved is not listed"

note "it moves while the agent is down, which resumes"
stop_current
register_everywhere one /down 1
start_three_routes ""
del_source /down
passed
for_all_kinds target_value_is /down 1 || fail "/down is gone"

note "likewise, and the old one has ended, too; the target wins"
put_source /late 1
passed
await 30 for_all_kinds target_value_is /late 1
stop_current
register_everywhere one /late 1
del_source /late
start_three_routes ", conflict: target-wins"
passed
for_all_kinds target_value_is /late 1 || fail "/late is gone"
for_all_kinds is_owned /late || fail "/late was written"
for_all_kinds counter_is conflicts 1 || fail "conflicts"

note "they go with their session, and only then"
end_owner one
await 30 for_all_kinds target_value_is /down ""
await 30 for_all_kinds target_value_is /late ""
for_all_kinds target_value_is /other source || fail "/other went, too"
stop_current

note "a restore from a file leaves registrations alone, and names them"
service two
register_everywhere two /r-live new
register_everywhere two /r-same 1
BEFORE=$(for_all_kinds version /r-live)
for pair in live:old same:1 gone:back; do
	check "put" "$KVMIRROR" store put 'sqlite:file.db?history=1h' "/r-${pair%:*}" "${pair#*:}"
done
for uri in "$(etcd_uri e /t)" "$(zk_uri z /t)" "$(consul_uri c /t)"; do
	restore=("$uri" --include '/r-*' --quiet)
	refuse "plan for $uri" 1 "$KVMIRROR" sync sqlite:file.db "${restore[@]}" --state plan --dry-run
	grep -q $'^foreign /r-live\ta live client' check.out || fail "$(cat check.out)"
	# The second time, the ledger knows the key.
	for source in sqlite:file.db sqlite:file.db 'sqlite:file.db?at=r4'; do
		refuse "$source to $uri" 1 "$KVMIRROR" sync "$source" "${restore[@]}" \
			--state "restore-${uri%%:*}" --delete all --json
		equal "named" '[1,["/r-live"]]' \
			"$(grep '^{"index' check.out | jq -c '[.left_to_clients, [.not_copied[].key]]')"
		grep -q '^kvmirror: sync: /r-live was not copied' check.out || fail "$(cat check.out)"
	done
done
refuse "repair" 1 "$KVMIRROR" diff 'sqlite:file.db?at=r4' "$(etcd_uri e /t)" --repair
equal "/r-live" "$BEFORE" "$(for_all_kinds version /r-live)"
for_all_kinds is_owned /r-same || fail "/r-same was written"
for_all_kinds target_value_is /r-gone back || fail "/r-gone was not restored"
end_owner two
await 30 for_all_kinds target_value_is /r-live ""
check "without the client" "$KVMIRROR" sync sqlite:file.db "$(zk_uri z /t)" --state restore-zk
target_value_is zk /r-live old || fail "/r-live was not restored"
note done
