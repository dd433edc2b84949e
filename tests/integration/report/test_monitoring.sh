#!/bin/bash
# test_monitoring.sh: the alerts, the dashboard and the manual use only metrics
# that the agent really has, and the manual lists all of them.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
HERE=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/lib/shell/monitoring.bash
. "$HERE/../../lib/shell/monitoring.bash"
ROOT=$HERE/../../..

need python3
take_scrape
check "alerts, dashboard and manual" \
	python3 "$HERE/monitoring.py" "$T/scrape" "$ROOT"
tail -n 1 "$T/check.out"

# planted FILE EXPRESSION: the check must find this change of the file.
planted() {
	rm -rf "$T/tree"
	mkdir -p "$T/tree"
	cp -r "$ROOT/deploy" "$T/tree/"
	sed -i -E "$2" "$T/tree/deploy/$1"
	cmp -s "$ROOT/deploy/$1" "$T/tree/deploy/$1" && fail "$2 changes nothing"
	refuse "$1 with $2" 1 \
		python3 "$HERE/monitoring.py" "$T/scrape" "$T/tree"
}

planted prometheus/rules.yml 's/lag_seconds > 60$/delay_seconds > 60/'
planted prometheus/rules.yml 's/phase="held"/phase="holding"/'
planted prometheus/rules.yml 's/ignoring\(phase\)/ignoring(phases)/'
planted prometheus/rules.yml 's/#kvmirrorheld/#held/'
planted grafana/kvmirror.json 's/errors_total/error_total/'
planted grafana/kvmirror.json 's/\{\{backend\}\}/{{store}}/'
planted grafana/kvmirror.json 's/verify_(differences|last_success_timestamp_seconds)/lag_seconds/'
planted docs/reference/metrics.md '/^\| `kvmirror_route_keys`/d'
planted docs/reference/metrics.md 's/`stopped`/`ended`/'
planted docs/on-call.md 's/^### KvmirrorHeld/### Held/'
planted docs/on-call.md 's/^Critical: //'
