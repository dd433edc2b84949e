#!/usr/bin/env bash
# test_hot_key.sh: while one key keeps the writes to a distant etcd from
# overlapping, each has up to 512 KiB, and whole transactions.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need jq
etcd_start near
etcd_start far
read -r port _ <<<"${ETCD_PORTS[far]}"
line_start line "$port" 50
ask_hot_route() { check "$*" "$KVMIRROR_RELEASE" "$@" --state "$T/state"; }

# add_jobs N: a transaction with five jobs of 10,000 bytes, and the counter.
add_jobs() {
	check "a transaction" ectl near txn < <(
		echo
		for job in 1 2 3 4 5; do printf 'put /app/job/%s-%s %010000d\n' "$1" "$job" 0; done
		printf 'put /app/counter %s\n\n\n' "$1"
	)
}

add_jobs 0
agent_start agent sync "$(etcd_uri near /app)" "etcd://127.0.0.1:${LINE_PORT[line]}/app" \
	--follow --state "$T/state"
ask_hot_route wait
add_jobs 1 # the route learns the round trip from this write
ask_hot_route wait
ask_hot_route ctl pause
for n in {2..41}; do add_jobs "$n"; done
ask_hot_route ctl resume
ask_hot_route wait

ectl far get --prefix /app/job/ --keys-only -w json |
	jq '[.kvs | group_by(.mod_revision)[] | length]' >"$T/writes"
equal "the jobs" 210 "$(jq add "$T/writes")"
equal "the largest write" 50 "$(jq max "$T/writes")"
equal "parts of a transaction" 0 "$(jq 'map(. % 5) | add' "$T/writes")"

note "long names fill a write with their guards, and it still ends between transactions"
add_names() {
	check "a transaction" ectl near txn < <(
		printf '\nput /app/counter %s\n' "$1"
		for job in {1..100}; do printf 'put /app/name/%s-%0120d 1\n' "$1" "$job"; done
		printf '\n\n'
	)
}
ask_hot_route ctl pause
for n in {100..199}; do add_names "$n"; done
ask_hot_route ctl resume
ask_hot_route wait
ectl far get --prefix /app/name/ --keys-only -w json |
	jq '[.kvs | group_by(.mod_revision)[] | length]' >"$T/writes"
equal "the names" 10000 "$(jq add "$T/writes")"
equal "parts of a transaction" 0 "$(jq 'map(. % 100) | add' "$T/writes")"
check "no write is above 1 MiB" jq -e 'max < 2100' "$T/writes"
echo PASS
