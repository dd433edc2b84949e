#!/usr/bin/env bash
# test_etcd_snapshot.sh: `file:` reads the snapshots and data files of etcd 3.4 and 3.5
# as the server does, and refuses damaged ones.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/past.bash"
need_etcd
need jq python3
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state
DAMAGE=$FIXTURES/../tools/damage_bolt.py

save() {
	rm -f "$1"
	check "save $1" ectl e snapshot save "$1"
}

# same_as_server WHAT [REVISION]: saves a snapshot, and compares the whole store.
same_as_server() {
	save snap.db
	shows_as_server "$1" "file:snap.db${2:+?at=r$2}" e '' "${2:-}"
}

fill_with_changes() {
	put_many e /app/item 1500 200
	put_many e /apple 30
	head -c 1000000 /dev/urandom | ectl e put /app/large >/dev/null || fail "put"
	check "empty" ectl e put /app/empty ''
	check "prefix" ectl e put /app top
	check "lease" ectl e put /app/lock me --lease "$(new_lease_at e)"
	EARLY=$(server_revision e)
	put_many e /app/item 300 7
	check "delete" ectl e del --prefix /app/item/k001
	check "again" ectl e put /app/item/k00150 again
}

it_reads_what_the_server_reads() {
	same_as_server "an empty store"
	fill_with_changes
	same_as_server "the newest revision"
	same_as_server "an earlier one" "$EARLY"
	shows_as_server "a prefix" "file:snap.db?prefix=/app" e /app
	shows_as_server "raw_prefix" "file:snap.db?raw_prefix=/app/" e /app
	run_expecting "the prefix's value" 0 sync 'file:snap.db?prefix=/app' "$(etcd_uri e /top)" \
		--prefix-value copy --exclude '/**'
	check "it is copied" etcd_has /top top
	"$KVMIRROR" store history "$(etcd_uri e /app)" --json >server.txt
	run_expecting "history" 0 store history 'file:snap.db?prefix=/app' --json
	check "the same history" cmp out server.txt
	cp snap.db full.db
}

a_restore_deletes_nothing() {
	local uri sum

	uri=$(etcd_uri e /copy) sum=$(cksum <full.db)
	run_expecting "restore" 1 sync 'file:full.db?prefix=/app' "$uri"
	err_has "leased keys" "/lock was not copied"
	equal "keys, without the lock" 1403 "$(count_at_etcd e /copy/)"
	run_expecting "with the lock" 0 sync 'file:full.db?prefix=/app' "$uri" --leases drop
	run_expecting "diff" 0 diff 'file:full.db?prefix=/app' "$uri" --leases drop
	check "delete" ectl e del /copy/lock
	check "put" ectl e put /copy/newer 1
	run_expecting "an older one" 0 sync "file:full.db?prefix=/app&at=r$EARLY" "$uri" --leases skip
	err_has "the result" "restored revision $EARLY"
	run_expecting "the newer one" 0 sync 'file:full.db?prefix=/app' "$uri" --leases skip
	equal "keys, without the lock" 1503 "$(count_at_etcd e /copy/)"
	refuse "no state file" 2 ls "$XDG_STATE_HOME"/kvmirror/sync-*
	equal "the file" "$sum" "$(cksum <full.db)"
	check "delete" ectl e del --prefix /copy/

	run_expecting "history" 0 store history 'file:full.db?prefix=/app'
	paste_restore 1 "$(etcd_endpoints e)"
	equal "the deleted keys" 100 "$(count_at_etcd e /app/item/k001)"
	run_expecting "inspect" 0 inspect file:full.db
	out_has "leased keys" "1 is on a lease"
	expect_error "a forgotten prefix" 2 "'file:full.db?prefix=/app'" sync file:full.db "$(etcd_uri e /app)"
	expect_error "the same with raw_prefix" 2 "'file:full.db?raw_prefix=/app/'" \
		sync file:full.db "$(etcd_uri e)?raw_prefix=/app/"
	run_expecting "nested on purpose" 0 sync 'file:full.db?prefix=/' "$(etcd_uri e /app)" --dry-run --leases skip
	run_expecting "a new place" 0 sync file:full.db "$(etcd_uri e /new)" --dry-run --leases skip
	err_has "a warning" "only one URI has a prefix"
	expect_error "the root" 2 "add prefix=/app to the target's URI" sync 'file:full.db?prefix=/app' "$(etcd_uri e)"
	run_expecting "the root on purpose" 0 sync 'file:full.db?prefix=/app' "$(etcd_uri e)?prefix=/" --dry-run --prefix-value skip --leases skip
	tar -cf full.tar full.db
	expect_error "a tar archive" 1 "unpack it first" inspect 'file:full.tar?at=r5'
	printf '\xfd7zXZ\0' >full.xz
	expect_error "xz" 1 "unpack it first" inspect file:full.xz
	expect_error "a wrong prefix" 1 "nothing to restore" sync 'file:full.db?prefix=/no' "$uri"
	expect_error "--follow" 2 "a snapshot is a read-only view" sync file:full.db "$uri" --follow
	expect_error "a time" 2 "etcd keeps no times" inspect 'file:full.db?at=1h'
	expect_error "the future" 2 "there is no revision" inspect 'file:full.db?at=r99999'
	refuse "a pipe" 1 "$KVMIRROR" sync file:- "$uri" <full.db
	said "save it to a file"
}

