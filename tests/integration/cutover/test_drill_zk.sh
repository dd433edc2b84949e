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

zk() { printf '%s\n' "$@" | zk_do z || fail "zkhand: $*"; }
everything() { zk "all ${1:-/app}" | sed "s|^${1:-/app}||" | sort; }
acl_of() { zk "acls $1" | sed -n "s|^$1 ||p"; }
at() { zk_uri z "$1?digest=env:ZK"; }
exists() { [ -n "$(zk "stat $1")" ]; }
# connect PATH...: a client holds these ephemeral znodes.
connect() {
	printf 'ephemeral %s x\n' "$@" >client.in
	proc_start client bash -c 'exec "$0" "$1" "$ZK" < <(tail --pid=$$ -f client.in)' "$ZKHAND" "$SERVER"
	await 30 exists "${!#}"
}

zk "put /app top" "put /app/config/db host" "put /app/empty" "null /app/null" "put /app/queue" \
	"null /app/brokers/ids" "null /app/lock" "put /app/secret/key s" "put /app/readable r" \
	"closeoff /app" "closeoff /app/secret" "closeoff /app/secret/key" "closeoff /app/brokers/ids" \
	"leave /app/readable r"
start_backup zk

note "an application works while the backup runs"
connect /app/brokers/ids/1 /app/lock/holder
for _ in $(seq 12); do echo "next /app/queue"; done | zk_do z >/dev/null
zk "del /app/queue/n-000000000"{0..7} "del /app/queue/n-0000000011"
backed_up
earlier=$(everything) moment=$(newest zk.db)
zk "closeoff /app/config/db"
backed_up
before=$(everything)
equal "the file's version" 3 "$(version_of zk.db)"

note "the table kv is that of an old backup, which stays as it is"
check "an old file" "$KVMIRROR" store put 'sqlite:old.db?history=1d' /empty ''
check "backup" "$KVMIRROR" sync "$(at /app)&acls=copy" sqlite:old.db --leases skip
said "attributes=keep"
equal "its version" 2 "$(version_of old.db)"
equal "rows" "$(sqlite3 old.db 'SELECT * FROM kv')" "$(sqlite3 zk.db "SELECT substr(key, 5), value FROM kv WHERE key <> '/app'")"
for file in sqlite:old.db "$FILE"; do
	check "diff" "$KVMIRROR" diff "$(at /app)&acls=copy" "$file" --leases skip
done
check "another kind of target" "$KVMIRROR" sync "$FILE" sqlite:plain.db
equal "its rows" "$(sqlite3 old.db 'SELECT * FROM kv')" "$(sqlite3 plain.db 'SELECT * FROM kv')"

note "the server is wiped while the backup runs"
proc_kill client
wipe zk z
is_held() { "$KVMIRROR" status --state backup.state | grep '^sync: HELD'; }
await 60 is_held
stop_backup
restore zk --dry-run
equal "after a dry run" "" "$(zk "stat /app")"
restore zk
not_said "has no"
equal "everything" "$before" "$(everything)"
restore zk
equal "after a second restore" "$before" "$(everything)"
equal "the queue's next item" 12 "$(zk "next /app/queue")"
check "a lock" "$KVMIRROR" store lock "$(at /app)" /lock -- true

note "an earlier moment, a part, and acls=open"
check "restore" "$KVMIRROR" sync "$FILE&at=$moment" "$(at /earlier)" --prefix-value copy
equal "the earlier ACL" "$earlier" "$(everything /earlier)"
check "restore" "$KVMIRROR" sync "$FILE" "$(at /part)" --include /secret/key
equal "a part" $'/part digest:31\n/part/secret digest:31\n/part/secret/key digest:31' "$(zk "acls /part" | sort)"
check "restore" "$KVMIRROR" sync 'sqlite:zk.db?at=0s&prefix=/app/brokers' "$(at /brokers)"
equal "only a directory" digest:31 "$(acl_of /brokers/ids)"
check "restore" "$KVMIRROR" sync 'sqlite:zk.db?prefix=/app/queue' "$(at /queue)"
equal "the counter of the prefix" 12 "$(zk "next /queue")"
check "restore" "$KVMIRROR" sync "$FILE" "$(at /app/open)&acls=open"
equal "open ACLs" world:31 "$(zk "acls /app/open" | cut -d ' ' -f 2- | sort -u)"

