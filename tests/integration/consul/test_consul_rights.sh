#!/usr/bin/env bash
# test_consul_rights.sh: a Consul source whose token loses the right to read a
# part of the tree, all of it, or itself, and gets it back. Consul leaves what a
# token may not read out of its lists without a word: such keys stay at the
# target, are listed with the reason, and hold nobody else up. So are those that
# the token of a target may not write.
#
#   consul (ACLs: the token's policy changes) --> kvmirror --> sqlite
#   sqlite --> kvmirror --> consul (likewise)
. "$(dirname "$0")/../../fixtures/lib.sh"

need_consul
CONSUL_TOKEN[c]=3a4b5c6d-0000-4000-8000-00000000aaaa
consul_start c 'acl { enabled = true default_policy = "deny" tokens {' \
	"master = \"${CONSUL_TOKEN[c]}\" } }"

ALL='key_prefix \"app/\" { policy = \"read\" }'
SHUT='key_prefix \"app/secret/\" { policy = \"deny\" }'
PUBLIC='key_prefix \"app/k\" { policy = \"read\" }'

field() { sed "s/.*\"$1\":\"\([^\"]*\)\".*/\1/"; }
POLICY=$(consul_call c PUT /v1/acl/policy \
	"{\"Name\":\"part\",\"Rules\":\"$ALL\"}" | field ID)
new_token() {
	consul_call c PUT /v1/acl/token '{"Policies":[{"Name":"part"}]}' \
		>"$T/token"
	field SecretID <"$T/token" >"$T/secret"
}
new_token

# allow RULES: what the token may do from now on.
allow() {
	consul_call c PUT "/v1/acl/policy/$POLICY" \
		"{\"Name\":\"part\",\"Rules\":\"$*\"}" | grep -q '"ID"' ||
		fail "the policy was not changed"
}
put() { equal "put $1" true "$(consul_call c PUT "/v1/kv/app/$1" "$2")"; }
del() { equal "delete $1" true "$(consul_call c DELETE "/v1/kv/app/$1")"; }

SOURCE="$(consul_uri c /app)?token=file:$T/secret"

# fill: 30 secret keys among 40, all of the value "v".
fill() {
	local ops='{"KV":{"Verb":"delete-tree","Key":"app/"}}' key

	for key in k{0..9} secret/s{10..39}; do
		ops+=",{\"KV\":{\"Verb\":\"set\",\"Key\":\"app/$key\","
		ops+='"Value":"dg=="}}'
	done
	consul_call c PUT /v1/txn "[$ops]" | grep -q '"Errors":null' ||
		fail "the source was not filled"
}

N=9
target() { "$KVMIRROR" store tree "sqlite:$T/$NAME.db" /; }
count() { target | grep -c "$1"; }
has() { target | grep -qx "$1"; }
lacks() { ! target | grep -q "^$1[[:space:]]"; }
hidden() {
	"$KVMIRROR_RELEASE" status --state "$T/$NAME.state" --list quarantine |
		grep -c "^/secret/.*the source does not let it be read"
}
# No index moves when rights do: a watch hears of them with the next change.
hides() {
	put k9 "v$((++N))"
	[ "$(hidden)" = "$1" ]
}
status() { "$KVMIRROR_RELEASE" status --state "$T/$NAME.state" --json; }
is_in() { status | grep -q "\"phase\":\"$1\""; }

# pass CODE WHAT: one pass.
pass() {
	refuse "$2" "$1" "$KVMIRROR" sync "$SOURCE" "sqlite:$T/$NAME.db" \
		--state "$T/$NAME.state"
}
# plan CODE WHAT: what a pass would do; its lines are in $T/plan.
plan() {
	refuse "$2" "$1" "$KVMIRROR" sync "$SOURCE" "sqlite:$T/$NAME.db" \
		--state "$T/$NAME.state" --dry-run --quiet
	cp "$T/check.out" "$T/plan"
}
planned() { grep -c "^$1" "$T/plan"; }
follow() {
	agent_start "$NAME" sync --follow "$SOURCE" "sqlite:$T/$NAME.db" \
		--state "$T/$NAME.state"
}

