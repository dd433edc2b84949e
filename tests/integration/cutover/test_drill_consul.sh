#!/usr/bin/env bash
# test_drill_consul.sh: backs up a Consul, wipes it, restores it, and uses it.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/drill.bash"
need_consul
consul_start c
SERVER=$(consul_host c)
APP=$(consul_uri c /app)
export CONSUL_HTTP_ADDR=$SERVER

consul() { check "consul $*" "$KVTEST_CONSUL" "$@"; }
consul_contents() { "$KVTEST_CONSUL" kv export app/ | jq 'map(select(.key != "app/job/.lock"))'; }
entry() { consul_call c GET "/v1/kv/app/$1" | jq -r '.[0] | "\(.Value | @base64d) \(.Flags)"'; }
job_is_locked() { consul_call c GET /v1/kv/app/job/.lock | grep '"Session"'; }

consul kv put app/plain p
consul kv put app/folder/
start_backup consul
equal "the version without an attribute" 2 "$(format_version consul.db)"
consul kv put -flags 42 app/flagged one
consul kv put -flags 18446744073709551615 app/highest h
backed_up
moment=$(newest consul.db)
consul kv put -flags 43 app/flagged one
backed_up
equal "the version with one" 3 "$(format_version consul.db)"
before=$(consul_contents)

note "as Vault's recipe does, a second backup copies a held lock"
proc_start holder "$KVTEST_CONSUL" lock app/job 'while kill -0 $PPID; do sleep 1; done'
await 30 job_is_locked
check "backup" "$KVMIRROR" sync "$APP" sqlite:vault.db
not_said "drops"
restore consul --delete all
check "--delete all spares the lock" job_is_locked
stop_backup
proc_kill holder

note "the server is wiped"
wipe_server consul c
restore consul
not_said "has no"
equal "everything" "$before" "$(consul_contents)"
check "restore" "$KVMIRROR" sync sqlite:vault.db "$APP"
consul lock -timeout 60s app/job true
check "restore" "$KVMIRROR" sync "sqlite:consul.db?at=$moment" "$APP"
equal "earlier Flags" "one 42" "$(entry flagged)"

note "SQL keeps the Flags of a key, until it deletes the key"
sqlite3 consul.db "UPDATE kv SET value = 'sql' WHERE key = '/flagged';
	DELETE FROM kv WHERE key = '/highest'; INSERT INTO kv VALUES('/highest', 'new')"
restore consul
equal "after SQL" "sql 43, new 0" "$(entry flagged), $(entry highest)"

note "a file of an older release"
gzip -dc "$FIXTURES/../released/b13fbb8c/history.db.gz" >old.db
check "backup" "$KVMIRROR" sync "$APP" sqlite:old.db --delete all --max-delete 100%
equal "its version" 2 "$(format_version old.db)"
check "diff" "$KVMIRROR" diff "$APP" sqlite:old.db
moment=$(newest old.db)
check "conversion" "$KVMIRROR" sync "$APP" 'sqlite:old.db?attributes=keep'
equal "its version" 3 "$(format_version old.db)"
equal "its old history" 1 "$("$KVMIRROR" store get 'sqlite:old.db?at=r4' /changed)"
consul kv put -flags 7 app/flagged changed
check "restore" "$KVMIRROR" sync "sqlite:old.db?at=$moment" "$APP"
said "has no Flags"
equal "from before the conversion" "sql 7" "$(entry flagged)"
check "history=off" "$KVMIRROR" store put 'sqlite:old.db?history=off' /plain p
check "restore" "$KVMIRROR" sync sqlite:old.db "$APP"
equal "from after it" "sql 43" "$(entry flagged)"

check "attributes=drop" "$KVMIRROR" sync "$APP" 'sqlite:dropped.db?attributes=drop'
equal "its version" 1 "$(format_version dropped.db)"

note "the first file of version 3 stays readable"
gzip -dc "$FIXTURES/../released/file-3-consul.db.gz" >first.db
consul kv delete -recurse app/
check "restore" "$KVMIRROR" sync 'sqlite:first.db?at=0s' "$APP"
equal "everything" "$before" "$(consul_contents)"

drill_beside_application consul c "$APP"
echo PASS
