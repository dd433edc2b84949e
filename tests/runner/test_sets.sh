#!/usr/bin/env bash
# test_sets.sh BUILD: each test is in exactly one set, and the basic
# run needs only one build.
. "$(dirname "$0")/../fixtures/lib.sh"
cd "$T" || exit

# In the build folder, ctest would overwrite the log of the current run.
echo "subdirs(\"$1\")" >CTestTestfile.cmake
selected() { ctest -N --fixture-exclude-any . "$@" 2>/dev/null | sed -n 's/^ *Test *#[0-9]*: //p'; }

selected | sort >all
for set in basic extended long; do selected -L "^$set\$"; done | sort >sets
check "the list has this test" grep -qx runner/test_sets all
check "each test is added with kv_test()" diff all sets

ctest -N -V -L '^basic$' >commands 2>&1
check "the list has the environment" grep -q KVMIRROR_RELEASE= commands
equal "other builds in basic tests" "" \
	"$(grep -E '/build-(release|tsan)/' commands | grep -vF "$1/")"
