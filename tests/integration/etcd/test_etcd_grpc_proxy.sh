#!/usr/bin/env bash
# test_etcd_grpc_proxy.sh: a source behind `etcd grpc-proxy`, where an application
# watches the same keys. etcd replays 1,000 revisions at a time.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/proxies.bash"
need jq curl sqlite3
need_etcd
etcd_start e
grpc_proxy_start proxy e
cd "$T" || exit
SOURCE=etcd://$(proxy_host proxy)/m

# Puts each key of the standard input in a revision of its own.
put_singly() {
	jq -Rr --arg url "http://$(etcd_endpoints e)/v3/kv/put" \
		'"next\nurl = \($url)\ndata = \({key: @base64, value: "dg=="} | tojson | tojson)"' |
		sed 1d | curl -sSf --noproxy '*' -K - >/dev/null || fail "puts"
}
copies_are() { [ "$(file_sql "$1.db" 'SELECT count(*) FROM kv')" = "$2" ]; }
history_has() {
	check "history" "$KVMIRROR" store history "${@:2}" --json
	equal "changes in the history" "$1" "$(grep -c '"key' check.out)"
}
application_has_seen() { ectl e put /m/beat 1 && [ -s tree.log ] && [ -s key.log ]; }

cat >app.yaml <<-END
	state: state.db
	routes:
	- {name: app, source: "$SOURCE", target: "sqlite:app.db", rollback: hold}
END
proc_start tree etcdctl --endpoints "$(proxy_host proxy)" watch --prefix /m/
proc_start key etcdctl --endpoints "$(proxy_host proxy)" watch /m/beat
await 20 application_has_seen
agent_start agent run -c app.yaml
command_for_app wait

note "a backlog arrives whole, also beside another kvmirror"
stop_agent
agent_start other sync "$SOURCE" sqlite:other.db --follow --state other-state.db
await 20 key_is sqlite:other.db /beat 1
BEFORE=$(server_revision e)
put_singly < <(seq -f /m/k%g 1200 && yes /m/beat | head -n 1200)
agent_start agent run -c app.yaml
await 20 conf_shows app ".seen > $BEFORE"
check "a binary name" ectl e put "/m/$(printf '\377%.0s' {1..32})" v
command_for_app wait
check "all keys" copies_are app 1202
equal "trouble" "" "$(grep trouble agent.log)"

note "so does the history, of the tree and of one key"
history_has 2401 "$SOURCE" --index "$BEFORE"
history_has 2401 "etcd://$(proxy_host proxy)?raw_prefix=" --index "$BEFORE"
put_singly < <(printf '/m/beat\0\n')
history_has 1200 "$SOURCE" /beat --index "$BEFORE"
proc_kill other

note "a compaction leads to a full comparison"
stop_agent
put_singly < <(seq -f /m/late%g 3)
check "compact" ectl e compact "$(server_revision e)"
agent_start agent run -c app.yaml
command_for_app wait
check "all keys" copies_are app 1206

note "a restore is noticed, although the revision is ahead before the proxy reconnects"
check "snapshot" ectl e snapshot save snapshot.db
check "a change" ectl e put /m/k1 newer
command_for_app wait
proc_kill e
# A direct connection to etcd 3.3 gets the same text, so it names no proxy.
await 2 grep -q 'the cluster is not reachable' agent.log
proc_freeze proxy
etcd_restore e snapshot.db
etcd_restart e
put_singly < <(yes /m/beat | head -n 5)
proc_thaw proxy
await 30 conf_shows app '.phase == "HELD"'
check "the newer value" key_is sqlite:app.db /k1 newer
stop_agent

note "the rights that the manual lists are enough"
proc_kill tree
proc_kill key
etcd_auth e
check "grant" ectl e role grant-permission m read /m
export PASSWORD=mpw
agent_start agent sync "$SOURCE?user=m&password=env:PASSWORD" "sqlite:own.db?prefix=/m" --follow \
	--prefix-value copy --state own-state.db
await 20 key_is sqlite:own.db /m/k1 v
for key in /m /m/k1; do
	check "a change" ectl e put "$key" changed
	await 20 key_is sqlite:own.db "$key" changed
done
PASSWORD=wrong refuse "a wrong password" 3 "$KVMIRROR" store get "$SOURCE?user=m&password=env:PASSWORD" /k1
said "check the options user and password"
echo PASS
