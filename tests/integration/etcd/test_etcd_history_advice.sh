#!/usr/bin/env bash
# test_etcd_history_advice.sh: pastes what `store history` advises for etcd, and what
# `status` advises after a mass delete. SEED and SEEDS choose the random histories.
HERE=$(realpath "$(dirname "$0")")
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/past.bash"
need_etcd
need jq script curl python3
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state

# paste_listing FILE TEXT: runs the `store history` at the end of the line with TEXT.
paste_listing() {
	local words

	words=$(grep -F -- "$2" "$1" | sed -n 's/.* kvmirror store history //p')
	[ -n "$words" ] || fail "no command after '$2' in: $(cat "$1")"
	eval "run_expecting 'the advised list' 0 store history $words"
}

list_on_terminal() {
	script -qec "$(printf '%q ' "$KVMIRROR" store history "$@")" /dev/null </dev/null |
		tr -d '\r' >out || fail "store history $*: $(cat out)"
}

# put_often KEY N: makes N revisions.
put_often() {
	check "fill" curl -sf --parallel -d "{\"key\": \"$(printf %s "$1" | base64)\"}" \
		"http://$(etcd_endpoints e)/v3/kv/put?[1-$2]"
}

a_wrong_uri_gets_the_right_one() {
	local uri

	check "put" ectl e put bare/db 1
	check "put" ectl e put "/conf/it's me" 1
	check "save" ectl e snapshot save names.db
	for uri in "$(etcd_uri e /bare)" "$(etcd_uri e)" 'file:names.db?prefix=/bare'; do
		run_expecting "no slash" 1 store history "$uri"
		refuse "there are changes" 1 grep "no changes" err
		paste_listing err "are left out"
		out_has "the key" "/db"
	done
	for uri in "$(etcd_uri e "/conf/it's%20me")" "file:names.db?prefix=/conf/it's%20me"; do
		run_expecting "the key itself" 0 store history "$uri"
		refuse "there are changes" 1 grep "no changes" err
		paste_listing err "key itself"
		out_has "the key" "put	/it's"
	done
	check "delete" ectl e del bare/db
	run_expecting "both mistakes, and the key is gone" 0 store history "$(etcd_uri e /bare/db)"
	paste_listing err "do not begin"
	paste_listing err "key itself"
	out_has "the delete" "delete	/db"
	run_expecting "only deleted names lack the slash" 0 store history "$(etcd_uri e)"
	paste_listing err "are left out"
	out_has "the delete" "delete	/bare/db"
}

# The commands restore single keys that have other keys below them, in a tree whose name repeats.
keys_below_do_not_fail_the_command() {
	local key words

	for key in a a/kept b b/kept; do check "put" ectl e put "/rep/rep/$key" v; done
	put_many e /rep/rep/b/gone 20
	printf '\ndel /rep/rep/a\ndel /rep/rep/b\ndel --prefix /rep/rep/b/gone/\n\n\n' >three.txn
	check "the deletes" ectl e txn <three.txn
	run_expecting "list" 0 store history "$(etcd_uri e /rep)"
	words=$(sed -n 's/^  kvmirror //p' out)
	eval "run_expecting 'the command' 0 $words"
	equal "keys" 24 "$(ectl e get --prefix /rep/ --keys-only | grep -c .)"
}

the_trees_own_key_gets_a_command() {
	local uri words

	uri=$(etcd_uri e /two)
	check "put" ectl e put /two/item settings
	put_many e /two/item 20
	check "the first delete" ectl e del /two/item
	check "the second delete" ectl e del --prefix /two/item/
	run_expecting "list" 0 store history "$uri"
	words=$(sed -n 's/^  # .* To restore it too: kvmirror //p' out)
	eval "run_expecting 'the second command' 0 $words"
	equal "the own key" settings "$(ectl e get /two/item --print-value-only)"
}

a_folder_as_key_gets_its_uri() {
	local key

	for key in /conf /conf/; do
		run_expecting "a folder" 1 store history "$(etcd_uri e)" $key
		refuse "the names have a slash" 1 grep raw_prefix err
		paste_listing err "keys below it"
		out_has "the key" "put	/it's"
	done
	run_expecting "a raw folder" 1 store history "$(etcd_uri e)?raw_prefix=" /bare
	paste_listing err "keys below it"
	out_has "the delete" "delete	/db"
}

a_wrong_file_gets_advice() {
	expect_error "no scheme" 2 "write file:names.db" inspect names.db
	check "put" "$KVMIRROR" store put sqlite:plain.db /a 1
	expect_error "an SQLite file" 2 "write sqlite:plain.db" inspect plain.db
	gzip names.db
	expect_error "gzip" 2 "unpack it" store history file:names.db.gz
	expect_error "gzip as SQLite" 3 "unpack it" store history sqlite:names.db.gz
}

