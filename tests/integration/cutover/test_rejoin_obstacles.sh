#!/usr/bin/env bash
# test_rejoin_obstacles.sh: without an agent, `status` judges by the URIs whether
# a rejoin will be refused. It agrees with the dry run of the failover.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
etcd_start e
cd "$T" || exit

# fail_over PREFIX FILTER SUBTREE: app, and a route of its subtree.
fail_over() {
	cat >app.yaml <<-END
		state: $1.db
		routes:
		- {name: app, source: "$(etcd_uri e "/$1")", target: "$(etcd_uri e "/new/$1")", $2}
		- {name: other, source: "$(etcd_uri e "/$1$3")", target: "$(etcd_uri e "/new/$1$3")", include: [/b]}
	END
	check "a key" ectl e put "/$1/a" 1
	agent_start agent run -c app.yaml
	command_for_app wait
	stop_agent
	command_for_app failover --dry-run
	cp check.out preview
	command_for_app failover --force
	command_for_app status
	said_like "failover app --rejoin"
}

note "routes that are split by include must be merged"
fail_over split "include: [/a]" ""
said_like "refused until you merge"
check "the dry run" grep "refused until you merge" preview

note "a route of an excluded tree is no obstacle"
fail_over nested "exclude: [/in, '/in/**']" /in
! grep refused check.out preview || fail "a false warning"
echo PASS
