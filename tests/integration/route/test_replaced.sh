#!/usr/bin/env bash
# test_replaced.sh: a value that is not superseded is saved before it is
# overwritten or deleted, and the printed command brings it back.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need sqlite3 jq curl
. "$(dirname "$0")/../../lib/shell/stores.bash"
export XDG_STATE_HOME=$T/xdg
mkdir "$T/bin" "$T/elsewhere"
ln -s "$KVMIRROR" "$T/bin/kvmirror"
PATH=$T/bin:$PATH
cd "$T" || exit

store_start e etcd
store_start z zk
store_start f sqlite

target_put() { store_put "$R_TARGET" "$R_TARGET_PREFIX$1" "$2"; }
saved_paths() { compgen -G "$STATE-saved-*.sqlite" | sort; }
n_files() { saved_paths | wc -l; }
files_are() { [ "$(n_files)" = "$1" ]; }
saved_in_file() { sqlite3 -cmd '.timeout 10000' "$1" "SELECT key || ' ' || value FROM kv ORDER BY key"; }
state_field() { "$KVMIRROR_RELEASE" status --state "$STATE" --json | jq -r ".routes[0].$1"; }
field_is() { [ "$(state_field "$1")" = "$2" ]; }
# paste_command COMMAND: as a user would, in another directory.
paste_command() { (cd "$T/elsewhere" && run_printed "paste" "$1") || exit; }
# printed_for STORE [OPTION...]: the commands in the status that overwrite it.
printed_for() { kvmirror status -v --state "$STATE" "${@:2}" | sed -n "s/^  .* (overwrites the $1): //p"; }
last_line() { tail -n 1 "$T/check.out"; }

for target in e z f; do
	note "the wrong store is overwritten: $target"
	store_fill e "/wrong-$target" 1 30 test
	store_fill "$target" /production 1 31 real
	store_put e "/wrong-$target/k7" real-7
	route e "/wrong-$target" "$target" /production
	[ "$target" != f ] || TARGET='sqlite:f.db?prefix=/production'
	before=$(target_dump)
	check "dry run" sync_route --delete all --dry-run
	grep -q '30 values of the target would be saved' "$T/check.out" ||
		fail "no count in the plan: $(cat "$T/check.out")"
	check "sync" sync_route --delete all --quiet
	grep -q '30 values of the target were saved and then overwritten or deleted. To undo (overwrites the target):' "$T/check.out" ||
		fail "no count: $(cat "$T/check.out")"
	command=$(last_line)
	check "it has overwritten the target" same
	equal "one file, for its owner alone" 600 "$(stat -c %a $(saved_paths))"
	equal "the list" 30 "$(kvmirror status --state "$STATE" --list replaced | grep -cF "$(saved_paths)")"
	equal "status has the same command" "$command" "  $(printed_for target)"
	paste_command "$command"
	equal "what the command brings back" "$before" "$(target_dump)"
done

note "nothing is saved of superseded values"
store_fill e /plain 1 100 one
route e /plain z /plain
check "first copy" sync_route
store_fill e /plain 1 50 two
equal "the plan" 0 "$(sync_route --dry-run --json | tail -n 1 | jq .would_save)"
check "second run" sync_route --json
equal "its result" null "$(grep '^{"index' "$T/check.out" | jq .replaced)"
follow
store_fill e /plain 1 60 three
source_del /k99
await 30 same
follow_stop
follow --delete never
source_del /k1
source_put /k2 passed
await 30 target_is /k2 passed
source_put /k1 three-1 # as before its delete
source_put /k2 again
await 30 same
equal "files" 0 "$(n_files)"

note "conflicts of the stream share a file, which keeps each value of a key"
for round in 2 3 1; do
	target_put /k3 "theirs-$round"
	source_put /k3 "ours-$round"
	await 30 target_is /k3 "ours-$round"
done
equal "files" 1 "$(n_files)"
equal "the values" $'/.kvmirror/earlier/k3~HASH theirs-2\n/.kvmirror/earlier/k3~HASH theirs-3\n/k3 theirs-1' \
	"$(saved_in_file "$(saved_paths)" | sed 's/~[0-9a-f]*/~HASH/' | LC_ALL=C sort)"
await 10 field_is replaced.values 3
check "the log names the file" grep -q "replaced values are saved.*$(saved_paths)" "$T/$AGENT.log"

