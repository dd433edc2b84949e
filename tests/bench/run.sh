#!/bin/bash
# run.sh [KVMIRROR] [PART...]: how fast kvmirror is, beside a peer that does the
# same on the same servers in the same minute. One table of ratios; the exit
# code is 1 when one misses its target. Without a program's path it builds
# build-bench in the tree (BUILD_ROOT=DIR: elsewhere); the client that measures
# comes from there in any case (KVBENCH=FILE: another one).
#
#   seed     first copy, etcd to etcd, beside a bare client, which only writes
#            (first_copy.sh, like the other first copies)
#   mirror   the same with MIRROR_KEYS keys, beside etcdctl make-mirror
#   limit    first copy beside a client that reads and writes at the same time,
#            with kvmirror's requests, and compares and remembers nothing; for
#            the pairs in LIMIT_PAIRS
#   others   the target etcd's memory, and another client's latency, during a
#            first copy with values of OTHERS_SIZES (1 256) bytes (others.sh)
#   lag      one put at a time, from the source's answer to the event at the
#            target, beside make-mirror; both run, and are measured in turns
#   stream   puts as fast as they go: how far behind is the target, over time?
#   pace     single puts, so many a second (PACE_RATES): kvmirror's processor time
#            for one, and how late it is at the target
#   sqlite   first copy, file to file, beside bare guarded writes; memory
#   idle     processor time of an agent that has nothing to do
#   routes   1, 50 and 200 routes of one agent between two etcds: memory,
#            connections, processor time with nothing to do and with scrapes of
#            Prometheus; and the same puts spread over 200 as over one
#   many     2,500 and 10,000 routes between two etcds: does the processor time
#            of check, start, status, a scrape, reloads and the stop grow faster
#            than the number of routes? (many.sh)
#   failover `failover --all` of FAILOVER_ROUTES (50) routes beside the failover of
#            one, for FAILOVER_MODES (agent alone ha), and a source that is
#            FAILOVER_FATES (refusing silent) (failover.sh)
#   refill   `refill` beside a rejoin of REFILL_KEYS (100000 1000000) keys, and its
#            memory, for REFILL_SOURCES (empty other) (refill.sh)
#   pause    the outage in a cutover of PAUSE_KEYS (100000 500000) znodes (pause.sh)
#   group    a cutover of GROUP_ROUTES (64) routes between GROUP_PAIRS: the writers'
#            pause, bytes, and GROUP_SECONDS (120) of idle traffic before and
#            after it; GROUP_SETTINGS is added to the configuration (group.sh)
#   turns    peak memory while TURNS_ROUTES (64) routes of 8 MB verify, switch and
#            rejoin, and the writers' pause; between TURNS_PAIRS (etcd:etcd
#            zk:consul), with values of TURNS_SIZE (4000) bytes (turns.sh)
#   zkread   a ZooKeeper tree of ZK_KEYS znodes read both ways, beside a plain
#            client that keeps 256 requests in flight
#   zkmem    memory of a watch over that tree, both ways
#   zkseed   first copy, ZooKeeper to etcd, beside one client's bare guarded
#            transactions at that etcd
#   zkresume a start after 100 changes in that tree, until all are at the
#            target: time, requests
#   zklag    one put at a time, ZooKeeper to etcd
#   zktarget first copy, file to ZooKeeper, beside one client's bare multis
#   zklist   first copy, file to a list of three ZooKeeper servers, beside the
#            same through libzookeeper to one of them (zk_list.sh)
#   zkacls   ZooKeeper to ZooKeeper: what copying the ACLs of ZK_KEYS open znodes
#            costs in a first copy and in a second sync (zk_acls.sh)
#   zkacllag the same for one change, with the source 50 ms away
#   leases   LEASE_KEYS (100000) leased keys between two etcds with passwords: first
#            copy, memory, lag, and the cost of idling and renewing (leases.sh)
#   consultarget  first copy, file to Consul, beside one client's bare
#            transactions
#   consulseed    first copy, Consul to Consul, beside the naive scheme: the
#            whole prefix is read, and what is newer put, key by key
#   consulstream  CONSUL_RATE changes a second on that prefix: how many go, how
#            late, and what is fetched for one, beside the naive scheme
#   far      one end of a file's mirror 100 ms away, there and back, beside the
#            same end near: first copy, nothing to do, one change, also during
#            a comparison and behind BURST_KEYS others; for etcd, ZooKeeper and
#            Consul as source and as target. For a far target also a stream of
#            FAR_RATES (100 1000 4000) changes a second (far.sh)
#   grow     first copy, diff, a run with nothing to do, one without its state
#            file, and a restart, with GROW_KEYS keys: does the time grow
#            faster than the tree, does the memory grow? For the kinds of
#            source in GROW_KINDS (grow.sh)
#   memory   peak memory of a first copy with values of MEMORY_SIZES (1000 30000
#            1000000) bytes (grow.sh)
#   behind   peak memory of BEHIND_ROUTES (200) routes that are each 10 MB behind, for
#            BEHIND_KINDS, BEHIND_CAUSES and BEHIND_SIZES (behind.sh)
#   dir      a folder of DIR_FILES (10000 100000) files: time and memory as source
#            and as target, and the delay of a change (dir.sh)
#   file     an export of FILE_KEYS (100000 1000000) keys: time and memory (file.sh)
#   snapshot one prefix from an etcd snapshot of SNAPSHOT_MIB (1024), beside a copy
#            from a scratch server: time and memory (snapshot.sh)
#   thin     first copy through a thin line, beside what the values alone take
#   traffic  bytes of a second sync, and of TRAFFIC_SECONDS (200) idle (traffic.sh)
#   heartbeat bytes of a day on which an excluded Consul key changes every second
#   rounds   the time between rounds, and their cost, for ROUND_KEYS
#            (1000 100000 1000000) keys (rounds.sh)
#   roundcost  idle traffic and lag beside BASELINE, with 1 and 200 routes
#   deletes  following the delete of DELETED_KEYS (100000) keys of DELETED_SIZE (256)
#            bytes beside BASELINE, near and at 100 ms; and `undelete` (deletes.sh)
#   servers  processor time and memory of the servers in SERVERS_KINDS (etcd zk
#            consul), and another client's latency, with SERVERS_KEYS (100000) keys
#            and phases of SERVERS_SECONDS (10); prints the manual's table (servers.sh)
#   ha       two agents, for each kind of target in HA_KINDS: a first copy with
#            and without `ha`, a start without a state file, a hand-over, a
#            take-over, and what a standby costs (ha.sh)
#   hacost   the revisions and bytes that `ha` adds to an etcd (ha_cost.sh)
#   haidle   the requests of HA_IDLE_ROUTES (100) idle routes on two agents, and how
#            long one needs to take the routes of the other, which runs the
#            program HA_IDLE_PARTNER if that is set (ha_idle.sh)
#   team     TEAM_ROUTES (1000) routes with `ha` on one, two and four agents: the
#            busiest one's processor time and memory, how long routes take to
#            move, and an idle standby's requests (team.sh)
#   history  a first copy and a stream into a file with and without `history`,
#            and a read with `at` among 10 x HISTORY_KEYS versions (history.sh)
#   backup   a first copy of ZK_KEYS znodes into a file, with and without their
#            attributes (history.sh)
#   commands a recursive delete, `ctl verify`, a `sync` of unchanged files and
#            `tree --json`, beside the tools that do the same (commands.sh)
#   inspect  `inspect` of ZK_KEYS znodes beside a dry run (inspect.sh)
#   replaced REPLACED_KEYS (100000) keys from a file to an empty etcd, to their old
#            copies, and onto other values, with and without saving (replaced.sh)
#
# etcd writes to a disk and syncs. What runs beside it is disturbed as much as
# its peer, so ratios mean something where absolute numbers do not. Of several
# rounds the median counts. First copies are compared in at least seven rounds,
# each turn with a new target (contest.sh). BASELINE=FILE adds another build of
# kvmirror to these turns.
#
# The environment: ROUNDS (3), SEED_KEYS (100000), MIRROR_KEYS (5000),
# LAG_ROUNDS (7), LAG_PUTS (2000 a round), STREAM_SECONDS (10), PACE_RATES
# (1000 5000), SQLITE_KEYS (1000000), LIMIT_PAIRS (etcd zk consul sqlite), LIMIT_FILE_KEYS (500000),
# ROUTES_PUTS (10000), ZK_KEYS (100000), CONSUL_KEYS (20000), CONSUL_RATE (1000),
# CONSUL_SECONDS (20), BURST_KEYS (20000), FAR_KINDS (etcd zk consul), THIN_KEYS
# (2250, of 8000 bytes), THIN_RATE (625000 bytes a second);
# GROW_KINDS (etcd zk consul sqlite), GROW_KEYS (100000 1000000; for Consul a
# tenth); MANY_ROUTES (10000; the peer has a quarter); HA_KINDS (etcd zk
# consul), HA_KEYS (100000), HA_TTL (15 seconds); HISTORY_KEYS (100000);
# KVTEST_CONSUL (a consul; default: get-consul.sh fetches), KVTEST_ETCD (an etcd;
# default: Debian's).
# shellcheck disable=SC2034
ROOT=$(cd "$(dirname "$0")/../.." && pwd)
BUILD=${BUILD_ROOT:-$ROOT}/build-bench
ROUNDS=${ROUNDS:-3}
BASELINE=${BASELINE:-}
SEED_KEYS=${SEED_KEYS:-100000}
MIRROR_KEYS=${MIRROR_KEYS:-5000}
LAG_ROUNDS=${LAG_ROUNDS:-7}
LAG_PUTS=${LAG_PUTS:-2000}
STREAM_SECONDS=${STREAM_SECONDS:-10}
PACE_RATES=${PACE_RATES:-1000 5000}
SQLITE_KEYS=${SQLITE_KEYS:-1000000}
LIMIT_FILE_KEYS=${LIMIT_FILE_KEYS:-500000}
ROUTES_PUTS=${ROUTES_PUTS:-10000}
ZK_KEYS=${ZK_KEYS:-100000}
CONSUL_KEYS=${CONSUL_KEYS:-20000}
CONSUL_RATE=${CONSUL_RATE:-1000}
CONSUL_SECONDS=${CONSUL_SECONDS:-20}
BURST_KEYS=${BURST_KEYS:-20000}
FAR_KINDS=${FAR_KINDS:-etcd zk consul}
FAR_RATES=${FAR_RATES:-100 1000 4000}
LIMIT_PAIRS=${LIMIT_PAIRS:-etcd zk consul sqlite}
THIN_KEYS=${THIN_KEYS:-2250}
THIN_RATE=${THIN_RATE:-625000}
GROW_KINDS=${GROW_KINDS:-etcd zk consul sqlite}
GROW_KEYS=${GROW_KEYS:-100000 1000000}
MEMORY_SIZES=${MEMORY_SIZES:-1000 30000 1000000}
MANY_ROUTES=${MANY_ROUTES:-10000}
HA_KINDS=${HA_KINDS:-etcd zk consul}
HA_KEYS=${HA_KEYS:-100000}
HA_CHANGES=${HA_CHANGES:-6000}
HA_TTL=${HA_TTL:-15}
TEAM_ROUTES=${TEAM_ROUTES:-1000}
HISTORY_KEYS=${HISTORY_KEYS:-100000}
REPLACED_KEYS=${REPLACED_KEYS:-100000}
IDLE_SECONDS=20
SCRAPES=50
PROGRAM=
if [ -x "${1:-}" ] && [ ! -d "${1:-}" ]; then
	PROGRAM=$(realpath "$1")
	shift
