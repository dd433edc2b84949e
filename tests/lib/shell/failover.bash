# failover.bash: what test_failover_*.sh share. Each starts two servers, `old`
# (the routes' source) and `new` (their target), and runs scenarios of this file.
# Source it after lib.sh. It changes to $T.
#
# Every agent has a name, a folder of that name, and one route `app` that copies
# the tree /NAME. The stores are read and written without kvmirror.
#
# SEED and ROUNDS in the environment vary the oracle.
. "$(dirname "${BASH_SOURCE[0]}")/stores.bash"
need jq sqlite3
cd "$T" || exit 1

# ---- the servers -------------------------------------------------------------

# servers OLD_KIND NEW_KIND
servers() {
	local name

	"need_$1"
	"need_$2"
	STORE_KIND=([old]=$1 [new]=$2)
	for name in old new; do
		if is_kind "$name" consul; then
			consul_start "$name"
		else
			store_start "$name" "${STORE_KIND[$name]}"
		fi
	done
}

# write NAME: lines "put KEY VALUE" and "del KEY". True if all are acknowledged.
write() {
	local op key value args=()

	is_kind "$1" consul || {
		store_txn "$1"
		return
	}
	while read -r op key value; do
		[ "$op" = put ] && op=PUT || op=DELETE
		args+=(--next -sSf -m 20 -X "$op" -d "$value"
			-H "X-Consul-Token: ${CONSUL_TOKEN[$1]:-}"
			"http://$(consul_host "$1")/v1/kv$key")
	done
	curl --fail-early "${args[@]:1}" >/dev/null
}

# dump NAME PREFIX: sorted lines "/KEY VALUE".
dump() {
	if is_kind "$1" consul; then
		consul_call "$1" GET "/v1/kv$2/?recurse" |
			jq -r '.[] | select(.Value) | "/\(.Key) \(.Value | @base64d)"' |
			sed "s|^$2||" | LC_ALL=C sort
	else
		store_dump "$@"
	fi
}

# puts PREFIX COUNT VALUE: lines for `write`.
puts() { seq -f "put $1%g $3" "$2"; }

backup() {
	proc_freeze "$1"
	rm -rf "backup-$1"
	cp -a "data-$1" "backup-$1" || fail "backup of $1"
	proc_thaw "$1"
}

# revive NAME [restored|wiped]: kills the server if it runs, and starts it.
revive() {
	proc_kill "$1"
	case ${2:-} in
	restored) rm -r "data-$1" && mv "backup-$1" "data-$1" ;;
	wiped) rm -r "data-$1" && mkdir -m 700 "data-$1" ;;
	esac || fail "the data of $1"
	"${STORE_KIND[$1]}_restart" "$1"
}

# occupy NAME KEY: another client keeps a key on its session or lease.
occupy() {
	local id

	case ${STORE_KIND[$1]} in
	etcd)
		id=$(ectl "$1" lease grant 60 | cut -d' ' -f2)
		check "a leased key" ectl "$1" put --lease "$id" "$2" mine
		proc_start "holder-$id" etcdctl --endpoints "$(etcd_endpoints "$1")" lease keep-alive "$id"
		;;
	consul)
		id=$(consul_call "$1" PUT /v1/session/create '{"Behavior":"delete"}' | jq -r .ID)
		equal "a lock" true "$(consul_call "$1" PUT "/v1/kv$2?acquire=$id" mine)"
		;;
	zk)
		exec {id}> >(zk_do "$1" >/dev/null 2>&1)
		printf 'null %s\nephemeral %s mine\n' "${2%/*}" "$2" >&"$id"
		;;
	esac
	await 10 has "$1" "${2%/*}" "/${2##*/} mine"
}

has() { dump "$1" "$2" | grep -x "$3" >/dev/null; }
has_mark() { dump "$1" /.kvmirror | grep "$2" >/dev/null; }
mirrored() { [ "$(dump old "/$1")" = "$(dump new "/$1")" ]; }

# ---- the agents --------------------------------------------------------------

# configure_agent AGENT: also fills its tree.
configure_agent() {
	mkdir "$1"
	cat >"$1/run.yaml" <<-END
		state: $T/$1/state
		routes:
		  - name: app
		    source: $("${STORE_KIND[old]}_uri" old "/$1")
		    target: $("${STORE_KIND[new]}_uri" new "/$1")
	END
	puts "/$1/k" 30 1 | write old || fail "fill /$1"
}

