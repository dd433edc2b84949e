#!/usr/bin/env bash
# test_shared_handover.sh: what becomes of the target's value when a key passes
# from one route to another.
. "$(dirname "$0")/../../fixtures/lib.sh"

need_etcd
cd "$T" || exit 1
etcd_start e

# handover_conf FIRST SECOND: the two routes of the current case, in that order.
handover_conf() {
	cat >conf.yaml <<-END
		state: $T/$CASE.state
		routes:
		  - {name: $1, source: '$(etcd_uri e "/$CASE/$1")', target: '$TARGET'$OPTIONS}
		  - {name: $2, source: '$(etcd_uri e "/$CASE/$2")', target: '$TARGET'$OPTIONS}
	END
}
# source_puts ROUTE VALUE [KEY]
source_puts() { ectl e put "/$CASE/$1${3:-/k}" "$2" >/dev/null || fail "put $1"; }
source_deletes() { ectl e del "/$CASE/$1/k" >/dev/null || fail "del $1"; }
# status_mentions ROUTE TEXT [OPTION...]
status_mentions() {
	"$KVMIRROR_RELEASE" status "$1" -c conf.yaml "${@:3}" >out && grep -q "$2" out
}
tell_route() { check "ctl $*" "$KVMIRROR_RELEASE" ctl "$@" -c conf.yaml; }
# first_has_saved VALUE
first_has_saved() { key_is "sqlite:$(compgen -G "$T/$CASE.state-saved-one-*.sqlite")" /k "$1"; }

# share_key CASE [OPTION: VALUE]: starts an agent. Both sources get /k.
share_key() {
	CASE=$1 OPTIONS=${2:+, $2} TARGET=sqlite:$T/$1.db
	handover_conf one two
	source_puts one 1
	source_puts one 1 /other
	agent_start agent run -c conf.yaml
	await 30 status_mentions one '"phase":"FOLLOWING"' --json
	await 30 status_mentions two '"phase":"FOLLOWING"' --json
	source_puts two 2
	await 30 status_mentions two 'another route writes it' --key /k
}
end_sharing() { proc_stop agent || fail "the agent ended with $?"; }

comparisons_of_first() { grep -c '"reconciled","route":"one"' agent.log; }
first_has_compared() { [ "$(comparisons_of_first)" -gt "$1" ]; }
compare_first() {
	local before

	before=$(comparisons_of_first)
	tell_route reconcile one
	await 30 first_has_compared "$before"
}

give_to_paused_route() {
	tell_route pause two
	await 30 status_mentions two '"phase":"PAUSED"' --json
	source_deletes one
	await 30 status_mentions one '/k: \(deleted\|not known\)\|/k was deleted' --key /k
	check "the value is left to the second route" key_is "$TARGET" /k 1
}

# The first route finds the key missing, holds its delete, and is told to go ahead.
lose_and_release() {
	end_sharing
	source_deletes one
	source_puts one 1 /later
	check "compact" ectl e compact "$(server_revision e)"
	agent_start agent run -c conf.yaml
	await 30 status_mentions one 'ctl release'
	tell_route release one --hold "$(grep -om1 -- '--hold [0-9]*' out | cut -d' ' -f2)"
	await 30 status_mentions one '/k: \(deleted\|not known\)\|/k was deleted' --key /k
}

note "the first route gets a source that lacks the key"
share_key moved
source_puts new 1 /other
sed -i 's|/moved/one|/moved/new|' conf.yaml
tell_route reload
await 30 key_is "$TARGET" /k 2
end_sharing

note "a route that was removed for a while catches up with the other one"
share_key away
sed -i '/name: one/d' conf.yaml
tell_route reload
grep -q 'reordered: two' check.out || fail "who is affected? $(cat check.out)"
await 30 key_is "$TARGET" /k 2
handover_conf one two
tell_route reload
await 30 key_is "$TARGET" /k 1
await 30 status_mentions two '"phase":"FOLLOWING"' --json
end_sharing
sed -i '/name: two/d' conf.yaml
source_deletes one
agent_start agent run -c conf.yaml
await 30 status_mentions one '/k: \(deleted\|not known\)\|/k was deleted' --key /k
end_sharing
handover_conf one two
agent_start agent run -c conf.yaml
await 30 key_is "$TARGET" /k 2
end_sharing

note "a conflict that the first route has settled is settled for both"
share_key settled 'conflict: target-wins'
check "a client's value" "$KVMIRROR_RELEASE" store put "$TARGET" /k client
source_puts one 3
await 30 status_mentions two 'keeps its own version'
source_puts one client
await 30 status_mentions two 'another route writes it' --key /k
second_has_no_conflict() { status_mentions two ': in sync' && ! grep -q 'its own version' out; }
await 30 second_has_no_conflict
end_sharing

