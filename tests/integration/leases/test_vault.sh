#!/usr/bin/env bash
# test_vault.sh: with a route of three lines, a real Vault becomes active on a copy of its
# store, and has its secrets. It is killed while it holds its lock, except before a cutover.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_consul
need curl jq
bin=$("$FIXTURES/get-vault.sh" --path 2>&1) || skip "$bin"
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state HOME=$T
free_ports 2
API=127.0.0.1:${PORTS[0]} CLUSTER=127.0.0.1:${PORTS[1]}
TOKEN=none

vault_call() { curl -sf --noproxy '*' -H "X-Vault-Token: $TOKEN" -X "$1" "http://$API/v1/$2" ${3:+-d "$3"}; }
vault_uri() { "${1%_*}_uri" "$1" "/$2"; }

# vault_start SERVER PATH
vault_start() {
	local storage

	case $1 in
	etcd*) storage="address = \"http://$(etcd_endpoints "$1")\" ha_enabled = \"true\"" ;;
	consul*) storage="address = \"$(consul_host "$1")\" disable_registration = \"true\"" ;;
	esac
	cat >vault.hcl <<-END
		storage "${1%_*}" { path = "$2/" $storage }
		listener "tcp" { address = "$API" cluster_address = "$CLUSTER" tls_disable = true }
		api_addr = "http://$API"
		cluster_addr = "https://$CLUSTER"
		disable_mlock = true
	END
	proc_start vault "$bin/vault" server -config vault.hcl
	await 60 vault_call GET sys/init
}

# Its health is good only if it is the active node.
vault_unseal() {
	check "unseal" vault_call PUT sys/unseal "{\"key\": \"$KEY\"}"
	await 10 vault_call GET sys/health
}

# vault_initialize SERVER PATH
vault_initialize() {
	vault_start "$@"
	vault_call PUT sys/init '{"secret_shares": 1, "secret_threshold": 1}' >init.json || fail "init"
	KEY=$(jq -r '.keys[0]' init.json) TOKEN=$(jq -r .root_token init.json)
	vault_unseal
	check "a mount" vault_call POST sys/mounts/secret '{"type": "kv"}'
	await 10 vault_call PUT secret/db '{"password": "hunter2"}'
}

# vault_works_on SERVER PATH
vault_works_on() {
	vault_start "$@"
	vault_unseal
	equal "the secret" hunter2 "$(vault_call GET secret/db | jq -r .data.password)"
}

# mirror_vault SOURCE TARGET PATH
mirror_vault() {
	echo "routes: [{name: $3, source: '$(vault_uri "$1" "$3")', target: '$(vault_uri "$2" "$3")'}]" >run.yaml
	start_here
	check "wait" kv_here wait "$3" --timeout 60s
}

for side in old new; do
	etcd_start etcd_$side
	consul_start consul_$side
done
for kind in etcd consul; do
	note "$kind: a backup, and a failover"
	vault_initialize ${kind}_old $kind
	mirror_vault ${kind}_old ${kind}_new $kind
	check "backup" "$KVMIRROR" sync "$(vault_uri ${kind}_old $kind)" sqlite:$kind.db
	proc_kill vault
	check "failover" kv_here failover $kind --force
	vault_works_on ${kind}_new $kind
	proc_kill vault
	stop_agent

	note "$kind: a restore"
	check "restore" "$KVMIRROR" sync sqlite:$kind.db "$(vault_uri ${kind}_old restored)"
	vault_works_on ${kind}_old restored
	proc_kill vault
done

note "a cutover from Consul to etcd, and back"
vault_initialize consul_old moved
mirror_vault consul_old etcd_new moved
proc_stop vault
check "cutover" kv_here cutover moved --quiet 0.2
vault_works_on etcd_new moved
proc_stop vault
check "back" kv_here cutover moved --back --quiet 0.2
vault_works_on consul_old moved
stop_agent
echo PASS