start_named() { agent_start "$1" run -c "$1/run.yaml"; }
lose_state() { rm -f "$1/state" "$1/state-wal" "$1/state-shm"; }
agent_cli() { "$KVMIRROR_RELEASE" "${@:2}" -c "$1/run.yaml"; }

# in_phase AGENT ROUTE PHASE
in_phase() {
	agent_cli "$1" status "$2" --json | grep "\"phase\":\"$3\"" >/dev/null
}

# start_command AGENT ARGUMENT...: starts a command; `succeeds AGENT` waits for it.
start_command() {
	: >"order-$1.log"
	agent_start "order-$1" "${@:2}" -c "$1/run.yaml"
}
succeeds() { proc_wait "order-$1" || fail "$1: the command exited with $?"; }

# saved_by_agent AGENT: sorted lines "/KEY VALUE" of all files that its rejoins wrote.
saved_by_agent() {
	local file

	for file in "$1"/state-saved-*.sqlite; do
		sqlite3 -separator ' ' "$file" 'SELECT key, value FROM kv'
	done | LC_ALL=C sort
}

# ---- the matrix --------------------------------------------------------------

# matrix FATE AGENT...: the source fails and returns, and no agent undoes what
# applications have written since the failover. An agent's name ends in its own
# fate: running, frozen, or restarted with an old, current or lost state file.
#
#   silent     the server hangs, and its connections survive
#   intact     it is killed, and keeps its data
#   compacted  ... but not its history (etcd)
#   restored   it returns from an older backup
#   wiped      it returns empty
matrix() {
	local fate=$1 a

	note "the source is $fate; agents: ${*:2}"
	shift
	AGENTS=("${@/#/$fate-}")
	for a in "${AGENTS[@]}"; do
		configure_agent "$a"
		start_named "$a"
	done
	[ "$fate" != restored ] || backup old
	for a in "${AGENTS[@]}"; do
		await 20 in_phase "$a" app FOLLOWING
		[[ $a != *-old ]] || check "a copy of the state" \
			sqlite3 -cmd '.timeout 10000' "$a/state" ".backup $a/earlier"
		puts "/$a/k" 8 2 | write old || fail "write to /$a"
		await 20 mirrored "$a"
		case $a in
		*-frozen) proc_freeze "$a" ;;
		*-current) proc_kill "$a" ;;
		*-lost) proc_kill "$a" && lose_state "$a" ;;
		esac
		# The last writes, which only an agent that still runs can copy. A
		# thawed one may yet copy a key that nobody has touched at the primary.
		{
			echo "put /$a/k1 last"
			[[ $a = *-frozen ]] || echo "put /$a/last last"
		} | write old || fail "write to /$a"
	done

	if [ "$fate" = silent ]; then proc_freeze old; else proc_kill old; fi
	for a in "${AGENTS[@]}"; do
		start_command "$a" failover app
	done
	for a in "${AGENTS[@]}"; do
		succeeds "$a"
		write new <<-END || fail "write to /$a"
			put /$a/k1 new
			put /$a/k2 new
			put /$a/k3 new
			put /$a/created new
			del /$a/k4
			del /$a/k5
		END
		dump new "/$a" >"$a/expected"
		check "$a: the applications' write" grep -x '/k1 new' "$a/expected"
	done

	if [ "$fate" = silent ]; then proc_thaw old; else revive old "$fate"; fi
	for a in "${AGENTS[@]}"; do
		# A forgotten application contradicts each kind of write.
		write old <<-END || fail "write to /$a"
			put /$a/k2 stray
			put /$a/k4 stray
			put /$a/created stray
		END
		[ "$fate" = wiped ] || echo "del /$a/k3" | write old || fail "delete in /$a"
	done
	[ "$fate" != compacted ] || check "compact" ectl old compact \
		"$(ectl old get / -w json | jq .header.revision)"
	for a in "${AGENTS[@]}"; do
		case $a in
		*-frozen) proc_thaw "$a" ;;
		*-old) proc_kill "$a" && lose_state "$a" && mv "$a/earlier" "$a/state" ;;
		*-lost) lose_state "$a" ;;
		esac
		[[ $a = *-running || $a = *-frozen ]] || start_named "$a"
	done
	for a in "${AGENTS[@]}"; do
		await 30 grep 'the old store answers after a failover' "$a.log"
		await 30 in_phase "$a" app CUT
		equal "$a: the primary" "$(cat "$a/expected")" "$(dump new "/$a")"
	done
}

