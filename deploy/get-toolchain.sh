#!/bin/bash
# get-toolchain.sh [FOLDER]: prints a PATH that has GCC 16 and CMake 4.4, or later ones.
# Debian 12 and 13 have neither, so micromamba installs what this machine lacks from
# conda-forge into FOLDER, by default in the user's cache. A compiler that CC names is
# left for CMake to check.
set -eu

CACHE=${XDG_CACHE_HOME:-~/.cache}
DIR=$(realpath -m "${1:-$CACHE/kvmirror-toolchain}")
GCC_VERSION=16 CMAKE_VERSION=4.4

die() {
	echo "get-toolchain: $*" >&2
	exit 1
}

# is_at_least MINIMUM VERSION
is_at_least() { printf '%s\n' "$1" "$2" | sort -C -V; }

is_new_gcc() { is_at_least $GCC_VERSION "$("$1" -dumpversion 2>/dev/null)"; }

has_compiler() { [ -n "${CC:-}" ] || is_new_gcc cc; }

has_cmake() { is_at_least $CMAKE_VERSION "$(cmake --version 2>/dev/null | sed -n 's/^cmake version //p')"; }

# install_package TITLE NAME PACKAGE: into DIR/NAME. Each gets a folder of its own, or
# GCC would link against the libcurl and OpenSSL that CMake brings.
install_package() {
	command -v micromamba >/dev/null ||
		die "kvmirror needs $1 or later. Put it on the PATH, or install micromamba, with which" \
			"this script gets it: see deploy/docs/reference/packages.md"
	echo "installing $1 into $DIR" >&2
	rm -rf "${DIR:?}/$2"
	MAMBA_ROOT_PREFIX=$DIR/downloads micromamba create -y -q -p "$DIR/$2" \
		--override-channels -c conda-forge "$3" >"$DIR/$2.log" 2>&1 </dev/null ||
		die "micromamba cannot install $1, see $DIR/$2.log"
	rm -rf "$DIR/downloads"
}

# This GCC is made for conda's own libraries, so point it at the system's instead.
install_gcc() {
	local cpu platform

	cpu=$(uname -m)
	platform=linux-${cpu/x86_64/64}
	install_package "GCC $GCC_VERSION" gcc "gcc_impl_$platform=$GCC_VERSION"
	sed -i 's/%{!static:-rpath [^}]*}//' "$DIR"/gcc/lib/gcc/*/*/specs
	printf '#!/bin/bash\nexec %q --sysroot=/ "$@"\n' "$DIR/gcc/bin/$cpu-conda-linux-gnu-gcc" >"$DIR/cc"
	chmod +x "$DIR/cc"
}

# CMake takes `cc`, a name that a GCC from its own sources does not get.
provide_compiler() {
	local gcc

	for gcc in gcc gcc-$GCC_VERSION; do
		is_new_gcc "$gcc" && ln -sf "$(type -P "$gcc")" "$DIR/bin/cc" && return
	done
	install_gcc
	ln -sf "$DIR/cc" "$DIR/bin"
}

install_cmake() {
	install_package "CMake $CMAKE_VERSION" cmake "cmake=$CMAKE_VERSION"
	ln -sf "$DIR"/cmake/bin/{ctest,cpack,cmake} "$DIR/bin"
}

if ! has_compiler || ! has_cmake; then
	mkdir -p "$DIR/bin"
	exec 9>"$DIR/lock"
	flock 9
	PATH=$DIR/bin:$PATH
	has_compiler || provide_compiler
	has_cmake || install_cmake
	{ has_compiler && has_cmake; } || die "the tools in $DIR do not run; remove it, and try again"
fi
echo "$PATH"