note "--delete all spares a live lock"
connect /app/config/holder
restore zk --delete all
check "the lock" exists /app/config/holder
equal "newer znodes" "" "$(zk "stat /app/open/empty")"

note "a file without attributes"
zk "delall /app/queue" "del /app/secret/key" "put /app/readable changed"
readable=$(acl_of /app/readable)
check "restore" "$KVMIRROR" sync 'sqlite:old.db?at=0s' "$(at /app)"
said "has no ACLs"
said "has no counters"
equal "a new znode" digest:31 "$(acl_of /app/secret/key)"
equal "an existing znode" "r $readable" "$(zk "get /app/readable") $(acl_of /app/readable)"
equal "the queue's next item" 11 "$(zk "next /app/queue")"

note "a counter that is out of reach"
check "put" "$KVMIRROR" store put sqlite:old.db /queue/n-0005000000 ''
refuse "restore" 1 "$KVMIRROR" sync 'sqlite:old.db?at=0s' "$(at /far)"
said "the counter of /queue"

note "a single pass without ACLs; new directories inherit theirs"
check "backup" "$KVMIRROR" sync "$(at /app)" sqlite:once.db --leases skip --exclude /config/db
check "restore" "$KVMIRROR" sync sqlite:once.db "$(at /part/once)"
said "has no ACLs"
equal "a directory" digest:31 "$(acl_of /part/once/config)"
equal "the queue's next item" 12 "$(zk "next /part/once/queue")"

note "a backup of the leaves cannot tell what else there was"
check "backup" "$KVMIRROR" sync "$(at /app)&data=leaves" sqlite:leaves.db
refuse "restore" 2 "$KVMIRROR" sync sqlite:leaves.db "$(at /app)" --delete all
said "add data=leaves"

note "a directory keeps an ACL that it was given since"
zk "leave /app/secret r"
given=$(acl_of /app/secret)
restore zk
equal "its ACL" "$given" "$(acl_of /app/secret)"

note "ACLs that were kept for only some keys open no others"
check "backup" "$KVMIRROR" sync "$(at /app)&acls=copy" sqlite:once.db --include '/queue/**'
refuse "restore" 2 "$KVMIRROR" sync sqlite:once.db "$(at /app)"
said "attributes=drop"
check "those keys" "$KVMIRROR" sync sqlite:once.db "$(at /app)" --include '/queue/**'
check "the others" "$KVMIRROR" sync 'sqlite:once.db?attributes=drop' "$(at /app)" --exclude '/queue/**'
equal "a protected key" digest:31 "$(acl_of /app/secret/key)"

note "a backup that could not read everything"
zk "put /half/open o" "put /half/closed c" "closeoff /half/closed"
refuse "backup" 1 "$KVMIRROR" sync "$(zk_uri z /half)" sqlite:half.db
refuse "--delete all" 2 "$KVMIRROR" sync sqlite:half.db "$(at /half)" --delete all
check "restore" "$KVMIRROR" sync sqlite:half.db "$(at /half)"
said "the backup is incomplete"

note "a leaf that becomes a directory is in every moment"
proc_kill client
zk "null /late/ids" "put /late/k 1"
rm backup.state*
agent_start backup sync "$(at /late)" 'sqlite:late.db?history=1d' --leases skip --follow --state backup.state
backed_up
late_has() { [ "$(sqlite3 late.db 'SELECT * FROM kv')" = "$1" ]; }
connect /late/ids/1
await 30 late_has '/k|1'
moment=$(newest late.db)
zk "put /late/k 2"
await 30 late_has '/k|2'
backed_up
stop_backup
check "restore" "$KVMIRROR" sync "sqlite:late.db?at=$moment" "$(at /late2)"
check "the directory" exists /late2/ids

