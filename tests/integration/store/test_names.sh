#!/usr/bin/env bash
# test_names.sh: host names, for etcd, ZooKeeper and Consul. The test has network
# and mount namespaces of its own, so no query leaves it.
#
#   kvmirror --query--> name_server.py
#       `--> address_relay.py at the name's address --> the server at 127.0.0.1
#
# A lookup without an answer takes 150 s here, which is longer than any wait of
# the test. test_zk_kerberos.sh checks that a principal has the host's name.
if [ -z "${KVTEST_OWN_NETWORK:-}" ]; then
	OWN=(unshare --net --mount)
	[ "$(id -u)" = 0 ] || OWN+=(--map-root-user)
	if "${OWN[@]}" true 2>/dev/null; then
		KVTEST_OWN_NETWORK=1 exec "${OWN[@]}" bash "$0"
	fi
fi
. "$(dirname "$0")/../../fixtures/lib.sh"
[ -n "${KVTEST_OWN_NETWORK:-}" ] || skip "cannot make network and mount namespaces"
need python3 ip ss openssl jq
need_etcd
need_zk
need_consul
cd "$T" || exit 1
export XDG_STATE_HOME=$T/xdg
unset "${!http_@}" "${!HTTP_@}" all_proxy ALL_PROXY RES_OPTIONS LOCALDOMAIN

KINDS='etcd zk consul'
declare -A PORT

own_file() {
	cat >"$1"
	mount --bind "$1" "/etc/$1" || skip "cannot replace /etc/$1 in a mount namespace"
}
ip link set lo up || skip "no loopback device in a network namespace"
own_file nsswitch.conf <<<'hosts: files dns'
own_file resolv.conf <<-END
	nameserver 127.0.0.1
	search corp.test
	options timeout:30 attempts:5
END
# The certificate is valid for localhost and 127.0.0.1.
own_file hosts <<-END
	127.0.0.1 $HOSTNAME in-hosts
	127.0.0.9 localhost
END

# tool_start NAME TOOL ARGUMENT...
tool_start() {
	: >"$1.log"
	proc_start "$1" python3 "$FIXTURES/../tools/$2.py" "${@:3}"
	await 30 grep -q '^ready$' "$1.log"
}
# relay_start ADDRESS [OPTION...]: the process is named like its address.
relay_start() { tool_start "$1" address_relay "${@:2}" "$1" "${PORT[@]}"; }
# name_is NAME ADDRESS... or name_is NAME silent
name_is() { echo "$*" >>zone; }
queries() { grep -c "$1" names.log; }

# uri KIND HOST
uri() { echo "$1://$2:${PORT[$1]}/app"; }

touch zone
tool_start names name_server zone
etcd_start etcd
zk_start zk
consul_start consul
PORT=([etcd]=${ETCD_PORTS[etcd]%% *} [zk]=${ZK_PORT[zk]} [consul]=${CONSUL_PORT[consul]})

# ---- commands ----------------------------------------------------------------

# reachable HOST: every kind of store can be written at this host.
reachable() {
	for kind in $KINDS; do
		check "$kind at $1" "$KVMIRROR" store put "$(uri "$kind" "$1")" /k v
	done
}

# lookup_fails_with TEXT ARGUMENT...: the command does not wait for a lookup to end.
lookup_fails_with() {
	refuse "$1" 3 timeout 100 "$KVMIRROR" "${@:2}" --timeout 1500ms
	grep -q "$1" check.out || fail "${*:2}: expected '$1': $(cat check.out)"
}

note "an IP address and a name in /etc/hosts need no name server"
before=$(queries .)
reachable 127.0.0.1
reachable in-hosts
equal "queries" "$before" "$(queries .)"

note "a search domain, and a name whose first address refuses"
name_is short.corp.test 127.0.0.1
reachable short
relay_start 127.0.0.2
name_is several.test ::1 127.0.0.3 127.0.0.2
reachable several.test

note "the refusal does not disturb Consul's other connections"
seq 2000 | jq -n '[inputs | {key: "k\(.)", value: "v"}] | from_entries' >many.json
check "a copy" "$KVMIRROR" sync file:many.json "$(uri consul several.test)-many" \
	--stateless --log-level debug
equal "retries" "" "$(grep trouble check.out)"

if ip -6 address show lo | grep -q ::1; then
	note "IPv6"
	relay_start ::1
	name_is six.test ::1
	reachable six.test
	reachable '[::1]'
	proc_kill ::1
fi

note "errors say that it was the lookup"
name_is dead.test silent
for kind in $KINDS; do
	lookup_fails_with 'unknown.test.*the name lookup failed' \
		store put "$(uri "$kind" unknown.test)?timeout_ms=400" /k v
	lookup_fails_with 'dead.test.*the name lookup timed out' \
		store put "$(uri "$kind" dead.test)?timeout_ms=400" /k v
done
lookup_fails_with 'the name lookup failed' status --admin http://unknown.test:1
lookup_fails_with 'the name lookup timed out' status --admin http://dead.test:1

note "TLS asks for the name, and checks the certificate against it"
check "certificates" "$FIXTURES/make_certs.sh" certs
relay_start 127.0.0.9 --certs certs
name_is other.test 127.0.0.9
for kind in $KINDS; do
	tls=":${PORT[$kind]}/app?ca=certs/ca.pem"
	: >127.0.0.9.log
	check "$kind" "$KVMIRROR" store put "${kind}s://localhost$tls" /k v
	check "$kind with server_name" "$KVMIRROR" store put \
		"${kind}s://other.test$tls&server_name=localhost" /k v
	equal "$kind: SNI" 'SNI localhost' "$(grep SNI 127.0.0.9.log | sort -u)"
	lookup_fails_with certificate store put "${kind}s://other.test$tls" /k v
