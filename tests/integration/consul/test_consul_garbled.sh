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

change() { equal "$*" true "$(consul_call c "$1" "/v1/kv/app/$2" "${3:-}")"; }
said() { grep -q "$1" "$T/check.out" || fail "no '$1' in: $(cat "$T/check.out")"; }
reports() {
	refuse "$1" 1 "$KVMIRROR" "$@"
	said 'caf.*not valid UTF-8'
}
has_copy() { [ "$(ectl e get "/app/$1" --print-value-only)" = "$2" ]; }
ctl() { "$KVMIRROR" "$@" -c "$T/run.yaml"; }
has_quarantined() {
	ctl status --json |
		jq -e ".routes[0] | .phase == \"FOLLOWING\" and .quarantine == $1"
}

# With so many keys, values are read by prefix.
for i in {1..40}; do
	change PUT "caf$i" "$i"
done
for i in {1..8}; do
	change PUT "a$i" "$i"
done
change PUT caf%E9 latin-1
change PUT caf%EF%BF%BD real
change PUT what%EF%BF%BD%3F real

reports sync "$SOURCE" "$TARGET" --state "$T/sync.state" --dry-run
reports sync "$SOURCE" "$TARGET" --state "$T/sync.state"
refuse "sync again" 1 "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$T/sync.state"
reports diff "$SOURCE" "$TARGET"
reports store tree "$SOURCE"
reports store list "$SOURCE"
check "a real U+FFFD" has_copy "caf$FFFD" real
check "a name that only looks garbled" has_copy "what$FFFD?" real
change DELETE caf%E9
check "sync without it" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$T/sync.state"
change PUT caf%E9 latin-1

cat >"$T/run.yaml" <<-END
	state: $T/run.state
	routes:
	  - {name: app, source: "$SOURCE", target: "$TARGET"}
END
agent_start agent run -c "$T/run.yaml"
await 60 has_quarantined 1
refuse "cutover" 1 ctl cutover app --quiet 0.1
said '1 in quarantine.*such as /caf'
ctl status --list quarantine >"$T/check.out"
said 'caf.*not valid UTF-8'

note "such keys come and go while the route follows"
change PUT d%E9j%E0/vu latin-1
await 60 has_quarantined 2
change PUT caf%EF%BF%BD changed
await 60 has_copy "caf$FFFD" changed
change DELETE caf%E9
await 60 has_quarantined 1
change DELETE d%E9j%E0/vu
await 60 has_quarantined 0
check "cutover" ctl cutover app --quiet 0.1
proc_stop agent || fail "run ended with $?"

echo PASS
