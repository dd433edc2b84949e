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

string_field() { sed "s/.*\"$1\":\"\([^\"]*\)\".*/\1/"; }
POLICY=$(consul_call c PUT /v1/acl/policy \
	"{\"Name\":\"part\",\"Rules\":\"$ALL\"}" | string_field ID)
new_token() {
	consul_call c PUT /v1/acl/token '{"Policies":[{"Name":"part"}]}' \
		>"$T/token"
	string_field SecretID <"$T/token" >"$T/secret"
}
new_token

# allow RULES: what the token may do from now on.
allow() {
	consul_call c PUT "/v1/acl/policy/$POLICY" \
		"{\"Name\":\"part\",\"Rules\":\"$*\"}" | grep -q '"ID"' ||
		fail "the policy was not changed"
}
put_in_consul() { equal "put $1" true "$(consul_call c PUT "/v1/kv/app/$1" "$2")"; }
del_in_consul() { equal "delete $1" true "$(consul_call c DELETE "/v1/kv/app/$1")"; }

SOURCE="$(consul_uri c /app)?token=file:$T/secret"

# fill_with_secrets: 30 secret keys among 40, all of the value "v".
fill_with_secrets() {
	local ops='{"KV":{"Verb":"delete-tree","Key":"app/"}}' key

	for key in k{0..9} secret/s{10..39}; do
		ops+=",{\"KV\":{\"Verb\":\"set\",\"Key\":\"app/$key\","
		ops+='"Value":"dg=="}}'
	done
	consul_call c PUT /v1/txn "[$ops]" | grep -q '"Errors":null' ||
		fail "the source was not filled"
}

N=9
target_tree() { "$KVMIRROR" store tree "sqlite:$T/$NAME.db" /; }
count_at_target() { target_tree | grep -c "$1"; }
target_has_line() { target_tree | grep -qx "$1"; }
target_lacks() { ! target_tree | grep -q "^$1[[:space:]]"; }
hidden() {
	"$KVMIRROR_RELEASE" status --state "$T/$NAME.state" --list quarantine |
		grep -c "^/secret/.*the source does not let it be read"
}
# No index moves when rights do: a watch hears of them with the next change.
hidden_after_put_is() {
	put_in_consul k9 "v$((++N))"
	[ "$(hidden)" = "$1" ]
}
status_json() { "$KVMIRROR_RELEASE" status --state "$T/$NAME.state" --json; }
is_in() { status_json | grep -q "\"phase\":\"$1\""; }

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
planned_count() { grep -c "^$1" "$T/plan"; }
follow_into_file() {
	agent_start "$NAME" sync --follow "$SOURCE" "sqlite:$T/$NAME.db" \
		--state "$T/$NAME.state"
}

note "one pass after the other"
NAME=once
fill_with_secrets
pass 0 "first copy"
equal "all" 40 "$(count_at_target .)"
allow "$ALL $SHUT"
put_in_consul k0 new
del_in_consul k1
put_in_consul secret/s10 "changed in the dark"
del_in_consul secret/s11
plan 1 "what a narrowed token would do"
equal "the only delete" "delete /k1" "$(grep ^delete "$T/plan")"
equal "planned: hidden keys stay" 30 \
	"$(planned_count 'quarantine /secret/.*the source does not let it be read')"
planned_count 'plan: 1 key to copy (.*), 1 key to delete,.* 30 keys that cannot be copied' >/dev/null ||
	fail "the sum: $(tail -n 2 "$T/plan")"
expect_differences() {
	refuse "diff" 1 "$KVMIRROR" diff "$SOURCE" "sqlite:$T/$NAME.db" "$@"
}
expect_differences
equal "what cannot be compared" 30 \
	"$(grep -c '^unreadable /secret/' "$T/check.out")"
equal "what differs" $'changed /k0\nextra /k1' \
	"$(grep -E '^(changed|extra|missing)' "$T/check.out")"
