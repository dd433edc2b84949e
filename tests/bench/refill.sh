# shellcheck shell=bash
# refill.sh: the part `refill` of run.sh. It times `refill` beside a rejoin of the
# same keys, for a source that is empty and for one whose values all differ.

REFILL_KEYS=${REFILL_KEYS:-100000 1000000}
REFILL_SOURCES=${REFILL_SOURCES:-empty other}

at_refiller() { "$KVMIRROR" "$@" -c "$T/refill.yaml"; }
refiller_is_in_doubt() { at_refiller status --json | jq -e '.routes[0].doubt'; }

# refill_lose_source KEYS SOURCE: a new agent finds the loss, so that the peak of
# its memory is not that of the first copy.
refill_lose_source() {
	proc_stop refiller
	proc_kill refill-source
	rm -r "$T/data-refill-source"
	etcd_restart refill-source
	[ "$2" = empty ] || measure fill rate fill "$SOURCE/app" --keys "$1" --size 101 --ops 128
	agent_start refiller run -c "$T/refill.yaml"
	await 600 refiller_is_in_doubt
}

# With an empty list of deletes, a refill would have less to look for.
refill_delete_a_key() {
	check "put" ectl refill-source put /app/gone 1
	check "wait" at_refiller wait
	check "delete" ectl refill-source del /app/gone
	check "wait" at_refiller wait
}

# refill_time KEYS SOURCE COMMAND...: sets REFILL_MS and REFILL_KIB.
refill_time() {
	local before

	two_etcds refill
	cat >"$T/refill.yaml" <<-END
		state: $T/refill.state
		routes: [{name: app, source: "$SOURCE/app", target: "$TARGET/app", rollback: hold}]
	END
	measure fill rate fill "$SOURCE/app" --keys "$1" --size 100 --ops 100
	agent_start refiller run -c "$T/refill.yaml"
	check "the first copy" at_refiller wait
	refill_delete_a_key
	refill_lose_source "$1" "$2"
	[ "$3" = refill ] || check "failover" at_refiller failover app
	before=$(date +%s%3N)
	check "${*:3}" at_refiller "${@:3}"
	REFILL_MS=$(($(date +%s%3N) - before))
	REFILL_KIB=$(awk '$1 == "VmHWM:" {print $2}' "/proc/$(proc_pid refiller)/status")
	proc_stop refiller
	check "the stores are equal" "$KVMIRROR" diff "$SOURCE/app" "$TARGET/app"
	stop_etcds refill
	rm "$T"/refill.state*
}

part_refill() {
	local source keys rejoin_ms first_kib

	for source in $REFILL_SOURCES; do
		first_kib=
		for keys in $REFILL_KEYS; do
			refill_time "$keys" "$source" failover app --rejoin
			rejoin_ms=$REFILL_MS
			refill_time "$keys" "$source" refill app
			row "refill / rejoin, $keys keys, $source, ms" "$REFILL_MS" "$rejoin_ms" \
				"$(calc "$REFILL_MS / $rejoin_ms")" '<= 1' "$REFILL_MS <= $rejoin_ms"
			first_kib=${first_kib:-$REFILL_KIB}
		done
		row "refill, most / fewest keys, $source, KiB" "$REFILL_KIB" "$first_kib" \
			"$(calc "$REFILL_KIB / $first_kib")" '<= 1.5' "$REFILL_KIB <= 1.5 * $first_kib"
	done
}
