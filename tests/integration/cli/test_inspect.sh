#!/usr/bin/env bash
# test_inspect.sh: `inspect` on real servers, and the findings that it shares with a
# dry run, a cutover and a failover.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq sqlite3
need_etcd
need_zk
need_consul
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state
etcd_start a
etcd_start b
zk_start z
consul_start c
export LOGIN=app:example
ZK_LOGIN[z]=$LOGIN
ZK=$(zk_uri z '/app?digest=env:LOGIN')

# inspect_json FILTER: of the last command's result.
inspect_json() { grep '"findings"' check.out | jq -c "$1"; }
inspect_findings() { inspect_json '[.findings[] | "\(.kind) \(.count) \(.example)"] | sort | join("; ")'; }
inspect_rows() { inspect_json "[.$1[] | map(tostring) | join(\" \")] | join(\"; \")"; }
inspect() { "$KVMIRROR" inspect "$@"; }

zk_do z >/dev/null <<-END || fail "no tree"
	put /app top
	put /app/a 1
	put /app/a-b 22
	put /app/a/deep/er/k 55555
	put /app/a/secret 333
	closeoff /app/a/secret
	put /app/ids
	$(printf 'next /app/ids\n%.0s' {0..10})
	$(printf 'del /app/ids/n-%010d\n' {0..10})
	put /app/a-b/ordinary
	del /app/a-b/ordinary
	null /app/live
	null /app/queue
	next /app/queue
END
echo "ephemeral /app/live/1 x" >client.in
proc_start client bash -c 'exec "$0" "$1" < <(tail --pid=$$ -f client.in)' "$ZKHAND" "$(zk_endpoints z)"
await 30 "$KVMIRROR" store exists "$ZK" /live/1

note "a source alone"
check "inspect" inspect "$ZK" --json
equal "totals" '[8,15,1,1,1,0]' "$(inspect_json '[.keys, .bytes, .leased, .sequential, .acls, .flags]')"
equal "subtrees" '"/a 9 3; /a/deep 5 1; /live 1 1; /queue 0 1"' "$(inspect_rows subtrees)"
equal "children" '"/ 5; /a 2"' "$(inspect_rows 'most_children[:2]')"
equal "values" '"/a/deep/er/k 5; . 3; /a/secret 3"' "$(inspect_rows 'largest_values[:3]')"
equal "names" '"/queue/n-0000000000 19"' "$(inspect_rows 'longest_names[:1]')"
equal "leases" '"/live 1"' "$(inspect_rows leased_subtrees)"
equal "counters" '"/ids 11 0; /queue 1 1"' "$(inspect_rows counters)"
equal "findings" '""' "$(inspect_findings)"
check "--depth" inspect "$ZK" --json --depth 1 --include '/a/**'
equal "subtrees" '"/a 8 2"' "$(inspect_rows subtrees)"
equal "counters" '""' "$(inspect_rows counters)"
check "the URI's options" inspect "$ZK&data=leaves&ephemerals=skip" --json --prefix-value copy
equal "findings" '"hidden 2 /a"' "$(inspect_findings)"
check "the prefix's own counter" inspect "$(zk_uri z /app/ids)" --json
equal "counters" '"/ 11 0"' "$(inspect_rows counters)"
printf '%s\n' "put /mixed/plain" "put /mixed/"{1..12} "del /mixed/"{1..12} | zk_do z || fail "no counter"
check "a counter beside another child" inspect "$(zk_uri z /mixed)" --json
equal "counters" '"/ 13 0"' "$(inspect_rows counters)"
check "text" inspect "$ZK"
said "8 keys with 15 B of values; 1 is on a lease or session"
said "3 keys  ############          /a"

note "it writes nothing"
check "inspect" inspect "$ZK" sqlite:new.db
equal "files" "" "$(find . -name 'new.db*' -o -name state)"
refuse "no source" 2 inspect sqlite:new.db
refuse "no directory" 2 inspect "$ZK" sqlite:no/new.db
refuse "overlap" 2 inspect "$ZK" "$(zk_uri z /app/copy)"

note "four commands, one list"
ETCD=$(etcd_uri a '/app?acls=open')
LOST='"counters_lost 2 /ids; leases 1 /live/1"'
check "inspect" inspect "$ZK" "$ETCD" --json
equal "inspect" "$LOST" "$(inspect_findings)"
check "dry run" "$KVMIRROR" sync "$ZK" "$ETCD" --dry-run --json
equal "dry run" "$LOST" "$(inspect_findings)"
said "warning: 1 key is ephemeral"
cat >c.yaml <<-END
	state: s.db
	routes:
	- {name: zk, source: '$ZK', target: '$ETCD'}
	- {name: etcd, source: '$(etcd_uri a /two)', target: '$(etcd_uri b /two)'}
END
check "put" ectl a put /two/k v
agent_start agent run -c c.yaml
for route in zk etcd; do
	check "wait" "$KVMIRROR" wait "$route" -c c.yaml --timeout 60s
