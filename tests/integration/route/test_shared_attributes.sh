#!/usr/bin/env bash
# test_shared_attributes.sh: a key passes between two routes that share a target. Only
# the route from Consul reads the flags there, so their hashes of one copy differ.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/two_routes.bash"

need_consul
need jq
cd "$T" || exit 1
consul_start c

consul_puts() { check "put $1" consul_call c PUT "/v1/kv/$CASE/source$1?flags=42" "$2"; }
consul_deletes() { check "delete $1" consul_call c DELETE "/v1/kv/$CASE/source$1"; }
file_puts() { put_key "$FILE" "$@"; }
file_deletes() { check "delete $1" "$KVMIRROR_RELEASE" store delete "$FILE" "$1"; }

# start_in_order consul|file consul|file
start_in_order() {
	local -A sources

	CASE=$1-first FILE=sqlite:$T/$1-first.db TARGET=$(consul_uri c "/$1-first/target")
	sources=([consul]=$(consul_uri c "/$CASE/source") [file]=$FILE)
	consul_puts /only-consul 1
	file_puts /only-file 2
	start_both "$CASE" "source: '${sources[$1]}'" "source: '${sources[$2]}'"
}

note "the route with flags gives keys up"
start_in_order consul file
for key in /replaced /gone; do
	file_puts "$key" default
	await 30 key_is "$TARGET" "$key" default
	consul_puts "$key" team
	await 30 key_is "$TARGET" "$key" team
done
consul_deletes /replaced
await 30 key_is "$TARGET" /replaced default
check "pause" with_two_routes ctl pause two
consul_deletes /gone
check "wait" with_two_routes wait one --timeout 60
file_deletes /gone
check "resume" with_two_routes ctl resume two
await 30 neither_has_copy /gone
stop_both

note "the route without flags takes keys over, and gives them back"
start_in_order file consul
consul_puts /differs default
consul_puts /equal same
wait_for_both
file_puts /differs team
file_puts /equal same
wait_for_both
check "the first route wins" key_is "$TARGET" /differs team
file_deletes /differs
file_deletes /equal
await 30 key_is "$TARGET" /differs default
copy_has_flags() { consul_call c GET "/v1/kv/$CASE/target$1" | jq -e '.[0].Flags == 42'; }
await 30 copy_has_flags /differs
await 30 copy_has_flags /equal
stop_both
