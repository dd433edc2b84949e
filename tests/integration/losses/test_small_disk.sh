#!/usr/bin/env bash
# test_small_disk.sh: a key that is constantly recreated neither fills the state's
# disk, nor takes the room that the values of a lost tree need.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need sqlite3 jq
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
recreate /setting real
for round in $(seq 70); do
	recreate /busy "$round"
done
check "the warning" grep -q "replaced values are not saved" agent.log
recreate /setting default
check "the list" "$KVMIRROR" status --admin "unix:$T/admin.sock" --list replaced
said /setting
stop_agent

note "the error about a file on a full disk mentions no server"
check "a file" "$KVMIRROR" store put sqlite:full.db /a 1
# shellcheck disable=SC2016
refuse "a pass" 3 "${ON_DISK[@]}" sh -c 'cp full.db disk; cat /dev/zero >disk/rest; exec "$@"' - \
	"$KVMIRROR" sync "$(store_uri e /app)" sqlite:disk/full.db --state full.state --timeout 1s
said "disk is full"
! grep server "$T/check.out" || fail "a file has no server"
echo PASS
