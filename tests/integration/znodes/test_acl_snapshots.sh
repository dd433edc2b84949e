#!/usr/bin/env bash
# test_acl_snapshots.sh: a login that was revoked stays revoked when either ZooKeeper is
# restored from a snapshot of the time before.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/zk_logins.bash"
need_zk
need jq
cd "$T" || exit 1
export LOGIN=admin:pw

# grant USER...: on the source's prefix and its key.
grant() {
	as_zk_admin old 'acl = [make_digest_acl(user, "pw", all=True) for user in sys.argv[2:]]
for path, value in ("/app", None), ("/app/key", b"secret"):
    zk.set_acls(path, acl) if zk.exists(path) else zk.create(path, value, acl)' "$@"
}

# has_users SERVER "USER...": on the prefix and its key.
has_users() {
	[ "$(as_zk_admin "$1" 'for path in "/app", "/app/key":
    print(*sorted(entry.id.id.split(":")[0] for entry in zk.get_acls(path)[0]))')" = "$2"$'\n'"$2" ]
}

restore_snapshot() {
	zk_kill "$1"
	rm -r "data-$1"
	cp -a "backup-$1" "data-$1"
	zk_restart "$1"
}

needs_refill() { kv_here status | grep -q 'kvmirror refill app'; }

zk_start old
zk_start new
echo "{state: run.db, routes: [{name: app, source: '$(zk_uri old '/app?digest=env:LOGIN')', target: '$(zk_uri new '/app?digest=env:LOGIN')'}]}" >run.yaml
grant admin former
start_here
check "the first copy" kv_here wait app --timeout 60s
check "its ACLs" has_users new "admin former"
zk_backup old
zk_backup new
grant admin
as_zk_admin old 'zk.create("/app/later", b"secret", zk.get_acls("/app")[0])'
check "reconcile" kv_here ctl reconcile app
await 60 has_users new admin

note "the target is restored"
restore_snapshot new
await 120 has_users new admin

note "the source is restored, and refilled"
check "wait" kv_here wait app --timeout 60s
restore_snapshot old
await 120 needs_refill
check "refill" kv_here refill app
check "the source" has_users old admin
check "wait" kv_here wait app --timeout 60s
check "the target" has_users new admin
stop_agent
echo PASS
