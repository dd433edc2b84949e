#!/usr/bin/env bash
# test_release.sh: the workflows pass actionlint. A version 1.0, built with the oldest
# supported CMake, keeps the names by which programs find the library.
. "$(dirname "$0")/../fixtures/lib.sh"
need ninja objdump dpkg-deb
TOOLS=$("$(dirname "$0")/get-release-tools.sh" --path 2>&1) || skip "$TOOLS"
. "$(dirname "$0")/manual.bash"

check actionlint "$TOOLS/actionlint" "$FIXTURES"/../../.github/workflows/*.yml

sed -i "s/^project(kvmirror VERSION $VERSION /project(kvmirror VERSION 1.0.0 /" "$TREE/CMakeLists.txt"
check "the version of CMake" "$TOOLS/cmake" --version
said "version 3.22."
check configure "$TOOLS/cmake" -Werror=dev -G Ninja -S "$TREE" -B "$T/build" \
	-DCMAKE_C_COMPILER_LAUNCHER="$FIXTURES/../deploy/reuse-objects.sh"
check build "$TOOLS/cmake" --build "$T/build"
check install "$TOOLS/cmake" --install "$T/build" --prefix "$T/prefix"
check "the program" "$T/prefix/bin/kvmirror" version
equal "the soname" libkvstore.so.0 \
	"$(objdump -p "$T/prefix/lib/libkvstore.so" | awk '$1 == "SONAME" { print $2 }')"
check pack "$TOOLS/cpack" --config "$T/build/CPackConfig.cmake" -G DEB -B "$T/debs"
equal "the library's package" libkvstore0 "$(dpkg-deb -f "$T"/debs/libkvstore?_1.0.0_*.deb Package)"

# find_kvstore VERSION
find_kvstore() {
	mkdir "$T/$1"
	printf '%s\n' 'cmake_minimum_required(VERSION 3.22)' 'project(user C)' \
		"find_package(kvstore $1 REQUIRED)" >"$T/$1/CMakeLists.txt"
	"$TOOLS/cmake" -G Ninja -S "$T/$1" -B "$T/$1/build" -DCMAKE_PREFIX_PATH="$T/prefix"
}
check "the oldest release" find_kvstore 0.1
check "this release" find_kvstore 1.0
refuse "a later release" 1 find_kvstore 1.1
