#!/usr/bin/env bash
# test_cli_admin.sh: the agent's HTTP endpoint: its three doors, who may come in
# where, and that nothing a client does holds up the mirror.

# The path of a socket has 107 bytes at most.
export TMPDIR=/tmp
. "$(dirname "$0")/../../fixtures/lib.sh"
need curl openssl setpriv sqlite3

export XDG_STATE_HOME=$T/xdg
unset XDG_RUNTIME_DIR RUNTIME_DIRECTORY
cd "$T" || exit 1

A=sqlite:$T/a.db
B=sqlite:$T/b.db
TOKEN=sesame-4711-open
JSON="Content-Type: application/json"

release_put() { "$KVMIRROR_RELEASE" store put "$@" || fail "put $*"; }
release_reads() { [ "$("$KVMIRROR_RELEASE" store get "$1" "$2" 2>/dev/null)" = "$3" ]; }
N=0
# mirrors WHAT: the agent still carries changes.
mirrors() {
	N=$((N + 1))
	release_put "$A" /change "$N"
	await 20 release_reads "$B" /change "$N"
	note "mirrors: $1"
}

# admin_conf [LINE...]: the configuration, with these lines before the routes.
admin_conf() {
	{
		echo "state: $T/state.db"
		printf '%s\n' "$@"
		echo "routes:"
		echo "  - {name: app, source: \"$A\", target: \"$B\"}"
	} >new.yaml
	mv new.yaml conf.yaml || fail "conf.yaml"
}

# ask STATUS CURL-ARGUMENT...: the answer's status; its body is in $T/body.
ask() {
	local want=$1 got

	shift
	: >body
	got=$(curl -sS -m 60 -o body -w '%{http_code}' "$@" 2>curl.err)
	[ "$got" = "$want" ] ||
		fail "$*: $got, expected $want: $(cat body curl.err)"
}
body_has() { grep -qF -- "$1" body || fail "the answer lacks '$1': $(cat body)"; }
local_ask() { local want=$1; shift; ask "$want" --unix-socket "$SOCKET" "$@"; }

# listener_address LISTENER: where it listens, as the last such line of the log says.
listener_address() {
	grep "msg=\"listening\" listener=$1" agent.log | tail -n 1 |
		sed 's/.*address=//; s/"//g'
}
start_with_admin() {
	: >agent.log
	agent_start agent run -c conf.yaml --log-format text "$@"
	await 30 test -s state.db-admin
	SOCKET=$(cat state.db-admin)
	await 30 test -S "$SOCKET"
}
stop_and_check_socket() {
	proc_stop agent || fail "agent: SIGTERM ended with $?"
	[ -e "$SOCKET" ] && fail "the socket is left"
	[ -e state.db-admin ] && fail "state.db-admin is left"
}

# ---- the unix socket ---------------------------------------------------------
release_put "$A" /k 1
admin_conf
# Another program that locks the folder does not keep the agent from starting.
proc_start lock bash -c 'exec 9<.; flock 9; exec sleep 1000'
folder_is_locked() { ! flock -n . true; }
await 30 folder_is_locked
start_with_admin
proc_kill lock
equal "mode of the socket" 600 "$(stat -c %a "$SOCKET")"
equal "mode of state.db-admin" 600 "$(stat -c %a state.db-admin)"
local_ask 200 http://x/livez
local_ask 200 http://x/healthz
local_ask 200 http://x/readyz
local_ask 200 http://x/
body_has "<html"
local_ask 200 http://x/metrics
body_has 'kvmirror_build_info'
local_ask 200 http://x/api/v1/status
body_has '"name":"app"'
local_ask 200 http://x/api/v1/routes/%61pp
body_has '"name":"app"'
await 30 release_reads "$B" /k 1
local_ask 200 "http://x/api/v1/routes/app/key?key=."
local_ask 200 "http://x/api/v1/routes/app/key?key=%2Fk"
body_has '"key":"/k"'
local_ask 200 "http://x/api/v1/routes/app/conflicts?limit=5"
body_has '{"entries":[],"next":null}'
local_ask 400 "http://x/api/v1/routes/app/conflicts?limit=1001"
local_ask 400 "http://x/api/v1/routes/app/key?key=%2"
local_ask 404 http://x/api/v1/routes/nobody
local_ask 404 http://x/api/v1/routes/app/nothing
local_ask 405 -X DELETE http://x/livez
local_ask 415 -X POST http://x/api/v1/reload
local_ask 400 -H "$JSON" -d '{"level":"loud"}' http://x/api/v1/log-level
local_ask 400 -H "$JSON" -d 'loud' http://x/api/v1/log-level
local_ask 200 -H "$JSON" -d '{"level":"debug"}' http://x/api/v1/log-level
mirrors "log level debug"
grep -q "level=debug" agent.log || fail "POST log-level changed nothing"

