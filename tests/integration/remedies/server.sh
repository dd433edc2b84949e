#!/usr/bin/env bash
# server.sh etcd|alike|zk|consul: one server for servers.py, which ends with the
# standard input. Each line there names a function below, and is answered with
# "done URI FOLDER". All servers of the kind "alike" are etcds with one cluster ID.
. "$(dirname "$0")/../../fixtures/lib.sh"
KIND=${1/alike/etcd}
. "$FIXTURES/../pairs/busy_source.bash"

server_boot() { "${KIND}_restart" s1; }
server_die() { proc_kill s1; }
server_freeze() { proc_freeze s1; }
server_thaw() { proc_thaw s1; }
server_save() { save_snapshot; }

server_rebuild() {
	proc_kill s1
	rm -r data-s1
	server_boot
}

# Rebuilds an etcd with another cluster ID.
server_renew() {
	ETCD_TOKEN[s1]+=-new
	server_rebuild
}

# server_restore FOLDER: of the server that has saved the snapshot.
server_restore() {
	[ "$1" = "$T" ] || cp -a "$1/snapshot" .
	restore_snapshot s1
}

# Restores an etcd with another cluster ID.
server_restore_renewed() {
	ETCD_TOKEN[s1]+=-new
	restore_snapshot s1
}

case $1 in
etcd) etcd_cluster_plan s1 s1 ;;
alike)
	etcd_cluster_plan s1 s1 "--initial-advertise-peer-urls=$ALIKE_PEER"
	ETCD_CLUSTER[s1]=s1=$ALIKE_PEER
	ETCD_TOKEN[s1]=alike
	;;
zk) zk_plan s1 s1 ;;
consul) consul_plan s1 ;;
esac

while read -r verb folder; do
	"server_$verb" "$folder" </dev/null
	echo "done $("${KIND}_uri" s1) $T"
done