fi
PARTS=${*:-seed mirror limit lag stream pace sqlite idle routes many failover refill pause group turns zkread zkmem zkseed zkresume zklag \
	zktarget zklist zkacls zkacllag leases consultarget consulseed consulstream far thin traffic heartbeat rounds servers grow memory behind ha hacost haidle team history backup inspect commands replaced dir file snapshot}

build_bench() {
	PATH=$("$ROOT/deploy/get-toolchain.sh") || exit
	cmake -S "$ROOT" -B "$BUILD" -G Ninja -DCMAKE_BUILD_TYPE=Release \
		-DKVMIRROR_TESTS=ON \
		-DCMAKE_C_COMPILER_LAUNCHER="$(command -v ccache)" &&
		ninja -C "$BUILD" kvmirror kvbench zkhand netline
}

if [ -z "$PROGRAM" ] || [ -z "${KVBENCH:-}" ]; then
	mkdir -p "$BUILD"
	build_bench >"$BUILD/bench.log" 2>&1 || {
		tail -n 40 "$BUILD/bench.log"
		exit 1
	}
fi
KVMIRROR=${PROGRAM:-$BUILD/kvmirror}
KVBENCH=${KVBENCH:-$BUILD/tests/bench/kvbench}
ZKHAND=${ZKHAND:-$(dirname "$KVBENCH")/../zkhand}
NETLINE=${NETLINE:-$(dirname "$KVBENCH")/../netline}

