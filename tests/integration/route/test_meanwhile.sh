#!/usr/bin/env bash
# test_meanwhile.sh: changes of the source reach the target while a first copy
# is far from their keys, from every kind of store. A limit of ten writes a
# second lets the copy last for 20 minutes, until it is lifted.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need jq sqlite3

KEYS=12000
etcd_start e
zk_start z
consul_start c
FILE=sqlite:$T/file.db?prefix=/app

check "the file" "$KVMIRROR_RELEASE" store put "$FILE" /z-old 0
sqlite3 "$T/file.db" "WITH RECURSIVE n(i) AS
	(SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < $KEYS)
	INSERT INTO kv(key, value) SELECT printf('/app/%d/k%d', i % 20, i), 'v' FROM n" ||
	fail "fill"

put_at_source() { check "put $1" "$KVMIRROR_RELEASE" store put "$SOURCE" "$@"; }
copy_has() { [ "$(ectl e get --print-value-only "/$NAME$1")" = "$2" ]; }
state_field_is() {
	[ "$("$KVMIRROR_RELEASE" status --state "$STATE" --json |
		jq -r ".routes[0].$1")" = "$2" ]
}
# A change before the watch is open waits for the end of the copy: there are
# changes until one arrives.
ROUND=0
watches() {
	put_at_source /z-probe $((++ROUND))
	! copy_has /z-probe ''
}

# during_a_copy NAME SOURCE
during_a_copy() {
	NAME=$1 SOURCE=$2 STATE=$T/state-$1
	local target

	target=$(etcd_uri e "/$NAME")
	[ "$SOURCE" = "$FILE" ] || check "$NAME: fill" "$KVMIRROR_RELEASE" sync \
		"$FILE" "$SOURCE" --state "$T/state-fill-$NAME"
	agent_start "$NAME" sync "$SOURCE" "$target" --follow --max-writes 10 \
		--state "$STATE"
	await 60 state_field_is phase RECONCILING
	await 120 watches
	put_at_source /z-old 1
	put_at_source /z-new 1
	await 60 copy_has /z-old 1
	await 60 copy_has /z-new 1
	put_at_source /z-old 2
	check "delete" "$KVMIRROR_RELEASE" store delete "$SOURCE" /z-new
	await 60 copy_has /z-old 2
	# Consul's deletes are inferred, and wait for the end.
	[ "$NAME" = consul ] || await 60 copy_has /z-new ''
	state_field_is phase RECONCILING || fail "$NAME: the copy has ended too early"

	check "no limit" "$KVMIRROR_RELEASE" ctl limit --max-writes 0 --state "$STATE"
	await 180 state_field_is phase FOLLOWING
	await 60 copy_has /z-new ''
	await 60 "$KVMIRROR_RELEASE" diff "$SOURCE" "$target"
	state_field_is conflicts 0 || fail "$NAME: conflicts"
	proc_stop "$NAME" || fail "$NAME: SIGTERM ended with $?"
}

during_a_copy etcd "$(etcd_uri e /app)"
during_a_copy zk "$(zk_uri z /app)"
during_a_copy consul "$(consul_uri c /app)"
during_a_copy file "$FILE"
