#!/usr/bin/env bash
# test_released_interfaces.sh: the metrics, alerts, HTTP routes and chart values of
# the last release still exist, with the same labels, status codes and types.
. "$(dirname "$0")/../fixtures/lib.sh"
. "$(dirname "$0")/interfaces.bash"
HERE=$(cd "$(dirname "$0")" && pwd)

list_interfaces "$HERE/../../deploy" "$T/today"
recorded=$(echo "$HERE"/*/interfaces.txt)
check "the record" test -s "$recorded"
equal "what is gone from $recorded" '' "$(grep -vxFf "$T/today" "$recorded")"
echo PASS