# shellcheck source=tests/fixtures/lib.sh
. "$ROOT/tests/fixtures/lib.sh"

# ---- numbers -----------------------------------------------------------------

# calc EXPRESSION: to three digits behind the point.
calc() { awk "BEGIN { printf \"%.3f\\n\", $1 }"; }
holds() { awk "BEGIN { exit !($1) }"; }

# field NAME TEXT: NAME's value in "a=1 b=2".
field() {
	local word

	for word in $2; do
		[ "${word%%=*}" != "$1" ] || printf '%s\n' "${word#*=}"
	done
}

# Of the numbers in a file.
median() { sort -g "$1" | awk '{ a[NR] = $1 } END { print a[int((NR + 1) / 2)] }'; }
range() { sort -g "$1" | awk 'NR == 1 { least = $1 } END { print least ".." $1 }'; }

# measure NAME FIELD COMMAND...: runs kvbench, notes the field's value in
# $T/NAME.n; the whole line is in $LINE.
measure() {
	local name=$1 what=$2

	shift 2
	LINE=$("$KVBENCH" "$@" 2>"$T/kvbench.log") ||
		fail "kvbench $*: $(tail -n 3 "$T/kvbench.log")"
	field "$what" "$LINE" >>"$T/$name.n"
	note "$name: $LINE"
}