done
check "cutover" "$KVMIRROR" cutover zk -c c.yaml --dry-run --json
equal "cutover" "$LOST" "$(inspect_findings)"
check "failover" "$KVMIRROR" failover zk -c c.yaml --dry-run --json
equal "failover" '"counters_lost 2 /ids"' "$(inspect_findings)"
equal "the copy that it would delete" '["/live/1"]' "$(grep '^{"' "$T/check.out" | tail -n 1 | jq -c '[.expiring.keys[].key]')"
check "failover" "$KVMIRROR" failover etcd -c c.yaml --dry-run --json
equal "a source without leases" '"revision 1 null"' "$(inspect_findings)"
not_said kubelets
stop_agent
check "put" ectl b put /two/registry/pods/a v
check "failover without an agent" "$KVMIRROR" failover etcd -c c.yaml --dry-run
said "clients that remember a revision, such as Kubernetes' controllers and kubelets"
check "to ZooKeeper" inspect "$ZK" "$(zk_uri z '/copy?digest=env:LOGIN')" --json
equal "lost counters" '[]' "$(inspect_json '[.findings[] | select(.kind == "counters_lost")]')"

note "what is at the target"
check "put" ectl a put /app/a other
check "put" ectl a put /app/theirs t
check "inspect" inspect "$ZK" "$ETCD" --json
equal "target" '{"keys":9,"equal":7,"different":1,"extra":1}' "$(inspect_json .target)"
refuse "a conflict that stops" 1 inspect "$ZK" "$ETCD" --conflict stop

note "keys that would not arrive"
check "put" "$KVMIRROR" store put sqlite:odd.db /b//c v
sqlite3 odd.db "INSERT INTO kv VALUES('/a', zeroblob(1400000))"
refuse "ZooKeeper" 1 inspect sqlite:odd.db "$(zk_uri z /odd)" --json
equal "findings" '"bad_name 1 /b//c; too_large 1 /a"' "$(inspect_findings)"
said "--escape percent"
check "with the options" inspect sqlite:odd.db "$(zk_uri z /odd)" --json --escape percent --exclude /a
equal "findings" '"excluded 1 /a; renamed 1 /b//c"' "$(inspect_findings)"
check "etcd" inspect sqlite:odd.db "$(etcd_uri a /odd)"
refuse "without a login" 1 inspect "$(zk_uri z /app)" "$ETCD" --json
[[ $(inspect_findings) == *"unreadable 1 /a/secret"* ]] || fail "findings: $(inspect_findings)"
check "put" ectl b put bare v
refuse "a name without a slash" 1 inspect "$(etcd_uri b '')"
said "raw_prefix"
refuse "with a target" 1 inspect "$(etcd_uri b '')" sqlite:new.db
check "put" "$KVMIRROR" store put sqlite:long.db "/$(printf %0300d 1)" v
refuse "a folder that does not exist yet" 1 inspect sqlite:long.db dir:new

note "inspect, a dry run and a copy agree"
# all_fail KIND ARGUMENT...
all_fail() {
	refuse "inspect" 1 inspect "${@:2}" --json
	equal "the first finding" "\"$1\"" "$(inspect_json '.findings[0].kind')"
	refuse "dry run" 1 "$KVMIRROR" sync "${@:2}" --dry-run
	refuse "sync" 1 "$KVMIRROR" sync "${@:2}"
}
check "an unreadable leaf hides nothing" inspect "$(zk_uri z /app)" sqlite:part.db --include '**/k'
zk_do z <<<'closeoff /app/a/deep' || fail "closeoff"
for pattern in '/a/deep/**' '/*/*/*/k'; do
	all_fail unlisted "$(zk_uri z /app)" sqlite:part.db --include "$pattern"
	refuse "diff" 1 "$KVMIRROR" diff "$(zk_uri z /app)" sqlite:part.db --include "$pattern"
done
check "a pattern that ends above it" inspect "$(zk_uri z /app)" sqlite:part.db --include '/*'
for key in /live/1 /live/1/child; do
	check "put" "$KVMIRROR" store put "sqlite:${key##*/}.db" "$key" other
	all_fail occupied "sqlite:${key##*/}.db" "$ZK"
done

note "Flags"
CONSUL_HTTP_ADDR=$(consul_host c) check "put" "$KVTEST_CONSUL" kv put -flags 7 app/k v
check "to etcd" inspect "$(consul_uri c /app)" "$(etcd_uri a /flags)" --json
equal "Flags" '1 "dropped 1 /k"' "$(inspect_json .flags) $(inspect_findings)"
check "to Consul" inspect "$(consul_uri c /app)" "$(consul_uri c /copy)" --json
equal "Flags" '1 ""' "$(inspect_json .flags) $(inspect_findings)"
refuse "a value that Consul refuses" 1 inspect sqlite:odd.db "$(consul_uri c /odd)" --include /a
said "kv_max_value_size"

note "the space to allow is for the keys that would be written"
check "3 MB" zk_do z <<<$'fill /big/a 100 10000\nfill /big/b 200 10000'
big=("$(zk_uri z /big)" "$(etcd_uri b /big)")
check "all keys" inspect "${big[@]}"
said "Allow about 6.0 MB"
check "a part" "$KVMIRROR" sync "${big[@]}" --include '/b/**'
check "the rest" inspect "${big[@]}"
said "Allow about 2.0 MB"
check "nothing" inspect "${big[@]}" --include '/b/**'
not_said "Allow"
echo PASS
