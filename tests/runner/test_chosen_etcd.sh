#!/usr/bin/env bash
# test_chosen_etcd.sh: KVTEST_ETCD selects an etcd with its tools, or is refused. The
# programs are stand-ins, so that versions which Debian lacks are covered too.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../fixtures/lib.sh"
cd "$T" || exit

# make_release VERSION TOOL...: a folder of that name. A tool prints its own path.
make_release() {
	local tool

	mkdir "$1"
	printf '#!/bin/sh\necho "etcd Version: %s"\n' "$1" >"$1/etcd"
	for tool in "${@:2}"; do
		printf '#!/bin/sh\necho "%s"\n' "$1/$tool" >"$1/$tool"
	done
	chmod +x "$1"/*
}

# with_etcd PATH COMMANDS: runs them as a test of its own, in another directory.
with_etcd() { KVTEST_ETCD=$1 bash -c ". \"\$1\"; cd \$T; $2" test "$FIXTURES/lib.sh"; }
restoring_tool() { with_etcd "$1" 'etcd_cluster_plan e e; etcd_restore e snapshot; cat check.out'; }

make_release 3.4.23 etcdctl
make_release 3.5.30 etcdctl etcdutl
make_release 3.7.1 etcdctl etcdutl

note "its version decides"
equal "the version" 3.7.1 "$(with_etcd 3.7.1/etcd etcd_version)"
equal "its etcdctl" 3.7.1/etcdctl "$(with_etcd 3.7.1/etcd etcdctl)"
equal "a restore with 3.7" 3.7.1/etcdutl "$(restoring_tool 3.7.1/etcd)"
equal "a restore with 3.4, with a newer etcdutl on the PATH" 3.4.23/etcdctl \
	"$(PATH=$T/3.7.1:$PATH restoring_tool 3.4.23/etcd)"
equal "an option of 3.5" --experimental-x "$(with_etcd 3.5.30/etcd 'etcd_experimental_option x')"
equal "an option of 3.7" --x "$(with_etcd 3.7.1/etcd 'etcd_experimental_option x')"

note "a wrong path is refused"
for path in missing/etcd 3.7.1 3.7.1/etcdctl; do
	refuse "$path" 1 with_etcd "$path" true
	said "KVTEST_ETCD=$path: this is not the path of a program named etcd"
done
rm 3.7.1/etcdutl
refuse "without etcdutl" 1 with_etcd 3.7.1/etcd true
said "there is no etcdutl beside it"
rm 3.4.23/etcdctl
refuse "without etcdctl" 1 with_etcd 3.4.23/etcd true
said "there is no etcdctl beside it"
printf '#!/bin/sh\nexit 1\n' >3.5.30/etcd
refuse "a program that fails" 1 with_etcd 3.5.30/etcd true
said "it does not print etcd's version"
KVTEST_ETCD=missing/etcd refuse "run.sh" 2 "$FIXTURES/../run.sh" -N
equal "its output" "KVTEST_ETCD=missing/etcd: this is not the path of a program named etcd" "$(<check.out)"
