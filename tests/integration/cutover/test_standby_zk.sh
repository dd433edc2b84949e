#!/usr/bin/env bash
# test_standby_zk.sh: a recovery from a ZooKeeper standby keeps queues in order,
# and opens no znode.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_zk
zk_start old
zk_start new
cd "$T" || exit
export ZK=app:example
ZK_LOGIN[old]=$ZK ZK_LOGIN[new]=$ZK

at() { printf '%s\n' "${@:2}" | zk_do "$1" || fail "zkhand: $*"; }
acl_at() { at "$1" "acls $2" | sed -n "s|^$2 ||p"; }
kv() { check "$*" "$KVMIRROR" "$@" -c app.yaml; }
# job NUMBER: a job whose predecessors the route has never seen.
job() { printf 'put /app/queue/n-%010d job' "$1"; }
app_has_hold() { "$KVMIRROR" status app -c app.yaml --json | jq -e '.routes[0].hold != null'; }
restore_old_store() {
	kv wait app
	zk_kill old
	rm -r data-old/version-2
	cp -a "$1" data-old/version-2
	zk_restart old
	await 60 app_has_hold
}

cp -a data-old/version-2 empty
cat >app.yaml <<-END
	state: app.db
	routes:
	- name: app
	  source: "$(zk_uri old /app)?digest=env:ZK"
	  target: "$(zk_uri new /app)?digest=env:ZK"
	  rollback: hold
END
at old "put /app/"{password,token,same,readable,dir/k}" 1" "null /app/null" "leave /app/readable r" "$(job 50)" "closeoff /app"
agent_start agent run -c app.yaml
kv wait app

note "a refill keeps the ACLs that the standby has not got yet"
at old "closeoff /app/"{token,same,readable,null}
cp -a data-old/version-2 protected
at old "openup /app/"{token,null} "put /app/"{token,null}" 2"
restore_old_store protected
kv refill app
kv wait app
equal "the values" $'2\n2' "$(at old "get /app/"{token,null})"
for znode in /app/{token,same,readable,null}; do
	equal "the ACLs of $znode" "digest:31 digest:31" "$(acl_at old $znode) $(acl_at new $znode)"
done

note "a revived znode stays protected while it has a child"
at old "put /app/user/bob 1" "closeoff /app/user/bob"
kv wait app
cp -a data-old/version-2 with-bob
at old "del /app/user/bob" "put /app/same 2"
restore_old_store with-bob
at old "put /app/user/bob/new 1"
kv refill app
said "Deleted again: 1 key (/user/bob)"
equal "its ACL" digest:31 "$(acl_at old /app/user/bob)"

note "a refill gives the standby's ACL to the prefix that it creates"
restore_old_store empty
kv refill app
equal "the ACL of the prefix" digest:31 "$(acl_at old /app)"

note "the route protects the standby's prefix again"
at new "openup /app"
has_only_digest() { [ "$(acl_at "$1" "$2")" = digest:31 ]; }
await 60 has_only_digest new /app

note "the counters continue after a failover"
at old "closeoff /app/password" "closeoff /app/dir"
kv failover app --force
equal "the next name" 51 "$(at new "next /app/queue")"

note "a repeated failover goes on, and names a counter that is out of reach"
at new "$(job 70)" "put /app/far/n-0050000000 job"
kv failover app
said_like "such as that of /far .* a new parent"
equal "the next name" 71 "$(at new "next /app/queue" "delall /app/far")"

note "a rejoin opens no znode"
kv failover app --rejoin
for znode in /app/{password,dir}; do
	check "$znode stays protected" has_only_digest old $znode
done

note "a failover back raises the counters too"
kv failover app --back --force
equal "the next name" 72 "$(at old "next /app/queue")"
kv failover app --rejoin
kv wait app

note "a failover of all routes, without an agent"
at old "$(job 200)"
kv wait app
stop_agent
proc_kill old
kv failover --all
equal "the next name" 201 "$(at new "next /app/queue")"
echo PASS
