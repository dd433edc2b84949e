#!/usr/bin/env bash
# test_cli_zk.sh: the command line against real ZooKeeper servers: every store
# call, what a server cannot name and how it is escaped, what may not be read,
# what ZooKeeper to ZooKeeper keeps.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/stores.bash"
need_zk
need_etcd
need sqlite3

export XDG_STATE_HOME=$T/xdg
cd "$T" || exit 1

store_start a zk
store_start b zk
A=$(zk_uri a)
B=$(zk_uri b)

# ---- store calls ---------------------------------------------------------------
note "store calls"
run_expecting "put" 0 store put "$A/app" /x hello
equal "put stands at the prefix" hello "$(zk_do a <<<'get /app/x')"
run_expecting "get" 0 store get "$A/app" /x
out_is "get" hello
run_expecting "put deep" 0 store put "$A/app" /d/e/1 one
zk_do a <<<'put /apple/z no'
run_expecting "tree" 0 store tree "$A/app"
out_is "tree" "$(printf '/d/e/1\tone\n/x\thello')"
run_expecting "list" 0 store list "$A/app" /d
out_is "list" /d/e/1
run_expecting "a path behind each server" 0 store get "$A/app,$(zk_endpoints a)/app" /x
out_is "a path behind each server" hello
run_expecting "other paths" 2 store put "$A/app,$(zk_endpoints a)/b" /x no
grep -q "server number 2 has a different path" err || fail "which? $(cat err)"
run_expecting "exists" 0 store exists "$A/app" /x
run_expecting "a parent is no key" 1 store exists "$A/app" /d
agent_start watch store watch "$A/app" --count 2
await 20 grep -q init watch.log
zk_do a <<<'put /app/w 1'
await 20 grep -q "/w" watch.log
zk_do a <<<'del /app/w'
proc_wait watch || fail "watch ended with $?"
grep -q "delete.*/w" watch.log || fail "watch: no delete"
run_expecting "delete --recursive" 0 store delete "$A/app" /d --recursive
equal "with its parents" "" "$(zk_do a <<<'stat /app/d')"
run_expecting "nothing there" 1 store list "$A/app" /d
run_expecting "a name that cannot be" 3 store put "$A/app" /a//b v

# ---- any bytes, there and back -------------------------------------------------
note "any key and back: file -> etcd -> ZooKeeper -> etcd -> file"
etcd_start e
"$KVMIRROR" store put "sqlite:$T/from.db" /plain x || fail "from.db"
sqlite3 "$T/from.db" "
	INSERT INTO kv(key, value) VALUES
	('/a//b', 'two slashes'), ('/trail/', 'slash'), ('/trail', 'none'),
	('/', 'only'), ('//', 'two'), ('///', 'three'), ('/.', 'dot'),
	('/..', 'dots'), ('/a/./b', 'in'), ('/a/../b', 'up'), ('/...', 'fine'),
	('/%', 'percent'), ('/%2F', 'as escaped'), ('/%2f', 'small'),
	('/a%', 'end'), ('/100%25', 'twice'), ('/zookeeper', 'its own name'),
	('/zookeeper/quota', 'q'), ('/nl' || char(10) || 'x', 'line feed'),
	('/sp ace', ' '), ('/é', 'utf-8'), ('/empty', ''),
	('/' || char(127), 'del'), ('/' || char(65533), 'special'),
	(X'2F6E756C0078', 'nul'), (X'2FFF', 'no utf-8'), (X'2F6101', 'control'),
	(X'2FEFBFBF', 'U+FFFF'), (X'2FED9FBF', 'last before surrogates'),
	(X'2FEDA080', 'surrogate'), (X'2FF09F9491', 'emoji'),
	('/deep/er/and/er', X'00FF0A80'), ('/deep/er', 'both'), ('/deep', '')"
sqlite3 "$T/from.db" "SELECT hex(key) || ' ' || hex(value) FROM kv
	ORDER BY 1" >from.txt
sync() { # SOURCE TARGET OPTION...
	"$KVMIRROR" sync "$@" --state "$T/pass-$((SYNCS += 1))" \
		>"$T/sync.log" 2>&1 || fail "sync $* ended with $?"
}
SYNCS=0
sync "sqlite:$T/from.db" "$(etcd_uri e /one)"
sync "$(etcd_uri e /one)" "$A/round" --escape percent
run_expecting "equal" 0 diff "$(etcd_uri e /one)" "$A/round" --escape percent
sync "$A/round" "$(etcd_uri e /two)" --escape percent
sync "$(etcd_uri e /two)" "sqlite:$T/to.db"
sqlite3 "$T/to.db" "SELECT hex(key) || ' ' || hex(value) FROM kv
	ORDER BY 1" >to.txt
