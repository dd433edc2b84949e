#!/usr/bin/env bash
# test_disaster_recovery.sh: types deploy/docs/reference/disaster-recovery.md on two etcd
# servers, with the steps of the guide that it links to. Between the blocks, the test causes
# the disaster that the page describes, and checks with etcdctl what both stores hold.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/typed.bash"
. "$(dirname "$0")/../../lib/shell/freeze.bash"
need_etcd
PAGE=deploy/docs/reference/disaster-recovery.md
GUIDE=deploy/docs/between-datacenters.md
UNDO=deploy/docs/getting-keys-back.md
cd "$T" || exit 1

etcd_start src
etcd_start dst
HERE=$(client_port src)
THERE=$(client_port dst)
SRC=$(etcd_uri src /app)
DST=$(etcd_uri dst /app)
# Which store a message names matters here, so the ports are compared.
PLAIN="s/127.0.0.1:($HERE|2379)\b/SOURCE/g; s/127.0.0.1:($THERE|22379)\b/TARGET/g
	s/( in |sqlite:)\/\S*\//\1/; s/-[0-9]+\.sqlite/-SECONDS.sqlite/; s/\.[0-9]{3}Z/Z/
	s/-[0-9T]{15}Z-replaced/-TIME-replaced/; s/--hold [0-9]+/--hold ID/"

put_app() { check "put $*" ectl "$1" put "/app$2" "$3"; }
keys() { ectl "$1" get --prefix /app/ | paste -d = - - | cut -c 6- | paste -s -d ' '; }
revision_of() { ectl "$1" get /app/ -w json | jq .header.revision; }
keys_are() { [ "$(keys "$1")" = "$2" ]; }
both_have() { await 30 keys_are src "$1" && await 30 keys_are dst "$1"; }
reports() { phases_of -c kvmirror.yaml | grep "^$1" >/dev/null; }
wipe() {
	etcd_stop "$1"
	rm -rf "data-$1"
	etcd_restart "$1"
}
start_mirroring() {
	serve run -c kvmirror.yaml
	check "wait" "$KVMIRROR" wait app -c kvmirror.yaml
}
# Several sections send the reader back to this block.
rejoin_again() { FREE=. play "$GUIDE" "Rejoin the old store" 1 console; }
fail_back() { FREE=. play "$GUIDE" "Move the applications back" 1 console; }
rejoin_file() { sed -n 's/.*Look at the values first: kvmirror store tree sqlite://p' said; }
# paste_refill ROUTE FILE: runs the lines of that way out, as `status` prints them.
paste_refill() {
	"$KVMIRROR" status "$1" -c "$2" | sed -n '/refill it/,/^  If /p' | grep '^      ' >refill.sh
	check "status shows a refill" test -s refill.sh
	PATH=$(dirname "$KVMIRROR"):$PATH check "the refill" bash -e refill.sh
}
# dies_after_writing STORE ROUTE KEY VALUE: the write is never mirrored.
dies_after_writing() {
	await 30 reports "$2: FOLLOWING"
	check "pause" "$KVMIRROR" ctl pause "$2" -c kvmirror.yaml
	put_app "$1" "$3" "$4"
	etcd_stop "$1"
	check "resume" "$KVMIRROR" ctl resume "$2" -c kvmirror.yaml
	await 30 reports "$2: BACKOFF"
}

put_app src /color blue
put_app src /db host=db0
put_app src /guest yes
etcd_stop src
cp -a data-src older
etcd_restart src
save_block kvmirror.yaml "$PAGE" Prepare 1 yaml
start_mirroring
put_app src /db host=db1
put_app src /size 3
check "delete" ectl src del /app/guest
both_have "color=blue db=host=db1 size=3"

note "the source is restored, and refilled"
etcd_stop src
rm -r data-src
mv older data-src
etcd_restart src
play "$PAGE" "The source was wiped" 1 console
equal "the choices" "failover refill ctl" "$(awk '$1 == "kvmirror" { print $2 }' said | uniq | xargs)"
revision=$(revision_of dst)
play "$PAGE" "Refill the source" 1 console
play "$PAGE" "Refill the source" 2 console
await 30 reports "app: FOLLOWING"
both_have "color=blue db=host=db1 size=3"
equal "the target's revision after a refill with equal values" "$revision" "$(revision_of dst)"

