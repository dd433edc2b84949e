#!/usr/bin/env bash
# test_cutover_live.sh: a tree like Kafka's moves from ZooKeeper to etcd while
# brokers write and are registered by ephemeral znodes. `--freeze` stops them.
# Nothing that a broker was told was written is lost, there or on the way home.
#
#   brokers --> zk --kafka--> etcd   cutover --freeze
#               zk <--kafka-back-- etcd <-- brokers
#
# With KEYS=50000 it tells how long the writers of such a tree stand still.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq sqlite3
need_etcd
need_zk
KEYS=${KEYS:-2000}
BROKERS=3
KVMIRROR=$KVMIRROR_RELEASE
zk_start z
etcd_start e
cd "$T" || exit 1

cat >run.yaml <<-END
	state: run.state
	routes:
	  - name: kafka
	    source: $(zk_uri z /kafka)
	    target: $(etcd_uri e /kafka)
END

# Topics with ten partitions each. A copy from a file is quick.
fill_brokers() {
	check "an empty file" "$KVMIRROR" store put sqlite:tree.db /brokers/none 0
	check "topics" sqlite3 -bail tree.db "
		CREATE TEMP TABLE t AS WITH RECURSIVE t(n) AS (SELECT 0 UNION ALL
			SELECT n + 1 FROM t WHERE n + 1 < $1 / 12) SELECT n FROM t;
		CREATE TEMP TABLE p AS SELECT value AS n
			FROM json_each('[0,1,2,3,4,5,6,7,8,9]');
		INSERT INTO kv SELECT '/config/topics/t' || n, '{\"retention\":1}' FROM t;
		INSERT INTO kv SELECT '/brokers/topics/t' || n, '{\"version\":3}' FROM t;
		INSERT INTO kv SELECT '/brokers/topics/t' || t.n || '/partitions/' ||
			p.n || '/state', '{\"leader\":1}' FROM t, p"
	check "a tree" "$KVMIRROR" sync sqlite:tree.db "$(zk_uri z /kafka)" \
		--state tree.state
	echo "null /kafka/brokers/ids" | zk_do z >/dev/null || fail "ids"
}

# broker N: registers itself and writes, until the file `stop` is there. The file
# brokerN has the last number that ZooKeeper has confirmed.
broker() {
	local n=0 said

	mkfifo "in$1" "out$1"
	setpriv --pdeathsig KILL -- "$ZKHAND" "$(zk_endpoints z)" <"in$1" >"out$1" &
	exec 5>"in$1" 6<"out$1"
	echo "ephemeral /kafka/brokers/ids/$1 {\"host\":\"b$1\"}" >&5
	until [ -e stop ]; do
		n=$((n + 1))
		printf 'put /kafka/brokers/topics/t%s/partitions/%s/state %s\nsay %s\n' \
			"$1" "$((n % 10))" "$n" "$n" >&5
		read -r -t 60 said <&6 && echo "$said" >"broker$1"
	done
	exec 5>&-
	wait
}

fill_brokers "$KEYS"
for ((i = 0; i < BROKERS; i++)); do
	broker "$i" &
	WRITERS+=("$!")
done
agent_start agent run -c run.yaml
await 60 is_phase kafka FOLLOWING
registered() { ectl e get --prefix --keys-only /kafka/brokers/ids | grep -c . | grep -qx "$BROKERS"; }
await 20 registered

note "the brokers are stopped by the command"
cat >freeze <<-'END'
	touch stop
	for p; do while kill -0 "$p" 2>/dev/null; do sleep 0.02; done; done
END
check "cutover" kv_here cutover kafka --quiet "${QUIET:-0.5}" --json \
	--freeze "sh ./freeze ${WRITERS[*]}"
grep '^{' check.out >moved.json || fail "$(cat check.out)"
wait "${WRITERS[@]}"
jq -r '"\(.equal_keys) keys, writers were stopped for \(.writers_stood_ms) ms; " +
	(.took_ms | tostring)' moved.json
[ "$(jq .equal_keys moved.json)" -ge $((KEYS / 12 * 12)) ] || fail "keys are missing"
equal "who was there" "$BROKERS" "$(jq .clients.count moved.json)"
for ((i = 0; i < BROKERS; i++)); do
	n=$(cat "broker$i")
	equal "the last write of broker $i" "$n" "$(ectl e get --print-value-only \
		"/kafka/brokers/topics/t$i/partitions/$((n % 10))/state")"
done
equal "registered" "" "$(ectl e get --prefix --keys-only /kafka/brokers/ids/)"

note "they go on at etcd, and all of it comes home"
for ((i = 0; i < 20; i++)); do
	printf 'put /kafka/brokers/topics/new%s new\n' "$i"
done >puts
{ echo && cat puts && printf 'del /kafka/config/topics/t0\n\n\n'; } |
	ectl e txn >/dev/null || fail "etcd"
check "back" kv_here cutover kafka --back --quiet 0.2
check "both sides are equal" kv_here diff kafka
equal "new topics" 20 "$("$KVMIRROR" store list "$(zk_uri z /kafka)" /brokers/topics |
	grep -c /new)"
refuse "a deleted one" 1 "$KVMIRROR" store get "$(zk_uri z /kafka)" /config/topics/t0
proc_stop agent || fail "run ended with $?"

echo PASS
