#!/usr/bin/env bash
# test_zk_parents.sh: znodes with null data. kvmirror removes its own with their last
# child and leaves the application's; those that stay are no difference. Directories
# whose children are skipped are copied. A target that hides keys comes to rest.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_zk
export XDG_STATE_HOME=$T/xdg
zk_start a

zk() { printf '%s\n' "$@" | zk_do a; }
zk_stat() { zk "stat $1" 2>/dev/null; }
has() { [[ $(zk_stat "$1") == [1-9]* ]]; }
lacks() { ! has "$1"; }
holds() { [ "$(zk "get $1")" = "$2" ]; }
db() { echo "sqlite:$T/$1.db"; }
put() { check "put" "$KVMIRROR" store put "$(db "$1")" "$2" "$3"; }
del() { check "delete" "$KVMIRROR" store delete "$(db "$1")" "$2"; }
keys() { "$KVMIRROR" store list "$(db "$1")" / | grep -v '^/\.kvmirror/' | xargs; }
status_is() {
	"$KVMIRROR_RELEASE" status "$1" -c "$T/run.yaml" --json | jq -e ".routes[0] | $2"
}
# run NAME ROUTE...: starts an agent, and waits for the route NAME.
run() {
	printf 'state: %s\nroutes:\n' "$T/$1.state" >"$T/run.yaml"
	printf '  - {%s}\n' "${@:2}" >>"$T/run.yaml"
	agent_start run run -c "$T/run.yaml"
	await 60 status_is "$1" '.phase == "FOLLOWING"'
}
stop() { proc_stop run || fail "run ended with $?"; }
cutover() { check "cutover $*" "$KVMIRROR" cutover "$@" -c "$T/run.yaml" --quiet 0.2; }

note "separate runs: only parents that kvmirror made go with their last child"
Z=$(zk_uri a /one)
zk "null /one/queue" "null /one/touched" "null /one/touched"
for key in /queue/x /touched/x /made/a/x /made/b/x /closed/x /was /was/x /keep; do
	put one $key 1
done
check "first copy" "$KVMIRROR" sync "$(db one)" "$Z"
zk_do a joe:pw <<<"leave /one/closed rwcd"
before=$(zk_stat /one/queue | cut -d' ' -f1-3)
del one /was
check "a key with a child is deleted" "$KVMIRROR" sync "$(db one)" "$Z"
for key in /queue/x /touched/x /made/a/x /made/b/x /closed/x /was/x; do del one $key; done
check "last children" "$KVMIRROR" sync "$(db one)" "$Z"
equal "the application's parent" "$before" "$(zk_stat /one/queue | cut -d' ' -f1-3)"
check "one that the application has written" has /one/touched
check "one that the application has given an ACL" has /one/closed
check "kvmirror's parents" lacks /one/made
check "the deleted key" lacks /one/was
check "diff" "$KVMIRROR" diff "$(db one)" "$Z"
check "diff, the other way" "$KVMIRROR" diff "$Z" "$(db one)"
put one /queue 2
check "a lost state file, and a value for the parent" "$KVMIRROR" sync "$(db one)" "$Z" \
	--state "$T/new.state" --conflict stop --delete all --max-delete 100%
equal "the value" 2 "$(zk "get /one/queue")"
check "delete: all" has /one/touched
zk "put /one/tree/a/b 1"
check "recursive delete" "$KVMIRROR" store delete "$Z" /tree --recursive
check "a recursive delete takes any parent" lacks /one/tree

note "the way back of a cutover"
Z=$(zk_uri a /back)
zk "put /back/a 1" "put /back/b 1" "put /back/c 1" "put /back/queue/x 1" "null /back/locks"
run back "name: back, source: '$Z', target: '$(db back)'"
cutover back
put back /locks/x 1
await 30 has /back/locks/x
del back /locks/x
del back /queue/x
await 30 lacks /back/queue/x
check "the queue" has /back/queue
check "a null leaf that the source has, too" has /back/locks
cutover back --back
stop
check "a reconcile" "$KVMIRROR" diff back -c "$T/run.yaml" --repair
equal "no new key" "/a /b /c /locks" "$(keys back)"
zk "put /back/queue/y 1"
check "a later run" "$KVMIRROR" diff back -c "$T/run.yaml" --repair
equal "a new child" "/a /b /c /locks /queue/y" "$(keys back)"

