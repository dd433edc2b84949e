#!/usr/bin/env bash
# test_consul_garbled.sh: Consul lists a name that is not UTF-8 with U+FFFD. Every
# command reports such a key. Names that really have U+FFFD are copied.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_consul
need jq
consul_start c
etcd_start e
SOURCE=$(consul_uri c /app) TARGET=$(etcd_uri e /app)
FFFD=$'\xef\xbf\xbd'

change_in_consul() { equal "$*" true "$(consul_call c "$1" "/v1/kv/app/$2" "${3:-}")"; }
reports_bad_utf8() {
	refuse "$1" 1 "$KVMIRROR" "$@"
	said_like 'caf.*not valid UTF-8'
}
has_copy() { [ "$(ectl e get "/app/$1" --print-value-only)" = "$2" ]; }
has_quarantined() {
	kv_run status --json |
		jq -e ".routes[0] | .phase == \"FOLLOWING\" and .quarantine == $1"
}

# With so many keys, values are read by prefix.
for i in {1..40}; do
	change_in_consul PUT "caf$i" "$i"
done
for i in {1..8}; do
	change_in_consul PUT "a$i" "$i"
done
change_in_consul PUT caf%E9 latin-1
change_in_consul PUT caf%EF%BF%BD real
change_in_consul PUT what%EF%BF%BD%3F real

reports_bad_utf8 sync "$SOURCE" "$TARGET" --state "$T/sync.state" --dry-run
reports_bad_utf8 sync "$SOURCE" "$TARGET" --state "$T/sync.state"
refuse "sync again" 1 "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$T/sync.state"
reports_bad_utf8 diff "$SOURCE" "$TARGET"
reports_bad_utf8 store tree "$SOURCE"
reports_bad_utf8 store list "$SOURCE"
check "a real U+FFFD" has_copy "caf$FFFD" real
check "a name that only looks garbled" has_copy "what$FFFD?" real
change_in_consul DELETE caf%E9
check "sync without it" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$T/sync.state"
change_in_consul PUT caf%E9 latin-1

cat >"$T/run.yaml" <<-END
	state: $T/run.state
	routes:
	  - {name: app, source: "$SOURCE", target: "$TARGET"}
END
agent_start agent run -c "$T/run.yaml"
await 60 has_quarantined 1
refuse "cutover" 1 kv_run cutover app --quiet 0.1
said_like '1 in quarantine.*such as /caf'
kv_run status --list quarantine >"$T/check.out"
said_like 'caf.*not valid UTF-8'

note "such keys come and go while the route follows"
change_in_consul PUT d%E9j%E0/vu latin-1
await 60 has_quarantined 2
change_in_consul PUT caf%EF%BF%BD changed
await 60 has_copy "caf$FFFD" changed
change_in_consul DELETE caf%E9
await 60 has_quarantined 1
change_in_consul DELETE d%E9j%E0/vu
await 60 has_quarantined 0
check "cutover" kv_run cutover app --quiet 0.1
proc_stop agent || fail "run ended with $?"

echo PASS
