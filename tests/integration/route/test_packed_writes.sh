#!/usr/bin/env bash
# test_packed_writes.sh: a write to etcd or ZooKeeper has at most 128 KiB, unless
# it is a single value or one transaction of the source. All values here have
# 10,000 bytes, so that is 13 of them.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need sqlite3
need jq

etcd_start etcd
etcd_start far
zk_start zk
read -r port _ <<<"${ETCD_PORTS[far]}"
line_start line "$port" 25
FAR=etcd://127.0.0.1:${LINE_PORT[line]}
FILE=$T/file.db

# publish N LETTER: one transaction changes the first N keys of the file.
publish() {
	sqlite3 -cmd '.timeout 20000' "$FILE" "WITH RECURSIVE n(i) AS
		(SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < $1)
		INSERT OR REPLACE INTO kv(key, value)
		SELECT '/k' || i, printf('%.10000c', '$2') FROM n" || fail "sqlite3"
}
# largest_write SERVER PREFIX: the most keys that have the same revision.
largest_write() {
	ectl "$1" get --prefix "$2/k" --keys-only -w json |
		jq '[.kvs | group_by(.mod_revision)[] | length] | max'
}
is_packed() { [ "$(largest_write "$@")" -le 13 ]; }
has_published_values() { "$KVMIRROR_RELEASE" diff "sqlite:$FILE" "$1" >/dev/null 2>&1; }
# sum_of COUNTER: of all routes.
sum_of() {
	"$KVMIRROR_RELEASE" status --json -c "$T/packed.yaml" |
		jq --arg name "$1" '[.routes[] | [.. | objects | .[$name] | numbers] | max] | add'
}
await_far_trees() {
	local tree

	for tree in /pair /shared /zk; do
		await 60 has_published_values "$(etcd_uri far "$tree")"
	done
}
# expect_packed WHAT. ZooKeeper's multis arrive whole at /zk.
expect_packed() {
	await_far_trees
	equal "$1" 13 "$(largest_write etcd /copy)"
	check "$1, in a pair" is_packed far /pair
	check "$1, at a shared target" is_packed far /shared
	check "$1, through ZooKeeper" is_packed far /zk
}

check "a file" "$KVMIRROR_RELEASE" store put "sqlite:$FILE" /k1 1
publish 200 a
check "a znode" "$KVMIRROR_RELEASE" store put "$(zk_uri zk /copy)" /k1 1
cat >"$T/packed.yaml" <<EOF
state: $T/packed.state
routes:
  - {name: copy, source: "sqlite:$FILE", target: "$(etcd_uri etcd /copy)"}
  - {name: to-zk, source: "sqlite:$FILE", target: "$(zk_uri zk /copy)"}
  - {name: from-zk, source: "$(zk_uri zk /copy)", target: "$FAR/zk"}
  - {name: team, source: "$(etcd_uri etcd /copy)", target: "$FAR/shared"}
  - {name: defaults, source: "$(etcd_uri etcd /defaults)", target: "$FAR/shared"}
EOF
cat >"$T/pair.yaml" <<EOF
state: $T/pair.state
routes:
  - {name: there, source: "$(etcd_uri etcd /copy)", target: "$FAR/pair"}
  - {name: back, source: "$FAR/pair", target: "$(etcd_uri etcd /copy)"}
EOF
agent_start agent run -c "$T/packed.yaml"
agent_start pair run -c "$T/pair.yaml"
expect_packed "the first copy"
for name in copy to-zk from-zk team; do
	check "$name follows" "$KVMIRROR_RELEASE" wait "$name" -c "$T/packed.yaml"
done
check "the pair follows" "$KVMIRROR_RELEASE" wait there -c "$T/pair.yaml"

publish 50 b
await_far_trees
equal "a transaction stays whole" "50 50 50" \
	"$(largest_write etcd /copy) $(largest_write far /pair) $(largest_write far /shared)"
equal "also at ZooKeeper" 50 "$(largest_write far /zk)"
equal "none is torn" 0 "$(sum_of torn)"

publish 200 c
expect_packed "a transaction that cannot stay whole"
equal "it is torn once on each route from the file" 2 "$(sum_of torn)"
equal "packing is not a split" 0 "$(sum_of splits)"
proc_stop pair || fail "the pair ended with $?"

# Keys that are handed over are read again, so their size is known only then.
publish 200 d
await 60 has_published_values "$(etcd_uri far /shared)"
check "other values" "$KVMIRROR" sync "$(etcd_uri far /pair)" \
	"$(etcd_uri etcd /defaults)" --state "$T/defaults.state"
