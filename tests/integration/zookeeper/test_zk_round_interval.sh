#!/usr/bin/env bash
# test_zk_round_interval.sh: rounds read the znodes that a URI leaves out, so these
# count for the time between rounds.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_zk
cd "$T" || exit 1
zk_start z

check "the znodes" zk_do z < <(
	echo "fill /app/empty 500 0"
	for i in {1..100}; do
		printf 'put /app/p%s %020000d\nput /app/p%s/leaf 1\n' "$i" 0 "$i"
	done
)

mkfifo commands
exec {CLIENT}<>commands
proc_start members bash -c "exec '$ZKHAND' $(zk_endpoints z) <commands"
printf 'ephemeral /app/member%s up\n' {1..200} >&"$CLIENT"
echo 'say made' >&"$CLIENT"
await 30 grep -q made members.log

# interval_with OPTION VALUE: a restart begins a round.
interval_with() {
	local name=$2
	local pass=("$KVMIRROR" sync "$(zk_uri z "/app?$1=$2")" "sqlite:$name.db?attributes=drop" --state "$name.state")

	check "the first copy" "${pass[@]}"
	proc_start "$name" "${pass[@]}" --follow --log-level debug
	await 30 grep -q interval_s "$name.log"
	proc_stop "$name" || fail "sync ended with $?"
	INTERVAL=$(grep -m 1 interval_s "$name.log" | jq .interval_s)
}

# The target has fewer keys, so a round costs a little less.
stays_long_with() {
	interval_with "$@"
	((3 * INTERVAL > whole)) || fail "with $1=$2, the tree is compared every $INTERVAL s"
}

interval_with data all
whole=$INTERVAL
((whole > 200)) || fail "the whole tree is compared every $whole s"
stays_long_with data nonempty
stays_long_with data leaves
stays_long_with ephemerals skip
echo PASS
