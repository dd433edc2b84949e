# ha_faults.bash: the scenarios of test_ha_faults_*.sh. Two agents, `a` and `b`,
# run the same routes from the etcd `old` to the server `new`. Each reaches both
# through relays of its own, and starts without a state file. Source it after
# lib.sh.
#
# Consul's sessions expire slowly, so every fault hits all situations at once:
#
#   copy    is in its first copy, which a rate limit draws out
#   live    follows
#   odd     follows, with a yielded, a quarantined and a foreign key
#   held    has deletes that wait for a release
#   paused  is paused
#   moved   was cut over, and moved-back follows
#
# On a busy machine the lead may also change without a fault, so nothing here
# requires that an agent keeps it.
. "$(dirname "${BASH_SOURCE[0]}")/failover.bash"

HA='ha: {ttl: 5s}'
COPY_LIMIT=', max_writes: 2'
RUNNING=6 # routes; moved-back replaces moved
ROUND=0

# ---- the agents --------------------------------------------------------------

# ha_servers KIND
ha_servers() {
	local agent name address

	need_etcd
	"need_$1"
	STORE_KIND=([old]=etcd [new]=$1)
	etcd_start old --max-request-bytes=4000000
	"$1_start" new
	for name in old new; do
		address=$("${STORE_KIND[$name]}_uri" "$name")
		for agent in a b; do
			line_start "$agent-$name" "${address##*:}"
		done
	done
	# Two URIs name the same store if they have a server in common. These
	# two are down.
	free_ports 2
	declare -gA SPARE_PORT=([old]=${PORTS[0]} [new]=${PORTS[1]})
	mkdir a b
}

# relayed AGENT STORE: a URI without a prefix.
relayed() {
	echo "${STORE_KIND[$2]}://127.0.0.1:${LINE_PORT[$1-$2]},127.0.0.1:${SPARE_PORT[$2]}"
}

ha_configure() {
	local agent route from to more

	for agent in a b; do
		from=$(relayed "$agent" old) to=$(relayed "$agent" new)
		printf 'state: %s\n%s\nroutes:\n' "$T/$agent/state" "$HA" >"$agent/run.yaml"
		for route in copy live odd held paused moved; do
			case $route in
			copy) more=$COPY_LIMIT ;;
			odd) more=', conflict: target-wins' ;;
			*) more= ;;
			esac
			echo "  - {name: $route, source: '$from/$route'," \
				"target: '$to/$route'$more}"
		done >>"$agent/run.yaml"
	done
}

# shows AGENT FILTER: the filter is true of the agent's routes, by name.
shows() {
	look "$1" && jq -e "INDEX(.routes[]; .name) | $2" "$1-status.log"
}
look() { agent_cli "$1" status --json >"$1-status.log"; }

# count_in_role ROLE AGENT...: how often they have it. This is polled for long, and jq is
# slow to start.
count_in_role() {
	local agent

	for agent in "${@:2}"; do
		look "$agent" && grep -o "\"role\":\"$1\"" "$agent-status.log"
	done | wc -l
}
leads() { [ "$(count_in_role leader "$1")" = "$RUNNING" ]; }
agreed() { [ "$(count_in_role leader a b)" = "$RUNNING" ] && [ "$(count_in_role standby a b)" = "$RUNNING" ]; }

# seldom COMMAND...: for a long wait. Each status makes a standby read its journals.
seldom() { "$@" || { sleep 0.7 && false; }; }

# join AGENT: starts it without a state file, beside the other.
join() {
	lose_state "$1"
	start_named "$1"
	await 30 agreed
}

network() {
	line_do "$1-old" "$2"
	line_do "$1-new" "$2"
}

# ---- the stores --------------------------------------------------------------

compact() { check "compact" ectl old compact "$(ectl old get / -w json | jq .header.revision)"; }

# journals STORE: prints the keys of the locks and journals, except those of the
# cut route, which does not run and so keeps its journal.
journals() {
	case ${STORE_KIND[$1]} in
	etcd) ectl "$1" get --keys-only --prefix /.kvmirror/ha ;;
	zk) zk_do "$1" <<<'dump /.kvmirror/ha' | cut -d' ' -f1 | grep -a '^/' ;;
	consul) consul_call "$1" GET '/v1/kv/.kvmirror/ha?keys' | jq -r '.[]' ;;
	esac | grep -v '/moved-[0-9a-f]*/'
}
no_journals() { [ -z "$(journals old)$(journals new)" ]; }

