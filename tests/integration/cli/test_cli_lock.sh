#!/usr/bin/env bash
# test_cli_lock.sh: `kvmirror store lock`: a command under a lock, on an embedded
# store and on real servers; with a holder that is stopped, killed, or robbed.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/locks.bash"
need_etcd
need_zk
need script sqlite3 pgrep

cd "$T" || exit 1

# locks NAME URI
locks() {
	local uri=$2 first second

	note "$1: a command's exit code is the lock's"
	exits_with 0 store lock "$uri" /lock -- true
	exits_with 7 store lock "$uri" /lock -- sh -c 'exit 7'
	# shellcheck disable=SC2016
	exits_with 143 store lock "$uri" /lock -- sh -c 'kill -TERM $$'
	exits_with 2 store lock "$uri" /lock -- ./no-such-program
	error_has no-such-program
	# shellcheck disable=SC2016
	exits_with 0 store lock "$uri" /lock -- sh -c \
		'echo "$KVMIRROR_LOCK_KEY $KVMIRROR_LOCK_TOKEN" | tee token'
	equal "$1: the key" /lock "$(cut -d' ' -f1 token)"
	first=$(cut -d' ' -f2 token)

	note "$1: one holder at a time"
	holder "$1-holder" "$uri"
	exits_with 1 store lock "$uri" /lock --try -- true
	error_has /lock
	rm -f second
	# shellcheck disable=SC2016
	agent_start "$1-waiter" store lock "$uri" /lock -- \
		sh -c 'echo "$KVMIRROR_LOCK_TOKEN" >second'
	exits_with 0 store lock "$uri" /elsewhere -- test ! -e second
	touch go
	proc_wait "$1-holder" || fail "$1: the holder ended with $?"
	proc_wait "$1-waiter" || fail "$1: the waiter ended with $?"
	second=$(cat second)
	[ "$second" -gt "$first" ] || fail "$1: token $second after $first"

	note "$1: SIGTERM goes to the command; a wait ends by it"
	holder "$1-holder" "$uri"
	agent_start "$1-waiter" store lock "$uri" /lock --log-level debug -- true
	await 20 proc_alive "$1-waiter"
	proc_signal "$1-holder" TERM
	proc_wait "$1-holder"
	equal "$1: the command's code" 5 "$?"
	proc_wait "$1-waiter" || fail "$1: the waiter ended with $?"

	note "$1: whoever is stopped for too long has lost it, and its command ends"
	holder "$1-holder" "$uri" --ttl 1
	proc_freeze "$1-holder"
	exits_with 0 store lock "$uri" /lock -- test -e ended
	proc_thaw "$1-holder"
	proc_wait "$1-holder"
	equal "$1: who lost the lock" 3 "$?"
	grep -q 'the lock is lost' "$1-holder.log" ||
		fail "$1: not a word of the loss"

	note "$1: a command does not outlive who holds its lock"
	holder "$1-holder" "$uri" --ttl 1
	proc_kill "$1-holder"
	exits_with 0 store lock "$uri" /lock -- test -e ended

	lock_stands_beside_its_key "$1" "$uri"
	lock_at_its_key "$1" "$uri"
	lock_wait_is_bounded "$1" "$uri"
}

# What is left of the processes in these files.
living() {
	local pid

	for pid in $(cat "$@"); do
		! kill -0 "$pid" 2>/dev/null || echo "$pid"
	done
}
nothing_lives() { [ -z "$(living "$@")" ]; }

# A command that ends for no SIGTERM, with children that end for no SIGHUP
# either, in a pipe, in process groups and sessions of their own.
cat >stubborn.sh <<-'END'
	one() { sh -c 'echo $$ >pids.'"$1"'; exec sleep 600'; }
	trap '' TERM
	(
		trap '' HUP
		one 1 | cat &
		timeout 600 sh -c 'echo $$ >pids.2; exec sleep 600' &
		setsid sh -c 'echo $$ >pids.3; exec sleep 600' &
		(one 4 &)
	)
	for i in 1 2 3 4; do
		until [ -s pids.$i ]; do sleep 0.05; done
	done
	echo $$ >pids.0
	while :; do sleep 0.05; done
END

# stubborn NAME [OPTION...]: it holds /lock.
stubborn() {
	rm -f pids.* second
	agent_start "$1" store lock "$uri" /lock "${@:2}" -- sh stubborn.sh
	await 20 test -s pids.0
}

exits_with 2 store lock sqlite:x.db /lock
error_has "COMMAND is missing"
exits_with 2 store lock sqlite:x.db lock -- true
exits_with 3 store lock etcd://127.0.0.1:1 /lock --timeout 1 -- true

uri="sqlite:$T/lock.db?prefix=/app"
locks sqlite "$uri"
lock_broken_by_hand sqlite "$uri" sqlite3 -cmd '.timeout 10000' lock.db \
	"DELETE FROM kv_hold WHERE key = CAST('/app/lock' AS BLOB)"

