#!/usr/bin/env bash
# test_cli_sqlite.sh: every command of the command line against the embedded
# store, and what each says and does about bad input.
TMPDIR=/tmp # another user must reach $T, and the build may be in a private folder
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq sqlite3 setpriv

export XDG_STATE_HOME=$T/xdg
SAMPLES=$FIXTURES/../../conf/samples
cd "$T" || exit 1

says_following() { "$KVMIRROR" "$@" | grep -q ': in sync'; }
raw_sql() { sqlite3 "$@"; }
fill_by_sql() { raw_sql "$1" "$2" || fail "sqlite3 $1"; }

# ---- usage -------------------------------------------------------------------
run_expecting "version" 0 version
out_has "version" "kvmirror "
version=$(sed 's/kvmirror //' out)
run_expecting "version as JSON" 0 version --json
equal "version as JSON" "$version string 6" \
	"$(jq -r '"\(.version) \(.build_type | type) \(.backends | length)"' out)"
run_expecting "--version" 0 --version
run_expecting "help" 0 --help
run_expecting "help of a command" 0 sync --help
out_has "help of a command" "--max-delete"
! grep -q newest out || fail "help offers what is always refused: newest"
run_expecting "help of status" 0 status --help
run_expecting "help of wait" 0 wait --help
out_has "help of wait" "1  a decision is needed"
expect_error "no such policy" 2 "target-wins, stop" sync sqlite:a sqlite:b --conflict x
! grep -q newest err || fail "an error offers what is always refused: newest"
run_expecting "no command" 2
expect_error "unknown command" 2 "frob" frob
expect_error "an action of ctl" 2 "did you mean ctl pause?" pause
expect_error "unknown option" 2 "--frob" sync sqlite:a sqlite:b --frob
expect_error "an ambiguous abbreviation" 2 "unknown option --conf" sync sqlite:a sqlite:b --conf stop
expect_error "a unique abbreviation" 2 "target-wins, stop" sync sqlite:a sqlite:b --confl x
expect_error "missing argument" 2 "missing" sync sqlite:a
expect_error "lock without a command" 2 "COMMAND is missing" store lock sqlite:a /x
expect_error "admin" 3 "no agent answers at none.sock" status --admin unix:none.sock
run_expecting "backends" 0 backends
out_has "backends" "sqlite"
out_has "backends" "etcds"
run_expecting "backends --json" 0 backends --json
out_has "backends --json" '"name":"etcd"'
for name in zk zks ZooKeeper; do
	run_expecting "one backend" 0 backends "$name" --json
	equal "backends $name" zookeeper "$(jq -r .name out)"
done
expect_error "an unknown backend" 2 "no store is called 'redis'" backends redis

# ---- help --------------------------------------------------------------------
run_expecting "help" 0 --help
commands=$(awk '/^  kvmirror [a-z]+  +[a-z]/ { print $2 }' out)
equal "the groups" "Copy Run Switch" "$(awk '/^[A-Z][a-z]* [a-z ]*:$/ { print $1 }' out | xargs)"
commands+=$(sed -n 's/^Also://p' out | tr -d ,)
equal "commands" 18 "$(wc -w <<<"$commands")"
for command in $commands; do
	run_expecting "help of $command" 0 "$command" --help
	sed -n 2p out | grep -q "kvmirror $command" || fail "$command: no example first"
	! grep -E '.{80}|--[a-z-]+ [A-Z:]{4,}[a-z]' out || fail "$command: garbled help"
	out_has "help of $command" "Exit codes:"
	case $command in
	run | check | init | status | version) ! grep '^  1  ' out || fail "$command never exits with 1" ;;
	esac
done
run_expecting "help of sync" 0 sync --help
equal "the first option of sync" --follow "$(grep -m1 -o '^  -., --[a-z]*' out | cut -c7-)"
equal "an option is listed once" 1 "$(grep -c '^      --include' out)"

# ---- init --------------------------------------------------------------------
for name in plain 'a #b: c' "it's \"x\" \\n" '{[*&!|>' '${A}$${B}' ' blank ' $'tab\tline\nend\x7f' \
	$'\xc3\xa4\xc2\x85\xe2\x80\xa8\xef\xbf\xbf\xf0\x9f\x98\x80'; do
	run_expecting "init" 0 store put "sqlite:from $name?prefix=/p" /k "$name"
	run_expecting "init" 0 init "sqlite:from $name?prefix=/p&poll=2s" "sqlite:to $name"
	mv out init.yaml
	run_expecting "check of what init printed" 0 check init.yaml
	run_expecting "init keeps the URIs" 0 store put "sqlite:to $name" /other 1
	run_expecting "init keeps the URIs" 1 diff -c init.yaml
	out_has "init keeps the source" "missing /k"
	out_has "init keeps the target" "extra /other"
done
sed -i -E 's/^( *)# ( *[a-z]+:( |$))/\1\2/' init.yaml
run_expecting "the settings in init's comments" 0 check init.yaml
grep -q '^    exclude:' init.yaml || fail "no setting was uncommented"
while read -r source target name; do
	run_expecting "init" 0 init "$source" "$target"
	equal "the name of a route from $source" "$name" "$(sed -n 's/^  - name: //p' out)"
