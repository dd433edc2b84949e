#!/usr/bin/env bash
# test_delete_tree.sh: `store delete --recursive` uses the server's own delete of
# a tree, and removes the same keys as it does by name.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_consul
need_zk
need sqlite3 jq
export XDG_STATE_HOME=$T/xdg PASSWORD=mpw
consul_plan c 'acl { enabled = true, default_policy = "deny", tokens { master = "root" } }'
# shellcheck disable=SC2034 # the fixtures read it
CONSUL_TOKEN[c]=root
consul_launch c
etcd_start e
zk_start z
consul_ready c

# load_tree URI N: N keys below /app, a value at /app, and three neighbours.
load_tree() {
	rm -f "$T"/tree.db*
	check "a file" "$KVMIRROR_RELEASE" store put "sqlite:$T/tree.db" /app 1
	sqlite3 "$T/tree.db" "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < $2)
		INSERT INTO kv(key, value) SELECT '/app/d' || (i % 7) || '/k' || i, 'v' FROM n
		UNION ALL VALUES('/app.', 'v'), ('/app0', 'v'), ('/app2/k', 'v')" || fail "sqlite3"
	check "the tree" "$KVMIRROR_RELEASE" sync --stateless "sqlite:$T/tree.db" "$1"
}
names_at() { "$KVMIRROR_RELEASE" store list "$1" / | xargs; }
count_deleted() { "$KVMIRROR" store delete --recursive --json "$@" | jq .deleted; }
revision_of_etcd() { ectl e get / -w json | jq .header.revision; }

note "etcd"
for uri in "$(etcd_uri e /m)" "$(etcd_uri e)?raw_prefix=raw/"; do
	load_tree "$uri" 1000
	before=$(revision_of_etcd)
	equal "the count" 1001 "$(count_deleted "$uri" /app)"
	equal "the writes" 2 $(($(revision_of_etcd) - before))
	equal "what is left" "/app. /app0 /app2/k" "$(names_at "$uri")"
done

note "more keys than etcd should delete at once"
load_tree "$(etcd_uri e /large)" 206000
before=$(revision_of_etcd)
equal "the count" 206000 "$(count_deleted "$(etcd_uri e /large)" /app/)"
writes=$(($(revision_of_etcd) - before))
check "a few writes, not $writes" test "$writes" -gt 1 -a "$writes" -lt 10
equal "what is left" "/app /app. /app0 /app2/k" "$(names_at "$(etcd_uri e /large)")"

note "a server that allows few operations"
etcd_start few --max-txn-ops=32
load_tree "$(etcd_uri few /m)" 100
equal "the count" 101 "$(count_deleted "$(etcd_uri few /m)" /app)"

note "a user who may write the keys, but not all names between them"
load_tree "$(etcd_uri e /narrow)" 1000
etcd_auth e
check "a right" ectl e role grant-permission m read /narrow --prefix=true
check "a right" ectl e role grant-permission m write /narrow/app/d --prefix=true
equal "the count" 1000 "$(count_deleted "$(etcd_uri e /narrow)?user=m&password=env:PASSWORD" /app/)"

note "such a user's 300 KB of names go in writes of 128 KiB"
check "long names" ectl e txn < <(
	echo
	for i in {1..100}; do printf 'put /narrow/app/d/%03000d 1\n' "$i"; done
	printf '\n\n'
)
before=$(revision_of_etcd)
equal "the count" 100 "$(count_deleted "$(etcd_uri e /narrow)?user=m&password=env:PASSWORD" /app/)"
equal "the writes" 3 $(($(revision_of_etcd) - before))

note "ZooKeeper has no such request, but takes large multis"
load_tree "$(zk_uri z /m)" 3000
zxid_of_zookeeper() { "$KVMIRROR_RELEASE" store put --json "$(zk_uri z /other)" /k 1 | jq .index; }
before=$(zxid_of_zookeeper)
equal "the count" 3001 "$(count_deleted "$(zk_uri z /m)" /app)"
writes=$(($(zxid_of_zookeeper) - before))
check "a few writes and sessions, not $writes" test "$writes" -lt 20
equal "what is left" "/app. /app0 /app2/k" "$(names_at "$(zk_uri z /m)")"

note "and small ones if its buffer is small"
load_tree "$(zk_uri z /small)" 5000
equal "the count" 5001 "$(count_deleted "$(zk_uri z /small)?jute_maxbuffer=65536" /app)"

note "Consul"
index_of_consul() { "$KVMIRROR_RELEASE" store put --json "$(consul_uri c /other)?token=env:ROOT_TOKEN" /k "$RANDOM$RANDOM" | jq .index; }
export ROOT_TOKEN=root
uri="$(consul_uri c /m)?token=env:ROOT_TOKEN"
load_tree "$uri" 3000
before=$(index_of_consul)
equal "the count" 3001 "$(count_deleted "$uri" /app)"
writes=$(($(index_of_consul) - before))
check "a few writes, not $writes" test "$writes" -lt 15
equal "what is left" "/app. /app0 /app2/k" "$(names_at "$uri")"

note "a small tree goes by name, which wakes the watchers of its subfolders"
index_of_subfolder() {
	curl -sS -o /dev/null -w '%header{x-consul-index}' -H "X-Consul-Token: root" "http://$(consul_host c)/v1/kv/m/app/d1/?recurse"
}
load_tree "$uri" 60
check "an older tombstone" "$KVMIRROR_RELEASE" store delete "$uri" /app/d1/k1
check "a newer key" "$KVMIRROR_RELEASE" store put "$uri" /app/d1/k8 2
before=$(index_of_subfolder)
equal "the count" 60 "$(count_deleted "$uri" /app)"
check "the subfolder's index rises" test "$(index_of_subfolder)" -gt "$before"

note "keys that the token may not see stay"
load_tree "$uri" 1000
rules='key_prefix \"m/\" { policy = \"write\" } key_prefix \"m/app/d3/\" { policy = \"deny\" }'
check "a policy" consul_call c PUT /v1/acl/policy "{\"Name\": \"most\", \"Rules\": \"$rules\"}"
TOKEN=$(consul_call c PUT /v1/acl/token '{"Policies": [{"Name": "most"}]}' | jq -r .SecretID)
export TOKEN
equal "the count" 858 "$(count_deleted "$(consul_uri c /m)?token=env:TOKEN" /app)"
equal "the hidden keys" 143 "$("$KVMIRROR_RELEASE" store list "$uri" /app | wc -l)"
echo PASS
