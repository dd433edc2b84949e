#!/bin/bash
# try-fresh.sh: runs README's two commands on a minimal Debian with micromamba, in
# a clone of HEAD.
# CI always runs in one place, so it cannot notice what they assume about that place.
set -eu
set -o pipefail

ROOT=$(cd "$(dirname "$0")/../.." && pwd)

list_setups() {
	cat >&2 <<-END
		usage: tests/deploy/try-fresh.sh SETUP [OPTION OF tests/run.sh...]

		  umask      Debian 12, as root, in /root, with umask 077
		  user       Debian 12, as a user with sudo, in a path with a blank,
		             with a German locale and time zone
		  debian13   Debian 13, as root

		The system is made in build-fresh/SETUP. After a failure or with KVTEST_KEEP=1
		it is kept, and the next run continues in it.
	END
	exit 2
}

tell_step() { printf '=== try-fresh: %s\n' "$*"; }

stop_trial() {
	tell_step "$*" >&2
	exit 1
}

# choose_setup SETUP: ALLOWED_SKIPS is a pattern for the reasons in the summary.
choose_setup() {
	SUITE=bookworm ACCOUNT=root CLONE=/root/kvmirror MASK=022 LOCALE=C
	ALLOWED_SKIPS='namespace'
	case $1 in
	umask) MASK=077 ;;
	user) ACCOUNT=anna CLONE='/home/anna/Meine Projekte/kvmirror' LOCALE=de_DE.UTF-8 ;;
	debian13) SUITE=trixie ;;
	*) list_setups ;;
	esac
	WORK=$(realpath -m "${BUILD_ROOT:-$ROOT}/build-fresh/$1")
	SYSTEM=$WORK/root
}

# After a plain chroot, tests could not make user namespaces, as they can on a real
# machine. So the system becomes the root of a mount namespace.
in_system() {
	# shellcheck disable=SC2016
	env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin unshare --mount --wd "$SYSTEM" \
		sh -c 'mount --no-mtab --move . / && exec chroot . "$@"' sh "$@" </dev/null
}

# as_account SCRIPT [ARGUMENT...]: in a login shell.
as_account() {
	in_system runuser --login "$ACCOUNT" \
		-c "set -e; umask $MASK; export LANG=$LOCALE; $1" -- bash "${@:2}"
}

# The mirror, the proxy and apt's other download settings are those of this machine.
bootstrap() {
	local mirror proxy=${http_proxy:-}

	# shellcheck disable=SC2016
	mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Component: main' |
		grep -E '^https?:' | sed -n '1s|/$||p') ||
		stop_trial "apt knows no Debian mirror with an HTTP address; try apt-get update"
	eval "$(apt-config shell proxy Acquire::http::Proxy)"
	tell_step "installing $SUITE in $SYSTEM"
	http_proxy=$proxy debootstrap --variant=minbase --include=git "$SUITE" "$SYSTEM" \
		"$mirror" >"$WORK/debootstrap.log" 2>&1 ||
		stop_trial "debootstrap failed, see $WORK/debootstrap.log"
	{
		apt-config dump --no-empty Acquire | sed '/^Acquire::IndexTargets/d'
		[ -z "$proxy" ] || echo "Acquire::http::Proxy \"$proxy\";"
	} >"$SYSTEM/etc/apt/apt.conf.d/90host"
	echo "deb $mirror-security $SUITE-security main" >>"$SYSTEM/etc/apt/sources.list"
	cp /etc/hosts "$SYSTEM/etc/hosts"
	install "$(type -P micromamba)" "$SYSTEM/usr/local/bin"
	install -D -m 644 -t "$SYSTEM/etc/ssl/certs" /etc/ssl/certs/ca-certificates.crt
}

