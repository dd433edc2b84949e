# shellcheck shell=bash
# ha.sh: the part `ha` of run.sh. The source is an SQLite file, which leaves the
# processors to the target and the agents.

now_ms() { echo $((${EPOCHREALTIME/[.,]/} / 1000)); }

# ha_agent NAME [SETTING]: starts an agent without a state file.
ha_agent() {
	rm -f "$T/state-$1"{,-wal,-shm}
	: >"$T/$1.log"
	cat >"$T/$1.yaml" <<-END
		state: $T/state-$1
		${2:-}
		routes:
		  - {name: app, source: "$SOURCE", target: "$TARGET"}
	END
	agent_start "$1" run -c "$T/$1.yaml" --log-level info
}

ha_stop() { proc_stop "$1" || fail "kvmirror ended with $?"; }
ha_stands_by() { grep '"standing by"' "$T/$1.log"; }

# ha_copy NAME [SETTING]: notes the rate of a first copy, from the agent's start
# to the time in its log. The agent keeps running.
ha_copy() {
	local begin end

	begin=$(now_ms)
	ha_agent leader "${2:-}"
	await 600 grep -q '"reconciled"' "$T/leader.log"
	end=$(date -d "$(jq -r 'select(.msg == "reconciled").time' "$T/leader.log")" +%s%3N)
	echo $((HA_KEYS * 1000 / (end - begin))) >>"$T/$1.n"
}

# ha_gap NAME COMMAND...: notes the milliseconds from the start of COMMAND until
# a change that is made after it is at the target.
ha_gap() {
	local begin

	begin=$(now_ms)
	"${@:2}"
	check "put" "$KVMIRROR" store put "$SOURCE" /probe "$begin"
	until [ "$("$KVMIRROR" store get "$TARGET" /probe 2>/dev/null)" = "$begin" ]; do
		(($(now_ms) - begin < 120000)) || fail "$1: no agent has taken over"
		sleep 0.05
	done
	echo $(($(now_ms) - begin)) >>"$T/$1.n"
}

# ha_row WHAT NAME LIMIT
ha_row() {
	local ms

	ms=$(median "$T/$2.n")
	note "$2: $(xargs <"$T/$2.n")"
	row "  $1, ms" "$ms" '' '' "< $3" "$ms < $3"
}

ha_target() {
	local kind=$1 ha="ha: {ttl: ${HA_TTL}s}" round limit before
	local leader=leader standby=standby

	for ((round = 0; round < ROUNDS; round++)); do
		((round == 0)) || ha_stop leader
		TARGET=$("${kind}_uri" "ha-$kind" "/plain$round")
		ha_copy "$kind-plain"
		ha_stop leader
		TARGET=$("${kind}_uri" "ha-$kind" "/ha$round")
		ha_copy "$kind-ha" "$ha"
		calc "$(tail -n 1 "$T/$kind-ha.n") / $(tail -n 1 "$T/$kind-plain.n")" \
			>>"$T/$kind-ratio.n"
	done
	note "$kind-ratio: $(xargs <"$T/$kind-ratio.n")"
	row "ha, $kind: first copy, keys/s (peer: no ha)" "$(median "$T/$kind-ha.n")" \
		"$(median "$T/$kind-plain.n")" "$(median "$T/$kind-ratio.n")" '>= 0.80' \
		"$(median "$T/$kind-ratio.n") >= 0.8"

	for ((round = 0; round < ROUNDS; round++)); do
		ha_stop "$leader"
		ha_gap "$kind-load" ha_agent "$leader" "$ha"
		ha_agent "$standby" "$ha"
		await 60 ha_stands_by "$standby"
		sleep 3 # until it has loaded the journal
		ha_gap "$kind-term" ha_stop "$leader"
		ha_agent "$leader" "$ha"
		await 60 ha_stands_by "$leader"
		sleep 3
		ha_gap "$kind-kill" proc_kill "$standby"
	done
	limit=$((HA_TTL + 2))
	# Consul's shortest session lasts 20 s.
	[ "$kind" != consul ] || ((HA_TTL >= 20)) || limit=22
	# Such an agent lets others go first for 3 s, and may take 2 s to load the journal.
	ha_row "start without a state file" "$kind-load" $((3000 + 2000))
	ha_row "hand-over after SIGTERM" "$kind-term" 1000
	ha_row "take-over after kill -9" "$kind-kill" $((limit * 1000))

	ha_agent "$standby" "$ha"
	await 60 ha_stands_by "$standby"
	sleep 3
	before=$(ticks "$standby")
	sleep "$IDLE_SECONDS"
	before=$(($(ticks "$standby") - before))
	row "  a standby: clock ticks in $IDLE_SECONDS s" "$before" '' '' '<= 3' "$before <= 3"
	row "  a standby: memory, KiB" \
		"$(awk '/^VmRSS/ { print $2 }' "/proc/$(proc_pid "$standby")/status")" '' '' '' ''
	ha_stop "$standby"
	ha_stop "$leader"
}

part_ha() {
	local kind

	need jq
	sqlite_tree ha "$HA_KEYS"
	for kind in $HA_KINDS; do
		case $kind in
		etcd) etcd_start ha-etcd --fsync ;;
		# The default tick, which allows sessions of up to 40 s.
		zk) need_zk && ZK_JAVA=-Xmx1500m zk_start ha-zk tickTime=2000 ;;
		consul) get_consul && need_consul && consul_start ha-consul ;;
		esac
		ha_target "$kind"
		proc_kill "ha-$kind"
		rm -rf "$T/data-ha-$kind"
	done
	rm -f "$T"/ha-from*
}