# rejoin_all: after `matrix`, each old tree rejoins, follows, and becomes primary
# again.
rejoin_all() {
	local a

	note "rejoin and failback"
	for a in "${AGENTS[@]}"; do
		# Far more than the fuse would let through.
		puts "/$a/only" 60 stray | write old || fail "write to /$a"
		dump old "/$a" | LC_ALL=C comm -23 - "$a/expected" >"$a/different"
		start_command "$a" failover app --rejoin --timeout 30s
	done
	for a in "${AGENTS[@]}"; do
		succeeds "$a"
		equal "$a: the saved keys" "$(cat "$a/different")" "$(saved_by_agent "$a")"
		check "$a: their number" grep "^  saved $(wc -l <"$a/different") keys " "order-$a.log"
		equal "$a: the primary" "$(cat "$a/expected")" "$(dump new "/$a")"
		equal "$a: the old store" "$(cat "$a/expected")" "$(dump old "/$a")"
		printf 'put /%s/k6 later\ndel /%s/k7\n' "$a" "$a" | write new || fail "write to /$a"
	done
	for a in "${AGENTS[@]}"; do
		await 20 mirrored "$a"
		await 20 in_phase "$a" app-back FOLLOWING
		start_command "$a" cutover app --back --quiet 0.2
	done
	for a in "${AGENTS[@]}"; do
		succeeds "$a"
		echo "put /$a/k6 home" | write old || fail "write to /$a"
		await 20 has new "/$a" '/k6 home'
		check "$a: both trees are equal" mirrored "$a"
	done
}

stop_all() {
	local a

	for a in "${AGENTS[@]}"; do
		proc_stop "$a" || fail "$a: exit code $? after SIGTERM"
	done
}

# ---- other disasters ---------------------------------------------------------

# A source that answers, but has lost everything, needs no --force. Its rejoin
# leaves another client's key alone.
wiped_source() {
	local a=held expected

	note "the source is wiped while the route runs"
	AGENTS=("$a")
	configure_agent "$a"
	echo "    rollback: follow" >>"$a/run.yaml"
	puts "/$a/more" 90 1 | write old || fail "fill /$a"
	start_named "$a"
	await 20 in_phase "$a" app FOLLOWING
	await 20 mirrored "$a"
	expected=$(dump new "/$a")
	refuse "a healthy source" 1 agent_cli "$a" failover app
	revive old wiped
	await 60 in_phase "$a" app HELD
	check "failover" agent_cli "$a" failover app --verbose
	grep -q '^  held deletes.*: 120 keys' check.out || fail "not named: $(cat check.out)"
	! grep 'complete up to' check.out || fail "that is the index of the wiped store"
	await 10 in_phase "$a" app CUT
	equal "the held deletes are dropped" "$expected" "$(dump new "/$a")"

	occupy old "/$a/client"
	proc_freeze "$a"
	refuse "a rejoin behind the agent's back" 3 agent_cli "$a" failover app --rejoin --timeout 0.2
	grep -q 'does not answer' check.out || fail "$(cat check.out)"
	proc_thaw "$a"
	check "rejoin" agent_cli "$a" failover app --rejoin
	grep -q '^  left alone.*/client' check.out || fail "not named: $(cat check.out)"
	await 20 in_phase "$a" app-back FOLLOWING
	equal "the old store" "/client mine"$'\n'"$expected" "$(dump old "/$a")"
	equal "the primary" "$expected" "$(dump new "/$a")"
	stop_all
}

