#!/usr/bin/env bash
# test_lease_consul.sh: leased keys between Consul and etcd, both ways: keys of a
# session on a lease, keys of a lease on a session; taken, let go, gone with the
# agent, attached to again, put again. At the end, with a second Consul that has
# ACLs: a token's rights to sessions, and the refusal of an open target.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/stores.bash"
need_etcd
need_consul

store_start e etcd
consul_start c

TTL=20 # etcd's; Consul's stands up to twice as long
# mirror SOURCE TARGET: the route from here on.
mirror() {
	ROUTES=$((ROUTES + 1))
	SOURCE=$1 TARGET=$2
	STATE=$T/state-$ROUTES
	AGENT=agent-$ROUTES
}
no_conflict() {
	status_is conflicts 0 || fail "conflicts: $(status conflicts)"
}

# ---- as others do it ---------------------------------------------------------

# consul_field KEY FIELD: of a key; nothing where either is not there.
consul_field() {
	consul_call c GET "/v1/kv$1" |
		sed -n "s/.*\"$2\":\"\{0,1\}\([^\",}]*\).*/\1/p"
}
c_session() { consul_field "$1" Session; }
c_is_there() { [ -n "$(consul_field "$1" ModifyIndex)" ]; }
c_is_gone() { ! c_is_there "$1"; }
c_is_held() { [ -n "$(c_session "$1")" ]; }
c_is_plain() { c_is_there "$1" && ! c_is_held "$1"; }
# session [SERVER]: one that deletes its keys, and has no TTL; its id.
session() {
	consul_call "${1:-c}" PUT /v1/session/create \
		'{"Behavior":"delete","LockDelay":"0s"}' |
		sed 's/.*"ID":"\([^"]*\)".*/\1/'
}
# consul_put KEY VALUE [acquire=ID|release=ID]
consul_put() {
	equal "put $1" true "$(consul_call c PUT "/v1/kv$1?${3:-}" "$2")"
}
e_lease() { ectl e get "$1" -w fields | sed -n 's/^"Lease" : //p'; }
e_version() { ectl e get "$1" -w fields | sed -n 's/^"ModRevision" : //p'; }
e_is_gone() { [ -z "$(e_lease "$1")" ]; }
e_is_leased() { [ "$(e_lease "$1")" -gt 0 ] 2>/dev/null; }
e_is_plain() { [ "$(e_lease "$1")" = 0 ]; }
# etcd_put KEY VALUE [LEASE]
etcd_put() {
	# shellcheck disable=SC2086
	ectl e put ${3:+--lease=$3} "$1" "$2" >/dev/null || fail "put $1"
}

# ---- Consul to etcd ----------------------------------------------------------

note "keys of a session hang on a lease"
S=$(session)
consul_put /s/l1 one "acquire=$S"
consul_put /s/l2 two "acquire=$S"
consul_put /s/p plain
mirror "$(consul_uri c /s)" "$(etcd_uri e /t)"
follow_with_leases
await 30 e_is_leased /t/l1
await 30 e_is_leased /t/l2
await 30 e_is_plain /t/p
await 30 status_is leased 2
check "diff" "$KVMIRROR" diff "$SOURCE" "$TARGET"

note "they are taken and let go, and no value changes"
consul_put /s/p plain "acquire=$S"
consul_put /s/l2 two "release=$S"
await 30 e_is_leased /t/p
await 30 e_is_plain /t/l2
consul_put /s/p plain "release=$S"
await 30 e_is_plain /t/p

note "a session of the source ends"
consul_call c PUT "/v1/session/destroy/$S" >/dev/null
await 30 e_is_gone /t/l1
S=$(session)
consul_put /s/l1 one "acquire=$S"
await 30 e_is_leased /t/l1
await 30 status_is leased 1

note "the agent is killed, and comes back in time"
LEASE=$(e_lease /t/l1)
VERSION=$(e_version /t/l1)
proc_kill "$AGENT"
: >"$T/$AGENT.log"
follow_with_leases
# For longer than it stands when nobody renews it.
UNTIL=$((SECONDS + TTL + 5))
await $((TTL + 15)) has_passed
equal "the lease" "$LEASE" "$(e_lease /t/l1)"
equal "the version: it was not written" "$VERSION" "$(e_version /t/l1)"

note "the agent is killed: leased keys vanish, plain ones stay"
proc_kill "$AGENT"
await 60 e_is_gone /t/l1
e_is_plain /t/l2 || fail "/t/l2 went, too"
e_is_plain /t/p || fail "/t/p went, too"

# ---- etcd to Consul ----------------------------------------------------------

note "keys of a lease hang on a session"
TTL=10
L=$(grant_lease)
etcd_put /from/l1 one "$L"
etcd_put /from/l2 two "$L"
etcd_put /from/p plain
mirror "$(etcd_uri e /from)" "$(consul_uri c /to)"
follow_with_leases
await 30 c_is_held /to/l1
await 30 c_is_held /to/l2
await 30 c_is_plain /to/p
equal "one session" "$(c_session /to/l1)" "$(c_session /to/l2)"
await 30 status_is leased 2
check "diff" "$KVMIRROR" diff "$SOURCE" "$TARGET"