# Orders to a route.
post_expecting() { # STATUS ORDER BODY
	local_ask "$1" -H "$JSON" -d "$3" "http://x/api/v1/routes/app/$2"
}
post_expecting 200 pause '{"for":"1h"}'
body_has '"ok":true'
body_has '"phase":"PAUSED"'
release_put "$A" /paused 1
post_expecting 200 pause '{}'
post_expecting 400 pause '{"for":"soon"}'
post_expecting 200 resume '{}'
await 30 release_reads "$B" /paused 1
post_expecting 400 release '{}'
post_expecting 400 release '{"hold":"x"}'
post_expecting 409 release '{"hold":"4711"}'
post_expecting 200 reconcile ''
local_ask 404 -H "$JSON" -d '{}' http://x/api/v1/routes/nobody/pause
await 30 curl -sf --unix-socket "$SOCKET" "http://x/api/v1/routes/app/synced?lag=10s"

# A second agent does not take the first one's socket, and the first one stays.
refuse "a second agent" 3 "$KVMIRROR" sync "$A" "$B" --follow --state state.db
equal "state.db-admin" "$SOCKET" "$(cat state.db-admin)"
local_ask 200 http://x/readyz
# The socket of a killed one is replaced.
proc_kill agent
[ -S "$SOCKET" ] || fail "a killed agent leaves its socket"
FIRST=$SOCKET
start_with_admin
equal "the socket of a killed agent" "$FIRST" "$SOCKET"
await 30 curl -sf --unix-socket "$SOCKET" http://x/readyz
# An error in the file is said, and shown until it is right again.
admin_conf "colour: red"
local_ask 400 -H "$JSON" -d '{}' http://x/api/v1/reload
body_has "conf.yaml:2: unknown setting"
local_ask 200 http://x/api/v1/status
body_has '"config_error":"conf.yaml:2: unknown setting'
admin_conf
local_ask 200 -H "$JSON" -d '{}' http://x/api/v1/reload
local_ask 200 http://x/api/v1/status
body_has '"config_error":null'
stop_and_check_socket

# ---- what cannot be opened ---------------------------------------------------
admin_conf 'admin: {listen: "0.0.0.0:0"}'
refuse "open to all without a token" 2 "$KVMIRROR" run -c conf.yaml
grep -q "conf.yaml:2: admin: listen: .*token_file" check.out ||
	fail "$(cat check.out)"
refuse "check: open to all" 2 "$KVMIRROR" check -c conf.yaml
admin_conf "admin:" "  listen: 127.0.0.1"
refuse "an address without a port" 2 "$KVMIRROR" check -c conf.yaml
grep -q "conf.yaml:3: admin: listen: '127.0.0.1'" check.out ||
	fail "$(cat check.out)"
admin_conf 'admin: {listen: "127.0.0.1:0", token_file: nowhere}'
refuse "no such token file" 2 "$KVMIRROR" run -c conf.yaml
admin_conf 'health: {listen: "127.0.0.1:0", token_file: x}'
refuse "a token for health" 2 "$KVMIRROR" check -c conf.yaml
grep -q "health takes: listen, cert_file, key_file" check.out ||
	fail "$(cat check.out)"