note "a route that stops saves its directories"
# A busy machine may need more than the 2 seconds that a stop allows.
saves_at_stop() {
	local number

	zk "null /late/gone/x" "del /late/gone/x" "delall /late3"
	agent_start backup sync "$(at /late)" sqlite:late.db --leases skip --follow --state backup.state
	backed_up
	number=$(zk "next /late/k")
	zk "del /late/k/n-$(printf %010d "$number")" "del /late/gone"
	await 30 late_has '/k|2'
	stop_backup
	check "restore" "$KVMIRROR" sync sqlite:late.db "$(at /late3)"
	[ "$(zk "next /late3/k")" = $((number + 1)) ] && ! exists /late3/gone
}
saves_at_stop || saves_at_stop || fail "the counter or the deleted directory is not saved"

note "the filters miss a directory that was deleted with the keys"
zk "delall /late/ids"
check "backup" "$KVMIRROR" sync "$(at /late)" sqlite:late.db --leases skip --state backup.state
check "restore" "$KVMIRROR" sync "sqlite:late.db?at=$moment" "$(at /late)" --include /k
said "leave out 1 deleted directory, /ids;"
check "restore" "$KVMIRROR" sync "sqlite:late.db?at=$moment" "$(at /late)" --include /k --include /ids
not_said "leave out"

note "ACLs change while the backup follows"
zk "put /set top" "put /set/k v" "null /set/dir" "closeoff /set/dir"
rm backup.state*
agent_start backup sync "$(at /set)&acls=copy" 'sqlite:set.db?history=1d&prefix=/set' --prefix-value copy --follow --state backup.state
backed_up
zk "put /set/dir/k v"
backed_up
moment=r$(sqlite3 set.db "SELECT revision FROM kv_log WHERE gone")
for change in "put /set/k w" "leave /set/dir r" "leave /set/k r" "closeoff /set/k" "closeoff /set"; do
	zk "$change" "delall /set2"
	backed_up
	check "restore" "$KVMIRROR" sync 'sqlite:set.db?at=0s&prefix=/set' "$(at /set2)" --prefix-value copy
	equal "after $change" "$(everything /set)" "$(everything /set2)"
done
stop_backup
check "restore" "$KVMIRROR" sync "sqlite:set.db?at=$moment&prefix=/set" "$(at /set3)"
equal "the directory's earlier ACL" digest:31 "$(acl_of /set3/dir)"

note "a leaf does not get the ACL that it had later, as a directory"
backup_of() { "$KVMIRROR" sync "$(at "/$1")&acls=copy" "sqlite:$1.db?history=1d"; }
zk "null /leaf/dir" "put /leaf/queue"
check "backup" backup_of leaf
moment=$(newest leaf.db)
zk "put /leaf/dir/k v" "closeoff /leaf/dir" "put /leaf/queue/x" "del /leaf/queue/x"
check "backup" backup_of leaf
check "restore" "$KVMIRROR" sync "sqlite:leaf.db?at=$moment" "$(at /leaf2)"
equal "its ACL" world:31 "$(acl_of /leaf2/dir)"

note "a backup runs between the two halves of a restore"
whole=$(everything /leaf)
zk "delall /leaf"
refuse "a backup that holds the deletes" 1 backup_of leaf
zk "put /leaf/dir/k v" "put /leaf/queue"
check "backup" backup_of leaf
check "restore" "$KVMIRROR" sync 'sqlite:leaf.db?at=0s' "$(at /leaf)"
equal "everything" "$whole" "$(everything /leaf)"

