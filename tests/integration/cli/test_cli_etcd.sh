#!/usr/bin/env bash
# test_cli_etcd.sh: the command line against real etcd servers: what a server
# can refuse, and what it cannot hold.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need sqlite3

export XDG_STATE_HOME=$T/xdg
cd "$T" || exit 1

etcd_start e
E=$(etcd_uri e)

# ---- store calls ---------------------------------------------------------------
run_expecting "put" 0 store put "$E/app" /x hello
equal "put stands at the prefix" hello "$(ectl e get /app/x --print-value-only)"
run_expecting "get" 0 store get "$E/app" /x
out_is "get" hello
run_expecting "get, prefix as an option" 0 store get "$E?prefix=/app" /x
out_is "get, prefix as an option" hello
run_expecting "a path behind each server" 0 store get "$E/app,$(etcd_endpoints e)/app" /x
out_is "a path behind each server" hello
expect_error "missing" 1 "/y" store get "$E/app" /y
run_expecting "put more" 0 store put "$E/app" /d/1 one
run_expecting "put more" 0 store put "$E/apple" /z no
run_expecting "tree" 0 store tree "$E/app"
out_is "tree" "$(printf '/d/1\tone\n/x\thello')"
agent_start watch store watch "$E/app" --count 2
await 20 grep -q init watch.log
ectl e put /app/w 1 >/dev/null
ectl e del /app/w >/dev/null
proc_wait watch || fail "watch ended with $?"
grep -q "delete.*/w" watch.log || fail "watch: no delete"
run_expecting "delete --recursive" 0 store delete "$E/app" /d --recursive
expect_error "nothing there" 1 "/d" store list "$E/app" /d

# ---- sync, diff, dry run --------------------------------------------------------
for i in $(seq 20); do ectl e put "/app/k$i" "v$i" >/dev/null; done
run_expecting "dry run" 0 sync --dry-run "$E/app" "$E/mirror"
out_has "dry run" "21 keys to copy"
equal "dry run wrote nothing" "" "$(ectl e get --prefix /mirror/)"
run_expecting "sync" 0 sync "$E/app" "$E/mirror"
run_expecting "diff" 0 diff "$E/app" "$E/mirror"
ectl e put /mirror/k1 theirs >/dev/null
run_expecting "diff" 1 diff "$E/app" "$E/mirror"
out_is "diff" "changed /k1"
run_expecting "repair" 0 diff "$E/app" "$E/mirror" --repair
run_expecting "diff" 0 diff "$E/app" "$E/mirror"
expect_error "overlap" 2 "overlap" sync "$E/app" "$E/app/below"
expect_error "overlap of endpoints" 2 "overlap" \
	sync "$E/app" "etcd://localhost:1,$(etcd_endpoints e)/app/x"

# diff beside a live mirror. The mirror may lag, so diff may report the keys that
# move, but no others.
only_moving_keys_differ() {
	local code=0

	"$KVMIRROR" diff "$E/app" "$E/mirror" >out 2>diff.log || code=$?
	equal "other keys that differ" "" "$(grep -vxE '(missing|changed) /moving[0-6]' out)"
	if [ -s out ]; then
		equal "diff with differences" 1 "$code"
	else
		equal "diff without differences" 0 "$code"
	fi
}
agent_start live sync "$E/app" "$E/mirror" --follow
for i in $(seq 30); do
	ectl e put "/app/moving$((i % 7))" "$i" >/dev/null || fail "put"
	[ $((i % 10)) != 0 ] || only_moving_keys_differ
done
await 60 "$KVMIRROR" store exists "$E/mirror" /moving6
await 30 "$KVMIRROR" diff "$E/app" "$E/mirror"
proc_stop live || fail "--follow: SIGTERM ended with $?"

# ---- a value too large for the target --------------------------------------------
run_expecting "small" 0 store put sqlite:big.db /small 1
sqlite3 big.db "INSERT INTO kv(key, value) VALUES('/large',
	CAST(zeroblob(4000000) AS BLOB))" || fail "a large value"
expect_error "too large" 1 "quarantine" sync sqlite:big.db "$E/big"
run_expecting "the others are carried" 0 store get "$E/big" /small
out_is "the others are carried" 1
run_expecting "listed" 0 status sqlite:big.db "$E/big" --list quarantine
out_has "listed" "$(printf '/large\t')"
out_has "the server's own words" "--max-request-bytes"
run_expecting "listed, JSON" 0 status sqlite:big.db "$E/big" --list quarantine --json
out_has "listed, JSON" '"key":"/large"'
run_expecting "explained" 0 status sqlite:big.db "$E/big" --key /large
out_has "explained" "cannot be copied"
run_expecting "counted" 0 status sqlite:big.db "$E/big" --json
out_has "counted" '"quarantine":1'
run_expecting "diff" 1 diff sqlite:big.db "$E/big"
out_is "diff" "missing /large"
run_expecting "diff --owned" 0 diff sqlite:big.db "$E/big" --owned
run_expecting "dry run: the server names its limit" 1 \
	sync --dry-run sqlite:big.db "$E/other"
