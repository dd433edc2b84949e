#!/usr/bin/env bash
# test_shared_wait.sh: `wait` causes no trouble for routes that share one watch
# of ZooKeeper or Consul.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_zk
need_consul
cd "$T" || exit 1
zk_start z
consul_start c

# wait_at_each_route NAME SOURCE OTHER_TREE
wait_at_each_route() {
	local route

	echo "{state: $1.state, routes: [" >"$1.yaml"
	for route in a b c; do
		echo "{name: $route, source: '$2', target: 'sqlite:$1-$route.db'},"
	done >>"$1.yaml"
	echo "]}" >>"$1.yaml"
	put_key "$2" /key first
	agent_start "$1" run -c "$1.yaml"
	await 30 "$KVMIRROR" wait c -c "$1.yaml"
	for route in a b c; do
		put_key "$2" /key $route
		await 30 key_is "sqlite:$1-$route.db" /key $route
		put_key "$3" /key $route
		check "wait" "$KVMIRROR" wait $route -c "$1.yaml"
	done
	proc_stop "$1" || fail "the agent ended with $?"
	equal "trouble" "" "$(grep trouble "$1.log")"
}

wait_at_each_route from-zk "$(zk_uri z /app)" "$(zk_uri z /other)"
wait_at_each_route from-consul "$(consul_uri c /app)" "$(consul_uri c /other)"
echo PASS
