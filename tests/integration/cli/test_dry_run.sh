#!/usr/bin/env bash
# test_dry_run.sh: a dry run says what the run behind it does: which keys it puts,
# deletes, holds and leaves out, its exit code and its last word. Over files; what a
# server's rights and leases add is in test_consul_rights.sh, test_zk_hidden.sh and
# test_owners.sh.
. "$(dirname "$0")/../../fixtures/lib.sh"
need sqlite3
need jq
cd "$T" || exit 1

sql_in() { sqlite3 -cmd '.timeout 10000' "$1.db" "$2" || fail "sql $*"; }
# keys_sql FROM TO VALUE: as rows.
keys_sql() {
	printf "WITH RECURSIVE n(i) AS (SELECT %s UNION ALL SELECT i + 1 FROM n
		WHERE i < %s) INSERT OR REPLACE INTO kv(key, value)
		SELECT printf('/k%%04d', i), '%s' FROM n;" "$@"
}
# sync_all CODE_VAR OPTION...: a run; out.json has its lines, out.err its last word.
sync_all() {
	local code=0

	"$KVMIRROR" sync sqlite:a.db sqlite:b.db --state state --json --quiet \
		--log-level error "${@:2}" >out.json 2>out.err || code=$?
	grep '^kvmirror: ' out.err | grep -v 'saved and replaced\|To undo\|the saved values\|saved more than once' >last
	printf -v "$1" %s "$code"
}
planned_keys() {
	jq -r "select(.action == \"$1\").key" plan.json | LC_ALL=C sort
}
target_rows() { sql_in b "SELECT key || ' ' || value FROM kv" | LC_ALL=C sort; }
names() { cut -d' ' -f1 "$@" | LC_ALL=C sort -u; }

CONFLICTS=0
# agrees WHAT HOLDS OPTION...: a dry run, and then the run; HOLDS deletes wait.
agrees() {
	local what=$1 holds=$2 planned done

	shift 2
	target_rows >before
	sync_all planned --dry-run "$@"
	mv out.json plan.json
	sed '/sync: warning: /d' last >plan.last # only a dry run has findings
	target_rows | cmp -s - before || fail "$what: the dry run wrote"
	sync_all done "$@"
	target_rows >after
	equal "$what: exit code" "$planned" "$done"
	diff plan.last last || fail "$what: another last word"
	[ "$holds" != 0 ] ||
		equal "$what: saved" "$(jq 'select(.plan).would_save' plan.json)" \
			"$(jq '.replaced.values // 0' out.json)"
	equal "$what: deleted" "$(planned_keys delete)" \
		"$(LC_ALL=C comm -23 <(names before) <(names after))"
	equal "$what: written" "$(planned_keys put)" \
		"$(LC_ALL=C comm -13 before after | names)"
	equal "$what: conflicts" "$(jq 'select(.plan).plan.conflicts' plan.json)" \
		$(($(jq .conflicts out.json) - CONFLICTS))
	CONFLICTS=$(jq .conflicts out.json)
	equal "$what: planned to wait" "$holds" "$(planned_keys hold | wc -l)"
	equal "$what: waits" "$holds" "$(jq .held_keys out.json)"
	equal "$what: the sum" "$holds" \
		"$(jq 'select(.plan).plan.hold' plan.json)"
}

check "make a file" "$KVMIRROR" store put sqlite:a.db /k0000 v
check "make a file" "$KVMIRROR" store put sqlite:b.db /foreign theirs
sql_in a "$(keys_sql 1 99 v)"
agrees "the first copy" 0
sql_in a "DELETE FROM kv WHERE key < '/k0010'; $(keys_sql 20 29 w) $(keys_sql 100 109 v)"
sql_in b "UPDATE kv SET value = 'theirs' WHERE key = '/k0050'"
agrees "some changes" 0
sql_in a "DELETE FROM kv WHERE key < '/k0070'"
agrees "many deletes" 60
agrees "and once more" 60
sql_in a "$(keys_sql 200 500 v)"
agrees "new keys do not end the hold" 60
agrees "a person does" 0 --max-delete 70
sql_in a "DELETE FROM kv"
agrees "an empty source" 341
agrees "a bound that is no answer" 341 --max-delete 500
sql_in a "$(keys_sql 70 109 v) $(keys_sql 200 500 v)"
agrees "it is back" 0
agrees "foreign keys beyond the bound" 1 --delete all --max-delete 0
sql_in a "INSERT INTO kv(key, value) VALUES('loose', 1); $(keys_sql 300 301 w)"
agrees "foreign keys that may go" 0 --delete all --max-delete 100%
agrees "a name without a slash" 0
sql_in a "DELETE FROM kv WHERE key = 'loose' OR key > '/k0200'"
agrees "allowed" 0 --max-delete 100%

# What an agent had written when it was killed is its own.
sync_killed_at() { # POINT
	proc_start killed env "KVMIRROR_POINTS=$1=kill" "$KVMIRROR" sync \
		sqlite:a.db sqlite:b.db --state state --quiet
	proc_wait killed
	equal "killed" 137 $?
}
sql_in a "$(keys_sql 1 9 x) $(keys_sql 70 79 x)"
sync_killed_at apply.write_answered
sql_in a "DELETE FROM kv WHERE key < '/k0005'; $(keys_sql 5 7 y) $(keys_sql 70 74 y)"
agrees "behind a killed agent" 0 --max-delete 100%
