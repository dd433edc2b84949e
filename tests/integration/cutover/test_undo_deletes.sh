#!/usr/bin/env bash
# test_undo_deletes.sh: a script deletes a tree key by key on a busy store. The
# template of `store history` brings it back from a backup that keeps running.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/drill.bash"
need_etcd
need_zk
need_consul
export ZK=app:example

# client_does put|del KEY [VALUE]: with the own client of the store $KIND.
client_does() {
	case $KIND-$1 in
	etcd-*) ectl e "$1" "/app$2" "${@:3}" ;;
	zk-*) zk_do z <<<"$1 /app$2${3:+ $3}" ;;
	consul-put) curl -sf -X PUT -d "$3" "http://$SERVER/v1/kv/app$2?flags=${#3}" ;;
	consul-del) consul_call c DELETE "/v1/kv/app$2" ;;
	esac >/dev/null || fail "$KIND: $*"
}

# client_sees TREE: its keys, with their values and attributes.
client_sees() {
	case $KIND in
	etcd) ectl e get --prefix "/app$1/" | paste - - ;;
	zk) zk_do z <<<"all /app$1" ;;
	consul) consul_call c GET "/v1/kv/app$1/?recurse" | jq -r '.[] | "\(.Key) \(.Value) \(.Flags)"' ;;
	esac | sed "s|app$1||" | sort
}

# /twin gets the same writes as /item, but not the wrong deletes.
put_in_both() {
	client_does put "/item$1" "$2"
	client_does put "/twin$1" "$2"
}

undo_deletes() {
	check "history" "$KVMIRROR" store history "sqlite:$KIND.db"
	said "Add --exclude for a queue"
	paste_template "$@"
}

busy_tree_comes_back() {
	local i moment jobs

	note "$KIND: a tree is deleted beside a heartbeat, two queues and edits"
	for i in {1..12}; do
		put_in_both "/k$i" old
		client_does put "/jobs/j$i" job
	done
	client_does put /item/queue/done job
	client_does put /item/revoked old
	rm -f backup.state*
	start_backup "$KIND"
	client_does del /item/revoked
	backed_up
	moment=$(newest "$KIND.db")
	for i in {1..12}; do
		client_does del "/item/k$i"
		client_does put /heartbeat "$i"
		((i % 3)) || client_does del "/jobs/j$i"
		if ((i == 5)); then
			put_in_both /k9 edited
			put_in_both /late created
			put_in_both /k1 "created-again"
			client_does del /item/queue/done
			backed_up
		fi
	done
	client_does del /item/late
	backed_up
	jobs=$(client_sees /jobs)
	undo_deletes /item "$moment" --exclude '/item/queue/**'
	said "without the deletes after revision ${moment#r}"
	equal "the tree" "$(client_sees /twin | grep '/[kl]')" "$(client_sees /item | grep '/[klrd]')"
	equal "the queue beside it" "$jobs" "$(client_sees /jobs)"
}

# fill_top_tree TREE N: N keys below a key that has a value itself.
fill_top_tree() {
	rm -f fill.db*
	put_key sqlite:fill.db "$1" own
	check "the keys" sqlite3 fill.db "INSERT INTO kv(key, value) SELECT '$1/' || value, 'v' FROM generate_series(1, $2)"
	check "the tree" "$KVMIRROR" sync sqlite:fill.db "$(drilled_uri)" --stateless
}

drilled_uri() {
	case $KIND in
	zk) zk_uri z '/app?digest=env:ZK' ;;
	*) echo "$KIND://$SERVER/app" ;;
	esac
}

# delete_recursively NAME: all keys that begin so. ZooKeeper's go deepest first.
delete_recursively() {
	case $KIND in
	etcd) check "the delete" ectl e del --prefix "/app$1" ;;
	consul) client_does del "$1?recurse" ;;
	zk) zk_script "delall /app$1" ;;
	esac
}

