#!/usr/bin/env bash
# test_dry_run_limits.sh: a dry run refuses the values that are too large for the
# server, as the real run does, and writes nothing to find that out.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_consul
need jq

# predicts NAME TARGET FITS TOO_LARGE INDEX: `INDEX NAME` prints the store's index.
predicts() {
	local sync=("$KVMIRROR" sync "dir:$T/$1.in" "$2" --state "$T/$1.state") before

	mkdir "$T/$1.in"
	head -c "$4" /dev/zero >"$T/$1.in/big"
	head -c "$3" /dev/zero >"$T/$1.in/fits"
	before=$("$5" "$1")
	refuse "$1: dry run" 1 "${sync[@]}" --dry-run
	grep -q '^quarantine /big.*over the limit' "$T/check.out" &&
		grep -q '^put /fits' "$T/check.out" || fail "$1: $(cat "$T/check.out")"
	equal "$1: index" "$before" "$("$5" "$1")"
	refuse "$1: real run" 1 "${sync[@]}"
	equal "$1: copied" /fits "$("$KVMIRROR" store list "$2")"
	proc_kill "$1"
}
indexes() { consul_call "$1" GET '/v1/kv/?recurse' | jq '.[].ModifyIndex'; }

etcd_start e
predicts e "$(etcd_uri e /app)" 1572500 1572850 server_revision
etcd_start e_raised --max-request-bytes=3000000
predicts e_raised "$(etcd_uri e_raised /app)" 2999700 2999990 server_revision
etcd_start e_lowered --max-request-bytes=100000
predicts e_lowered "$(etcd_uri e_lowered /app)" 99700 99990 server_revision
ETCD_MORE[e_lowered]+=' --max-request-bytes=200000'
etcd_restart e_lowered
check "after the limit was raised" "$KVMIRROR" sync "dir:$T/e_lowered.in" "$(etcd_uri e_lowered /app)" \
	--state "$T/e_lowered.state" --dry-run
consul_start c
predicts c "$(consul_uri c /app)" 524288 524289 indexes
CONSUL_LIMITS='kv_max_value_size = 1000000' consul_start raised
predicts raised "$(consul_uri raised /app)" 1000000 1000001 indexes

echo PASS
