#!/usr/bin/env bash
# test_quickstart.sh: deploy/quickstart.sh runs its demo from an empty build directory,
# and afterwards the manual's `cmake --install` and cpack commands work.
. "$(dirname "$0")/../fixtures/lib.sh"
need cmake cpack ninja sqlite3 dpkg-deb dpkg-shlibdeps file
. "$(dirname "$0")/manual.bash"

# Compiling takes minutes, so this launcher copies the objects of the release build.
# Everything else (linking, man pages, completion) is left to the script.
cat >"$T/launcher" <<'SH'
#!/bin/bash
args=("$@")
for i in "${!args[@]}"; do
	case ${args[i]} in
	-o) object=${args[i + 1]} ;;
	-MF) depfile=${args[i + 1]} ;;
	esac
done
[ -f "$RELEASE/$object" ] || exec "$@"
cp "$RELEASE/$object" "$object" && echo "$object:" >"$depfile"
SH
chmod +x "$T/launcher"

check "quickstart.sh" env -u BUILD -u KEEP RELEASE="$(dirname "$KVMIRROR_RELEASE")" \
	CMAKE_C_COMPILER_LAUNCHER="$T/launcher" "$TREE/deploy/quickstart.sh"
grep -q 'no differences' "$T/check.out" || fail "the demo did not compare both sides"

DESTDIR=$T/root typed "cmake --install"
check "the installed program" "$T/root/usr/local/bin/kvmirror" version
typed cpack
equal "the packages" "kvmirror libkvstore-dev libkvstore0" \
	"$(for deb in "$TREE"/packages/*.deb; do dpkg-deb -f "$deb" Package; done |
		LC_ALL=C sort | paste -sd' ')"

echo PASS
