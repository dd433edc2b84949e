# debian.bash: kvmirror's packages, and a Debian to install them on. Source it after
# ../fixtures/lib.sh.
KVDEPLOY_CACHE=${KVDEPLOY_CACHE:-${TMPDIR:-/tmp}/kvmirror-deploy}
ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
BUILD=$(dirname "$KVMIRROR_RELEASE")
DEBS=$T/debs
VERSION=$("$KVMIRROR_RELEASE" version | sed 's/kvmirror //')

# An install writes into the build folder, too: one at a time.
alone() { flock "$BUILD/install.lock" "$@"; }

# The packages of the release build, in $DEBS.
debs_make() {
	check "build what is packed" alone cmake --build "$BUILD" --target kvmirror \
		kvstore deploy_files
	check "pack" alone cpack --config "$BUILD/CPackConfig.cmake" -G DEB -B "$DEBS"
}

# deb NAME: the path of a package.
deb() { echo "$DEBS/$1"_*.deb; }

# deb_next NAME VERSION: the same package as a later version, in $T/later.
deb_next() {
	check "unpack $1" dpkg-deb -R "$(deb "$1")" "$T/next"
	sed -i "s/^Version: .*/Version: $2/" "$T/next/DEBIAN/control"
	mkdir -p "$T/later"
	check "pack $1 again" dpkg-deb --root-owner-group -b "$T/next" "$T/later"
	rm -r "$T/next"
}

# Sets DEBIAN to a tar file with a small Debian that has systemd, and what the
# packages depend on. It is made once, and then kept. Fails with the reason in
# NO_DEBIAN where there is none.
have_debian() {
	local sources=/etc/apt/sources.list depends

	NO_DEBIAN="only root can make a clean Debian"
	[ "$(id -u)" = 0 ] || return
	NO_DEBIAN="no mmdebstrap"
	command -v mmdebstrap >/dev/null || return
	depends=$(for name in kvmirror libkvstore1 libkvstore-dev; do
		dpkg-deb -f "$(deb "$name")" Depends
	done | tr ',' '\n' | awk '$1 !~ /^libkvstore/ { print $1 }' | sort -u | paste -sd,)
	DEBIAN=$KVDEPLOY_CACHE/debian-$(cksum <<<"$depends" | cut -d' ' -f1).tar
	mkdir -p "$KVDEPLOY_CACHE"
	exec 7>"$KVDEPLOY_CACHE/debian.lock"
	flock 7
	if [ ! -e "$DEBIAN" ]; then
		[ ! -e "$sources.d/debian.sources" ] || sources+=.d/debian.sources
		${KVDEPLOY_WORLD:+world_outside} mmdebstrap --quiet --variant=minbase \
			--aptopt='Acquire::Retries "5"' --dpkgopt=force-unsafe-io \
			--include="systemd,dbus,$depends" bookworm "$DEBIAN.tar" \
			"$sources" >"$T/debian.log" 2>&1 </dev/null &&
			mv "$DEBIAN.tar" "$DEBIAN"
		NO_DEBIAN="mmdebstrap: $(grep '^E' "$T/debian.log" | paste -sd' ')"
	fi
	exec 7>&-
	[ -e "$DEBIAN" ]
}