# ---- the table ---------------------------------------------------------------

ROWS=()
MISSED=0

# row WHAT KVMIRROR PEER RATIO TARGET CONDITION: the condition is awk's; empty:
# nothing is demanded.
row() {
	local verdict=-

	if [ -n "$6" ]; then
		verdict=PASS
		holds "$6" || {
			verdict=FAIL
			MISSED=$((MISSED + 1))
		}
	fi
	ROWS+=("$(printf '%-52s %10s %10s %12s  %-9s %s' "$1" "$2" "$3" "$4" \
		"$5" "$verdict")")
	note "${ROWS[-1]}"
}

print_table() {
	local line

	printf '\n%-52s %10s %10s %12s  %-9s\n' what kvmirror peer ratio target
	printf '%s\n' "${ROWS[@]}"
	printf '(%s processors; load %s at the end; etcd %s)\n' "$(nproc)" \
		"$(cut -d' ' -f1 /proc/loadavg)" \
		"$(etcd_version)"
}

# ---- etcd to etcd ------------------------------------------------------------

need_disk() {
	case $(stat -f -c %T "$T") in
	tmpfs | ramfs) skip "$T is in memory: set TMPDIR to a disk" ;;
	esac
}

two_etcds() {
	need_disk
	etcd_start "$1-source" --fsync
	etcd_start "$1-target" --fsync
	SOURCE=$(etcd_uri "$1-source")
	TARGET=$(etcd_uri "$1-target")
}

stop_etcds() {
	etcd_stop "$1-source"
	etcd_stop "$1-target"
	rm -rf "$T/data-$1-source" "$T/data-$1-target"
}

# sync_once NAME SOURCE TARGET KEYS: a first copy, from start to end.
sync_once() {
	measure "$1" rate time --keys "$4" -- "$KVMIRROR" sync --quiet \
		"$2" "$3" --state "$T/state-$1-${3##*/}"
}

# Both mirrors, each of its own directory: /k and /m.
start_mirrors() {
	agent_start "$1-agent" sync "$SOURCE/k" "$TARGET/k" --follow \
		--state "$T/state-$1"
	proc_start "$1-mirror" etcdctl \
		--endpoints "$(etcd_endpoints "$1-source")" make-mirror \
		--prefix=/m "$(etcd_endpoints "$1-target")"
	for dir in k m; do
		await 30 follows "$1" "/$dir"
	done
}

# follows NAME DIR: what is put at the source is soon at the target.
follows() {
	local i

	ectl "$1-source" put "$2/0/follows" yes || return 1
	for i in 1 2 3 4 5; do
		ectl "$1-target" get "$2/0/follows" | grep -q yes && return
		sleep 0.1
	done
	return 1
}

stop_mirrors() {
	proc_stop "$1-agent" || fail "kvmirror ended with $?"
	proc_kill "$1-mirror"
	stop_etcds "$1"
}

part_lag() {
	local round p who what='lag of one put, us'

	CONTEST=lag
	two_etcds lag
	start_mirrors lag
	for ((round = 0; round < LAG_ROUNDS; round++)); do
		measure lag n lag "$SOURCE" "$TARGET" /k /m --keys "$LAG_PUTS"
		for p in p50 p99 max; do
			for who in a b; do
				field "${who}_$p" "$LINE" >>"$T/lag-${who}_$p.n"
			done
		done
	done
	contest_row "$what, p50 (peer: make-mirror)" a_p50 b_p50 '<= 1.15'
	# Of two equal mirrors one is above the other in every second run: the
	# same margin.
	contest_row "$what, p99 (peer: make-mirror)" a_p99 b_p99 '<= 1.15'
	contest_row "$what, max (peer: make-mirror)" a_max b_max
	stop_mirrors lag
}

# stream_row WHAT LINE_KVMIRROR LINE_PEER FIELD
stream_row() {
	row "$1" "$(field "$4" "$2")" "$(field "$4" "$3")" '' '' ''
}

