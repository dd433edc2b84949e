#!/usr/bin/env bash
# test_complete_files.sh: when a command ends, the SQLite files that it wrote are
# complete without their -wal files, or it warns.
. "$(dirname "$0")/../../fixtures/lib.sh"
need sqlite3

export XDG_STATE_HOME=$T/xdg
cd "$T" || exit 1

coproc OTHER { sqlite3 -bail -cmd '.timeout 10000'; }
# other_program SQL: in a session that stays open.
other_program() {
	local line=

	echo "$1; SELECT 'done';" >&"${OTHER[1]}"
	while [ "$line" != "done" ]; do
		read -r line <&"${OTHER[0]}" || fail "sqlite3: $1"
	done
}
query_alone() { cp "$1" alone.db && sqlite3 alone.db "$2"; }
alone_has() { equal "$1 alone" "$2" "$(query_alone "$1" "SELECT group_concat(value, ' ') FROM (SELECT value FROM kv ORDER BY key)")"; }
wal_warnings() { equal "warnings in: $(cat "$2")" "$1" "$(grep -c 'incomplete without its -wal' "$2")"; }
# warns_times N ARGUMENTS...
warns_times() {
	"$KVMIRROR" "${@:2}" >said 2>&1 || fail "${*:2}: $(cat said)"
	wal_warnings "$1" said
}
is_suspended() { grep -q '^State:.T' "/proc/$(proc_pid "$1")/status"; }

warns_times 0 store put sqlite:s.db /a 1
warns_times 0 sync sqlite:s.db sqlite:t.db --state sync.db

note "another program has the files open"
other_program "ATTACH 't.db' AS t; ATTACH 'sync.db' AS state"
warns_times 0 store put sqlite:s.db /b 2
warns_times 0 sync sqlite:s.db sqlite:t.db --state sync.db
alone_has t.db "1 2"
equal "the state file alone" "$(sqlite3 sync.db .sha3sum)" "$(query_alone sync.db .sha3sum)"
warns_times 0 store delete sqlite:t.db /a
alone_has t.db "2"
warns_times 0 diff sqlite:s.db sqlite:t.db --repair
alone_has t.db "1 2"

note "a signal"
KVMIRROR_POINTS=sqlite.committed=stop agent_start put store put sqlite:t.db /c 3
await 30 is_suspended put
proc_signal put TERM
proc_thaw put
code=0
proc_wait put || code=$?
equal "exit code" 143 "$code"
alone_has t.db "1 2 3"

note "it reads, and two routes write"
other_program "BEGIN; SELECT count(*) FROM t.kv"
warns_times 0 diff sqlite:s.db sqlite:t.db --include /a
cat >run.yaml <<END
state: run.db
routes:
  - {name: x, source: 'sqlite:s.db', target: 'sqlite:t.db?prefix=/x'}
  - {name: y, source: 'sqlite:s.db', target: 'sqlite:t.db?prefix=/y'}
END
agent_start agent run -c run.yaml
warns_times 0 wait x -c run.yaml
warns_times 0 wait y -c run.yaml
proc_stop agent || fail "the agent's exit code"
wal_warnings 1 agent.log
warns_times 0 store get sqlite:t.db /x/a

note "the next run completes the file"
other_program "COMMIT"
warns_times 0 sync sqlite:s.db sqlite:t.db --state sync.db
alone_has t.db "1 2 3 1 2 1 2"

note "a transaction that began after the last write is not in the way"
KVMIRROR_POINTS=sqlite.committed=stop agent_start late store put sqlite:t.db /d 4
await 30 is_suspended late
other_program "BEGIN; DELETE FROM t.kv"
proc_thaw late
proc_wait late || fail "the put's exit code"
wal_warnings 0 late.log
alone_has t.db "1 2 3 4 1 2 1 2"

note "the changes fit into the -wal file, but not into the file"
head -c 500000 /dev/urandom >large
for key in /1 /2 /3; do
	warns_times 0 store put sqlite:full.db $key - <large
done
warns_times 0 store put sqlite:large.db /4 - <large
for run in first repeated; do
	(
		trap '' XFSZ
		ulimit -f $(($(stat -c %s full.db) / 1024))
		"$KVMIRROR" sync sqlite:large.db sqlite:full.db --state large.state >said 2>&1
	)
	equal "exit code of the $run run" 3 $?
	equal "errors in: $(cat said)" 1 "$(grep -c 'unusable without its -wal' said)"
done
warns_times 0 sync sqlite:large.db sqlite:full.db --state large.state
equal "keys in the file alone" 4 "$(query_alone full.db 'SELECT count(*) FROM kv')"
echo PASS
