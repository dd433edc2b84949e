#!/usr/bin/env bash
# test_cutover_connections.sh: with `ha`, each way back needs a connection to the
# old ZooKeeper. A group that would not get them is refused before the freeze.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
need_zk
zk_start z maxClientCnxns=8
etcd_start e

KVMIRROR=$KVMIRROR_RELEASE
cd "$T" || exit 1
ALL=(r{1..9})
{
	printf 'state: run.state\nha: {ttl: 15s}\nroutes:\n'
	for name in "${ALL[@]}"; do
		echo "  - {name: $name, source: '$(zk_uri z "/$name")', target: '$(etcd_uri e "/$name")'}"
	done
} >run.yaml
for name in "${ALL[@]}"; do
	put_key "$(zk_uri z "/$name")" /a 1
done
start_here
for name in "${ALL[@]}"; do
	await 60 is_phase "$name" FOLLOWING
done

refuse "too many" 3 kv_here cutover "${ALL[@]}" --quiet 0.1 --freeze 'touch stopped'
grep -q "maxClientCnxns may be too low" check.out || fail "no advice: $(cat check.out)"
check "no writer was stopped" test ! -e stopped

check "a few" kv_here cutover r1 r2 --quiet 0.1
await 60 is_phase r2-back FOLLOWING
proc_stop agent || fail "run ended with $?"

echo PASS
