#!/usr/bin/env bash
# test_rest.sh: after an everyday event, a route is right and comes to rest,
# whatever its source and its policies. One agent runs a small route for each
# source and row of the table. Each tree has a past:
#
#   deleted   was deleted at the source       big      is too large for the target
#   lock      has got a lease or session      grown    has become too large
#   edited    was changed at the target       foreign  exists only at the target
#
# During each event, the source deletes gone-EVENT, big-EVENT and edited-EVENT.
# The target has its own server, because its writes would keep a source busy.
#
# By default, a sample of the routes runs. KVTEST_LONG=1 runs all, and for servers
# also each combination of conflict, delete, drift and leases.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$FIXTURES/../lib/shell/trees.bash"
cd "$T" || exit 1

SERVERS='etcd zk zk_general consul'
INDEXED="$SERVERS sqlite"
SOURCES="$INDEXED dir file"
EVENTS=(kill server_restart compaction pause reconcile)

# SOURCES | SETTINGS | OPTIONS OF THE SOURCE.
TABLE="
$SOURCES        | conflict: source-wins, delete: owned, drift: repair, rollback: follow
$SOURCES        | leases: drop, escape: none, prefix_value: skip, limit: reconcile
$SOURCES always | conflict: target-wins
$SOURCES        | conflict: stop
$SOURCES always | delete: never
$SOURCES        | delete: all
$INDEXED always | drift: keep, rollback: hold
$SOURCES        | rollback: hold
$SERVERS        | leases: keep, lease_ttl: 10m
$SERVERS        | leases: skip
$SERVERS always | leases: skip, delete: never
$SOURCES        | max_delete: 6, conflict: target-wins
$SOURCES        | max_delete: 100%
$SOURCES        | keep_replaced: off
$SOURCES        | escape: percent
$INDEXED        | prefix_value: copy
$SOURCES        | prefix_value: auto
$SOURCES        | include: ['/[a-l]*']
$SOURCES        | exclude: [/private]
$SOURCES        | limit: all, max_writes: 1000, max_bytes: 10M
$SOURCES        | verify: 24h
$SOURCES        | meta_prefix: /.meta
zk zk_general   | delete: never | &data=leaves
zk zk_general   | delete: owned | &data=nonempty
zk zk_general   | delete: owned | &ephemerals=skip
dir             | delete: owned | &hidden=copy&trim=yes
$SOURCES        | rollback: strict"

# What needs no row. `counters` is at the end of this test, and `prefer` and `cut`
# do not apply to a route that runs one way, nor `allow_empty` to one that has keys.
NO_POLICY='name source target counters prefer cut allow_empty'
# These options select a tree, or say how to reach, parse or write it.
NO_POLICY+=' prefix raw_prefix at dc namespace partition base_path reader'
NO_POLICY+=' ca cert key server_name insecure_skip_verify user password token digest sasl'
NO_POLICY+=' sasl_server timeout_ms session_timeout_ms busy_timeout poll quiet wait'
NO_POLICY+=' format expand lists strip ignored max_txn_ops txn_max_bytes jute_maxbuffer max_session_bytes'
NO_POLICY+=' log mode history attributes acls inherit_acls'

# ---- the table is complete ---------------------------------------------------

# refusal_of SETTING: what `check` says of a value that no choice has.
refusal_of() {
	printf 'routes:\n  - %s: "?"\n' "$1" >bad.yaml
	"$KVMIRROR_RELEASE" check -c bad.yaml 2>&1
}

require_rows() {
	local names name value values=0

	names=$(refusal_of no_setting | sed -n 's/.*a route takes: //p' | tr -d ,)
	names+=" $("$KVMIRROR_RELEASE" backends | awk '/^    [a-z]/ { print $1 }')"
	[[ $names = *drift*ephemerals* ]] || fail "no list of settings and options"
	for name in $names; do
		[[ " $NO_POLICY " != *" $name "* ]] || continue
		[[ $TABLE = *[\ \&]"$name"[:=]* ]] || fail "no row has $name"
		for value in $(refusal_of "$name" | sed -n 's/.*one of:* //p' | tr -d ,); do
			[[ $TABLE = *" $name: $value"* ]] || fail "no row has $name: $value"
			values=$((values + 1))
		done
	done
	[ "$values" -gt 10 ] || fail "no lists of values"
}

# ---- routes ------------------------------------------------------------------

declare -A ROW=() # route -> its settings and options. A route is named KIND-NUMBER.

