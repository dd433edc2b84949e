#!/usr/bin/env bash
# test_rejoin.sh: what a rejoin does about the things that the standby lacks:
# values that are too large for it, and ACLs.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_zk
need_consul
zk_start old
consul_start new
cd "$T" || exit
export ZK=app:example
ZK_LOGIN[old]=$ZK

at_old_store() { printf '%s\n' "$@" | zk_do old || fail "zkhand: $*"; }
both_values_stay() { equal "their size" 1400002 "$(at_old_store "get /app/large/k"{0,1} | wc -c)"; }

cat >app.yaml <<-END
	state: app.db
	routes:
	- {name: app, source: "$(zk_uri old /app)?digest=env:ZK", target: "$(consul_uri new /app)?acls=open"}
END
at_old_store "put /app/secret/"{a,b,c}" 1" "put /app/large/k0 small" "closeoff /app" "closeoff /app/secret"
agent_start agent run -c app.yaml
command_for_app wait

note "only the server knows that two values are too large, and it has an older copy of one"
command_for_app failover --force
at_old_store "put /app/large/k"{0,1}" $(printf %0700000d 0)"
check "a new key" "$KVMIRROR" store put "$(consul_uri new /app)" /new 1
command_for_app failover --rejoin
said_like "could not hold 2 values, such as /large/k"
! grep ACL check.out || fail "an intact tree keeps its ACLs"
both_values_stay
command_for_app cutover --back --quiet 100ms
command_for_app wait
both_values_stay
command_for_app status --list quarantine
said_like /large/k0
said_like /large/k1

note "new znodes at the old store inherit its prefix's ACL"
command_for_app failover --force
at_old_store "delall /app" "null /app" "closeoff /app"
command_for_app failover --rejoin
equal "the ACL" "/app/secret/a digest:31" "$(at_old_store "acls /app/secret/a")"
stop_agent
