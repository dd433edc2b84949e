#!/usr/bin/env bash
# test_state_lost.sh: the state file goes away, or is another one, while kvmirror
# runs on it. Its ledger is lost then: no route writes anything more, status and
# exit codes say so, and it goes on where the file is put back.
. "$(dirname "$0")/../../fixtures/lib.sh"
need sqlite3 jq

cd "$T" || exit 1
put_by_sql() { file_sql source.db "REPLACE INTO kv(key, value) VALUES('$1', '$2')"; }
file_has_key() { "$KVMIRROR" store exists "sqlite:$1" "$2"; }
phases() {
	"$KVMIRROR_RELEASE" status -c run.yaml --json |
		jq -r '[.routes[].phase] | unique | join(" ")'
}
all_are() { [ "$(phases)" = "$1" ]; }
# The agent's own word: the three lines that SIGUSR1 asks for.
logs_phase() {
	proc_signal agent USR1
	[ "$(grep 'msg="status"' agent.log | tail -n 3 | grep -c "phase=$1")" = 3 ]
}

# A route with changes, one that never has anything to do, and a held one. A second
# agent follows the first one's source: it says when a change has had its time.
check "source.db" "$KVMIRROR" store put sqlite:source.db /a 1
check "idle.db" "$KVMIRROR" store put sqlite:idle.db /a 1
check "held.db" "$KVMIRROR" store put sqlite:held.db /a theirs
cat >run.yaml <<-YAML
	state: $T/dir/s.db
	log: {level: info, format: text}
	routes:
	  - {name: busy, source: 'sqlite:source.db', target: 'sqlite:target.db'}
	  - {name: held, source: 'sqlite:source.db', target: 'sqlite:held.db', conflict: stop}
	  - {name: idle, source: 'sqlite:idle.db', target: 'sqlite:idle2.db'}
YAML
agent_start witness sync sqlite:source.db sqlite:witness.db --follow --state w.db
await 30 file_has_key witness.db /a

start_afresh() {
	rm -rf dir agent.log
	agent_start agent run -c run.yaml
	await 30 all_are "FOLLOWING HELD"
}
# stops_writing REASON NAME: a change does not arrive.
stops_writing() {
	await 30 logs_phase FAILED
	grep -q "error=.*$1" agent.log || fail "no '$1' in the log"
	put_by_sql "/after-$2" 1
	await 30 file_has_key witness.db "/after-$2"
	refuse "$2: written after the state was lost" 1 file_has_key target.db "/after-$2"
}
# Nor does it when the agent is ended.
ends_with_3() {
	local code=0

	proc_stop agent || code=$?
	equal "$1: exit code" 3 "$code"
	refuse "$1: written at the end" 1 file_has_key target.db "/after-$1"
}

# ---- renamed, and put back ---------------------------------------------------
start_afresh
mv dir/s.db dir/away.db
stops_writing removed renamed
refuse "status of a lost file" 3 "$KVMIRROR" status -c run.yaml
grep -q "dir/s.db was removed while an agent" check.out || fail "$(cat check.out)"
mv dir/away.db dir/s.db
await 20 file_has_key target.db /after-renamed
await 20 all_are "FOLLOWING HELD"
proc_stop agent || fail "put back: SIGTERM ended with $?"

# ---- replaced ----------------------------------------------------------------
start_afresh
file_sql dir/s.db ".backup '$T/copy.db'"
mv copy.db dir/s.db
stops_writing replaced replaced
await 10 all_are FAILED
"$KVMIRROR" status -c run.yaml >status.out || fail "status ended with $?"
grep -q "nothing more is written" status.out || fail "status: no reason"
ends_with_3 replaced

# ---- what is beside it, its folder -------------------------------------------
for part in wal shm lock; do
	start_afresh
	rm "dir/s.db-$part"
	stops_writing "s.db-$part" "$part"
	ends_with_3 "$part"
done
start_afresh
rm -rf dir
stops_writing removed folder
ends_with_3 folder

# ---- a file system that becomes read-only ------------------------------------
# The folder is mounted over itself, in a mount table of the agent's own.
if unshare -m true 2>unshare.out; then
	start_afresh
	proc_stop agent || fail "SIGTERM ended with $?"
	proc_start agent unshare -m sh -c 'mkfifo now && { read -r x <now
		mount --bind dir dir && mount -o remount,bind,ro dir; } &
		exec "$0" run -c run.yaml' "$KVMIRROR"
	await 30 all_are "FOLLOWING HELD"
	echo now >now
	stops_writing "Read-only" readonly
	await 10 all_are FAILED
	ends_with_3 readonly
else
	skip_part "no mount namespace"
fi

# ---- one-shots: exactly between two steps ------------------------------------
# sync_stopped_at POINT: `sync` stops there, its state is removed, it goes on.
sync_stopped_at() {
	local code=0

	rm -f once.db* one.db*
	proc_start once env "KVMIRROR_POINTS=$1=stop" "$KVMIRROR" sync \
		sqlite:source.db sqlite:once.db --state one.db
	await 30 grep -q '^State:.*T' "/proc/$(proc_pid once)/status"
	rm one.db
	proc_signal once CONT
	proc_wait once || code=$?
	equal "$1: exit code" 3 "$code"
	grep -q '^kvmirror: sync: state file one.db: it was removed' once.log ||
		fail "$1: no reason is told"
}
sync_stopped_at apply.intent_saved
refuse "the batch left for the target" 1 file_has_key once.db /a
sync_stopped_at apply.saved

proc_stop witness || fail "witness: $?"
echo PASS
