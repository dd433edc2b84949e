#!/usr/bin/env bash
# test_summary.sh: which results of a real ctest fail a run, and what its end says.
. "$(dirname "$0")/../fixtures/lib.sh"
cd "$T" || exit

# expect_summary CI_CODE OTHER_CODE TEXT NAME SCRIPT: runs a passing test and the test
# NAME, and expects these exit codes in CI and elsewhere, and this text.
expect_summary() {
	local summary=("$FIXTURES/../runner/summary.sh" ctest.out Testing/Temporary/LastTest.log)

	echo "$5" >script
	cat >CTestTestfile.cmake <<-END
		add_test(fine true)
		add_test($4 sh script)
		set_tests_properties($4 PROPERTIES SKIP_RETURN_CODE 77)
	END
	ctest --output-on-failure >ctest.out 2>&1
	refuse "in CI: $5" "$1" env CI=true "${summary[@]}"
	refuse "$5" "$2" env -u CI "${summary[@]}"
	grep -qF "$3" check.out || fail "$5: '$3' is not in: $(cat check.out)"
}

CASE='echo " 1 SKIPPED TEST(S)"'
CGROUP='echo "SKIP: test_cluster: the nodes need cgroup v1"'

expect_summary 0 0 "2 passed, 0 failed, 0 skipped" a true
expect_summary 1 1 "1 passed, 1 failed, 0 skipped" a false
expect_summary 1 0 "skipped: a: no consul" a 'echo SKIP: no consul; exit 77'
expect_summary 1 0 "skipped: a: no reason given" a 'exit 77'

note "a part of a test"
expect_summary 1 0 "1 passed, 0 failed, 1 skipped" a 'echo SKIP: no git'
expect_summary 1 0 "skipped: a: no reason given" a "$CASE"
expect_summary 0 0 "2 passed" a "echo not applicable: no locks; $CASE"
expect_summary 1 0 "no reason given" a "echo not applicable: no locks; $CASE; $CASE"

note "the list must name both the test and what the machine lacks"
expect_summary 0 0 "1 passed, 0 failed, 1 skipped" deploy/test_cluster "$CGROUP; exit 77"
expect_summary 1 0 "cgroup v1" deploy/test_image "$CGROUP; exit 77"
expect_summary 1 0 "no podman" deploy/test_cluster 'echo SKIP: no podman; exit 77'

note "a log that lacks the tests proves nothing"
refuse "an empty log" 1 "$FIXTURES/../runner/summary.sh" ctest.out /dev/null
