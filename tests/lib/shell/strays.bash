# strays.bash: what the tests of stray servers share. Source it after lib.sh.
# tests/simulation/stories/test_strays.c has the cases that need no real server.

CONF=$T/kvmirror.yaml

# configure_route NAME SOURCE TARGET [LINE]: one route, with a state file of its own.
configure_route() {
	STATE=$T/$1.state
	cat >"$CONF" <<-END
		state: $STATE
		${4:-}
		routes:
		- {name: $1, source: '$2', target: '$3'}
	END
}

km() { "$KVMIRROR" "$@" -c "$CONF"; }
conf_json() { "$KVMIRROR_RELEASE" status -c "$CONF" --json 2>/dev/null | jq -cr ".routes[0].$1"; }
conf_json_is() { [ "$(conf_json "$1")" = "$2" ]; }
json_has() { [[ $(conf_json "$1") == *"$2"* ]]; }

run_agent() {
	agent_start agent run -c "$CONF"
	await 30 km health
}
await_fine() { await 30 conf_json_is health.level fine; }

# await_stray SIDE SERVER: status and the metric name it, and only it.
await_stray() {
	await 30 conf_json_is stray_servers "[{\"side\":\"$1\",\"server\":\"$2\"}]"
	equal "health" needs_person "$(conf_json health.level)"
	curl -sS --unix-socket "$(cat "$STATE-admin")" http://localhost/metrics |
		grep "^kvmirror_route_stray_servers{.*side=\"$1\"} 1\$" >/dev/null ||
		fail "the metric does not count the stray server"
}

no_alarm() { ! grep 'disagree' "$T/agent.log" || fail "a false alarm: $1"; }
