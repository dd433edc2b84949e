# shellcheck shell=bash
# deletes.sh: the part `deletes` of run.sh: how long a running route needs for a
# deleted tree, beside BASELINE, and how long `undelete` needs to bring it back.
# It uses the servers and links of rounds.sh, and history_row.

DELETED_KEYS=${DELETED_KEYS:-100000}
DELETED_SIZE=${DELETED_SIZE:-256}

# deletes_follow NAME PROGRAM DELAY_MS ROUND: leaves the agent and two new servers
# running.
deletes_follow() {
	local name=$1-$4

	rounds_start_servers
	measure deletes-fill rate fill "$SOURCE/$name/tree" --keys "$DELETED_KEYS" \
		--size "$DELETED_SIZE" --fan 1000 --ops 128
	check "a key that stays" ectl rounds-source put "/$name/stays" 1
	rounds_link "$name" "$3"
	ENDS=("$FROM/$name" "$TO/$name" --state "$T/state-$name")
	proc_start "$name" "$2" sync "${ENDS[@]}" --follow
	check "the first copy" "$2" wait --state "$T/state-$name" --timeout 600
	check "the delete" ectl rounds-source del --prefix "/$name/tree/"
	measure "$1" seconds time -- "$2" wait --state "$T/state-$name" --timeout 600
	[ -z "$(ectl rounds-target get --prefix "/$name/tree/" --limit 1 --keys-only)" ] ||
		fail "$name has left keys at the target"
}

deletes_end() {
	proc_stop "$1" || fail "kvmirror ended with $?"
	rounds_stop_servers
}

# deletes_undo NAME ROUND: beside a copy of as many keys to the same server.
deletes_undo() {
	measure "$1-undelete" seconds time -- "$KVMIRROR" undelete "${ENDS[@]}" /tree --since 1h
	check "the mirror" "$KVMIRROR" wait --state "$T/state-$1-$2" --timeout 600
	measure "$1-copy" seconds time -- "$KVMIRROR" sync --quiet "$SOURCE/$1-$2" \
		"$SOURCE/copy-$1-$2" --state "$T/state-copy-$1-$2"
}

part_deletes() {
	local round delay name

	[ -n "$BASELINE" ] || fail "deletes needs BASELINE"
	for delay in 0 50; do
		name=deletes-$((2 * delay))ms
		for ((round = 0; round < ROUNDS; round++)); do
			deletes_follow "$name-old" "$BASELINE" "$delay" "$round"
			deletes_end "$name-old-$round"
			deletes_follow "$name" "$KVMIRROR" "$delay" "$round"
			((delay > 0)) || deletes_undo "$name" "$round"
			deletes_end "$name-$round"
		done
		history_row "$DELETED_KEYS deletes at $((2 * delay)) ms, s" "$name" "$name-old" '<= 3'
	done
	history_row "undelete, s (peer: a first copy)" deletes-0ms-undelete deletes-0ms-copy '<= 2'
}
