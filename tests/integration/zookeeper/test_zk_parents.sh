#!/usr/bin/env bash
# test_zk_parents.sh: znodes with null data. kvmirror removes its own with their last
# child and leaves the application's; those that stay are no difference. Directories
# whose children are skipped are copied. A target that hides keys comes to rest.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_zk
export XDG_STATE_HOME=$T/xdg
zk_start a

zk_lines_at_a() { printf '%s\n' "$@" | zk_do a; }
stat_at_a() { zk_lines_at_a "stat $1" 2>/dev/null; }
znode_exists() { [[ $(stat_at_a "$1") == [1-9]* ]]; }
znode_is_missing() { ! znode_exists "$1"; }
znode_is() { [ "$(zk_lines_at_a "get $1")" = "$2" ]; }
db() { echo "sqlite:$T/$1.db"; }
put_in_db() { check "put" "$KVMIRROR" store put "$(db "$1")" "$2" "$3"; }
del_in_db() { check "delete" "$KVMIRROR" store delete "$(db "$1")" "$2"; }
db_keys() { "$KVMIRROR" store list "$(db "$1")" / | grep -v '^/\.kvmirror/' | xargs; }
route_matches() {
	"$KVMIRROR_RELEASE" status "$1" -c "$T/run.yaml" --json | jq -e ".routes[0] | $2"
}
# start_routes NAME ROUTE...: starts an agent, and waits for the route NAME.
start_routes() {
	printf 'state: %s\nroutes:\n' "$T/$1.state" >"$T/run.yaml"
	printf '  - {%s}\n' "${@:2}" >>"$T/run.yaml"
	agent_start run run -c "$T/run.yaml"
	await 60 route_matches "$1" '.phase == "FOLLOWING"'
}
stop_run() { proc_stop run || fail "run ended with $?"; }
expect_cutover() { check "cutover $*" "$KVMIRROR" cutover "$@" -c "$T/run.yaml" --quiet 0.2; }

note "separate runs: only parents that kvmirror made go with their last child"
Z=$(zk_uri a /one)
zk_lines_at_a "null /one/queue" "null /one/touched" "null /one/touched"
for key in /queue/x /touched/x /made/a/x /made/b/x /closed/x /was /was/x /keep; do
	put_in_db one $key 1
done
check "first copy" "$KVMIRROR" sync "$(db one)" "$Z"
zk_do a joe:pw <<<"leave /one/closed rwcd"
before=$(stat_at_a /one/queue | cut -d' ' -f1-3)
del_in_db one /was
check "a key with a child is deleted" "$KVMIRROR" sync "$(db one)" "$Z"
for key in /queue/x /touched/x /made/a/x /made/b/x /closed/x /was/x; do del_in_db one $key; done
check "last children" "$KVMIRROR" sync "$(db one)" "$Z"
equal "the application's parent" "$before" "$(stat_at_a /one/queue | cut -d' ' -f1-3)"
check "one that the application has written" znode_exists /one/touched
check "one that the application has given an ACL" znode_exists /one/closed
check "kvmirror's parents" znode_is_missing /one/made
check "the deleted key" znode_is_missing /one/was
check "diff" "$KVMIRROR" diff "$(db one)" "$Z"
check "diff, the other way" "$KVMIRROR" diff "$Z" "$(db one)"
put_in_db one /queue 2
check "a lost state file, and a value for the parent" "$KVMIRROR" sync "$(db one)" "$Z" \
	--state "$T/new.state" --conflict stop --delete all --max-delete 100%
equal "the value" 2 "$(zk_lines_at_a "get /one/queue")"
check "delete: all" znode_exists /one/touched
zk_lines_at_a "put /one/tree/a/b 1"
check "recursive delete" "$KVMIRROR" store delete "$Z" /tree --recursive
check "a recursive delete takes any parent" znode_is_missing /one/tree