check "they are overridden" "$KVMIRROR_RELEASE" wait defaults -c "$T/packed.yaml"
sqlite3 -cmd '.timeout 20000' "$FILE" "DELETE FROM kv WHERE key LIKE '/k1%'"
shows_defaults() {
	[ "$(ectl far get --prefix /shared/k1 --print-value-only | grep -c ^c)" = 111 ]
}
await 60 shows_defaults
check "a hand-over" is_packed far /shared
proc_stop agent || fail "the agent ended with $?"

# ---- a kill before the write of a transaction -------------------------------------
follow=(sync "$(etcd_uri etcd /release)" "$(etcd_uri far /release)" --state "$T/release.state")
check "a key" ectl etcd put /release/first 1
check "its copy" "$KVMIRROR" "${follow[@]}"
check "a transaction" ectl etcd txn < <(
	echo
	for i in {1..20}; do printf 'put /release/k%s %010000d\n' "$i" 0; done
	printf '\n\n'
)
KVMIRROR_POINTS=apply.intent_saved=kill agent_start killed "${follow[@]}" --follow
await 30 proc_ended killed
proc_kill killed
agent_start again "${follow[@]}" --follow
await 60 "$KVMIRROR_RELEASE" diff "${follow[@]:1:2}"
equal "it stays whole" 20 "$(largest_write far /release)"
proc_stop again || fail "sync ended with $?"

# ---- a refill -------------------------------------------------------------------
cat >"$T/refill.yaml" <<EOF
state: $T/refill.state
routes:
  - name: app
    source: $(etcd_uri etcd /defaults)
    target: $(etcd_uri far /standby)
    rollback: hold
EOF
check "a standby" "$KVMIRROR" sync -c "$T/refill.yaml"
ectl etcd del --prefix /defaults/ >/dev/null
ectl etcd compact "$(ectl etcd put /other 1 -w json | jq .header.revision)" >/dev/null
agent_start agent run -c "$T/refill.yaml"
await 60 "$KVMIRROR_RELEASE" refill app --dry-run -c "$T/refill.yaml"
check "the refill" "$KVMIRROR_RELEASE" refill app -c "$T/refill.yaml"
equal "its writes" 13 "$(largest_write etcd /defaults)"

# ---- a rejoin -------------------------------------------------------------------
check "a failover" "$KVMIRROR_RELEASE" failover app --force -c "$T/refill.yaml"
publish 200 e
check "new values" "$KVMIRROR_RELEASE" sync "sqlite:$FILE" \
	"$(etcd_uri far /standby)" --state "$T/standby.state"
check "the rejoin" "$KVMIRROR_RELEASE" failover app --rejoin -c "$T/refill.yaml"
await 60 has_published_values "$(etcd_uri etcd /defaults)"
equal "its writes" 13 "$(largest_write etcd /defaults)"
proc_stop agent || fail "the agent ended with $?"

# ---- ha: the journal's note takes the room of one value -------------------------
cat >"$T/ha.yaml" <<EOF
state: $T/ha.state
ha: true
routes:
  - {name: ha, source: "$(etcd_uri etcd /ha)", target: "$FAR/ha"}
EOF
copy_file=(sync "sqlite:$FILE" "$(etcd_uri etcd /ha)" --state "$T/file.state")
check "a source" "$KVMIRROR_RELEASE" "${copy_file[@]}"
agent_start agent run -c "$T/ha.yaml"
await 60 has_published_values "$(etcd_uri far /ha)"
equal "a first copy with ha" 12 "$(largest_write far /ha)"
check "it follows" "$KVMIRROR_RELEASE" wait ha -c "$T/ha.yaml"
publish 200 f
check "transactions of 13 values" "$KVMIRROR_RELEASE" "${copy_file[@]}"
await 60 has_published_values "$(etcd_uri far /ha)"
equal "they stay whole, and apart" 13 "$(largest_write far /ha)"
proc_stop agent || fail "the agent ended with $?"

# ---- a ZooKeeper source after a gap ---------------------------------------------
follow=(sync "$(zk_uri zk /gap)" "$(etcd_uri far /gap)" --state "$T/gap.state")
check "a znode" zk_do zk <<<'put /gap/multi/first 1'
check "its copy" "$KVMIRROR_RELEASE" "${follow[@]}"
check "a multi, and single writes" zk_do zk < <(
	echo begin
	for i in {1..20}; do printf 'put /gap/multi/k%s %010000d\n' "$i" 0; done
	echo commit
	for i in {1..40}; do printf 'put /gap/k%s %010000d\n' "$i" 0; done
)
agent_start agent "${follow[@]}" --follow
await 60 "$KVMIRROR_RELEASE" diff "${follow[@]:1:2}"
equal "the multi stays whole" 20 "$(largest_write far /gap/multi)"
equal "the single writes are packed" 13 "$(largest_write far /gap)"
proc_stop agent || fail "sync ended with $?"
echo PASS
