# shellcheck shell=bash
# audit.sh: part `audit` of run.sh: the TCP payload of the audits of a ZooKeeper
# source. It uses the helpers of traffic.sh.

AUDIT_KEYS=${AUDIT_KEYS:-20 10000 100000 1000000}

# audit_follow NAME: starts an agent, and waits until it has caught up.
audit_follow() {
	agent_start "$1-agent" sync "$FROM" "$TO" --follow --state "$T/state-$1" \
		--log-level debug --log-format json
	check "the route catches up" "$KVMIRROR" wait --state "$T/state-$1" --timeout 600
}

# audit_interval NAME: the seconds between audits, from the agent's log.
audit_interval() {
	sed -n 's/.*"interval_s":\([0-9]*\).*/\1/p' "$T/$1-agent.log" | tail -n 1
}

# audit_tree KEYS
audit_tree() {
	local link=audit-$1 before interval

	measure audit-fill rate fill "zk://127.0.0.1:$PORT/k$1" --keys "$1" --fan 1000 --ops 1000
	line_start "$link" "$PORT"
	far_ends source "$link" "/k$1"
	TO+="?attributes=drop"
	audit_follow "$link"
	proc_stop "$link-agent" || fail "kvmirror ended with $?"

	before=$(traffic_bytes "$link")
	audit_follow "$link"
	interval=$(audit_interval "$link")
	traffic_row "$1 znodes, restart, MB" "$link" "$before" 1
	row "  seconds between audits" "$interval" '' '' '' ''
	if ((interval <= TRAFFIC_SECONDS)); then
		before=$(traffic_bytes "$link")
		sleep $((3 * interval))
		traffic_row "  MB a day" "$link" "$before" "86400 / (3 * $interval)"
	else
		traffic_row "  MB a day, if each cost as much" "$link" "$before" "86400 / $interval"
	fi
	proc_stop "$link-agent" || fail "kvmirror ended with $?"
	proc_kill "$link"
}

part_audit() {
	local keys

	far_server zk audit-zk
	for keys in $AUDIT_KEYS; do
		audit_tree "$keys"
	done
	proc_stop audit-zk
	rm -rf "$T"/data-audit-zk "$T"/to-*
}
