#!/usr/bin/env bash
# test_drill_zk.sh: backs up a ZooKeeper, wipes it, restores it, and uses it.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/drill.bash"
need_zk
zk_start z
SERVER=$(zk_endpoints z)
FILE='sqlite:zk.db?prefix=/app'
export ZK=app:example
ZK_LOGIN[z]=$ZK

zk_lines() { printf '%s\n' "$@" | zk_do z || fail "zkhand: $*"; }
zk_contents() { zk_lines "all ${1:-/app}" | sed "s|^${1:-/app}||" | sort; }
acl_of() { zk_lines "acls $1" | sed -n "s|^$1 ||p"; }
digest_uri() { zk_uri z "$1?digest=env:ZK"; }
exists() { [ -n "$(zk_do z <<<"stat $1")" ]; }
# connect PATH...: a client holds these ephemeral znodes.
connect() {
	printf 'ephemeral %s x\n' "$@" >client.in
	proc_start client bash -c 'exec "$0" "$1" "$ZK" < <(tail --pid=$$ -f client.in)' "$ZKHAND" "$SERVER"
	await 30 exists "${!#}"
}

zk_lines "put /app top" "put /app/config/db host" "put /app/empty" "null /app/null" "put /app/queue" \
	"null /app/brokers/ids" "null /app/lock" "put /app/secret/key s" "put /app/readable r" \
	"closeoff /app" "closeoff /app/secret" "closeoff /app/secret/key" "closeoff /app/brokers/ids" \
	"leave /app/readable r"
start_backup zk

note "an application works while the backup runs"
connect /app/brokers/ids/1 /app/lock/holder
for _ in $(seq 12); do echo "next /app/queue"; done | zk_do z >/dev/null
zk_lines "del /app/queue/n-000000000"{0..7} "del /app/queue/n-0000000011"
backed_up
earlier=$(zk_contents) moment=$(newest zk.db)
zk_lines "closeoff /app/config/db"
backed_up
before=$(zk_contents)
equal "the file's version" 3 "$(format_version zk.db)"

note "the table kv is that of an old backup, which stays as it is"
check "an old file" "$KVMIRROR" store put 'sqlite:old.db?history=1d' /empty ''
check "backup" "$KVMIRROR" sync "$(digest_uri /app)" 'sqlite:old.db?attributes=drop' --leases skip
equal "its version" 2 "$(format_version old.db)"
equal "rows" "$(sqlite3 old.db "SELECT * FROM kv WHERE key <> '/.kvmirror/prefix-value'")" "$(sqlite3 zk.db "SELECT substr(key, 5), value FROM kv WHERE key <> '/app' AND value <> 'x'")"
check "diff" "$KVMIRROR" diff "$(digest_uri /app)" 'sqlite:old.db?attributes=drop' --leases skip
check "diff" "$KVMIRROR" diff "$(digest_uri /app)" "$FILE"
check "another kind of target" "$KVMIRROR" sync "$FILE" sqlite:plain.db --leases skip
equal "its rows" "$(sqlite3 old.db 'SELECT * FROM kv')" "$(sqlite3 plain.db 'SELECT * FROM kv')"

note "the server is wiped while the backup runs"
proc_kill client
wipe_server zk z
backup_is_held() { phases_of --state backup.state | grep '^sync: HELD'; }
await 60 backup_is_held
stop_backup
restore zk --dry-run
equal "after a dry run" "" "$(zk_lines "stat /app")"
restore zk
not_said "has no"
equal "everything" "$before" "$(zk_contents)"
restore zk
equal "after a second restore" "$before" "$(zk_contents)"
equal "the queue's next item" 12 "$(zk_lines "next /app/queue")"
check "a lock" "$KVMIRROR" store lock "$(digest_uri /app)" /lock -- true

note "an earlier moment, a part, and acls=open"
check "restore" "$KVMIRROR" sync "$FILE&at=$moment" "$(digest_uri /earlier)" --prefix-value copy
equal "the earlier ACL" "$earlier" "$(zk_contents /earlier)"
check "restore" "$KVMIRROR" sync "$FILE" "$(digest_uri /part)" --include /secret/key
equal "a part" $'/part digest:31\n/part/secret digest:31\n/part/secret/key digest:31' "$(zk_lines "acls /part" | sort)"
check "restore" "$KVMIRROR" sync 'sqlite:zk.db?at=0s&prefix=/app/brokers' "$(digest_uri /brokers)"
equal "only a directory" digest:31 "$(acl_of /brokers/ids)"
check "restore" "$KVMIRROR" sync 'sqlite:zk.db?prefix=/app/queue' "$(digest_uri /queue)"
equal "the counter of the prefix" 12 "$(zk_lines "next /queue")"
check "restore" "$KVMIRROR" sync "$FILE" "$(digest_uri /app/open)&acls=open"
equal "open ACLs" world:31 "$(zk_lines "acls /app/open" | cut -d ' ' -f 2- | sort -u)"

