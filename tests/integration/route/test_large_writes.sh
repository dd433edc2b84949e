#!/usr/bin/env bash
# test_large_writes.sh: a distant target gets thousands of keys in one write. All
# keys change, round after round. Meanwhile the agent is killed at any instant, and
# somebody else writes some of the keys at the target. In the end both sides are
# equal, and no key went back to an older value.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need sqlite3
need jq

KEYS=5000
ROUNDS=${ROUNDS:-3}
FILE=$T/file.db

large_sql() { sqlite3 -cmd '.timeout 20000' "$FILE" "$1" || fail "sqlite3: $1"; }
# change_all VALUE: all keys in ten transactions, then /last.
change_all() {
	local i

	for ((i = 0; i < 10; i++)); do
		large_sql "UPDATE kv SET value = '$1' WHERE key LIKE '/k%$i'"
	done
	large_sql "INSERT OR REPLACE INTO kv(key, value) VALUES('/last', '$1')"
}
begin_sync() { agent_start "$1" sync "sqlite:$FILE" "$2" --state "$T/$1.state" --follow; }
# last_key_is TARGET VALUE: what came before is there, too.
last_key_is() { [ "$("$KVMIRROR_RELEASE" store get "$1" /last 2>/dev/null)" = "$2" ]; }

# kill_rounds NAME TARGET DIRECT PUT...: DIRECT is TARGET without the line; PUT KEY
# VALUE writes one of its keys.
kill_rounds() {
	local name=$1 target=$2 direct=$3 round i

	change_all 0
	begin_sync "$name" "$target"
	for ((round = 1; round <= ROUNDS; round++)); do
		await 120 last_key_is "$direct" $((round - 1))
		change_all "$round"
		for i in 7 2500 4999; do
			"${@:4}" "/k$i" "theirs" >/dev/null || fail "put /k$i"
		done
		sleep "0.$((RANDOM % 10))"
		proc_kill "$name"
		begin_sync "$name" "$target"
	done
	await 120 last_key_is "$direct" "$ROUNDS"
	change_all "$round"
	await 120 last_key_is "$direct" "$round"
	await 60 "$KVMIRROR_RELEASE" diff "sqlite:$FILE" "$direct"
	proc_stop "$name" || fail "$name ended with $?"
}

check "a file" "$KVMIRROR_RELEASE" store put "sqlite:$FILE" /first 1
large_sql "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n
	WHERE i < $KEYS) INSERT INTO kv(key, value) SELECT '/k' || i, '0' FROM n"

# ---- etcd, whose watch tells every value --------------------------------------
etcd_start etcd
read -r port _ <<<"${ETCD_PORTS[etcd]}"
line_start etcd-line "$port" 50
proc_start watch etcdctl --endpoints "$(etcd_endpoints etcd)" \
	watch --prefix /copy/k --rev 1
put_etcd_copy() { ectl etcd put "/copy$1" "$2"; }
kill_rounds to-etcd "etcd://127.0.0.1:${LINE_PORT[etcd-line]}/copy" \
	"$(etcd_uri etcd /copy)" put_etcd_copy
largest=$(ectl etcd get --prefix /copy/k --keys-only=false -w json |
	jq '[.kvs | group_by(.mod_revision)[] | length] | max')
note "the largest write of etcd: $largest keys"
[ "$largest" -gt 128 ] || fail "no large write"
proc_stop watch
awk '$1 == "PUT" { getline key; getline value
	if (value == "theirs") next
	if (value + 0 < last[key] + 0) { print key, last[key], value; bad = 1 }
	last[key] = value; n++ }
	END { exit bad || n < 5000 }' "$T/watch.log" || fail "a key went back"

begin_sync to-etcd "etcd://127.0.0.1:${LINE_PORT[etcd-line]}/copy"
check "it follows" "$KVMIRROR_RELEASE" wait sync --state "$T/to-etcd.state"
change_all 8
await 120 last_key_is "$(etcd_uri etcd /copy)" 8
equal "the order of the ten transactions" true \
	"$(ectl etcd get --prefix /copy/k -w json | jq '.kvs |
		map([.mod_revision, (.key | @base64d)[-1:]]) | sort | map(.[1]) | . == sort')"
proc_stop to-etcd || fail "to-etcd ended with $?"

# ---- ZooKeeper ------------------------------------------------------------------
zk_start zk
line_start zk-line "${ZK_PORT[zk]}" 50
put_zk_copy() { "$KVMIRROR_RELEASE" store put "$(zk_uri zk /copy)" "$1" "$2"; }
kill_rounds to-zk "zk://127.0.0.1:${LINE_PORT[zk-line]}/copy" \
	"$(zk_uri zk /copy)" put_zk_copy

# ---- Consul, which gets many small writes behind each other ---------------------
need_consul
consul_start consul
line_start consul-line "${CONSUL_PORT[consul]}" 50
put_consul() { consul_call consul PUT "/v1/kv/copy$1" "$2"; }
far=consul://127.0.0.1:${LINE_PORT[consul-line]}/copy
ROUNDS=1 kill_rounds to-consul "$far" "$(consul_uri consul /copy)" put_consul
begin_sync to-consul "$far"
check "it follows" "$KVMIRROR_RELEASE" wait sync --state "$T/to-consul.state"
change_all 9
await 120 last_key_is "$(consul_uri consul /copy)" 9
equal "the order of the ten transactions" true \
	"$(consul_call consul GET '/v1/kv/copy/k?recurse' |
		jq 'map([.ModifyIndex, .Key[-1:]]) | sort | map(.[1]) | . == sort')"
proc_stop to-consul || fail "to-consul ended with $?"
echo PASS
