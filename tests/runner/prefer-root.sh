#!/bin/bash
# prefer-root.sh TEST: runs a test as root, if sudo allows that without a password.
# Otherwise the test runs as the current user, and skips the cases that need root.
set -eu

if [ "$(id -u)" = 0 ] || ! sudo -n true 2>/dev/null; then
	exec "$@"
fi
echo "running $1 with sudo"
# Without TMPDIR, a failed test cannot leave root's files in the build folder.
exec sudo -n env -u TMPDIR "ASAN_OPTIONS=${ASAN_OPTIONS:-}" \
	"UBSAN_OPTIONS=${UBSAN_OPTIONS:-}" "$@"
