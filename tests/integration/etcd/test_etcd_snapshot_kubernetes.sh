#!/usr/bin/env bash
# test_etcd_snapshot_kubernetes.sh: the data of a real kube-apiserver, which has binary
# values and leases, is read from a snapshot, and a deleted object comes back.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/past.bash"
need_etcd
need jq openssl
bin=$("$FIXTURES/../deploy/get-kubernetes.sh" --path 2>&1) || skip "$bin"
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state HOME=$T

use_etcd 3.5
etcd_start e
free_ports 1
API_PORT=${PORTS[0]}
kube() {
	"$bin/kubectl" --server "https://127.0.0.1:$API_PORT" --insecure-skip-tls-verify \
		--token secret "$@"
}

check "a key for tokens" openssl genrsa -out tokens.key 2048
echo 'secret,admin,1,system:masters' >users.csv
# The advertised address is only stored. It must not be a loopback address.
proc_start api "$bin/kube-apiserver" --etcd-servers "http://$(etcd_endpoints e)" \
	--bind-address 127.0.0.1 --secure-port "$API_PORT" --advertise-address 192.0.2.1 \
	--cert-dir certs --token-auth-file users.csv --authorization-mode RBAC \
	--service-cluster-ip-range 10.79.0.0/24 --service-account-issuer test \
	--service-account-{key,signing-key}-file=tokens.key
await 60 kube get --raw /readyz
check "a namespace" kube create namespace shop
check "a secret" kube -n shop create secret generic db --from-literal password=hunter2

check "save" ectl e snapshot save snap.db
run_expecting "the snapshot's revision" 0 sync file:snap.db sqlite:copy.db --json
shows_as_server "all keys" file:snap.db e '' "$(jq .at.revision out)"
check "there are hundreds" test "$(wc -l <found.txt)" -gt 150
run_expecting "inspect" 0 inspect file:snap.db --json
check "some are leased" test "$(jq .leased out)" -gt 0

check "the mistake" kube -n shop delete secret db
run_expecting "restore" 0 sync 'file:snap.db?prefix=/registry' "$(etcd_uri e /registry)" \
	--include '/secrets/shop/**' --leases skip
equal "the secret" hunter2 "$(kube -n shop get secret db -o jsonpath='{.data.password}' | base64 -d)"
