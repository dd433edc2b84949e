#!/bin/bash
# test_alerts.sh: what Prometheus's own tool says of the metrics, the alerts and
# the dashboard's queries; and whether each alert fires when it should.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
HERE=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/lib/shell/monitoring.bash
. "$HERE/../../lib/shell/monitoring.bash"
ROOT=$HERE/../../..

need python3
need_promtool
cp "$ROOT/deploy/prometheus/rules.yml" "$HERE/rules_test.yml" "$T/"
check "the form of the alerts" "$PROMTOOL" check rules "$T/rules.yml"
check "the alerts" "$PROMTOOL" test rules "$T/rules_test.yml"

take_scrape
# It exits with 0 when it only has advice. There must be none.
"$PROMTOOL" check metrics <"$T/scrape" >"$T/advice" 2>&1 ||
	fail "the metrics: $(head -n 5 "$T/advice")"
equal "advice about the metrics" "" "$(cat "$T/advice")"

check "the dashboard's queries" \
	python3 "$HERE/monitoring.py" "$T/scrape" "$ROOT" "$T/queries.yml"
check "the form of these queries" "$PROMTOOL" check rules "$T/queries.yml"

# The rule tests must notice an alert that never fires.
sed -i 's/lag_seconds > 60$/lag_seconds > 6000/' "$T/rules.yml"
refuse "an alert that comes too late" 1 \
	"$PROMTOOL" test rules "$T/rules_test.yml"