part_stream() {
	local ours theirs

	two_etcds stream
	start_mirrors stream
	measure stream-k late_ms stream "$SOURCE/k" "$TARGET/k" /s \
		--window 64 --seconds "$STREAM_SECONDS"
	ours=$LINE
	measure stream-m late_ms stream "$SOURCE/m" "$TARGET/m" /s \
		--window 64 --seconds "$STREAM_SECONDS"
	theirs=$LINE
	row "stream: puts/s at the source" "$(field rate "$ours")" \
		"$(field rate "$theirs")" '' '' ''
	stream_row "  behind at most, revisions" "$ours" "$theirs" max_count
	stream_row "  behind at the end, revisions" "$ours" "$theirs" last_count
	stream_row "  behind at most, ms" "$ours" "$theirs" max_ms
	stream_row "  behind at the end, ms" "$ours" "$theirs" last_ms
	stream_row "  all there after the last put, ms" "$ours" "$theirs" drain_ms
	# Bounded: in the last quarter not (much) more than in the second.
	row "  last quarter's max, ms (peer: second's)" \
		"$(field late_ms "$ours")" "$(field early_ms "$ours")" '' \
		'bounded' "$(field late_ms "$ours") <= \
		2 * $(field early_ms "$ours") + 250"
	row "  make-mirror's last quarter, second quarter" \
		"$(field late_ms "$theirs")" "$(field early_ms "$theirs")" \
		"$(calc "$(field late_ms "$theirs") / \
		($(field early_ms "$theirs") + 1)")" '' ''
	stop_mirrors stream
}

# ---- nothing to do -----------------------------------------------------------

# Clock ticks of a process, user and system.
ticks() {
	sed 's/.*) //' "/proc/$(proc_pid "$1")/stat" |
		awk '{ print $12 + $13 }'
}

part_idle() {
	local before after name

	two_etcds idle
	measure fill rate fill "sqlite:$T/idle-from" --keys 10000
	measure fill rate fill "$SOURCE/k" --keys 10000
	agent_start idle-etcd sync "$SOURCE/k" "$TARGET/k" --follow \
		--state "$T/state-idle-etcd"
	agent_start idle-sqlite sync "sqlite:$T/idle-from" \
		"sqlite:$T/idle-to" --follow --state "$T/state-idle-sqlite"
	for name in idle-etcd idle-sqlite; do
		await 60 grep -q '"reconciled"' "$T/$name.log"
	done
	sleep 3 # what is written a little later is no idling
	for name in idle-etcd idle-sqlite; do
		ticks "$name" >"$T/$name.ticks"
	done
	sleep "$IDLE_SECONDS"
	for name in idle-etcd idle-sqlite; do
		after=$(ticks "$name")
		before=$(cat "$T/$name.ticks")
		row "$name: clock ticks in $IDLE_SECONDS s" \
			$((after - before)) '' '' '<= 1' \
			"$after - $before <= 1"
		proc_stop "$name" || fail "kvmirror ended with $?"
	done
	stop_etcds idle
}

# ---- changes at a steady pace ------------------------------------------------

part_pace() {
	local rate before cpu most

	two_etcds pace
	agent_start pace sync "$SOURCE/k" "$TARGET/k" --follow \
		--state "$T/state-pace"
	await 60 grep -q '"reconciled"' "$T/pace.log"
	for rate in $PACE_RATES; do
		before=$(ticks pace)
		measure "pace$rate" rate stream "$SOURCE/k" "$TARGET/k" \
			"/p$rate" --window 64 --rate "$rate" \
			--seconds "$STREAM_SECONDS"
		cpu=$(calc "($(ticks pace) - $before) * 10000 / \
			$(field puts "$LINE")")
		# At higher rates, changes share writes and transactions.
		most=$((rate <= 1000 ? 260 : 60))
		row "$rate puts/s: processor time for one, us" "$cpu" '' '' \
			"<= $most" "$cpu <= $most"
		row "  lag, us, p50" "$(field p50 "$LINE")" '' '' '' ''
		row "  lag, us, p99" "$(field p99 "$LINE")" '' '' '' ''
	done
	proc_stop pace || fail "kvmirror ended with $?"
	stop_etcds pace
}

# ---- many routes -------------------------------------------------------------

# routes_start N: an agent of N routes, all of which follow.
routes_start() {
	local i

	{
		printf 'state: %s\nroutes:\n' "$T/state-routes-$1"
		for ((i = 1; i <= $1; i++)); do
			printf '  - name: r%d\n    source: "%s"\n    target: "%s"\n' \
				"$i" "$SOURCE/$1/$i" "$TARGET/$1/$i"
		done
	} >"$T/routes-$1.yaml"
	agent_start routes run -c "$T/routes-$1.yaml" --log-level info
	await 120 routes_follow "$1"
}
routes_follow() { [ "$(grep -c reconciled "$T/routes.log")" -ge "$1" ]; }

routes_memory() {
	sed -n 's/^VmRSS:[^0-9]*\([0-9]*\) kB/\1/p' \
		"/proc/$(proc_pid routes)/status"
}
# Established connections of the agent, to any server.
routes_connections() {
	find "/proc/$(proc_pid routes)/fd" -printf '%l\n' 2>/dev/null |
		grep -cxFf <(awk '$4 == "01" { print "socket:[" $10 "]" }' \
			/proc/net/tcp)
}