note "a null leaf with a child at the switch back, and a value too large to go back"
Z=$(zk_uri a /kept)
large=$(printf %01048000d 0)
zk "put /kept/a 1" "null /kept/locks" "null /kept/jobs" "null /kept/conf" \
	"put /kept/big/k0 $large" "put /kept/gone/k0 $large"
run kept "name: kept, source: '$Z', target: '$(db kept)', conflict: stop"
cutover kept
for key in /locks/x /jobs/x /conf/x; do put kept $key 1; done
await 30 has /kept/conf/x
before=$(zk_stat /kept/locks)
check "reconcile" "$KVMIRROR" ctl reconcile kept-back -c "$T/run.yaml"
put kept /conf 2
del kept /jobs
put kept /big/k0 small
await 30 holds /kept/big/k0 small
del kept /jobs/x
await 30 lacks /kept/jobs
equal "a value for the parent" 2 "$(zk "get /kept/conf")"
cutover kept --back
equal "the null parent is untouched" "$before" "$(zk_stat /kept/locks)"
cutover kept
del kept /gone/k0
await 30 lacks /kept/gone/k0
stop

note "the way back keeps a closed tree closed"
joe() { printf '%s\n' "$@" | zk_do a joe:pw; }
is_open() { "$KVMIRROR_RELEASE" store get "$(zk_uri a)" "$1"; }
joe_has() { [ "$(joe "get $1")" = 1 ]; }
export JOE=joe:pw
for name in shut open; do
	joe "put /$name/a 1" "put /$name/users/alice 1" "closeoff /$name/users"
done
run shut "name: shut, source: '$(zk_uri a /shut)?digest=env:JOE', target: '$(db shut)'" \
	"name: open, source: '$(zk_uri a /open)?digest=env:JOE&acls=open', target: '$(db open)'"
await 60 status_is open '.phase == "FOLLOWING"'
cutover shut --dry-run
grep -q "drops the ACL of 1 key, for example /users" "$T/check.out" ||
	fail "no warning of closed znodes: $(cat "$T/check.out")"
for name in shut open; do
	cutover $name
	for key in /public /users/bob /users/team/eve; do put $name $key 1; done
	await 30 joe_has /$name/users/team/eve
done
check "below an open znode" is_open /shut/public
check "acls=open" is_open /open/users/bob
for key in bob team/eve; do
	! is_open /shut/users/$key 2>"$T/err" || fail "/users/$key is open"
done
del shut /users/team/eve
joe_lacks() { [[ $(joe "stat $1" 2>/dev/null) != [1-9]* ]]; }
await 30 joe_lacks /shut/users/team
stop

note "znodes that disappear from the old store; a delete looks like the server's own"
zk "put /ttl/a 1" "put /ttl/b 1" "put /ttl/locks" "put /ttl/session 1"
run ttl "name: ttl, source: '$(zk_uri a /ttl)', target: '$(db ttl)', conflict: stop, drift: keep"
cutover ttl
put ttl /new 1
await 30 has /ttl/new
zk "del /ttl/locks" "del /ttl/session" "del /ttl/new" "put /ttl/b 2"
"$KVMIRROR" cutover ttl --back -c "$T/run.yaml" --quiet 0.2 --json >"$T/out" 2>"$T/err" &&
	fail "switched in spite of a write, and of a delete of kvmirror's own znode"
