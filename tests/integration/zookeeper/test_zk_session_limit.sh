#!/usr/bin/env bash
# test_zk_session_limit.sh: with `leases: keep`, the paths on kvmirror's session stay
# below what the server can read from its log when that session ends.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
need_zk
need jq
cd "$T" || exit 1
zk_start a
zk_start b maxSessionTimeout=60000

# With "/copy/s1/", three digits and its length, each path takes 10,000 bytes. So 188
# fit into 90% of twice 1,048,575, and all 240 would break the server.
printf -v PADDING '%09984d' 0
for service in s1 s2 s3; do
	echo "null /app/$service"
	printf "ephemeral /app/$service/$PADDING%d up\n" {100..179}
done >registrations
mkfifo commands
exec {CLIENT}<>commands
# shellcheck disable=SC2016
proc_start client sh -c 'exec "$0" "$1" <commands' "$ZKHAND" "$(zk_endpoints a)"
cat registrations - <<<'say registered' >&"$CLIENT"
await 60 grep -q registered client.log

# configure_registry TARGET_OPTIONS [SETTING]
configure_registry() {
	cat >run.yaml <<-END
		state: $T/run.state
		routes:
		  - name: app
		    source: $(zk_uri a /app)
		    target: $(zk_uri b /copy)$1
		    leases: keep
		    lease_ttl: 20s
		    ${2:-}
	END
}
ephemerals_at_b() { printf 'stat /copy/s%d\n' 1 2 3 | zk_do b | awk '{n += $4} END {print n + 0}'; }
ephemerals_are() { [ "$(ephemerals_at_b)" = "$1" ]; }
# await_copies_and_quarantine COPIES QUARANTINED
await_copies_and_quarantine() {
	await 90 conf_shows run ".phase == \"FOLLOWING\" and .quarantine == $2"
	equal "copies" "$1" "$(ephemerals_at_b)"
}

note "the default limit"
configure_registry ''
start_here
await_copies_and_quarantine 188 52
check "the list" kv_here status --list quarantine
said max_session_bytes=0
await 30 conf_shows run '.health.reason | contains("session is full")'

note "a delete makes room"
zk_do a <<<"del /app/s1/${PADDING}100"
await_copies_and_quarantine 188 51

note "copies that exceed a lower limit stay"
configure_registry '?max_session_bytes=1000000'
check "reload" kv_here ctl reload
await 30 conf_shows run '.health | .level == "needs_person" and (.reason | contains("fail to restart"))'
equal "copies" 188 "$(ephemerals_at_b)"

note "the copies of excluded keys keep their room"
configure_registry '' 'exclude: ["/s1/**"]'
check "reload" kv_here ctl reload
await 60 run_field_is counters.released 79
await_copies_and_quarantine 188 51
configure_registry '?max_session_bytes=1900000' 'exclude: ["/s1/**"]'
check "reload" kv_here ctl reload
await_copies_and_quarantine 190 49

note "the server survives the end of the session"
stop_agent
await 60 ephemerals_are 0
zk_restart b

note "0 lifts the limit"
configure_registry '?max_session_bytes=0'
start_here
await 60 ephemerals_are 239
stop_agent

expect_error "too large a limit" 2 "max_session_bytes must be at most" \
	store get "$(zk_uri b)?max_session_bytes=4294967296" /x
