#!/usr/bin/env bash
# test_state_beside.sh: other processes beside the agent that has the state file:
# `ctl backup` copies it, and a second `run` waits for it.
. "$(dirname "$0")/../../fixtures/lib.sh"
need sqlite3 jq script

cd "$T" || exit 1
key_count() { "$KVMIRROR_RELEASE" status --state "$1" --json | jq '.routes[0].keys'; }
has_keys() { [ "$(key_count dir/s.db)" = "$1" ]; }
waits_for_state() { grep -q 'state file is in use, waiting' "$1.log"; }

free_ports 1
check "source" "$KVMIRROR" store put sqlite:source.db /a 1
cat >run.yaml <<-YAML
	state: dir/s.db
	health: {listen: '127.0.0.1:${PORTS[0]}'}
	routes:
	  - {name: app, source: 'sqlite:source.db', target: 'sqlite:target.db'}
YAML
refuse "no state file yet" 3 "$KVMIRROR" ctl backup copy.db -c run.yaml
agent_start first run -c run.yaml
await 30 has_keys 1
sed /^health/d run.yaml >late.yaml
agent_start late run -c late.yaml

note "backup"
umask 0
check "backup" "$KVMIRROR" ctl backup copy.db -c run.yaml
equal "mode" 600 "$(stat -c %a copy.db)"
equal "keys, which are only in the WAL" 1 "$(key_count copy.db)"
check "source" "$KVMIRROR" store put sqlite:source.db /b 2
await 30 has_keys 2
check "over an earlier one" "$KVMIRROR" ctl backup copy.db --state dir/s.db
equal "keys" 2 "$(key_count copy.db)"
"$KVMIRROR" ctl backup - -c run.yaml | cat >piped.db || fail "backup to a pipe"
equal "piped" "ok 2" "$(sqlite3 piped.db 'PRAGMA integrity_check') $(key_count piped.db)"
refuse "a full disk" 3 bash -c '"$0" ctl backup - -c run.yaml >/dev/full' "$KVMIRROR"
refuse "a terminal" 2 script -qec "$KVMIRROR ctl backup - -c run.yaml" /dev/null
said "is a terminal"
ln -s dir link
ln -s dir/s.db alias.db
for name in dir/s.db link/s.db alias.db dir/s.db-{wal,shm,lock,admin,journal} dir target.db; do
	refuse "over $name" 2 "$KVMIRROR" ctl backup "$name" -c run.yaml
done
refuse "no directory" 3 "$KVMIRROR" ctl backup none/copy.db -c run.yaml
refuse "no FILE" 2 "$KVMIRROR" ctl backup -c run.yaml
refuse "remote" 2 "$KVMIRROR" ctl backup x.db --admin "unix:$(cat dir/s.db-admin)"
equal "temporary files" "" "$(find . -name '*-copy-*')"

note "a backup keeps an older schema, so that the version that made the file can read it"
cp copy.db old.db
sqlite3 old.db 'PRAGMA user_version = 8'
check "backup" "$KVMIRROR" ctl backup old-copy.db --state old.db
equal "schema" 8 "$(sqlite3 old-copy.db 'PRAGMA user_version')"

note "a second agent waits: it can be stopped, gives up, or takes over"
agent_start stopped run -c run.yaml
await 30 waits_for_state stopped
proc_stop stopped 2 || fail "SIGTERM during the wait: exit code $?"
proc_wait late
equal "exit code after the wait" 3 $?
grep -q "in use by process $(proc_pid first)" late.log || fail "no process ID"
agent_start second run -c run.yaml
await 30 waits_for_state second
proc_stop first || fail "first: exit code $?"
check "source" "$KVMIRROR" store put sqlite:source.db /c 3
await 30 has_keys 3
proc_stop second || fail "second: exit code $?"

note "an agent resumes from a backup"
rm -r dir/*
cp piped.db dir/s.db
check "source" "$KVMIRROR" store delete sqlite:source.db /b
check "sync" "$KVMIRROR" diff -c run.yaml --repair
refuse "a key that the backup owns" 1 "$KVMIRROR" store exists sqlite:target.db /b
