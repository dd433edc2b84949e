# shellcheck shell=bash
# zk_acls.sh: the parts `zkacls` and `zkacllag` of run.sh. A first copy between
# ZooKeepers needs one getACL for each znode, and nothing else may cost much more
# than without ACLs. The peer is BASELINE if that is set, and otherwise acls=open.

turn_limit_acls() {
	measure "$1" rate time --keys "$KEYS" -- \
		"$KVBENCH" limit "$SOURCE" "$TARGET" --window 4 --acls 1
}

# acls_command WHO SOURCE TARGET: sets COMMAND to a sync by `kvmirror` or by `peer`.
acls_command() {
	local program=$KVMIRROR to=$3

	if [ "$1" = peer ] && [ -n "$BASELINE" ]; then
		program=$BASELINE
	elif [ "$1" = peer ]; then
		to+='?acls=open'
	fi
	COMMAND=("$program" sync "$2" "$to")
}

# acls_count NAME WHO TARGET: runs a sync of SOURCE, and sets AT_SOURCE and AT_BOTH to
# the number of requests that the ZooKeepers received.
acls_count() {
	local at_source at_target

	at_source=$(zk_received zk) at_target=$(zk_received copy)
	acls_command "$2" "$SOURCE" "$3"
	check "the sync" "${COMMAND[@]}" --quiet --state "$T/state-acls-$1-$2"
	AT_SOURCE=$(($(zk_received zk) - at_source))
	AT_BOTH=$((AT_SOURCE + $(zk_received copy) - at_target))
}

acls_requests() {
	local who limit=$((KEYS * 11 / 10)) to_etcd
	local -A first second

	for who in kvmirror peer; do
		acls_count zk "$who" "$(zk_uri copy "/$who")"
		first[$who]=$AT_SOURCE
		acls_count zk "$who" "$(zk_uri copy "/$who")"
		second[$who]=$AT_BOTH
	done
	row "  requests at the source (peer: no ACLs)" "${first[kvmirror]}" "${first[peer]}" \
		'' "<= $limit" "${first[kvmirror]} <= $limit"
	row "  a second sync, requests at both (peer: no ACLs)" \
		"${second[kvmirror]}" "${second[peer]}" \
		"$(calc "${second[kvmirror]} / ${second[peer]}")" '<= 1.1' \
		"${second[kvmirror]} <= 1.1 * ${second[peer]}"

	etcd_start acls-etcd
	acls_count etcd kvmirror "$(etcd_uri acls-etcd /k)"
	to_etcd=$AT_SOURCE
	etcd_stop acls-etcd
	row "  a first copy to etcd, requests (peer: no ACLs)" "$to_etcd" "${first[peer]}" \
		"$(calc "$to_etcd / ${first[peer]}")" '<= 1' "$to_etcd <= ${first[peer]}"
}

# acls_lag_row WHAT: changes 20 keys of both mirrors in turns.
acls_lag_row() {
	local ours theirs

	measure acls-lag n lag "$(zk_uri acls-from)" "$(zk_uri acls-to)" /ours /peer \
		--keys 20 --rate 8
	ours=$(calc "$(field a_p50 "$LINE") / 1000")
	theirs=$(calc "$(field b_p50 "$LINE") / 1000")
	row "$1, ms (peer: no ACLs)" "$ours" "$theirs" "$(calc "$ours / $theirs")" \
		'<= 1.1' "$ours <= 1.1 * $theirs"
}

part_zkacllag() {
	local who
	local -A dirs=([kvmirror]=ours [peer]=peer)

	need_zk
	zk_start acls-from
	zk_start acls-to
	line_start acls-line "${ZK_PORT[acls-from]}" 25
	for who in kvmirror peer; do
		zk_do acls-from <<<"put /${dirs[$who]}/first 1" || fail "no first key"
		acls_command "$who" "zk://127.0.0.1:${LINE_PORT[acls-line]}/${dirs[$who]}" \
			"$(zk_uri acls-to "/${dirs[$who]}")"
		proc_start "acls-$who" "${COMMAND[@]}" --follow --state "$T/state-acls-lag-$who"
		await 120 grep -q reconciled "$T/acls-$who.log"
	done
	acls_lag_row "a new znode 50 ms away"
	acls_lag_row "a new value 50 ms away"
	for who in kvmirror peer; do
		proc_stop "acls-$who" || fail "kvmirror ended with $?"
	done
	for who in acls-line acls-from acls-to; do
		proc_kill "$who"
	done
}

part_zkacls() {
	origin_zk
	first_copy zkacls zk "ZooKeeper to ZooKeeper" '>= 0.8' limit_acls
	ZK_JAVA=-Xmx1500m zk_start copy
	acls_requests
	proc_kill copy
}
