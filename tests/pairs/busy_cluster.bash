# busy_cluster.bash: the source of busy_source.bash as a cluster of three servers,
# and what its administrators and clients do to it.
NODES=(s1 s2 s3)

# Also sets ACL_OPTIONS, with which a URI notices set_access.
start_cluster() {
	case $KIND in
	etcd)
		etcd_cluster_start s 3 --fsync
		ACL_OPTIONS=
		;;
	zk)
		zk_ensemble_start s 3
		ZK_LOGIN[s1]=admin:example
		ACL_OPTIONS='?acls=copy'
		;;
	consul)
		start_consul_cluster
		create_consul_token >token
		ACL_OPTIONS="?token=file:$T/token"
		;;
	esac
}

start_consul_cluster() {
	local node join=

	for node in "${NODES[@]}"; do
		CONSUL_TOKEN[$node]=root
		CONSUL_SERVERS=3 consul_plan "$node" "$join" \
			'acl { enabled = true default_policy = "allow" tokens { master = "root" } }'
		join="retry_join = [\"127.0.0.1:${PORTS[2]}\"] retry_interval = \"1s\""
		consul_launch "$node"
	done
	await_cluster
}

create_consul_token() {
	await 60 create_consul_policy
	consul_call s1 PUT /v1/acl/token '{"Policies": [{"Name": "odd"}]}' | jq -r .SecretID
}
create_consul_policy() { consul_call s1 PUT /v1/acl/policy '{"Name": "odd"}' | jq -er .ID >policy; }

cluster_address() {
	case $KIND in
	consul) echo "$(consul_host s1),$(consul_host s2),$(consul_host s3)" ;;
	*) "${KIND}_endpoints" s ;;
	esac
}

await_cluster() {
	local node

	for node in "${NODES[@]}"; do
		case $KIND in
		etcd) etcd_healthy "$node" ;;
		*) "${KIND}_ready" "$node" ;;
		esac
	done
}

source_takes_writes() { "${KIND}_apply" s1 <<<"put /probe x"; }

node_leads() {
	case $KIND in
	etcd) etcd_leads "$1" ;;
	zk) zk_leads "$1" ;;
	consul) consul_call "$1" GET /v1/agent/self | jq -e '.Stats.consul.leader == "true"' ;;
	esac
}

# Sets LEADER.
find_leading_node() {
	for LEADER in "${NODES[@]}"; do
		proc_alive "$LEADER" && node_leads "$LEADER" && return
	done
	return 1
}

elect_new_leader() {
	local former

	await 60 find_leading_node
	former=$LEADER
	proc_kill "$former"
	await 60 find_leading_node
	"${KIND}_launch" "$former"
	await_cluster
}

restart_cluster() {
	local node

	for node in "${NODES[@]}"; do
		proc_kill "$node"
	done
	for node in "${NODES[@]}"; do
		"${KIND}_launch" "$node"
	done
	await_cluster
}

# Only etcd has a history to discard.
compact_source() {
	[ "$KIND" != etcd ] || check "compact" ectl s1 compact "$(server_revision s1)"
}

# put_leased_key KEY: it lives until the test ends.
put_leased_key() {
	local id

	case $KIND in
	etcd)
		id=$(ectl s1 lease grant 3000 | cut -d ' ' -f 2)
		check "a leased key" ectl s1 put --lease "$id" "$1" holder
		;;
	zk)
		mkfifo session.in
		exec {id}<>session.in
		proc_start session sh -c 'exec "$0" "$1" <session.in' "$ZKHAND" "$(cluster_address)"
		echo "ephemeral $1 holder" >&"$id"
		;;
	consul)
		id=$(consul_call s1 PUT /v1/session/create '{"Behavior": "delete", "Checks": []}' | jq -r .ID)
		check "a leased key" consul_call s1 PUT "/v1/kv$1?acquire=$id" holder
		;;
	esac
	await 30 key_is "$KIND://$(first_address)" "$1" holder
}

# set_access deny|read|write: kvmirror's rights to /app/odd/key1 to key10.
set_access() {
	local -A zk_command=([deny]='closeoff KEY' [read]='leave KEY ra' [write]='openup KEY')
	local rules="key_prefix \"app/odd/key\" { policy = \"$1\" }"

	case $KIND in
	zk) write_source seq -f "${zk_command[$1]/KEY//app/odd/key%g}" 10 ;;
	consul)
		check "policy" "$KVTEST_CONSUL" acl policy update -http-addr "$(first_address)" \
			-token root -id "$(cat policy)" -rules "$rules"
		;;
	esac
}
