#!/usr/bin/env bash
# test_unknown_acls.sh: a znode that comes back without its ACL is not created
# below an open parent, and a backup of a protected ZooKeeper has its ACLs.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_zk
need_etcd
need jq
zk_start z
etcd_start e
etcd_auth e
cd "$T" || exit 1
export ZK=app:example PASSWORD=rootpw
ZK_LOGIN[z]=$ZK
UNKNOWN='former ACL is unknown'

as_app() { printf '%s\n' "$@" | zk_do z || fail "zkhand: $*"; }
acl_of_znode() { as_app "acls $1" | sed -n "s|^$1 ||p"; }
zk() { echo "$(zk_uri z "$1")?digest=env:ZK"; }
kv_app() { "$KVMIRROR" "$@" -c app.yaml; }
status_of_route() { kv_app status "$1" --json | jq -e ".routes[0] | $2"; }

note "a backup into a file that no route has created"
as_app "put /old/secret 1" "closeoff /old/secret"
put_key sqlite:old.db /other 1
check "backup" "$KVMIRROR" sync "$(zk /old)" sqlite:old.db
check "restore" "$KVMIRROR" sync sqlite:old.db "$(zk /restored)" --include /secret
equal "the ACL" digest:31 "$(acl_of_znode /restored/secret)"

echo "routes: [{name: job, source: '$(zk /old)', target: 'sqlite:job.db'}]" >job.yaml
put_key sqlite:job.db /other 1
check "a job" "$KVMIRROR" sync -c job.yaml
check "restore" "$KVMIRROR" sync sqlite:job.db "$(zk /of-job)" --include /secret
equal "the ACL" digest:31 "$(acl_of_znode /of-job/secret)"

note "a saved file without ACLs"
SAVED=app.db-saved-app-20270101T000000.000Z-replaced.sqlite
put_key "sqlite:$SAVED" /secret 1
as_app "put /saved/other 1"
refuse "sync" 1 "$KVMIRROR" sync "sqlite:$SAVED" "$(zk /saved)"
said "$UNKNOWN"
refuse "the znode" 1 "$KVMIRROR" store get "$(zk /saved)" /secret
as_app "closeoff /saved"
check "below a protected parent" "$KVMIRROR" sync "sqlite:$SAVED" "$(zk /saved)"
equal "the ACL" digest:31 "$(acl_of_znode /saved/secret)"

# wipe: leaves an empty, open prefix.
wipe_zk() {
	zk_kill z
	rm -r data-z/version-2
	cp -a empty data-z/version-2
	zk_restart z
}
as_app "put /app/k 1" "del /app/k"
cp -a data-z/version-2 empty
as_app "put /app/"{secret,same}" 1" "closeoff /app/secret"
cat >app.yaml <<-END
	state: app.db
	routes:
	- name: app
	  source: "$(zk /app)"
	  target: "$(etcd_uri e /app)?user=root&password=env:PASSWORD"
END
agent_start agent run -c app.yaml
check "wait" kv_app wait app

note "a refill from etcd"
wipe_zk
await 60 status_of_route app '.hold != null'
refuse "below an open prefix" 1 kv_app refill app
said "$UNKNOWN"
refuse "the znode" 1 "$KVMIRROR" store get "$(zk /app)" /secret
as_app "closeoff /app"
check "below a protected prefix" kv_app refill app
equal "the ACL" digest:31 "$(acl_of_znode /app/secret)"
check "wait" kv_app wait app

note "a rejoin from etcd"
zk_kill z
check "failover" kv_app failover app --force
zk_restart z
wipe_zk
as_app "put /app/same 1"
check "rejoin" kv_app failover app --rejoin
said "1 key is not copied"
await 60 status_of_route app-back '.quarantine == 1'
stop_agent
rm agent.log
agent_start agent run -c app.yaml
await 60 grep -q "$UNKNOWN" agent.log
refuse "the znode" 1 "$KVMIRROR" store get "$(zk /app)" /secret
as_app "closeoff /app"
await 60 status_of_route app-back '.quarantine == 0'
equal "the ACL" digest:31 "$(acl_of_znode /app/secret)"

note "a reverse route finds a znode missing"
as_app "del /app/secret" "openup /app"
kv_app ctl reconcile app-back
await 60 status_of_route app-back '.quarantine == 1'
refuse "the znode" 1 "$KVMIRROR" store get "$(zk /app)" /secret
check "a new key" ectl e put /app/new 1
new_key_is_decided() {
	status_of_route app-back '.quarantine > 1' || "$KVMIRROR" store get "$(zk /app)" /new
}
await 60 new_key_is_decided
check "only the old key is refused" status_of_route app-back '.quarantine == 1'
echo PASS
