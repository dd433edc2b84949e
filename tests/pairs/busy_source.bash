# busy_source.bash: a source of any kind of server, with applications that keep
# writing. Source it after lib.sh, and set KIND to etcd, zk or consul. The source
# is named s, and its first node s1.
#
# Each workload has a tree below /app, with 40 settings and:
#
#   quiet   nothing else
#   one     one heartbeat, whose value never changes
#   fifty   50 heartbeats
#   queue   items that are added and consumed
WORKLOADS=(quiet one fifty queue)
QUEUE_STEP=5 # items added by each beat, and consumed two beats later

need curl jq sqlite3
need_etcd
"need_$KIND"
cd "$T" || exit 1

# ---- reading and writing, without kvmirror -----------------------------------

first_address() {
	case $KIND in
	consul) consul_host s1 ;;
	*) "${KIND}_endpoints" s1 ;;
	esac
}

# KIND_apply NODE: each line "put KEY VALUE" or "del KEY" is a write of its own.
# One curl sends them all, which is much cheaper than a process for each.
etcd_apply() {
	jq -rR --arg host "$(etcd_endpoints "$1")" 'split(" ") as [$op, $key, $value] |
		"next\nfail\nmax-time 30",
		"url http://\($host)/v3/kv/\({put: "put", del: "deleterange"}[$op])",
		"data \({key: $key, value: $value} | map_values(values | @base64))"' |
		send_requests
}
consul_apply() {
	awk -v host="$(consul_host "$1")" '{
		print "next\nfail\nmax-time 30\nurl http://" host "/v1/kv" $2
		print $1 == "put" ? "request PUT\ndata " $3 : "request DELETE"
	}' | send_requests
}
zk_apply() { zk_do "$1"; }
send_requests() { tail -n +2 | no_proxy='*' curl -sS --fail-early -K - >/dev/null; }

# write_source COMMAND...: applies the lines that the command prints.
write_source() { "$@" | "${KIND}_apply" s1 || fail "cannot write to the source"; }

# KIND_listing NODE: lines "KEY VALUE" of all keys below /app.
etcd_listing() { ectl "$1" get --prefix /app/ | paste -d ' ' - -; }
zk_listing() { zk_do "$1" <<<"dump /app" | sed 's|^|/app|'; }
consul_listing() {
	consul_call "$1" GET '/v1/kv/app/?recurse&consistent' |
		jq -r '.[] | "/\(.Key) \(.Value | @base64d)"'
}

# subtree FILE PATH: the part of a listing below /app/PATH, sorted.
subtree() { sed -n "s|^/app/$2/|/|p" "$1" | sort; }

# ---- the applications --------------------------------------------------------

# numbered NAME COUNT VALUE: puts of /app/NAME1 and so on.
numbered() { seq -f "put /app/$1%g $3" "$2"; }

# in_each_tree NAME COUNT VALUE
in_each_tree() {
	local workload

	for workload in "${WORKLOADS[@]}"; do
		numbered "$workload/$1" "$2" "$3"
	done
}

# Prints one round of all applications' writes. The file `beats` counts the
# rounds, because this runs in subshells.
one_beat() {
	local n

	echo >>beats
	n=$(wc -l <beats)
	numbered fifty/heartbeat 50 "beat$n"
	numbered "queue/item$n-" "$QUEUE_STEP" job
	seq -f "del /app/queue/item$((n - 2))-%g" "$QUEUE_STEP"
	echo "put /app/one/heartbeat alive"
}

# A beat that replaces the whole queue.
long_beat() { one_beat | grep /queue/ && one_beat; }

# Beats in the background. Writes may fail while a server is down.
start_applications() {
	touch applications.run
	while [ -e applications.run ] && kill -0 "$TEST_SHELL"; do
		one_beat | "${KIND}_apply" s1
		sleep 2
	done >>applications.log 2>&1 &
	PROC_PID[applications]=$!
}

stop_applications() {
	rm applications.run
	proc_wait applications 60
}

# ---- snapshots, with each server's own tools ---------------------------------

save_snapshot() {
	case $KIND in
	etcd) check "snapshot" ectl s1 snapshot save snapshot ;;
	consul) check "snapshot" consul_snapshot save s1 ;;
	zk) check "snapshot" cp -a data-s1/version-2 snapshot ;;
	esac
}

# consul_snapshot save|restore NODE
consul_snapshot() {
	"$KVTEST_CONSUL" snapshot "$1" -http-addr "$(consul_host "$2")" \
		-token "${CONSUL_TOKEN[$2]:-}" snapshot
}

# restore_snapshot NODE: into a single running server.
ETCD_RESTORE_OPTIONS=()
restore_snapshot() {
	case $KIND in
	etcd)
		proc_kill "$1"
		etcd_restore "$1" snapshot "${ETCD_RESTORE_OPTIONS[@]}"
		etcd_restart "$1"
		;;
	zk)
		proc_kill "$1"
		rm -r "data-$1/version-2"
		cp -a snapshot "data-$1/version-2"
		zk_restart "$1"
		;;
	consul) check "restore" consul_snapshot restore "$1" ;;
	esac
}
