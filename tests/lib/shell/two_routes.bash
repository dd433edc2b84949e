# two_routes.bash: an agent with the routes one and two, which share $TARGET. Any
# conflict stops a route. Source it after lib.sh.

with_two_routes() { "$KVMIRROR_RELEASE" "$@" -c "$T/two-routes.yaml"; }

# start_both CASE SETTINGS_OF_ONE SETTINGS_OF_TWO: the settings include the source.
start_both() {
	cat >"$T/two-routes.yaml" <<-END
		state: $T/$1.state
		routes:
		- {name: one, target: '$TARGET', conflict: stop, $2}
		- {name: two, target: '$TARGET', conflict: stop, $3}
	END
	agent_start agent run -c "$T/two-routes.yaml"
	await 30 with_two_routes health
	wait_for_both
}

wait_for_both() {
	check "wait for one" with_two_routes wait one --timeout 60
	check "wait for two" with_two_routes wait two --timeout 60
}

stop_both() {
	wait_for_both
	equal "conflicts and foreign keys" 0 \
		"$(with_two_routes status --json | jq '[.routes[] | .conflicts, .foreign] | add')"
	proc_stop agent || fail "the agent ended with $?"
}

neither_has_copy() {
	"$KVMIRROR_RELEASE" store exists "$TARGET" "$1"
	[ "$?" = 1 ]
}