note "the way back of a cutover; the keys are sorted, because of escape"
Z=$(zk_uri a /back)
zk_lines_at_a "put /back/a 1" "put /back/b 1" "put /back/c 1" "put /back/queue/x 1" "null /back/locks"
start_routes back "name: back, source: '$Z', target: '$(db back)', escape: percent"
expect_cutover back
put_in_db back /locks/x 1
await 30 znode_exists /back/locks/x
del_in_db back /locks/x
del_in_db back /queue/x
await 30 znode_is_missing /back/queue/x
check "the queue" znode_exists /back/queue
check "a null leaf that the source has, too" znode_exists /back/locks
expect_cutover back --back --dry-run
said_like "1 key that only .* becomes live.*/queue"
expect_cutover back --back
said_like "1 key that only .* becomes live.*/queue"
stop_run
check "a reconcile" "$KVMIRROR" diff back -c "$T/run.yaml" --repair
equal "no new key" "/a /b /c /locks" "$(db_keys back)"
zk_lines_at_a "put /back/queue/y 1"
check "a later run" "$KVMIRROR" diff back -c "$T/run.yaml" --repair
equal "a new child" "/a /b /c /locks /queue/y" "$(db_keys back)"

note "a null leaf with a child at the switch back, and a value too large to go back"
Z=$(zk_uri a /kept)
large=$(printf %01048000d 0)
zk_lines_at_a "put /kept/a 1" "null /kept/locks" "null /kept/jobs" "null /kept/conf" \
	"put /kept/big/k0 $large" "put /kept/gone/k0 $large"
start_routes kept "name: kept, source: '$Z', target: '$(db kept)', conflict: stop"
expect_cutover kept
for key in /locks/x /jobs/x /conf/x; do put_in_db kept $key 1; done
await 30 znode_exists /kept/conf/x
before=$(stat_at_a /kept/locks)
check "reconcile" "$KVMIRROR" ctl reconcile kept-back -c "$T/run.yaml"
put_in_db kept /conf 2
del_in_db kept /jobs
put_in_db kept /big/k0 small
await 30 znode_is /kept/big/k0 small
del_in_db kept /jobs/x
await 30 znode_is_missing /kept/jobs
equal "a value for the parent" 2 "$(zk_lines_at_a "get /kept/conf")"
expect_cutover kept --back
equal "the null parent is untouched" "$before" "$(stat_at_a /kept/locks)"
expect_cutover kept
del_in_db kept /gone/k0
await 30 znode_is_missing /kept/gone/k0
stop_run

note "the way back keeps a closed tree closed"
joe() { printf '%s\n' "$@" | zk_do a joe:pw; }
kvmirror_reads() { "$KVMIRROR_RELEASE" store get "$(zk_uri a)" "$1"; }
joe_has() { [ "$(joe "get $1")" = 1 ]; }
export JOE=joe:pw
for name in shut open; do
	joe "put /$name/a 1" "put /$name/users/alice 1" "closeoff /$name/users"
done
start_routes shut "name: shut, source: '$(zk_uri a /shut)?digest=env:JOE', target: '$(db shut)'" \
	"name: open, source: '$(zk_uri a /open)?digest=env:JOE&acls=open', target: '$(db open)'"
await 60 route_matches open '.phase == "FOLLOWING"'
for name in shut open; do
	expect_cutover $name
	for key in /public /users/bob /users/team/eve; do put_in_db $name $key 1; done
	await 30 joe_has /$name/users/team/eve
done
check "below an open znode" kvmirror_reads /shut/public
check "acls=open" kvmirror_reads /open/users/bob
for key in bob team/eve; do
	! kvmirror_reads /shut/users/$key 2>"$T/err" || fail "/users/$key is open"
done
del_in_db shut /users/team/eve
joe_lacks() { [[ $(joe "stat $1" 2>/dev/null) != [1-9]* ]]; }
await 30 joe_lacks /shut/users/team
stop_run

