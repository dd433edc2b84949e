# packages.bash: the Debian packages that a build needs, and the build scripts' helpers.
# Set ROOT, the top of the source tree, before you source it.
TOOL_PACKAGES='binutils libc6-dev ninja-build pkg-config protobuf-c-compiler protobuf-compiler'
LIBRARY_PACKAGES='libuv1-dev libsqlite3-dev libxxhash-dev libnghttp2-dev libssl-dev
libzookeeper-mt-dev libprotobuf-c-dev libjansson-dev libcurl4-openssl-dev libyaml-dev
libmicrohttpd-dev libgnutls28-dev libsasl2-dev libgit2-dev'
# The build asks git which commit it is building.
[ ! -e "$ROOT/.git" ] || command -v git >/dev/null || TOOL_PACKAGES+=' git'

say() {
	if [ -t 1 ]; then
		printf '\n\033[1m--- %s\033[0m\n' "$*"
	else
		printf '\n--- %s\n' "$*"
	fi
}

die() {
	printf '%s: %s\n' "$(basename "$0" .sh)" "$*" >&2
	exit 1
}

# logged WHAT COMMAND...: shows the output only if the command fails. Set WORK first.
logged() {
	"${@:2}" >"$WORK/log" 2>&1 && return
	tail -n 30 "$WORK/log" >&2
	die "$1 failed, see $WORK/log"
}

source_version() { sed -nE 's/^project\(kvmirror VERSION ([0-9.]+) .*/\1/p' "$ROOT/CMakeLists.txt"; }

require_debian() {
	grep -qsx ID=debian /etc/os-release ||
		die "this needs Debian 12; run it there, for example in a container"
}

has_apt() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }

as_root() {
	if [ "$(id -u)" = 0 ]; then
		"$@"
	elif command -v sudo >/dev/null; then
		sudo "$@"
	else
		die "packages are missing: run this script as root, or install sudo (needed for: $*)"
	fi
}

# install_packages PACKAGE...
install_packages() {
	local p missing=()

	for p; do
		dpkg-query -W -f '${db:Status-Abbrev}' "$p" 2>/dev/null |
			grep -q '^ii' || missing+=("$p")
	done
	[ "${#missing[@]}" -gt 0 ] || return 0
	say "installing packages: ${missing[*]}"
	as_root apt-get update -qq
	as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq \
		--no-install-recommends "${missing[@]}" >/dev/null
}

# install_build_tools [PACKAGE...]: and these packages. It may change PATH.
install_build_tools() {
	PATH=$("$ROOT/deploy/get-toolchain.sh")
	# shellcheck disable=SC2086
	install_packages $TOOL_PACKAGES "$@"
}
