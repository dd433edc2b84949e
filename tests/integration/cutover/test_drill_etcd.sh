#!/usr/bin/env bash
# test_drill_etcd.sh: backs up an etcd, wipes it, restores it, and uses it. Also
# checks what a backup needs from its running route.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/drill.bash"
need_etcd
etcd_start e
SERVER=$(etcd_endpoints e)
APP=$(etcd_uri e /app)

etcd() { check "etcdctl $*" ectl e "$@"; }
etcd_contents() { ectl e get --prefix /app/ -w json | jq -c '[.kvs[] | select(.lease == null) | [.key, .value]]'; }
app_value() { ectl e get --print-value-only "/app$1"; }
now() { date -u +%FT%T.%3NZ; }
put_items() { etcd txn < <(echo && seq 12 | sed "s|.*|put /app/billing/eu/& $1|" && printf '\n\n'); }
# put_on_new_lease KEY: a lock, whose holder keeps it alive.
put_on_new_lease() {
	local lease

	lease=$(ectl e lease grant 60 | cut -d ' ' -f 2)
	etcd put --lease "$lease" "$1" holder
	proc_start "holder-$lease" etcdctl --endpoints "$SERVER" lease keep-alive "$lease"
}

put_items old
etcd put /app/billing top
etcd put /app/billing-other 1
etcd put /app/binary < <(printf 'a\0\377\n')
put_on_new_lease /app/lock/1
start_backup etcd --exclude '/cache/**'

note "a plain copy of an idle file is complete"
copy_is_complete() { rm -f copy.db* && cp etcd.db copy.db && [ "$(sqlite3 copy.db 'SELECT count(*) FROM kv')" = 16 ]; }
await 20 copy_is_complete

note "a moment that the backup has confirmed, and one in a pause"
confirmed=$(now)
backed_up
stop_backup
put_items new
paused=$(now)
etcd del /app/billing
etcd del --prefix /app/billing/
etcd put /app/billing-other 2
start_backup etcd --exclude '/cache/**'
check "dry run" "$KVMIRROR" sync "sqlite:etcd.db?at=$confirmed" "$APP" --dry-run
said "followed its source until"
not_said "before the moment"
check "dry run" "$KVMIRROR" sync "sqlite:etcd.db?at=$paused" "$APP" --dry-run --quiet --json
said "before the moment that you asked for"
said '"ends_too_early":true'

note "the command of the history brings back the last values, and nothing else"
check "history" "$KVMIRROR" store history sqlite:etcd.db
paste_template /billing "$confirmed"
equal "values" "top new 2" "$(app_value /billing) $(app_value /billing/eu/7) $(app_value /billing-other)"
backed_up
stop_backup

note "a key that came and went during a pause, and no other change"
etcd put /app/brief last
etcd del /app/brief
start_backup etcd --exclude '/cache/**'
await 20 "$KVMIRROR" store history sqlite:etcd.db /brief
is_deleted() { ! "$KVMIRROR" store exists sqlite:etcd.db /brief; }
await 20 is_deleted
backed_up
stop_backup

note "the same behind a backlog that other routes would skip by a scan"
etcd put /app/brief later
etcd del /app/brief
check "20,100 revisions" curl -sSf --noproxy '*' -Z --parallel-immediate -d '{"key":"eA=="}' "http://$SERVER/v3/kv/put?[1-20100]"
start_backup etcd --exclude '/cache/**'
history_has_later() { "$KVMIRROR" store history sqlite:etcd.db /brief --json | grep "$(printf later | base64)"; }
await 60 history_has_later
await 20 is_deleted
backed_up
stop_backup
before=$(etcd_contents)

note "--delete all spares leased and excluded keys"
etcd put /app/cache/a cached
etcd put /app/newer n
restore etcd --delete all
said "leaves 2 keys"
said "left out 1 leased key"
equal "values" "holder cached " "$(app_value /lock/1) $(app_value /cache/a) $(app_value /newer)"
put_on_new_lease /copy/lock/1
put_on_new_lease /copy/lock/2
check "mirror" "$KVMIRROR" sync "$APP" "$(etcd_uri e /copy)" --leases skip --delete all
equal "locks at a mirror" 2 "$(ectl e get --prefix /copy/lock/ -w json | jq .count)"

