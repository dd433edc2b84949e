# shellcheck shell=bash
# replaced.sh: the part `replaced` of run.sh: what it costs that values are saved
# before they are replaced. Each run is compared with one that has
# `--keep-replaced off`. history_row is in history.sh.

# replaced_fill URI SIZE: gives every key a value of that size.
replaced_fill() {
	measure fill rate fill "$1" --keys "$REPLACED_KEYS" --size "$2" --ops 100
}

# replaced_sync NAME ROUND: syncs to a target with each setting, in turns.
replaced_sync() {
	local settings=(off 30d) keep

	(($2 % 2 == 0)) || settings=(30d off)
	for keep in "${settings[@]}"; do
		measure "$1-$keep" rate time --keys "$REPLACED_KEYS" -- "$KVMIRROR" sync \
			--log-level error "sqlite:$T/replaced/from" "$(etcd_uri replaced "/$keep")" \
			--state "$T/replaced/state-$keep" --keep-replaced "$keep"
	done
}

part_replaced() {
	local round

	for ((round = 0; round < ROUNDS; round++)); do
		mkdir "$T/replaced"
		etcd_start replaced --fsync
		replaced_fill "sqlite:$T/replaced/from" 100
		replaced_sync empty "$round"
		replaced_fill "sqlite:$T/replaced/from" 101
		replaced_sync changed "$round"
		! compgen -G "$T/replaced/*-saved-*" || fail "superseded values were saved"
		rm "$T"/replaced/state-*
		replaced_fill "sqlite:$T/replaced/from" 102
		replaced_sync other "$round"
		proc_kill replaced
		rm -rf "$T/replaced" "$T/data-replaced"
	done
	history_row "saving on / off: first copy, keys/s" empty-30d empty-off '>= 0.9'
	history_row "saving on / off: changed keys, keys/s" changed-30d changed-off '>= 0.9'
	history_row "saving on / off: onto other values, keys/s" other-30d other-off '>= 0.5'
}