# routes_puts N: ROUTES_PUTS of them, each below the next of N prefixes, a
# hundred in a transaction.
routes_puts() {
	local i j

	for ((i = 0; i < ROUTES_PUTS; i += 100)); do
		{
			echo
			for ((j = i; j < i + 100; j++)); do
				printf 'put /%d/%d/k%d v\n' "$1" $((j % $1 + 1)) "$j"
			done
			printf '\n\n'
		} | ectl routes-source txn >/dev/null || fail "puts"
	done
}
routes_there() {
	[ "$(ectl routes-target get "/$1/" --prefix --keys-only |
		grep -c '^/')" = "$ROUTES_PUTS" ]
}

routes_scrape() {
	curl -sf --unix-socket "$(cat "$T/state-routes-200-admin")" \
		http://localhost/metrics || fail "no metrics"
}
# By the processor's time, not by the loop's: on a busy machine the loop waits,
# too. The loop is a part of it.
routes_cpu() {
	routes_scrape | sed -n 's/^process_cpu_seconds_total //p'
}

# What Prometheus costs an agent of 200 routes that has nothing else to do.
routes_scrapes() {
	local i cpu before

	cpu=$(routes_cpu)
	for ((i = 1; i < SCRAPES; i++)); do
		routes_scrape >/dev/null
	done
	cpu=$(calc "($(routes_cpu) - $cpu) * 1000 / $SCRAPES")
	row "200 routes: a scrape, ms of the processor" "$cpu" '' '' '< 20' \
		"$cpu < 20"
	before=$(ticks routes)
	routes_scrape >/dev/null
	sleep 15
	routes_scrape >/dev/null
	sleep 15
	before=$(($(ticks routes) - before))
	row "  a scrape every 15 s: ticks in 30 s" "$before" '' '' '< 60' \
		"$before < 60"
}

part_routes() {
	local n before idle=() rss=() work=()

	two_etcds routes
	for n in 1 50 200; do
		: >"$T/routes.log"
		routes_start "$n"
		sleep 3
		before=$(ticks routes)
		sleep "$IDLE_SECONDS"
		idle+=($(($(ticks routes) - before)))
		rss+=("$(routes_memory)")
		note "$n routes: $(routes_connections) connections"
		[ "$n" != 200 ] || row "200 routes: connections" \
			"$(routes_connections)" '' '' '<= 5' \
			"$(routes_connections) <= 5"
		[ "$n" != 200 ] || routes_scrapes
		before=$(ticks routes)
		routes_puts "$n"
		await 120 routes_there "$n"
		work+=($(($(ticks routes) - before)))
		proc_stop routes || fail "kvmirror ended with $?"
	done
	row "a route of 200: KiB of memory (peer: of 50)" \
		$(((rss[2] - rss[0]) / 199)) $(((rss[1] - rss[0]) / 49)) '' \
		'<= 512' "(${rss[2]} - ${rss[0]}) / 199 <= 512"
	row "200 routes: idle ticks in $IDLE_SECONDS s (peer: 1)" "${idle[2]}" \
		"${idle[0]}" '' '<= 20' "${idle[2]} <= 20"
	row "$ROUTES_PUTS puts over 200 routes: ticks (peer: 1)" "${work[2]}" \
		"${work[0]}" "$(calc "${work[2]} / (${work[0]} + 1)")" \
		'<=0.2ms/put' "${work[2]} * 50 <= $ROUTES_PUTS"
	row "  over 50 routes" "${work[1]}" "${work[0]}" \
		"$(calc "${work[1]} / (${work[0]} + 1)")" '' ''
	stop_etcds routes
}

# ---- ZooKeeper ---------------------------------------------------------------

# The tree under /k: directories of 1000, values of 256 bytes. Made once: the
# parts that follow share the server.
zk_tree() {
	local i

	[ -z "${ZK_PORT[zk]:-}" ] || return 0
	need_zk
	ZK_JAVA=-Xmx1500m zk_start zk
	for ((i = 0; i < ZK_KEYS / 1000; i++)); do
		printf 'fill /k/d%03d 1000 256\n' "$i"
	done | zk_do zk || fail "no tree"
}

# zk_ratio WHAT OURS PEER TARGET CONDITION
zk_ratio() {
	local ratio

	ratio=$(calc "$2 / $3")
	row "$1" "$2" "$3" "$ratio" "$4" "${5//RATIO/$ratio}"
}

part_zkread() {
	local round way

	CONTEST=zkread
	zk_tree
	for ((round = 0; round < CONTEST_ROUNDS; round++)); do
		for way in general fast; do
			measure "zkread-$way" rate read \
				"$(zk_uri zk "/k?reader=$way")"
		done
		measure zkread-plain rate zkread "$(zk_endpoints zk)" /k \
			--window 256
	done
	for way in general fast; do
		contest_row "read ZooKeeper, $way way, znodes/s (peer: plain)" "$way" plain
	done
}

