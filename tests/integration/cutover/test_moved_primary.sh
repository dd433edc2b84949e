#!/usr/bin/env bash
# test_moved_primary.sh: after a migration, etcd is restored from a snapshot on
# another server. ZooKeeper keeps what the snapshot lacks, and refills etcd.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
need_zk
. "$(dirname "$0")/../../lib/shell/stores.bash"
cd "$T" || exit 1

store_start old zk
store_start first etcd
store_start second etcd

# write_migration_to SERVER ESCAPE
write_migration_to() {
	cat >run.yaml <<-END
		state: run.db
		routes:
		  - name: app
		    source: $(store_uri old /app)
		    target: $(store_uri "$1" /app)
		    rollback: hold
		    escape: $2
	END
}

store_fill old /app 1 5 v
store_put old /app/a%3Ab v
write_migration_to first none
start_here
check "first copy" kv_here wait app
check "cutover" kv_here cutover app --quiet 0.1

check "snapshot" ectl first snapshot save snapshot.db
store_put first /app/k1 newer
store_put first /app/new only
store_del first /app/k2
check "copy back" kv_here wait app-back
latest=$(store_dump first /app)

note "the reverse route waits"
etcd_stop first
etcd_stop second
etcd_restore second snapshot.db --initial-cluster-token another
etcd_restart second
write_migration_to second none
check "reload" kv_here ctl reload
said "app-back: the source is a new store; the ledger is kept"
await 30 release_phase_is app-back HELD
run_expecting "wait" 1 wait app-back -c run.yaml --timeout 1s
equal "the old store" "$latest" "$(store_dump old /app)"

note "a refill brings the lost changes back"
check "refill" kv_here refill app-back
check "wait" kv_here wait app-back
equal "the primary" "$latest" "$(store_dump second /app)"
await 30 conf_shows run '.old_store | .unchecked == null and .changed == 0'

note "another escape needs the rejoin that the reload names"
store_put second /app/url//x value
write_migration_to second percent
check "reload" kv_here ctl reload
preview=$(sed -n 's/.*Preview that with kvmirror //p' check.out)
refuse "a rejoin that would leave a znode behind" 1 kv_here failover app --rejoin
said "1 znode with % in the name"
store_del old /app/a%3Ab
check "preview" eval "\"\$KVMIRROR\" $preview"
check "rejoin" kv_here failover app --rejoin
await 30 store_has old /app/url/%/x value
check "finish" kv_here cutover app --finish
stop_agent

echo PASS
