#!/usr/bin/env bash
# test_released_interfaces.sh: the metrics, alerts, HTTP routes and chart values of
# released versions still exist, with the same labels, status codes and types.
. "$(dirname "$0")/../fixtures/lib.sh"
. "$(dirname "$0")/interfaces.bash"
HERE=$(cd "$(dirname "$0")" && pwd)

list_interfaces "$HERE/../../deploy" "$T/today"
for released in "$HERE"/*/interfaces.txt; do
	check "the record" test -s "$released"
	equal "what is gone from $released" '' "$(grep -vxFf "$T/today" "$released")"
done
echo PASS