# ---- on the loopback ---------------------------------------------------------
printf '%s\n' "$TOKEN" >token
admin_conf 'admin: {listen: "127.0.0.1:0", hosts: [mirror.example.com]}'
start_with_admin --health-listen 127.0.0.1:0
D=$(listener_address admin.listen)
H=$(listener_address health.listen)
ask 200 "http://$D/"
ask 200 "http://$D/api/v1/status"
ask 200 "http://localhost:${D##*:}/readyz"
ask 200 -H "Host: mirror.example.com" "http://$D/api/v1/status"
ask 421 -H "Host: evil.example.com" "http://$D/api/v1/status"
body_has "hosts"
ask 421 -H "Host: evil.example.com" "http://$D/"
# Commands need a token, which there is none of.
ask 403 -H "$JSON" -d '{}' "http://$D/api/v1/reload"
body_has "token_file"
# The other door has probes only, for any Host, and no names of keys or routes
# but as labels.
ask 200 -H "Host: 10.0.0.7" "http://$H/livez"
ask 200 "http://$H/readyz"
ask 200 "http://$H/metrics"
grep -F "$T" body && fail "a path or URI in the metrics"
for path in / /api/v1/status /api/v1/routes/app "/api/v1/routes/app/key?key=/k"; do
	ask 404 "http://$H$path"
done
ask 404 -H "$JSON" -d '{}' "http://$H/api/v1/reload"

# A reload opens and closes doors. What is wrong changes nothing.
chmod 711 . && chmod 644 token
admin_conf "admin: {listen: \"$D\", token_file: token}"
local_ask 200 -H "$JSON" -d '{}' http://x/api/v1/reload
grep -q "a secret file is readable by every user of this machine.*option=token_file" agent.log ||
	fail "no warning of a token that all can read"
chmod 600 token && chmod 700 .
equal "the same address" "$D" "$(listener_address admin.listen)"
ask 401 -H "$JSON" -d '{}' "http://$D/api/v1/reload"
ask 401 -H "$JSON" -H "Authorization: Bearer wrong" -d '{}' "http://$D/api/v1/reload"
ask 401 -H "Authorization: Bearer ${TOKEN}x" "http://$D/api/v1/status"
ask 401 -H "Authorization: Bearer ${TOKEN%?}" "http://$D/api/v1/status"
ask 200 -H "Authorization: Bearer $TOKEN" -H "$JSON" -d '{}' "http://$D/api/v1/reload"
ask 421 -H "Authorization: Bearer $TOKEN" -H "Host: mirror.example.com" "http://$D/livez"
# A new token counts from the next request on. Nobody can send this one.
printf ' another-token\n' >token.new
mv token.new token
ask 401 -H "Authorization: Bearer another-token" "http://$D/api/v1/status"
grep -q "no client can send this token" agent.log || fail "no warning of the token"
printf 'another-token\n\xff' >token.new
mv token.new token
ask 401 -H "Authorization: Bearer another-token" -H "$JSON" -d '{}' "http://$D/api/v1/reload"
grep -q "token: line 2: invalid UTF-8; convert the file" agent.log || fail "no warning of the encoding"
printf '\xef\xbb\xbfanother-token\r\n' >token.new
mv token.new token
ask 401 -H "Authorization: Bearer $TOKEN" "http://$D/api/v1/status"
ask 200 -H "Authorization: Bearer another-token" "http://$D/api/v1/status"
admin_conf "admin: {listen: \"$D\", token_file: nowhere}"
local_ask 400 -H "$JSON" -d '{}' http://x/api/v1/reload
ask 200 -H "Authorization: Bearer another-token" "http://$D/api/v1/status"
# A door that is replaced still answers the request that replaced it.
admin_conf "admin: {listen: \"$D\", token_file: token, hosts: [other.example.com]}"
ask 200 -H "Authorization: Bearer another-token" -H "$JSON" -d '{}' "http://$D/api/v1/reload"
ask 200 -H "Host: other.example.com" "http://$D/api/v1/status"
# The options of `run` beat the file, also at a reload.
equal "health.listen stays" "$H" "$(listener_address health.listen)"
ask 200 "http://$H/livez"

# ---- clients that are slow, large or many --------------------------------------
head -c 10000000 /dev/zero >large
release_put "$A" /value "$(head -c 60000 /dev/zero | tr '\0' x)"
ask 413 -H "$JSON" -H "Authorization: Bearer another-token" --data-binary @large \
	"http://$D/api/v1/log-level"
ask 413 -H "$JSON" -H "Authorization: Bearer another-token" -H Expect: \
	--data-binary @large "http://$D/api/v1/log-level"
local_ask 413 -H "$JSON" -H Expect: -H "Transfer-Encoding: chunked" \
	--data-binary @large http://x/api/v1/log-level
