#!/usr/bin/env bash
# test_single_pass.sh: a sync without --follow ends, whoever writes to its source
# meanwhile: beside its prefix, where nothing ever tells the watch how far the
# store is, or within it.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need sqlite3
. "$(dirname "$0")/../../lib/shell/stores.bash"

KEYS=5000

# write_on KIND KEY: until the file `busy` is gone.
write_on() {
	while [ -e "$T/busy" ]; do
		case $1 in
		etcd) ectl etcd put "$2" "$RANDOM" ;;
		zk) zk_do zk <<<"put $2 $RANDOM" ;;
		consul) consul_call consul PUT "/v1/kv$2" "$RANDOM" ;;
		sqlite) store_put sqlite "$2" "$RANDOM" ;;
		esac >/dev/null
	done
}

# passes_beside_writer KIND URI WHAT KEY: a copy and one with nothing to do, while KEY is written.
passes_beside_writer() {
	local kind=$1 uri=$2 what=$3 key=$4 writer turn

	touch "$T/busy"
	write_on "$kind" "$key" &
	writer=$!
	for turn in copy "nothing to do"; do
		check "$kind, $what: $turn" "$KVMIRROR" sync "$uri" \
			"sqlite:$T/$kind-$what.db" --state "$T/$kind-$what" \
			--timeout 20
	done
	rm "$T/busy"
	wait "$writer"
	check "$kind, $what: once more" "$KVMIRROR" sync "$uri" \
		"sqlite:$T/$kind-$what.db" --state "$T/$kind-$what"
	check "$kind, $what: diff" "$KVMIRROR" diff "$uri" \
		"sqlite:$T/$kind-$what.db"
}

check "a file" "$KVMIRROR" store put "sqlite:$T/many.db" /k 0
sql many "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n
	WHERE i < $KEYS) INSERT INTO kv(key, value) SELECT '/k' || i, i FROM n"

for kind in etcd zk consul sqlite; do
	if [ "$kind" = consul ]; then
		consul_start consul
		uri=$(consul_uri consul /app)
	else
		store_start "$kind" "$kind"
		uri=$(store_uri "$kind" /app)
	fi
	check "$kind: fill" "$KVMIRROR" sync "sqlite:$T/many.db" "$uri"
	passes_beside_writer "$kind" "$uri" beside /other
	passes_beside_writer "$kind" "$uri" within /app/k
done

# What answers no progress request proves its position by reads.
free_ports 1
proc_start proxy etcd grpc-proxy start --endpoints "$(etcd_endpoints etcd)" \
	--listen-addr "127.0.0.1:${PORTS[0]}"
PROXY=127.0.0.1:${PORTS[0]}
await 60 etcdctl --endpoints "$PROXY" get /app/k1
passes_beside_writer etcd "etcd://$PROXY/app" proxy /other
