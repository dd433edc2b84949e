#!/usr/bin/env bash
# test_pair_order.sh: after any reload, the first route of a pair wins conflicts.
. "$(dirname "$0")/../../fixtures/lib.sh"

cd "$T" || exit 1

# pair_in_order FIRST SECOND [SETTING OF THE FIRST]: a route has its source's name.
pair_in_order() {
	cat >conf.yaml <<-END
		state: $T/state.db
		routes:
		  - {name: $1, source: 'sqlite:$1.db', target: 'sqlite:$2.db'${3:+, $3}}
		  - {name: $2, source: 'sqlite:$2.db', target: 'sqlite:$1.db'}
	END
}

for_both_routes() {
	local route

	for route in a b; do
		check "$* $route" "$KVMIRROR" "$@" "$route" -c conf.yaml
	done
}

write_at_both() {
	local store

	for store in a b; do
		check put "$KVMIRROR" store put "sqlite:$store.db" "$1" "$store"
	done
}

# conflict_is_won_by STORE KEY
conflict_is_won_by() {
	for_both_routes wait
	for_both_routes ctl pause
	write_at_both "$2"
	for_both_routes ctl resume
	await 10 key_is sqlite:a.db "$2" "$1"
	await 10 key_is sqlite:b.db "$2" "$1"
}

write_at_both /first
pair_in_order a b
agent_start agent run -c conf.yaml
await 30 key_is sqlite:b.db /first a

note "a reload that restarts the first route"
pair_in_order a b 'max_delete: 77'
check reload "$KVMIRROR" ctl reload -c conf.yaml
grep -q 'restarted: a' check.out || fail "$(cat check.out)"
conflict_is_won_by a /restarted
pair_in_order a b
check reload "$KVMIRROR" ctl reload -c conf.yaml
for_both_routes wait

note "a reload that swaps the routes"
pair_in_order b a
check reload "$KVMIRROR" ctl reload -c conf.yaml
equal "reordered routes" 2 "$(grep -c 'reordered: ' check.out)"
conflict_is_won_by b /swapped
proc_stop agent || fail "the agent ended with $?"
