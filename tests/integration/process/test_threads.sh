#!/usr/bin/env bash
# test_threads.sh: whole routes under the thread sanitizer (KVMIRROR is that
# build), while clients read from the admin endpoint without a break. The loop
# answers them, and meanwhile the worker runs the routes' jobs.
#
# Some data races last only as long as one job. Several routes therefore restart
# several times.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/stores.bash"
need curl sqlite3
cd "$T" || exit 1
export XDG_RUNTIME_DIR=$T
export TSAN_OPTIONS=${TSAN_OPTIONS:-}:halt_on_error=1:log_path=$T/race

ONE_WAY=(r1 r2 r3 r4)
ALL=("${ONE_WAY[@]}" there back)
free_ports 1
URL=http://127.0.0.1:${PORTS[0]}
for name in a "${ONE_WAY[@]}" left right; do
	KVMIRROR=$KVMIRROR_RELEASE store_start "$name" sqlite
done
echo "the-token-of-this-test" >token
{
	echo "state: $T/s.db"
	echo "admin: {listen: '${URL#*//}', token_file: $T/token}"
	echo "routes:"
	for name in "${ONE_WAY[@]}"; do
		echo "  - {name: $name, source: '$(store_uri a /app)', target: '$(store_uri "$name" /app)'}"
	done
	echo "  - {name: there, source: '$(store_uri left /app)', target: '$(store_uri right /app)'}"
	echo "  - {name: back, source: '$(store_uri right /app)', target: '$(store_uri left /app)'}"
} >c.yaml

no_race() {
	compgen -G 'race.*' >/dev/null || return 0
	cat race.*
	fail "the thread sanitizer has found a fault"
}

# command_all WHAT: gives the order to every route.
command_all() {
	local name code

	for name in "${ALL[@]}"; do
		curl -sSf --noproxy '*' -o /dev/null --oauth2-bearer "$(<token)" \
			--json '{}' "$URL/api/v1/routes/$name/$1"
		code=$?
		no_race
		equal "$1 $name" 0 "$code"
	done
}

is_mirrored() {
	local name

	for name in "${ONE_WAY[@]}"; do
		[ "$(store_dump a /app)" = "$(store_dump "$name" /app)" ] || return
	done
	[ "$(store_dump left /app)" = "$(store_dump right /app)" ]
}
api_says_all_follow() {
	[ "$(curl -sf --noproxy '*' "$URL/api/v1/status" |
		grep -o '"phase":"FOLLOWING"' | wc -l)" = "${#ALL[@]}" ]
}
settled_or_ended() { proc_ended agent || { is_mirrored && api_says_all_follow; }; }
settle_without_race() {
	await 60 settled_or_ended
	no_race
	proc_alive agent || fail "the agent has ended"
}

# change_sources N: at the source, and at both sides of the pair.
change_sources() {
	store_fill a /app 1 20 "value$1"
	store_del a "/app/k$((100 + $1))"
	store_put left "/app/left$1" x
	store_put right "/app/right$1" x
}

note "the first copy"
store_fill a /app 1 200 first
store_fill left /app 1 50 first
agent_start agent run -c c.yaml
await 30 curl -sf --noproxy '*' "$URL/livez"
# curl repeats the request for each number of the range.
for path in metrics api/v1/status; do
	proc_start "${path##*/}" sh -c 'exec curl -s --noproxy "*" --rate 100/s "$0" >/dev/null' \
		"$URL/$path?[1-1000000]"
done
settle_without_race

note "following"
change_sources 0
settle_without_race

for round in 1 2 3; do
	note "restarts, round $round"
	command_all pause
	change_sources "$round"
	command_all resume
	settle_without_race
	command_all reconcile
	settle_without_race
done
command_all verify
settle_without_race

proc_alive metrics && proc_alive status || fail "a client has stopped reading"
proc_stop agent
code=$?
no_race
equal "the exit code after SIGTERM" 0 "$code"