note "a comparison has a file of its own"
target_put /k4 drifted
check "reconcile" kvmirror ctl reconcile sync --state "$STATE"
await 30 same
equal "the newer file" '/k4 drifted' "$(saved_in_file "$(saved_paths | tail -n 1)")"
follow_stop
check "restore the first file" kvmirror sync "sqlite:$(saved_paths | head -n 1)" "$(store_uri f /first)"
equal "only the newest value comes back" '/k3 theirs-1' "$(store_dump f /first)"

note "files expire, but not that of a rejoin"
rejoin=$STATE-saved-sync-1798273617.sqlite
cp "$(saved_paths | head -n 1)" "$T/copy" && cp "$T/copy" "$rejoin"
touch -d '31 days ago' "$rejoin" "$(compgen -G "$STATE-saved-*-replaced.sqlite" | sort | head -n 1)"
check "a longer time" sync_route --keep-replaced 32d
equal "files" 3 "$(n_files)"
check "the default" sync_route
equal "files" 2 "$(n_files)"
check "the rejoin's file" test -e "$rejoin"
refuse "a time without a unit" 2 sync_route --keep-replaced 30

note "off, which Helm renders as false"
for off in off false; do
	store_fill z "/$off" 1 3 theirs
	route e /plain z "/$off"
	check "sync" sync_route --keep-replaced "$off"
	check "both sides" same
	equal "files" 0 "$(n_files)"
done
refuse "true is not a time" 2 sync_route --keep-replaced true

note "the value of the prefix itself"
store_put e /own ours
store_put z /own theirs
route e /own z /own
check "sync" sync_route
equal "the value" '/.kvmirror/prefix-value theirs' "$(saved_in_file "$(saved_paths)")"

note "the source is restored from an old backup"
store_start s sqlite
store_fill s /app 1 20 old
check "backup" sqlite3 s.db '.backup backup.db'
store_fill s /app 1 30 new
route s /app e /mirror
check "first copy" sync_route
newer=$(target_dump)
rm -f s.db*
cp backup.db s.db
follow --rollback follow --max-delete 100%
await 30 same
socket_metric() {
	curl -sS --unix-socket "$(cat "$STATE-admin")" http://localhost/metrics |
		awk -v n="$1{" 'index($0, n) == 1 { print $2 }'
}
await 10 field_is replaced.values 30
equal "the count" 30 "$(socket_metric kvmirror_route_saved_values_total)"
[ "$(socket_metric kvmirror_route_rollback_timestamp_seconds | cut -d. -f1)" -gt 0 ] || fail "no time for the alert"
equal "health" degraded "$(state_field health.level)"
target_put /k1 theirs
source_put /k1 ours
await 10 field_is replaced.values 31
commands=$(printed_for source)
equal "a later conflict does not hide the rollback's file" 2 "$(wc -l <<<"$commands")"
for round in 1 2; do
	paste_command "$(head -n 1 <<<"$commands")"
	await 30 same
	equal "the newer values are in both stores" "$newer" "$(target_dump)"
done
equal "that has saved nothing more" 31 "$(state_field replaced.values)"
follow_stop
check "the last words" grep -qxF "  $(head -n 1 <<<"$commands")" "$T/$AGENT.log"

note "the source gets its own names back"
for stores in "e z /a%b /a%25b" "z e /a%25b /a%b"; do
	read -r from to name mapped <<<"$stores"
	route "$from" "/names-$from" "$to" "/names-$from"
	source_put "$name" ours
	target_put "$mapped" theirs
	follow --escape percent
	follow_stop
	paste_command "$(printed_for source)"
	equal "the source" "$name theirs" "$(store_dump "$from" "/names-$from")"
done

note "a source that cannot be written"
echo '{"k": "ours"}' >document.json
route f /unused e /document
SOURCE=file:$T/document.json
target_put /k theirs
follow
paste_command "$(kvmirror status -v --state "$STATE" | grep -o 'kvmirror \(ctl pause\|sync\) .*')"
equal "the route and its target" "PAUSED theirs" "$(state_field phase) $(target_get /k)"
follow_stop

note "with ha, each agent shows its own files"
route f /team e /team
source_put /k ours
target_put /k theirs
for agent in one two; do
	printf 'state: %s\nha: {ttl: 15s}\nroutes: [{name: r, source: "%s", target: "%s"}]\n' \
		"$T/$agent.db" "$SOURCE" "$TARGET" >$agent.yaml
	agent_start $agent run -c $agent.yaml
	STATE=$T/$agent.db
	await 30 field_is replaced.values 1