note "the command of the history brings back a directory without keys"
zk "put /kafka/other o" "put /kafka/b/topics/t"{1..12} "null /kafka/b/ids"
proc_kill client
connect /kafka/b/ids/1
back_up_kafka() { check "backup" "$KVMIRROR" sync "$(at /kafka)" 'sqlite:kafka.db?history=1d' --leases skip; }
back_up_kafka
whole=$(everything /kafka/b)
zk "delall /kafka/b"
back_up_kafka
check "history" "$KVMIRROR" store history sqlite:kafka.db
eval "check restore \"\$KVMIRROR\" $(sed -n 's/^  kvmirror //p' check.out)"
equal "everything" "$whole" "$(everything /kafka/b)"

note "a later backup without ACLs opens nothing, even if it is interrupted"
zk "put /less/in/a 1" "closeoff /less/in/a"
for file in around killed; do
	check "backup" "$KVMIRROR" sync "$(at /less/in)&acls=copy" "sqlite:$file.db?prefix=/in"
done
zk "put /less/in/a 2" "fill /less/in 200 1"
check "backup" "$KVMIRROR" sync "$(at /less)" sqlite:around.db
refuse "restore" 2 "$KVMIRROR" sync 'sqlite:around.db?prefix=/in' "$(at /less/in)"
agent_start slow sync "$(at /less/in)" 'sqlite:killed.db?prefix=/in' --max-writes 1
await 30 "$KVMIRROR" store exists sqlite:killed.db /in/k0
proc_kill slow
refuse "restore" 1 "$KVMIRROR" sync 'sqlite:killed.db?prefix=/in' "$(at /less/in)"
equal "the protected key" digest:31 "$(acl_of /less/in/a)"

note "the keys are newer than the saved parents"
zk "put /dirs/open/k o" "put /dirs/data d" "null /dirs/lock/x" "del /dirs/lock/x" "closeoff /dirs" "closeoff /dirs/open/k"
check "backup" "$KVMIRROR" sync "$(at /dirs)&acls=copy" sqlite:dirs.db
sqlite3 dirs.db "INSERT INTO kv VALUES('/new/a/k', 1), ('/new/b', 1), ('/data-2', 1), ('/data/k', 1), ('/open/k/new/k', 1);
	DELETE FROM kv WHERE key = '/lock'"
check "restore" "$KVMIRROR" sync sqlite:dirs.db "$(at /dirs2)"
said "lacks the ACL of 3 directories, such as /new;"
equal "unknown directories" "digest:31 digest:31" "$(acl_of /dirs2/new) $(acl_of /dirs2/new/a)"
equal "one below a key" digest:31 "$(acl_of /dirs2/open/k/new)"
equal "an open directory" world:31 "$(acl_of /dirs2/open)"
equal "the directory of a lock that was just taken" 1 "$(zk "next /dirs2/lock")"
zk "delall /dirs"
check "backup" "$KVMIRROR" sync "$(at /dirs)&acls=copy" sqlite:dirs.db --state lost.state
check "restore" "$KVMIRROR" sync sqlite:dirs.db "$(at /dirs)"
equal "the prefix of keys that stayed in the file" digest:31 "$(acl_of /dirs)"

note "a directory that the backup can no longer read, or that it now excludes"
zk "put /kept/dir/k v" "put /kept/dir/x v" "del /kept/dir/x" "put /kept/other v" "closeoff /kept/other"
check "backup" "$KVMIRROR" sync "$(at /kept)&acls=copy" sqlite:kept.db
"$ZKHAND" "$SERVER" other:example <<<"closeoff /kept/dir"
refuse "backup" 1 "$KVMIRROR" sync "$(at /kept)&acls=copy" sqlite:kept.db --exclude /other
check "restore" "$KVMIRROR" sync sqlite:kept.db "$(at /kept2)"
said "1 key is outside"
equal "the excluded key" digest:31 "$(acl_of /kept2/other)"
equal "the counter" 2 "$(zk "next /kept2/dir")"

note "the first file of version 3 stays readable"
gzip -dc "$FIXTURES/../released/file-3-zk.db.gz" >first.db
check "restore" "$KVMIRROR" sync 'sqlite:first.db?at=0s&prefix=/app' "$(at /first)" --prefix-value copy
equal "everything" "$before" "$(everything /first)"
echo PASS
