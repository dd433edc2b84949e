# shellcheck shell=bash
# far.sh: parts of run.sh: one end behind a line (tools/netline.c), beside the
# same without it.
#
#   kvmirror --> line: 50 ms each way, or thin --> etcd, ZooKeeper, Consul
#       `--> file

# far_server KIND: starts one; sets SCHEME, PORT and KEYS.
far_server() {
	SCHEME=$1
	KEYS=$SEED_KEYS
	case $1 in
	etcd)
		etcd_start "$2" --fsync
		read -r PORT _ <<<"${ETCD_PORTS[$2]}"
		;;
	zk)
		need_zk
		ZK_JAVA=-Xmx1500m zk_start "$2"
		PORT=${ZK_PORT[$2]}
		;;
	consul)
		get_consul
		need_consul
		consul_start "$2"
		PORT=${CONSUL_PORT[$2]}
		KEYS=$CONSUL_KEYS
		;;
	esac
}

# far_ends SIDE WHERE PATH: sets FROM and TO; the server's end is at PATH, the
# file's has all or nothing. WHERE: near, or a line.
far_ends() {
	local port=$PORT

	[ "$2" = near ] || port=${LINE_PORT[$2]}
	if [ "$1" = source ]; then
		FROM=$SCHEME://127.0.0.1:$port$3
		TO=sqlite:$T/to-$SCHEME-$2
	else
		FROM=sqlite:$T/from-$SCHEME
		TO=$SCHEME://127.0.0.1:$port$3
	fi
}

# seconds NAME STATE: copies from $FROM to $TO.
seconds() {
	measure "$1" seconds time -- "$KVMIRROR" sync --quiet "$FROM" "$TO" \
		--state "$T/state-$2" --timeout 120
}

# far_row WHAT NAME: of one run each; a trip there and back is 0.1 s.
far_row() {
	local far near

	far=$(median "$T/$2-far.n")
	near=$(median "$T/$2-near.n")
	row "$1, s (peer: near)" "$far" "$near" "$(calc "$far / $near")" \
		'<= near + 2' "$far - $near <= 2"
}

# One change at a time, through the line and not, in turns, each when the one
# before has been answered. It is at the target one trip later, or three where
# its value has to be fetched, and 20 ms.
far_lag() {
	local side=$1 where most=70 far near file=sqlite:$T/lag-$SCHEME-$1
	local server=$SCHEME://127.0.0.1:$PORT/lag-$1 ends

	ends=("$file" "$server")
	if [ "$side" = source ]; then
		ends=("$server" "$file")
		[ "$SCHEME" = etcd ] || most=170
	fi
	for where in far near; do
		"$KVMIRROR" store put "${ends[0]}" "/$where/first" 1 ||
			fail "no first key"
		far_ends "$side" "$where" "/lag-$side/$where"
		if [ "$side" = source ]; then
			TO=$file?prefix=/$where
		else
			FROM=$file?prefix=/$where
		fi
		agent_start "lag-$where" sync "$FROM" "$TO" --follow \
			--state "$T/state-lag-$SCHEME-$side-$where"
		await 120 grep -q '"reconciled"' "$T/lag-$where.log"
	done
	measure "lag-$SCHEME-$side" n lag "${ends[@]}" /far /near --keys 20 \
		--rate 8
	far=$(calc "$(field a_p50 "$LINE") / 1000")
	near=$(calc "$(field b_p50 "$LINE") / 1000")
	row "  one change, ms, p50 (peer: near)" "$far" "$near" \
		"$(calc "$far / $near")" "<= $most" "$far <= $most"
	for where in far near; do
		proc_stop "lag-$where" || fail "kvmirror ended with $?"
		rm -f "$T/lag-$where.log"
	done
}

# far_compare_slowly STATE: the route begins a comparison that takes minutes.
far_compare_slowly() {
	"$KVMIRROR" ctl limit --max-bytes 20k --state "$1" >/dev/null &&
		"$KVMIRROR" ctl reconcile --state "$1" >/dev/null || fail "ctl"
}