note "one pass after the other"
NAME=once
fill
pass 0 "first copy"
equal "all" 40 "$(count .)"
allow "$ALL $SHUT"
put k0 new
del k1
put secret/s10 "changed in the dark"
del secret/s11
plan 1 "what a narrowed token would do"
equal "the only delete" "delete /k1" "$(grep ^delete "$T/plan")"
equal "planned: hidden keys stay" 30 \
	"$(planned 'quarantine /secret/.*the source does not let it be read')"
planned 'plan: 1 key to copy (.*), 1 key to delete,.* 30 keys that cannot be copied' >/dev/null ||
	fail "the sum: $(tail -n 2 "$T/plan")"
differences() {
	refuse "diff" 1 "$KVMIRROR" diff "$SOURCE" "sqlite:$T/$NAME.db" "$@"
}
differences
equal "what cannot be compared" 30 \
	"$(grep -c '^unreadable /secret/' "$T/check.out")"
equal "what differs" $'changed /k0\nextra /k1' \
	"$(grep -E '^(changed|extra|missing)' "$T/check.out")"
pass 1 "a narrowed token"
equal "hidden keys stay as they are" 30 "$(count '^/secret/')"
has $'/secret/s10\tv' || fail "a hidden key changed"
has $'/k0\tnew' || fail "the others are not mirrored"
lacks /k1 || fail "a delete that can be seen is not carried out"
equal "listed" 30 "$(hidden)"
status | grep -q '"quarantine":30' || fail "not counted: $(status)"
pass 1 "once more"
equal "once more" 30 "$(count '^/secret/')"
allow "$ALL"
pass 0 "a token that may read all again"
equal "listed" 0 "$(hidden)"
has $'/secret/s10\tchanged in the dark' || fail "a change was missed"
lacks /secret/s11 || fail "a delete was missed"
check "equal at last" "$KVMIRROR" diff "$SOURCE" "sqlite:$T/$NAME.db"

note "the way back of a cutover could not write here"
cat >"$T/run.yaml" <<-END
	state: $T/run.state
	routes:
	  - {name: app, source: "$SOURCE", target: "sqlite:$T/run.db"}
END
agent_start run run -c "$T/run.yaml"
check "a route" "$KVMIRROR" wait app -c "$T/run.yaml"
refuse "a look" 1 "$KVMIRROR" cutover app --dry-run -c "$T/run.yaml"
grep -q "route app-back, .* may not write to .* with token=" "$T/check.out" ||
	fail "$(cat "$T/check.out")"
proc_stop run || fail "run ended with $?"

note "rights to a few names alone"
allow "$PUBLIC"
put k0 newer
pass 1 "a token for some names"
equal "hidden keys stay" 29 "$(count '^/secret/')"
has $'/k0\tnewer' || fail "the others are not mirrored"
equal "listed" 29 "$(hidden)"

note "a token that is lost"
allow ""
pass 3 "a token without rights"
grep -q "403\|may not read" "$T/check.out" || fail "it does not say why"
equal "nothing went" 38 "$(count .)"
consul_call c DELETE "/v1/acl/token/$(field AccessorID <"$T/token")" >/dev/null
pass 3 "a token that was deleted"
equal "nothing went" 38 "$(count .)"

note "while it is followed"
NAME=stream
allow "$ALL"
new_token
fill
follow
await 30 is_in FOLLOWING
allow "$ALL $SHUT"
put k0 new
await 60 hides 30
equal "hidden keys stay" 30 "$(count '^/secret/')"
is_in FOLLOWING || fail "the route stopped: $(status)"
put k1 new
await 30 has $'/k1\tnew'
put secret/s10 "changed in the dark"

note "a restart"
proc_stop "$NAME"
follow
put k2 new
await 30 has $'/k2\tnew'
await 30 is_in FOLLOWING
equal "hidden keys stay" 30 "$(count '^/secret/')"
equal "listed" 30 "$(hidden)"

note "and back"
allow "$ALL"
await 60 hides 0
await 30 has $'/secret/s10\tchanged in the dark'
await 30 is_in FOLLOWING
proc_stop "$NAME"