note "a key becomes plain, another one leased"
etcd_put /from/l2 two
etcd_put /from/p plain "$L"
await 30 c_is_plain /to/l2
await 30 c_is_held /to/p
etcd_put /from/p plain
await 30 c_is_plain /to/p

note "a lease of the source ends"
ectl e lease revoke "$L" >/dev/null
await 30 c_is_gone /to/l1
L=$(grant_lease)
etcd_put /from/l1 one "$L"
await 30 c_is_held /to/l1
await 30 status_is leased 1

note "the agent is killed, and comes back in time"
S=$(c_session /to/l1)
VERSION=$(consul_field /to/l1 ModifyIndex)
proc_kill "$AGENT"
: >"$T/$AGENT.log"
follow_with_leases
agent_logged "attached to the lease" || fail "it is another session"
UNTIL=$((SECONDS + 2 * TTL + 5))
await $((2 * TTL + 15)) has_passed
equal "the session" "$S" "$(c_session /to/l1)"
equal "the version: it was not written" "$VERSION" \
	"$(consul_field /to/l1 ModifyIndex)"

note "the agent is killed: leased keys vanish, plain ones stay"
proc_kill "$AGENT"
await 60 c_is_gone /to/l1
c_is_plain /to/l2 || fail "/to/l2 went, too"
c_is_plain /to/p || fail "/to/p went, too"

note "... and comes back too late: they are put again, and it is no conflict"
follow_with_leases
await 30 c_is_held /to/l1
await 30 status_is leased 1
no_conflict

note "the session is ended at the target while the agent runs"
S=$(c_session /to/l1)
consul_call c PUT "/v1/session/destroy/$S" >/dev/null
etcd_put /from/l2 zwei "$L"
has_new_session() { c_is_held /to/l1 && [ "$(c_session /to/l1)" != "$S" ]; }
await 60 has_new_session
await 60 c_is_held /to/l2
no_conflict
follow_stop

# ---- who may not know --------------------------------------------------------

note "a token that may not read sessions is told so"
CONSUL_TOKEN[d]=3a4b5c6d-0000-4000-8000-00000000aaaa
consul_start d 'acl { enabled = true default_policy = "deny" tokens {' \
	"master = \"${CONSUL_TOKEN[d]}\" } }"
# token NAME RULES: a token; its secret.
token() {
	consul_call d PUT /v1/acl/policy "{\"Name\":\"$1\",\"Rules\":\"$2\"}" \
		>"$T/policy.out"
	consul_call d PUT /v1/acl/token \
		"{\"Policies\":[{\"Name\":\"$1\"}]}" |
		sed 's/.*"SecretID":"\([^"]*\)".*/\1/'
}
KEYS='key_prefix \"s/\" { policy = \"read\" }'
KVTEST_TOKEN=$(token keys "$KEYS")
export KVTEST_TOKEN
S=$(session d)
consul_call d PUT "/v1/kv/s/l1?acquire=$S" one >/dev/null
mirror "$(consul_uri d '/s?token=env:KVTEST_TOKEN')" "$(etcd_uri e '/d?acls=open')"
refuse "sessions that cannot be read" 1 "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$STATE"
grep -q "session:read" "$T/check.out" || fail "it does not say which right"
check "without leases" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$STATE" --leases drop
e_is_plain /d/l1 || fail "/d/l1 is not there"
KVTEST_TOKEN=$(token more "$KEYS session_prefix \\\"\\\" { policy = \\\"read\\\" }")
follow_with_leases
await 30 e_is_leased /d/l1
follow_stop

# ---- an open target ----------------------------------------------------------

note "keys that need a token are not copied to a Consul without ACLs"
# open_consul_refused NAME OPTION CODE_OF_CHECK REASON
open_consul_refused() {
	local target

	target=$(consul_uri c "/$1?$2")
	echo "routes: [{name: app, source: '$SOURCE', target: '$target'}]" >"$T/open.yaml"
	refuse "$1: check" "$3" "$KVMIRROR" check "$T/open.yaml"
	[ "$3" = 0 ] || said "$4"
	refuse "$1: sync" 3 "$KVMIRROR" sync "$SOURCE" "$target" --stateless
	said "$4"
	said acls=open
	equal "$1: what a stranger finds" '' "$(consul_call c GET "/v1/kv/$1?keys")"
	check "$1: acls=open" "$KVMIRROR" sync "$SOURCE" "$target&acls=open" --stateless --leases drop
	equal "$1: the accepted copy" one "$(consul_call c GET "/v1/kv/$1/l1?raw")"
}
open_consul_refused ignored-token token=env:KVTEST_TOKEN 0 "the target also answers without one"
open_consul_refused no-token timeout_ms=60000 2 "the target's URI has none"
note "nor if a stranger may read some of them"
token public "$KEYS"' key_prefix \"s/l1\" { policy = \"deny\" }' >/dev/null
consul_call d PUT /v1/acl/token/00000000-0000-0000-0000-000000000002 '{"Policies":[{"Name":"public"}]}' >/dev/null
await 30 "$KVMIRROR" store list "$(consul_uri d /s)"
open_consul_refused partly-public token=env:KVTEST_TOKEN 0 "the target also answers without one"
check "both ignore the token" "$KVMIRROR" sync "$(consul_uri c '/no-token?token=env:KVTEST_TOKEN')" \
	"$(consul_uri c '/both?token=env:KVTEST_TOKEN')" --stateless