# Single changes while the far route compares KEYS keys, which all stand before
# those that change; beside the same changes without a comparison.
far_meanwhile() {
	local side=$1 file=sqlite:$T/lag-meanwhile-$SCHEME-$1 ends far quiet
	local server=$SCHEME://127.0.0.1:$PORT/meanwhile-$1 where round
	local state=$T/state-meanwhile-$SCHEME-$1

	ends=("$file?prefix=" "$server")
	[ "$side" = target ] || ends=("$server" "$file?prefix=")
	measure far-fill rate fill "${ends[0]}/far/a" --keys "$KEYS" --fan 1000
	"$KVMIRROR" store put "${ends[0]}/near" /first 1 || fail "no first key"
	for where in far near; do
		far_ends "$side" "$where" "/meanwhile-$side/$where"
		if [ "$side" = source ]; then
			TO=$file?prefix=/$where
		else
			FROM=$file?prefix=/$where
		fi
		agent_start "lag-$where" sync "$FROM" "$TO" --follow \
			--state "$state-$where"
		await 120 grep -q '"reconciled"' "$T/lag-$where.log"
	done
	# The first round creates the keys, the others give them other values.
	for round in 1 2 3; do
		[ "$round" != 3 ] || far_compare_slowly "$state-far"
		measure "meanwhile-$SCHEME-$side" n lag "${ends[@]%\?prefix=}" \
			/far /near --keys 20 --rate 4
		quiet=${far:-} far=$(calc "$(field a_p50 "$LINE") / 1000")
	done
	[ "$(grep -c '"reconciled"' "$T/lag-far.log")" = 1 ] ||
		fail "the comparison has ended too early"
	row "  a key changes in a comparison, ms (peer: none)" "$far" "$quiet" \
		"$(calc "$far / $quiet")" '<= peer + 20' "$far - $quiet <= 20"
	for where in far near; do
		proc_stop "lag-$where" || fail "kvmirror ended with $?"
		rm -f "$T/lag-$where.log"
	done
}

# Single changes that follow each other more quickly than the target answers.
# Consul takes one transaction of 64 keys in each round trip, so it has no goal
# for higher rates.
far_stream() {
	local from rate lag server=$SCHEME://127.0.0.1:$PORT

	etcd_start far-feed
	for rate in $FAR_RATES; do
		from=$(etcd_uri far-feed "/stream$rate")
		far_ends target far "/stream$rate"
		agent_start stream sync "$from" "$TO" --follow \
			--state "$T/state-stream-$SCHEME-$rate"
		await 120 grep -q '"reconciled"' "$T/stream.log"
		measure "stream-$SCHEME-$rate" rate stream "$from" \
			"$server/stream$rate" /k --window 64 --rate "$rate" --seconds 4
		lag=$(calc "$(field p50 "$LINE") / 1000")
		row "  $rate changes/s: one of them, ms, p50" "$lag" '' '' '' ''
		lag=$(field drain_ms "$LINE")
		if [ "$SCHEME" = consul ] && [ "$rate" -gt 500 ]; then
			row "    behind after 4 s, ms" "$lag" '' '' '' ''
		else
			row "    behind after 4 s, ms" "$lag" '' '' '<= 500' "$lag <= 500"
		fi
		proc_stop stream || fail "kvmirror ended with $?"
		rm -f "$T/stream.log"
	done
	etcd_stop far-feed
	rm -rf "$T/data-far-feed"
}

# far_arrival URI KEY: prints how many seconds it takes until the key exists.
far_arrival() {
	local begin=$EPOCHREALTIME end=$((SECONDS + 120))

	until "$KVMIRROR" store exists "$1" "$2" >/dev/null; do
		[ "$SECONDS" -lt "$end" ] || fail "$2 has not arrived"
		sleep 0.005
	done
	calc "$EPOCHREALTIME - $begin"
}

