#!/usr/bin/env bash
# test_ip_families.sh: which listeners answer over IPv4 and IPv6, and that the image's
# address works where IPv6 is off. The test has a network namespace of its own.
if [ -z "${KVTEST_OWN_NETWORK:-}" ]; then
	OWN=(unshare --net)
	[ "$(id -u)" = 0 ] || OWN+=(--map-root-user)
	if "${OWN[@]}" true 2>/dev/null; then
		KVTEST_OWN_NETWORK=1 exec "${OWN[@]}" bash "$0"
	fi
fi
export TMPDIR=/tmp # the path of a socket has 107 bytes at most
. "$(dirname "$0")/../../fixtures/lib.sh"
[ -n "${KVTEST_OWN_NETWORK:-}" ] || skip "cannot make a network namespace"
[ -w /proc/sys/net/ipv6/bindv6only ] || skip "cannot configure IPv6"
need python3 ip curl
HERE=$(cd "$(dirname "$0")" && pwd)
SHIPPED=$(sed -n 's/.*"--health-listen", "\([^"]*\)".*/\1/p' "$HERE/../../../deploy/Dockerfile")
NO_IPV6=(python3 "$HERE/no_ipv6.py")
V4=192.0.2.1 V6='[2001:db8::1]'
cd "$T" || exit 1
unset "${!http_@}" "${!HTTP_@}" all_proxy ALL_PROXY XDG_RUNTIME_DIR RUNTIME_DIRECTORY

ipv6_setting() { echo "$2" >"/proc/sys/net/ipv6/$1" || fail "cannot set $1"; }

listeners_are() { # listeners_are HEALTH [ADMIN [SETTINGS OF ADMIN]]
	cat >conf.yaml <<-END
		state: $T/state.db
		health: {listen: "$1"}
		admin: {listen: "${2:-127.0.0.1:24081}", ${3:-}}
		routes: [{name: app, source: "sqlite:$T/a.db", target: "sqlite:$T/b.db"}]
	END
}

start_listening() { # start_listening [WRAPPER...]
	: >agent.log
	proc_start agent "$@" "$KVMIRROR" run -c conf.yaml
	await 30 curl -sSf http://127.0.0.1:24080/readyz
}

# The HTTP status, or 000 without a connection.
http_code_of() { curl -gs -m 30 -o /dev/null -w '%{http_code}' "$@"; }

expect_probes() { # expect_probes WHAT IPV4-STATUS IPV6-STATUS
	equal "$1, over IPv4" "$2" "$(http_code_of "http://$V4:24080/livez")"
	equal "$1, over IPv6" "$3" "$(http_code_of "http://$V6:24080/livez")"
}

ipv6_setting conf/all/disable_ipv6 0
check "the loopback" ip link set lo up
check "an IPv4 address" ip address add "$V4" dev lo
check "an IPv6 address" ip address add "${V6:1:-1}" dev lo nodad
check "a source" "$KVMIRROR" store put "sqlite:$T/a.db" /key value
echo sesame >token

note "both families, whatever the system's default is"
listeners_are "$SHIPPED" '[::]:24081' "token_file: token, hosts: [$V4, '$V6']"
for only in 1 0; do
	ipv6_setting bindv6only "$only"
	start_listening
	expect_probes "bindv6only=$only" 200 200
	check "health over IPv6" "$KVMIRROR" health --url "http://$V6:24080"
	for host in 127.0.0.1 '[::1]' "$V4" "$V6"; do
		url=http://$host:24081/api/v1/status
		equal "$host without the token" 401 "$(http_code_of "$url")"
		equal "$host with the token" 200 "$(http_code_of --oauth2-bearer sesame "$url")"
	done
	equal "another host" 421 "$(http_code_of -H 'Host: [2001:db8::2]' "$url")"
	check "stop" proc_stop agent
done

note "an IPv4 address stays closed to IPv6"
for address in 0.0.0.0:24080 :24080; do
	listeners_are "$address"
	start_listening
	expect_probes "$address" 200 000
	check "stop" proc_stop agent
done

note "no IPv6 sockets"
for error in EAFNOSUPPORT EACCES; do
	listeners_are "$SHIPPED" '[::]:24081' 'token_file: token'
	start_listening "${NO_IPV6[@]}" "$error"
	expect_probes "$error" 200 000
	await 30 grep -qF 0.0.0.0:24080 agent.log
	listeners_are "$SHIPPED" '[::]:24081' "token_file: token, hosts: [$V4]"
	check "a reload keeps the socket" "$KVMIRROR" ctl reload -c conf.yaml
	equal "the new host, without the token" 401 "$(http_code_of "http://$V4:24081/api/v1/status")"
	check "stop" proc_stop agent
done
listeners_are "$SHIPPED" '[::1]:24081'
refuse "only [::] falls back" 3 timeout 30 "${NO_IPV6[@]}" EAFNOSUPPORT "$KVMIRROR" run -c conf.yaml
grep -qF 'cannot listen on [::1]:24081' check.out || fail "$(cat check.out)"

note "no IPv6 addresses"
ipv6_setting conf/all/disable_ipv6 1
listeners_are "$SHIPPED"
start_listening
expect_probes disable_ipv6 200 000
check "stop" proc_stop agent

note "what check refuses"
listeners_are "$SHIPPED" '[::]:24081'
refuse "[::] without a token" 2 "$KVMIRROR" check -c conf.yaml
listeners_are '[::]:24080' 127.0.0.1:24080
refuse "[::] takes the IPv4 port too" 2 "$KVMIRROR" check -c conf.yaml
grep -q 'already uses the port' check.out || fail "$(cat check.out)"
listeners_are 0.0.0.0:24080 '[::1]:24080'
check "one port for each family" "$KVMIRROR" check -c conf.yaml