note "the server is wiped"
wipe_server etcd e
followed_until() { "$KVMIRROR" sync "$1" "$APP" --dry-run --json --quiet | tail -n 1 | jq -r .backup.followed_until; }
until=$(followed_until sqlite:etcd.db)
refuse "a backup that holds the deletes" 1 "$KVMIRROR" sync "$APP" sqlite:etcd.db --exclude '/cache/**' --state backup.state
equal "its time" "$until" "$(followed_until sqlite:etcd.db)"
restore etcd
equal "everything" "$before" "$(etcd_contents)"
etcd lock /app/lock true

note "of two routes, the older counts, unless the other has replaced it"
sqlite3 etcd.db "UPDATE kv_backups SET route = x'61', followed_ms = 1000"
check "another route" "$KVMIRROR" sync "$APP" sqlite:etcd.db --include /binary
equal "the time" 1970-01-01T00:00:01.000Z "$(followed_until sqlite:etcd.db)"
check "all keys" "$KVMIRROR" sync "$APP" sqlite:etcd.db
[[ $(followed_until sqlite:etcd.db) == 2* ]] || fail "a replaced route counts"
check "a copy" "$KVMIRROR" sync sqlite:etcd.db sqlite:second.db
equal "the time of a copy" null "$(followed_until sqlite:second.db)"
sqlite3 etcd.db "UPDATE kv_backups SET followed_ms = 2 * followed_ms"
equal "a time in the future" null "$(followed_until sqlite:etcd.db)"

note "the command of the history names the prefix of the backup"
check "backup" "$KVMIRROR" sync "$APP" 'sqlite:below.db?history=1d&prefix=/p'
sqlite3 below.db "DELETE FROM kv WHERE key GLOB '/p/billing/*'"
check "history" "$KVMIRROR" store history sqlite:below.db
said "?prefix=/p&at=MOMENT..' $APP --include '/TREE/**'"
said "listed below /p; leave that out of /TREE"
check "a part" "$KVMIRROR" store history 'sqlite:below.db?prefix=/p/billing'
said "?prefix=/p&at=MOMENT..' $APP "
said "/TREE is /billing, or begins with it"

note "keys that the backup no longer updates"
etcd del /app/billing-other
check "without its state" "$KVMIRROR" sync "$APP" sqlite:etcd.db --exclude /binary --state new.state --delete owned
restore etcd --dry-run
said "keys that its source did not have"
said "1 key is outside"

note "a backup that is killed during its first copy"
etcd txn < <(echo && seq 120 | sed "s|.*|put /app/more/& v|" && printf '\n\n')
agent_start slow sync "$APP" 'sqlite:half.db?history=1d' --max-writes 1
await 30 "$KVMIRROR" store exists sqlite:half.db /billing
proc_kill slow
refuse "restore" 1 "$KVMIRROR" sync sqlite:half.db "$APP"
said "had not finished"
refuse "--delete all" 2 "$KVMIRROR" sync sqlite:half.db "$APP" --delete all
refuse "by revision" 2 "$KVMIRROR" sync "sqlite:half.db?at=$(newest half.db)" "$APP" --delete all
check "the rest" "$KVMIRROR" sync "$APP" sqlite:half.db --leases skip
check "restore" "$KVMIRROR" sync sqlite:half.db "$APP"

note "an interrupted update is no first copy, even without its state"
etcd txn < <(echo && seq 120 | sed "s|.*|put /app/next/& v|" && printf '\n\n')
agent_start slow sync "$APP" sqlite:half.db --leases skip --max-writes 1 --state other.state
await 30 "$KVMIRROR" store exists sqlite:half.db /next/1
proc_kill slow
check "restore" "$KVMIRROR" sync sqlite:half.db "$APP"

drill_beside_application etcd e "$APP"
echo PASS