note "narrowed while nobody looked"
allow "$ALL $SHUT"
follow
await 60 hides 30
equal "hidden keys stay" 30 "$(count '^/secret/')"

note "lost while it is followed"
allow ""
put k4 new
await 60 is_in FAILED
equal "nothing went" 40 "$(count .)"
proc_stop "$NAME"
allow "$ALL"
follow
await 60 hides 0
await 30 has $'/k4\tnew'
proc_stop "$NAME"
check "equal at last" "$KVMIRROR" diff "$SOURCE" "sqlite:$T/$NAME.db"

note "a target that may not be written as a whole"
WRITE='key_prefix \"copy/\" { policy = \"write\" }'
KEEP='key_prefix \"copy/secret/\" { policy = \"read\" }'
COPY="$(consul_uri c /copy)?token=file:$T/secret"
copies() { consul_call c GET "/v1/kv/copy/$1?raw"; }
refused() {
	"$KVMIRROR_RELEASE" status --state "$T/copy.state" --list quarantine |
		grep -ci "^/secret/.*denied"
}
copy() { # CODE WHAT
	refuse "$2" "$1" "$KVMIRROR" sync "sqlite:$T/from.db" "$COPY" \
		--state "$T/copy.state"
}
from() { "$KVMIRROR" store put "sqlite:$T/from.db" "$1" "$2"; }
allow "$WRITE $KEEP"
for key in /a /secret/1 /secret/2 /z; do from "$key" 1; done
copy 1 "some keys are refused"
equal "the others are there" 11 "$(copies a)$(copies z)"
equal "listed" 2 "$(refused)"
agent_start copy sync --follow "sqlite:$T/from.db" "$COPY" \
	--state "$T/copy.state"
from /secret/3 1
from /z 2
await 30 sh -c "'$KVMIRROR' store get '$COPY' /z | grep -qx 2"
await 30 sh -c "'$KVMIRROR' status --state '$T/copy.state' |
	grep -q 'FOLLOWING'"
proc_stop copy
equal "listed" 3 "$(refused)"
allow "$WRITE"
copy 0 "it may write all"
equal "listed" 0 "$(refused)"
equal "all are there" 111 "$(copies secret/1)$(copies secret/2)$(copies secret/3)"

note "a target that denies all writes, and then takes them again"
NAME=copy
agent_start copy sync --follow "sqlite:$T/from.db" "$COPY" \
	--state "$T/copy.state"
await 30 is_in FOLLOWING
allow 'key_prefix \"copy/\" { policy = \"read\" }'
for key in /a /z /secret/{1..3}; do from "$key" 3; done
await 30 is_in FAILED
status | grep -q '"level":"needs_person","reason":"target: all writes are denied' ||
	fail "the health: $(status)"
allow "$WRITE"
for key in /a /z /secret/{1..3}; do from "$key" 4; done
await 30 grep -q "trouble is over" "$T/copy.log"
await 30 is_in FOLLOWING
proc_stop copy

note "a token in the environment is not used, and the error says how to use it"
# hinted ARGUMENT...: fails with the hint, and without the token's value.
hinted() {
	CONSUL_HTTP_TOKEN=${CONSUL_TOKEN[c]} "$KVMIRROR" "$@" >"$T/said" 2>&1 &&
		fail "$1 works without a token"
	! grep -F "${CONSUL_TOKEN[c]}" "$T/said" || fail "$1 prints the token"
	grep -qF "add ?token=env:CONSUL_HTTP_TOKEN" "$T/said"
}
BARE=$(consul_uri c /app)
hinted store put "$BARE" /k v || fail "store put: $(cat "$T/said")"
hinted store get "$BARE" /k1 || fail "store get: $(cat "$T/said")"
hinted diff "$BARE" "$COPY" || fail "diff: $(cat "$T/said")"
hinted sync "$BARE" "sqlite:$T/bare.db" --state "$T/bare.state" ||
	fail "sync: $(cat "$T/said")"
echo 3a4b5c6d-0000-4000-8000-00000000bbbb >"$T/wrong"
! hinted store put "$BARE?token=file:$T/wrong" /k v || fail "a hint although the URI has a token"
