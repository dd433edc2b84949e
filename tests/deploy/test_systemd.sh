#!/usr/bin/env bash
# test_systemd.sh: the packages on a Debian with systemd, in a container: the service
# starts, reads its configuration again, comes back after a kill and when it stands
# still, stops, and goes on after an upgrade.
. "$(dirname "$0")/world.bash"
. "$(dirname "$0")/../fixtures/lib.sh"
need_etcd
need cpack dpkg-deb
. "$(dirname "$0")/debian.bash"
debs_make
deb_next kvmirror 99
have_debian || skip "$NO_DEBIAN"
trap 'world_end; cleanup' EXIT
world_clear # what a test left that was killed

# ---- a machine with systemd --------------------------------------------------
image=localhost/kvmirror-$(basename "$DEBIAN" .tar)
podman image exists "$image" || check "import" podman import "$DEBIAN" "$image"
# Of what a machine does when it starts only that is left which concerns itself: the
# kernel's settings are everybody's.
cat >"$T/boot" <<'END'
cd /lib/systemd/system/sysinit.target.wants
for unit in *; do
	case $unit in
	systemd-journald.service | systemd-tmpfiles-setup.service) ;;
	*) rm "$unit" ;;
	esac
done
rm -rf /etc/systemd/system/*.wants
mount --bind /proc/sys /proc/sys && mount -o remount,bind,ro /proc/sys
# Credentials reach a service through mounts that all see.
mount --make-rshared /
exec /lib/systemd/systemd
END
podman run -d --replace --name machine --systemd=always --privileged --network host \
	--stop-signal SIGRTMIN+3 -v "$DEBS:/packages:ro" -v "$T/later:/later:ro" -v "$T/boot:/boot.sh:ro" \
	"$image" sh /boot.sh >"$T/machine.log" 2>&1 || fail "no machine"
on() { podman exec -i machine "$@"; }
booted() { on systemctl is-system-running | grep -qE 'running|degraded'; }
await 30 booted
proc_start journal podman exec machine journalctl -f -o cat

echo 'APT::Get::Assume-Yes "true";' | on tee /etc/apt/apt.conf.d/yes >/dev/null

# typed BEGIN: runs the command of deploy/docs/install.md that begins so on the machine.
typed() {
	local line

	line=$(grep -m 1 "^$1" "$ROOT/deploy/docs/install.md") || fail "the manual has no '$1'"
	note "$line"
	on sh -c "$line" >"$T/typed.log" 2>&1 || fail "'$line' failed"
}
shows() { # shows PROPERTY [UNIT]
	on systemctl show -P "$1" "${2:-kvmirror}"
}
is() { [ "$(shows "$1" "${3:-}")" = "$2" ]; } # is PROPERTY VALUE [UNIT]
restarted() { [ "$(shows NRestarts)" -gt "$1" ]; }
follow() { shows StatusText | grep -q "^$1 following, 0 starting or comparing, 0 in"; }

# ---- start -------------------------------------------------------------------
etcd_start e
etcd_auth e
put() { ectl e put "$1" "$2" >/dev/null || fail "put $1"; }
arrived() { [ "$(ectl e get --print-value-only "$1")" = "$2" ]; }
put /m/from/k 1
route() { # route NAME
	printf '  - name: %s\n    source: %s\n    target: %s\n' "$1" \
		"$(etcd_uri e "/m/from?user=m&password=cred:etcd")" \
		"$(etcd_uri e "/m/$1?user=m&password=cred:etcd")"
}
configure() { # configure FILE ROUTE...
	on sh -c "mkdir -p /etc/kvmirror && cat >/etc/kvmirror/$1.yaml" <<-END
		$([ "$1" != kvmirror ] || echo "state: /var/lib/kvmirror/state.db")
		routes:
		$(for name in "${@:2}"; do route "$name"; done)
	END
}
with_password() { # with_password UNIT [LINE]: what `systemctl edit` would save
	on sh -c "mkdir -p /etc/systemd/system/$1.d &&
		cat >/etc/systemd/system/$1.d/override.conf &&
		systemctl daemon-reload" <<-END
		[Service]
		$(sed -n 's/^ *\(LoadCredential=.*\)/\1/p' "$ROOT/deploy/docs/install.md")
		${2:-}
	END
}
typed "apt-get install ./packages/"
is ActiveState inactive || fail "an installed package starts something"
on systemctl start kvmirror
is ConditionResult no || fail "the service starts without a configuration"

on sh -c 'umask 077 && mkdir -m 755 /etc/kvmirror && echo mpw >/etc/kvmirror/etcd.password'
configure kvmirror one
with_password kvmirror.service
typed "systemctl enable --now kvmirror"
await 30 follow 1
await 10 arrived /m/one/k 1
equal "the watchdog" 1min "$(shows WatchdogUSec)"
[ "$(on stat -c %U /proc/"$(shows MainPID)")" != root ] || fail "it runs as root"
typed "systemctl status kvmirror"
typed "kvmirror status -c /etc/kvmirror/kvmirror.yaml"
grep -q FOLLOWING "$T/typed.log" || fail "status does not find the service"

# ---- reload ------------------------------------------------------------------
pid=$(shows MainPID)
configure kvmirror one two
typed "systemctl reload kvmirror"
await 30 arrived /m/two/k 1
configure kvmirror one one
! on systemctl reload kvmirror 2>/dev/null || fail "a wrong file is taken without a word"
configure kvmirror one two
equal "the process after a reload" "$pid" "$(shows MainPID)"

# ---- killed, and standing still ----------------------------------------------
copies() {
	on kvmirror status -c /etc/kvmirror/kvmirror.yaml one --json |
		jq '.routes[0].counters.reconciles'
}
equal "full comparisons" 1 "$(copies)"
before=$(shows NRestarts)
on systemctl kill -s KILL kvmirror
await 30 restarted "$before"
put /m/from/k 2
await 30 arrived /m/one/k 2
equal "full comparisons after a kill" 1 "$(copies)"

with_password kvmirror.service WatchdogSec=10
on systemctl restart kvmirror
before=$(shows NRestarts)
on systemctl kill -s STOP kvmirror
put /m/from/k 3
await 60 restarted "$before"
on journalctl -u kvmirror | grep "Watchdog timeout" >/dev/null ||
	fail "no word of the watchdog"
await 30 arrived /m/one/k 3
with_password kvmirror.service

# ---- a wrong configuration ---------------------------------------------------
on systemctl stop kvmirror
equal "its end" "success 0" "$(shows Result) $(shows ExecMainStatus)"
echo 'rowtes: []' | on tee /etc/kvmirror/kvmirror.yaml >/dev/null
! on systemctl start kvmirror 2>/dev/null || fail "it starts with a wrong configuration"
equal "a wrong configuration" "failed 2 0" \
	"$(shows ActiveState) $(shows ExecMainStatus) $(shows NRestarts)"
configure kvmirror one two
on systemctl start kvmirror

# ---- a second service, with the default state folder ---------------------------
configure east three
with_password kvmirror@.service
on systemctl enable --now kvmirror@east 2>/dev/null || fail "no second service"
await 30 arrived /m/three/k 3
on systemctl reload kvmirror@east || fail "the second service cannot reload"
on sh -c 'ls /var/lib/kvmirror-east/kvmirror/run-*.db' >/dev/null || fail "no state of its own"

# ---- a newer package, and none -----------------------------------------------
pid=$(shows MainPID)
on sh -c 'apt-get install /later/*.deb' >"$T/apt.log" 2>&1 || fail "upgrade"
put /m/from/k 4
for name in one two three; do
	await 30 arrived "/m/$name/k" 4
done
[ "$(shows MainPID)" != "$pid" ] || fail "an upgrade leaves the old program running"
equal "full comparisons after an upgrade" 1 "$(copies)"
on apt-get remove kvmirror >"$T/apt.log" 2>&1 || fail "remove"
! on pidof kvmirror || fail "a removed program runs"
on test -s /var/lib/kvmirror/state.db || fail "a removal takes the state"
on apt-get purge kvmirror >"$T/apt.log" 2>&1 || fail "purge"
equal "left behind after a purge" '' "$(on find /var/lib /run /etc/systemd/system \
	-name '*kvmirror*' -not -path '*/dpkg/*' -not -name '*.d')"

echo PASS