names_without_a_slash_are_reported() {
	check "put" ectl e put app/bare 1
	save bare.db
	run_expecting "sync" 1 sync file:bare.db sqlite:bare.sqlite
	err_has "it" "raw_prefix"
	run_expecting "raw_prefix" 0 store tree 'file:bare.db?raw_prefix=app/'
	out_is "it" "/bare	1"
	check "delete" ectl e del app/bare
}

it_survives_maintenance() {
	local newest

	check "compact" ectl e compact --physical "$EARLY"
	same_as_server "after a compaction" "$EARLY"
	expect_error "a compacted revision" 2 "the oldest that is left is at=r$EARLY" \
		inspect "file:snap.db?at=r$((EARLY - 1))"
	newest=$(server_revision e) # of a delete, which the compaction may remove
	check "compact" ectl e compact --physical "$newest"
	check "defragment" ectl e defrag
	same_as_server "after defragmenting" "$newest"
	put_many e /app/late 300 200
}

a_members_file_is_read() {
	local db=data-e/member/snap/db

	expect_error "a running member" 1 "a running server uses the file" \
		sync "file:$db" sqlite:member.sqlite
	expect_error "its folder" 2 "member/snap/db" inspect file:data-e
	expect_error "its log" 1 "member/snap/db" sync "file:$(echo data-e/member/wal/*.wal)" sqlite:m.db
	save snap.db # the file now has all writes
	etcd_stop e
	cp "$db" member.db
	etcd_restart e
	shows_as_server "a member's file" file:member.db e ''
	check "the warning" grep -q "can lack the last writes" view.log
}

# bad_file_is_refused WHAT TEXT: bad.db
bad_file_is_refused() {
	expect_error "$1" 1 "$2" sync file:bad.db "$(etcd_uri e /never)" --include '/apple/**'
	equal "$1: keys at the target" 0 "$(count_at_etcd e /never)"
}

damage_is_refused() {
	local size kind

	size=$(stat -c %s snap.db)
	cp snap.db bad.db
	# Add 1 to a byte. It may be random, so a fixed one might change nothing.
	dd if=snap.db bs=1 skip=$((size / 2)) count=1 status=none | tr '\0-\377' '\1-\377\0' |
		dd of=bad.db bs=1 seek=$((size / 2)) conv=notrunc status=none
	equal "damaged bytes" 1 "$(cmp -l snap.db bad.db | wc -l)"
	bad_file_is_refused "one byte" "its checksum is wrong"
	expect_error "inspect" 1 "its checksum is wrong" inspect file:bad.db
	for size in $((size - 1)) $((size - 32 - 4096)) $((size - 4096)) 8192 100; do
		head -c "$size" snap.db >bad.db
		bad_file_is_refused "cut at $size" "cut short"
	done
	for kind in $("$DAMAGE"); do
		cp member.db bad.db
		check "damage" "$DAMAGE" bad.db "$kind"
		bad_file_is_refused "$kind" "the file is damaged"
	done
	cp member.db bad.db
	truncate -s 17G bad.db
	bad_file_is_refused "a huge file" "larger than 16 GiB"
}

a_bumped_revision_is_read() {
	etcd_stop e
	etcd_restore e full.db --bump-revision 1000000 --mark-compacted
	etcd_restart e
	same_as_server "a bumped revision" "$(server_revision e)"
	put_many e /app/bumped 10
	same_as_server "changes after it"
	etcd_stop e
	run_expecting "the member's file" 0 store exists file:data-e/member/snap/db /app/bumped/k00009
}

test_snapshots() {
	etcd_start e
	it_reads_what_the_server_reads
	a_restore_deletes_nothing
	names_without_a_slash_are_reported
	it_survives_maintenance
	a_members_file_is_read
	damage_is_refused
}

note "etcd 3.4"
use_etcd 3.4
test_snapshots
etcd_stop e
rm -rf data-e state ./*.sqlite*
note "etcd 3.5"
use_etcd 3.5
test_snapshots
a_bumped_revision_is_read
