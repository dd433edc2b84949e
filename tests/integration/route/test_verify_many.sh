#!/usr/bin/env bash
# test_verify_many.sh: a comparison finds tens of thousands of differences, and
# `wait` succeeds as soon as they are repaired.
. "$(dirname "$0")/../../fixtures/lib.sh"
need sqlite3 jq
STATE=(--state "$T/state.db")

check "a source" "$KVMIRROR_RELEASE" store put "sqlite:$T/source.db" /stays 1
sqlite3 "$T/source.db" "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 40000)
	INSERT INTO kv(key, value) SELECT '/app/' || i, 'v' FROM n" || fail "sqlite3"
agent_start agent sync "sqlite:$T/source.db" "sqlite:$T/target.db" --follow "${STATE[@]}"
check "the first copy" "$KVMIRROR_RELEASE" wait "${STATE[@]}" --timeout 300

sqlite3 -cmd '.timeout 60000' "$T/target.db" "DELETE FROM kv WHERE key GLOB '/app/*'" || fail "sqlite3"
"$KVMIRROR_RELEASE" ctl verify --wait "${STATE[@]}" >"$T/listed"
equal "the exit code of verify" 1 $?
equal "the missing keys" 40000 "$("$KVMIRROR_RELEASE" status --json "${STATE[@]}" | jq '.routes[0].verify.missing')"

check "their repair" "$KVMIRROR_RELEASE" wait "${STATE[@]}" --timeout 300
check "the copies are back" "$KVMIRROR_RELEASE" diff "sqlite:$T/source.db" "sqlite:$T/target.db"
proc_stop agent || fail "the agent ended with $?"
echo PASS
