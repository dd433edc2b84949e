#!/usr/bin/env bash
# test_undelete.sh: a deleted tree comes back with the command that `status`
# prints. simulation/stories-deleted shows which values reach the log.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need sqlite3 jq
. "$(dirname "$0")/../../lib/shell/stores.bash"
export XDG_STATE_HOME=$T/xdg
mkdir "$T/bin"
ln -s "$KVMIRROR" "$T/bin/kvmirror"
PATH=$T/bin:$PATH
cd "$T" || exit

consul_plan c
consul_launch c
store_start e etcd
store_start z zk
consul_ready c

in_store() { "$KVMIRROR_RELEASE" store "$@" || fail "store $*"; }
tree_in() { "$KVMIRROR_RELEASE" store tree "$1" | LC_ALL=C sort; }
await_route() { check "wait" "$KVMIRROR_RELEASE" wait "${1:-app}" -c "$CONF"; }
undelete_item() { kvmirror undelete app /item --since 1h -c "$CONF" "$@"; }
first_command() { sed -n 's/.*\(kvmirror undelete .*\)/\1/p' "$T/check.out" | head -n 1; }

# fill_items URI: two keys in /item, and so many others that no delete is held.
fill_items() {
	jq -n '{"item/a": "real-a", "item/b": "real-b", "items": "other"} +
		([range(8) | {"keep/\(.)": "kept"}] | add)' >keys.json
	check "fill" "$KVMIRROR_RELEASE" sync file:keys.json "$1" --stateless
}

# start_app NAME SOURCE TARGET [MORE LINES]: the agent NAME, with the route app.
start_app() {
	CONF=$1.yaml
	printf 'state: %s\nroutes:\n- {name: app, source: "%s", target: "%s"}\n%s\n' \
		"$T/$1.db" "$2" "$3" "${4:-}" >"$CONF"
	agent_start "$1" run -c "$CONF"
	await_route
}

for from in "$(store_uri e /e)" "$(store_uri z /z)" "$(consul_uri c /c)"; do
	name=${from%%:*}
	note "a tree is deleted at $name, and a key is created again at once"
	fill_items "$from"
	start_app "$name" "$from" "$(store_uri e "/copy-$name")"
	kill -STOP "$(proc_pid "$name")"
	in_store delete "$from" /item --recursive
	in_store put "$from" /item/a default
	in_store delete "$from" /items
	kill -CONT "$(proc_pid "$name")"
	await_route
	proc_kill "$name"
	equal "the log's mode" 600 "$(stat -c %a "$name".db-deleted.sqlite* | sort -u)"

	check "status" kvmirror status --key /item -c "$CONF"
	said "app: 2 keys below /item were deleted at"
	command=$(first_command)
	before=$(tree_in "$from")
	run_printed "dry run" "$command --dry-run"
	said "Would bring back 1 key"
	equal "the dry run has written nothing" "$before" "$(tree_in "$from")"
	for created in 1 0; do
		run_printed "undelete" "$command --json"
		equal "the result" "[$created,\"/item/a\",true]" \
			"$(grep '^{"route' "$T/check.out" | jq -c '[.created, .differing[].key, .complete]')"
	done
	equal "the tree" $'/item/a\tdefault\n/item/b\treal-b' "$(tree_in "$from" | grep ^/item)"
	run_printed "overwrite" "$command --overwrite"
	equal "the real value" real-a "$(in_store get "$from" /item/a)"
	equal "what it has replaced" $'/item/a\tdefault' \
		"$(tree_in "sqlite:$(compgen -G "$name.db-saved-*")")"
done

note "after a cutover, deletes at both stores come back to the primary"
old=$(store_uri z /old) new=$(store_uri e /new)
fill_items "$old"
start_app moved "$old" "$new" "- {name: backup, source: \"$old\", target: \"sqlite:$T/backup.db\"}"
await_route backup
in_store delete "$old" /item/a
check "cutover" kvmirror cutover app -c "$CONF" --quiet 100ms
in_store delete "$new" /item/b
await_route app-back
check "status" kvmirror status --key /item -c "$CONF"
equal "the deletes of both directions" 2 "$(awk '/^app.* below/ { n += $2 } END { print n }' "$T/check.out")"
not_said "undelete app-back"
refuse "for a route that reads the old store" 2 kvmirror undelete backup /item --since 1h -c "$CONF"
said "another route has switched /old/ to"
check "undelete" undelete_item
equal "the primary" $'/item/a\treal-a\n/item/b\treal-b' "$(tree_in "$new" | grep ^/item/)"
await_route app-back
equal "the old store" real-a "$(in_store get "$old" /item/a)"

