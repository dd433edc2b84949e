#!/usr/bin/env bash
# test_lag.sh: the connection that carries the source's watch falls silent, and
# nobody closes it. Then a key changes. Until that is at the target, the lag is at
# least as long as the change is old; and it arrives without help.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need sqlite3

TARGET=$T/target.db

status_number() {
	"$KVMIRROR_RELEASE" status --state "$T/$1.state" --json 2>/dev/null |
		sed -n "s/.*\"$2\":\([0-9]*\).*/\1/p"
}
arrived_in_file() {
	[ "$(sqlite3 -cmd '.timeout 20000' "$TARGET" \
		"SELECT CAST(value AS TEXT) FROM kv WHERE key = '/$1/x'")" = "$2" ]
}
# lag_is_small NAME: all is at the target, and the agent knows.
lag_is_small() {
	local lag

	lag=$(status_number "$1" lag_ms)
	[ -n "$lag" ] && [ "$lag" -lt 30000 ]
}
freeze_link() { [ "$(line_do "$1" freeze "$2")" -gt 0 ]; }

# falls_silent NAME PORT URI-SCHEME SILENCE PUT...: a route from the server behind
# PORT. Its connections that are silent for so long are frozen. PUT writes "2".
falls_silent() {
	local name=$1 silence=$4 since asked lag=0 most=0

	line_start "$name-line" "$2"
	agent_start "$name" sync "$3://127.0.0.1:${LINE_PORT[$name-line]}/app" \
		"sqlite:$TARGET?prefix=/$name" --state "$T/$name.state" --follow
	await 60 arrived_in_file "$name" 1
	await 60 lag_is_small "$name"
	await 60 freeze_link "$name-line" "$silence"
	check "$name: change" "${@:5}"
	since=$(clock)
	while ! arrived_in_file "$name" 2; do
		asked=$(clock)
		lag=$(status_number "$name" lag_ms)
		arrived_in_file "$name" 2 && break
		[ "${lag:-0}" -ge $((asked - since - 20)) ] ||
			fail "$name: lag ${lag:-none} after $((asked - since)) ms"
		most=$lag
		[ $((asked - since)) -lt 300000 ] || fail "$name: it never arrives"
		sleep 0.2
	done
	note "$name: arrived after $(($(clock) - since)) ms, lag up to $most ms"
	await 60 lag_is_small "$name"
	proc_stop "$name" || fail "$name ended with $?"
}

etcd_start etcd
read -r port _ <<<"${ETCD_PORTS[etcd]}"
ectl etcd put /app/x 1 >/dev/null || fail "etcd put"
# The watch has a connection of its own. The other one has a question every few
# seconds.
falls_silent from-etcd "$port" etcd 5000 ectl etcd put /app/x 2

# One connection carries everything.
zk_start zk
check "zk put" "$KVMIRROR_RELEASE" store put "$(zk_uri zk /app)" /x 1
falls_silent from-zk "${ZK_PORT[zk]}" zk 0 \
	"$KVMIRROR_RELEASE" store put "$(zk_uri zk /app)" /x 2

need_consul
consul_start consul
check "consul put" consul_call consul PUT /v1/kv/app/x 1
falls_silent from-consul "${CONSUL_PORT[consul]}" consul 5000 \
	consul_call consul PUT /v1/kv/app/x 2
echo PASS
