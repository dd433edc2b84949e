#!/usr/bin/env bash
# test_etcd_past.sh: `store history` and `at=rN` on etcd 3.4 and 3.5. Only the newer
# one can say when a watch has caught up.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/past.bash"
need_etcd
need jq script
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state

a_deleted_prefix_comes_back() {
	local uri before

	uri=$(etcd_uri e /shop)
	put_many e /shop/item 250
	check "lock" ectl e put /shop/item/lock me --lease "$(ectl e lease grant 60 | cut -d ' ' -f 2)"
	check "a delete on purpose" ectl e del /shop/item/k00007
	before=$(server_revision e)
	check "the mistake" ectl e del --prefix /shop/item/
	check "a newer value" ectl e put /shop/item/k00001 newer
	check "another tree" ectl e put /shopping/list 1

	run_expecting "history" 0 store history "$uri"
	out_has "the delete" "-	r$((before + 1))	delete	/item/**	250 keys; before: at=r$before"
	out_has "a single change" "-	r$before	delete	/item/k00007"
	refuse "another tree is not listed" 1 grep -q list out
	paste_restore 1
	err_has "the result" "restored revision $before"
	equal "keys" 249 "$(count_at_etcd e /shop/item/)"
	check "the newer value stays" etcd_has /shop/item/k00001 newer
	check "a value is back" etcd_has /shop/item/k00249 249
	check "the lock is not" etcd_has /shop/item/lock ''
	refuse "no state file" 2 ls "$XDG_STATE_HOME"/kvmirror/sync-*

	run_expecting "one key" 0 store history "$uri" /item/k00001 --json
	equal "its changes" "put MQ== null,delete null null,put bmV3ZXI= null" \
		"$(jq -r '"\(.action) \(.value) \(.time)"' out | paste -s -d ,)"
	run_expecting "a key without changes" 1 store history "$uri" /none
	run_expecting "--index" 0 store history "$uri" --index $((before + 1))
	equal "the first line" "-	r$((before + 2))	put	/item/k00001" "$(head -n 1 out)"
	run_expecting "up to a view's revision" 0 store history "$uri?at=r$before"
	equal "the last line" "-	r$before	delete	/item/k00007" "$(tail -n 1 out)"
	PAST=$before
}

a_view_is_a_store() {
	local uri view

	uri=$(etcd_uri e /shop) view="$(etcd_uri e /shop)?at=r$PAST"
	shows_as_server "store tree" "$view" e /shop "$PAST"
	run_expecting "get" 0 store get "$view" /item/k00001
	out_is "the old value" 1
	run_expecting "diff" 1 diff "$view" "$uri"
	out_is "the differences" 'changed /item/k00001'
	run_expecting "inspect" 0 inspect "$view"
	out_has "inspect" "250 keys"
	run_expecting "a dry run" 0 sync "$view" "$uri" --dry-run --leases skip
	refuse "no switch follows" 1 grep -q "at the switch" err
	check "it has written nothing" etcd_has /shop/item/k00001 newer

	check "a live lock" ectl e put /shop/live me --lease "$(new_lease_at e)"
	check "a newer key" ectl e put /shop/newer 1
	run_expecting "a whole restore" 0 sync "$view" "$uri" --delete all --json
	equal "its report" "$PAST null 2 1" \
		"$(jq -r '"\(.at.revision) \(.at.time) \(.replaced.values) \(.skipped_leased)"' out)"
	check "the old value is back" etcd_has /shop/item/k00001 1
	check "the newer key is gone" etcd_has /shop/newer ''
	check "the live lock stays" etcd_has /shop/live me

	check "a new holder" ectl e put /shop/item/lock you --lease "$(new_lease_at e)"
	run_expecting "a restore onto a live lock" 1 sync "$view" "$uri" --leases drop
	check "it is left alone" etcd_has /shop/item/lock you

	expect_error "no match" 1 "nothing to restore" sync "$view" "$uri" --include /none
	expect_error "put" 2 "read-only view" store put "$view" /a 1
	expect_error "a lock" 2 "read-only" store lock "$view" /a -- true
	expect_error "a target" 2 "read-only view" sync "$uri" "$view"
	expect_error "--follow" 2 "read-only view" sync "$view" sqlite:f.db --follow
	expect_error "a time" 2 "etcd keeps no times" sync "$uri?at=10m" "$uri"
	expect_error "r0" 2 "must be a revision" inspect "$uri?at=r0"
	expect_error "the future" 2 "the newest is at=r$(server_revision e)" \
		sync "$uri?at=r999999" "$uri"
}

# The tree is empty before and after, so reads alone would show no change.
keys_that_came_and_went_are_listed() {
	local i

	put_many e /gone/a 1200 8000 # more than one response may hold
	check "delete" ectl e del --prefix /gone/a/
	for i in {10..24}; do
		check "put" ectl e put "/gone/b/$i" 1
	done
	for i in {10..24}; do
		check "delete" ectl e del "/gone/b/$i"
	done
	check "another tree" ectl e put /other 1
	run_expecting "history" 0 store history "$(etcd_uri e /gone)"
	equal "the large deletes" $'/a/k0**\t1200\n/b/**\t12' \
		"$(grep '	delete	.* keys' out | cut -f 4,5 | cut -d ' ' -f 1)"
	out_has "the first single deletes are shown" "delete	/b/12"
	run_expecting "a tree without changes" 0 store history "$(etcd_uri e /none)"
	err_has "it says so" "no changes after r1"
}

two_deletes_are_two_lines() {
	put_many e /twice/a 20
	check "delete" ectl e del --prefix /twice/a/k0000
	check "delete" ectl e del --prefix /twice/a/
	run_expecting "history" 0 store history "$(etcd_uri e /twice)"
	paste_restore 2
	equal "only the second delete is undone" 10 "$(count_at_etcd e /twice/)"
}