add_combinations() {
	local settings

	for settings in 'conflict: '{source-wins,target-wins,stop}', delete: '{owned,never,all}; do
		TABLE+=$(printf "\n$SERVERS | $settings, %s" \
			'drift: '{repair,keep}', leases: '{drop,'keep, lease_ttl: 10m',skip})
	done
}

# is_sampled KIND SOURCES TURN: every fourth route, and all servers of a row with "always".
is_sampled() {
	[[ -n ${KVTEST_LONG:-} || $(($3 % 4)) = 0 ]] || [[ $2 = *always* && $SERVERS = *$1* ]]
}

configure_rows() {
	local kinds settings options kind name row=0 turn target

	target=$(etcd_uri target)
	printf 'state: state.db\nroutes:\n' >run.yaml
	while IFS='|' read -r kinds settings options; do
		row=$((row + 1))
		turn=$row
		for kind in ${kinds%always*}; do
			turn=$((turn + 1))
			is_sampled "$kind" "$kinds" "$turn" || continue
			name=$kind-$row
			ROW[$name]="$settings $options"
			printf '  - {name: %s, source: "%s", target: "%s",%s}\n' "$name" \
				"$(trees_uri "$kind" "$name")${options# }" "$target/$name" "$settings"
		done
	done <<<"$TABLE" >>run.yaml
}

row_has() { [[ ${ROW[$1]} = *"$2"* ]]; }
yields_edits() { row_has "$1" target-wins || row_has "$1" 'drift: keep'; }
skips_locks() { row_has "$1" 'leases: skip' || row_has "$1" ephemerals=skip; }
# Otherwise the route would rightly wait for a person.
tolerates_edits() { yields_edits "$1" || ! row_has "$1" 'conflict: stop'; }
reads_kind() { [[ $2 = "$1"-* ]]; }

# keys_where "CONDITION" NAME...: those keys of the routes that meet the condition.
keys_where() {
	local name

	for name in "${!ROW[@]}"; do
		! $1 "$name" || printf "/$name/%s\n" "${@:2}"
	done
}

# as_writes VALUE: turns keys into puts, or into deletes if the value is "-".
as_writes() { sed "s/.*/put & $1/; s/^put \(.*\) -$/del \1/"; }

# write_each_source VALUE NAME...
write_each_source() {
	local kind

	for kind in $SOURCES; do
		keys_where "reads_kind $kind" "${@:2}" | as_writes "$1" | trees_write "$kind" ||
			fail "cannot write ${*:2} to $kind"
	done
}

# write_target CONDITION VALUE NAME...
write_target() {
	keys_where "$1" "${@:3}" | as_writes "$2" | in_transactions transact_etcd target ||
		fail "cannot write ${*:3} to the target"
}

# on_each_route WORD...: the command must succeed for each route.
on_each_route() {
	printf '%s\n' "${!ROW[@]}" >routes
	check "$*" xargs -a routes -n 1 -P 8 "$KVMIRROR_RELEASE" "$@" -c run.yaml --timeout 2m
}

# ---- what must hold ----------------------------------------------------------

PAST=()                 # the events whose keys have been deleted
COMING=("${EVENTS[@]}") # the others
BEAT=old

