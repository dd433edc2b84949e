#!/usr/bin/env bash
# test_shared_leases.sh: a leased key passes between two routes that share a target.
# The store shows each route the other's lease as a client's.
. "$(dirname "$0")/../../fixtures/lib.sh"

need_etcd
need_zk
need_consul
need jq
cd "$T" || exit 1
etcd_start e
zk_start z
consul_start c

km() { "$KVMIRROR_RELEASE" "$@" -c conf.yaml; }
catch_up() {
	check "wait for one" km wait one --timeout 60
	check "wait for two" km wait two --timeout 60
}
# source_puts ROUTE KEY VALUE [--lease=ID]
source_puts() { ectl e put "/$CASE/$1$2" "${@:3}" >/dev/null || fail "put $*"; }
source_deletes() { ectl e del "/$CASE/$1$2" >/dev/null || fail "del $*"; }
target_lacks() {
	"$KVMIRROR_RELEASE" store exists "$TARGET" "$1"
	[ "$?" = 1 ]
}
index_of() { "$KVMIRROR_RELEASE" store get "$TARGET" "$1" --json | jq .index; }

# start_routes NAME STORE LEASES LEASES [OPTIONS]: any false conflict stops a route.
start_routes() {
	CASE=$1 TARGET=$2/$1/target${5:-}
	note "$TARGET, with leases: $3 and $4"
	cat >conf.yaml <<-END
		state: $T/$CASE.state
		routes:
		- {name: one, source: '$(etcd_uri e "/$CASE/one")', target: '$TARGET',
		   leases: $3, conflict: stop}
		- {name: two, source: '$(etcd_uri e "/$CASE/two")', target: '$TARGET',
		   leases: $4, conflict: stop}
	END
	source_puts one /only-one 1
	source_puts two /only-two 2
	agent_start agent run -c conf.yaml
	await 30 km health
	catch_up
}
stop_routes() {
	catch_up
	equal "conflicts and foreign keys" 0 \
		"$(km status --json | jq '[.routes[] | .conflicts, .foreign] | add')"
	proc_stop agent || fail "the agent ended with $?"
}

# override KEY: the first route's leased key hides a plain one of the second.
override() {
	source_puts one "$1" team --lease="$LEASE"
	catch_up
	source_puts two "$1" default
	catch_up
	check "the first route wins" key_is "$TARGET" "$1" team
}

first_route_gives_up() {
	LEASE=$(grant_lease)
	override /replaced
	check "revoke" ectl e lease revoke "$LEASE"
	await 30 key_is "$TARGET" /replaced default

	LEASE=$(grant_lease)
	override /lock
	check "pause" km ctl pause two
	source_deletes one /lock
	await 30 target_lacks /lock
	source_deletes two /lock
	check "resume" km ctl resume two
	catch_up
	check "a dead lock stays away" target_lacks /lock
}

# A copy that stayed on the second route's lease would end with that lease.
first_route_takes_over() {
	local before

	LEASE=$(grant_lease)
	source_puts two /differs old --lease="$LEASE"
	source_puts two /equal same --lease="$LEASE"
	catch_up
	before=$(index_of /equal)
	source_puts one /differs new --lease="$(grant_lease)"
	source_puts one /equal same --lease="$(grant_lease)"
	catch_up
	check "the new value" key_is "$TARGET" /differs new
	check "the equal value" key_is "$TARGET" /equal same
	[ "$(index_of /equal)" -gt "$before" ] || fail "the equal key was not put again"
}

expect_no_leased_key() {
	check "copy the keys without a lease" \
		"$KVMIRROR_RELEASE" sync "$TARGET" "sqlite:$T/$CASE.db" --leases skip
	check "they are all keys" "$KVMIRROR_RELEASE" diff "$TARGET" "sqlite:$T/$CASE.db"
}

for store in "$(etcd_uri e)" "$(zk_uri z)" "$(consul_uri c)"; do
	kind=${store%%:*}
	start_routes "$kind-1" "$store" keep drop
	first_route_gives_up
	stop_routes

	start_routes "$kind-2" "$store" drop keep
	first_route_takes_over
	expect_no_leased_key
	stop_routes

	start_routes "$kind-3" "$store" keep keep
	first_route_gives_up
	first_route_takes_over
	stop_routes
done

# Ten such names fill a session of 1,024 bytes.
start_routes full "$(zk_uri z)" keep keep '?max_session_bytes=1024'
note "copies that the first route has no room for remain on the second's account"
printf -v PADDING '%080d' 0
LEASE=$(grant_lease)
for i in {0..9}; do
	source_puts one "/a$i$PADDING" own --lease="$LEASE"
	source_puts two "/b$i$PADDING" old --lease="$LEASE"
done
catch_up
for i in {0..9}; do
	source_puts one "/b$i$PADDING" new --lease="$LEASE"
done
first_has_refused_all() { km status one --json | jq -e '.routes[0].quarantine == 10'; }
await 30 first_has_refused_all
check "status" km status one
! grep 'copies exceed' check.out || fail "a false alarm"