done <<'IN'
zk://zk1:2181/service/batman etcd://etcd1:2379/app batman
dir:config etcd://etcd1:2379/app app
zk://zk1:2181 etcd://etcd1:2379 zk-to-etcd
etcd://e1/a%20b consul://c1/-x etcd-to-consul
etcd://e1/null sqlite:copy.db etcd-to-sqlite
IN
expect_error "init: a bad option" 2 "init: target" init sqlite:a 'sqlite:b?frob=1'
out_is "init prints nothing after an error" ""
expect_error "init: one store twice" 2 "init: " init sqlite:a sqlite:a
for bytes in $'\xff' $'\xc3' $'\xc0\x80' $'\xed\xa0\x80'; do
	expect_error "init: not UTF-8" 2 "%XX" init "sqlite:$bytes" sqlite:b
done

# ---- an address in place of a URI ----------------------------------------------
while read -r address hint; do
	expect_error "$address" 2 "$hint" sync "$address" sqlite:b
	expect_error "$address" 2 "$hint" store get "$address" /k
	printf 'routes:\n- {name: a, source: "sqlite:a", target: "%s"}\n' "$address" >address.yaml
	expect_error "$address in a file" 2 "$hint" check address.yaml
done <<'LIST'
http://localhost:2379 write etcd:// instead of http://
localhost:1 put zk://, etcd:// or consul:// before the address
. for a folder, write dir:.
LIST

# ---- check -------------------------------------------------------------------
for sample in "$SAMPLES"/*.yaml; do
	run_expecting "sample ${sample##*/}" 0 check -c "$sample"
	out_has "sample" "ok"
done
expect_error "check without a file" 2 "kvmirror check FILE" check
expect_error "check of no file" 2 "none.yaml" check -c none.yaml
cat >typo.yaml <<-'END'
	state: s.db
	routes:
	  - name: a
	    source: sqlite:a.db
	    target: sqlite:b.db
	    conflit: stop
END
expect_error "typo" 2 "typo.yaml:6: unknown setting 'conflit'" check -c typo.yaml
expect_error "typo, run" 2 "typo.yaml:6: unknown setting 'conflit'" run typo.yaml
sed 's/conflit: stop/conflict: soon/' typo.yaml >typo2.yaml
expect_error "bad value" 2 "typo2.yaml:6: conflict: 'soon'" check -c typo2.yaml
sed 's/conflit: stop/conflict: stop/; s/sqlite:b.db/frob:b/' typo.yaml >typo3.yaml
expect_error "bad scheme" 2 "typo3.yaml:3: route 'a': target" check -c typo3.yaml
sed 's/conflit: stop/conflict: stop/; s/b.db/b.db?frob=1/' typo.yaml >typo4.yaml
expect_error "bad option" 2 "unknown option;" check -c typo4.yaml
# Variables: status needs only those of `state`.
cat >vars.yaml <<-'END'
	state: ~/vars.db
	routes:
	  - {name: a, source: 'sqlite:v1.db?busy_timeout=${WAIT}', target: 'sqlite:v2.db'}
END
expect_error "unset variable" 2 "vars.yaml:3: source: the environment variable WAIT is not set" check vars.yaml
WAIT=hunter22 expect_error "wrong variable" 2 "busy_timeout: '\${...}' is not valid" check vars.yaml
run_expecting "a source" 0 store put sqlite:v1.db /k v
run_expecting "a state file" 0 sync sqlite:v1.db sqlite:v2.db --state vars.db
HOME=$PWD run_expecting "status without the variable" 0 status -c vars.yaml
sed 's/${WAIT}/env:WAIT/' vars.yaml >vars2.yaml
HOME=$PWD run_expecting "status without an env: variable" 0 status -c vars2.yaml
mkdir ./~ && touch ./~/vars.db
WAIT=1s HOME=/home/x expect_error "literal state" 2 "/home/x/vars.db, but a state file exists under the literal path ~/vars.db" check vars.yaml
rm -r ./~
sed "s/conflit/conflict/; 1i admin: {listen: 'localhost:7'}\nhealth: {listen: ':7'}" typo.yaml >ports.yaml
expect_error "one port twice" 2 "ports.yaml:2: health: listen: admin already uses" check ports.yaml
sed 's/conflit/conflict/; s/ s.db/ b.db/' typo.yaml >paths.yaml
expect_error "state is a store" 2 "paths.yaml:3: route 'a': b.db is also the state file" check paths.yaml
sed 's/conflit/conflict/; s/ s.db/ ./' typo.yaml >paths.yaml
expect_error "state is a directory" 2 "paths.yaml:1: 'state' must be the path of a regular" check paths.yaml
# All mistakes at once, in the order of their lines.
cat >three.yaml <<-'END'
	routes:
	  - {name: a, source: 'frob:a', target: 'sqlite:b.db'}
	  - {name: b, source: 'sqlite:a.db', target: 'sqlite:a.db'}
	  - {name: c, source: 'sqlite:a.db', target: 'sqlite:c.db', conflit: stop}
END
refuse "three mistakes" 2 "$KVMIRROR" check -c three.yaml
equal "lines with a mistake" "2 3 4" \
	"$(sed -n 's/^kvmirror: three.yaml:\([0-9]*\): .*/\1/p' check.out | xargs)"