note "a refill creates no znode that would inherit a partly hidden ACL"
export MIRROR=mirror:pw
Z="$(zk_uri a /masked)?digest=env:MIRROR"
joe "put /masked/dir/k"{1..20}" 1" "leave /masked cdrw"
start_routes masked "name: masked, source: '$Z', target: '$(db masked)?attributes=drop', rollback: hold"
stop_run
joe "delall /masked/dir"
agent_start run run -c "$T/run.yaml"
await 60 route_matches masked '.hold != null'
refuse "a refill with cdrw" 1 "$KVMIRROR" refill masked -c "$T/run.yaml"
said_like "cannot inherit the ACL of /masked.*cdrwa"
check "no new znode" joe_lacks /masked/dir
joe "leave /masked cdrwa"
check "a refill with cdrwa" "$KVMIRROR" refill masked -c "$T/run.yaml"
check "the application reads its key" joe_has /masked/dir/k1
stop_run
joe "leave /masked cdrw"
refuse "nor does sync" 1 "$KVMIRROR" sync "$(db masked)" "$(zk_uri a /masked/copy)?digest=env:MIRROR&inherit_acls=yes"
said "cannot inherit the ACL"

note "znodes that disappear from the old store; a delete looks like the server's own"
zk_lines_at_a "put /ttl/a 1" "put /ttl/b 1" "put /ttl/locks" "put /ttl/session 1"
start_routes ttl "name: ttl, source: '$(zk_uri a /ttl)', target: '$(db ttl)', conflict: stop, drift: keep"
expect_cutover ttl
put_in_db ttl /new 1
await 30 znode_exists /ttl/new
zk_lines_at_a "del /ttl/locks" "del /ttl/session" "del /ttl/new" "put /ttl/b 2"
"$KVMIRROR" cutover ttl --back -c "$T/run.yaml" --quiet 0.2 --json >"$T/out" 2>"$T/err" &&
	fail "switched in spite of a write, and of a delete of kvmirror's own znode"
grep -q "2 keys differ" "$T/out" "$T/err" || fail "$(cat "$T/out" "$T/err")"
zk_lines_at_a "put /ttl/new 1" "put /ttl/b 1"
expect_cutover ttl --back --dry-run
grep -q "2 znodes have disappeared" "$T/check.out" || fail "no warning: $(cat "$T/check.out")"
check "a dry run restores nothing" znode_is_missing /ttl/session
expect_cutover ttl --back
check "the container is back" znode_exists /ttl/locks
check "the TTL znode is back" znode_is /ttl/session 1
stop_run

note "a pair"
Z=$(zk_uri a /pair)
zk_lines_at_a "put /pair/queue/x 1" "put /pair/a 1"
start_routes there "name: there, source: '$Z', target: '$(db pair)'" \
	"name: here, source: '$(db pair)', target: '$Z'"
del_in_db pair /queue/x
await 30 znode_is_missing /pair/queue/x
zk_lines_at_a "put /pair/z 1"
await 30 "$KVMIRROR_RELEASE" store get "$(db pair)" /z
stop_run
equal "the parent does not come back as a key" "/a /z" "$(db_keys pair)"

note "between two ZooKeepers, a copy of a null leaf goes with its original"
zk_lines_at_a "null /from/job" "put /from/a 1"
FROM=$(zk_uri a /from) TO=$(zk_uri a /to)
check "a leaf" "$KVMIRROR" sync "$FROM" "$TO"
zk_lines_at_a "put /from/job/x 1"
check "a directory" "$KVMIRROR" sync "$FROM" "$TO"
zk_lines_at_a "delall /from/job"
check "nothing" "$KVMIRROR" sync "$FROM" "$TO"
check "the copy is gone" znode_is_missing /to/job

note "with data=leaves, a null leaf whose copy still has a child is no conflict"
zk_lines_at_a "put /busy/queue/x 1" "put /busy/a 1"
start_routes never "name: never, source: '$(zk_uri a /busy)?data=leaves', target: '$(zk_uri a /never)', delete: never,
    conflict: stop, verify: {every: 1h, repair: yes}"
