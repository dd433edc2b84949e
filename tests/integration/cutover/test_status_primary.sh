#!/bin/bash
# test_status_primary.sh: status, wait and the metrics show which store is
# primary, and a route that has failed over never looks healthy.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq curl python3

mkdir "$T/old" "$T/new"
OLD=sqlite:$T/old/a.db NEW=sqlite:$T/new/b.db
check "put" "$KVMIRROR" store put "$OLD" /x 1
check "put" "$KVMIRROR" store put "sqlite:$T/c.db" /x 1
cat >"$T/run.yaml" <<-END
	state: $T/state.db
	routes:
	  - {name: app, source: "$OLD", target: "$NEW"}
	  - {name: other, source: "sqlite:$T/c.db", target: "sqlite:$T/d.db"}
END
CONF=(-c "$T/run.yaml")
STATE=(--state "$T/state.db")
kv_conf() { "$KVMIRROR" "$@" "${CONF[@]}"; }
start_conf() { agent_start agent run "${CONF[@]}"; }

# status_matches FILTER [OPTION...]: is that true of route app?
status_matches() {
	local where=("${@:2}")

	[ $# -gt 1 ] || where=("${CONF[@]}")
	"$KVMIRROR" status app --json "${where[@]}" >"$T/status.log" &&
		jq -e --arg old "$OLD" --arg new "$NEW" ".routes[0] | $1" \
			"$T/status.log" >/dev/null
}
# scrape_socket AWAITING_REJOIN OLD_STORE_BACK
scrape_socket() {
	curl -sf --unix-socket "$(head -n 1 "$T/state.db-admin")" \
		http://localhost/metrics >"$T/scrape" || fail "no metrics"
	equal "the metrics" "$*" "$(awk '
		/^kvmirror_route_(awaiting_rejoin|old_store_back)\{route="app"/ {
			print $2
		}' "$T/scrape" | xargs)"
}

start_conf
check "the first copy" kv_conf wait app
check "no switch yet" status_matches 'has("primary") and .primary == null'
scrape_socket 0 0
stop_agent

note "the source is gone, and no agent runs"
mv "$T/old" "$T/away"
check "failover" kv_conf failover app
WAITS='.phase == "CUT" and .lag_ms > 0 and (.primary |
	.side == "target" and .store == $new and .way_back == "waiting" and
	.since_ms > 0 and .generation > 0 and .unmarked == null)'
check "with -c" status_matches "$WAITS and .primary.old_store_answers == null"
check "with --state" status_matches "$WAITS and .source == \$old" "${STATE[@]}"
check "status" "$KVMIRROR" status "${STATE[@]}"
said "app: needs you"
said_like "Switched to .*new.* at "
said "kvmirror failover app --rejoin -c FILE --state $T/state.db"

note "an agent sees that the old store is down, and then back"
start_conf
await 20 status_matches "$WAITS and .primary.old_store_answers == false"
check "status" kv_conf status
said "The old store is down"
scrape_socket 1 0
refuse "wait" 3 kv_conf wait app
said "has failed over"
mv "$T/away" "$T/old"
await 20 status_matches '.primary.old_store_answers'
check "status" kv_conf status
said "The old store answers"
said "If it was a rehearsal"
said "kvmirror failover app --rejoin -c $T/run.yaml"
scrape_socket 1 1

note "a rejoin is the route's command while it runs"
check "put" "$KVMIRROR" store put "$NEW" /x 2
# A transaction at the old store keeps the rejoin from writing there.
proc_start locker python3 -uc '
import signal, sqlite3, sys
db = sqlite3.connect(sys.argv[1])
db.execute("BEGIN IMMEDIATE")
print("locked")
signal.pause()' "$T/old/a.db"
await 20 grep -q locked "$T/locker.log"
proc_start rejoin "$KVMIRROR" failover app --rejoin "${CONF[@]}" "${STATE[@]}"
await 20 status_matches '.command.name == "rejoin"'
check "status" kv_conf status
said "In progress: rejoin"
refuse "pause" 3 kv_conf ctl pause app
said "busy with the command 'rejoin'"
proc_kill locker
proc_wait rejoin || fail "the rejoin"
check "rejoined" status_matches '.command == null and .lag_ms == 0 and
	.primary.side == "target" and .primary.way_back == "running"'
check "the way back" kv_conf wait app-back
check "status" kv_conf status
said "app: switched to"
scrape_socket 0 0

note "the new store dies: what is known of the other one does not count for it"
stop_agent
mv "$T/new" "$T/away"
start_conf
await 20 status_matches '.primary.old_store_answers'
check "failover --back" kv_conf failover app --back
check "the source is primary" status_matches '.phase == "CUT" and (.primary |
	.side == "source" and .store == $old and .way_back == "waiting" and
	.old_store_answers == false)'
scrape_socket 1 0
proc_stop agent || fail "the agent's exit code"