# top_comes_back KEYS COMMANDS
top_comes_back() {
	local tree=/top$1-$2 listed="$KIND.db?prefix=/top$1-$2" whole start moment

	note "$KIND: $1 keys and the key above them are deleted with $2 command(s)"
	[ "$KIND" != zk ] || listed=${listed/=/=/app}
	fill_top_tree "$tree" "$1"
	backed_up
	whole=$(client_sees "$tree") start=$(newest "$KIND.db")
	if (($2 == 1)); then
		delete_recursively "$tree"
	else
		client_does del "$tree"
		backed_up
		delete_recursively "$tree/"
	fi
	backed_up
	check "history" "$KVMIRROR" store history "sqlite:$listed"
	equal "lines for the top's delete" 1 "$(grep -c $'\tdelete\t\\.$' "$T/check.out")"
	if (($1 < 10)); then
		moment=r$(awk -F '\t' '$3 == "delete" { print substr($2, 2) - 1; exit }' "$T/check.out")
	else
		moment=$(sed -n "s|.*\tdelete\t/\*\*\t$1 keys; before: at=||p" "$T/check.out")
	fi
	equal "the moment" "$start" "$moment"
	said "use the primary's URI"
	paste_template "$tree" "$moment"
	equal "the tree" "$whole" "$(client_sees "$tree")"
	check "its own key" key_is "$(drilled_uri)" "$tree" own
}

tops_come_back() {
	local keys

	for keys in 4 40; do
		top_comes_back "$keys" 1
		# ZooKeeper refuses to delete a znode before its children.
		[ "$KIND" = zk ] || top_comes_back "$keys" 2
	done
}

advised_listing() { "$KVMIRROR" status --state backup.state | grep -o 'store history .*'; }

held_deletes_come_back() {
	local moment whole

	note "consul: status leads to the template while the rest of a delete is held"
	backed_up
	moment=$(newest consul.db) whole=$(client_sees /item)
	client_does del /item/k2
	backed_up
	refuse "no advice yet" 1 advised_listing
	client_does del '/?recurse'
	await 30 advised_listing
	check "the hold" key_is sqlite:consul.db /item/k3 old
	eval "check history \"\$KVMIRROR\" $(advised_listing)"
	paste_template /item "$moment"
	equal "the tree" "$whole" "$(client_sees /item)"
}

zk_script() { printf '%s\n' "$@" | zk_do z >/dev/null || fail "zkhand: $*"; }

# A directory is a key between the delete of its last child and its own.
directories_come_back() {
	local moment whole path

	note "zk: directories, ACLs and counters"
	zk_script "put /app/t/dir/k v" "put /app/t/open/k v" "null /app/t/leaf" "null /app/t/q" "closeoff /app/t/dir"{,/k} \
		"put /app/t/emptied/k v"
	backed_up
	client_does del /t/emptied/k
	backed_up
	moment=$(newest zk.db)
	zk_script "put /app/t/new/k v" "closeoff /app/t/new" "leave /app/t/dir r" "put /app/t/leaf/k v" \
		"next /app/t/q"{,,}
	backed_up
	whole=$(client_sees /t)
	for path in /{dir,open,new,leaf}{/k,} /q/n-000000000{0..2} /q /emptied ''; do
		client_does del "/t$path"
		backed_up
	done
	undo_deletes /t "$moment"
	equal "everything" "$whole" "$(client_sees /t)"
	backed_up
	undo_deletes /t "$moment"
	equal "after a second restore" "$whole" "$(client_sees /t)"

	refuse "a mistyped tree" 1 "$KVMIRROR" sync "sqlite:zk.db?prefix=/app&at=$moment.." \
		"$(zk_uri z '/app?digest=env:ZK')" --prefix-value copy --include '/typo/**' --conflict target-wins
	said "nothing to restore"
}

etcd_start e
KIND=etcd SERVER=$(etcd_endpoints e)
busy_tree_comes_back
tops_come_back
stop_backup

consul_start c
KIND=consul SERVER=$(consul_host c)
busy_tree_comes_back
tops_come_back
held_deletes_come_back
stop_backup

zk_start z
ZK_LOGIN[z]=$ZK
KIND=zk SERVER=$(zk_endpoints z)
client_does put '' top
busy_tree_comes_back
tops_come_back
directories_come_back
stop_backup

note "other stores refuse it"
check "a snapshot" ectl e snapshot save snapshot.db
put_key sqlite:plain.db /a 1
for uri in "$(etcd_uri e /app)" file:snapshot.db; do
	expect_error "$uri" 2 "at=MOMENT.. needs an SQLite backup" sync "$uri?at=r2.." sqlite:copy.db
done
for uri in "$(zk_uri z /app)" "$(consul_uri c /app)" dir:state sqlite:plain.db; do
	expect_error "$uri" 2 "keeps no history" sync "$uri?at=r2.." sqlite:copy.db
done
echo PASS