note "the source dies, rejoins, and becomes primary again"
dies_after_writing src app /order/17 paid
play "$GUIDE" "5. Fail over" 1 console
put_app dst /db host=db2
etcd_restart src
play "$GUIDE" "Rejoin the old store" 1 console
saved=sqlite:$(rejoin_file)
rejoin_again
both_have "color=blue db=host=db2 size=3"
equal "the saved values" "/db host=db1 /order/17 paid" "$("$KVMIRROR" store tree "$saved" | xargs)"
check "the lost write" "$KVMIRROR" sync "$saved" "$DST" --include /order/17 --stateless --conflict target-wins
fail_back
put_app src /size 4
both_have "color=blue db=host=db2 order/17=paid size=4"
equal "a plain copy after the failback" "(exit 2)" \
	"$(run '"$KVMIRROR" sync "$DST" "$SRC"' | tail -n 1)"

# The target still has the mark of the first failover, which the source's
# outranks. The second failover must not mistake it for its own.
note "the source dies together with the agent and its state file"
proc_kill follower
etcd_stop src
rm app.db*
play "$PAGE" "The agent is lost" 1 console
serve run -c kvmirror.yaml
put_app dst /db host=db3
await 30 reports "app: CUT"
etcd_restart src
rejoin_again
both_have "color=blue db=host=db3 order/17=paid size=4"

note "the new store dies"
dies_after_writing dst app-back /late x
play "$PAGE" "The new store is dead" 1 console
etcd_restart dst
rejoin_again
equal "the last write" x "$("$KVMIRROR" store get "sqlite:$(rejoin_file)" /late)"
both_have "color=blue db=host=db3 order/17=paid size=4"

note "the state file is lost, and the source is rebuilt with an application's default"
proc_kill follower
rm app.db*
wipe src
put_app src /db host=default
refuse "the check" 1 "$KVMIRROR" diff app -c kvmirror.yaml
refuse "without --force" 1 "$KVMIRROR" failover app -c kvmirror.yaml
said "use --force before you start an agent"
check "the failover" "$KVMIRROR" failover app -c kvmirror.yaml --force
serve run -c kvmirror.yaml
await 30 reports "app: CUT"
rejoin_again
write_until_freeze 4 ectl dst put /app/size
fail_back
both_have "color=blue db=host=db3 order/17=paid size=4"

note "a rehearsal"
await 30 reports "app: FOLLOWING"
FREE=. play "$GUIDE" "4. Rehearse" 1 console
put_app dst /db host=test
play "$GUIDE" "4. Rehearse" 2 console
both_have "color=blue db=host=db3 order/17=paid size=4"
for store in src dst; do
	equal "marks at $store" "" "$(ectl "$store" get --prefix /.kvmirror/primary/)"
done

note "the source is wiped, and the target takes over"
await 30 reports "app: FOLLOWING"
wipe src
await 30 reports "app: HELD"
FREE=. play "$GUIDE" "5. Fail over" 1 console
check "the failover warns of the wipe" grep -F "the old store was wiped or rolled back" "$T/said"
rejoin_again
both_have "color=blue db=host=db3 order/17=paid size=4"
await 30 reports "app-back: FOLLOWING"

note "an old store that never returns"
etcd_stop src
check "failover" "$KVMIRROR" failover app -c kvmirror.yaml
check "finish" "$KVMIRROR" cutover app -c kvmirror.yaml --finish
ectl dst get --prefix /.kvmirror/ | grep '"way_back":"finished"' >/dev/null ||
	fail "the mark does not say that the old store was given up"

