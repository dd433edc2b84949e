#!/usr/bin/env bash
# test_etcd_first_copy.sh: a first copy puts up to 512 new keys into one write to
# etcd, under one guard. Values of one byte make the most keys in a write.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/proxies.bash"
need jq sqlite3
need_etcd
need_proxies
cd "$T" || exit

KEYS=20000

# make_source FILE SIZE: the keys /k00001 and so on.
make_source() {
	put_key "sqlite:$1" /k00001 v
	file_sql "$1" "REPLACE INTO kv(key, value)
		SELECT printf('/k%05d', value), printf('%.$2c', 'v') FROM generate_series(1, $KEYS)"
}
# most_keys_in_a_write SERVER PREFIX
most_keys_in_a_write() {
	ectl "$1" get --prefix "$2/k" --keys-only -w json |
		jq '[.kvs | group_by(.mod_revision)[] | length] | max'
}
keys_below() { ectl "$1" get --prefix "$2/k" --limit 1 -w json | jq .count; }
# plan_copy TARGET [SETTINGS [SOURCE]]: the route app, with a new state file.
plan_copy() {
	rm -f state.db*
	TARGET=$1 SOURCE=sqlite:${3:-tiny.db}
	cat >app.yaml <<-END
		state: state.db
		routes:
		- {name: app, source: "$SOURCE", target: "$TARGET", ${2:-}}
	END
}
expect_equal_trees() { check "both trees are equal" "$KVMIRROR_RELEASE" diff "$SOURCE" "$TARGET"; }
# make_copy TARGET [SETTINGS [SOURCE]]
make_copy() {
	plan_copy "$@"
	check "the copy to $1" "$KVMIRROR" sync -c app.yaml --log-level info
	cp check.out copy.out
	expect_equal_trees
}
expect_no_split() { equal "splits" "" "$(grep split copy.out)"; }
agent_is_stopped() { [ "$(cut -d' ' -f3 "/proc/$(proc_pid agent)/stat")" = T ]; }

make_source tiny.db 1
make_source usual.db 300
etcd_start e

note "a write is limited by its keys, and by its bytes"
make_copy "$(etcd_uri e /tiny)"
equal "tiny values" 512 "$(most_keys_in_a_write e /tiny)"
expect_no_split
make_copy "$(etcd_uri e /usual)" "" usual.db
equal "128 KiB" $((128 * 1024 / (13 + 300))) "$(most_keys_in_a_write e /usual)"

note "existing keys are replaced in ordinary writes"
make_copy "$(etcd_uri e /usual)" "conflict: source-wins"
equal "their writes" 128 "$(most_keys_in_a_write e /usual)"

note "the limits of the route and of the URI hold"
make_copy "$(etcd_uri e /paced)" "max_writes: 10000"
equal "max_writes" 128 "$(most_keys_in_a_write e /paced)"
make_copy "$(etcd_uri e /thin)" "max_bytes: 1000000"
equal "max_bytes" 128 "$(most_keys_in_a_write e /thin)"
make_copy "$(etcd_uri e /few)?max_txn_ops=24"
equal "max_txn_ops=24" 100 "$(most_keys_in_a_write e /few)"
file_sql tiny.db ".backup few.db"
file_sql few.db "DELETE FROM kv WHERE key > '/k00900'"
make_copy "$(etcd_uri e /single)?max_txn_ops=1" "" few.db
equal "max_txn_ops=1" 1 "$(most_keys_in_a_write e /single)"

note "no more keys are in flight than 64 ordinary writes have"
plan_copy "$(etcd_uri e /killed)"
KVMIRROR_POINTS=apply.write_answered:39=kill agent_start agent run -c app.yaml
await 60 proc_ended agent
proc_kill agent
check "the keys without a row" conf_shows app ".keys + 8192 >= $(keys_below e /killed)"
check "the rest" "$KVMIRROR" sync -c app.yaml
expect_equal_trees

note "a key that another client creates meanwhile is a conflict, and no other is lost"
plan_copy "$(etcd_uri e /race)" "conflict: target-wins"
KVMIRROR_POINTS=apply.write_sent=stop agent_start agent run -c app.yaml
await 30 agent_is_stopped
check "one of our keys" ectl e put /race/k15000 theirs
check "a key between ours" ectl e put /race/k18000-x theirs
proc_thaw agent
command_for_app wait
check "one conflict" conf_shows app '.conflicts == 1'
stop_agent
check "their value stays" etcd_has /race/k15000 theirs
check "so does their key" etcd_has /race/k18000-x theirs
equal "the others are copied" $((KEYS - 1)) "$(ectl e get --prefix /race/ --print-value-only | grep -cx v)"

