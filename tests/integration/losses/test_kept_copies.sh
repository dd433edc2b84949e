#!/usr/bin/env bash
# test_kept_copies.sh: after a mass delete under `delete: never`, the commands that
# `status` shows bring the keys back from the target.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need sqlite3 jq
# shellcheck source=tests/lib/shell/stores.bash
. "$(dirname "$0")/../../lib/shell/stores.bash"
export XDG_STATE_HOME=$T/xdg
PATH=$(dirname "$KVMIRROR"):$PATH
cd "$T" || exit

store_start e etcd
store_start z zk

# lose_and_copy_back NAME SOURCE_STORE TARGET_URI
lose_and_copy_back() {
	local expected

	note "$1"
	store_fill "$2" "/$1" 1 20 real
	expected=$(store_dump "$2" "/$1" | sed 's/real-1$/default/')
	printf 'state: %s\nroutes: [{name: app, source: "%s", target: "%s", delete: never, rollback: hold, leases: skip}]\n' \
		"$1.state" "$(store_uri "$2" "/$1")" "$3" >app.yaml
	agent_start "$1" run -c app.yaml
	command_for_app wait
	seq -f "del /$1/k%g" 20 | store_txn "$2" || fail "delete"
	store_put "$2" "/$1/k1" default
	command_for_app wait
	await 30 conf_shows app '.health.level == "degraded" and .advice.reason == "mass_delete"'
	command_for_app status
	not_said "store history sqlite:" # it has no deletes to list
	run_printed "copy back" "$(sed -n '/copy the missing keys back/,/^  If /p' check.out | grep '^      ')"
	equal "the source" "$expected" "$(store_dump "$2" "/$1")"
	command_for_app wait
	check "the route" conf_shows app '.phase == "FOLLOWING" and .conflicts == 0'
	if [[ $3 = *history=* ]]; then
		equal "the replaced value" /k1 \
			"$(file_sql backup.db "SELECT key FROM kv_past WHERE CAST(value AS TEXT) = 'real-1'")"
	else
		equal "the replaced value" /k1 "$(logged_keys "$1.state")"
	fi
	stop_cleanly "$1"
}

lose_and_copy_back from_etcd e "$(store_uri z /copy)"
lose_and_copy_back from_zk z "$(store_uri e /copy)"
lose_and_copy_back backup z 'sqlite:backup.db?history=30d'

note "after a rehearsal, only the dry run is offered"
store_fill e /rehearsed 1 20 real
printf 'state: rehearsed.state\nroutes: [{name: app, source: "%s", target: "%s", delete: never}]\n' \
	"$(store_uri e /rehearsed)" "$(store_uri z /rehearsed)" >app.yaml
agent_start rehearsed run -c app.yaml
command_for_app wait
command_for_app failover --force
store_put z /rehearsed/job test
command_for_app failover --forget
command_for_app wait
seq -f "del /rehearsed/k%g" 20 | store_txn e || fail "delete"
await 30 conf_shows app '.advice.reason == "mass_delete"'
command_for_app status
said "The target was used for a rehearsal"
run_printed "the dry run" "$(sed -n '/copy the missing keys back/,/^  If /p' check.out | grep '^      ')"
equal "the source" "" "$(store_dump e /rehearsed)"
stop_cleanly rehearsed

note "a quiet job warns once"
echo "{state: job.state, routes: [{name: app, source: '$(store_uri e /job)', target: 'sqlite:job.db', delete: never}]}" >job.yaml
store_fill e /job 1 20 real
check "first pass" kvmirror sync -c job.yaml --quiet
seq -f "del /job/k%g" 19 | store_txn e || fail "delete"
check "after the loss" kvmirror sync -c job.yaml --quiet
said "more than half of the keys were deleted"
check "the next pass" kvmirror sync -c job.yaml --quiet
not_said "more than half"

note "keys that a changed setting skips are not deleted keys"
echo "{state: skip.state, routes: [{name: app, source: '$(store_uri e /skip)', target: 'sqlite:skip.db', delete: never, leases: drop}]}" >skip.yaml
lease=$(ectl e lease grant 600 | cut -d " " -f 2)
for i in {1..10}; do
	check "register" ectl e put "/skip/service$i" host --lease "$lease"
done
check "first pass" kvmirror sync -c skip.yaml --quiet
sed -i 's/leases: drop/leases: skip/' skip.yaml
check "with leases: skip" kvmirror sync -c skip.yaml --quiet
not_said "more than half"

echo PASS
