# packages.bash: installs Debian packages for run.sh, and leaves the machine's
# services as they are.

as_root() {
	if [ "$(id -u)" = 0 ]; then
		"$@"
	else
		sudo "$@"
	fi
}

# On a terminal, sudo may ask for the password, but not again after a refusal.
can_be_root() {
	if [ "$(id -u)" = 0 ] || sudo -n true 2>/dev/null; then
		return 0
	fi
	if [ -t 1 ] && [ -z "${SUDO_REFUSED:-}" ] && sudo -v 2>/dev/null; then
		return 0
	fi
	SUDO_REFUSED=yes
	return 1
}

# missing_packages PACKAGE...
missing_packages() {
	local p

	for p; do
		dpkg-query -W -f '${db:Status-Abbrev}' "$p" 2>/dev/null |
			grep -q '^.i ' || printf '%s ' "$p"
	done
}

# apt_install PACKAGE...: servers are not installed, but unpacked by
# fixtures/get-program.sh. Yet tools depend on packages with units, as lintian
# does on man-db, and the upgrade of a library restarts its users. So the packages'
# scripts get service commands that do nothing. Unlike a policy-rc.d, that also
# covers enabling, and changes no setting that a killed run could leave behind.
apt_install() {
	local stubs name code=0

	stubs=$(mktemp -d)
	for name in deb-systemd-helper deb-systemd-invoke invoke-rc.d service systemctl \
		update-rc.d; do
		ln -s /bin/true "$stubs/$name"
	done
	# Without --no-remove, apt would remove a service whose package conflicts.
	as_root env DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 \
		apt-get install -y -q --no-install-recommends --no-remove \
		-o Acquire::Retries=3 -o DPkg::Lock::Timeout=300 \
		-o "DPkg::Path=$stubs:/usr/sbin:/usr/bin:/sbin:/bin" "$@" </dev/null || code=$?
	rm -r "$stubs"
	return "$code"
}

# install_packages required|optional PACKAGE...: without root, a test that lacks
# an optional package is skipped, and the end of the run says so.
# shellcheck disable=SC2086
install_packages() {
	local missing log=$BUILD_ROOT/build-packages.log

	missing=$(missing_packages "${@:2}")
	[ -n "$missing" ] || return 0
	if ! can_be_root; then
		say "not installed, and only root can install them: $missing"
		[ "$1" = optional ]
		return
	fi
	say "installing $missing"
	apt_install $missing >"$log" 2>&1 && return
	# apt's lists may be missing or out of date.
	as_root apt-get update -q >>"$log" 2>&1 || :
	apt_install $missing >>"$log" 2>&1 && return
	tail -n 10 "$log"
	echo "the installation failed, see $log"
	return 1
}