status_names_the_history() {
	local route

	put_many e /saved/app 20
	put_many e /unsaved/app 20
	put_many e /part 20
	cat >run.yaml <<-YAML
		state: run.db
		routes:
		  - {name: saved, source: "$(etcd_uri e /saved/app)", target: "sqlite:1.db"}
		  - {name: unsaved, source: "$(etcd_uri e /unsaved/app)", target: "sqlite:2.db"}
		  - {name: backup, source: "$(etcd_uri e /saved)", target: "sqlite:it's.db?history=1d"}
		  - {name: other, source: "$(etcd_uri e /unsaved)", target: "sqlite:3.db?history=1d", include: ["/b/**"]}
		  - {name: part, source: "$(etcd_uri e /part)", target: "sqlite:4.db"}
		  - {name: db, source: "$(etcd_uri e /part)", target: "sqlite:5.db?history=1d", include: [/db]}
	YAML
	start_here
	for route in backup saved unsaved part; do
		check "the first copy" kv_here wait $route
	done
	check "no advice yet" conf_shows run '.advice == null'
	for route in saved unsaved; do
		check "the mistake" ectl e del --prefix /$route/
		check "it is copied" kv_here wait $route
		check "also to the backup" kv_here wait backup
		await 30 eval "kv_here status $route >$route.txt; grep 'store history' $route.txt"
		paste_listing $route.txt "store history"
		if [ $route = saved ]; then
			sed 's#/TREE#/app#g; s/MOMENT/r21/' err >out
		fi
		paste_restore 1
		equal "keys" 20 "$(count_at_etcd e /$route/app/)"
	done
	check "the backup is preferred" grep "store history 'sqlite:/" saved.txt
	refuse "a backup of other keys" 1 grep -F 3.db unsaved.txt

	check "pause" kv_here ctl pause backup
	await 30 eval "kv_here status saved >out; grep 'not following' out"
	out_has "etcd is offered too" "store history etcd:"
	check "the mistake" ectl e del --prefix /part/
	await 30 eval "kv_here status part >out; grep 'has filters' out"
	out_has "the snapshot" "First save a snapshot"
	paste_listing out "store history etcd:"
	out_has "the delete" "delete	/k000**"
	stop_agent
}

after_a_cutover_keys_return_to_the_primary() {
	put_many e /former 20
	cat >run.yaml <<-YAML
		state: switched.db
		routes:
		  - {name: app, source: "$(etcd_uri e /former)", target: "$(etcd_uri e /primary)"}
		  - {name: backup, source: "$(etcd_uri e /former)", target: "sqlite:6.db?history=1d"}
	YAML
	start_here
	check "the first copy" kv_here wait backup
	check "the first copy" kv_here wait app
	check "cutover" kv_here cutover app --quiet 1s
	check "the reverse route" kv_here wait app-back
	check "the mistake" ectl e del --prefix /primary/
	check "it is copied" kv_here wait app-back
	check "also to the backup" kv_here wait backup
	await 30 eval "kv_here status >switched.txt; grep 'store history' switched.txt"
	refuse "the old store's backup" 1 grep 'store history.*6.db' switched.txt
	paste_listing switched.txt "store history"
	paste_restore 1
	equal "keys" 20 "$(count_at_etcd e /primary/)"
	stop_agent
}

a_run_is_found_in_a_busy_folder() {
	local before i

	put_many e /busy/old 10
	check "an earlier delete" ectl e del --prefix /busy/old/
	put_many e /busy/app 15
	before=$(server_revision e)
	for i in {00..14}; do
		check "the mistake" ectl e del "/busy/app/k000$i"
		printf '\nput /busy/app/count 1\nput /busy/app/job%s 1\n\n\n' "$i" | ectl e txn >/dev/null
		check "the job is done" ectl e del "/busy/app/job$i"
	done
	list_on_terminal "$(etcd_uri e /busy)"
	out_has "the run" "/app/k000**	12 keys, in separate deletes; before: at=r$before"
	equal "only the earlier delete has a command" 1 "$(grep -v MOMENT out | grep -c '^  [k#]')"
	put_often /busy/app/count 1000
	list_on_terminal "$(etcd_uri e /busy)"
	out_has "the hidden run" "to begin with it, add --index $before"
}

events_sent() {
	curl -s "http://$(etcd_endpoints e)/metrics" | sed -n 's/^etcd_debugging_mvcc_events_total //p'
}

a_terminal_shows_the_end() {
	local uri before sent

	uri=$(etcd_uri e /long/app)
	put_many e /long/app 20
	check "a key that stays" ectl e put /long/app/db 1
	before=$(server_revision e)
	check "the mistake" ectl e del --prefix /long/app/k
	put_often /long/noise 10010
	sent=$(events_sent)
	list_on_terminal "$uri"
	equal "the server has sent no older event" "$sent" "$(events_sent)"
	out_has "the limit" "may be earlier"
	refuse "the URI is right" 1 grep "prefix=" out
	refuse "there are changes" 1 grep "no changes" out
	list_on_terminal "$uri" --index "$(sed -n 's/.*--index \([0-9]*\).*/\1/p' out)"
	out_has "with --index" "before: at=r$before"
	run_expecting "a script" 0 store history "$uri"
	out_has "it gets everything" "before: at=r$before"

	check "save" ectl e snapshot save long.db
	list_on_terminal 'file:long.db?prefix=/long/app'
	out_has "a snapshot is read whole" "before: at=r$before"
	list_on_terminal 'file:long.db?prefix=/long'
	equal "lines" 1000 "$(grep -c '	put	' out)"
	out_has "the hidden delete" "to begin with it, add --index $before"

	check "compact" ectl e compact "$(server_revision e)"
	check "put" ectl e put /long/app/late 1
	list_on_terminal "$uri"
	out_has "a short history" "put	/late"
	refuse "it is complete" 1 grep "may be earlier" out
}

etcd_start e
a_wrong_uri_gets_the_right_one
a_folder_as_key_gets_its_uri
the_trees_own_key_gets_a_command
keys_below_do_not_fail_the_command
a_wrong_file_gets_advice
a_run_is_found_in_a_busy_folder
status_names_the_history
after_a_cutover_keys_return_to_the_primary
check "random histories" python3 "$HERE/random_history.py" "$(etcd_endpoints e)" "${SEED:-1}" "${SEEDS:-5}"
a_terminal_shows_the_end
