#!/usr/bin/env bash
# test_dead_target.sh: the target of a quiet tree dies behind a relay, which still
# accepts connections. What do the lag, the alerts and the messages say?
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/monitoring.bash"
need curl jq
need_etcd
need_promtool

KVMIRROR=$KVMIRROR_RELEASE
cp "$FIXTURES/../../deploy/prometheus/rules.yml" "$T/"
cd "$T" || exit 1

scraped_lag_exceeds() {
	curl -sf --unix-socket "$(cat run.state-admin)" http://localhost/metrics >scrape &&
		awk -v least="$1" '/^kvmirror_route_lag_seconds/ { lag = $2 }
			END { exit lag <= least }' scrape
}

etcd_start e
line_start relay "${ETCD_PORTS[e]%% *}"
put_key sqlite:source.db /a 1
cat >run.yaml <<-END
	state: run.state
	routes:
	  - {name: app, source: "sqlite:source.db", target: "etcd://127.0.0.1:${LINE_PORT[relay]}/app"}
END
start_here
await 20 is_phase app FOLLOWING
proc_kill e
refuse "wait, which asks the target" 1 kv_here wait app --timeout 2s
await 20 is_phase app BACKOFF

note "the lag grows"
await 10 scraped_lag_exceeds 8
refuse "wait --lag" 1 kv_here wait app --lag 5s --timeout 1s

note "the alert fires if these metrics stay, and the lag keeps growing"
jq -Rn '{rule_files: ["rules.yml"], tests: [{
	interval: "1m",
	input_series: [inputs | select(startswith("kvmirror_route_")) | split(" ") |
		{series: .[0], values: "\(.[1])+\(if .[0] | test("_lag_") then 60 else 0 end)x6"}],
	promql_expr_test: [{
		expr: "count(ALERTS{alertname=\"KvmirrorBehind\",alertstate=\"firing\"})",
		eval_time: "6m", exp_samples: [{labels: "{}", value: 1}]}]}]}' scrape >alert.yml
check "KvmirrorBehind" "$PROMTOOL" test rules alert.yml

note "neither a failover nor TLS would help"
refuse "cutover" 1 kv_here cutover app
said_like "must follow first.*target: "
! grep failover check.out || fail "a failover is suggested"
! grep etcds:// check.out agent.log || fail "TLS is suggested"

note "the target is back"
etcd_restart e
check "wait --lag" kv_here wait app --lag 5s --timeout 2m
proc_stop agent || fail "run ended with $?"

echo PASS