part_zkmem() {
	local way

	zk_tree
	for way in general fast; do
		measure "zkmem-$way" kib hold "$(zk_uri zk "/k?reader=$way")"
		row "watch of $ZK_KEYS znodes, $way way, KiB" \
			"$(median "$T/zkmem-$way.n")" '' '' '' ''
	done
}

# From tree to etcd; sets SOURCE and TARGET.
zk_to_etcd() {
	zk_tree
	etcd_start "$1-target" --fsync
	SOURCE=$(zk_uri zk /k)
	TARGET=$(etcd_uri "$1-target")
}

zk_received() { zk_srvr "${1:-zk}" | sed -n 's/^Received: //p'; }

# zk_changes N: 60 set, 20 deleted, 20 made, others for each N.
zk_changes() {
	local i

	for ((i = 0; i < 100; i++)); do
		case $((i % 5)) in
		0) echo "del /k/d$(printf %03d "$i")/k7$1" ;;
		1) echo "put /k/d$(printf %03d "$i")/new$1 made" ;;
		*) echo "put /k/d$(printf %03d "$i")/k8 changed$1" ;;
		esac
	done | zk_do zk
}

part_zkresume() {
	local round before way n=0

	zk_to_etcd zkresume
	for way in general fast; do
		SOURCE=$(zk_uri zk "/k?reader=$way")
		check "first copy" "$KVMIRROR" sync --quiet "$SOURCE" \
			"$TARGET/$way" --state "$T/state-resume-$way"
		for ((round = 0; round < ROUNDS; round++)); do
			zk_changes "$((n++))"
			before=$(zk_received)
			measure "zkresume-$way" seconds arrive "$TARGET/$way" \
				--keys 100 -- "$KVMIRROR" sync --follow \
				"$SOURCE" "$TARGET/$way" \
				--state "$T/state-resume-$way"
			echo $(($(zk_received) - before)) \
				>>"$T/zkrequests-$way.n"
		done
		row "start after 100 changes, $way way, s" \
			"$(median "$T/zkresume-$way.n")" '' '' '' ''
		row "  requests to ZooKeeper" \
			"$(median "$T/zkrequests-$way.n")" '' '' '' ''
	done
	etcd_stop zkresume-target
	rm -rf "$T/data-zkresume-target"
}

zk_follows() {
	"$KVMIRROR" status --state "$T/state-zklag" | grep -q 'in sync'
}

part_zklag() {
	local p

	zk_to_etcd zklag
	agent_start zklag-agent sync "$SOURCE" "$TARGET/k" --follow \
		--state "$T/state-zklag"
	await 120 zk_follows
	measure zklag n lag "$(zk_uri zk)" "$TARGET" /k /k --keys "$LAG_PUTS"
	for p in p50 p99; do
		row "lag of one put, ZooKeeper to etcd, us, $p" \
			"$(field "a_$p" "$LINE")" '' '' '' ''
	done
	proc_stop zklag-agent || fail "kvmirror ended with $?"
	etcd_stop zklag-target
	rm -rf "$T/data-zklag-target"
}

# ---- targets other than etcd -------------------------------------------------

# A file with so many keys, 1000 in a directory.
sqlite_tree() {
	SOURCE=sqlite:$T/$1-from
	measure "$1-fill" rate fill "$SOURCE" --keys "$2" --fan 1000 --ops 1000
}

# The program, or what get-consul.sh leaves beside the bench's build.
get_consul() {
	[ -z "${KVTEST_CONSUL:-}" ] || return 0
	KVTEST_CONSUL=$BUILD/consul-bin/consul
	"$ROOT/tests/fixtures/get-consul.sh" "$BUILD/consul-bin" || skip "no consul"
}

# ---- Consul to Consul --------------------------------------------------------

# Two servers, keys at one of them under k/. Made once.
two_consuls() {
	[ -z "${CONSUL_PORT[c1]:-}" ] || return 0
	get_consul
	need_consul
	consul_start c1
	consul_start c2
	measure consul-fill rate fill "$(consul_uri c1 /k)" \
		--keys "$CONSUL_KEYS" --window 4
}

# churn NAME PREFIX COMMAND...: sets LINE.
churn() {
	measure "$1" rate churn "$(consul_uri c1 /k)" "$(consul_uri c2 "$2")" \
		"${CONSUL_PORT[c1]}" --keys "$CONSUL_KEYS" --ops 10 \
		--rate "$CONSUL_RATE" --seconds "$CONSUL_SECONDS" -- "${@:3}"
}