note "--delete all spares a live lock"
connect /app/config/holder
restore zk --delete all
check "the lock" exists /app/config/holder
equal "newer znodes" "" "$(zk_lines "stat /app/open/empty")"

note "a file without attributes"
zk_lines "delall /app/queue" "del /app/secret/key" "put /app/readable changed"
readable=$(acl_of /app/readable)
check "restore" "$KVMIRROR" sync 'sqlite:old.db?at=0s' "$(digest_uri /app)"
said "has no counters"
equal "a new znode" digest:31 "$(acl_of /app/secret/key)"
equal "an existing znode" "r $readable" "$(zk_lines "get /app/readable") $(acl_of /app/readable)"
equal "the queue's next item" 11 "$(zk_lines "next /app/queue")"

note "a counter that is out of reach"
check "put" "$KVMIRROR" store put sqlite:old.db /queue/n-0050000000 ''
refuse "restore" 1 "$KVMIRROR" sync 'sqlite:old.db?at=0s' "$(digest_uri /far)"
said "/queue: raising its counter"

note "a single pass without ACLs; new directories inherit theirs"
check "backup" "$KVMIRROR" sync "$(digest_uri /app)&acls=open" sqlite:once.db --leases skip --exclude /config/db
check "restore" "$KVMIRROR" sync sqlite:once.db "$(digest_uri /part/once)&inherit_acls=yes"
equal "a directory" digest:31 "$(acl_of /part/once/config)"
equal "the queue's next item" 12 "$(zk_lines "next /part/once/queue")"

note "a backup of the leaves cannot tell what else there was"
check "backup" "$KVMIRROR" sync "$(digest_uri /app)&data=leaves" sqlite:leaves.db
refuse "restore" 2 "$KVMIRROR" sync sqlite:leaves.db "$(digest_uri /app)" --delete all
said "add data=leaves"

note "a directory keeps an ACL that it was given since"
zk_lines "leave /app/secret r"
given=$(acl_of /app/secret)
restore zk
equal "its ACL" "$given" "$(acl_of /app/secret)"

note "ACLs that were kept for only some keys open no others"
check "backup" "$KVMIRROR" sync "$(digest_uri /app)" sqlite:once.db --include '/queue/**'
refuse "restore" 2 "$KVMIRROR" sync sqlite:once.db "$(digest_uri /app)"
said "attributes=drop"
check "those keys" "$KVMIRROR" sync sqlite:once.db "$(digest_uri /app)" --include '/queue/**'
check "the others" "$KVMIRROR" sync 'sqlite:once.db?attributes=drop' "$(digest_uri /app)" --exclude '/queue/**'
equal "a protected key" digest:31 "$(acl_of /app/secret/key)"

note "a backup that could not read everything"
zk_lines "put /half/open o" "put /half/closed c" "closeoff /half/closed"
refuse "backup" 1 "$KVMIRROR" sync "$(zk_uri z /half)" sqlite:half.db
refuse "--delete all" 2 "$KVMIRROR" sync sqlite:half.db "$(digest_uri /half)" --delete all
refuse "restore" 1 "$KVMIRROR" sync sqlite:half.db "$(digest_uri /half)"
said "the backup is incomplete"

note "a leaf that becomes a directory is in every moment"
proc_kill client
zk_lines "null /late/ids" "put /late/k 1"
rm backup.state*
agent_start backup sync "$(digest_uri /late)" 'sqlite:late.db?history=1d' --leases skip --follow --state backup.state
backed_up
late_has() { [ "$(sqlite3 late.db 'SELECT * FROM kv')" = "$1" ]; }
connect /late/ids/1
await 30 late_has '/k|1'
moment=$(newest late.db)
zk_lines "put /late/k 2"
await 30 late_has '/k|2'
backed_up
stop_backup
check "restore" "$KVMIRROR" sync "sqlite:late.db?at=$moment" "$(digest_uri /late2)"
check "the directory" exists /late2/ids

