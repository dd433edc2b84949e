#!/usr/bin/env bash
# test_new_address.sh: the same store at a new address keeps its ledger, as a
# source and as a target. Another store does not, unless it is a rebuilt source.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need sqlite3 jq curl
. "$(dirname "$0")/../../lib/shell/stores.bash"
cd "$T" || exit

store_start etcd etcd
store_start zk zk
store_start other sqlite
consul_start consul

expect_release_put() { check "put $1 $2" "$KVMIRROR_RELEASE" store put "$1" "$2" "$3"; }
expect_del() { check "delete $1 $2" "$KVMIRROR_RELEASE" store delete "$1" "$2"; }
fill_four() { for key in a b c d; do expect_release_put "$1" "/$key" "$2"; done; }
sync_between() { "$KVMIRROR" sync "$1" "$2" --state "$STATE"; }

# state_refused WHAT SOURCE TARGET
state_refused() {
	local code=0

	sync_between "$2" "$3" 2>refused.out || code=$?
	equal "$1" 2 "$code"
	grep -q 'belongs to a different' refused.out || fail "$1: $(cat refused.out)"
}

# set_old_address KIND PREFIX: sets OLD, the first URI of a tree.
set_old_address() {
	case $1 in
	sqlite) OLD=sqlite:$T$2.db ;;
	dir) OLD=dir:$T$2 ;;
	*) OLD=$("$1_uri" "$1" "$2") ;;
	esac
}

# move_store KIND PREFIX: sets NEW, the URI at which the tree is afterwards.
move_store() {
	local port

	case $1 in
	sqlite)
		for file in "$T$2.db"*; do mv "$file" "${file/$2/$2-moved}"; done
		NEW=sqlite:$T$2-moved.db
		;;
	dir)
		mv "$T$2" "$T$2-moved"
		NEW=dir:$T$2-moved
		;;
	*)
		port=${OLD##*:}
		port=${port%%/*}
		line_start "relay-${2#/}" "$port"
		NEW=${OLD/:$port/:${LINE_PORT[relay-${2#/}]}}
		;;
	esac
}

# A key that was deleted meanwhile is deleted, and a changed one is no conflict.
continues() {
	check "$1: sync" sync_between "$2" "$3"
	check "$1: diff" "$KVMIRROR_RELEASE" diff "$2" "$3"
	equal "$1: keys" 3 "$(status keys)"
	equal "$1: foreign keys" 0 "$(status foreign)"
	equal "$1: conflicts" 0 "$(status conflicts)"
}

for kind in etcd zk consul sqlite dir; do
	note "$kind as the source"
	STATE=$T/state-source-$kind
	TARGET=$(store_uri other "/from-$kind")
	set_old_address "$kind" "/source-$kind"
	fill_four "$OLD" one
	check "first copy" sync_between "$OLD" "$TARGET"
	move_store "$kind" "/source-$kind"
	expect_release_put "$NEW" /a two
	expect_del "$NEW" /b
	continues "$kind source" "$NEW" "$TARGET"

	note "$kind as the target"
	STATE=$T/state-target-$kind
	SOURCE=$(store_uri other "/to-$kind")
	set_old_address "$kind" "/target-$kind"
	fill_four "$SOURCE" one
	check "first copy" sync_between "$SOURCE" "$OLD"
	move_store "$kind" "/target-$kind"
	expect_release_put "$SOURCE" /a two
	expect_del "$SOURCE" /b
	continues "$kind target" "$SOURCE" "$NEW"
	equal "$kind target: only the deleted key is logged" /b "$(logged_keys "$STATE")"
	equal "$kind target: saved keys" "" "$("$KVMIRROR_RELEASE" status --state "$STATE" --list replaced)"
done

note "etcd shows its past if every key has changed"
STATE=$T/state-past
TARGET=$(store_uri other /past)
set_old_address etcd /past
fill_four "$OLD" one
check "first copy" sync_between "$OLD" "$TARGET"
move_store etcd /past
fill_four "$NEW" two
expect_del "$NEW" /b
continues "past" "$NEW" "$TARGET"

note "other stores"
for kind in sqlite dir; do
	STATE=$T/state-twin-$kind
	TARGET=$(store_uri other "/twin-$kind")
	set_old_address "$kind" "/second-$kind"
	NEW=$OLD
	fill_four "$NEW" one
	set_old_address "$kind" "/first-$kind"
	fill_four "$OLD" one
	check "first copy" sync_between "$OLD" "$TARGET"
	state_refused "a second $kind with equal keys" "$NEW" "$TARGET"
	check "the state is unchanged" sync_between "$OLD" "$TARGET"
done

note "with rollback: hold, run keeps the ledger of a rebuilt source, and waits"
store_start new-etcd etcd
store_start new-zk zk
consul_start new-consul

# write_holding_routes PREFIX: of the servers' names.
write_holding_routes() {
	printf 'state: %s\nroutes:\n' "$T/run.state"
	for kind in etcd zk consul; do
		echo "- {name: $kind, source: '$("${kind}_uri" "$1$kind" /rebuilt)',"
		echo "   target: '$(etcd_uri etcd "/standby-$kind")', rollback: hold}"
	done
} >run.yaml
all_would_delete_four() {
	"$KVMIRROR_RELEASE" status -c run.yaml --json |
		jq -e '.routes | all(.advice.reason == "source_went_back" and .doubt.deletes == 4)'
}

for kind in etcd zk consul; do
	fill_four "$("${kind}_uri" "$kind" /rebuilt)" good
done
write_holding_routes ""
start_here
for kind in etcd zk consul; do
	check "first copy" kv_here wait "$kind"
done
write_holding_routes new-
check "reload" kv_here ctl reload
for kind in etcd zk consul; do
	said "$kind: the source is a new store; the ledger is kept"
done
await 30 all_would_delete_four
stop_agent

echo PASS
