#!/usr/bin/env bash
# test_zk_directories.sh: between two ZooKeepers, a znode with null data stays a key
# while its children come and go.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_zk
export XDG_STATE_HOME=$T/xdg
zk_start a

client() { printf '%s\n' "$@" | zk_do a; }
czxid_of() { client "stat $1" 2>/dev/null | grep -o '^[1-9][0-9]*'; }
is_gone() { ! czxid_of "$1"; }
expect_command() { check "$*" "$KVMIRROR" "$@" -c "$T/run.yaml"; }
route_between() { echo "name: $1, source: '$(zk_uri a "$2")', target: '$(zk_uri a "$3")', conflict: stop, rollback: hold"; }
# run_routes STATE ROUTE...
run_routes() {
	printf 'state: %s\nroutes:\n' "$T/$1.state" >"$T/run.yaml"
	printf '  - {%s}\n' "${@:2}" >>"$T/run.yaml"
	agent_start run run -c "$T/run.yaml"
	await 60 "$KVMIRROR" health --ready -c "$T/run.yaml"
}
end_routes() { proc_stop run || fail "run ended with $?"; }
settle_pair() { for route in there back there; do expect_command wait $route --timeout 30s; done; }
# The znode as kvmirror leaves it if its key is deleted while it has children.
make_remnant() {
	client "put $1/job 1"
	for _ in {1..13}; do echo "null $1"; done | zk_do a
	equal "the tag" 13 "$(client "stat $1" | cut -d' ' -f3)"
}
LOCKS='exclude: ["/locks/**"]'

note "a pair: a child at one store does not delete the parent at the other"
client "put /left/a 1" "null /left/locks" "null /left/queue"
run_routes pair "$(route_between there /left /right), $LOCKS" "$(route_between back /right /left), $LOCKS"
settle_pair
before=$(czxid_of /left/locks && czxid_of /left/queue && czxid_of /right/queue)
client "put /right/locks/held 1" "put /left/queue/job 1"
settle_pair
client "del /right/queue/job"
settle_pair
equal "the parents" "$before" "$(czxid_of /left/locks && czxid_of /left/queue && czxid_of /right/queue)"
client "del /left/locks" "del /left/queue"
settle_pair
expect_command ctl reconcile back
settle_pair
check "a real delete arrives" is_gone /right/queue
check "a parent that stays for a lock is not copied back" is_gone /left/locks
expect_command ctl verify back --wait
end_routes
check "check" "$KVMIRROR" check "$T/run.yaml"
said_like "warning: route 'there'.* the same sequential name"
not_said "'back'"

note "one way: a held lock does not delete the copy of its parent"
for leases in drop keep skip; do
	client "put /$leases/a 1" "null /$leases/locks"
	routes+=("$(route_between $leases /$leases /$leases-copy), leases: $leases, $LOCKS")
done
run_routes leases "${routes[@]}"
for leases in drop keep skip; do
	expect_command wait $leases --timeout 30s
	client "put /$leases/locks/held 1"
	expect_command wait $leases --timeout 30s
	check "leases: $leases" czxid_of /$leases-copy/locks
done
end_routes
check "check" "$KVMIRROR" check "$T/run.yaml"
not_said sequential

note "a target as 0.8 left it: parents with the tag, or with a client's data"
client "put /old/"{queue,empty,theirs}"/job 1" "put /new/empty" "put /new/theirs mine"
make_remnant /new/queue
run_routes old "$(route_between app /old /new)"
expect_command wait app --timeout 30s
client "del /old/queue/job"
expect_command wait app --timeout 30s
check "the queue outlasts its last job" czxid_of /new/queue
expect_command ctl verify app --wait
refuse "diff" 1 "$KVMIRROR" diff "$(zk_uri a /old)" "$(zk_uri a /new)"
check "only the client's value differs" "$KVMIRROR" diff "$(zk_uri a /old)" "$(zk_uri a /new)" --exclude /theirs
expect_command cutover app --quiet 0.2
make_remnant /new/later
expect_command cutover app --back --quiet 0.2
expect_command wait app --timeout 30s
client "del /old/later/job"
expect_command wait app --timeout 30s
check "so does one that a switch has adopted" czxid_of /new/later
equal "the client's value" mine "$(client "get /new/theirs")"
end_routes

note "kvmirror's parents also go if no ledger has them"
for options in "--include /*/*/conf" "--stateless --delete all"; do
	read -ra words <<<"$options"
	client "delall /some" "put /all/"{a,b,c}"/x/conf 1" "null /some/b"
	check "$options" "$KVMIRROR" sync "$(zk_uri a /all)" "$(zk_uri a /some)" "${words[@]}"
	client "delall /all/a" "delall /all/b"
	check "$options: deletes" "$KVMIRROR" sync "$(zk_uri a /all)" "$(zk_uri a /some)" "${words[@]}" --max-delete 100%
	check "$options: kvmirror's parent" is_gone /some/a
	check "$options: the application's parent" czxid_of /some/b
done

note "a client's parent outlasts the source's, since its ACL may protect the copies"
client "put /open/"{kept,empty/secret,full/secret}" 1" "put /guarded/empty" "put /guarded/full mine"
guarded=("$KVMIRROR" sync "$(zk_uri a /open)" "$(zk_uri a '/guarded?inherit_acls=yes')" --conflict stop)
check "first copy" "${guarded[@]}"
client "delall /open/"{empty,full}
check "the deletes" "${guarded[@]}"
for parent in /guarded/{empty,full}; do
	check "the copy" is_gone "$parent/secret"
	check "$parent" czxid_of "$parent"
done

note "a job from another kind of store does not take a mirrored queue with it"
client "put /spoke/a 1" "null /spoke/queue"
check "the queue" "$KVMIRROR" sync "$(zk_uri a /spoke)" "$(zk_uri a /hub)"
put_key "sqlite:$T/jobs.db" /b 1
put_key "sqlite:$T/jobs.db" /queue/job 1
check "its job" "$KVMIRROR" sync "sqlite:$T/jobs.db" "$(zk_uri a /hub)"
check "the job ends" "$KVMIRROR" store delete "sqlite:$T/jobs.db" /queue/job
check "its delete" "$KVMIRROR" sync "sqlite:$T/jobs.db" "$(zk_uri a /hub)"
check "the job is gone" is_gone /hub/queue/job
check "the queue is not" czxid_of /hub/queue

note "a queue stays although the includes name only its jobs"
jobs=(/busy/{first/job,second/job,tenants/a/queue/job})
included=("$KVMIRROR" sync "$(zk_uri a /busy)" "$(zk_uri a /mirrored)" --max-delete 100%
	--include '/first/**' --include '/second/j*' --include '/tenants/*/queue/*')
for job in "${jobs[@]}"; do
	client "put $job 1"
done
check "first copy" "${included[@]}"
client "${jobs[@]/#/del }"
check "the deletes" "${included[@]}"
for job in "${jobs[@]/busy/mirrored}"; do
	check "$job" is_gone "$job"
	check "its queue" czxid_of "${job%/job}"
done

note "a source that has only the parent of an excluded lock again counts as empty"
client "put /lost/a 1" "put /lost/locks/held 1"
lost=("$KVMIRROR" sync "$(zk_uri a /lost)" "$(zk_uri a /saved)" --exclude '/locks/**')
check "first copy" "${lost[@]}"
client "del /lost/a" "delall /lost/locks" "put /lost/locks/held 1"
refuse "the delete waits" 1 "${lost[@]}"
check "the copy" czxid_of /saved/a
