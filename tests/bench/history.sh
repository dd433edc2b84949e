# shellcheck shell=bash
# history.sh: the parts `history` and `backup` of run.sh. The first uses only
# files, so that no server hides the cost. Both compare CPU time, which depends
# less on other work on the machine than a rate does.

# history_row WHAT OURS PEER TARGET: the median of the rounds' ratios.
history_row() {
	local ratio

	paste "$T/$2.n" "$T/$3.n" | awk '{ printf "%.3f\n", $1 / $2 }' >"$T/$2-ratio.n"
	note "$2: $(xargs <"$T/$2-ratio.n")"
	ratio=$(median "$T/$2-ratio.n")
	row "$1" "$(median "$T/$2.n")" "$(median "$T/$3.n")" "$ratio" "$4" "$ratio $4"
}

# history_fill URI ROUND: gives every key a new value.
history_fill() {
	measure fill rate fill "$1" --keys "$HISTORY_KEYS" --size $((100 + $2)) --ops 1000
}

# history_sync NAME ROUND: updates a target without history, and one with it.
history_sync() {
	local kinds=(plain kept) kind option

	(($2 % 2 == 0)) || kinds=(kept plain)
	for kind in "${kinds[@]}"; do
		option=
		[ "$kind" = plain ] || option='?history=30d'
		measure "$1-$kind" cpu time --keys "$HISTORY_KEYS" -- "$KVMIRROR" sync --quiet \
			"sqlite:$T/history/from" "sqlite:$T/history/$kind$option" \
			--state "$T/history/$kind-state"
	done
}

part_history() {
	local round past kept=sqlite:$T/history/kept

	mkdir "$T/history"
	history_fill "sqlite:$T/history/from" 0
	for ((round = 0; round < ROUNDS; round++)); do
		rm -f "$T"/history/{plain,kept}*
		history_sync copy "$round"
	done
	for ((round = 1; round <= 10; round++)); do
		history_fill "sqlite:$T/history/from" "$round"
		history_sync change "$round"
	done
	# Every key has been replaced five times before this revision, and after it.
	past=$kept?at=r$((6 * HISTORY_KEYS))
	measure view keys read "$past"
	[ "$(field keys "$LINE")" = "$HISTORY_KEYS" ] || fail "the view lacks keys"
	for ((round = 0; round < ROUNDS; round++)); do
		measure read-now cpu time --keys "$HISTORY_KEYS" -- "$KVBENCH" read "$kept"
		measure read-past cpu time --keys "$HISTORY_KEYS" -- "$KVBENCH" read "$past"
	done
	history_row "history: first copy, CPU s (peer: none)" copy-kept copy-plain '<= 1.35'
	history_row "  a stream of changes, CPU s" change-kept change-plain '<= 1.75'
	history_row "  reading the past, CPU s (peer: now)" read-past read-now '<= 3.3'
	rm -rf "$T/history"
}

# A backup with attributes reads the tree a second time, for its parents.
part_backup() {
	local round kept
	local -A options=([none]=attributes=drop [parents]=attributes=keep [acls]=attributes=keep)

	zk_tree
	for ((round = 0; round < ROUNDS; round++)); do
		for kept in none parents acls; do
			measure "backup-$kept" cpu time --keys "$ZK_KEYS" -- "$KVMIRROR" sync --quiet \
				"$(zk_uri zk /k)$([ "$kept" != parents ] || echo '?acls=open')" \
				"sqlite:$T/backup.db?${options[$kept]}" --state "$T/backup.state"
			rm -f "$T"/backup.{db,state}*
		done
	done
history_row "backup without ACLs, CPU s (peer: no attributes)" backup-parents backup-none '<= 2'
	history_row "  with ACLs (peer: without)" backup-acls backup-parents '<= 2'
}
