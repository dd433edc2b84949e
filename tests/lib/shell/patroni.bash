# patroni.bash: a Patroni cluster with the PostgreSQL nodes pg1 and pg2, whose keys are
# below /app in an etcd. Source it after lib.sh, in a network namespace: the ports are
# fixed. The parameter work_mem stands for the cluster's settings.

PATRONI=$KVTEST_CACHE/patroni/usr # see get-program.sh
POSTGRES=$(echo "$PATRONI"/lib/postgresql/*/bin)
LEADER=pg1 REPLICA=pg2
ROWS=0

need_patroni() {
	export PYTHONPATH=$PATRONI/lib/python3/dist-packages
	{ "$PATRONI/bin/patroni" --version && "$POSTGRES/postgres" --version; } >/dev/null 2>&1 ||
		skip "no Patroni with PostgreSQL (tests/run.sh downloads them)"
}

# patroni_configure STORE NODE
patroni_configure() {
	local api=127.0.0.1:800${2#pg} sql=127.0.0.1:543${2#pg}

	cat >"$T/$2.yml" <<-END
		namespace: /app
		scope: db
		name: $2
		etcd3: {hosts: "$(etcd_endpoints "$1")"}
		restapi: {listen: "$api", connect_address: "$api"}
		watchdog: {mode: "off"}
		bootstrap:
		  initdb: [no-sync, no-locale, {wal-segsize: "1"}]
		  dcs:
		    ttl: 20
		    loop_wait: 1
		    retry_timeout: 5
		    postgresql: {parameters: {work_mem: 1MB}}
		postgresql:
		  listen: $sql
		  connect_address: $sql
		  bin_dir: $POSTGRES
		  data_dir: $T/data-$2
		  pgpass: $T/$2.pgpass
		  authentication:
		    superuser: {username: postgres}
		    replication: {username: replicator}
		  basebackup: [no-sync, {checkpoint: fast}]
		  parameters:
		    fsync: "off"
		    jit: "off"
		    shared_buffers: 8MB
		    dynamic_shared_memory_type: mmap
		    unix_socket_directories: ""
		    wal_retrieve_retry_interval: 500
	END
}

# patroni_start STORE: the replica starts once LEADER has got the lock.
patroni_start() {
	local node

	for node in $LEADER $REPLICA; do
		patroni_configure "$1" "$node"
		# PostgreSQL refuses to run as root. Unlike a real nobody, this one
		# can reach a private folder.
		proc_start "$node" unshare --map-user=65534 "$PATRONI/bin/patroni" "$T/$node.yml"
		await 60 patroni_find_leader
	done
}

# Stops the replica first, so that it is not promoted.
patroni_stop() {
	local node

	for node in $REPLICA $LEADER; do
		proc_stop "$node" || fail "$node ended with $?"
	done
}

patronictl() { "$PATRONI/bin/patronictl" -c "$T/pg1.yml" "$@"; }

# patroni_set WORK_MEM: in the store that the nodes last used.
patroni_set() { check "edit-config" patronictl edit-config --force --quiet --pg "work_mem=$1"; }

# postgres_sql NODE STATEMENT
postgres_sql() { "$POSTGRES/psql" -XAtq -h 127.0.0.1 -p "543${1#pg}" -U postgres -c "$2"; }
postgres_answers() { [ "$(postgres_sql "$1" "$2")" = "$3" ]; }

# Sets LEADER and REPLICA if exactly one node is primary and holds the lock.
patroni_find_leader() {
	local node leaders=

	for node in pg1 pg2; do
		! curl -sf --noproxy '*' "http://127.0.0.1:800${node#pg}/primary" || leaders+=$node
	done
	case $leaders in
	pg1) LEADER=pg1 REPLICA=pg2 ;;
	pg2) LEADER=pg2 REPLICA=pg1 ;;
	*) return 1 ;;
	esac
}

patroni_is_running() { curl -sf --noproxy '*' "http://127.0.0.1:800${1#pg}/health"; }

patroni_write_row() {
	patroni_find_leader && postgres_sql "$LEADER" "
		CREATE TABLE IF NOT EXISTS written(n int PRIMARY KEY);
		INSERT INTO written VALUES($ROWS) ON CONFLICT DO NOTHING"
}

# patroni_works WORK_MEM: there is one leader, a new row reaches its replica, and both
# nodes have this setting.
patroni_works() {
	local node

	ROWS=$((ROWS + 1))
	await 60 patroni_write_row
	await 60 postgres_answers "$REPLICA" 'SELECT pg_is_in_recovery(), count(*) FROM written' "t|$ROWS"
	for node in pg1 pg2; do
		# Patroni ignores a new setting until it has noticed that PostgreSQL runs.
		await 30 patroni_is_running $node
		await 30 postgres_answers $node 'SHOW work_mem' "$1"
	done
	note "$LEADER leads with work_mem = $1, after $SECONDS s"
}