pass 1 "a narrowed token"
equal "hidden keys stay as they are" 30 "$(count_at_target '^/secret/')"
target_has_line $'/secret/s10\tv' || fail "a hidden key changed"
target_has_line $'/k0\tnew' || fail "the others are not mirrored"
target_lacks /k1 || fail "a delete that can be seen is not carried out"
equal "listed" 30 "$(hidden)"
status_json | grep -q '"quarantine":30' || fail "not counted: $(status_json)"
pass 1 "once more"
equal "once more" 30 "$(count_at_target '^/secret/')"
allow "$ALL"
pass 0 "a token that may read all again"
equal "listed" 0 "$(hidden)"
target_has_line $'/secret/s10\tchanged in the dark' || fail "a change was missed"
target_lacks /secret/s11 || fail "a delete was missed"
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
put_in_consul k0 newer
pass 1 "a token for some names"
equal "hidden keys stay" 29 "$(count_at_target '^/secret/')"
target_has_line $'/k0\tnewer' || fail "the others are not mirrored"
equal "listed" 29 "$(hidden)"

note "a token that is lost"
allow ""
pass 3 "a token without rights"
grep -q "403\|may not read" "$T/check.out" || fail "it does not say why"
equal "nothing went" 38 "$(count_at_target .)"
consul_call c DELETE "/v1/acl/token/$(string_field AccessorID <"$T/token")" >/dev/null
pass 3 "a token that was deleted"
equal "nothing went" 38 "$(count_at_target .)"

note "while it is followed"
NAME=stream
allow "$ALL"
new_token
fill_with_secrets
follow_into_file
await 30 is_in FOLLOWING
allow "$ALL $SHUT"
put_in_consul k0 new
await 60 hidden_after_put_is 30
equal "hidden keys stay" 30 "$(count_at_target '^/secret/')"
is_in FOLLOWING || fail "the route stopped: $(status_json)"
put_in_consul k1 new
await 30 target_has_line $'/k1\tnew'
put_in_consul secret/s10 "changed in the dark"

note "hidden keys do not keep the route behind"
for value in 1 2; do
	equal "a change outside the tree" true "$(consul_call c PUT /v1/kv/other $value)"
	check "wait" "$KVMIRROR" wait --state "$T/$NAME.state" --timeout 20s
done

note "a restart"
stop_cleanly "$NAME"
follow_into_file
put_in_consul k2 new
await 30 target_has_line $'/k2\tnew'
await 30 is_in FOLLOWING
equal "hidden keys stay" 30 "$(count_at_target '^/secret/')"
equal "listed" 30 "$(hidden)"

note "and back"
allow "$ALL"
await 60 hidden_after_put_is 0
await 30 target_has_line $'/secret/s10\tchanged in the dark'
await 30 is_in FOLLOWING
stop_cleanly "$NAME"

note "narrowed while nobody looked"
allow "$ALL $SHUT"
follow_into_file
await 60 hidden_after_put_is 30
equal "hidden keys stay" 30 "$(count_at_target '^/secret/')"

note "lost while it is followed"
allow ""
put_in_consul k4 new
await 60 is_in FAILED
equal "nothing went" 40 "$(count_at_target .)"
stop_cleanly "$NAME"
allow "$ALL"
follow_into_file
await 60 hidden_after_put_is 0
await 30 target_has_line $'/k4\tnew'
stop_cleanly "$NAME"
check "equal at last" "$KVMIRROR" diff "$SOURCE" "sqlite:$T/$NAME.db"

note "a right that is away for a moment"
NAME=moment
fill_with_secrets
agent_start "$NAME" sync --follow "$SOURCE" "sqlite:$T/$NAME.db" \
	--state "$T/$NAME.state" --rollback hold