ask_never() { check "$*" "$KVMIRROR" "$@" never -c "$T/run.yaml"; }
zk_lines_at_a "del /busy/queue/x"
ask_never wait
before=$(stat_at_a /never/queue)
ask_never ctl verify --wait
ask_never diff --owned
ask_never ctl reconcile
ask_never wait
equal "it is written once" "$before" "$(stat_at_a /never/queue)"
zk_lines_at_a "put /busy/queue/y 1"
await 30 znode_exists /never/queue/y
zk_lines_at_a "del /busy/queue/y"
ask_never wait
check "no conflicts" route_matches never '.conflicts == 0'
stop_run
zk_lines_at_a "del /never/queue/x" "del /never/queue/y"
refuse "without children, empty data is not null" 1 "$KVMIRROR" diff never -c "$T/run.yaml" --owned
said "changed /queue"

note "directories whose children are all skipped"
mkfifo "$T/client"
zk_do a <"$T/client" >/dev/null &
exec 7>"$T/client"
zk_lines_at_a "put /old/a 1" "null /old/brokers/ids" "next /old/brokers/ids" \
	"del /old/brokers/ids/n-0000000000" >/dev/null
echo "ephemeral /old/brokers/ids/1 x" >&7
await 30 znode_exists /old/brokers/ids/1
OLD=$(zk_uri a /old)
check "ephemerals=skip" "$KVMIRROR" sync "$OLD?ephemerals=skip" "$(zk_uri a /other)"
check "in a single pass" znode_exists /other/brokers/ids
start_routes skip "name: skip, source: '$OLD', target: '$(zk_uri a /new)', leases: skip, counters: keep"
check "in a first copy" znode_exists /new/brokers/ids
zk_lines_at_a "null /old/workers"
await 30 znode_exists /new/workers
before=$(stat_at_a /new/workers)
echo "ephemeral /old/workers/1 x" >&7
await 30 znode_exists /old/workers/1
zk_lines_at_a "put /old/brokers/ids/p 1"
await 30 znode_exists /new/brokers/ids/p
zk_lines_at_a "del /old/brokers/ids/p"
await 30 znode_is_missing /new/brokers/ids/p
equal "a leaf that gets a skipped child" "$before" "$(stat_at_a /new/workers)"
check "diff" "$KVMIRROR" diff skip -c "$T/run.yaml"
expect_cutover skip
equal "the counter" 3 "$(zk_lines_at_a "next /new/brokers/ids")"
stop_run
echo quit >&7

note "a target whose URI hides keys gets them once"
put_in_db hide /p 1
put_in_db hide /p/x 1
put_in_db hide /empty ""
for data in leaves nonempty; do
	Z="$(zk_uri a /$data)?data=$data"
	zk_lines_at_a "put /$data/theirs"
	[ $data = nonempty ] || zk_lines_at_a "put /$data/theirs/x 1"
	check "$data: first copy" "$KVMIRROR" sync "$(db hide)" "$Z" --exclude '/theirs/*'
	before=$(zk_lines_at_a "stat /$data/p" "stat /$data/empty")
	check "$data: a reconcile" timeout 60 "$KVMIRROR" sync "$(db hide)" "$Z" --conflict stop \
		--exclude '/theirs/**'
	equal "$data: written once" "$before" "$(zk_lines_at_a "stat /$data/p" "stat /$data/empty")"
	check "$data: diff" "$KVMIRROR" diff "$(db hide)" "$Z" --exclude '/theirs/*'
done
zk_lines_at_a "put /hid/a 1" "put /hid/b 1" "put /hid/p 1"
start_routes hid "name: hid, source: '$(zk_uri a /hid)?data=leaves', target: '$(db hid)'"
expect_cutover hid
put_in_db hid /p/x 1
await 30 znode_exists /hid/p/x
expect_cutover hid --back
stop_run
