#!/usr/bin/env bash
# test_few_bytes.sh: what a sync of a store that was copied before sends
# over its line: names and versions, and the values of what has changed since.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need sqlite3

KEYS=200
SIZE=10000
FILE=$T/file.db
LINE=line

# crossed COMMAND...: runs it; sets BYTES to what the line carried meanwhile, both
# ways together.
crossed() {
	local up down up_then down_then

	read -r up_then down_then <<<"$(line_do "$LINE" count)"
	check "$*" "$@"
	read -r up down <<<"$(line_do "$LINE" count)"
	BYTES=$((up - up_then + down - down_then))
	note "$BYTES bytes: $*"
}

# small, large: BYTES against the values of all keys together.
small() { [ "$BYTES" -lt $((KEYS * (SIZE / 10 + ${LISTING:-0}))) ] || fail "$1: $BYTES bytes"; }
large() { [ "$BYTES" -gt $((KEYS * SIZE * 9 / 10)) ] || fail "$1: only $BYTES bytes"; }

# end_of FILE KEY: the end of a value in the file.
end_of() {
	sqlite3 -cmd '.timeout 20000' "$1" \
		"SELECT substr(CAST(value AS TEXT), -4) FROM kv WHERE key = '$2'"
}

# measure_passes WHAT SOURCE TARGET: a copy, one with nothing to do, one after changes.
measure_passes() {
	local sync=("$KVMIRROR" sync --quiet "$2" "$3" --state)

	crossed "${sync[@]}" "$T/state-$1"
	large "$1: copy"
	crossed "${sync[@]}" "$T/state-$1"
	small "$1: nothing to do"
	"change_$1"
	crossed "${sync[@]}" "$T/state-$1"
	small "$1: after changes"
	check "$1: equal" "$KVMIRROR" diff "$2" "$3"
	# Not each row of another state file stands for what is there.
	crossed "${sync[@]}" "$T/other-$1"
	large "$1: without a ledger"
}

etcd_start etcd
read -r port _ <<<"${ETCD_PORTS[etcd]}"
line_start line "$port"
far=etcd://127.0.0.1:${LINE_PORT[line]}

check "a file" "$KVMIRROR" store put "sqlite:$FILE" /first 1
sqlite3 "$FILE" "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n
	WHERE i < $KEYS) INSERT INTO kv(key, value)
	SELECT '/k' || i, printf('%0${SIZE}d', i) FROM n"

# Changed at the source, deleted there, changed by somebody at the target, and
# deleted there.
change_target() {
	sqlite3 "$FILE" "UPDATE kv SET value = value || 'news' WHERE key = '/k7';
		DELETE FROM kv WHERE key = '/k8'"
	ectl etcd put /app/k9 drift >/dev/null
	ectl etcd del /app/k10 >/dev/null
}
measure_passes target "sqlite:$FILE" "$far/app"
equal "a value of the target's own" 0009 \
	"$(ectl etcd get /app/k9 --print-value-only | tail -c 5)"

change_source() {
	ectl etcd put /app/k11 news >/dev/null
	ectl etcd del /app/k12 >/dev/null
	sqlite3 "$T/copy.db" "UPDATE kv SET value = 'drift' WHERE key = '/k13';
		DELETE FROM kv WHERE key = '/k14'"
}
measure_passes source "$far/app" "sqlite:$T/copy.db"
equal "a changed value" news "$(end_of "$T/copy.db" /k11)"
equal "a value of the copy's own" 0013 "$(end_of "$T/copy.db" /k13)"

# A connection that has nothing to carry is kept alive.
agent_start quiet sync "sqlite:$FILE" "$far/quiet" --follow --state "$T/state-quiet"
await 60 grep -q '"reconciled"' "$T/quiet.log"
kept_alive() { ss -tnoH "dport = :${LINE_PORT[line]}" | grep -q 'timer:(keepalive,[0-9.]*sec'; }
await 60 kept_alive
proc_stop quiet || fail "kvmirror ended with $?"

# ZooKeeper is asked for versions once its first values have shown their size.
need_zk
zk_start zk
line_start zk-line "${ZK_PORT[zk]}"
LINE=zk-line
KEYS=1000
sqlite3 "$FILE" "WITH RECURSIVE n(i) AS (SELECT 201 UNION ALL SELECT i + 1 FROM n
	WHERE i < $KEYS) INSERT INTO kv(key, value)
	SELECT '/k' || i, printf('%0${SIZE}d', i) FROM n;
	INSERT INTO kv(key, value) VALUES('/k500/below', 'x'), ('/k6x/below', 'x'),
		('/k7x', ''), ('/k7x/below', '')"
# meddle URI NUMBER: changes that key at a store, and deletes the next one.
meddle() {
	check "put" "$KVMIRROR_RELEASE" store put "$1" "/k$2" news
	check "delete" "$KVMIRROR_RELEASE" store delete "$1" "/k$(($2 + 1))"
}
change_zk_target() {
	meddle "sqlite:$FILE" 710
	meddle "$(zk_uri zk /app)" 720
}
change_zk_source() {
	meddle "$(zk_uri zk /app)" 730
	meddle "sqlite:$T/zk.db" 740
}
far=zk://127.0.0.1:${LINE_PORT[zk-line]}
measure_passes zk_target "sqlite:$FILE" "$far/app"
# Every session raises ZooKeeper's index, so each pass first lists the source to
# look for lost keys. That may cost so many more bytes for each key.
LISTING=150 measure_passes zk_source "$far/app" "sqlite:$T/zk.db"

# Consul is asked for versions where its values are large.
need_consul
consul_start consul
line_start consul-line "${CONSUL_PORT[consul]}"
check "a copy in Consul" "$KVMIRROR" sync --quiet "sqlite:$FILE" \
	"$(consul_uri consul /app)" --state "$T/state-fill"
change_consul() {
	consul_call consul PUT /v1/kv/app/k11 news >/dev/null
	consul_call consul DELETE /v1/kv/app/k12 >/dev/null
	sqlite3 "$T/consul.db" "UPDATE kv SET value = 'drift' WHERE key = '/k13';
		DELETE FROM kv WHERE key = '/k14'"
}
LINE=consul-line
measure_passes consul "consul://127.0.0.1:${LINE_PORT[consul-line]}/app" "sqlite:$T/consul.db"
equal "a changed value" news "$(end_of "$T/consul.db" /k11)"
equal "a value of the copy's own" 0013 "$(end_of "$T/consul.db" /k13)"

# A key that a session has taken is that client's, although its value is ours.
change_consul_target() {
	meddle "sqlite:$FILE" 750
	meddle "$(consul_uri consul /copy)" 760
}
far=consul://127.0.0.1:${LINE_PORT[consul-line]}
measure_passes consul_target "sqlite:$FILE" "$far/copy"
session=$(consul_call consul PUT /v1/session/create '{}' | cut -d'"' -f4)
equal "acquire" true "$(consul_call consul PUT "/v1/kv/copy/k7x?acquire=$session")"
sqlite3 "$FILE" "DELETE FROM kv WHERE key = '/k7x'"
crossed "$KVMIRROR" sync --quiet "sqlite:$FILE" "$far/copy" --state "$T/state-consul_target"
small "a session's key"
check "it stays" "$KVMIRROR_RELEASE" store exists "$far/copy" /k7x