note "somebody deletes the wrong prefix"
proc_kill follower
etcd_restart src
forget_everything() {
	rm app.db*
	check "clear the source" ectl src del --prefix /
	check "clear the target" ectl dst del --prefix /
	save_block kvmirror.yaml "$PAGE" Prepare 1 yaml
}
forget_everything
shop() { check "$*" ectl src "$@"; }
file_has() { "$KVMIRROR" store exists sqlite:backup.db "$1"; }
items_at_target() { [ "$(ectl dst get --prefix /app/item/ | wc -l)" = $((2 * $1)) ]; }
# The keys after the restore: the old items, and what was written since.
shop_is_restored() {
	diff <({ seq 20 | sed 's|.*|item/&=&|' && printf '%s\n' db=host=db2 order/17=paid; } | sort) \
		<(ectl "$1" get --prefix /app/ | paste -d = - - | cut -c 6- | sort)
}
shop txn < <(echo && seq 20 | sed 's|.*|put /app/item/& &|' && printf '\n\n')
shop put /app/db host=db1
save_block backup.yaml "$UNDO" "Keep a history" 1 yaml
cat backup.yaml >>kvmirror.yaml
start_mirroring
check "wait" "$KVMIRROR" wait backup -c kvmirror.yaml
await 30 items_at_target 20
shop del --prefix /app/item/
await 30 items_at_target 0
await 30 grep 'more than half.*backup' run.log
shop put /app/db host=db2
shop put /app/order/17 paid
play "$UNDO" "From a history" 1 console
play "$UNDO" "From a history" 2 console
await 30 items_at_target 20
check "the source" shop_is_restored src
check "the target" shop_is_restored dst

note "the source is wiped, and the backup route is held"
await 30 file_has /item/9
wipe src
backup_is() { reports "backup: $1"; }
await 30 backup_is HELD
paste_refill backup kvmirror.yaml
await 30 backup_is FOLLOWING
check "the refilled source" shop_is_restored src

note "a runbook that pauses, copies and resumes, while an application keeps up its heartbeat"
proc_kill follower
forget_everything
put_app src /db host=db1
put_app src /heartbeat 1
start_mirroring
wipe src
await 30 reports "app: HELD"
put_app src /db default
check "pause" "$KVMIRROR" ctl pause app -c kvmirror.yaml
check "copy" "$KVMIRROR" sync "$DST" "$SRC" --delete never --stateless
put_app src /heartbeat 2
check "resume" "$KVMIRROR" ctl resume app -c kvmirror.yaml
await 30 conf_shows kvmirror '.doubt | .overwrites == 1 and .deletes == 0'
check "release" "$KVMIRROR" ctl release app -c kvmirror.yaml --hold "$(conf_shows kvmirror .hold | tr -d \")"
put_app src /heartbeat 3
both_have "db=host=db1 heartbeat=3"

note "the refill that status shows, with a filter, a lock and another client's keys"
proc_kill follower
rm app.db*
echo '    exclude: ["/local/**"]' >>kvmirror.yaml
check "a lock" ectl src put /app/lock me --lease "$(ectl src lease grant 60 | cut -d ' ' -f 2)"
start_mirroring
put_app dst /local/x 1
put_app dst /theirs 1
for round in 1 2; do
	wipe src
	put_app src /db default
	put_app src /heartbeat "after-$round"
	await 30 reports "app: HELD"
	paste_refill app kvmirror.yaml
	equal "the source" "db=host=db1 heartbeat=3" "$(keys src)"
	await 30 reports "app: FOLLOWING"
	check "a dead lock raises no alarm" conf_shows kvmirror '.health.level == "fine"'
done

note "under rollback: follow, the refill also brings back what the route has replaced"
check "a token" ectl src put /app/token me --lease "$(ectl src lease grant 600 | cut -d ' ' -f 2)"
check "wait" "$KVMIRROR" wait app -c kvmirror.yaml
proc_kill follower
sed -i 's/rollback: strict/rollback: follow/' kvmirror.yaml
wipe src
put_app src /db default
serve run -c kvmirror.yaml
await 30 conf_shows kvmirror '.held_keys == 2 and .advice.reason == "deletes_held"'
await 30 keys_are dst "db=default heartbeat=3 local/x=1 theirs=1 token=me"
await 30 eval "'$KVMIRROR' status -c kvmirror.yaml | grep '# Bring back'"
check "the failover admits it" conf_shows kvmirror '.advice.ways[0].overwrites == "target"'
paste_refill app kvmirror.yaml
equal "the source" "db=host=db1 heartbeat=3 token=me" "$(keys src)"
put_app src /db host=db2
PATH=$(dirname "$KVMIRROR"):$PATH run_printed "a second paste" "$(grep -e -replaced.sqlite refill.sh)"
equal "the source" "db=host=db2 heartbeat=3 token=me" "$(keys src)"

echo PASS