note "after a mass delete, status prints the command by itself"
stop_cleanly moved
agent_start moved run -c "$CONF"
await_route app-back
before=$(tree_in "$new")
in_store delete "$new" /keep --recursive
in_store delete "$new" /item --recursive
await_route app-back
check "status" kvmirror status -c "$CONF"
run_printed "undelete" "$(first_command)"
equal "the primary" "$before" "$(tree_in "$new")"
await_route app-back
stop_cleanly moved
check "without the agent" kvmirror undelete app / --since 1h -c "$CONF"

note "another agent has failed over, and nothing follows the primary"
old=$(store_uri e /site-a) new=$(store_uri e /site-b)
fill_items "$old"
start_app first-site "$old" "$new"
in_store delete "$old" /item --recursive
await_route
stop_cleanly first-site
start_app second-site "$old" "$new"
check "failover" kvmirror failover app --force -c "$CONF"
refuse "at that agent" 1 undelete_item
said "has not run since its last switch"
stop_cleanly second-site
CONF=first-site.yaml refuse "at the first agent" 1 undelete_item
said "another agent has switched it"
equal "the primary" real-a "$(in_store get "$new" /item/a)"
equal "the old store" "" "$(tree_in "$old" | grep ^/item/)"

note "a lock does not come back without its Flags, and held deletes are named"
locks=$(consul_uri c /locks)
fill_items "$locks"
jq -n '[range(60) | {"keep/\(.)": "kept"}] | add' >many.json
check "fill" kvmirror sync file:many.json "$locks" --stateless
in_store put "$locks" /item/job/.lock ''
start_app flags "$locks" "$(store_uri e /locks-copy)"
in_store delete "$locks" /item/job/.lock
in_store delete "$locks" /item/a
check "undelete" undelete_item
equal "the tree" $'/item/a\treal-a\n/item/b\treal-b' "$(tree_in "$locks" | grep ^/item/)"
await_route
in_store delete "$locks" /keep --recursive
refuse "wait" 1 kvmirror wait app -c "$CONF"
check "status" kvmirror status --key /keep -c "$CONF"
said "deletes below /keep are held"
stop_cleanly flags

note "a pair keeps the deletes of both stores"
one=$(store_uri e /one) two=$(store_uri e /two)
fill_items "$one"
start_app pair "$one" "$two" "- {name: back, source: \"$two\", target: \"$one\"}"
await_route back
stop_cleanly pair
agent_start pair run -c "$CONF"
in_store delete "$two" /item --recursive
await_route back
check "status" kvmirror status --key /item -c "$CONF"
run_printed "undelete" "$(first_command)"
await 30 key_is "$one" /item/b real-b
stop_cleanly pair

note "at a shared target, the next route's value replaces the deleted one"
first=$(store_uri e /first) second=$(store_uri e /second) both=$(store_uri e /both)
fill_items "$first"
in_store put "$second" /item/a fallback
start_app shared "$first" "$both" "- {name: second, source: \"$second\", target: \"$both\"}"
in_store delete "$first" /item --recursive
await 30 key_is "$both" /item/a fallback
check "undelete" undelete_item
await 30 key_is "$both" /item/a real-a

note "a young key is named"
in_store put "$first" /item/young new
await_route
in_store delete "$first" /item/young
check "undelete" undelete_item
said "has not kept 1 deleted key, such as /item/young"

note "deletes that the route has not copied are not passed over"
in_store delete "$first" /keep/1
await_route
check "pause" kvmirror ctl pause app -c "$CONF"
in_store delete "$first" /keep/2
refuse "undelete" 1 kvmirror undelete app /keep --since 1h -c "$CONF" --timeout 1s
said "Brought back 1 key"
said "may not have copied all deletes"
stop_cleanly shared
refuse "without the agent" 1 kvmirror undelete app /keep --since 1h -c "$CONF"
said "still lacks 1 key, such as /keep/2"

note "with delete: never, the target has the keys"
route e /never e /never-copy
fill_items "$SOURCE"
check "first copy" sync_route --delete never
source_del /item/a
source_del /items
check "the deletes" sync_route --delete never
refuse "undelete" 1 kvmirror undelete "$SOURCE" "$TARGET" /item --since 1h --state "$STATE"
run_printed "the copy" "$(grep -o 'kvmirror sync .*' "$T/check.out")"
equal "the tree" $'/item/a\treal-a\n/item/b\treal-b' "$(tree_in "$SOURCE" | grep ^/item)"
refuse "the URIs in the wrong order" 2 kvmirror undelete "$TARGET" "$SOURCE" /item --since 1h --state "$STATE"
said "in that order"