done
stop_cleanly one
check "status" kvmirror status -c one.yaml
said "no agent is running on this host"
await 30 field_is phase FOLLOWING
equal "the new leader" "" "$(kvmirror status -v -c two.yaml | grep 'is saved\|are saved\|kvmirror sync')"
target_put /k again
source_put /k changed
await 30 target_is /k changed
agent_start one run -c one.yaml
for agent in one two; do
	STATE=$T/$agent.db
	await 30 field_is replaced.values 2
	check "status" kvmirror status -v -c $agent.yaml
	said "  1 old value is saved"
	said "(overwrites the source): kvmirror sync sqlite:$(saved_paths) "
done
stop_cleanly one
stop_cleanly two

note "held deletes: a key that returns, and a release"
store_start w sqlite
store_fill w /app 1 60 only
route w /app e /last-copy
check "first copy" sync_route
only=$(target_dump)
rm -f w.db*
store_start w sqlite
check "fill the new file" kvmirror store put "$SOURCE" /new x
agent_start "$AGENT" sync "$SOURCE" "$TARGET" --state "$STATE" --follow --rollback follow
await 30 field_is held_keys 60
await 30 is_held
source_put /k1 default
await 30 target_is /k1 default
equal "the returning key's value" '/k1 only-1' "$(saved_in_file "$(saved_paths)")"
await 30 field_is held_keys 59
check "release" kvmirror ctl release sync --state "$STATE" --hold "$(state_field hold)"
await 30 same
equal "files" 2 "$(n_files)"
equal "all values" "$only" "$(for file in $(saved_paths); do saved_in_file "$file"; done | LC_ALL=C sort)"
follow_stop

note "without room, only those keys wait"
store_fill e /full 1 3 ours
store_put z /full/k1 theirs
route e /full z /full
huge=$STATE-saved-sync-20260101T000000.000Z-replaced.sqlite
truncate -s $(($(stat -f -c '%a * %S' "$T") * 2)) "$huge"
refuse "sync" 1 sync_route
equal "the target" $'/k1 theirs\n/k2 ours-2\n/k3 ours-3' "$(target_dump)"
check "list" kvmirror status --state "$STATE" --list quarantine
grep -q '^/k1.*keep_replaced' "$T/check.out" || fail "the reason: $(cat "$T/check.out")"
follow
is_not_fine() { state_field health.reason | grep -q keep_replaced; }
await 30 is_not_fine
rm "$huge"
await 60 same
equal "the value" '/k1 theirs' "$(saved_in_file "$(saved_paths)")"
follow_stop

note "the daily files of 1.1 are listed, and expire"
store_fill z /nightly 1 5 only
route z /nightly e /nightly
check "first copy" sync_route
daily=$STATE-saved-sync-20260101-replaced.sqlite
check "a daily file" kvmirror store put "sqlite:$daily" /k9 gone
equal "the list" 1 "$(kvmirror status --state "$STATE" --list replaced | grep -cF "$daily")"
touch -d '31 days ago' "$daily"
source_del /k1
equal "the plan" 0 "$(sync_route --dry-run --json | tail -n 1 | jq .would_save)"
check "sync" sync_route
said "kvmirror undelete"
equal "files" 0 "$(n_files)"
truncate -s $(($(stat -f -c '%a * %S' "$T") * 2)) "$daily"
target_put /k3 theirs
check "a conflict" sync_route
check "a daily file makes room" test ! -e "$daily"

note "a key is saved twice in one file"
store_fill e /unnoticed 1 2 ours
route e /unnoticed f /unnoticed
follow
for value in real default; do
	for key in 1 2; do
		target_put /k$key $value-$key
		source_put /k$key after-$value
		await 30 target_is /k$key after-$value
	done
done
await 10 field_is replaced.values 4
check "status" kvmirror status -v --state "$STATE"
said "brings back only their newest value"
paste_command "$(sed -n 's/^  to see the earlier values.*): //p' "$T/check.out")"
said real-1
kvmirror store list "sqlite:$(saved_paths)" /.kvmirror/earlier >"$T/elsewhere/names"
paste_command "$(sed -n "/^while read/,/^done/{s#FILE#$(saved_paths)#; s#STORE#'$SOURCE'#; p}" \
	"$FIXTURES/../../deploy/docs/reference/replaced-values.md")"
await 30 same
equal "what the manual's loop brings back" $'/k1 real-1\n/k2 real-2' "$(target_dump)"
follow_stop

