#!/usr/bin/env bash
# test_service.sh: `run` under a supervisor: what it tells systemd, the watchdog,
# and a configuration that is swapped as Kubernetes does it (--watch).
. "$(dirname "$0")/../../fixtures/lib.sh"
need sqlite3
need python3
export XDG_STATE_HOME=$T/xdg

mount_conf() { # mount_conf TARGET: a folder that holds the file, as the kubelet writes it
	local dir

	dir=$(mktemp -d "$T/etc/..XXXXXX")
	cat >"$dir/kvmirror.yaml" <<C
state: $T/state.db
routes:
  - name: app
    source: sqlite:$T/a.db
    target: sqlite:$T/$1.db
C
	ln -s "$(basename "$dir")" "$T/etc/..data_tmp"
	mv -T "$T/etc/..data_tmp" "$T/etc/..data"
}
mkdir "$T/etc"
ln -s ..data/kvmirror.yaml "$T/etc/kvmirror.yaml"
check "make the source" "$KVMIRROR" store put "sqlite:$T/a.db" /k v
mount_conf one

# A line for each message that the service sends.
cat >"$T/systemd.py" <<'P'
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
while True:
    print(s.recv(4096).decode().replace("\n", " "), flush=True)
P
proc_start systemd python3 "$T/systemd.py" "$T/notify"
await 20 test -S "$T/notify"
systemd_heard() { grep -qE -- "$1" "$T/systemd.log"; }
await_notification() { await 60 systemd_heard "$1" || fail "systemd never heard '$1': $(cat "$T/systemd.log")"; }

NOTIFY_SOCKET=$T/notify WATCHDOG_USEC=200000 \
	proc_start run "$KVMIRROR" run -c "$T/etc/kvmirror.yaml" --watch
await_notification '^READY=1'
await_notification '^STATUS=1 follow'
await_notification '^WATCHDOG=1'
file_has_copy() { [ "$("$KVMIRROR_RELEASE" store get "sqlite:$T/$1.db" /k 2>/dev/null)" = v ]; }
await 60 file_has_copy one || fail "the first copy never came"

mount_conf two
await 60 file_has_copy two || fail "the changed file was never read"
await_notification '^RELOADING=1 MONOTONIC_USEC=[0-9]+'
kill -TERM "${PROC_PID[run]}"
await_notification '^STOPPING=1'
proc_wait run || fail "run ended with $?"
