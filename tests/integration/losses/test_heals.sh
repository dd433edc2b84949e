#!/usr/bin/env bash
# test_heals.sh: a running mirror puts lost copies back by itself, and asks about
# newer values. A first copy notices that it has met an earlier one.
#
# Rounds are a second apart here. simulation/stories-heals has the default times.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
need_zk
need_consul
cd "$T" || exit 1

consul_plan consul
consul_launch consul
zk_start zk
etcd_start etcd
consul_ready consul

heals() {
	local from=$1 to=$2 i

	for i in {10..39}; do
		check "put" "$KVMIRROR_RELEASE" store put "$from" "/k$i" 1
	done
	rm -f run.state*
	cat >run.yaml <<-END
		state: $T/run.state
		routes:
		  - {name: app, source: "$from", target: "$to", verify: {every: 1s}}
	END
	agent_start agent run -c run.yaml
	check "wait" "$KVMIRROR" wait -c run.yaml

	check "the loss" "$KVMIRROR_RELEASE" store delete "$to" /k20
	await 60 key_is "$to" /k20 1
	await 30 run_field_is verify.repaired.keys 1

	check "the edit" "$KVMIRROR_RELEASE" store put "$to" /k21 newer
	await 60 run_field_is advice.reason target_is_newer
	refuse "wait" 1 "$KVMIRROR" wait -c run.yaml
	check "the edit stays" key_is "$to" /k21 newer
	check "refill" "$KVMIRROR" refill app -c run.yaml
	check "the source has the edit" key_is "$from" /k21 newer
	check "wait" "$KVMIRROR" wait -c run.yaml
	proc_stop agent || fail "run ended with $?"
}

notices_earlier_copy() {
	local pass=("$KVMIRROR" sync "$1" "$2" --state fresh.state)

	rm -f fresh.state*
	check "the delete" "$KVMIRROR_RELEASE" store delete "$1" /k30
	refuse "the first pass" 1 "${pass[@]}"
	said "an earlier copy"
	refuse "the next pass" 1 "${pass[@]}"
	check "the key waits" key_is "$2" /k30 1
	check "the answer" "${pass[@]}" --delete all
	refuse "the key is deleted" 1 "$KVMIRROR_RELEASE" store exists "$2" /k30
}

try_stores() {
	note "$1 to $2"
	heals "$1" "$2"
	notices_earlier_copy "$1" "$2"
}

try_stores "$(etcd_uri etcd /a)" "$(zk_uri zk /a)"
try_stores "$(zk_uri zk /b)" "$(consul_uri consul /b)"
try_stores "$(consul_uri consul /c)" "$(etcd_uri etcd /c)"
echo PASS