note "a route that stops saves its directories"
# A busy machine may need more than the 2 seconds that a stop allows.
saves_at_stop() {
	local number

	zk_lines "null /late/gone/x" "del /late/gone/x" "delall /late3"
	agent_start backup sync "$(digest_uri /late)" sqlite:late.db --leases skip --follow --state backup.state
	backed_up
	number=$(zk_lines "next /late/k")
	zk_lines "del /late/k/n-$(printf %010d "$number")" "del /late/gone"
	await 30 late_has '/k|2'
	stop_backup
	check "restore" "$KVMIRROR" sync sqlite:late.db "$(digest_uri /late3)"
	[ "$(zk_lines "next /late3/k")" = $((number + 1)) ] && ! exists /late3/gone
}
saves_at_stop || saves_at_stop || fail "the counter or the deleted directory is not saved"

note "the filters miss a directory that was deleted with the keys"
zk_lines "delall /late/ids"
check "backup" "$KVMIRROR" sync "$(digest_uri /late)" sqlite:late.db --leases skip --state backup.state
check "restore" "$KVMIRROR" sync "sqlite:late.db?at=$moment" "$(digest_uri /late)" --include /k
said "leave out 1 deleted directory, /ids;"
check "restore" "$KVMIRROR" sync "sqlite:late.db?at=$moment" "$(digest_uri /late)" --include /k --include /ids
not_said "leave out"

note "ACLs change while the backup follows"
zk_lines "put /set top" "put /set/k v" "null /set/dir" "closeoff /set/dir"
rm backup.state*
agent_start backup sync "$(digest_uri /set)" 'sqlite:set.db?history=1d&prefix=/set' --prefix-value copy --follow --state backup.state
backed_up
zk_lines "put /set/dir/k v"
backed_up
moment=r$(sqlite3 set.db "SELECT revision FROM kv_log WHERE gone")
for change in "put /set/k w" "leave /set/dir r" "leave /set/k r" "closeoff /set/k" "closeoff /set"; do
	zk_lines "$change" "delall /set2"
	backed_up
	check "restore" "$KVMIRROR" sync 'sqlite:set.db?at=0s&prefix=/set' "$(digest_uri /set2)" --prefix-value copy
	equal "after $change" "$(zk_contents /set)" "$(zk_contents /set2)"
done
stop_backup
check "restore" "$KVMIRROR" sync "sqlite:set.db?at=$moment&prefix=/set" "$(digest_uri /set3)"
equal "the directory's earlier ACL" digest:31 "$(acl_of /set3/dir)"

note "a leaf does not get the ACL that it had later, as a directory"
backup_of() { "$KVMIRROR" sync "$(digest_uri "/$1")" "sqlite:$1.db?history=1d" "${@:2}"; }
zk_lines "null /leaf/dir" "put /leaf/queue"
check "backup" backup_of leaf
moment=$(newest leaf.db)
zk_lines "put /leaf/dir/k v" "closeoff /leaf/dir" "put /leaf/queue/x" "del /leaf/queue/x"
check "backup" backup_of leaf
check "restore" "$KVMIRROR" sync "sqlite:leaf.db?at=$moment" "$(digest_uri /leaf2)"
equal "its ACL" world:31 "$(acl_of /leaf2/dir)"

note "a backup runs between the two halves of a restore"
whole=$(zk_contents /leaf)
zk_lines "delall /leaf"
refuse "a backup that holds the deletes" 1 backup_of leaf
zk_lines "put /leaf/dir/k v" "put /leaf/queue"
check "backup" backup_of leaf --rollback follow
check "restore" "$KVMIRROR" sync 'sqlite:leaf.db?at=0s' "$(digest_uri /leaf)"
equal "everything" "$whole" "$(zk_contents /leaf)"

note "the command of the history brings back a directory without keys"
zk_lines "put /kafka/other o" "put /kafka/b/topics/t"{1..12} "null /kafka/b/ids"
proc_kill client
connect /kafka/b/ids/1
back_up_kafka() { check "backup" "$KVMIRROR" sync "$(digest_uri /kafka)" 'sqlite:kafka.db?history=1d' --leases skip; }
back_up_kafka
whole=$(zk_contents /kafka/b) moment=$(newest kafka.db)
zk_lines "delall /kafka/b"
back_up_kafka
check "history" "$KVMIRROR" store history sqlite:kafka.db
paste_template /b "$moment"
equal "everything" "$whole" "$(zk_contents /kafka/b)"