done
proc_kill 127.0.0.9

# ---- an agent ----------------------------------------------------------------

change_is() {
	[ "$("$KVMIRROR_RELEASE" store get "$(uri "$1" 127.0.0.1)" /change)" = "$2" ]
}

list_has_value() { [ "$(zk_do zk <<<'get /app-list/change')" = "$1" ]; }

# change_arrives [KIND...]
CHANGES=0
change_arrives() {
	CHANGES=$((CHANGES + 1))
	check "a change" "$KVMIRROR_RELEASE" store put sqlite:source.db /change "$CHANGES"
	for kind in ${*:-$KINDS}; do
		await 10 change_is "$kind" "$CHANGES"
	done
	[ $# -gt 0 ] || await 10 list_has_value "$CHANGES"
}

# succeeds_once FUNCTION: unlike await, this shows why a wait in it has failed.
succeeds_once() {
	for _ in {1..10}; do
		"$1" && return
	done
	fail "never true: $1"
}

quoted_route() { echo "  - {name: $1, source: '$2', target: '$3'}"; }

note "names without an answer delay no other name"
name_is store.test 127.0.0.2
CONSUL="consul://store.test:${PORT[consul]}"
{
	echo "state: state.db"
	echo "routes:"
	for kind in $KINDS; do
		name_is "dead-$kind.test" silent
		quoted_route "dead-$kind" "$(uri "$kind" "dead-$kind.test")" "sqlite:dead-$kind.db"
	done
	quoted_route etcd sqlite:source.db "$(uri etcd store.test)?timeout_ms=3s"
	# libzookeeper writes to a single server, and our own client to a list.
	quoted_route zk sqlite:source.db "$(uri zk store.test)?timeout_ms=3s"
	quoted_route zk-list sqlite:source.db \
		"$(uri zk "store.test:${PORT[zk]},dead-zk.test")-list?timeout_ms=3s"
	quoted_route consul sqlite:source.db "$CONSUL/app?timeout_ms=3s"
	quoted_route from-consul "$CONSUL/other?timeout_ms=3s" sqlite:from-consul.db
} >agent.yaml
check "a source" "$KVMIRROR_RELEASE" store put sqlite:source.db /change 0
agent_start agent run -c agent.yaml --log-level debug
change_arrives

note "a working connection needs no lookup"
# On a busy machine, a call may time out and get a new connection.
changes_need_no_lookup() {
	local before

	before=$(queries store.test)
	change_arrives
	change_arrives
	[ "$(queries store.test)" = "$before" ]
}
await 10 changes_need_no_lookup

note "a failed connection looks the name up again"
relay_start 127.0.0.3
name_is store.test 127.0.0.3
proc_kill 127.0.0.2
change_arrives
# Otherwise a late write over the old connection could still be done.
equal "sessions of libzookeeper" 1 "$(grep 'session establishment complete' agent.log |
	grep -o 'sessionId=0x[0-9a-f]*' | sort -u | wc -l)"

note "Consul's other connections to an address that has gone silent are given up"
relay_start 127.0.0.4
name_is store.test 127.0.0.4
proc_freeze 127.0.0.3
change_arrives consul
equal "connections" "" "$(ss -Htn state established dst "127.0.0.3:${PORT[consul]}")"
proc_kill 127.0.0.3
change_arrives

note "each address of a name is tried"
name_is store.test 127.0.0.5 127.0.0.6
relay_start 127.0.0.5
proc_kill 127.0.0.4
change_arrives
relay_start 127.0.0.6
proc_kill 127.0.0.5
change_arrives

note "the address of a withdrawn name is not used, as another server may get it"
has_no_address() {
	"$KVMIRROR_RELEASE" status -c agent.yaml --json |
		jq -e --arg name "$1" '.routes[] | select(.name == $name) | .error | test("lookup failed")' >/dev/null
}
has_queries() { [ "$(queries '^store.test$')" -ge "$1" ]; }
# libzookeeper may still be closing.
old_address_is_left_alone() {
	relay_start 127.0.0.6
	await 30 has_queries $(($(queries '^store.test$') + 20))
	proc_kill 127.0.0.6
	! grep -q connection 127.0.0.6.log
}
name_is store.test
proc_kill 127.0.0.6
check "a change" "$KVMIRROR_RELEASE" store put sqlite:source.db /change withdrawn
for kind in $KINDS; do
	await 30 has_no_address "$kind"
done
succeeds_once old_address_is_left_alone
relay_start 127.0.0.6
name_is store.test 127.0.0.6
change_arrives

note "Consul's idle connections are not replaced without a lookup"
# On a busy machine, the lookup may take so long that the last answer is used.
move_is_seen_at_once() {
	proc_freeze agent
	proc_kill 127.0.0.6
	relay_start 127.0.0.6
	relay_start 127.0.0.7
	name_is store.test 127.0.0.7
	proc_thaw agent
	change_arrives consul
	cp 127.0.0.6.log old-address.log
	name_is store.test 127.0.0.5 127.0.0.6
	proc_kill 127.0.0.7
	change_arrives
	! grep -q "connection ${PORT[consul]}" old-address.log
}
succeeds_once move_is_seen_at_once

note "the last good answer is used while the name gets none"
name_is store.test silent
proc_kill 127.0.0.6
await 10 grep -q 'at its last known address; the name lookup timed out' agent.log
relay_start 127.0.0.5
change_arrives
refuse "libzookeeper has tried both addresses" 1 \
	grep 'no server accepts the session for writing' agent.log

note "lookups that hang do not delay the end"
proc_stop agent 10 || fail "the agent ended with $?"