diff from.txt to.txt || fail "the round trip changed something"
note "... and without escape: quarantined with the reason"
run_expecting "some cannot be carried" 1 sync "$(etcd_uri e /one)" "$A/plain" \
	--state "$T/state-q"
run_expecting "listed" 0 status --state "$T/state-q" --list quarantine
for name in '/a//b' '/trail/' '/.' '/a/../b'; do
	grep -qF -- "$name" out || fail "$name is not listed: $(cat out)"
done

# ---- what may not be read ------------------------------------------------------
note "a znode that may not be read is listed, and not deleted"
zk_do a m:mpw <<-END
	put /acl/open 1
	put /acl/closed 2
	put /acl/dir/below 3
END
sync "$A/acl" "sqlite:$T/acl.db"
zk_do a m:mpw <<-END
	closeoff /acl/closed
	closeoff /acl/dir
	put /acl/open 4
END
STATE=$T/pass-$SYNCS
for round in 1 2; do
	run_expecting "pass $round" 1 sync "$A/acl" "sqlite:$T/acl.db" --state "$STATE"
	equal "kept" 2 "$("$KVMIRROR" store get "sqlite:$T/acl.db" /closed)"
	equal "kept" 3 "$("$KVMIRROR" store get "sqlite:$T/acl.db" /dir/below)"
	equal "moves on" 4 "$("$KVMIRROR" store get "sqlite:$T/acl.db" /open)"
	run_expecting "listed" 0 status --state "$STATE" --list quarantine
	grep -q /closed out || fail "/closed is not listed: $(cat out)"
done
M_PW=m:mpw run_expecting "with credentials" 0 sync "$A/acl?digest=env:M_PW" \
	"sqlite:$T/acl2.db" --state "$T/state-acl2"
equal "read" 2 "$("$KVMIRROR" store get "sqlite:$T/acl2.db" /closed)"
zk_do a m:mpw <<-END
	openup /acl/closed
	openup /acl/dir
END
run_expecting "opened again" 0 sync "$A/acl" "sqlite:$T/acl.db" --state "$STATE"

note "a key that was changed and closed at the target holds nothing up"
"$KVMIRROR" store put "sqlite:$T/shut.db" /k one || fail "put"
agent_start shut sync "sqlite:$T/shut.db" "$B/shut" --follow --state "$T/shut.state"
await 30 "$KVMIRROR" store exists "$B/shut" /k
zk_do b m:mpw <<-END
	put /shut/k theirs
	closeoff /shut/k
END
run_expecting "deleted at the source" 0 store delete "sqlite:$T/shut.db" /k
run_expecting "and what comes behind" 0 store put "sqlite:$T/shut.db" /next 1
await 30 "$KVMIRROR" store exists "$B/shut" /next
equal "left alone" theirs "$(zk_do b m:mpw <<<'get /shut/k')"
proc_stop shut || fail "sync --follow: SIGTERM ended with $?"
run_expecting "listed" 0 status --state "$T/shut.state" --list quarantine
check "the reason" grep '^/k[[:space:]].*does not let it be read' out

# ---- ephemerals ----------------------------------------------------------------
note "ephemerals, whose copies go with them"
mkfifo life
exec 8<>life
proc_start owner bash -c "exec '$ZKHAND' $(zk_endpoints a) <life"
printf 'put /eph/stays 1\nephemeral /eph/goes 2\nsay made\n' >&8
await 20 grep -q made owner.log
run_expecting "skipped" 0 sync "$A/eph?ephemerals=skip" "sqlite:$T/skip.db" \
	--state "$T/state-skip"
run_expecting "not there" 1 store exists "sqlite:$T/skip.db" /goes
route a /eph b /eph
follow
equal "mirrored" 2 "$(zk_do b <<<'get /eph/goes')"
equal "as an ephemeral one" 1 "$(zk_do b <<<'stat /eph/goes' | cut -d' ' -f5)"
proc_kill owner
exec 8>&-
await 30 target_is /goes ""
follow_stop

# ---- which znodes are keys -----------------------------------------------------
note "another choice of keys is a reconcile"
zk_do a <<-END
	put /view/dir inner
	put /view/dir/leaf one
