#!/usr/bin/env bash
# test_snapshots_page.sh: types deploy/docs/reference/snapshots.md on etcd, Consul and
# ZooKeeper. Between its blocks, the test makes the backups and the mistakes.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/typed.bash"
. "$(dirname "$0")/../../lib/shell/past.bash"
need_etcd
need_consul
need_zk
need script jq
cd "$T" || exit 1

PAGE=deploy/docs/reference/snapshots.md
PLAIN='s/127\.0\.0\.1:[0-9]+/SERVER/g'

etcd_start e
consul_start c
zk_start z
HERE=$(client_port e)
free_ports 4
SCRATCH_PORTS=("${PORTS[@]}")

# The page is typed from a copy, which has this test's ports.
sed -e "s/18500/${SCRATCH_PORTS[0]}/g; s/18300/${SCRATCH_PORTS[1]}/; s/18301/${SCRATCH_PORTS[2]}/" \
	-e "s/12181/${SCRATCH_PORTS[3]}/; s/:8500/:${CONSUL_PORT[c]}/" \
	"$ROOT/$PAGE" >page.md
if [[ $("$KVTEST_CONSUL" version) =~ v1\.([0-9]+) ]] && ((BASH_REMATCH[1] < 14)); then
	sed -i 's/ grpc_tls=-1//' page.md
fi
ROOT=$T

# Scratch servers run in the background, and the next command waits for them.
consul() {
	if [ "$1" = agent ]; then
		CONSUL_PORT[scratch]=${SCRATCH_PORTS[0]}
		proc_start scratch "$KVTEST_CONSUL" "$@" -node scratch
		consul_ready scratch
	else
		CONSUL_HTTP_ADDR=$(consul_host c) "$KVTEST_CONSUL" "$@"
	fi
}
zkServer.sh() {
	ZK_JARS[scratch]=${ZK_JARS[z]}
	zk_launch scratch # with scratch.cfg
}

note "a running etcd"
put_many e /shop/item 20
shop_items() { ectl e get --prefix /shop/item/; }
ITEMS=$(shop_items) || fail "the items cannot be read"
check "put" ectl e put /shop/db old-host
check "save" ectl e snapshot save snapshot.db
check "the mistake" ectl e del --prefix /shop/item/
check "put" ectl e put /shop/db new-host
check "save" ectl e snapshot save now.db
play page.md "etcd's history" 1 console
play page.md "Undoing an overwrite" 1 console
shows_as_server "the snapshot has the history" 'file:now.db?prefix=/shop&at=r3' e /shop 3

note "its files"
play page.md "An etcd snapshot" 1 console
equal "the items" "$ITEMS" "$(shop_items)"
etcd_stop e
cp -r data-e default.etcd
etcd_restart e
play page.md "etcd's data directory" 1 console

note "no quorum"
etcd_cluster_start n 2
THERE=$(client_port n1)
check "put" ectl n1 put /orders/1 paid
proc_kill n2
has_no_leader() { ! etcd_is_healthy n1; }
await 30 has_no_leader
play page.md "A cluster without a quorum" 1 console
check "the order" etcd_has /orders/1 paid
check "put" consul kv put orders/2 open
play page.md "A cluster without a quorum" 2 console
check "the order" etcd_has /orders/2 open

note "Consul"
check "put" consul kv put shop/db old-host
check "save" consul snapshot save backup.snap
check "the mistake" consul kv delete shop/db
expect_error "the snapshot itself" 1 "Consul snapshot" sync file:backup.snap sqlite:x.db
err_has "a pointer" reference/snapshots.md
gunzip <backup.snap >backup.tar
expect_error "unpacked" 1 "this is a Consul snapshot" sync file:backup.tar sqlite:x.db
expect_error "the data directory" 2 reference/snapshots.md inspect file:data-c
mkdir -p newer/raft/wal
expect_error "that of a newer Consul" 2 reference/snapshots.md inspect file:newer
if [ ! -d data-c/raft/wal ]; then
	cp data-c/raft/raft.db .
	expect_error "its database" 1 reference/snapshots.md sync file:raft.db sqlite:x.db
fi
play page.md "Consul and ZooKeeper" 1 console
play page.md "Consul and ZooKeeper" 2 console
equal "the key" old-host "$(consul kv get shop/db)"
proc_kill scratch

note "ZooKeeper"
put_key "$(zk_uri z /shop)" /db 1st-host
mkdir backup older
cp -r data-z/version-2 older/
put_key "$(zk_uri z /shop)" /db old-host
cp -r data-z/version-2 backup/
check "the mistake" "$KVMIRROR" store delete "$(zk_uri z /shop)" /db
for file in backup/version-2/{snapshot,log}.*; do
	expect_error "$file" 1 "only ZooKeeper can read" sync "file:$file" sqlite:x.db
	err_has "a pointer" reference/snapshots.md
done
play page.md "Consul and ZooKeeper" 3 console
play page.md "Consul and ZooKeeper" 4 console
equal "the key" old-host "$(zk_do z <<<'get /shop/db')"

note "a second restore, from an older backup"
proc_kill scratch
rm -r backup
mv older backup
check "the mistake" "$KVMIRROR" store delete "$(zk_uri z /shop)" /db
play page.md "Consul and ZooKeeper" 3 console
play page.md "Consul and ZooKeeper" 4 console
equal "the key" 1st-host "$(zk_do z <<<'get /shop/db')"