# No folder of this machine is mounted into the system.
mount_system() {
	# unshare needs / to be a mount point, and sudo needs suid.
	mount --bind "$SYSTEM" "$SYSTEM"
	mount -o remount,bind,suid "$SYSTEM"
	mount -t proc proc "$SYSTEM/proc"
	mount -t sysfs -o ro sysfs "$SYSTEM/sys"
	mount -t devpts -o newinstance,ptmxmode=666,gid=5 devpts "$SYSTEM/dev/pts"
	mount -t tmpfs tmpfs "$SYSTEM/dev/shm"
}

add_german_user() {
	in_system apt-get update -qq
	in_system env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq sudo locales tzdata
	echo "$LOCALE UTF-8" >"$SYSTEM/etc/locale.gen"
	in_system locale-gen
	in_system ln -sf /usr/share/zoneinfo/Europe/Berlin /etc/localtime
	echo Europe/Berlin >"$SYSTEM/etc/timezone"
	in_system useradd --create-home --shell /bin/bash "$ACCOUNT"
	echo "$ACCOUNT ALL=(ALL) NOPASSWD: ALL" >"$SYSTEM/etc/sudoers.d/$ACCOUNT"
}

prepare_system() {
	if [ -e "$WORK/ready" ]; then
		tell_step "continuing in $SYSTEM; remove $WORK to start afresh"
		mount_system
		return
	fi
	rm -rf --one-file-system "$SYSTEM"
	bootstrap
	mount_system
	[ "$ACCOUNT" = root ] || add_german_user >"$WORK/user.log"
	touch "$WORK/ready"
}

# shellcheck disable=SC2016
run_commands() {
	git -C "$ROOT" bundle create -q "$SYSTEM/srv/kvmirror.bundle" HEAD
	as_account '[ -d "$1" ] || git -c advice.detachedHead=false clone -q /srv/kvmirror.bundle "$1"
		cd "$1"; git fetch -q origin HEAD; git checkout -q FETCH_HEAD' "$CLONE"
	as_account 'cd "$1"; deploy/quickstart.sh' "$CLONE" || stop_trial "deploy/quickstart.sh failed"
	as_account 'cd "$1"; tests/run.sh "${@:2}"' "$CLONE" "$@" | tee "$WORK/tests.log" ||
		stop_trial "tests/run.sh failed"
	if grep -a '^skipped: ' "$WORK/tests.log" | grep -vE "^skipped: [^:]*: .*($ALLOWED_SKIPS)"; then
		stop_trial "these tests must not be skipped"
	fi
	# With the tests' packages, the system is more like one that people use.
	as_account 'cd "$1"; deploy/quickstart.sh' "$CLONE" ||
		stop_trial "deploy/quickstart.sh failed after the tests"
}

choose_setup "${1:-}"
[ "$(id -u)" = 0 ] || stop_trial "run this as root"
hash debootstrap micromamba || stop_trial "install debootstrap and micromamba first"
umask 022

# The script starts itself again as process 1 of new namespaces. When that process
# ends, the kernel ends all others and drops the mounts. Only then is anything removed.
if [ $$ = 1 ] && [ -n "${KVFRESH_INSIDE:-}" ]; then
	trap 'exit 130' INT
	prepare_system
	run_commands "${@:2}"
	exit
fi
mkdir -p "$WORK"
chmod 700 "$WORK" # the system has a sudo that asks for no password
exec 9>"$WORK/lock"
flock --nonblock 9 || stop_trial "another run is using $WORK"
verdict="$1 passed"
[ $# = 1 ] || verdict+=" with the options '${*:2}'"
[ ! -e "$WORK/ready" ] || verdict+=", but in a system that was not fresh"
KVFRESH_INSIDE=1 setpriv --pdeathsig KILL \
	unshare --mount --pid --fork --kill-child --mount-proc bash "$0" "$@" 9>&- ||
	stop_trial "$1 failed; its system is kept in $SYSTEM"
[ -n "${KVTEST_KEEP:-}" ] || rm -rf --one-file-system "$WORK"
tell_step "$verdict"
