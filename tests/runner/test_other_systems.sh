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

note "another clang-format"
stub_program clang-format 'echo "Debian clang-format version 19.1.7 (3)"'
PATH=$T/bin:$PATH refuse "the gate" 77 bash "$ROOT/tests/gates/gate.sh" format "$ROOT"
said "SKIP: gate format: it needs clang-format 14, not 19"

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