part_consulstream() {
	local ours theirs

	two_consuls
	churn consulstream /stream "$KVMIRROR" sync consul://127.0.0.1:@port/k \
		"$(consul_uri c2 /stream)" --follow --state "$T/state-cstream"
	ours=$LINE
	check "equal" "$KVMIRROR" diff "$(consul_uri c1 /k)" \
		"$(consul_uri c2 /stream)"
	churn consulchurn /churn "$KVBENCH" naive 127.0.0.1:@port k \
		"$(consul_host c2)" churn
	theirs=$LINE
	row "Consul to Consul, changes/s made (peer: naive)" \
		"$(field rate "$ours")" "$(field rate "$theirs")" '' '' ''
	row "  applied/s, the rest after the end included" \
		"$(field applied "$ours")" "$(field applied "$theirs")" \
		"$(calc "$(field applied "$ours") / $(field applied "$theirs")")" \
		'' ''
	zk_ratio "  lag of a change, us, p50" "$(field p50 "$ours")" \
		"$(field p50 "$theirs")" '<= 0.25' 'RATIO <= 0.25'
	zk_ratio "  lag of a change, us, p99" "$(field p99 "$ours")" \
		"$(field p99 "$theirs")" '<= 0.50' 'RATIO <= 0.5'
	zk_ratio "  bytes fetched a change" "$(field down "$ours")" \
		"$(field down "$theirs")" '<= 0.2' 'RATIO <= 0.2'
	row "  bytes sent for it" "$(field up "$ours")" "$(field up "$theirs")" \
		'' '' ''
}

# ------------------------------------------------------------------------------

# shellcheck source=tests/bench/contest.sh
. "$ROOT/tests/bench/contest.sh"
# shellcheck source=tests/bench/first_copy.sh
. "$ROOT/tests/bench/first_copy.sh"
# shellcheck source=tests/bench/far.sh
. "$ROOT/tests/bench/far.sh"
# shellcheck source=tests/bench/grow.sh
. "$ROOT/tests/bench/grow.sh"
# shellcheck source=tests/bench/behind.sh
. "$ROOT/tests/bench/behind.sh"
# shellcheck source=tests/bench/many.sh
. "$ROOT/tests/bench/many.sh"
# shellcheck source=tests/bench/failover.sh
. "$ROOT/tests/bench/failover.sh"
# shellcheck source=tests/bench/refill.sh
. "$ROOT/tests/bench/refill.sh"
# shellcheck source=tests/bench/group.sh
. "$ROOT/tests/bench/group.sh"
# shellcheck source=tests/bench/turns.sh
. "$ROOT/tests/bench/turns.sh"
# shellcheck source=tests/bench/traffic.sh
. "$ROOT/tests/bench/traffic.sh"
# shellcheck source=tests/bench/rounds.sh
. "$ROOT/tests/bench/rounds.sh"
# shellcheck source=tests/bench/deletes.sh
. "$ROOT/tests/bench/deletes.sh"
# shellcheck source=tests/bench/servers.sh
. "$ROOT/tests/bench/servers.sh"
# shellcheck source=tests/bench/others.sh
. "$ROOT/tests/bench/others.sh"
# shellcheck source=tests/bench/pause.sh
. "$ROOT/tests/bench/pause.sh"
# shellcheck source=tests/bench/ha.sh
. "$ROOT/tests/bench/ha.sh"
# shellcheck source=tests/bench/ha_cost.sh
. "$ROOT/tests/bench/ha_cost.sh"
# shellcheck source=tests/bench/ha_idle.sh
. "$ROOT/tests/bench/ha_idle.sh"
# shellcheck source=tests/bench/team.sh
. "$ROOT/tests/bench/team.sh"
# shellcheck source=tests/bench/dir.sh
. "$ROOT/tests/bench/dir.sh"
# shellcheck source=tests/bench/file.sh
. "$ROOT/tests/bench/file.sh"
# shellcheck source=tests/bench/snapshot.sh
. "$ROOT/tests/bench/snapshot.sh"
# shellcheck source=tests/bench/history.sh
. "$ROOT/tests/bench/history.sh"
# shellcheck source=tests/bench/commands.sh
. "$ROOT/tests/bench/commands.sh"
# shellcheck source=tests/bench/inspect.sh
. "$ROOT/tests/bench/inspect.sh"
# shellcheck source=tests/bench/replaced.sh
. "$ROOT/tests/bench/replaced.sh"
# shellcheck source=tests/bench/zk_list.sh
. "$ROOT/tests/bench/zk_list.sh"
# shellcheck source=tests/bench/zk_acls.sh
. "$ROOT/tests/bench/zk_acls.sh"
# shellcheck source=tests/bench/leases.sh
. "$ROOT/tests/bench/leases.sh"

type -P etcd >/dev/null || "$FIXTURES/get-program.sh" etcd
need_etcd
need awk realpath
for part in $PARTS; do
	declare -F "part_$part" >/dev/null || fail "there is no part '$part'"
done
for part in $PARTS; do
	"part_$part"
done
print_table
[ "$MISSED" = 0 ] || {
	printf '%s target(s) missed\n' "$MISSED"
	exit 1
}
