#!/bin/bash
# try-arm64.sh: cross-builds for arm64, where `char` is unsigned. Under qemu-user, it
# runs the unit tests, the tests of released files, and a migration with the archive.
# This is too slow for CI. It needs root, and Linux 6.7 or later: qemu is registered for
# arm64 programs only in a user namespace, so this machine's settings do not change.
ROOT=$(cd "$(dirname "$0")/../.." && pwd)
. "$ROOT/tests/fixtures/lib.sh"
. "$ROOT/tests/deploy/archive.bash"
ARCH=arm64 WORK=$ROOT/build-arm64
. "$ROOT/deploy/archive/sysroot.bash"
[ "$(id -u)" = 0 ] || fail "run this as root"
PATH=$("$ROOT/deploy/get-toolchain.sh") || exit

# The same test for this machine installs the servers and builds their tools.
"$ROOT/tests/run.sh" -R '^deploy/test_archive$' || fail "the archive for this machine"
export ZKHAND=$ROOT/build-release/tests/zkhand KVTEST_CONSUL=$ROOT/build-asan/consul-bin/consul
(cd "$T" && "$ROOT/deploy/make-archive.sh" arm64) || fail "the archive for arm64"
make_busybox_root "$T/root"
unpack_into_root "$T"/kvmirror-*.tar.gz "$T/root"

make_sysroot libcmocka-dev
note "building the tests in $WORK"
configure_for_sysroot "$WORK/build" -DKVMIRROR_TESTS=ON -DKVMIRROR_WERROR=ON \
	-DCMAKE_CROSSCOMPILING_EMULATOR=env
mapfile -t units < <(find "$ROOT/tests/unit" -name 'test_*.c' -exec basename {} .c \;)
logged "the build" cmake --build "$WORK/build" --target kvmirror zkhand tests/released/all "${units[@]}"
ln -sfn "$(dirname "$KVTEST_CONSUL")" "$WORK/build/consul-bin"

check "get qemu" "$FIXTURES/get-deb.sh" "$KVTEST_CACHE/qemu" bookworm qemu-user-static
proc_start namespace unshare --user --mount sleep infinity
holder=$(proc_pid namespace)
await 10 grep -qx sleep "/proc/$holder/comm"
echo '0 0 65536' | tee "/proc/$holder"/{uid,gid}_map >/dev/null
with_qemu() { nsenter --target "$holder" --user --mount "$@"; }
mkdir "$T/binfmt"
check "a binfmt_misc of our own" with_qemu mount -t binfmt_misc none "$T/binfmt"
sed "s|:/usr/libexec/|:$KVTEST_CACHE/qemu/usr/libexec/|" "$KVTEST_CACHE/qemu/usr/lib/binfmt.d/qemu-aarch64.conf" |
	with_qemu tee "$T/binfmt/register" >/dev/null || fail "register qemu"

with_qemu "$ROOT/tests/deploy/migrate-in-root.sh" "$T/root" || fail "the migration"
with_qemu env QEMU_LD_PREFIX="$SYSROOT" ctest --test-dir "$WORK/build" -j "$(nproc)" \
	--output-on-failure -R '^(unit|released)/' "$@"