an_overwrite_is_a_line_of_its_own() {
	local good

	put_many e /deploy 150 1
	good=$(server_revision e)
	put_many e /deploy 150 2
	run_expecting "history" 0 store history "$(etcd_uri e /deploy)"
	equal "the last line" "150 keys; before: at=r$good" "$(tail -n 1 out | cut -f 5)"
}

single_deletes_are_joined_on_a_busy_store() {
	local i first

	put_many e /busy 15
	for i in {00..14}; do
		printf '\ndel /busy/k000%s\n\n\n' "$i" | ectl e txn >/dev/null
		printf '\nput /busy/heartbeat 1\nput /busy/queue/job 1\n\n\n' | ectl e txn >/dev/null
		check "the job is done" ectl e del /busy/queue/job
	done
	run_expecting "history" 0 store history "$(etcd_uri e /busy)"
	refuse "no command" 1 grep kvmirror out
	out_has "the run" "delete	/k000**	12 keys, in separate deletes"
	equal "notes" 1 "$(grep -c 'kvmirror sync' err)"
	first=$(sed -n 's#^-\tr\(.*\)\tdelete\t/k00000$#\1#p' out)
	sed "s/MOMENT/r$((first - 1))/; s#--include.*TREE#--exclude '/queue/**'#" err >out
	paste_restore 1
	equal "keys" 15 "$(count_at_etcd e /busy/k)"
}

has_lost_many() { ectl e get --prefix /many/ --limit 1 -w json | jq -e '.header and (.kvs | not)' >/dev/null; }

# etcd would need minutes to cut this replay into fragments.
many_small_changes_are_listed() {
	local uri

	uri=$(etcd_uri e /many)
	seq -f "item/k%06g=$(printf '%0100d' 0)" 70000 >many.properties
	check "fill" "$KVMIRROR_RELEASE" sync file:many.properties "$uri" --stateless
	# A busy etcd reports a timeout for so large a delete, and finishes it all the same.
	ectl e del --prefix /many/ >/dev/null 2>&1 || :
	await 120 has_lost_many
	(ulimit -d $((96 * 1024)) && timeout 60 "$KVMIRROR_RELEASE" store history "$uri" >out) ||
		fail "the history needs too much time or memory"
	out_has "the delete" "delete	/item/k0**	70000 keys"
}

has_reached_point() { grep -q '^State:.*stopped' "/proc/$(proc_pid "$1")/status"; }

a_compaction_ends_a_restore() {
	local uri at newest

	uri=$(etcd_uri e /big)
	put_many e /big 3000 3000
	at=$(server_revision e)
	put_many e /big 3000 1
	newest=$(server_revision e)
	KVMIRROR_POINTS=merge.page=stop agent_start restore sync "$uri?at=r$at" sqlite:big.db
	await 30 has_reached_point restore
	check "compact" ectl e compact --physical "$newest"
	proc_thaw restore
	refuse "the restore fails" 3 proc_wait restore
	check "it says why" grep -q "lost while it was read.*at=r$newest" restore.log
	equal "newer values in the copy" 0 \
		"$(sqlite3 big.db 'SELECT count(*) FROM kv WHERE length(value) != 3000')"

	expect_error "a compacted revision" 2 "the oldest that is left is at=r$newest" \
		sync "$uri?at=r$((newest - 1))" "$uri"
	run_expecting "the oldest" 0 store exists "$uri?at=r$newest" /k00000
	check "a change" ectl e put /big/late 1
	run_expecting "history" 0 store history "$uri"
	out_is "it begins after the compaction" "-	r$((newest + 1))	put	/late"
	err_has "it says so" "compacted the changes up to r$newest"
}

a_view_works_after_a_cutover() {
	local old new

	etcd_start new
	old=$(etcd_uri e /app) new=$(etcd_uri new /app)
	put_many e /app/item 20
	printf 'state: run.db\nroutes: [{name: app, source: "%s", target: "%s"}]\n' \
		"$old" "$new" >run.yaml
	start_here
	check "the first copy" kv_here wait app
	check "cutover" kv_here cutover app --quiet 100ms
	stop_agent
	check "the mistake" ectl new del --prefix /app/item/
	run_expecting "history" 0 store history "$new"
	paste_restore 1
	equal "keys from the primary's past" 20 "$(count_at_etcd new /app/)"
	check "the mistake" ectl new del --prefix /app/item/
	run_expecting "from the old store" 0 sync "$old?at=r$(server_revision e)" "$new"
	equal "keys from the old store's past" 20 "$(count_at_etcd new /app/)"
	etcd_stop new
}

the_right_to_the_tree_is_enough() {
	put_many e /m/item 20
	check "delete" ectl e del --prefix /m/item/
	etcd_auth e
	PW=mpw run_expecting "history" 0 store history "$(etcd_uri e /m)?user=m&password=env:PW"
	PW=mpw paste_restore 1
	equal "keys" 20 "$(count_at_etcd e /m/)"
}

test_past() {
	etcd_start e
	a_deleted_prefix_comes_back
	a_view_is_a_store
	keys_that_came_and_went_are_listed
	two_deletes_are_two_lines
	an_overwrite_is_a_line_of_its_own
	single_deletes_are_joined_on_a_busy_store
	many_small_changes_are_listed
	a_view_works_after_a_cutover
	a_compaction_ends_a_restore
	the_right_to_the_tree_is_enough
	etcd_stop e
	rm -rf data-e data-new state run.db* big.db*
}

note "etcd 3.4"
use_etcd 3.4
test_past
note "etcd 3.5"
use_etcd 3.5
test_past
