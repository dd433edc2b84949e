#!/usr/bin/env bash
# test_shared_leases.sh: a leased key passes between two routes that share a target.
# The store shows each route the other's lease as a client's.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/two_routes.bash"

need_etcd
need_zk
need_consul
need jq
cd "$T" || exit 1
etcd_start e
zk_start z
consul_start c

# put_for ROUTE KEY VALUE [--lease=ID]
put_for() { ectl e put "/$CASE/$1$2" "${@:3}" >/dev/null || fail "put $*"; }
delete_for() { ectl e del "/$CASE/$1$2" >/dev/null || fail "del $*"; }
index_of_copy() { "$KVMIRROR_RELEASE" store get "$TARGET" "$1" --json | jq .index; }

# start_with_leases CASE STORE LEASES_OF_ONE LEASES_OF_TWO [URI_OPTIONS]
start_with_leases() {
	CASE=$1 TARGET=$2/$1/target${5:-}
	note "$TARGET, with leases: $3 and $4"
	put_for one /only-one 1
	put_for two /only-two 2
	start_both "$CASE" "source: '$(etcd_uri e "/$CASE/one")', leases: $3" \
		"source: '$(etcd_uri e "/$CASE/two")', leases: $4"
}

# override_default KEY: the first route's leased key hides a plain one of the second.
override_default() {
	put_for one "$1" team --lease="$LEASE"
	wait_for_both
	put_for two "$1" default
	wait_for_both
	check "the first route wins" key_is "$TARGET" "$1" team
}

first_route_gives_up() {
	LEASE=$(grant_lease)
	override_default /replaced
	check "revoke" ectl e lease revoke "$LEASE"
	await 30 key_is "$TARGET" /replaced default

	LEASE=$(grant_lease)
	override_default /lock
	check "pause" with_two_routes ctl pause two
	delete_for one /lock
	await 30 neither_has_copy /lock
	delete_for two /lock
	check "resume" with_two_routes ctl resume two
	wait_for_both
	check "a dead lock stays away" neither_has_copy /lock
}

# A copy that stayed on the second route's lease would end with that lease.
first_route_takes_over() {
	local before

	LEASE=$(grant_lease)
	put_for two /differs old --lease="$LEASE"
	put_for two /equal same --lease="$LEASE"
	wait_for_both
	before=$(index_of_copy /equal)
	put_for one /differs new --lease="$(grant_lease)"
	put_for one /equal same --lease="$(grant_lease)"
	wait_for_both
	check "the new value" key_is "$TARGET" /differs new
	check "the equal value" key_is "$TARGET" /equal same
	[ "$(index_of_copy /equal)" -gt "$before" ] || fail "the equal key was not put again"
}

# The hand-over names the copy's version, so the second route takes it for no client's.
first_route_excludes() {
	LEASE=$(grant_lease)
	override_default /excluded
	sed -i '/name: one/s|}$|, exclude: [/excluded]}|' "$T/two-routes.yaml"
	check "reload" with_two_routes ctl reload
	await 30 key_is "$TARGET" /excluded default
}

expect_no_leased_key() {
	check "copy the keys without a lease" \
		"$KVMIRROR_RELEASE" sync "$TARGET" "sqlite:$T/$CASE.db" --leases skip
	check "they are all keys" "$KVMIRROR_RELEASE" diff "$TARGET" "sqlite:$T/$CASE.db"
}

for store in "$(etcd_uri e)" "$(zk_uri z)" "$(consul_uri c)"; do
	kind=${store%%:*}
	start_with_leases "$kind-1" "$store" keep drop
	first_route_gives_up
	stop_both

	start_with_leases "$kind-2" "$store" drop keep
	first_route_takes_over
	expect_no_leased_key
	stop_both

	start_with_leases "$kind-3" "$store" keep keep
	first_route_gives_up
	first_route_takes_over
	first_route_excludes
	stop_both
done

# Ten such names fill a session of 1,024 bytes.
start_with_leases full "$(zk_uri z)" keep keep '?max_session_bytes=1024'
note "copies that the first route has no room for remain on the second's account"
printf -v PADDING '%080d' 0
LEASE=$(grant_lease)
for i in {0..9}; do
	put_for one "/a$i$PADDING" own --lease="$LEASE"
	put_for two "/b$i$PADDING" old --lease="$LEASE"
done
wait_for_both
for i in {0..9}; do
	put_for one "/b$i$PADDING" new --lease="$LEASE"
done
first_has_refused_all() { with_two_routes status one --json | jq -e '.routes[0].quarantine == 10'; }
await 30 first_has_refused_all
check "status" with_two_routes status one
! grep 'copies exceed' check.out || fail "a false alarm"