note "with ha, a kill, and a second route that watches the target"
plan_copy "$(etcd_uri e /ha)"
echo "ha: {ttl: 5s}" >>app.yaml
agent_start second sync "$TARGET" sqlite:second.db --follow --state second-state.db
check "the second route follows" "$KVMIRROR_RELEASE" wait --state second-state.db
KVMIRROR_POINTS=apply.write_answered:39=kill agent_start agent run -c app.yaml
await 60 proc_ended agent
proc_kill agent
rm -f state.db*
agent_start agent run -c app.yaml
command_for_app wait
check "the journal knows every write" conf_shows app ".keys == $KEYS and .conflicts == 0"
stop_agent
expect_equal_trees
equal "with ha" 512 "$(most_keys_in_a_write e /ha)"
await 30 "$KVMIRROR_RELEASE" diff "$SOURCE" sqlite:second.db
stop_cleanly second

note "through proxies"
grpc_proxy_start proxy e
nginx_start nginx http2 "location / { grpc_pass grpc://$(etcd_endpoints e); }"
cached_value() { etcdctl --endpoints "$(proxy_host proxy)" get --consistency=s --print-value-only "$1"; }
equal "the proxy's cache" "" "$(cached_value /proxy/k15000)"
for name in proxy nginx; do
	make_copy "etcd://$(proxy_host "$name")/$name"
	equal "through $name" 512 "$(most_keys_in_a_write e "/$name")"
	expect_no_split
done
equal "the proxy's cache afterwards" v "$(cached_value /proxy/k15000)"

note "a large write that ends at a key of the target clears the proxy's cache, too"
for key in k14400-x k14700-x k15000-x k15300-x; do
	check "a key between ours" ectl e put "/gaps/$key" theirs
done
equal "the proxy's cache" "" "$(cached_value /gaps/k15200)"
plan_copy "etcd://$(proxy_host proxy)/gaps"
check "the copy" "$KVMIRROR" sync -c app.yaml
equal "the proxy's cache afterwards" v "$(cached_value /gaps/k15200)"

note "so does a delete of many keys"
check "a tree" "$KVMIRROR" sync "$SOURCE" "$(etcd_uri e /doomed)" --state doomed.state
agent_start agent sync "$(etcd_uri e /doomed)" "etcd://$(proxy_host proxy)/cached" --follow --state cached.state
check "wait" "$KVMIRROR" wait --state cached.state
equal "the proxy's cache" v "$(cached_value /cached/k15200)"
check "the delete" ectl e del --prefix /doomed/k15
check "wait" "$KVMIRROR" wait --state cached.state
equal "the proxy's cache afterwards" "" "$(cached_value /cached/k15200)"
stop_agent

note "a user needs the whole range for large writes, and only the keys for the copy"
etcd_auth e
echo mpw >password
make_copy "$(etcd_uri e /m/all)?user=m&password=file:$T/password"
equal "with the whole range" 512 "$(most_keys_in_a_write e /m/all)"
check "a right" ectl e role grant-permission m read --prefix /parts/
check "a right" ectl e role grant-permission m write /parts/k00001 /parts/k15000-
check "a right" ectl e role grant-permission m write /parts/k15001 /parts/l
make_copy "$(etcd_uri e /parts)?user=m&password=file:$T/password"

note "a small write finds out that a range is denied"
check "a right" ectl e role grant-permission m read --prefix /early/
check "a right" ectl e role grant-permission m write /early/k00001 /early/k00050-
check "a right" ectl e role grant-permission m write /early/k00051 /early/l
make_copy "$(etcd_uri e /early)?user=m&password=file:$T/password"
expect_no_split

note "a server with a low limit"
etcd_start low --max-txn-ops=16
make_copy "$(etcd_uri low /low)"

note "a target that runs full refuses the rest, and has what the ledger says"
etcd_start full --quota-backend-bytes=4194304
file_sql usual.db "INSERT INTO kv(key, value) SELECT key || c.value, kv.value FROM kv, generate_series(1, 2) c"
plan_copy "$(etcd_uri full /full)" "" usual.db
refuse "the copy" 1 "$KVMIRROR" sync -c app.yaml
said_like "no room at the target.*database space exceeded"
copied=$(keys_below full /full)
check "the counts" conf_shows app ".keys == $copied and .quarantine == $((3 * KEYS - copied))"

note "a cluster of etcd 3.5"
use_etcd 3.5
etcd_cluster_start next 3
make_copy "$(etcd_uri next /tiny)"
equal "at a cluster" 512 "$(most_keys_in_a_write next /tiny)"
expect_no_split
echo PASS
