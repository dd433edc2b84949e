#!/usr/bin/env bash
# test_late_server.sh: a server that is not there yet when kvmirror starts is
# waited for: for --timeout by `sync`, and for as long as it takes with --follow.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/stores.bash"
need sqlite3

# late KIND URI STOP RESTART: with a server of that name that runs.
late() {
	local kind=$1 uri=$2 stop=$3 restart=$4 way source target

	note "$kind"
	check "put" "$KVMIRROR" store put "$uri/s" /k value
	$stop "$kind"
	for way in from to; do
		source=$uri/s target=sqlite:$T/$kind.db
		[ $way = from ] || source=sqlite:$T/from.db target=$uri/t
		agent_start "once-$kind-$way" sync "$source" "$target" \
			--timeout 300 --state "$T/once-$kind-$way"
		agent_start "follow-$kind-$way" sync "$source" "$target" \
			--follow --timeout 0.1 --state "$T/$kind-$way"
	done
	for way in from to; do
		STATE=$T/once-$kind-$way
		await 60 phase_is BACKOFF
		STATE=$T/$kind-$way
		await 60 phase_is BACKOFF
	done
	$restart "$kind"
	for way in from to; do
		proc_wait "once-$kind-$way" 60 || fail "$kind: once, $way: $?"
		STATE=$T/$kind-$way
		await 60 phase_is FOLLOWING
		proc_stop "follow-$kind-$way" || fail "$kind, $way: $?"
	done
	equal "$kind: value" value "$("$KVMIRROR" store get "$uri/t" /k)"
	refuse "$kind: no server" 3 "$KVMIRROR" sync --timeout 0.1 \
		"$kind://127.0.0.1:1/s" "sqlite:$T/none.db"
}

check "put" "$KVMIRROR" store put "sqlite:$T/from.db" /k value
if (need_etcd); then
	store_start etcd etcd
	late etcd "$(etcd_uri etcd)" etcd_stop etcd_restart
fi
if (need_zk); then
	store_start zk zk
	late zk "$(zk_uri zk)" zk_stop zk_restart
fi
need_consul
consul_start consul
late consul "$(consul_uri consul)" consul_stop consul_restart