mirrors "a body of 10 MB"
open_files() { find "/proc/$(proc_pid agent)/fd" -mindepth 1 | wc -l; }
before=$(open_files)
# 1,000 connections that say nothing, or half of a request.
idle() {
	local i fd

	ulimit -n 4096
	for ((i = 0; i < 500; i++)); do
		exec {fd}<>"/dev/tcp/127.0.0.1/${D##*:}" || exit 1
		exec {fd}<>"/dev/tcp/127.0.0.1/${H##*:}" || exit 1
		printf 'GET /livez HTTP/1.1\r\nHost: ' >&"$fd"
	done
	echo connected
	exec sleep 1000
}
export -f idle
export D H
proc_start idle bash -c idle
await 60 grep -q connected idle.log
proc_alive idle || fail "1,000 connections"
mirrors "1,000 idle connections"
ask 200 "http://$H/livez"
ask 200 "http://$D/livez"
local_ask 200 http://x/readyz
[ "$(open_files)" -le $((before + 140)) ] || fail "$(open_files) open files, before: $before"
# SIGTERM does not wait for them.
stop_and_check_socket
proc_kill idle
grep "another-token\|$TOKEN" agent.log && fail "a token is in the log"

# ---- before and after -----------------------------------------------------------
# lock_database NAME: somebody else has the file for himself, until `release`.
lock_database() {
	[ -p in ] || mkfifo in
	: >sqlite.log
	proc_start sqlite sh -c "exec sqlite3 $1 <in"
	exec 8>in
	echo 'BEGIN EXCLUSIVE; SELECT 1;' >&8
	await 20 grep -q 1 sqlite.log
}
release() {
	printf 'COMMIT;\n.quit\n' >&8
	exec 8>&-
	proc_wait sqlite
}
http_code() { curl -s -m 60 -o body -w '%{http_code}' "http://$H/$1"; }
code_is() { [ "$(http_code "$1")" = "$2" ]; }
listens() { [ -n "$(listener_address health.listen)" ]; }

# A store that is down, with a password in its URI.
cat >conf.yaml <<-END
state: $T/state.db
health: {listen: "127.0.0.1:0"}
routes:
  - {name: app, source: "$A", target: "$B"}
  - {name: down, source: "etcd://127.0.0.1:1/a?user=root&password=env:PLANTED", target: "sqlite:$T/c.db"}
END
export PLANTED=open-barley-0815
# The agent gives up on a busy state file after some seconds. On a slow machine
# that may come before the questions: then once more.
decided() { proc_ended agent || code_is readyz 200; }
for _ in {1..20}; do
	lock_database state.db
	: >agent.log
	agent_start agent run -c conf.yaml --log-format text --log-level debug
	await 30 listens
	H=$(listener_address health.listen)
	live=$(http_code livez) ready=$(http_code readyz)
	release
	await 30 decided
	proc_alive agent && break
	proc_wait agent
done
equal "livez while the state file is opened" 200 "$live"
equal "readyz while the state file is opened" 503 "$ready"
SOCKET=$(cat state.db-admin)
is_down() {
	curl -sf -m 60 --unix-socket "$SOCKET" http://x/api/v1/routes/down |
		grep '"phase":"BACKOFF"'
}
await 60 is_down
code_is readyz 200 || fail "a store that is down makes the agent unready"
for path in api/v1/status api/v1/routes/down metrics ""; do
	local_ask 200 "http://x/$path"
	grep -F "$PLANTED" body && fail "/$path has a password"
done
# While it ends, because the target is busy, it is alive and not ready.
lock_database b.db
release_put "$A" /last 1
seen() {
	curl -sf -m 60 --unix-socket "$SOCKET" http://x/api/v1/routes/app |
		grep -v '"lag_ms":0,'
}
await 30 seen
proc_signal agent TERM
await 30 code_is readyz 503
code_is livez 200 || fail "livez while the agent ends"
release
proc_wait agent || fail "agent: SIGTERM ended with $?"
grep -F "$PLANTED" agent.log && fail "a password is in the log"

# ---- TLS -----------------------------------------------------------------------
check "certificates" sh "$FIXTURES/make_certs.sh" tls
check "a second server" cp -r tls second
admin_conf "admin:" '  listen: "0.0.0.0:0"' "  cert_file: tls/server.pem" \
	"  key_file: tls/server.key" "  client_ca_file: tls/ca.pem" \
	"health: {listen: \"127.0.0.1:0\", cert_file: tls/server.pem, key_file: tls/server.key}"
