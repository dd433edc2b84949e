#!/usr/bin/env bash
# test_quickstart.sh: deploy/quickstart.sh runs its demo from an empty build directory,
# and afterwards the manual's `cmake --install` and cpack commands work.
. "$(dirname "$0")/../fixtures/lib.sh"
need cmake cpack ninja sqlite3 dpkg-deb dpkg-shlibdeps file
. "$(dirname "$0")/manual.bash"

mkdir "$T/bin"
ln -s "$(command -v dirname)" "$(command -v cat)" "$T/bin"
refuse "a system without apt" 1 env PATH="$T/bin" "$TREE/deploy/quickstart.sh"
said deploy/make-archive.sh

check "quickstart.sh" env -u BUILD -u KEEP \
	CMAKE_C_COMPILER_LAUNCHER="$FIXTURES/../deploy/reuse-objects.sh" "$TREE/deploy/quickstart.sh"
grep -q 'no differences' "$T/check.out" || fail "the demo did not compare both sides"

DESTDIR=$T/root typed "cmake --install"
check "the installed program" "$T/root/usr/local/bin/kvmirror" version
typed cpack
equal "the packages" "kvmirror libkvstore-dev libkvstore1" \
	"$(for deb in "$TREE"/packages/*.deb; do dpkg-deb -f "$deb" Package; done |
		LC_ALL=C sort | paste -sd' ')"

echo PASS
