#!/usr/bin/env bash
# test_small_disk.sh: a key that is constantly recreated neither fills the state's
# disk, nor takes the room that the values of a lost tree need. Values that do not
# fit are reported.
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
check "the warning" grep -q "saved values are overwritten by newer ones" agent.log
recreate /setting default
check "the list" "$KVMIRROR" status --admin "unix:$T/admin.sock" --list replaced
said /setting

note "the large file brings back each further loss, of the same value or another"
in_agent() { nsenter --target "$(proc_pid agent)" --user --mount --preserve-credentials "$@"; }
at_socket() { check "$1" "$KVMIRROR" "$@" --admin "unix:$T/admin.sock"; }
# paste_on_disk [OPTION...]
paste_on_disk() {
	local command

	at_socket status --verbose
	command=$(sed -n 's/.*(overwrites the source): kvmirror //p' check.out)
	XDG_STATE_HOME=$T/xdg check "paste" in_agent sh -c "'$KVMIRROR' $command $*"
}
bring_setting_back() {
	paste_on_disk --include /setting
	await 30 is_copied /setting "$1"
}
bring_setting_back real
for value in real second third; do
	check "edit" ectl e put /app/setting < <(printf '%-200000s' "$value")
	await 30 is_copied /setting "$value"
	recreate /setting default
	bring_setting_back "$value"
done
check "the earlier values" in_agent sh -c "sqlite3 '$T'/disk/*-replaced.sqlite \"SELECT rtrim(value) FROM kv WHERE key GLOB '*/setting~*'\""
equal "only the first one is kept" real "$(cat check.out)"
at_socket status --verbose
said "saved values overwritten by a newer one"

note "without any room, a value is still overwritten in place"
check "another file" in_agent truncate -s 24M "$T/disk/app.db-saved-other-20260101T000000.000Z-replaced.sqlite"
is_file_closed() { ! in_agent sh -c "ls '$T'/disk/*-replaced.sqlite-wal"; }
await 30 is_file_closed # so the room is measured again
check "edit" ectl e put /app/setting < <(printf '%-200000s' fourth)
await 30 is_copied /setting fourth
recreate /setting default
bring_setting_back fourth

note "the status and the log count the values that do not fit"
# fill_tree DIR N TEXT BYTES
fill_tree() {
	for i in $(seq "$2"); do
		printf "%-$4s" "$3" | ectl e put "/app/$1/k$i" >/dev/null || fail "put"
	done
	at_socket wait
}
# lose_tree DIR N TEXT
lose_tree() {
	fill_tree "$@" 100000
	check "delete" ectl e del --prefix "/app/$1/"
	at_socket wait
	fill_tree "$1" "$2" default 1
}
logs_skipped() {
	[ "$(jq -s 'map(select(.msg == "replaced values are not saved").values) | add' agent.log)" = "$1" ]
}
lose_tree a 5 real
at_socket status --verbose
said "5 values that could not be saved"
await 30 logs_skipped 5
stop_agent

note "the WAL does not take the room that a second loss needs"
check "a new start" ectl e del --prefix /
proc_start agent "${ON_DISK[@]}" "$KVMIRROR" run -c app.yaml --admin-socket "$T/admin.sock"
await 30 test -S admin.sock
for loss in 1 2; do
	lose_tree b 35 "$loss"
	paste_on_disk
	equal "the values of loss $loss" 35 "$(ectl e get --prefix --print-value-only /app/b/ | grep -c "^$loss ")"
done
stop_agent

note "the error about a file on a full disk mentions no server"
check "a file" "$KVMIRROR" store put sqlite:full.db /a 1
# shellcheck disable=SC2016
refuse "a pass" 3 "${ON_DISK[@]}" sh -c 'cp full.db disk; cat /dev/zero >disk/rest; exec "$@"' - \
	"$KVMIRROR" sync "$(store_uri e /app)" sqlite:disk/full.db --state full.state --timeout 1s
said "disk is full"
! grep server "$T/check.out" || fail "a file has no server"
echo PASS