END
view_conf() {
	cat >view.yaml <<-END
		state: $T/view.state
		routes:
		  - {name: view, source: "$A/view$1", target: "sqlite:$T/view.db"}
	END
}
view_has() { equal "$1" "$2" "$("$KVMIRROR" store get "sqlite:$T/view.db" "$1")"; }
view_conf "?data=leaves"
agent_start view run -c view.yaml
await 30 "$KVMIRROR" store exists "sqlite:$T/view.db" /dir/leaf
run_expecting "an inner znode is no key" 1 store exists "sqlite:$T/view.db" /dir
view_conf ""
proc_signal view HUP
await 30 "$KVMIRROR" store exists "sqlite:$T/view.db" /dir
view_has /dir inner
view_has /dir/leaf one
proc_stop view || fail "run: SIGTERM ended with $?"
# ---- another choice of keys ----------------------------------------------------
note "an agent that is started with another choice of keys reconciles"
zk_do a <<<'put /view/dir 1'
zk_do a <<<'put /view/dir/leaf 2'
route a /view b /view
follow
await 30 target_is /dir 1
follow_stop
SOURCE="$SOURCE?data=leaves" follow
await 30 target_is /dir ""
equal "a leaf still" 2 "$(target_get /dir/leaf)"
follow_stop
follow
await 30 target_is /dir 1
follow_stop

# ---- ZooKeeper to ZooKeeper ----------------------------------------------------
note "null data and ACLs, ZooKeeper to ZooKeeper"
zk_do a m:mpw <<-END
	null /zz/null
	put /zz/empty
	put /zz/both/child 1
	put /zz/both 2
	put /zz/mine 3
	closeoff /zz/mine
END
export M_PW=m:mpw
sync "$A/zz?digest=env:M_PW&acls=copy" "$B/zz?digest=env:M_PW&acls=copy"
check "the znode with null data" test -n "$(zk_do b m:mpw <<<'stat /zz/null')"
zk_do b m:mpw <<<'dump /zz' >zz.b
zk_do a m:mpw <<<'dump /zz' >zz.a
check "the same" cmp zz.a zz.b
check "empty data is listed" grep -q '^/empty' zz.b
! grep -q null zz.b || fail "null became empty"
! zk_do b <<<'get /zz/mine' 2>/dev/null || fail "the ACL was not carried"
run_expecting "diff" 0 diff "$A/zz?digest=env:M_PW" "$B/zz?digest=env:M_PW"

# Directories with an ACL: there after the first copy, followed, and emptied.
is_closed() { ! zk_do b <<<"get $1" >/dev/null 2>&1; }
anyone_reads() { zk_do b <<<"get $1" >/dev/null 2>&1; }
znode_is_gone() { [ -z "$(zk_do b m:mpw <<<"stat $1")" ]; }
for reader in fast general; do
	note "ACLs of directories, reader=$reader"
	zk_do a m:mpw <<-END
		null /$reader/dir
		closeoff /$reader/dir
		put /$reader/dir/a 1
		put /$reader/plain/a 1
	END
	SOURCE="$A/$reader?digest=env:M_PW&acls=copy&reader=$reader"
	TARGET="$B/$reader?digest=env:M_PW&acls=copy"
	STATE=$T/state-$reader AGENT=agent-$reader
	run_expecting "first copy" 0 sync "$SOURCE" "$TARGET" --state "$STATE"
	is_closed /$reader/dir || fail "the directory's ACL was not carried"
	anyone_reads /$reader/plain || fail "a directory that is open was closed off"
	equal "below it" 1 "$(zk_do b m:mpw <<<"get /$reader/dir/a")"
	follow
	zk_do a m:mpw <<-END
		null /$reader/live
		closeoff /$reader/live
		null /$reader/live
		put /$reader/live/a 1
		del /$reader/dir/a
		put /$reader/last 1
	END
	await 30 anyone_reads /$reader/last
	await 30 znode_is_gone /$reader/dir/a
	await 30 is_closed /$reader/live
	is_closed /$reader/dir || fail "it went with its last child"
	zk_do a m:mpw <<<"delall /$reader/dir"
	await 30 znode_is_gone /$reader/dir
	follow_stop
	run_expecting "the same" 0 diff "$SOURCE" "$TARGET"
done

note "a leaf of null data that had more children than one write deletes"
store_fill a /leaf/dir 1 300 v
route a /leaf b /leaf
run_expecting "first copy" 0 sync "$SOURCE" "$TARGET" --state "$STATE"
for ((i = 1; i <= 300; i++)); do echo "del /leaf/dir/k$i"; done | zk_do a
zk_do a <<<'null /leaf/dir'
run_expecting "they go" 0 sync "$SOURCE" "$TARGET" --state "$STATE" --max-delete 100%
run_expecting "it stays, and is null" 0 diff "$SOURCE" "$TARGET"
