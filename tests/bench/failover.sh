# shellcheck shell=bash
# failover.sh: the part `failover` of run.sh. It times `failover --all` for a
# site of many routes, beside `failover ROUTE` for a site of one.

FAILOVER_ROUTES=${FAILOVER_ROUTES:-50}
FAILOVER_MODES=${FAILOVER_MODES:-agent alone ha}
FAILOVER_FATES=${FAILOVER_FATES:-refusing silent}

site_is_copied() {
	[ "$(grep -c '"reconciled"\| reconciled ' "$T/$1.log")" -ge "$2" ]
}

# site_begin NAME ROUTES MODE: with `alone` the agent is killed, and with `ha`
# a standby is started as well.
site_begin() {
	local i

	{
		[ "$3" != ha ] || echo 'ha: {ttl: 15s}'
		echo routes:
		for ((i = 0; i < $2; i++)); do
			printf '  - {name: r%d, source: "%s", target: "%s"}\n' \
				"$i" "$SOURCE/$1/$i" "$TARGET/$1/$i"
		done
	} >"$T/$1.yaml"
	{ echo && seq -f "put /$1/%g/key 1" 0 $(($2 - 1)) && printf '\n\n'; } |
		ectl failover-source txn >/dev/null || fail "cannot fill /$1"
	agent_start "$1" run -c "$T/$1.yaml" --state "$T/$1.state" --log-level info
	await 120 site_is_copied "$1" "$2"
	case $3 in
	alone) proc_kill "$1" ;;
	ha)
		agent_start "$1-standby" run -c "$T/$1.yaml" --state "$T/$1-standby.state"
		await 60 "$KVMIRROR" health --ready --state "$T/$1-standby.state"
		;;
	esac
}

# site_fail_over NAME MODE ARGUMENT: sets SITE_MS. With `ha`, the leader has just
# died, and still has the locks.
site_fail_over() {
	local agent=$1 before

	if [ "$2" = ha ]; then
		proc_kill "$1"
		agent=$1-standby
	fi
	before=$(date +%s%3N)
	"$KVMIRROR" failover "$3" -c "$T/$1.yaml" --state "$T/$agent.state" >"$T/site.out" 2>&1 ||
		fail "failover $3 ended with $?: $(tail "$T/site.out")"
	SITE_MS=$(($(date +%s%3N) - before))
	[ "$2" = alone ] || proc_kill "$agent"
}

# site_compare MODE FATE
site_compare() {
	local one

	two_etcds failover
	site_begin "one-$1-$2" 1 "$1"
	site_begin "all-$1-$2" "$FAILOVER_ROUTES" "$1"
	if [ "$2" = silent ]; then proc_freeze failover-source; else proc_kill failover-source; fi
	site_fail_over "one-$1-$2" "$1" r0
	one=$SITE_MS
	site_fail_over "all-$1-$2" "$1" --all
	equal "the routes" "$FAILOVER_ROUTES" "$(grep -c ': failed over to' "$T/site.out")"
	row "failover of $FAILOVER_ROUTES, $1, $2 source, ms" "$SITE_MS" "$one" \
		"$(calc "$SITE_MS / $one")" '<= 3' "$SITE_MS <= 3 * $one"
	proc_kill failover-source
	proc_kill failover-target
	rm -rf "$T/data-failover-source" "$T/data-failover-target"
}

part_failover() {
	local mode fate

	for mode in $FAILOVER_MODES; do
		for fate in $FAILOVER_FATES; do
			site_compare "$mode" "$fate"
		done
	done
}
