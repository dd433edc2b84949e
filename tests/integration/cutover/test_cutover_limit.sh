#!/usr/bin/env bash
# test_cutover_limit.sh: `ctl limit ROUTE` succeeds after every kind of switch. The
# limit reaches the direction that runs.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need curl jq
cd "$T" || exit 1
etcd_start old
etcd_start new

# limited_agent AGENT ARGUMENT...
limited_agent() { "$KVMIRROR" "${@:2}" -c "$1.yaml"; }
# limited_route AGENT ROUTE FILTER
limited_route() { limited_agent "$1" status "$2" --json | jq -ce ".routes[] | select(.name == \"$2\") | $3"; }
both_limits() { limited_route "$1" "$2" '.limits | [.max_writes, .max_bytes]'; }
# start_limited AGENT PREFIX [SETTING]
start_limited() {
	cat >"$1.yaml" <<-END
		state: $1.db
		${3:-}
		routes:
		  - {name: app, source: "$(etcd_uri old "$2")", target: "$(etcd_uri new "$2")"}
	END
	agent_start "$1" run -c "$1.yaml"
}

note "after a cutover"
check "put" ectl old put /alone/a 1
start_limited agent /alone
check "wait" limited_agent agent wait app
check "cutover" limited_agent agent cutover app --quiet 0.1
check "by the reverse route's name" limited_agent agent ctl limit app-back --max-bytes 9000
check "by the route's name" limited_agent agent ctl limit app --max-writes 500
equal "the reverse route" '[500,9000]' "$(both_limits agent app-back)"
refuse "a bad limit" 2 limited_agent agent ctl limit app --max-writes 7 --max-bytes x
check "reload" limited_agent agent ctl reload
equal "neither changes it" '[500,9000]' "$(both_limits agent app-back)"
check "HTTP" curl -fsS --unix-socket "$(cat agent.db-admin)" --json '{"max_writes":600,"max_bytes":0}' \
	http://agent/api/v1/routes/app/limit
equal "its answer" '["app",600]' "$(jq -c '.route | [.name, .limits.max_writes]' check.out)"
equal "its effect" '[600,null]' "$(both_limits agent app-back)"

note "after --back"
check "wait" limited_agent agent wait app-back
check "back" limited_agent agent cutover app --back --quiet 0.1
equal "the limit stays" '[600,null]' "$(both_limits agent app)"
check "limit" limited_agent agent ctl limit app --max-writes 700
equal "the route" '[700,null]' "$(both_limits agent app)"

note "while nothing runs"
check "failover" limited_agent agent failover app --force
check "limit" limited_agent agent ctl limit app --max-writes 800
check "rejoin" limited_agent agent failover app --rejoin
equal "after the rejoin" '[800,null]' "$(both_limits agent app-back)"
check "wait" limited_agent agent wait app-back
check "finish" limited_agent agent cutover app --finish
check "limit" limited_agent agent ctl limit app --max-writes 900
stop_agent

note "with ha, a standby takes the lead of the reverse route"
check "put" ectl old put /team/a 1
start_limited first /team 'ha: true'
check "wait" limited_agent first wait app
check "cutover" limited_agent first cutover app --quiet 0.1
check "wait" limited_agent first wait app-back
start_limited second /team 'ha: true'
await 60 limited_route second app-back '.phase == "STANDBY"'
check "limit" limited_agent second ctl limit app --max-writes 500
await 60 limited_route second app-back '.phase == "FOLLOWING" and .limits.max_writes == 500'
check "wait" limited_agent second wait app-back
check "back" limited_agent second cutover app --back --quiet 0.1
equal "the limit stays" '[500,null]' "$(both_limits second app)"
echo PASS
