#!/usr/bin/env bash
# test_other_systems.sh: the parts of run.sh on systems that differ from CI's.
. "$(dirname "$0")/../fixtures/lib.sh"
ROOT=$FIXTURES/../..
BUILD_ROOT=$T ASAN=$T/build
. "$ROOT/tests/runner/builds.bash"
. "$ROOT/tests/runner/needs.bash"
cd "$T" || exit
mkdir bin build

# stub_program NAME SCRIPT
stub_program() {
	printf '#!/bin/sh\n%s\n' "$2" >"bin/$1"
	chmod +x "bin/$1"
}
with_only_stubs() (PATH=$T/bin XDG_CACHE_HOME=$T/cache "$@")

note "gold is used only if it is there"
stub_program cmake 'echo "$@"'
check "configure" with_only_stubs configure_asan
refuse "without gold" 1 grep fuse-ld build.log
stub_program ld.gold ''
check "configure" with_only_stubs configure_asan
check "with gold" grep fuse-ld=gold build.log

note "an old compiler or CMake"
ln -s /usr/bin/{flock,ln,mkdir,realpath,sed,sort,uname} bin
stub_program cc 'echo 16.2.0'
stub_program cmake 'echo "cmake version 4.10.0"'
equal "the PATH with new ones" "$T/bin" "$(CC='' with_only_stubs "$ROOT/deploy/get-toolchain.sh")"
stub_program cc 'echo 14'
CC='' refuse "GCC 14" 1 with_only_stubs "$ROOT/deploy/get-toolchain.sh"
said "needs GCC 16 or later"
CC=gcc-16 check "another compiler in CC" with_only_stubs "$ROOT/deploy/get-toolchain.sh"
stub_program gcc-16 'echo 16'
found=$(CC='' with_only_stubs "$ROOT/deploy/get-toolchain.sh") || fail "gcc-16 was not found"
equal "cc beside a gcc-16" 16 "$(PATH=$found cc)"
stub_program cmake 'echo "cmake version 3.31.6"'
CC=gcc-16 refuse "CMake 3.31" 1 with_only_stubs "$ROOT/deploy/get-toolchain.sh"
said "needs CMake 4.4 or later"

note "a missing server"
for name in etcd consul; do
	echo "the download failed" >build/get-$name.log
	NEEDS=get:$name refuse "no $name" 1 with_only_stubs require_servers
	said "the download failed"
done
NEEDS=apt:libzookeeper-java refuse "no Java" 1 with_only_stubs require_servers
said "need ZooKeeper"
stub_program etcd ''
stub_program etcdctl ''
NEEDS=get:etcd check "the machine's own etcd" with_only_stubs require_servers

note "apt has only a sources.list"
if unshare --map-root-user --mount true 2>/dev/null; then
	mkdir apt
	echo 'deb file:/mirror/debian bookworm main' >apt/sources.list
	stub_program apt-get '[ "$1" = indextargets ] || cp "${2#*=}" "$0.sources"'
	stub_program dpkg ''
	PATH=$T/bin:$PATH check "get-deb.sh" unshare --map-root-user --mount \
		sh -c 'mount --bind apt /etc/apt && "$0" unpacked bullseye consul' "$FIXTURES/get-deb.sh"
	check "its archive" grep 'file:/mirror/debian bullseye' bin/apt-get.sources
else
	skip_part "no mount namespace"
fi
