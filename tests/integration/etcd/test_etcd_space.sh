#!/usr/bin/env bash
# test_etcd_space.sh: an etcd target that nobody compacts is noticed long before
# it is full, also with TLS and a user who has only a prefix.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need jq
cd "$T" || exit 1
export PASSWORD=mpw
ADVICE=--auto-compaction-retention

kv_standby() { "$KVMIRROR" "$@" -c app.yaml; }
standby_shows() { kv_standby status --json | jq -e ".routes[0] | $1"; }
revision() { ectl "$1" get / -w json | jq .header.revision; }
names_quota() { standby_shows '.health.reason | strings | contains("quota of 16.8 MB")'; }

# rewrite TIMES: each time, the target's history grows by half a MiB. Larger values
# would leave gaps in its file.
rewrite() {
	for _ in $(seq $((4 * $1))); do
		head -c 131072 /dev/urandom | "$KVMIRROR" store put sqlite:app.db /k - >/dev/null
		check "wait" kv_standby wait app --timeout 60s
	done
}

# fills_up SERVER OPTIONS: the options are those of its URI.
fills_up() {
	local target
	target="$(etcd_uri "$1" /m)?$2"

	cat >app.yaml <<-END
		state: $1.state
		routes:
		- {name: app, source: 'sqlite:app.db', target: '$target'}
	END
	put_key sqlite:app.db /k 1
	agent_start agent run -c app.yaml
	check "wait" kv_standby wait app
	check "a new target" standby_shows '.space_reason == null'

	note "$1: a small target gets a warning"
	rewrite 6
	await 70 standby_shows '.space_reason | strings | contains("never been compacted")'
	check "its health" standby_shows '.health.level == "fine"'
	"$KVMIRROR" inspect sqlite:app.db "$target" >inspect.out 2>&1
	check "inspect" grep -qe "$ADVICE" inspect.out

	note "$1: at half of its quota, the route is degraded"
	rewrite 12
	await 70 standby_shows '.health.level == "degraded"'
	check "the reason" standby_shows ".health.reason | contains(\"16.8 MB\") and contains(\"$ADVICE\")"
	check "the target accepts writes" ectl "$1" put /other 1
	check "kvmirror has compacted nothing" ectl "$1" get / --rev 1

	note "$1: the warning ends when the target is compacted"
	put_key sqlite:app.db /k 2
	check "wait" kv_standby wait app
	check "compact" ectl "$1" compact --physical "$(revision "$1")"
	check "defrag" ectl "$1" defrag
	rewrite 1
	await 70 standby_shows '.space_reason == null and .health.level == "fine"'

	note "$1: it is degraded again if one compaction was all"
	for _ in {1..26}; do
		names_quota >/dev/null || rewrite 1
	done
	await 70 names_quota
	stop_agent
}

use_etcd 3.4
etcd_start plain --quota-backend-bytes $((16 << 20))
fills_up plain ''

use_etcd 3.5
etcd_start secure --tls --quota-backend-bytes $((16 << 20))
etcd_auth secure
fills_up secure "ca=$T/certs/ca.pem&user=m&password=env:PASSWORD"
echo PASS