await 30 is_in FOLLOWING
# change_secrets NUMBER: puts, creates and deletes a key.
change_secrets() {
	put_in_consul secret/s10 "put $1"
	put_in_consul "secret/new$1" v
	del_in_consul "secret/s2$1"
}
is_fine() { status_json | grep -q '"level":"fine"'; }
catches_up() {
	await 30 "$KVMIRROR_RELEASE" diff "$(consul_uri c /app)?token=file:$T/root" "sqlite:$T/$NAME.db"
	await 30 is_fine
	! grep '"the source went back' "$T/$NAME.log" || fail "it was taken for a restore"
}
echo "${CONSUL_TOKEN[c]}" >"$T/root"
allow "$ALL $SHUT"
change_secrets 1
await 60 hidden_after_put_is 30
equal "no copy is deleted" 30 "$(count_at_target '^/secret/')"
allow "$ALL"
catches_up
allow ""
change_secrets 2
await 30 grep -q "Permission denied" "$T/$NAME.log"
allow "$ALL"
catches_up

note "a token that is deleted before it is replaced, and one that is deleted after"
delete_token() { consul_call c DELETE "/v1/acl/token/$1" >/dev/null; }
delete_token "$(string_field AccessorID <"$T/token")"
change_secrets 3
await 30 grep -q "ACL not found" "$T/$NAME.log"
new_token
catches_up
old=$(string_field AccessorID <"$T/token")
new_token
delete_token "$old"
change_secrets 4
catches_up
stop_cleanly "$NAME"

note "a target that may not be written as a whole"
WRITE='key_prefix \"copy/\" { policy = \"write\" }'
KEEP='key_prefix \"copy/secret/\" { policy = \"read\" }'
COPY="$(consul_uri c /copy)?token=file:$T/secret"
copied_value() { consul_call c GET "/v1/kv/copy/$1?raw"; }
denied_count() {
	"$KVMIRROR_RELEASE" status --state "$T/copy.state" --list quarantine |
		grep -ci "^/secret/.*denied"
}
copy_to_consul() { # CODE WHAT
	refuse "$2" "$1" "$KVMIRROR" sync "sqlite:$T/from.db" "$COPY" \
		--state "$T/copy.state"
}
from() { "$KVMIRROR" store put "sqlite:$T/from.db" "$1" "$2"; }
allow "$WRITE $KEEP"
for key in /a /secret/1 /secret/2 /z; do from "$key" 1; done
copy_to_consul 1 "some keys are refused"
equal "the others are there" 11 "$(copied_value a)$(copied_value z)"
equal "listed" 2 "$(denied_count)"
agent_start copy sync --follow "sqlite:$T/from.db" "$COPY" \
	--state "$T/copy.state"
from /secret/3 1
from /z 2
await 30 sh -c "'$KVMIRROR' store get '$COPY' /z | grep -qx 2"
await 30 eval "phases_of --state '$T/copy.state' | grep FOLLOWING"
stop_cleanly copy
equal "listed" 3 "$(denied_count)"
allow "$WRITE"
copy_to_consul 0 "it may write all"
equal "listed" 0 "$(denied_count)"
equal "all are there" 111 "$(copied_value secret/1)$(copied_value secret/2)$(copied_value secret/3)"

note "a target that denies all writes, and then takes them again"
NAME=copy
agent_start copy sync --follow "sqlite:$T/from.db" "$COPY" \
	--state "$T/copy.state"
await 30 is_in FOLLOWING
allow 'key_prefix \"copy/\" { policy = \"read\" }'
for key in /a /z /secret/{1..3}; do from "$key" 3; done
await 30 is_in FAILED
status_json | grep -q '"level":"needs_person","reason":"target: all writes are denied' ||
	fail "the health: $(status_json)"
allow "$WRITE"
for key in /a /z /secret/{1..3}; do from "$key" 4; done
await 30 grep -q "trouble is over" "$T/copy.log"
await 30 is_in FOLLOWING
stop_cleanly copy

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
grep -q "Consul may hide keys" "$T/said" || fail "no warning: $(cat "$T/said")"
echo 3a4b5c6d-0000-4000-8000-00000000bbbb >"$T/wrong"
! hinted store put "$BARE?token=file:$T/wrong" /k v || fail "a hint although the URI has a token"