note "a value that merely equals a refused put is saved"
share_key refused
tell_route pause one
check "another value" "$KVMIRROR_RELEASE" store put "$TARGET" /new same
source_puts one same /new
# The first batch must not have the second change.
seq 3000 | sed 's|.*|put /refused/one/f& x|' | split -l 100 - txn.
for file in txn.*; do
	printf '\n%s\n\n\n' "$(cat "$file")" | ectl e txn >/dev/null || fail txn
done
source_puts one later /new
tell_route resume one
await 30 key_is "$TARGET" /new later
check "the saved value" key_is "sqlite:$(compgen -G "$T/refused.state-saved-one-*.sqlite")" /new same
end_sharing

note "diff does not repair an override"
share_key repair
end_sharing
refuse "a repair" 2 "$KVMIRROR" diff --repair -c conf.yaml
check "the override stays" key_is "$TARGET" /k 1
refuse "a plain diff" 1 "$KVMIRROR" diff two -c conf.yaml
grep -q -- --owned check.out || fail "no advice: $(cat check.out)"
check "its advice" "$KVMIRROR" diff --owned -c conf.yaml

note "at a first start, the second route leaves an override alone"
CASE=first OPTIONS=', max_writes: 5' TARGET=$(etcd_uri e /first/target)
handover_conf one two
for i in {1..15}; do
	source_puts one 1 "/a$i"
done
source_puts one 1
source_puts two 2
check "the override" ectl e put /first/target/k 1
agent_start agent run -c conf.yaml
await 30 status_mentions one '"phase":"FOLLOWING"' --json
await 30 status_mentions two '"phase":"FOLLOWING"' --json
override_version() { ectl e get /first/target/k -w json | jq '.kvs[0].version'; }
equal "versions of the key" 1 "$(override_version)"
end_sharing

note "nor does it replace the override when the first route is renamed"
for i in {1..15}; do
	source_puts one 1 "/b$i"
done
sed -i 's/name: one/name: renamed/' conf.yaml
agent_start agent run -c conf.yaml
await 30 status_mentions renamed '"phase":"FOLLOWING"' --json
await 30 status_mentions two '"phase":"FOLLOWING"' --json
equal "versions of the key" 1 "$(override_version)"

note "but it does when the first route moves to a folder of the target"
sed -i '/renamed/s|/first/target|&/sub|; s/, max_writes: 5//' conf.yaml
tell_route reload
await 30 key_is "$TARGET" /k 2
end_sharing

note "the second source has lost the key too: status says why it was deleted"
share_key lost
give_to_paused_route
source_deletes two
# A route takes the keys that it was given before the changes of its source.
tell_route resume two
await 30 status_mentions two '^  deleted ' --key /k
grep -q ': given up by the route that owned it$' out || fail "$(cat out)"
refuse "it is gone" 1 "$KVMIRROR" store exists "$TARGET" /k
end_sharing

for keep in 30d off; do
	note "a client's value is a conflict, with keep_replaced: $keep"
	share_key "edited-$keep" "keep_replaced: $keep"
	put_key "$TARGET" /k theirs
	source_deletes one
	await 30 key_is "$TARGET" /k 2
	check "the conflict is listed" status_mentions one '"key":"/k"' --list conflicts --json
	[ "$keep" = off ] || check "the value is saved" first_has_saved theirs
	end_sharing
done

note "a released value is saved"
share_key released "max_delete: 0"
lose_and_release
await 30 key_is "$TARGET" /k 2
check "the value is saved" first_has_saved 1
end_sharing

note "even if the second route was given the same value earlier"
share_key again "max_delete: 0"
give_to_paused_route
source_puts one 1
await 30 status_mentions one ': mirrored' --key /k
lose_and_release
tell_route resume two
await 30 key_is "$TARGET" /k 2
check "the value is saved" first_has_saved 1
end_sharing

note "a new order changes the winner under drift: keep"
share_key reordered "drift: keep"
handover_conf two one
proc_signal agent HUP
await 30 key_is "$TARGET" /k 2
end_sharing

note "even if the second route last saw a client's value"
share_key yielded "drift: keep"
source_deletes one
await 30 status_mentions two ': mirrored' --key /k
put_key "$TARGET" /k theirs
tell_route reconcile two
await 30 status_mentions two '"yielded"' --key /k --json
source_puts one 11
await 30 status_mentions one ': mirrored' --key /k
check "the first route has the key again" key_is "$TARGET" /k 11
handover_conf two one
proc_signal agent HUP
await 30 key_is "$TARGET" /k 2
end_sharing

note "an accepted value stays if the client writes it again"
share_key rewritten "conflict: target-wins"
put_key "$TARGET" /k 2
compare_first
await 30 status_mentions two ': mirrored' --key /k
put_key "$TARGET" /k 2
compare_first
check "the client's value stays" key_is "$TARGET" /k 2
end_sharing
note done
