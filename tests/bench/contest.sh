# shellcheck shell=bash
# contest.sh: lets several clients make the same first copy in turns. A server
# gets slower as it fills, so each turn has a new one. The machine's speed drifts,
# so only turns of the same round are compared.

CONTEST_ROUNDS=$((ROUNDS > 7 ? ROUNDS : 7))

# contest_open KIND: starts an empty server named `fresh`, and sets TARGET.
# shellcheck disable=SC2034 # the turns read TARGET
contest_open() {
	case $1 in
	etcd)
		etcd_start fresh --fsync
		TARGET=$(etcd_uri fresh /k)
		;;
	zk)
		ZK_JAVA=-Xmx1500m zk_start fresh
		# Java compiles the code for each client's requests when it first gets them.
		check "the warm-up" "$KVMIRROR" sync --quiet "$SOURCE" "$(zk_uri fresh /warm-up)" \
			--state "$T/data-fresh-warm.state"
		check "the warm-up" "$KVBENCH" zkbare "$(zk_endpoints fresh)" /warm \
			--keys "$ZK_KEYS" --window 4 --fan 1000
		TARGET=$(zk_uri fresh /k)
		;;
	consul)
		consul_start fresh
		TARGET=$(consul_uri fresh /k)
		;;
	sqlite)
		TARGET=sqlite:$T/data-fresh.db
		;;
	esac
	sync -f "$T" # or this turn would wait for the writes of the last one
}

contest_close() {
	proc_kill fresh
	rm -rf "$T"/data-fresh*
}

# contest NAME KIND CLIENT...: a CLIENT is `FUNCTION` or `FUNCTION:ARGUMENT`.
# `turn_FUNCTION SERIES ARGUMENT` fills TARGET, and adds one number to the series
# NAME-CLIENT.
contest() {
	local name=$1 kind=$2 clients=("${@:3}") round turn client

	CONTEST=$name
	for ((round = 0; round < CONTEST_ROUNDS; round++)); do
		for ((turn = 0; turn < ${#clients[@]}; turn++)); do
			client=${clients[(round + turn) % ${#clients[@]}]}
			contest_open "$kind"
			"turn_${client%%:*}" "$name-$client" "${client#*:}"
			contest_close
		done
	done
}

# contest_fastest CLIENT...: prints the one with the highest median.
contest_fastest() {
	local client

	for client in "$@"; do
		printf '%s %s\n' "$(median "$T/$CONTEST-$client.n")" "$client"
	done | sort -g | awk 'END { print $2 }'
}

# contest_row WHAT CLIENT PEER [GOAL]: prints the median of the rounds' ratios, and
# their range. GOAL is a condition for the median, such as '>= 0.95'.
contest_row() {
	local ours=$T/$CONTEST-$2.n theirs=$T/$CONTEST-$3.n ratios=$T/ratios.n ratio

	paste "$ours" "$theirs" | awk '{ printf "%.2f\n", $1 / $2 }' >"$ratios"
	ratio=$(median "$ratios")
	row "$1" "$(median "$ours")" "$(median "$theirs")" "$ratio" "${4:-}" "${4:+$ratio $4}"
	row "  range of $(wc -l <"$ratios") ratios" '' '' "$(range "$ratios")" '' ''
}