note "--timeout ends with a last try: it names who holds the lock then"
insert_hold() {
	sqlite3 -cmd '.timeout 10000' lock.db "INSERT OR REPLACE
		INTO kv_hold(key, token, until_ms, holder)
		VALUES (CAST('/app/lock' AS BLOB), 1, 1 << 50, '$1')" || fail "hold"
}
for limit in 2 8 32 128; do
	insert_hold first
	agent_start late store lock "$uri" /lock --timeout "$limit" -- true
	await 20 grep -q "waiting for a lock" late.log
	insert_hold second
	! proc_alive late || break # else the machine was too slow for the limit
done
proc_wait late 200
equal "the code" 1 "$?"
grep -q "another client holds it (second)" late.log || fail "$(cat late.log)"
sqlite3 -cmd '.timeout 10000' lock.db "DELETE FROM kv_hold" || fail "give it back"

note "all that a command started ends with it, before the next holds"
stubborn holder
agent_start waiter store lock "$uri" /lock -- touch second
proc_signal holder HUP
await 20 test -e second
equal "left of it" "" "$(living pids.*)"
proc_wait holder
equal "the command's code" 129 "$?"
proc_wait waiter || fail "the waiter ended with $?"

note "... also when its keeper is killed"
stubborn holder --ttl 4
proc_kill holder
exits_with 0 store lock "$uri" /lock -- touch second
equal "left of it" "" "$(living pids.*)"

note "... or who watches over it"
stubborn holder
pkill -KILL -P "$(proc_pid holder)" || fail "no supervisor"
proc_wait holder
equal "the lock's code" 3 "$?"
equal "left of it" "" "$(living pids.*)"

note "... or while it waits for its lock"
holder holder "$uri"
agent_start patient store lock "$uri" /lock -- touch second
await 20 grep -q "waiting for a lock" patient.log
pkill -KILL -P "$(proc_pid patient)" || fail "no supervisor"
proc_wait patient
equal "the waiter's code" 3 "$?"
touch go
proc_wait holder || fail "the holder ended with $?"

note "... or both: the command itself is killed"
holder holder "$uri" --ttl 2
kill -KILL "$(pgrep -P "$(proc_pid holder)")" "$(proc_pid holder)"
await 20 nothing_lives held
proc_kill holder

note "what a command left running on purpose stays when it ends by itself"
exits_with 0 store lock "$uri" /lock -- sh -c 'sleep 600 & echo $! >left'
kill "$(cat left)" || fail "it is gone"

note "on a terminal its keys reach the command alone"
mkfifo keys
# A background job ignores SIGINT only once it has started to run.
cat >tty.sh <<-END
	"$KVMIRROR" store lock "$uri" /lock -- sh -c '
		{ : >immune; exec sleep 600; } & echo \$! >left
		trap "exit 9" INT; echo held >held
		while :; do sleep 0.05; done'
	echo "\$?" >code
	kill "\$(cat left)" && echo alive >>code
END
rm -f held
proc_start terminal sh -c 'exec script -qc "sh tty.sh" /dev/null <keys'
exec 8>keys
await 20 test -e held
await 20 test -e immune
printf '\003' >&8
proc_wait terminal
exec 8>&-
equal "code, and what it left" "9 alive" "$(paste -sd ' ' code)"

etcd_start e
locks etcd "$(etcd_uri e)/app"
lock_broken_by_hand etcd "$(etcd_uri e)/app" ectl e del --prefix /app/lock

note "etcd: etcdctl takes the same lock"
holder holder "$(etcd_uri e)/app"
rm -f second
ectl e lock /app/lock/_lock touch second &
exits_with 1 store lock "$(etcd_uri e)/app" /lock --try -- test -e second
touch go
proc_wait holder || fail "the holder ended with $?"
await 20 test -e second
wait "$!" || fail "etcdctl ended with $?"

zk_start z
locks zk "$(zk_uri z /app)"

note "zk: nothing is left of a lock, nor of the znodes that were made for it"
exits_with 0 store lock "$(zk_uri z /app)" /deep/er/lock -- true
exits_with 0 store lock "$(zk_uri z /app)" /deep/est/lock --at-key -- true
equal "below /app" "" "$(zk_do z <<<'dump /app')"
equal "/app/deep" "" "$(zk_do z <<<'stat /app/deep')"

note "zk: a server that is away for a moment takes no lock from its holder"
holder zk-holder "$(zk_uri z /app)"
# shellcheck disable=SC2016
agent_start zk-waiter store lock "$(zk_uri z /app)" /lock -- \
	sh -c 'echo "$KVMIRROR_LOCK_TOKEN" >second'
rm -f second
zk_kill z
zk_restart z
exits_with 1 store lock "$(zk_uri z /app)" /lock --try -- true
touch go
proc_wait zk-holder || fail "the holder ended with $?"
proc_wait zk-waiter || fail "the waiter ended with $?"
test -s second || fail "the waiter did not run its command"
note done
