#!/usr/bin/env bash
# test_cli_reload.sh: SIGHUP, over embedded stores: what it may change of routes
# that depend on each other. And what is not done to one of them alone.
. "$(dirname "$0")/../../fixtures/lib.sh"

export XDG_STATE_HOME=$T/xdg
cd "$T" || exit 1

A=sqlite:$T/a.db
B=sqlite:$T/b.db

# pair NAME NAME [OPTION: VALUE]: both directions
pair() {
	cat >new.yaml <<-END
	state: $T/state.db
	routes:
	  - {name: $1, source: "$A", target: "$B"${3:+, $3}}
	  - {name: $2, source: "$B", target: "$A"${3:+, $3}}
	END
	mv new.yaml conf.yaml || fail "conf.yaml"
}
both_follow_in_conf() {
	[ "$(phases_of -c conf.yaml | grep -c ': FOLLOWING')" = 2 ]
}
reloads() { grep -c "configuration read again" agent.log; }
# reload_by_signal N: the N-th that is taken
reload_by_signal() {
	proc_signal agent HUP
	await 20 reloaded "$1"
	await 30 both_follow_in_conf
}
reloaded() { [ "$(reloads)" = "$1" ]; }
# cross WHAT: a change at each side is soon at the other
cross() {
	put_key "$A" "/$1/a" "$1"
	put_key "$B" "/$1/b" "$1"
	await 20 key_is "$B" "/$1/a" "$1"
	await 20 key_is "$A" "/$1/b" "$1"
}

# ---- a pair ------------------------------------------------------------------
put_key "$A" /k 1
pair there back
agent_start agent run -c conf.yaml --log-format text
await 30 both_follow_in_conf
cross first
# Both directions at once: each is checked against what will be, not against the
# old self of the other.
pair there back 'exclude: ["/tmp/**"]'
reload_by_signal 1
cross second
put_key "$A" /tmp/x 1
cross third
key_is "$B" /tmp/x 1 && fail "an excluded key was carried"
pair to fro
reload_by_signal 2
cross fourth
# One that is refused changes nothing, and its passwords are not in the log.
cp conf.yaml good.yaml
sed 's|source: "[^"]*"|source: "etcd://root:s3cr/et@127.0.0.1:1/a"|' good.yaml >conf.yaml
proc_signal agent HUP
await 20 grep -q "configuration refused" agent.log
grep "s3cr" agent.log && fail "a part of a password is in the log"
refuse "status of what is refused" 2 "$KVMIRROR" status -c conf.yaml
grep "s3cr" check.out && fail "status prints a part of a password"
mv good.yaml conf.yaml
cross fifth
proc_stop agent || fail "agent: SIGTERM ended with $?"

# ---- one direction alone is not repaired -------------------------------------
put_key "$B" /k "newer at b"
refuse "repair of a pair" 2 "$KVMIRROR" diff -c conf.yaml --repair
grep -q "routes to and fro are a pair" check.out || fail "$(cat check.out)"
refuse "repair of one of a pair" 2 "$KVMIRROR" diff -c conf.yaml to --repair
key_is "$B" /k "newer at b" || fail "a repair undid what a user wrote"
agent_start agent run -c conf.yaml --log-format text
await 30 key_is "$A" /k "newer at b"
proc_stop agent || fail "agent: SIGTERM ended with $?"


# ---- from the first moment on ------------------------------------------------
# A configuration that comes through a pipe holds the start up.
mkfifo pipe
agent_start early run -c pipe --log-format text
exec 7<>pipe
reads_pipe() { find "/proc/$(proc_pid early)/fd" -lname "$T/pipe" | grep -q .; }
await 20 reads_pipe
proc_signal early HUP
proc_signal early USR1
cat conf.yaml >pipe
exec 7>&-
await 20 grep -q "msg=\"started\"" early.log
# What was asked for is done: the file is read again.
timeout 20 cat conf.yaml >pipe || fail "a reload that was asked for early is lost"
await 20 grep -q "configuration read again" early.log
await 20 grep -q "msg=\"status\"" early.log
proc_stop early || fail "early: SIGTERM ended with $?"

# ---- max_bytes, of a route that runs -----------------------------------------
C=sqlite:$T/c.db
D=sqlite:$T/d.db
# bounded BYTES: a configuration of one route
bounded() {
	cat >new.yaml <<-END
	state: $T/bounded.db
	routes:
	  - {name: slow, source: "$C", target: "$D", max_bytes: $1, limit: all}
	END
	mv new.yaml conf.yaml || fail "conf.yaml"
}
# rebound N BYTES: the N-th reload
rebound() {
	bounded "$2"
	proc_signal slow HUP
	await 20 rebounds "$1"
}
rebounds() { [ "$(grep -c "configuration read again" slow.log)" = "$1" ]; }
# At one byte a second, what comes after such a value waits for hours.
LARGE=$(printf '%09999d' 0)
for i in 1 2 3; do put_key "$C" "/k$i" "$LARGE"; done
check "a pass with a bound" "$KVMIRROR" sync "$C" "sqlite:$T/e.db" --max-bytes 500k
key_is "sqlite:$T/e.db" /k3 "$LARGE" || fail "not all was carried"
bounded 1
agent_start slow run -c conf.yaml --log-format text
await 20 grep -q 'msg="reconcile"' slow.log
rebound 1 1G
await 20 grep -q 'msg="reconciled"' slow.log
key_is "$D" /k3 "$LARGE" || fail "not all was carried after a reload"
rebound 2 1
put_key "$C" /first "$LARGE"
await 20 key_is "$D" /first "$LARGE"
put_key "$C" /second 2
changes_wait() { "$KVMIRROR_RELEASE" status -c conf.yaml --json | jq -e 'any(.routes[]; .seen > .applied)'; }
await 20 changes_wait
key_is "$D" /second 2 && fail "a change did not wait"
# A person's limit holds until the file gets another one.
ctl_conf() { "$KVMIRROR" ctl "$@" -c conf.yaml; }
check "no limit" ctl_conf limit slow --max-bytes 0
await 20 key_is "$D" /second 2
check "a limit" ctl_conf limit slow --max-writes 7 --max-bytes 1
grep -qx '  limits per second: 7 keys, 1 B' "$T/check.out" || fail "$(cat "$T/check.out")"
check "a reload that changes nothing" ctl_conf reload
"$KVMIRROR" status -v -c conf.yaml | grep -q ' 7 keys, 1 B' || fail "the limit is gone"
refuse "a limit of nothing" 2 ctl_conf limit slow
refuse "a limit that is none" 2 ctl_conf limit slow --max-writes many
put_key "$C" /third "$LARGE"
await 20 key_is "$D" /third "$LARGE"
put_key "$C" /fourth 4
await 20 changes_wait
rebound 4 1G
await 20 key_is "$D" /fourth 4
equal "reconciles" "$(grep -c 'msg="reconcile"' slow.log)" 1
grep "route changed" slow.log && fail "max_bytes began the route anew"
proc_stop slow || fail "slow: SIGTERM ended with $?"
echo PASS
