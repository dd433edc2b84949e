#!/usr/bin/env bash
# test_last_lines.sh: commands end by saying what has happened, and say it once.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need sqlite3 script jq
. "$(dirname "$0")/../../lib/shell/stores.bash"

export XDG_STATE_HOME=$T/xdg
cd "$T" || fail "cd $T"

# piped CODE ARGUMENTS..., typed CODE ARGUMENTS...: kvmirror without and with a
# terminal. All that it prints goes to the file `said`.
piped() {
	local code=0

	"$KVMIRROR" "${@:2}" >said 2>&1 || code=$?
	equal "${*:2}: exit code ($(cat said))" "$1" "$code"
}
at_terminal() {
	local code=0

	script -qefc "$(printf '%q ' "$KVMIRROR" "${@:2}")" /dev/null </dev/null >raw || code=$?
	tr '\r' '\n' <raw | sed 's/\x1b\[K//g; /^$/d; /^Waiting/d' >said
	equal "${*:2}: exit code ($(cat said))" "$1" "$code"
}
lines_with() { equal "lines with '$2' in: $(cat said)" "$1" "$(grep -cF -- "$2" said)"; }
one_line_with() { lines_with 1 "$1"; }
ends_with() { equal "the last line" "$1" "$(tail -n 1 said)"; }
state_is() {
	piped 0 status "${@:2}" --json
	equal "the status" "$1" "$(jq -r '.routes[0] | "\(.phase) \(.done) \(.health.level)"' said)"
}
expect_etcd_put() { check "put $1" ectl e put "$@"; }

store_start e etcd
E=$(etcd_uri e)
for i in 1 2 3; do
	expect_etcd_put "/app/$i" "$i"
done

note "a plan"
piped 0 sync "$E/app" "$E/copy" --dry-run
ends_with "plan: 3 keys to copy (3 B)"
piped 0 sync "$E/app" "$E/copy" --dry-run --json
one_line_with '"would_write_bytes":9'
piped 0 sync "$E/app" "$E/copy"
piped 0 sync "$E/app" "$E/copy" --dry-run
ends_with "plan: nothing to do"

note "diff"
at_terminal 0 diff "$E/app" "$E/copy"
ends_with "3 keys are equal."
piped 0 diff "$E/app" "$E/copy"
ends_with ""
at_terminal 0 diff "$E/app" "$E/copy" --include /1
ends_with "1 key is equal."
at_terminal 0 diff "$E/ap" "$E/cpy"
one_line_with "No keys to compare"
expect_etcd_put /app/1 ours
expect_etcd_put /copy/1 theirs
at_terminal 1 diff "$E/app" "$E/copy"
ends_with "1 key differs; 2 keys are equal."

note "only a finished sync is done"
state_is "STOPPED true fine" "$E/app" "$E/copy"
piped 0 status "$E/app" "$E/copy"
one_line_with "sync: done"
copy_has_aged() { "$KVMIRROR" status "$E/app" "$E/copy" --json | jq -e '.routes[0].lag_ms > 1000'; }
await 5 copy_has_aged
piped 1 sync "$E/app" "$E/copy" --conflict stop
one_line_with held
state_is "STOPPED false needs_person" "$E/app" "$E/copy"
check "an unfinished sync does not make the copy fresh" copy_has_aged
piped 0 sync "$E/app" sqlite:spoiled.db
seq 2000 >spoiled.db
piped 3 sync "$E/app" sqlite:spoiled.db
state_is "STOPPED false needs_person" "$E/app" sqlite:spoiled.db

note "a later copy says that it copies"
piped 0 store put sqlite:many.db /first 1
piped 0 sync sqlite:many.db "$E/many"
sql many "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000)
	INSERT INTO kv(key, value) SELECT '/k' || i, hex(zeroblob(50)) FROM n"
at_terminal 0 sync sqlite:many.db "$E/many" --max-bytes 100000
grep -q '^Copying' said || fail "no 'Copying' in: $(cat said)"

note "a warning appears once"
expect_etcd_put /odd/leased 1 --lease "$(ectl e lease grant 3600 | cut -d ' ' -f 2)"
expect_etcd_put bare/name 1
echo "not a database, but long enough to be taken for one" >broken.db
for how in piped at_terminal; do
	expect_etcd_put "/$how/leased" theirs
	$how 0 sync "$E/odd" "$E/$how" --leases drop
	one_line_with "--leases drop"
	one_line_with "replaced.sqlite"
	$how 0 diff "$E/odd" "$E/$how-repaired" --repair --leases drop
	one_line_with "--leases drop"
	for command in sync "sync --dry-run" diff; do
		# shellcheck disable=SC2086
		$how 1 $command "$E/bare" "$E/none"
		one_line_with "left out"
	done
	PASSWORD=unused $how 0 diff "$E/app?user=a&password=env:PASSWORD" "$E/$how-login?acls=open" --repair
	one_line_with "has no authentication"
	$how 3 sync "$E/app" sqlite:broken.db
	one_line_with broken.db
done

note "check"
cat >odd.yaml <<'END'
state: $HOME/state.db
routes:
  - name: odd
    source: sqlite:a$SECRET1.db
    target: sqlite:${HOME}/b.db
END
piped 0 check odd.yaml
one_line_with 'odd.yaml:1: warning: state: $HOME is not expanded; write ${HOME}'
one_line_with "odd.yaml:4: warning: source: a variable without braces"
lines_with 0 SECRET1
lines_with 2 "not expanded"

note "short settings, wait without a name, and the reverse route"
cat >run.yaml <<END
state: $T/run.db
routes:
  - {name: app, source: "$E/app", target: "sqlite:$T/new.db", exclude: /3, verify: 1h}
END
agent_start agent run -c run.yaml
piped 0 wait -c run.yaml
piped 0 cutover app -c run.yaml
piped 0 wait -c run.yaml
at_terminal 0 diff -c run.yaml app-back --owned
ends_with "2 keys are equal."
echo "  - {name: two, source: '$E/copy', target: 'sqlite:$T/two.db'}" >>run.yaml
piped 0 ctl reload -c run.yaml
piped 0 wait two -c run.yaml
piped 2 wait -c run.yaml
one_line_with "name one"
stop_agent
piped 0 store put sqlite:new.db /4 4
piped 1 diff -c run.yaml app-back
ends_with "missing /4"
piped 2 diff -c run.yaml app-back --repair
piped 2 diff -c run.yaml other-back

piped 0 --help
one_line_with dir:
echo PASS