# The source deletes and rewrites keys of every route, among them the last that
# the first copy has written.
gap() {
	local route

	ROUND=$((ROUND + 1))
	{
		for route in live odd held paused; do
			[ "$route" = held ] || echo "del /$route/k$ROUND"
			echo "put /$route/k2$ROUND gap"
			echo "put /$route/k30 $ROUND"
		done
		echo "put /odd/yielded $ROUND"
		dump new /copy | tail -n 2 | sed '1s|\(.*\) .*|put /copy\1 gap|; 2s|\(.*\) .*|del /copy\1|'
	} | change_at old
	printf 'del /moved/k%s\nput /moved/k30 %s\n' "$ROUND" "$ROUND" | change_at new
}

# ---- what must hold ----------------------------------------------------------

# intact AGENT: it leads all routes, and knows all that the first agent knew.
intact() {
	await 60 seldom leads "$1"
	await 30 mirrored live
	await 30 mirrored moved
	await 30 has new /held "/k30 $ROUND"
	await 30 has new /odd "/k30 $ROUND"
	await 30 shows "$1" "
		(.live | .phase == \"FOLLOWING\" and .keys == 30 - $ROUND) and
		(.held | .phase == \"HELD\" and .hold == \"$HOLD\" and .held_keys == 60) and
		(.odd | [.keys, .yielded, .quarantine, .conflicts] == [31 - $ROUND, 1, 1, 1]) and
		.paused.phase == \"PAUSED\" and .moved.phase == \"CUT\" and
		.[\"moved-back\"].phase == \"FOLLOWING\" and
		(del(.odd) | all(.conflicts + .foreign + .quarantine == 0))"
	equal "held keys" 60 "$(dump new /held | grep -c '^/lost')"
	equal "the paused route's target" "$PAUSED" "$(dump new /paused)"
	equal "other clients' keys" $'/foreign theirs\n/yielded theirs' \
		"$(dump new /odd | grep -v '^/k')"
}

# ---- scenarios ---------------------------------------------------------------

# One agent begins without `ha`, and gets it by a reload.
switch_on() {
	local route i

	note "ha is switched on"
	for route in live odd held paused moved; do
		puts "/$route/k" 30 1 | change_at old
	done
	for i in {10..39}; do
		puts "/copy/$i-" 100 1 | change_at old
	done
	{ puts /held/lost 60 1 && echo 'put /odd/yielded ours'; } | change_at old
	head -c 1700000 /dev/zero | tr '\0' v | ectl old put /odd/large >/dev/null || fail "put"
	printf 'put /odd/%s theirs\n' foreign yielded | change_at new
	HA='' ha_configure
	start_named a
	await 30 shows a 'del(.copy) | all(.phase == "FOLLOWING")'
	check "routes without ha have no journal" no_journals
	ha_configure
	check "reload" agent_cli a ctl reload
	await 30 leads a
	await 30 shows a '.paused.phase == "FOLLOWING" and .moved.phase == "FOLLOWING"'
	check "pause" agent_cli a ctl pause paused
	PAUSED=$(dump new /paused)
	check "cutover" agent_cli a cutover moved --quiet 0.2
	await 30 shows a '.["moved-back"].phase == "FOLLOWING"'
}

# No agent is left, nor any state file, and the source's history is gone.
all_stopped() {
	note "the only agent is replaced"
	proc_stop a || fail "exit code $? after SIGTERM"
	lose_state a
	check "delete" ectl old del --prefix /held/lost
	gap
	compact
	start_named b
	await 60 shows b '.held | .phase == "HELD" and .held_keys == 60'
	HOLD=$(jq -r '.routes[] | select(.name == "held").hold' b-status.log)
	intact b
}

# terminated LEADER STANDBY, and likewise below.
terminated() {
	note "SIGTERM"
	join "$2"
	proc_stop "$1" || fail "exit code $? after SIGTERM"
	gap
	intact "$2"
}

# The standby is lost as well.
killed() {
	note "kill -9"
	join "$2"
	echo 'put /live/last 1' | change_at old
	await 30 has new /live '/last 1'
	proc_kill "$1"
	echo 'del /live/last' | change_at old
	gap
	proc_kill "$2"
	lose_state "$2"
	start_named "$2"
	intact "$2"
}

# outlived LEADER STANDBY FAULT CURE: the leader returns after the take-over. It
# has seen /live/late, which no condition on that key would keep it from writing.
outlived() {
	join "$2"
	$3
	echo 'put /live/late 1' | change_at old
	gap
	await 60 seldom leads "$2"
	echo 'del /live/late' | change_at old
	intact "$2"
	check "pause" agent_cli "$2" ctl pause live
	$4
	await 60 agreed
	proc_stop "$1" || fail "exit code $? after SIGTERM"
	check "the old leader wrote nothing" mirrored live
	check "resume" agent_cli "$2" ctl resume live
	intact "$2"
}
frozen() {
	note "SIGSTOP"
	outlived "$1" "$2" "proc_freeze $1" "proc_thaw $1"
}
cut_off() {
	note "the network is cut"
	outlived "$1" "$2" "network $1 stall" "network $1 resume"
}

# switch_off AGENT: by a restart. Then all that has waited is let go.
switch_off() {
	local route

	note "ha is switched off"
	check "the first copy is still under way" shows "$1" '.copy | .keys > 0 and (.seeded | not)'
	proc_stop "$1" || fail "exit code $? after SIGTERM"
	gap
	HA='' COPY_LIMIT='' ha_configure
	start_named "$1"
	await 30 no_journals
	await 30 shows "$1" ".held.hold == \"$HOLD\" and .paused.phase == \"PAUSED\""
	check "release" agent_cli "$1" ctl release held --hold "$HOLD"
	check "resume" agent_cli "$1" ctl resume paused
	for route in copy live held paused moved; do
		await 60 mirrored "$route"
	done
	await 30 shows "$1" '.copy.seeded and (del(.odd) | all(.conflicts + .foreign == 0))'
	for route in copy live odd held paused; do
		check "diff" agent_cli "$1" diff --owned "$route"
	done
	proc_stop "$1" || fail "exit code $? after SIGTERM"
	check "no journal is left" no_journals
}

# restored LEADER STANDBY: the source loses keys by mistake. An operator pauses
# the route and restores the target, whose journal knows nothing of the pause.
restored() {
	local before

	note "the target is restored while a route is paused"
	COPY_LIMIT='' ha_configure
	start_named "$1"
	await 30 leads "$1"
	await 30 shows "$1" '.live.phase == "FOLLOWING"'
	join "$2"
	before=$(dump new /live)
	backup new
	check "delete" ectl old del --prefix /live/k1
	await 30 mirrored live
	check "pause" agent_cli "$1" ctl pause live
	await 30 shows "$2" '.live.paused'
	proc_kill "$1"
	revive new restored
	await 60 seldom leads "$2"
	await 30 shows "$2" '.live.phase == "PAUSED"'
	equal "the restored keys" "$before" "$(dump new /live)"
}

# A second mirror, without `ha`, follows the whole target and skips the journals.
chained() {
	note "the target is the source of another mirror"
	agent_start next sync "$("${STORE_KIND[new]}_uri" new)" "$(etcd_uri old /next)" \
		--follow --state next.state
	await 30 grep '"reconciled"' next.log
	echo 'put /held/k30 chained' | change_at old
	await 30 has old /next/held '/k30 chained'
	proc_stop next || fail "exit code $? after SIGTERM"
	equal "copied journals" "" "$(ectl old get --keys-only --prefix /next/.kvmirror)"
	equal "lost history" 0 "$(grep -c 'history lost' next.log)"
}

# teammate AGENT PRIORITY NAME: starts an agent with the routes NAME1 to NAME6.
teammate() {
	local i

	mkdir "$1"
	printf 'state: %s\nha: {ttl: 5s, priority: %s}\nroutes:\n' "$T/$1/state" "$2" >"$1/run.yaml"
	for i in {1..6}; do
		echo "  - {name: $3$i, source: '$(etcd_uri old "/team/$i")'," \
			"target: '$("${STORE_KIND[new]}_uri" new "/team/$i")'}"
	done >>"$1/run.yaml"
	start_named "$1"
}
# has_routes AGENT LEAST MOST
has_routes() {
	local n

	n=$(count_in_role leader "$1")
	((n >= $2 && n <= $3))
}

spread() {
	local agent

	note "routes are spread, and go to the highest priority"
	seq -f 'put /team/%g/k 1' 6 | change_at old
	teammate x 0 r
	teammate y 0 r
	await 60 seldom has_routes x 2 4
	await 60 seldom has_routes y 2 4
	teammate z 1 r
	await 60 seldom has_routes z 6 6
	teammate renamed 9 other
	seq -f 'put /team/%g/k 2' 6 | change_at old
	await 30 mirrored team
	await 30 shows renamed \
		'all(.ha.role == "standby" and (.health.reason // "" | test("another name")))'
	for agent in x y z; do
		proc_stop "$agent" || fail "exit code $? after SIGTERM"
	done
	await 60 seldom has_routes renamed 6 6
	proc_stop renamed || fail "exit code $? after SIGTERM"
}

# ha_faults KIND
ha_faults() {
	ha_servers "$1"
	switch_on
	all_stopped
	terminated b a
	killed a b
	frozen b a
	cut_off a b
	switch_off b
	restored b a
	chained
	spread
}
