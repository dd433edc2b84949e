#!/usr/bin/env bash
# test_lease_warning.sh: a route that does not set `leases` warns of a leased key
# in etcd, ZooKeeper or Consul, however it comes to read it.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
. "$(dirname "$0")/../../lib/shell/targets.bash"

cat >run.yaml <<-END
	state: $T/run.state
	routes:
	  - {name: etcd, source: '$(etcd_uri e /s)', target: '$(etcd_uri e /t1)'}
	  - {name: zk, source: '$(zk_uri z /s)', target: '$(etcd_uri e /t2)'}
	  - {name: consul, source: '$(consul_uri c /s)', target: '$(etcd_uri e /t3)'}
	  - {name: chosen, source: '$(etcd_uri e /s)', target: '$(etcd_uri e /t4)', leases: drop}
	  - {name: backup, source: '$(etcd_uri e /s)', target: 'sqlite:$T/backup.db'}
END

# warned_routes_are NAMES: all routes follow and are fine, and these have the warning.
warned_routes_are() {
	"$KVMIRROR_RELEASE" status -c run.yaml --json | jq -e --arg names "$1" '.routes |
		all(.phase == "FOLLOWING" and .health.level == "fine") and
		(map(select(.leases_warning | values | contains("/lock")) |
			select(.overview.warnings | any(contains("leases: skip"))) | .name) |
			sort | join(" ")) == $names'
}

for uri in "$(etcd_uri e /s)" "$(zk_uri z /s)" "$(consul_uri c /s)"; do
	put_key "$uri" /plain 1
done
start_here
await 30 warned_routes_are ""

note "from the watch"
for key in /s/lock /s/lock2; do
	check "etcd's lock" ectl e put "--lease=$(grant_lease)" $key held
done
session=$(consul_call c PUT /v1/session/create '{}' | jq -r .ID)
equal "Consul's lock" true "$(consul_call c PUT "/v1/kv/s/lock?acquire=$session" held)"
mkfifo holder.in
proc_start holder bash -c "exec '$ZKHAND' $(zk_endpoints z) <>holder.in"
echo "ephemeral /s/lock held" >holder.in
await 30 warned_routes_are "consul etcd zk"
check "wait" kv_here wait etcd
stop_agent
equal "lines in the log" 3 "$(grep -c "would outlive a failover" agent.log)"

note "after a restart"
start_here
await 30 warned_routes_are "consul etcd zk"
stop_agent

note "from a first copy"
rm run.state*
start_here
await 30 warned_routes_are "consul etcd zk"
stop_agent

echo PASS
