#!/usr/bin/env bash
# test_small_disk.sh: a key that is constantly recreated does not fill the state's
# disk, and `undelete` says which values have found no room.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need sqlite3
# shellcheck source=tests/lib/shell/stores.bash
. "$(dirname "$0")/../../lib/shell/stores.bash"
cd "$T" || exit

# Only the agent sees this disk.
mkdir disk
# shellcheck disable=SC2016
ON_DISK=(unshare --map-root-user --mount sh -c 'mount -t tmpfs -o size=24m none disk && exec "$@"' -)
"${ON_DISK[@]}" true || skip "cannot mount a tmpfs"

# recreate KEY TEXT: with a value of 200 KB.
recreate() {
	check "delete" ectl e del "/app$1"
	printf '%-200000s' "$2" | ectl e put "/app$1" >/dev/null || fail "put"
	await 30 is_copied "$1" "$2"
}
is_copied() { [[ $(ectl e get --print-value-only "/copy$1") = "$2 "* ]]; }

store_start e etcd
cat >app.yaml <<-END
	state: disk/app.db
	routes: [{name: app, source: "$(store_uri e /app)", target: "$(store_uri e /copy)", delete: never}]
END
proc_start agent "${ON_DISK[@]}" "$KVMIRROR" run -c app.yaml --admin-socket "$T/admin.sock"
in_agent() { nsenter --target "$(proc_pid agent)" --user --mount --preserve-credentials --wd="$T" "$@"; }
undelete_since() { in_agent "$KVMIRROR" undelete app /setting --overwrite --since "$1" -c app.yaml --state "$T/disk/app.db"; }
utc_now() { date -u +%Y-%m-%dT%H:%M:%S.%3NZ; }

recreate /setting real
recreate /setting default
for round in $(seq 40); do
	recreate /busy "$round"
done
check "the warning" grep -q "the log of deleted values is full" agent.log
check "its size" in_agent sh -c "cat '$T'/disk/app.db-deleted.sqlite* | wc -c"
check "a quarter of the disk" test "$(cat check.out)" -le $((6 << 20))
refuse "the oldest value" 1 undelete_since 1h
said "the log lacks values"

note "the full log takes a new loss"
check "edit" ectl e put /app/setting "second "
await 30 is_copied /setting second
began=$(utc_now)
recreate /setting default
check "undelete" undelete_since "$began"
await 30 is_copied /setting second

note "without room, the copy is replaced all the same"
check "edit" ectl e put /app/setting < <(printf '%-1400000s' large)
await 30 is_copied /setting large
check "another file" in_agent sh -c "cd '$T/disk' && fallocate -l \$((\$(stat -f -c '%a * %S' .) - 1500000)) rest"
began=$(utc_now)
recreate /setting default
check "status" "$KVMIRROR" status --verbose --admin "unix:$T/admin.sock"
said "1 value that could not be saved"
refuse "undelete" 1 undelete_since "$began"
said "the log lacks values"
stop_agent

note "the error about a file on a full disk mentions no server"
check "a file" "$KVMIRROR" store put sqlite:full.db /a 1
# shellcheck disable=SC2016
refuse "a pass" 3 "${ON_DISK[@]}" sh -c 'cp full.db disk; cat /dev/zero >disk/rest; exec "$@"' - \
	"$KVMIRROR" sync "$(store_uri e /app)" sqlite:disk/full.db --state full.state --timeout 1s
said "disk is full"
! grep server "$T/check.out" || fail "a file has no server"
echo PASS
