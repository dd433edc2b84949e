#!/usr/bin/env bash
# test_zk_audit_interval.sh: audits read the znodes that a URI leaves out, so these
# count for the time between audits.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_zk
cd "$T" || exit 1
zk_start z

check "the znodes" zk_do z < <(
	echo "fill /app/empty 500 0"
	for i in {1..100}; do
		printf 'put /app/p%s %02000d\nput /app/p%s/leaf 1\n' "$i" 0 "$i"
	done
)

# interval_with DATA: a second pass audits the source.
interval_with() {
	local pass=("$KVMIRROR" sync "$(zk_uri z "/app?data=$1")" "sqlite:$1.db?attributes=drop" --state "$1.state")

	check "the first copy" "${pass[@]}"
	proc_start "$1" "${pass[@]}" --follow --log-level debug
	await 30 grep -q interval_s "$1.log"
	proc_stop "$1" || fail "sync ended with $?"
	INTERVAL=$(grep -m 1 interval_s "$1.log" | jq .interval_s)
}

interval_with all
whole=$INTERVAL
((whole > 300)) || fail "the whole tree is audited every $whole s"
for data in nonempty leaves; do
	interval_with "$data"
	equal "the interval with data=$data" "$whole" "$INTERVAL"
done
echo PASS
