# targets.bash: one etcd, which is the source, too, a ZooKeeper and a Consul as
# targets below /t, running and empty. Source it after lib.sh. It stands in $T.
. "$(dirname "${BASH_SOURCE[0]}")/stores.bash"
need_etcd
need_zk
need_consul

store_start e etcd
store_start z zk
consul_start c
cd "$T" || exit 1

KINDS="etcd zk consul"

# value KIND KEY: nothing where there is no such key.
value() {
	case $1 in
	etcd) ectl e get "/t$2" --print-value-only ;;
	zk) zk_do z <<<"get /t$2" ;;
	consul) consul_call c GET "/v1/kv/t$2?raw" ;;
	esac
}
