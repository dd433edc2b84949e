#!/bin/bash
# summary.sh OUTPUT DETAILS: sums up a run, from what ctest has printed and from
# its LastTest.log. Exits with 1 if a test has failed. In CI it also does so if a
# test, or a part of one, was skipped for a reason that allowed-skips lacks.
set -eu
set -o pipefail

OUTPUT=$1
DETAILS=$2
ALLOWED=$(dirname "$0")/allowed-skips

# listed_below HEADING: the tests in one of the lists that end ctest's output.
listed_below() {
	awk -v heading="$1" '/^The following tests / { is_in_list = $0 == heading }
		is_in_list && $2 == "-" { print $3 }' "$OUTPUT"
}

# Prints "TEST REASON" for each skip. A cmocka case that says "not applicable:"
# checks something that its backend does not have, so nothing goes untested.
find_skips() {
	awk -v whole=" $(listed_below 'The following tests did not run:' | tr '\n' ' ')" '
		function end_test() {
			if (cases > reasons + unused || (!reasons && index(whole, " " test " ")))
				print test, "no reason given"
			cases = reasons = unused = 0
		}
		/^[0-9]+\/[0-9]+ Testing: / { end_test(); test = $3 }
		/^ [0-9]+ SKIPPED TEST\(S\)/ { cases += $1 }
		/^not applicable: / { unused++ }
		sub(/^(# )?SKIP: *(test_[a-z_]*: )?/, "") { reasons++; print test, $0 }
		END { end_test() }' "$DETAILS" | sort -u
}

# is_allowed TEST REASON
is_allowed() {
	local test lack

	while read -r test lack; do
		[[ $test = "$1" && -n $lack && $2 = *"$lack" ]] && return
	done <"$ALLOWED"
	return 1
}

# Turns lines of "TEST REASON" into one line for each reason.
group_by_reason() {
	awk 'NF { why = substr($0, length($1) + 2); if (!n[why]++) first[why] = $1 }
		END { for (why in n) printf "skipped: %s%s: %s\n", first[why],
			(n[why] > 1 ? " and " n[why] - 1 " more" : ""), why }' | sort
}

count_tests() { awk 'NF && !seen[$1]++ { n++ } END { print n + 0 }'; }

total=$(sed -n 's/^[0-9]*% tests passed.* out of //p' "$OUTPUT" | tail -n 1)
if [ -z "$total" ]; then
	echo "ctest did not finish, see $OUTPUT"
	exit 1
fi
if [ "$(grep -acE '^[0-9]+/[0-9]+ Testing: ' "$DETAILS")" -lt "$total" ]; then
	echo "cannot tell what was skipped: another ctest has overwritten $DETAILS"
	exit 1
fi
failed=$(listed_below 'The following tests FAILED:')
skips=$(find_skips)
unexpected=$(while read -r test why; do
	is_allowed "$test" "$why" || echo "$test"
done <<<"$skips" | count_tests)
n_failed=$(count_tests <<<"$failed")
n_not_passed=$(count_tests <<<"$failed"$'\n'"$skips")

group_by_reason <<<"$skips"
sed -n '/^The following tests FAILED:/,$ { /^Errors while running/!p }' "$OUTPUT"
echo "$total tests: $((total - n_not_passed)) passed, $n_failed failed," \
	"$((n_not_passed - n_failed)) skipped"
if [ "$n_failed" != 0 ]; then
	echo "Their output is in $OUTPUT; tests/run.sh --rerun-failed repeats them."
	exit 1
fi
if [[ $unexpected != 0 && ! ${CI:-} =~ ^(|0|false)$ ]]; then
	echo "FAILED: in CI, a test may only be skipped as tests/runner/allowed-skips says."
	exit 1
fi