out_has "dry run: the server names its limit" "quarantine /large"
sqlite3 big.db "UPDATE kv SET value = 'fits' WHERE length(value) > 9"
run_expecting "carried when it fits" 0 sync sqlite:big.db "$E/big"
run_expecting "nothing listed" 0 status sqlite:big.db "$E/big" --list quarantine
out_is "nothing listed" ""
sqlite3 big.db "UPDATE kv SET value = CAST(zeroblob(4000000) AS BLOB)
	WHERE key = '/large'"
expect_error "too large again" 1 "quarantine" sync sqlite:big.db "$E/big"
run_expecting "dry run: it was refused before" 1 sync --dry-run sqlite:big.db "$E/big"
out_has "dry run: it was refused before" "quarantine /large"
run_expecting "the target holds it as it was" 0 store get "$E/big" /large
out_is "the target holds it as it was" fits
run_expecting "diff of an older value" 1 diff sqlite:big.db "$E/big"
out_is "diff of an older value" "changed /large"

# ---- a server that is away, or says nothing ----------------------------------------
etcd_freeze e
expect_error "frozen, store" 3 "$(etcd_endpoints e)" store get --timeout 1 "$E/app" /x
expect_error "frozen, sync" 3 "$(etcd_endpoints e)" sync --timeout 1 "$E/app" sqlite:t.db
expect_error "frozen, diff" 3 "$(etcd_endpoints e)" diff --timeout 1 "$E/app" "$E/mirror"
etcd_thaw e
run_expecting "thawed" 0 sync "$E/app" sqlite:t.db

# waits for a server that comes within the time
etcd_stop e
agent_start early sync "$E/app" sqlite:t.db --timeout 60
etcd_restart e
proc_wait early || fail "sync that waited for its server ended with $?"

# ---- wrong credentials ---------------------------------------------------------------
etcd_start locked
etcd_auth locked
L=$(etcd_uri locked /m)
export GOOD=mpw WRONG=nope
expect_error "no user" 3 "user" store get "$L" /x
run_expecting "right password" 0 store put "$L?user=m&password=env:GOOD" /x 1
expect_error "wrong password, store" 3 "password" \
	store get "$L?user=m&password=env:WRONG" /x
expect_error "wrong password, sync" 3 "password" \
	sync "$L?user=m&password=env:WRONG" sqlite:l.db
expect_error "wrong password, target" 3 "password" \
	sync sqlite:big.db "$L?user=m&password=env:WRONG"
expect_error "wrong password, diff" 3 "password" \
	diff "$L?user=m&password=env:WRONG" sqlite:big.db
expect_error "password in the URI" 2 "env:" sync "$L?user=m&password=hunter2" sqlite:l.db
! grep -q hunter2 err || fail "the password is told: $(cat err)"
etcd_start sealed --tls
expect_error "unknown authority" 3 "the server's certificate is not accepted" \
	store get "$(etcd_uri sealed /m)" /x
! grep -q password err || fail "it is not our password: $(cat err)"
ETCDCTL_CACERT=ca.pem expect_error "etcdctl's CA" 3 "ETCDCTL_CACERT is not read; add ?ca=" \
	inspect "$(etcd_uri sealed /m)"
! grep -q credentials err || fail "it is not our login: $(cat err)"
expect_error "no CA file" 2 "the ca file does not exist" inspect "$(etcd_uri sealed /m)?ca=none.pem"
expect_error "no such variable" 2 "variable is not set" \
	sync "$L?user=m&password=env:NOWHERE" sqlite:l.db
expect_error "outside of what the user may" 3 "permi" \
	sync "$(etcd_uri locked /other)?user=m&password=env:GOOD" sqlite:l.db
run_expecting "right password" 0 sync "$L?user=m&password=env:GOOD" sqlite:l.db
run_expecting "carried" 0 store get sqlite:l.db /x

# run_expecting: the refused route is FAILED and shown as such, the other one goes on
cat >run.yaml <<-END
	state: $T/run.db
	routes:
	  - {name: bad, source: '$L?user=m&password=env:WRONG', target: 'sqlite:bad.db'}
	  - {name: good, source: '$L?user=m&password=env:GOOD', target: 'sqlite:good.db'}
END
agent_start agent run -c run.yaml
await 30 "$KVMIRROR" store exists sqlite:good.db /x
await 30 eval "phases_of -c run.yaml bad | grep 'bad: FAILED'"
run_expecting "put" 0 store put "$L?user=m&password=env:GOOD" /y 2
await 30 "$KVMIRROR" store exists sqlite:good.db /y
proc_stop agent || fail "run: SIGTERM ended with $?"

echo PASS