note "keys that were deleted before the backup kept ACLs do not come back open"
zk_lines "put /early/"{k,other}" o" "closeoff /early"
back_up_without_acls() { check "backup" "$KVMIRROR" sync "$(digest_uri /early)&acls=open" 'sqlite:early.db?history=1d'; }
back_up_without_acls
moment=$(newest early.db)
zk_lines "del /early/other"
back_up_without_acls
check "backup" backup_of early
refuse "restore" 1 "$KVMIRROR" sync "sqlite:early.db?at=$moment.." "$(digest_uri /early)" --include /other
check "restore" "$KVMIRROR" sync "sqlite:early.db?at=$moment.." "$(digest_uri /early)&inherit_acls=yes" --include /other
equal "its ACL" digest:31 "$(acl_of /early/other)"

note "a later backup without ACLs opens nothing, even if it is interrupted"
zk_lines "put /less/in/a 1" "closeoff /less/in/a"
for file in around killed; do
	check "backup" "$KVMIRROR" sync "$(digest_uri /less/in)" "sqlite:$file.db?prefix=/in"
done
zk_lines "put /less/in/a 2" "fill /less/in 200 1"
check "backup" "$KVMIRROR" sync "$(digest_uri /less)&acls=open" sqlite:around.db
refuse "restore" 2 "$KVMIRROR" sync 'sqlite:around.db?prefix=/in' "$(digest_uri /less/in)"
agent_start slow sync "$(digest_uri /less/in)&acls=open" 'sqlite:killed.db?prefix=/in' --max-writes 1
await 30 "$KVMIRROR" store exists sqlite:killed.db /in/k0
proc_kill slow
refuse "restore" 1 "$KVMIRROR" sync 'sqlite:killed.db?prefix=/in' "$(digest_uri /less/in)"
equal "the protected key" digest:31 "$(acl_of /less/in/a)"

note "the keys are newer than the saved parents"
zk_lines "put /dirs/open/k o" "put /dirs/data d" "null /dirs/lock/x" "del /dirs/lock/x" "closeoff /dirs" "closeoff /dirs/open/k"
check "backup" "$KVMIRROR" sync "$(digest_uri /dirs)" sqlite:dirs.db
sqlite3 dirs.db "INSERT INTO kv VALUES('/new/a/k', 1), ('/new/b', 1), ('/data-2', 1), ('/data/k', 1), ('/open/k/new/k', 1);
	DELETE FROM kv WHERE key = '/lock'"
check "restore" "$KVMIRROR" sync sqlite:dirs.db "$(digest_uri /dirs2)"
said "lacks the ACL of 3 directories, such as /new;"
equal "unknown directories" "digest:31 digest:31" "$(acl_of /dirs2/new) $(acl_of /dirs2/new/a)"
equal "one below a key" digest:31 "$(acl_of /dirs2/open/k/new)"
equal "an open directory" world:31 "$(acl_of /dirs2/open)"
equal "the directory of a lock that was just taken" 1 "$(zk_lines "next /dirs2/lock")"
zk_lines "delall /dirs"
check "backup" "$KVMIRROR" sync "$(digest_uri /dirs)" sqlite:dirs.db --state lost.state --allow-empty
check "restore" "$KVMIRROR" sync sqlite:dirs.db "$(digest_uri /dirs)"
equal "the prefix of keys that stayed in the file" digest:31 "$(acl_of /dirs)"

note "a directory that the backup can no longer read, or that it now excludes"
zk_lines "put /kept/dir/k v" "put /kept/dir/x v" "del /kept/dir/x" "put /kept/other v" "closeoff /kept/other"
check "backup" "$KVMIRROR" sync "$(digest_uri /kept)" sqlite:kept.db
"$ZKHAND" "$SERVER" other:example <<<"closeoff /kept/dir"
refuse "backup" 1 "$KVMIRROR" sync "$(digest_uri /kept)" sqlite:kept.db --exclude /other
refuse "restore" 1 "$KVMIRROR" sync sqlite:kept.db "$(digest_uri /kept2)"
said "1 key is outside"
equal "the excluded key" digest:31 "$(acl_of /kept2/other)"
equal "the counter" 2 "$(zk_lines "next /kept2/dir")"

note "the first file of version 3 stays readable"
gzip -dc "$FIXTURES/../released/file-3-zk.db.gz" >first.db
check "restore" "$KVMIRROR" sync 'sqlite:first.db?at=0s&prefix=/app' "$(digest_uri /first)" --prefix-value copy
equal "everything" "$before" "$(zk_contents /first)"

drill_beside_application zk z "$(digest_uri /app)"
echo PASS