grep -q "2 keys differ" "$T/out" "$T/err" || fail "$(cat "$T/out" "$T/err")"
zk "put /ttl/new 1" "put /ttl/b 1"
cutover ttl --back --dry-run
grep -q "2 znodes have disappeared" "$T/check.out" || fail "no warning: $(cat "$T/check.out")"
check "a dry run restores nothing" lacks /ttl/session
cutover ttl --back
check "the container is back" has /ttl/locks
check "the TTL znode is back" holds /ttl/session 1
stop

note "a pair"
Z=$(zk_uri a /pair)
zk "put /pair/queue/x 1" "put /pair/a 1"
run there "name: there, source: '$Z', target: '$(db pair)'" \
	"name: here, source: '$(db pair)', target: '$Z'"
del pair /queue/x
await 30 lacks /pair/queue/x
zk "put /pair/z 1"
await 30 "$KVMIRROR_RELEASE" store get "$(db pair)" /z
stop
equal "the parent does not come back as a key" "/a /z" "$(keys pair)"

note "between two ZooKeepers, a copy of a null leaf goes with its original"
zk "null /from/job" "put /from/a 1"
FROM=$(zk_uri a /from) TO=$(zk_uri a /to)
check "a leaf" "$KVMIRROR" sync "$FROM" "$TO"
zk "put /from/job/x 1"
check "a directory" "$KVMIRROR" sync "$FROM" "$TO"
zk "delall /from/job"
check "nothing" "$KVMIRROR" sync "$FROM" "$TO"
check "the copy is gone" lacks /to/job

note "directories whose children are all skipped"
mkfifo "$T/client"
zk_do a <"$T/client" >/dev/null &
exec 7>"$T/client"
zk "put /old/a 1" "null /old/brokers/ids" "next /old/brokers/ids" \
	"del /old/brokers/ids/n-0000000000" >/dev/null
echo "ephemeral /old/brokers/ids/1 x" >&7
await 30 has /old/brokers/ids/1
OLD=$(zk_uri a /old)
check "ephemerals=skip" "$KVMIRROR" sync "$OLD?ephemerals=skip" "$(zk_uri a /other)"
check "in a single pass" has /other/brokers/ids
run skip "name: skip, source: '$OLD', target: '$(zk_uri a /new)', leases: skip, counters: keep"
check "in a first copy" has /new/brokers/ids
zk "null /old/workers"
await 30 has /new/workers
before=$(zk_stat /new/workers)
echo "ephemeral /old/workers/1 x" >&7
await 30 has /old/workers/1
zk "put /old/brokers/ids/p 1"
await 30 has /new/brokers/ids/p
zk "del /old/brokers/ids/p"
await 30 lacks /new/brokers/ids/p
equal "a leaf that gets a skipped child" "$before" "$(zk_stat /new/workers)"
check "diff" "$KVMIRROR" diff skip -c "$T/run.yaml"
cutover skip
equal "the counter" 3 "$(zk "next /new/brokers/ids")"
stop
echo quit >&7

note "a target whose URI hides keys gets them once"
put hide /p 1
put hide /p/x 1
put hide /empty ""
for data in leaves nonempty; do
	Z="$(zk_uri a /$data)?data=$data"
	zk "put /$data/theirs"
	[ $data = nonempty ] || zk "put /$data/theirs/x 1"
	check "$data: first copy" "$KVMIRROR" sync "$(db hide)" "$Z" --exclude '/theirs/*'
	before=$(zk "stat /$data/p" "stat /$data/empty")
	check "$data: a reconcile" timeout 60 "$KVMIRROR" sync "$(db hide)" "$Z" --conflict stop \
		--exclude '/theirs/**'
	equal "$data: written once" "$before" "$(zk "stat /$data/p" "stat /$data/empty")"
	check "$data: diff" "$KVMIRROR" diff "$(db hide)" "$Z" --exclude '/theirs/*'
done
zk "put /hid/a 1" "put /hid/b 1" "put /hid/p 1"
run hid "name: hid, source: '$(zk_uri a /hid)?data=leaves', target: '$(db hid)'"
cutover hid
put hid /p/x 1
await 30 has /hid/p/x
cutover hid --back
stop
