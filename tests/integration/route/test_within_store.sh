#!/usr/bin/env bash
# test_within_store.sh: a route from one place of a store to another in the same
# store, where one prefix contains the other: refused, unless the filters keep the
# two apart. For each kind of store, and for check, sync, diff and run.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul

export XDG_STATE_HOME=$T/xdg
cd "$T" || exit 1

# overlap_refused WHAT TEXT ARGUMENTS...
overlap_refused() {
	local what=$1 text=$2 code=0

	shift 2
	"$KVMIRROR" "$@" >out 2>err || code=$?
	equal "$what: exit code" 2 "$code"
	grep '^kvmirror: ' err | grep -qF -- "$text" ||
		fail "$what: no '$text' in: $(cat err)"
}

tree() { "$KVMIRROR" store tree "$1" || fail "tree $1"; }
key_is_gone() { ! "$KVMIRROR" store exists "$1" "$2"; }

# within KIND ROOT PREFIXED: the whole store, and the URI of /new/app in it.
within() {
	local kind=$1 root=$2 inner=$3 apart key parent=
	# Between ZooKeepers, the directory /new is a key, and has a copy.
	[ "$kind" != zk ] || parent=$'\n/new/app/new\t'
	apart=(--exclude /new/app)

	expect_put "$root" /a/1 one
	expect_put "$root" /b two
	expect_put "$root" /new/other three

	# What is missing is named; less is not enough.
	overlap_refused "$kind: no filter" "exclude '/new/app', or" \
		sync "$root" "$inner"
	overlap_refused "$kind: children only" overlap sync "$root" "$inner" \
		--exclude '/new/app/*'
	overlap_refused "$kind: source inside" "exclude '/[n]ew/app', or" \
		sync "$inner" "$root"

	check "$kind: sync" "$KVMIRROR" sync "$root" "$inner" "${apart[@]}"
	equal "$kind: the copy" "$(printf '/a/1\tone\n/b\ttwo\n/new/other\tthree')" \
		"$(tree "$inner")"
	check "$kind: diff" "$KVMIRROR" diff "$root" "$inner" "${apart[@]}"

	cat >"$kind.yaml" <<-END
		state: $T/$kind.db
		routes:
		  - name: move
		    source: "$root"
		    target: "$inner"
	END
	overlap_refused "$kind: check" "exclude '/new/app', or" check -c "$kind.yaml"
	overlap_refused "$kind: run" "exclude '/new/app', or" run -c "$kind.yaml"
	cat >>"$kind.yaml" <<-'END'
		    exclude: [/new/app, "/new/app/**"]
		    max_delete: 100% # below all keys are deleted
	END
	check "$kind: check" "$KVMIRROR" check -c "$kind.yaml"
	agent_start "$kind" run -c "$kind.yaml"
	# A key that is deleted before the route has seen it would be foreign.
	await 60 grep -q '"reconciled"' "$T/$kind.log"
	expect_put "$root" /b "two more"
	check "$kind: delete" "$KVMIRROR" store delete "$root" /a/1
	# The tree of the copy is empty for a moment: ZooKeeper then shows its
	# root as a key.
	check "$kind: delete" "$KVMIRROR" store delete "$root" /new/other
	check "$kind: delete" "$KVMIRROR" store delete "$root" /b
	for key in /a/1 /new/other /b; do
		await 60 key_is_gone "$inner" "$key"
	done
	expect_put "$root" /last 1
	await 60 "$KVMIRROR" store exists "$inner" /last
	check "$kind: settled" "$KVMIRROR" wait move --lag 5s -c "$kind.yaml"
	equal "$kind: nothing comes back" "$(printf '/last\t1\n/new/app/last\t1')$parent" \
		"$(tree "$root")"
	proc_stop "$kind" || fail "$kind: run ended with $?"

	# The other way: what is below the source is not written to, nor deleted.
	expect_put "$inner" /app/x 1
	check "$kind: source inside" "$KVMIRROR" sync "$inner" "$root" \
		"${apart[@]}" --delete all --max-delete 100%
	equal "$kind: source inside" \
		"$(printf '/app/x\t1\n/last\t1\n/new/app/app/x\t1\n/new/app/last\t1')$parent" \
		"$(tree "$root")"
}

etcd_start e
within etcd "$(etcd_uri e)" "$(etcd_uri e /new/app)"
zk_start z
within zk "$(zk_uri z)" "$(zk_uri z /new/app)"
consul_start c
check "the fixture's own key" "$KVMIRROR" store delete "$(consul_uri c)" /kvtest-ready
within consul "$(consul_uri c)" "$(consul_uri c /new/app)"
expect_put "sqlite:$T/f.db" /b 1
within sqlite "sqlite:$T/f.db" "sqlite:$T/f.db?prefix=/new/app"