# Two routes fail over with one command, which is repeated without the agent.
# The old server stays dead.
lost_site() {
	local a=site

	note "failover --all"
	configure_agent "$a"
	puts /site2/k 5 1 | write old || fail "fill /site2"
	cat >>"$a/run.yaml" <<-END
		  - name: second
		    source: $("${STORE_KIND[old]}_uri" old /site2)
		    target: $("${STORE_KIND[new]}_uri" new /site2)
		  - name: backup
		    source: $("${STORE_KIND[old]}_uri" old "/$a")
		    target: sqlite:$T/$a/backup.db?history=1d
	END
	start_named "$a"
	await 60 in_phase "$a" app FOLLOWING
	await 60 in_phase "$a" second FOLLOWING
	proc_kill old
	check "failover --all" agent_cli "$a" failover --all --json --timeout 60s
	equal "the results" 'app done 30,second done 5,backup skipped null' \
		"$(jq -r '[.routes[] | "\(.route) \(.result) \(.found_keys)"] | join(",")' check.out)"
	check "the second mark" has_mark new /site2
	proc_stop "$a" || fail "$a: exit code $? after SIGTERM"
	check "the same without an agent" agent_cli "$a" failover --all
	equal "the repeated routes" 2 "$(grep -c ': already failed over' check.out)"
}

# The new store dies after a planned cutover, and returns from a backup.
dead_after_cutover() {
	local a=moved expected

	note "failover --back"
	AGENTS=("$a")
	configure_agent "$a"
	start_named "$a"
	await 20 in_phase "$a" app FOLLOWING
	check "cutover" agent_cli "$a" cutover app --quiet 0.2
	backup new
	puts "/$a/k" 8 2 | write new || fail "write to /$a"
	await 20 mirrored "$a"
	proc_kill new
	check "failover --back" agent_cli "$a" failover app --back
	printf 'put /%s/k1 3\ndel /%s/k2\n' "$a" "$a" | write old || fail "write to /$a"
	expected=$(dump old "/$a")
	proc_kill "$a"
	lose_state "$a"
	revive new restored
	start_named "$a"
	await 30 in_phase "$a" app CUT
	check "rejoin" agent_cli "$a" failover app --rejoin
	await 20 in_phase "$a" app FOLLOWING
	equal "the primary" "$expected" "$(dump old "/$a")"
	equal "the mirror" "$expected" "$(dump new "/$a")"
	equal "the saved keys" "$(seq -f '/k%g 1' 8)" "$(saved_by_agent "$a")"
	stop_all
}

# After `matrix`: the primary loses everything, and an agent marks it again.
wiped_primary() {
	local a

	note "the primary is wiped"
	revive new wiped
	for a in "${AGENTS[@]}"; do
		await 30 has_mark new "$a"
		check "$a stays cut" in_phase "$a" app CUT
		equal "$a: the primary" "" "$(dump new "/$a")"
	done
}

# ---- the oracle --------------------------------------------------------------

# pick WORD...: sets PICK.
pick() {
	shift $((RANDOM % $#))
	PICK=$1
}
nap() { sleep "$(printf '0.%03d' $((RANDOM % $1)))"; }

# writer STORE FIRST KEYS put|del: until `stop` exists, puts rising numbers from
# FIRST into the first KEYS keys, and with `del` also deletes some. STORE.acked
# gets what the store has acknowledged.
writer() {
	local n=$2 k lines

	RANDOM=$((SEED + n))
	while [ ! -e stop ] && kill -0 "$TEST_SHELL"; do
		n=$((n + 1)) k=$RANDOM
		printf -v lines 'put /oracle/k%d %d\n' $((k % $3)) "$n" $(((k + 1) % $3)) "$n"
		lines+="put /oracle/k$(((k + 2) % $3)) $n"
		write "$1" <<<"$lines" || return
		echo "$lines" >>"$1.acked"
		if [ "$4" = del ]; then
			write "$1" <<<"del /oracle/k$((k % $3))" || return
			echo "del /oracle/k$((k % $3))" >>"$1.acked"
		fi
		sleep 0.2
	done
}

# The writer gets a process group, so that it can be killed with its client.
writer_start() {
	rm -f stop
	: >"$1.acked"
	set -m
	writer "$@" >>writer.log 2>&1 </dev/null &
	set +m
	PROC_PID['writer']=$!
	await 10 test -s "$1.acked"
}
has_line_count() { [ "$(wc -l <"$1")" -ge "$2" ]; }

# disturbed OLD_STORE POINTS ARGUMENT...: something is killed during the command,
# which is then repeated until it succeeds.
disturbed() {
	local store=$1 points=$2 victim

	shift 2
	pick point point agent command "$store"
	victim=$PICK
	# shellcheck disable=SC2086
	pick $points
	if [ "$victim" = point ]; then
		note "$*: without an agent, killed at $PICK"
		proc_kill oracle
		KVMIRROR_POINTS=$PICK=kill start_command oracle "$@"
		proc_wait order-oracle
	else
		note "$*: $victim is killed"
		[ "$victim" != agent ] || await 30 serves
		start_command oracle "$@"
		nap 400
		case $victim in
		agent) proc_kill oracle && start_named oracle ;;
		command) proc_kill order-oracle ;;
		*) revive "$victim" ;;
		esac
		[ "$victim" = command ] || proc_wait order-oracle
	fi
	pick stays stays starts loses-state
	note "the agent $PICK"
	AGENT_FATE=$PICK
	[ "$PICK" != loses-state ] || { proc_kill oracle && lose_state oracle; }
	[ "$PICK" = stays ] || await 30 serves
	await 30 repeat_command "$@"
	await 30 serves
}