# A single change right behind many others: when is it at the target? Three
# times on one connection, as its windows are small at first.
far_burst() {
	local side=$1 where round ends file far near name=burst-$SCHEME-$1

	for where in near far; do
		file=sqlite:$T/lag-$name?prefix=/$where
		ends=("$file" "$SCHEME://127.0.0.1:$PORT/$name/$where")
		far_ends "$side" "$where" "/$name/$where"
		if [ "$side" = source ]; then
			ends=("${ends[1]}" "$file")
			TO=$file
		else
			FROM=$file
		fi
		"$KVMIRROR" store put "${ends[0]}" /first 1 || fail "no first key"
		agent_start burst sync "$FROM" "$TO" --follow \
			--state "$T/state-$name-$where"
		await 120 grep -q '"reconciled"' "$T/burst.log"
		for round in 1 2 3; do
			measure burst-fill rate fill "${ends[0]}/$round" \
				--keys "$BURST_KEYS" --fan 1000 --ops 60
			"$KVMIRROR" store put "${ends[0]}" "/last$round" 1 ||
				fail "no last key"
			far_arrival "${ends[1]}" "/last$round" >"$T/$name-$where-$round"
		done
		proc_stop burst || fail "kvmirror ended with $?"
		rm -f "$T/burst.log"
	done
	for round in 1 3; do
		far=$(<"$T/$name-far-$round")
		near=$(<"$T/$name-near-$round")
		if [ "$SCHEME-$side" = consul-target ]; then
			far=$(calc "$BURST_KEYS / $far")
			row "  $BURST_KEYS changes at once, round $round, changes/s" \
				"$far" '' '' '>= 550' "$far >= 550"
			continue
		fi
		row "  one change behind $BURST_KEYS, round $round, s (peer: near)" \
			"$far" "$near" "$(calc "$far / $near")" '<= near + 2' \
			"$far - $near <= 2"
	done
}

# A backup of ZooKeeper reads the tree again for its directories. A restore asks
# for the ACLs that new znodes inherit, which adds a round trip to each write.
far_backup() {
	FROM=zk://127.0.0.1:${LINE_PORT[far]}/k TO=sqlite:$T/to-backup
	seconds far-backup backup
	row "zk, 100 ms away: a backup, s" "$(median "$T/far-backup.n")" '' '' '' ''
	FROM=$TO TO=zk://127.0.0.1:${LINE_PORT[far]}/restored
	seconds far-restore restore
	row "  its restore, s" "$(median "$T/far-restore.n")" '' '' '' ''
}

far_kind() {
	local side where name

	far_server "$1" "far-$1"
	line_start far "$PORT" 50
	measure far-fill rate fill "$SCHEME://127.0.0.1:$PORT/k" \
		--keys "$KEYS" --fan 1000 --window 4
	measure far-fill rate fill "sqlite:$T/from-$1" --keys "$KEYS" \
		--fan 1000 --ops 1000
	for side in source target; do
		name=$1-$side
		for where in near far; do
			far_ends "$side" "$where" \
				"$([ "$side" = source ] && echo /k || echo "/$where")"
			# Measure a plain copy, not a backup or a restore.
			case $name in
			zk-source) TO+='?attributes=drop' ;;
			zk-target) TO+='?acls=open' ;;
			esac
			seconds "$name-copy-$where" "$name-$where"
			seconds "$name-again-$where" "$name-$where"
		done
		far_row "$1 as $side, 100 ms away: copy" "$name-copy"
		far_row "  nothing to do" "$name-again"
		far_lag "$side"
		far_meanwhile "$side"
		far_burst "$side"
	done
	far_stream
	[ "$1" != zk ] || far_backup
	proc_kill far
	proc_stop "far-$1"
	rm -rf "$T/data-far-$1" "$T"/from-* "$T"/to-* "$T"/lag-* "$T"/far.*
}

part_far() {
	local kind

	for kind in $FAR_KINDS; do
		far_kind "$kind"
	done
}

# ---- a thin line -------------------------------------------------------------

part_thin() {
	local kind alone took side

	for kind in $FAR_KINDS; do
		far_server "$kind" "thin-$kind"
		line_start thin "$PORT" 0 "$THIN_RATE"
		measure thin-fill rate fill "sqlite:$T/from-$kind" \
			--keys "$THIN_KEYS" --size 8000 --ops 100
		for side in target source; do
			alone=$(calc "$THIN_KEYS * 8000 / $THIN_RATE")
			# Consul takes values in base64: 4 bytes for 3.
			[ "$kind-$side" != consul-target ] ||
				alone=$(calc "$alone * 4 / 3")
			far_ends "$side" thin /k
			seconds "thin-$kind-$side" "thin-$kind-$side"
			took=$(median "$T/thin-$kind-$side.n")
			row "$kind as $side, thin line, s (peer: the line)" \
				"$took" "$alone" "$(calc "$took / $alone")" \
				'<= 1.15' "$took / $alone <= 1.15"
		done
		proc_kill thin
		proc_stop "thin-$kind"
		rm -rf "$T/data-thin-$kind" "$T"/from-* "$T"/to-* "$T"/thin.*
	done
}
