#!/usr/bin/env bash
# test_release.sh: the workflows pass actionlint. A version 2.0, built with the oldest
# supported CMake, keeps the names by which programs find the library. Its packages get
# the file LICENSE, and libraries that are too old are refused.
. "$(dirname "$0")/../fixtures/lib.sh"
need ninja objdump dpkg-deb
TOOLS=$("$(dirname "$0")/get-release-tools.sh" --path 2>&1) || skip "$TOOLS"
. "$(dirname "$0")/manual.bash"

check actionlint "$TOOLS/actionlint" "$FIXTURES"/../../.github/workflows/*.yml

sed -i "s/^project(kvmirror VERSION $VERSION /project(kvmirror VERSION 2.0.0 /" "$TREE/CMakeLists.txt"
check "the version of CMake" "$TOOLS/cmake" --version
said "version 4.4."
contact='A "B" C <test@example.org>'
configure=("$TOOLS/cmake" -Werror=dev -G Ninja -S "$TREE" -B "$T/build" -DKVMIRROR_CONTACT="$contact"
	-DCMAKE_C_COMPILER_LAUNCHER="$FIXTURES/../deploy/reuse-objects.sh")

# refuse_old_library MODULE VERSION MINIMUM
refuse_old_library() {
	mkdir "$T/$1"
	printf '%s\n' "Name: $1" 'Description: old' "Version: $2" >"$T/$1/$1.pc"
	refuse "an old $1" 1 env PKG_CONFIG_PATH="$T/$1" "${configure[@]}"
	said "kvmirror needs $1 $3 or later"
}
refuse_old_library libcurl 7.84.0 7.85
refuse_old_library sqlite3 3.36.0 3.37
refuse_old_library openssl 1.1.1 3.0

check configure "${configure[@]}"
# A build that is already configured must notice the file, and copy it unchanged.
echo 'A dummy text; with "quotes", @PROJECT_NAME@ and ${PROJECT_NAME}' >"$TREE/LICENSE"
check build "$TOOLS/cmake" --build "$T/build"
check install "$TOOLS/cmake" --install "$T/build" --prefix "$T/prefix"
check "the program" "$T/prefix/bin/kvmirror" version
equal "the soname" libkvstore.so.1 \
	"$(objdump -p "$T/prefix/lib/libkvstore.so" | awk '$1 == "SONAME" { print $2 }')"
check pack "$TOOLS/cpack" --config "$T/build/CPackConfig.cmake" -G DEB -B "$T/debs"
equal "the library's package" libkvstore1 "$(dpkg-deb -f "$T"/debs/libkvstore?_2.0.0_*.deb Package)"
for package in kvmirror libkvstore1 libkvstore-dev; do
	check unpack dpkg-deb -x "$T/debs/$package"_*.deb "$T/unpacked"
	check "the licence of $package" cmp "$TREE/LICENSE" "$T/unpacked/usr/share/doc/$package/copyright"
	equal "its contact" "$contact" "$(dpkg-deb -f "$T/debs/$package"_*.deb Maintainer)"
done
refuse "a page that denies the licence" 1 grep -ri 'no licence has been granted' "$T/unpacked" \
	"$FIXTURES"/../../{README.md,.github}

# find_kvstore VERSION
find_kvstore() {
	mkdir "$T/$1"
	printf '%s\n' 'cmake_minimum_required(VERSION 4.4)' 'project(user C)' \
		"find_package(kvstore $1 REQUIRED)" >"$T/$1/CMakeLists.txt"
	"$TOOLS/cmake" -G Ninja -S "$T/$1" -B "$T/$1/build" -DCMAKE_PREFIX_PATH="$T/prefix"
}
check "the oldest release" find_kvstore 0.1
check "this release" find_kvstore 2.0
refuse "a later release" 1 find_kvstore 2.1