# An agent does not start while a command without one holds the state file.
serves() {
	proc_alive oracle || start_named oracle
	agent_cli oracle ctl log-level info
}

# oracle_follows MIRROR PRIMARY: an agent that has lost its state leaves the keys that
# were deleted meanwhile.
oracle_follows() {
	if [ "$AGENT_FATE" = loses-state ]; then
		[ -z "$(LC_ALL=C comm -13 <(dump "$1" /oracle) <(dump "$2" /oracle))" ]
	else
		mirrored oracle
	fi
}
repeat_command() { agent_cli oracle "$@" >>repeated.log 2>&1; }

# lost_writes DEAD PRIMARY: prints each key whose last acknowledged write is gone.
# A write to the dead store may be in a saved file instead, and a later one may
# have been applied there without an answer.
lost_writes() {
	{
		sed 's|^put /oracle|before |' "$1.acked"
		sed 's|^... /oracle|after |' "$2.acked"
		dump "$2" /oracle | sed 's/^/primary /'
		saved_by_agent oracle | sed 's/^/saved /; s/~[^ ]*//'
	} | awk '
		$1 == "before" { before[$2] = $3 + 0 }
		$1 == "after" { after[$2] = $3 }
		$1 == "primary" { primary[$2] = $3 }
		$1 ~ /primary|saved/ && $3 + 0 > best[$2] + 0 { best[$2] = $3 + 0 }
		END {
			for (k in after)
				if (primary[k] != after[k])
					print k, "is", primary[k], "instead of", after[k]
			for (k in before)
				if (!(k in after) && best[k] + 0 < before[k])
					print k, "has lost", before[k]
		}'
}

# oracle SEED: the two stores die in turn, while applications write to whichever
# is primary.
oracle() {
	local round dead=old primary=new route=app back=()

	SEED=${SEED:-$1}
	AGENTS=(oracle)
	configure_agent oracle
	start_named oracle
	RANDOM=$SEED
	for ((round = 1; round <= ${ROUNDS:-2}; round++)); do
		note "oracle, seed $SEED, round $round: $dead dies"
		await 30 in_phase oracle "$route" FOLLOWING
		writer_start "$dead" $((round * 20000)) 40 put
		nap 500
		pick runs dies dies
		if [ "$PICK" = dies ]; then
			proc_kill oracle
			await 10 has_line_count "$dead.acked" $(($(wc -l <"$dead.acked") + 6))
		fi
		proc_kill "$dead"
		kill -KILL -- "-$(proc_pid writer)" 2>/dev/null
		proc_kill writer

		disturbed command "cutover.switch cutover.marked cutover.switched" \
			failover app "${back[@]}"
		writer_start "$primary" $((round * 20000 + 10000)) 15 del
		revive "$dead"
		disturbed "$dead" "sqlite.commit rejoin.saved seed.written cutover.marked" \
			failover app --rejoin
		touch stop
		proc_wait writer || fail "the primary refused a write"
		await 30 oracle_follows "$dead" "$primary"
		equal "seed $SEED, round $round: lost writes" "" "$(lost_writes "$dead" "$primary")"

		if [ "$dead" = old ]; then
			dead=new primary=old route=app-back back=(--back)
		else
			dead=old primary=new route=app back=()
		fi
	done
	stop_all
}

# change_at SERVER: like write, but a failure ends the test.
change_at() { write "$1" || fail "write to $1"; }
