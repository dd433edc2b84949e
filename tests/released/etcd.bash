# etcd.bash: what make_etcd.sh and test_released_etcd.sh share. Source it in
# place of lib.sh.
. "$(dirname "$0")/servers.bash"
need_etcd

etcd_cluster_plan old old
etcd_cluster_plan new new

# A pending mark has the hash of such a name, and a journal's key a part of it.
ODD='東京 1'

put_at_server() { check "put" ectl "$1" put "$2" "$3"; }
server_value() { ectl "$1" get "$2" --print-value-only; }
server_has() { [ "$(server_value "$1" "$2")" = "$3" ]; }
