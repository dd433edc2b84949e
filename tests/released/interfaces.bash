# shellcheck shell=bash
# interfaces.bash: lists what other systems rely on, one fact a line: metrics, alerts,
# HTTP routes and chart values. Source it after lib.sh.
# shellcheck source=tests/lib/shell/monitoring.bash
. "$FIXTURES/../lib/shell/monitoring.bash"
need curl jq

# Each series with its labels, without the values that depend on the build or the routes.
list_metrics() {
	sed -nE 's/^# TYPE /metric /p' "$T/scrape"
	grep -v '^#' "$T/scrape" |
		sed -E 's/\b(route|version|revision|le)="([^"\\]|\\.)*"/\1/g; s/ [^ ]+$//; s/^/series /'
}

# list_chart_values SCHEMA: each value with each type or constant that it accepts.
list_chart_values() {
	jq -r 'def below($path): .properties // {} | to_entries[] | "\($path).\(.key)" as $name |
		.value | ("value \($name) \([.enum // .type] | flatten[])", below($name)); below("")' "$1"
}

# call_agent METHOD PATH [BODY]: prints the status code, and keeps the answer.
call_agent() {
	curl -sS --unix-socket "$(cat "$T/state.db-admin")" -X "$1" ${3:+--json "$3"} \
		-o "$T/answer" -w '%{http_code}' "http://agent$2"
}

# list_route METHOD PATH [BODY]
list_route() { echo "http $1 $2 $(call_agent "$@")"; }

# list_route_and_fields METHOD PATH [BODY]
list_route_and_fields() {
	list_route "$@"
	jq -r --arg route "$1 $2" 'to_entries[] | "field \($route) \(.key) \(.value | type)"' "$T/answer"
}

has_api_result() {
	call_agent GET "$1" && jq -e '[.. | .result? // empty] | length > 0 and all(. != "running")' "$T/answer"
}

list_http_routes() {
	local path app=/api/v1/routes/app

	check "wait" "$KVMIRROR" wait app -c "$T/mirror.yaml"
	# test_released_cli.sh checks the fields of the status.
	for path in /{livez,healthz,readyz,metrics} /api/v1/status $app "$app/synced?lag=1h"; do
		list_route GET "$path"
	done
	for path in recent conflicts quarantine foreign held differences replaced 'key?key=%2Fx'; do
		list_route_and_fields GET "$app/$path"
	done
	list_route POST $app/cutover '{"dry_run": true}'
	await 60 has_api_result $app/cutover
	list_route_and_fields GET $app/cutover
	list_route POST /api/v1/failover '{"routes": ["app"], "dry_run": true}'
	await 60 has_api_result /api/v1/failover
	list_route_and_fields GET /api/v1/failover
	list_route POST $app/refill '{"dry_run": true}'
	list_route POST $app/release '{"hold": "1"}'
	list_route POST $app/limit '{"max_writes": 500, "max_bytes": "1M"}'
	for path in cancel verify reconcile pause resume; do
		list_route POST "$app/$path" '{}'
	done
	list_route_and_fields POST /api/v1/log-level '{"level": "info"}'
	list_route_and_fields POST /api/v1/reload '{}'
}

# list_interfaces DEPLOY FILE: those of $KVMIRROR and of its deploy folder.
list_interfaces() {
	take_scrape
	{
		list_metrics
		sed -nE 's/^ *- alert: /alert /p' "$1/prometheus/rules.yml"
		list_chart_values "$1/helm/kvmirror/values.schema.json"
		list_http_routes
	} >"$T/interfaces"
	LC_ALL=C sort -u "$T/interfaces" >"$2"
	stop_agent
}
