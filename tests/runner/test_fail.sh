#!/usr/bin/env bash
# test_fail.sh: `fail` fails a shell test from wherever it is called. This test does
# not source lib.sh itself, so that a fault there cannot make it pass.
# shellcheck disable=SC2016 # the inner shell expands the scripts
set -u
LIB=$(dirname "$0")/../fixtures/lib.sh

# test_ends_with CODE TEXT SCRIPT: as a test, SCRIPT exits with CODE and prints TEXT.
test_ends_with() {
	local output code=0

	output=$(bash -c '. "$1"'$'\n'"$3" inner "$LIB" 2>&1) || code=$?
	[[ $code = "$1" && $output = *"$2"* ]] && return
	printf 'FAIL: %s\nexpected exit code %s and "%s", found %s and:\n%s\n' \
		"$3" "$1" "$2" "$code" "$output"
	exit 1
}

test_ends_with 0 '# fine' '(exit 1); false | cat; note fine'
test_ends_with 77 'SKIP: ' 'skip "no tool"'

test_ends_with 1 'FAIL: planted' 'fail planted; true'
test_ends_with 1 'FAIL: planted' 'echo | fail planted; true'
test_ends_with 1 'FAIL: planted' 'fail planted | cat; true'
test_ends_with 1 'FAIL: planted' 'echo a | while read -r x; do equal planted b "$x"; done; true'
test_ends_with 1 'FAIL: planted' ': "$(fail planted)"'
test_ends_with 1 'FAIL: planted' 'cat <(fail planted) >/dev/null'
test_ends_with 1 'FAIL: planted' '(cd / && fail planted) >/dev/null 2>&1 || true'
test_ends_with 1 'FAIL: planted' 'fail planted & wait; exit 0'
test_ends_with 1 'FAIL: planted' '(fail planted); skip "no tool"'
test_ends_with 1 'FAIL: command not found: eqaul' 'eqaul what a b; true'
test_ends_with 1 'FAIL: command not found: has_kye' '! has_kye a || fail "has a"'