start_with_admin
D=127.0.0.1:$(listener_address admin.listen | sed 's/.*://')
H=$(listener_address health.listen)
ask 200 --cacert tls/ca.pem "https://$H/livez"
ask 000 "http://$H/livez"
ask 200 --cacert tls/ca.pem "https://$D/"
ask 401 --cacert tls/ca.pem "https://$D/api/v1/status"
ask 401 --cacert tls/ca.pem "https://$D/livez"
CLIENT=(--cacert tls/ca.pem --cert tls/client.pem --key tls/client.key)
ask 200 "${CLIENT[@]}" "https://$D/api/v1/status"
ask 200 "${CLIENT[@]}" -H "$JSON" -d '{}' "https://$D/api/v1/reload"
check "status with a client certificate" "$KVMIRROR" status \
	--admin "https://$D?ca=$T/tls/ca.pem&cert=$T/tls/client.pem&key=$T/tls/client.key"
refuse "status without one" 3 "$KVMIRROR" status --admin "https://$D?ca=$T/tls/ca.pem"
# A certificate that another authority has signed.
ask 401 --cacert tls/ca.pem --cert tls/other-ca.pem --key tls/other-ca.key \
	"https://$D/api/v1/status"
# A new certificate counts from the next connection on; half of a pair does not.
check "new certificates" sh "$FIXTURES/make_certs.sh" second
cp second/server.pem tls/server.pem
ask 200 "${CLIENT[@]}" "https://$D/api/v1/status"
await 20 grep -q "certificate not reloaded" agent.log
cp second/server.key tls/server.key
ask 200 --cacert second/ca.pem "https://$D/"
mirrors "TLS"
stop_and_check_socket

# A token beyond the loopback, without TLS: it works, and the log warns.
admin_conf 'admin: {listen: "0.0.0.0:0", token_file: token}'
start_with_admin
D=127.0.0.1:$(listener_address admin.listen | sed 's/.*://')
ask 200 "http://$D/"
ask 401 "http://$D/api/v1/status"
ask 200 -H "Authorization: Bearer another-token" "http://$D/api/v1/status"
grep -q "admin.listen has no TLS" agent.log || fail "no warning"
stop_and_check_socket

# ---- no socket; sync -----------------------------------------------------------
admin_conf "admin: {socket: none}"
: >agent.log
agent_start agent run -c conf.yaml --log-format text
await 30 grep -q 'msg="started"' agent.log
mirrors "no socket"
[ -e state.db-admin ] && fail "a socket although there should be none"
proc_stop agent || fail "agent: SIGTERM ended with $?"
agent_start sync sync "$A" "$B" --state "$T/sync.db" --follow --admin-socket "$T/here"
await 30 test -s sync.db-admin
equal "--admin-socket" "$T/here" "$(cat sync.db-admin)"
ask 200 --unix-socket here http://x/readyz
ask 400 --unix-socket here -H "$JSON" -d '{}' http://x/api/v1/reload
proc_stop sync || fail "sync: SIGTERM ended with $?"

# ---- where the socket is -----------------------------------------------------------
# placed WHAT STATE PATTERN: the socket of an agent with this state file.
placed() {
	proc_start where "$KVMIRROR_RELEASE" sync "$A" "$B" --state "$2" --follow
	await 30 test -s "$2-admin"
	# shellcheck disable=SC2053
	[[ $(cat "$2-admin") = $3 ]] || fail "$1: $(cat "$2-admin")"
	await 30 curl -sf --unix-socket "$(cat "$2-admin")" http://x/readyz
	proc_stop where || fail "$1: SIGTERM ended with $?"
}
mkdir -m 700 runtime user
RUNTIME_DIRECTORY=$T/runtime XDG_RUNTIME_DIR=$T/user \
	placed "systemd" "$T/1.db" "$T/runtime/admin.sock"
XDG_RUNTIME_DIR=$T/user placed "a user's folder" "$T/2.db" "$T/user/kvmirror/*.sock"
DEEP=$T/$(printf 'd%.0s' {1..90})
mkdir "$DEEP"
placed "a long path" "$DEEP/3.db" "/tmp/kvmirror-$(id -u)/*.sock"
placed "a relative path" 4.db "$T/4.db-admin.sock"
echo PASS
