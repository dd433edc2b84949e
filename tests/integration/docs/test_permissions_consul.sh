#!/usr/bin/env bash
# test_permissions_consul.sh: the policies in the manual are enough for sync, ha,
# cutover, failover and rejoin. The scenario is in permissions.bash. The target's
# server also has enable_key_list_policy, which refuses more.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/permissions.bash"

need_consul
ROOT_TOKEN=3a4b5c6d-0000-4000-8000-00000000aaaa
ACL="enabled = true default_policy = \"deny\" tokens { master = \"$ROOT_TOKEN\" }"
STORE_KIND=([old]=consul [new]=consul)
CONSUL_TOKEN=([old]=$ROOT_TOKEN [new]=$ROOT_TOKEN)
consul_start old "acl { $ACL }"
consul_start new "acl { $ACL enable_key_list_policy = true }"
PAGE=consul.md
SOURCE="$(consul_uri old /app)?token=file:$T/old.token"
TARGET="$(consul_uri new /copy)?token=file:$T/new.token"

typed_at_consul() {
	PATH=$(dirname "$KVTEST_CONSUL"):$PATH CONSUL_HTTP_ADDR=$(consul_host "$1") \
		CONSUL_HTTP_TOKEN=$ROOT_TOKEN run_paragraph "$2"
}
save_token() { awk '$1 == "SecretID:" { print $2 }' check.out >"$1.token"; }

grant_mirror() {
	typed_at_consul old 1 && save_token old
	typed_at_consul new 2 && save_token new
}
grant_switch() { typed_at_consul new 3; }
grant_way_back() { typed_at_consul old 4; }
denied_urls() { sed -n 's/.*Request error.* url=\([^? ]*\).*Permission denied.*/\1/p' "$1"; }
after_sync() {
	local probe=$'/v1/kv/copy/kvmirror-access-test/kvmirror-no-such-key\n/v1/kv/copy/kvmirror-no-such-key'

	note "with the smallest policies, only the test for an open target is denied"
	agent_start smallest sync --follow "$SOURCE" "$TARGET" --state sync.state
	is_mirrored_from old /app 9
	proc_stop smallest || fail "sync: exit code $? after SIGTERM"
	equal "denied requests at the source" "" "$(denied_urls old.log)"
	# Two passes of with_sync have started a route, and this agent has.
	equal "denied requests at the target" "$(printf '%s\n' "$probe"{,,})" "$(denied_urls new.log)"
}
scenario

note "a URI whose prefix is wider than the token's rules"
WHOLE="$(consul_uri new)?token=file:$T/new.token"
check "put" "$KVMIRROR" store put "$WHOLE" /copy/wide/k 1
equal "get" 1 "$("$KVMIRROR" store get "$WHOLE" /copy/wide/k)"
equal "tree" $'/copy/wide/k\t1' "$("$KVMIRROR" store tree "$WHOLE" /copy/wide)"
check "lock" "$KVMIRROR" store lock "$WHOLE" /copy/lock --at-key -- true
check "delete" "$KVMIRROR" store delete "$WHOLE" /copy/wide/k
refuse "a missing key" 1 "$KVMIRROR" store get "$WHOLE" /copy/wide/k
refuse "a key outside the rules" 3 "$KVMIRROR" store get "$WHOLE" /kvtest-ready

note "a source with the policy list, and a deleted key that no URL can name"
consul_call new PUT /v1/acl/policy \
	'{"Name":"list","Rules":"key_prefix \"copy/\" { policy = \"list\" }"}' >/dev/null
consul_call new PUT /v1/acl/token '{"Policies":[{"Name":"list"}]}' | jq -r .SecretID >list.token
odd_key() {
	check "$1" consul_call new PUT /v1/txn "[{\"KV\":{\"Verb\":\"$1\",\"Key\":\"copy//odd\"}}]"
}
odd_copies() { [ "$(sql listed "SELECT count(*) FROM kv WHERE key = '//odd'")" = "$1" ]; }
odd_key set
agent_start listed sync --follow "$(consul_uri new /copy)?token=file:$T/list.token" \
	sqlite:listed.db --state listed.state
await 20 odd_copies 1
odd_key delete
await 20 odd_copies 0
proc_stop listed || fail "sync: exit code $? after SIGTERM"
! grep 'Permission denied' listed.log || fail "a request was denied"

echo PASS