# routes_refused "WHAT IT SAYS" SOURCE TARGET...: as `run` would refuse these routes.
routes_refused() {
	local says=$1 n=0

	shift
	echo 'routes:' >refused.yaml
	while [ $# -gt 0 ]; do
		echo "  - {name: r$n, source: '$1', target: '$2'}" >>refused.yaml
		n=$((n + 1))
		shift 2
	done
	expect_error "check: $*" 2 "$says" check -c refused.yaml
}
routes_refused "overlap" etcd://a/x etcd://b:2379,a:2379/x/y
routes_refused "overlap" sqlite:new.db "sqlite:$T/new.db?prefix=/a"
routes_refused "r0, r2, r1 form a cycle" etcd://a/x zk://b/x zk://b/x/y consul://c \
	consul://c/z etcd://a
routes_refused "names no endpoint" etcd:/app sqlite:a.db
routes_refused "names no endpoint" 'zk:/app?digest=cred:absent' sqlite:a.db
routes_refused "option mode must be" etcd://a/x 'sqlite:b.db?mode=0755'
routes_refused "cannot be a znode" zk://h/a/../b sqlite:a.db
routes_refused "jute_maxbuffer must be" 'zk://h/a?jute_maxbuffer=1' sqlite:a.db
routes_refused "needs the options user and password" sqlite:a.db 'zk://h/a?sasl=digest-md5'
routes_refused "base_path must look like" 'consul://h/a?base_path=x' sqlite:a.db
routes_refused "are for the scheme etcds" 'etcd://h/a?ca=x' sqlite:a.db
routes_refused "password needs option user" 'etcd://h/a?password=cred:etcd' sqlite:a.db
run_expecting "check: files and credentials of another machine" 0 check -c <(
	cat <<-'END'
		routes:
		  - name: a
		    source: etcds://a/x?ca=/none&user=joe&password=cred:etcd
		    target: zks://b/x?ca=cred:ca&digest=cred:zk
	END
)
cat >refused.yaml <<-'END'
	routes:
	  - {name: a, source: etcd://a/x, target: zk://b/x, escape: percent}
	  - {name: b, source: zk://b/x, target: etcd://a/x}
END
expect_error "check: a pair of two escapes" 2 "the same escape" check -c refused.yaml
run_expecting "check: a pair, and on from there" 0 check -c <(
	cat <<-'END'
		routes:
		  - {name: a, source: etcd://a/x, target: zk://b/x}
		  - {name: b, source: zk://b:2181/x, target: etcd://a:2379/x}
		  - {name: c, source: zk://b/x, target: consul://c}
	END
)

# ---- store -------------------------------------------------------------------
A=sqlite:a.db
B=sqlite:b.db
expect_error "get from no file" 2 "a.db" store get $A /x
run_expecting "put" 0 store put $A /x hello
run_expecting "get" 0 store get $A /x
out_is "get" hello
equal "get: bytes as they are" 5 "$(stat -c %s out)"
run_expecting "get --json" 0 store get $A /x --json
out_has "get --json" '"value":"aGVsbG8="'
run_expecting "exists" 0 store exists $A /x
out_is "exists" true
run_expecting "exists not" 1 store exists $A /nope
out_is "exists not" false
expect_error "get of a missing key" 1 "/nope" store get $A /nope
expect_error "delete of a missing key" 1 "/nope" store delete $A /nope
expect_error "key without slash" 2 "begin with '/'" store put $A x y
expect_error "no key" 2 "KEY is missing" store get $A
expect_error "no value" 2 "VALUE is missing" store put $A /x
expect_error "unknown call" 2 "frob" store frob $A
printf 'a\0b\n' | "$KVMIRROR" store put $A /bin - || fail "put from stdin"
run_expecting "get of bytes" 0 store get $A /bin
equal "bytes" 6100620a "$(od -An -tx1 out | tr -d " \n")"
run_expecting "put below" 0 store put $A /d/one 1
run_expecting "put below" 0 store put $A /d/two 2
run_expecting "put beside" 0 store put $A /dx 3
run_expecting "list" 0 store list $A /d
out_is "list" "$(printf '/d/one\n/d/two')"
run_expecting "list all" 0 store list $A
out_is "list all" "$(printf '/bin\n/d/one\n/d/two\n/dx\n/x')"
run_expecting "tree" 0 store tree $A /d
out_is "tree" "$(printf '/d/one\t1\n/d/two\t2')"
expect_error "list of nothing" 1 "/none" store list $A /none
run_expecting "prefix" 0 store list "$A?prefix=/d"
out_is "prefix" "$(printf '/one\n/two')"
run_expecting "delete --recursive" 0 store delete $A /d --recursive --json
out_has "delete --recursive" '"deleted":2'
run_expecting "beside stays" 0 store exists $A /dx
fill_by_sql a.db "INSERT INTO kv(key, value) VALUES(x'2f66ff', 'odd'), ('/sp ace%', 'p')"
run_expecting "odd keys" 0 store list $A
out_has "odd keys" "/f%FF"
out_has "odd keys" "/sp ace%25"
run_expecting "odd keys, JSON" 0 store list $A --json
out_has "odd keys, JSON" '"key_b64":"L2b/"'

# watch: what came since an index, then as it comes, then SIGTERM
agent_start watch store watch $A
await 20 grep -q init watch.log
run_expecting "put while watched" 0 store put $A /w 1
await 20 grep -q "/w" watch.log
run_expecting "delete while watched" 0 store delete $A /w
await 20 grep -q "delete" watch.log
proc_stop watch || fail "watch: SIGTERM ended with $?"
first=$(head -n 1 watch.log | cut -f 1)
run_expecting "watch --index" 0 store watch $A --index "$first" --count 1
out_has "watch --index" "$(printf 'delete\t/w')"
run_expecting "watch of one key" 0 store watch $A /w --index "$first" --count 1 --json
out_has "watch of one key" '"key":"/w"'

# what cannot be written is an error
code=0
"$KVMIRROR" store tree $A >/dev/full 2>err || code=$?
equal "full disk behind standard output" 3 $code
grep -q "standard output" err || fail "full disk: $(cat err)"
code=0
{ "$KVMIRROR" store tree $A 2>err || echo $? >code; } | true
equal "closed pipe" 3 "$(cat code 2>/dev/null || echo 0)"

# ---- sync --------------------------------------------------------------------
fill_by_sql a.db "DELETE FROM kv; INSERT INTO kv(key, value) VALUES
	('/a', '1'), ('/b/c', '2'), ('/tmp/x', '3'), (x'2f66ff', 'odd')"

# a dry run writes nothing, nowhere
run_expecting "dry run" 0 sync --dry-run $A $B
out_has "dry run" "put /a"
out_has "dry run" "4 keys to copy"
[ ! -e b.db ] || fail "dry run made the target"
[ ! -e xdg ] || fail "dry run made a state"
run_expecting "dry run, JSON" 0 sync --dry-run --json $A $B
out_has "dry run, JSON" '{"action":"put","key":"/a"}'

run_expecting "sync" 0 sync $A $B
grep -qx 'index [0-9]*' out || fail "sync: $(cat out)"
equal "sync" 4 "$(raw_sql b.db 'SELECT count(*) FROM kv')"
run_expecting "diff" 0 diff $A $B
out_is "diff" ""
run_expecting "sync again" 0 sync $A $B --json --quiet
out_has "sync again" '"index":'
out_has "sync again" '"written":0'
[ ! -s err ] || fail "--quiet: $(cat err)"
run_expecting "dry run of nothing" 0 sync --dry-run $A $B
out_has "dry run of nothing" "plan: nothing to do"

# status, by pair, by file, by folder
run_expecting "status" 0 status $A $B --json
out_has "status" '"phase":"STOPPED"'
out_has "status" '"keys":4'
out_has "status" '"held":null'
STATE=$(ls "$T"/xdg/kvmirror/*.db)
run_expecting "status --state" 0 status --state "$STATE"
out_has "status --state" "sync: done, 4 keys"
run_expecting "status of the folder" 0 status --verbose
out_has "status of the folder" "$STATE"
# another pair leaves that ledger alone, and says so
run_expecting "another source" 0 store put sqlite:pair.db /p 1
expect_error "another pair's state" 2 "a separate --state file" \
	sync sqlite:pair.db sqlite:pair2.db --state "$STATE"
expect_error "the same, planned" 2 "a separate --state file" \
	sync sqlite:pair.db sqlite:pair2.db --state "$STATE" --dry-run
run_expecting "status after another pair" 0 status --state "$STATE"
out_has "status after another pair" "The target has 4 keys"
expect_error "status of no file" 3 "none.db" status --state none.db
expect_error "status of no route" 2 "named 'x'; the only route is sync" status --state "$STATE" x
expect_error "status --list what" 2 "--list 'x'" status --list x

# diff: all three kinds, both formats, odd keys
fill_by_sql b.db "UPDATE kv SET value = 'other' WHERE key = CAST('/a' AS BLOB) OR key = '/a'"
fill_by_sql b.db "INSERT INTO kv(key, value) VALUES('/extra', 'e')"
run_expecting "put odd" 0 store put $A /b/d new
fill_by_sql a.db "INSERT INTO kv(key, value) VALUES(x'2f67ff', 'x')"
run_expecting "diff of much" 1 diff $A $B
out_is "diff of much" "$(printf 'changed /a\nmissing /b/d\nextra /extra\nmissing /g%%FF')"
run_expecting "diff --json" 1 diff $A $B --json
out_has "diff --json" '{"kind":"changed","key":"/a","source_index":'
out_has "diff --json" '"kind":"missing","key_b64":"L2f/"'
out_has "diff --json" '"kind":"extra","key":"/extra","source_index":null'
equal "diff --json" 4 "$(grep -c '^{.*}$' out)"
run_expecting "diff --owned" 1 diff $A $B --owned
out_is "diff --owned" "$(printf 'changed /a\nmissing /b/d\nmissing /g%%FF')"
run_expecting "diff, filtered" 0 diff $A $B --include '/tmp/**'
run_expecting "diff --repair" 0 diff $A $B --repair
run_expecting "diff after repair" 1 diff $A $B
out_is "diff after repair" "extra /extra"
run_expecting "diff --owned after repair" 0 diff $A $B --owned
run_expecting "status --list foreign" 0 status $A $B --list foreign
out_is "status --list foreign" /extra
run_expecting "status --list foreign --json" 0 status $A $B --list foreign --json
out_has "status --list foreign --json" '{"route":"sync","key":"/extra"}'
run_expecting "status --key, owned" 0 status $A $B --key /a
out_has "status --key, owned" "mirrored"
run_expecting "status --key, foreign" 0 status $A $B --key /extra --json
out_has "status --key, foreign" '"foreign":true'
run_expecting "status --key, unknown" 0 status $A $B --key /none
out_has "status --key, unknown" "not known"

# --repair without a state deletes nothing, and leaves no state
run_expecting "repair without a state" 1 diff $A $B --repair --delete all --state none.db
run_expecting "extra is still there" 0 store exists $B /extra
[ ! -e none.db ] || fail "repair made a state"

# conflicts: journaled; `stop` holds
run_expecting "conflict" 0 store put $B /b/c theirs
run_expecting "sync, a drift is repaired" 0 sync $A $B
run_expecting "repaired" 0 store get $B /b/c
out_is "repaired" 2
run_expecting "conflict under stop" 0 store put $B /new theirs
run_expecting "conflict under stop" 0 store put $A /new ours
expect_error "conflict under stop" 1 "held" sync $A $B --conflict stop
run_expecting "left alone" 0 store get $B /new
out_is "left alone" theirs
run_expecting "source wins" 0 sync $A $B
run_expecting "status --list conflicts" 0 status $A $B --list conflicts
out_has "status --list conflicts" "/new"
run_expecting "status --list conflicts" 0 status $A $B --list conflicts --json
out_has "status --list conflicts" '"source_hash":'

# deletes: told ones are carried out; --delete all takes foreign ones, too
run_expecting "delete" 0 store delete $A /new
run_expecting "sync a delete" 0 sync $A $B
run_expecting "deleted" 1 store exists $B /new
run_expecting "sync --delete all" 0 sync $A $B --delete all
run_expecting "foreign deleted" 1 store exists $B /extra
run_expecting "equal" 0 diff $A $B

# filters: what falls out is released, not deleted
run_expecting "filter" 0 sync $A $B --exclude '/tmp/**'
run_expecting "released" 0 store exists $B /tmp/x
run_expecting "filter off" 0 sync $A $B

# ---- bad input -----------------------------------------------------------------
expect_error "unknown scheme" 2 "no backend for the scheme frob" sync frob:a $B
expect_error "unknown option of a URI" 2 "unknown option; the options are: prefix, log" sync "$A?frob=1" $B
expect_error "no URI" 2 "expected a URI" sync here there
expect_error "source not there" 2 "source" sync sqlite:none.db $B
[ ! -e none.db ] || fail "a source was made"
expect_error "overlap" 2 "overlap" sync $A "sqlite:$T/a.db"
expect_error "overlap of prefixes" 2 "overlap" sync "$A?prefix=/a" "$A?prefix=/a/b"
run_expecting "prefixes beside each other" 0 sync "$A?prefix=/b" "$A?prefix=/copy"
run_expecting "undo" 0 store delete $A /copy --recursive
expect_error "unknown policy" 2 "expected one of source-wins, target-wins, stop" sync $A $B --conflict newest
expect_error "dry run that follows" 2 "cannot be combined" sync $A $B --dry-run --follow
expect_error "unreachable source" 3 "127.0.0.1:1" sync --timeout 0.5 etcd://127.0.0.1:1/x $B
expect_error "unreachable target" 3 "127.0.0.1:1" sync --timeout 0.5 $A etcd://127.0.0.1:1/x
expect_error "unreachable, diff" 3 "127.0.0.1:1" diff --timeout 0.5 $A etcd://127.0.0.1:1/x
equal "the reason is logged meanwhile" 1 "$(grep -c '"retrying".*connection refused' err)"
expect_error "unreachable, store" 3 "127.0.0.1:1" store list --timeout 0.5 etcd://127.0.0.1:1/x
equal "the reason is logged meanwhile" 1 "$(grep -c '"retrying".*connection refused' err)"
expect_error "broken state" 3 "$T/typo.yaml" sync $A $B --state "$T/typo.yaml"
grep -q conflit typo.yaml || fail "a file that is no state was written to"

# a state file in use: both who comes second and --repair are told who has it
agent_start holder sync $A $B --follow
await 30 says_following status $A $B
expect_error "state in use" 3 "$(proc_pid holder)" sync $A $B
run_expecting "put for repair" 0 store put $A /later 1
await 30 "$KVMIRROR" store exists $B /later
run_expecting "delete at the target" 0 store delete $B /tmp/x
expect_error "repair while held" 3 "$(proc_pid holder)" diff $A $B --repair
run_expecting "status beside an agent" 0 status $A $B --json
out_has "status beside an agent" '"phase":"FOLLOWING"'
run_expecting "dry run beside an agent" 0 sync --dry-run $A $B
proc_signal holder USR1
await 20 grep -q '"msg":"status"\|msg=status' holder.log
proc_stop holder || fail "--follow: SIGTERM ended with $?"
grep -q '^index [0-9]' holder.log || fail "--follow: no index at the end"
run_expecting "nothing is lost" 0 sync $A $B
run_expecting "equal" 0 diff $A $B

# no permission; as root, which may all, by somebody else
as_nobody() {
	if [ "$(id -u)" = 0 ]; then
		setpriv --reuid 65534 --regid 65534 --clear-groups "$@"
	else
		"$@"
	fi
}
chmod 755 "$T"
install "$KVMIRROR" program
if as_nobody test -x "$T/program"; then
	mkdir closed
	chmod 555 closed
	cp a.db plain.db
	chmod 444 plain.db
	code=0
	as_nobody "$T/program" sync sqlite:plain.db sqlite:closed/t.db \
		--state closed/s.db >out 2>err || code=$?
	equal "no permission for the state" 3 $code
	equal "no permission: one line" 1 "$(grep -c '^kvmirror: ' err)"
	grep -q "closed/s.db" err || fail "no permission: $(cat err)"
	mkdir open
	chmod 777 open
	code=0
	as_nobody "$T/program" sync sqlite:plain.db sqlite:closed/t.db \
		--state open/s.db >out 2>err || code=$?
	equal "no permission for the target" 3 $code
	grep -q "closed/t.db" err || fail "no permission: $(cat err)"
	chmod 000 plain.db
	code=0
	as_nobody "$T/program" sync sqlite:plain.db sqlite:open/t.db \
		--state open/s.db >out 2>err || code=$?
	equal "no permission for the source" 3 $code
	grep -q "plain.db" err || fail "no permission: $(cat err)"
	cp typo.yaml secret.yaml
	chmod 000 secret.yaml
	code=0
	as_nobody "$T/program" check -c secret.yaml >out 2>err || code=$?
	equal "no permission for the configuration" 2 $code
	# run_expecting: the others go on, and it comes when the permission does
	mkdir wait
	chmod 777 wait
	cp a.db wait/a.db
	cp a.db wait/b.db
	chmod 666 wait/a.db
	chmod 000 wait/b.db
	cat >wait.yaml <<-END
		state: $T/wait/s.db
		routes:
		  - {name: shut, source: 'sqlite:$T/wait/b.db', target: 'sqlite:$T/wait/tb.db'}
		  - {name: open, source: 'sqlite:$T/wait/a.db', target: 'sqlite:$T/wait/ta.db'}
	END
	run_as=()
	[ "$(id -u)" != 0 ] ||
		run_as=(setpriv --reuid 65534 --regid 65534 --clear-groups)
	proc_start patient "${run_as[@]}" "$T/program" run -c wait.yaml
	await 30 "$T/program" store exists sqlite:wait/ta.db /a
	proc_alive patient || fail "run: one closed store ended it"
	grep -q "wait/b.db" patient.log || fail "run: the closed store is not told"
	chmod 666 wait/b.db
	await 60 "$T/program" store exists sqlite:wait/tb.db /a
	proc_stop patient || fail "run: SIGTERM ended with $?"
else
	skip_part "the user nobody cannot run a program in /tmp"
fi

# disk full: at the target, at the state
on_small_disk() {
	unshare -m sh -c 'mount -t tmpfs -o size=400k none "$0" && exec "$@"' \
		"$@" 2>err
}
mkdir small
if unshare -m sh -c 'mount -t tmpfs -o size=400k none "$0"' small 2>err; then
	on_read_only_disk() {
		unshare -m sh -c 'mount --bind -o ro frozen frozen && exec "$@"' - \
			"$KVMIRROR" sync sqlite:frozen/s.db sqlite:thawed.db \
			--state thawed.state >out 2>err
	}
	mkdir frozen
	run_expecting "a source to freeze" 0 store put sqlite:frozen/s.db /k 0
	on_read_only_disk && fail "a WAL file was read on a read-only disk"
	grep -q "read-only file system" err || fail "a read-only disk: $(cat err)"
	fill_by_sql frozen/s.db "PRAGMA journal_mode=DELETE" >/dev/null
	on_read_only_disk || fail "a read-only disk, without WAL: $(cat err)"
	run_expecting "the key from a read-only disk" 0 store get sqlite:thawed.db /k

	run_expecting "a big source" 0 store put sqlite:big.db /k 0
	fill_by_sql big.db "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1
		FROM n WHERE i < 300) INSERT INTO kv(key, value)
		SELECT '/k' || i, hex(randomblob(2000)) FROM n"
	code=0
	on_small_disk small "$KVMIRROR" sync sqlite:big.db sqlite:small/t.db \
		--state full.db --timeout 2 >out || code=$?
	equal "disk full at the target" 3 $code
	equal "disk full: one line" 1 "$(grep -c '^kvmirror: ' err)"
	grep '^kvmirror: ' err | grep -q "small/t.db" ||
		fail "disk full at the target: $(cat err)"
	code=0
	on_small_disk small "$KVMIRROR" sync sqlite:big.db sqlite:t.db \
		--state small/s.db --timeout 2 >out || code=$?
	case $code in
	0) ;; # a ledger of 300 keys may well fit
	3) grep '^kvmirror: ' err | grep -q "small/s.db" ||
		fail "disk full at the state: $(cat err)" ;;
	*) fail "disk full at the state: $code" ;;
	esac
	run_expecting "with room, it goes on" 0 sync sqlite:big.db sqlite:t2.db --state full2.db
	run_expecting "equal" 0 diff sqlite:big.db sqlite:t2.db
else
	skip_part "no mount namespace"
fi

# one state file that cannot be read does not hide the others
mkdir -p xdg2/kvmirror
XDG_STATE_HOME=$T/xdg2 run_expecting "a state" 0 sync $A sqlite:st1.db
XDG_STATE_HOME=$T/xdg2 run_expecting "all states" 0 status
echo "this is no database, nor was it ever" >xdg2/kvmirror/a.db
XDG_STATE_HOME=$T/xdg2 expect_error "all states but one" 3 "a.db" status --verbose
out_has "all states but one" "xdg2/kvmirror/sync-"
XDG_STATE_HOME=$T/xdg2 expect_error "all states but one, JSON" 3 "a.db" status --json
out_has "all states but one, JSON" '"name":"sync"'

# standard streams that are closed: no file takes their place
closed() {
	local what=$1 want=$2 code=0

	shift 2
	"$KVMIRROR" "$@" 2>err >&- || code=$?
	equal "$what" "$want" "$code"
}
run_expecting "a store of its own" 0 store put sqlite:shut.db /x 1
closed "get into a closed output" 3 store get sqlite:shut.db /x
grep -q "cannot write the result" err || fail "closed output: $(cat err)"
# a reader that has enough
head -c 300000 /dev/zero | "$KVMIRROR" store put sqlite:shut.db /wide - >out ||
	fail "a large value"
"$KVMIRROR" store get sqlite:shut.db /wide 2>err | head -c 1 >one
equal "the reader goes" "3 0" "${PIPESTATUS[*]}"
[ ! -s err ] || fail "the reader goes: $(cat err)"
run_expecting "the value" 0 store delete sqlite:shut.db /wide
closed "sync into a closed output" 3 sync sqlite:shut.db sqlite:shut2.db --state shut.state
code=0
"$KVMIRROR" sync sqlite:shut.db sqlite:shut3.db --state shut3.state \
	--log-level debug <&- >&- 2>&- || code=$?
equal "sync without any stream" 3 "$code"
grep -qE '^[0-9]+$' shut3.state-lock || fail "the lock file: $(cat shut3.state-lock)"
equal "the lock file's lines" 1 "$(wc -l <shut3.state-lock)"
run_expecting "nothing is lost" 0 diff sqlite:shut.db sqlite:shut3.db

# a signal before the end: told, and nothing is lost
free_ports 1
proc_start waiting "$KVMIRROR" sync "etcd://127.0.0.1:${PORTS[0]}/x" $B --state w.db
await 20 grep -q trouble waiting.log
proc_signal waiting INT
code=0
proc_wait waiting || code=$?
equal "SIGINT before the end" 3 $code
grep -q "kvmirror: sync: interrupted by a signal" waiting.log || fail "SIGINT is not told"

# a source that is empty all of a sudden: held, nothing is deleted. (Another
# file in its place: its history tells no deletes.)
before=$(raw_sql b.db 'SELECT count(*) FROM kv')
mkdir away
mv a.db* away/
run_expecting "an empty source" 0 store put $A /only 1
run_expecting "an empty source" 0 store delete $A /only
expect_error "an empty source" 1 "held" sync $A $B
equal "nothing is deleted" "$before" "$(raw_sql b.db 'SELECT count(*) FROM kv')"
run_expecting "held is shown" 0 status $A $B --json
grep -q '"held":"' out || fail "held is not shown: $(cat out)"
rm -f a.db*
mv away/a.db* .
run_expecting "the source is back" 0 sync $A $B
run_expecting "equal" 0 diff $A $B

# ---- run -----------------------------------------------------------------------
cat >run.yaml <<-END
	state: $T/run.db
	log: {level: info, format: text}
	routes:
	  - {name: one, source: 'sqlite:a.db', target: 'sqlite:one.db'}
	  - {name: two, source: 'sqlite:a.db?prefix=/b', target: 'sqlite:two.db'}
END
expect_error "run without a file" 2 "-c FILE" run
sed 's/one.db/a.db/' run.yaml >run3.yaml
expect_error "run: overlap" 2 "overlap" run -c run3.yaml
sed "s/run.db/never.db/" run.yaml >run4.yaml
expect_error "status of what never ran" 3 "never.db" status -c run4.yaml

# when files run out, the limit to raise is named
code=0
(ulimit -n 14 && "$KVMIRROR" sync $A sqlite:many.db --state many-s.db \
	--timeout 1 >out 2>err) || code=$?
[ "$code" = 3 ] || fail "too few files: ended with $code"
grep -q 'ulimit -n' err || fail "too few files: $(cat err)"

# one source that is not there stops its own route only
cat >run2.yaml <<-END
	state: $T/run2.db
	log: {level: info, format: text}
	routes:
	  - {name: lost, source: 'sqlite:none.db', target: 'sqlite:lost.db'}
	  - {name: found, source: 'sqlite:a.db', target: 'sqlite:found.db'}
END
agent_start waiting run -c run2.yaml
await 30 says_following status -c run2.yaml found
has_reason() { "$KVMIRROR" status -c run2.yaml lost | grep -q "retrying.*: source: .*no such file"; }
await 30 has_reason
grep -q 'none.db' waiting.log || fail "the lost source is not told"
run_expecting "status of a lost source" 0 status -c run2.yaml --json
out_has "status of a lost source" '"name":"lost"'
run_expecting "the source comes" 0 store put sqlite:none.db /x 1
await 60 says_following status -c run2.yaml lost
proc_stop waiting || fail "run: SIGTERM ended with $?"

agent_start agent run -c run.yaml
await 30 "$KVMIRROR" diff -c run.yaml
await 30 says_following status -c run.yaml one
await 30 says_following status -c run.yaml two
run_expecting "status -c" 0 status -c run.yaml --json
out_has "status -c" '"name":"one","phase":"FOLLOWING"'
out_has "status -c" '"name":"two","phase":"FOLLOWING"'
run_expecting "status of one route" 0 status -c run.yaml two
! grep -q '^one:' out || fail "status of one route: $(cat out)"
expect_error "status of no route" 2 "'three'; the routes are one, two" status -c run.yaml three
run_expecting "follows" 0 store put $A /b/live 1
await 30 "$KVMIRROR" store exists sqlite:two.db /live

# a bad file changes nothing
cp run.yaml good.yaml
echo "frob: 1" >>run.yaml
proc_signal agent HUP
await 20 grep -q "configuration refused.*run.yaml:6" agent.log
sed 's/two.db/a.db/; s/level: info/level: error/' good.yaml >run.yaml
proc_signal agent HUP
await 20 grep -q "configuration refused.*overlap" agent.log
proc_signal agent USR1 # its log is as it was, too
await 20 grep -q "msg=\"\?status" agent.log
sed "s/run.db/run2.db/" good.yaml >run.yaml
proc_signal agent HUP
await 20 grep -q "configuration refused.*restart" agent.log
run_expecting "still follows" 0 store put $A /b/live 2
await 30 sh -c "[ \"\$('$KVMIRROR' store get sqlite:two.db /live)\" = 2 ]"

# a good one: one stays, two changes, three comes
cat >run.yaml <<-END
	state: $T/run.db
	log: {level: info, format: text}
	routes:
	  - {name: three, source: 'sqlite:a.db', target: 'sqlite:three.db'}
	  - {name: two, source: 'sqlite:a.db?prefix=/b', target: 'sqlite:two.db', exclude: [/live]}
	  - {name: one, source: 'sqlite:a.db', target: 'sqlite:one.db'}
END
proc_signal agent HUP
await 20 grep -q "configuration read again" agent.log
await 30 "$KVMIRROR" diff -c run.yaml three
grep -q 'route changed.*two' agent.log || fail "two did not change"
! grep -q 'route changed.*one' agent.log || fail "one changed"
run_expecting "excluded" 0 store put $A /b/live 3
run_expecting "not excluded" 0 store put $A /b/other 3
await 30 "$KVMIRROR" store exists sqlite:two.db /other
run_expecting "excluded" 0 store get sqlite:two.db /live
out_is "excluded" 2
# a line for each key, with the name of its route
run_expecting "a key of others" 0 store put sqlite:three.db /own 1
run_expecting "diff of many" 1 diff -c run.yaml --log-level warn
out_is "diff of many" $'three\textra /own'
run_expecting "diff of one" 1 diff -c run.yaml three --log-level warn
out_is "diff of one" "extra /own"
# and one goes
sed -i '/three/d' run.yaml
proc_signal agent HUP
await 20 grep -q "route removed.*three" agent.log
run_expecting "after the removal" 0 store put $A /b/last 1
await 30 "$KVMIRROR" store exists sqlite:two.db /last
run_expecting "three is left alone" 1 store exists sqlite:three.db /b/last

run_expecting "status of what went" 0 status -c run.yaml --json
out_has "status of what went" '"name":"three","phase":"UNCONFIGURED"'
run_expecting "diff of a file" 0 diff -c run.yaml
run_expecting "diff of a route" 0 diff -c run.yaml two --owned
expect_error "diff of no route" 2 "'three'; the routes are two, one" diff -c run.yaml three
expect_error "options beside -c" 2 "must be in the file" diff -c run.yaml --exclude '/x'
expect_error "repair while the agent runs" 3 "$(proc_pid agent)" diff -c run.yaml --repair
run_expecting "status --key with the file" 0 status -c run.yaml two --key /live
out_has "status --key with the file" "filtered out"
proc_stop agent || fail "run: SIGTERM ended with $?"
run_expecting "status of a stopped agent" 0 status -c run.yaml --json
out_has "status of a stopped agent" '"name":"one","phase":"STOPPED"'

# ---- who may read a file that is made ----------------------------------------
# made FILE UMASK OPTION PERMISSIONS: as `sync` makes it, and the log beside it.
made() {
	(umask "$2" && exec "$KVMIRROR" sync "$A" "sqlite:$1${3:+?$3}" \
		--state "$1.state" >/dev/null 2>&1) || fail "sync to $1"
	equal "permissions of $1" "$4" "$(stat -Lc %a "$1")"
}
made mode1.db 022 '' 600
made mode2.db 077 mode=0644 644
touch mode3.db && chmod 640 mode3.db
made mode3.db 022 mode=0600 640
ln -s mode5.db mode4.db
made mode4.db 022 '' 600
run_expecting "store put" 0 store put sqlite:mode6.db /a 1
equal "permissions after store put" 600 "$(stat -c %a mode6.db)"
agent_start mode sync --follow "$A" "sqlite:mode1.db" --state mode1.db.state
await 20 test -e mode1.db-wal
equal "permissions of the log" 600 "$(stat -c %a mode1.db-wal)"
proc_stop mode || fail "mode: SIGTERM ended with $?"
for mode in 644x 0755 0044 '' -600; do
	expect_error "mode=$mode" 2 "option mode must be" \
		store put "sqlite:mode7.db?mode=$mode" /a 1
done

echo PASS