note "a value that was only replaced does not come back instead of the deleted one"
route e /unused e /moved-copy
fill_items "sqlite:$T/before.db"
SOURCE=sqlite:$T/before.db check "first copy" sync_route
mv before.db after.db
SOURCE=sqlite:$T/after.db
in_store put "$SOURCE" /item/a newer
check "a change" sync_route
in_store delete "$SOURCE" /item/a
check "a delete" sync_route
equal "the log" $'real-a\nnewer' "$(sqlite3 "$STATE-deleted.sqlite" 'SELECT value FROM value')"
check "undelete" kvmirror undelete "$SOURCE" "$TARGET" /item --since 1h --state "$STATE"
equal "the value" newer "$(in_store get "$SOURCE" /item/a)"

note "a log that cannot be written holds up no delete, and is missed later"
route e /broken e /broken-copy
fill_items "$SOURCE"
check "first copy" sync_route
mkdir "$STATE-deleted.sqlite"
source_del /item/a
check "a delete" sync_route
said "deleted values are not kept"
check "both sides" same
rmdir "$STATE-deleted.sqlite"
source_del /item/b
check "another delete" sync_route
run_printed "only the later delete" "$(first_command | sed "s/--since [^ ]*/--since $(
	sqlite3 "$STATE-deleted.sqlite" "SELECT strftime('%Y-%m-%dT%H:%M:%fZ', time_ms / 1000.0, 'unixepoch') FROM value"
)/")"
refuse "both deletes" 1 kvmirror undelete "$SOURCE" "$TARGET" /item --since 1h --state "$STATE"
said "the log lacks values"

note "a kill between the log and the delete"
source_del /keep/1
KVMIRROR_POINTS=apply.rescued=kill refuse "sync" 137 sync_route
check "sync" sync_route
check "status" kvmirror status --key /keep --state "$STATE"
said "1 key below /keep was deleted"

note "deletes with keep_replaced: off are missed"
source_del /keep/2
check "sync" sync_route --keep-replaced off
refuse "undelete" 1 kvmirror undelete "$SOURCE" "$TARGET" /keep --since 0s --state "$STATE"
not_said "the log lacks values"
equal "until when it lacks values" true "$(
	kvmirror undelete "$SOURCE" "$TARGET" /keep --since 1h --state "$STATE" --json 2>/dev/null |
		jq ".lacks_until_ms > $(sqlite3 "$STATE-deleted.sqlite" 'SELECT max(time_ms) FROM value')"
)"

note "with ha, each agent knows what it lacks"
team=$(store_uri e /team)
fill_items "$team"
start_app leader "$team" "$(store_uri e /team-copy)" "ha: {ttl: 15s}"
start_app standby "$team" "$(store_uri e /team-copy)" "ha: {ttl: 15s}"
in_store delete "$team" /item/a
await_route
stop_cleanly leader
in_store delete "$team" /item/b
refuse "at the new leader" 1 undelete_item
said "at the other agents"
CONF=leader.yaml check "at the old leader" undelete_item
equal "the tree" 2 "$(tree_in "$team" | grep -c ^/item/)"
stop_cleanly standby

note "a source that cannot be written"
route e /unused e /document
SOURCE=file:keys.json
check "first copy" sync_route
echo '{"items": "other"}' >keys.json
check "the deletes" sync_route --max-delete 100%
refuse "undelete" 1 kvmirror undelete "$SOURCE" "$TARGET" /item --since 1h --state "$STATE"
run_printed "save" "$(first_command)"
equal "the values" $'/item/a\treal-a\n/item/b\treal-b' "$(tree_in sqlite:deleted.db)"

note "bad input"
refuse "no time" 2 kvmirror undelete app /item -c leader.yaml
said "--since is missing"
refuse "a time without a zone" 2 kvmirror undelete app /item --since 14:02 -c leader.yaml
refuse "a relative tree" 2 kvmirror undelete app item --since 1h -c leader.yaml
refuse "an unknown route" 2 kvmirror undelete other /item --since 1h -c leader.yaml
refuse "another tree" 1 kvmirror undelete app /none --since 1h -c leader.yaml
said "the log has no value of /none"
touch -d '2 days ago' "$STATE-saved-scratch.0123.sqlite" # as a kill leaves it
check "sync" sync_route
equal "scratch files" "" "$(compgen -G '*-scratch.*')"
echo PASS