note "after --forget, the route's own copies are saved too"
store_fill f /forgot 1 3 copied
route f /forgot z /forgot
printf 'state: %s\nroutes: [{name: r, source: "%s", target: "%s"}]\n' "$STATE" "$SOURCE" "$TARGET" >forgot.yaml
agent_start forgot run -c forgot.yaml
await 30 same
check "cutover" kvmirror cutover r -c forgot.yaml --quiet 100ms
source_put /k1 stray
check "forget" kvmirror cutover r -c forgot.yaml --forget
await 30 same
equal "the value" '/k1 copied-1' "$(saved_in_file "$(saved_paths)")"

note "after a cutover, values go to the new store"
check "cutover" kvmirror cutover r -c forgot.yaml --quiet 100ms
source_put /k2 stray
target_put /k2 new
await 30 same
paste_command "$(printed_for source r-back)"
await 30 same
equal "the reverse route's value" stray "$(target_get /k2)"
equal "nothing is advised for the old store" "$(printed_for source r-back)" "$(printed_for source r)"
stop_cleanly forgot

note "a folder's changes supersede, also after a restart"
mkdir folder
for name in a b c d; do echo -n one >"folder/$name"; done
SOURCE=dir:$T/folder TARGET=$(store_uri e /folder) STATE=$T/state-folder
check "first copy" sync_route
echo -n two >folder/a
rm folder/b
check "second run" sync_route
equal "the target" $'/a two\n/c one\n/d one' "$(store_dump e /folder)"
equal "files" 0 "$(n_files)"
paste_command "$(last_line)"
equal "the missing file comes back" one "$(cat folder/b)"

note "a restore has no state file"
check "history" kvmirror store put 'sqlite:history.db?history=1d' /k past
store_put e /restored/k present
restore_r2() { kvmirror sync 'sqlite:history.db?at=r2' "$(store_uri e /restored)"; }
check "restore" restore_r2
grep -qF "$XDG_STATE_HOME/kvmirror/" "$T/check.out" || fail "its file: $(cat "$T/check.out")"
paste_command "$(last_line)"
equal "undone" present "$(store_get e /restored/k)"

note "without a directory, only the keys that need no save are written"
check "a second key" kvmirror store put 'sqlite:history.db?history=1d' /new past
store_put e /restored/extra present
homeless() {
	XDG_STATE_HOME=/dev/null/none kvmirror "$1" "sqlite:history.db$2" "$(store_uri e /restored)" "${@:3}"
}
for command in 'sync ?at=r3 --dry-run' 'sync ?at=r3 --delete all' 'sync ?prefix=/ --stateless' 'diff ?prefix=/ --repair'; do
	read -ra words <<<"$command"
	refuse "$command" 1 homeless "${words[@]}"
	said 'set XDG_STATE_HOME to a writable directory'
	said 'add --keep-replaced off'
done
equal "the target" $'/extra present\n/k present\n/new past' "$(store_dump e /restored)"
check "nothing to save" homeless sync '?at=r3' --include /new
check "as advised" homeless sync '?at=r3' --delete all --keep-replaced off
equal "the target" $'/k past\n/new past' "$(store_dump e /restored)"

note "a backup is not restored below its own place"
store_put z /nested top
store_put z /nested/k backed-up
nested=$(store_uri z /nested)
check "backup" kvmirror sync "$nested" "sqlite:$T/nested.db?prefix=/nested" --prefix-value copy
store_del z /nested/k
refuse "without the prefix" 2 kvmirror sync "sqlite:$T/nested.db" "$nested"
paste_command "kvmirror sync $(sed -n 's/^kvmirror.*URI with \(.*\)\. To nest.*/\1/p' "$T/check.out") '$nested'"
equal "the restored keys" '/k backed-up' "$(store_dump z /nested)"
check "on purpose" kvmirror sync 'sqlite:nested.db?prefix=/' "$nested"
equal "the nested key" backed-up "$(store_get z /nested/nested/k)"

note "a kill between the save and the write"
store_fill e /killed 1 5 ours
store_fill z /killed 1 5 theirs
route e /killed z /killed
before=$(target_dump)
KVMIRROR_POINTS=apply.rescued=kill refuse "sync" 137 sync_route
equal "the target is unchanged" "$before" "$(target_dump)"
equal "the values are on the disk" "$before" "$(saved_in_file "$(saved_paths)")"

echo PASS