# expected_of ROUTE: its keys at the target, and the sizes of its lists.
expected_of() {
	local old=(grown "${COMING[@]/#/gone-}") mine=() edited=(edited "${COMING[@]/#/edited-}")
	local yielded=0 foreign=0

	if yields_edits "$1"; then
		mine+=("${edited[@]}")
		yielded=${#edited[@]}
	else
		old+=("${edited[@]}")
	fi
	if row_has "$1" 'delete: never'; then
		old+=(deleted lock "${PAST[@]/#/gone-}")
		yields_edits "$1" || old+=("${PAST[@]/#/edited-}")
	elif ! skips_locks "$1"; then
		old+=(lock)
	fi
	if ! row_has "$1" 'delete: all'; then
		mine+=(foreign)
		foreign=1
	fi
	row_has "$1" include: || row_has "$1" exclude: || old+=(private)
	printf "/$1/%s\n" "beat $BEAT" "${old[@]/%/ old}" "${mine[@]/%/ mine}"
	echo "$1 FOLLOWING quarantine=$((2 + ${#COMING[@]})) yielded=$yielded foreign=$foreign held=0"
}

# of_each_route FILTER
of_each_route() { "$KVMIRROR_RELEASE" status -c run.yaml --json | jq -rc ".routes[] | $1"; }

matches_expected() {
	{
		ectl target get --prefix / | paste -d ' ' - -
		of_each_route '"\(.name) \(.phase) quarantine=\(.quarantine) yielded=\(.yielded)" +
			" foreign=\(.foreign) held=\(.held_keys)"'
	} | sort | diff expected - >differences.log
}

count_comparisons() { of_each_route '"\(.name) \(.counters.reconciles)"'; }

# has_compared CONDITION: n is how often a route has compared since the last rest.
has_compared() {
	count_comparisons | paste comparisons - |
		awk "{ n = \$4 - \$2 } !($1) { print \$1, n; wrong = 1 } END { exit wrong }"
}

expect_rest() {
	local filter='[.name, .phase, .counters, .replaced]'

	on_each_route wait
	of_each_route "$filter" >work
	# shellcheck disable=SC2034 # has_passed reads it
	UNTIL=$((SECONDS + 1))
	await 10 has_passed
	check "the routes rest" diff work <(of_each_route "$filter")
	check "one comparison at most" has_compared 'n <= 1'
	count_comparisons >comparisons
}

expect_right_and_resting() {
	local name

	for name in "${!ROW[@]}"; do
		expected_of "$name"
	done | sort >expected
	await 30 matches_expected
	expect_rest
	matches_expected || fail "the target or the lists did not stay right"
}

# ---- events ------------------------------------------------------------------

delete_keys_of_event() {
	local event=${COMING[0]}

	PAST+=("$event")
	COMING=("${COMING[@]:1}")
	BEAT=$event
	write_target yields_edits - "edited-$event"
	write_each_source - {gone,big,edited}-"$event"
	write_each_source "$BEAT" beat
}

reconcile_each_route() {
	count_comparisons >comparisons
	on_each_route ctl reconcile
	await 60 has_compared 'n > 0'
}

event_kill() {
	proc_kill agent
	delete_keys_of_event
	start_here
}

event_server_restart() {
	trees_restart_servers
	delete_keys_of_event
}

# A route from etcd cannot rule out a restore afterwards.
event_compaction() {
	stop_agent
	delete_keys_of_event
	check "compact" ectl etcd compact "$(server_revision etcd)"
	start_here
}

event_pause() {
	on_each_route ctl pause
	delete_keys_of_event
	on_each_route ctl resume
}

event_reconcile() {
	delete_keys_of_event
	on_each_route wait
	reconcile_each_route
}

# ---- the test ----------------------------------------------------------------

require_rows
trees_start
etcd_start target --max-request-bytes=8000
printf -v TOO_LARGE '%09000d' 0
[ -z "${KVTEST_LONG:-}" ] || add_combinations
configure_rows

note "${#ROW[@]} routes get a past"
write_each_source old beat deleted lock grown private edited "${EVENTS[@]/#/gone-}" "${EVENTS[@]/#/edited-}"
write_each_source "$TOO_LARGE" big "${EVENTS[@]/#/big-}"
start_here
on_each_route wait
write_each_source - deleted
write_each_source "$TOO_LARGE" grown
for kind in $SERVERS; do
	mapfile -t locks < <(keys_where "reads_kind $kind" lock)
	trees_lock "$kind" "${locks[@]}" || fail "no locks at $kind"
done
on_each_route wait
write_target true mine foreign
write_target tolerates_edits mine edited "${EVENTS[@]/#/edited-}"
reconcile_each_route
expect_right_and_resting

for event in "${EVENTS[@]}"; do
	note "$event"
	"event_$event"
	expect_right_and_resting
done

note "a restart while nothing changes"
stop_agent
start_here
expect_right_and_resting
stop_agent

note "to ZooKeeper: a refused delete, and counters"
ROW=([refused]='' [counters]='')
cat >run.yaml <<-END
	state: to-zk.db
	routes:
	  - {name: refused, source: "$(consul_uri consul /refused)", target: "$(zk_uri zk /copy)"}
	  - {name: counters, source: "$(zk_uri zk /queue)", target: "$(zk_uri zk /queue2)", counters: keep}
END
printf 'put /refused/closed/%s 1\n' a b | trees_write consul || fail "put"
check "a queue" zk_do zk <<<$'put /queue/a 1\nnext /queue'
start_here
on_each_route wait
check "forbid deletes" zk_do zk admin:secret <<<'leave /copy/closed rwc'
trees_write consul <<<'del /refused/closed/a' || fail "delete"
await 30 run_field_is quarantine 1
reconcile_each_route
expect_rest
stop_agent
start_here
expect_rest
equal "the refused delete stays listed" 1 "$(run_field quarantine)"
stop_agent
echo PASS
