# busy_agents.bash: several agents that mirror the trees of busy_source.bash to
# the etcd named t. An agent has the files AGENT.yaml, AGENT.db and AGENT.log. Its
# route TREE or TREE-SUFFIX copies /app/TREE to /app/AGENT/ROUTE.
#
# Set ADDRESS to the source's servers.

tree_uri() { echo "$KIND://$ADDRESS/app/${1%-*}"; }
copy_uri() { etcd_uri t "/app/$1/$2"; }

# route_line NAME SOURCE TARGET SETTINGS
route_line() { echo "  - {name: $1, source: '$2', target: '$3', $4}"; }

# A queue's turnover must not trip the fuse, which is not the subject here.
NO_FUSE='max_delete: 100%'

# What a route logs when it takes a store for a restored one.
DOUBT_LOGGED='"the source went back|rolled back|in doubt'

launch_agents() {
	local agent

	for agent in "$@"; do
		agent_start "$agent" run -c "$agent.yaml" --state "$agent.db"
	done
}

end_agents() {
	local agent

	for agent in "$@"; do
		proc_stop "$agent" || fail "$agent ended with $?"
	done
}

# at_agent AGENT ARGUMENT...
at_agent() { "$KVMIRROR_RELEASE" "${@:2}" --state "$1.db"; }

# routes_where AGENT FILTER: the names of the routes for which the filter is true.
routes_where() {
	at_agent "$1" status --json | jq -r "[.routes[] | select($2) | .name] | join(\" \")"
}

# routes_all AGENT FILTER
routes_all() { at_agent "$1" status --json | jq -e ".routes | length > 0 and all($2)"; }

# scheduled_sync ROUTE ROLLBACK: one run of a job like cron's.
scheduled_sync() {
	"$KVMIRROR_RELEASE" sync "$(tree_uri "$1")" "$(copy_uri scheduled "$1")" --max-delete 100% \
		--rollback "$2" --state "scheduled-$1.db" --log-level info >>scheduled.log 2>&1
}

# copies_are_equal AGENT/ROUTE...: the differences are in differences.log.
copies_are_equal() {
	local copy route expected='' found=''

	for copy in "$@"; do
		route=${copy#*/}
		expected+="g; s|^/app/${route%-*}/|/app/$copy/|p;"
		found+="\\|^/app/$copy/|p;"
	done
	"${KIND}_listing" s1 >source.keys && etcd_listing t >target.keys || return
	diff <(sed -n "h; $expected" source.keys | sort) <(sed -n "$found" target.keys | sort) >differences.log
}
