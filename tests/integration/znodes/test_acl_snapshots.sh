#!/usr/bin/env bash
# test_acl_snapshots.sh: a login that was revoked stays revoked when either ZooKeeper is
# restored from a snapshot of the time before, and no ACL becomes more open.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/zk_logins.bash"
need_zk
cd "$T" || exit 1
export LOGIN=admin:pw

# grant SERVER PREFIX USER...: on the prefix, a directory and a key. No user: the open ACL.
grant() {
	run_as_admin "$1" 'acl = [make_digest_acl(user, "pw", all=True) for user in sys.argv[3:]] or [make_acl("world", "anyone", all=True)]
for key, value in ("", None), ("/dir", None), ("/dir/key", b"secret"):
    path = sys.argv[2] + key
    zk.set_acls(path, acl) if zk.exists(path) else zk.create(path, value, acl)' "${@:2}"
}

# has_users SERVER PREFIX "USER...": on these three znodes.
has_users() {
	[ "$(run_as_admin "$1" 'for key in "", "/dir", "/dir/key":
    print(*sorted(entry.id.id.split(":")[0] for entry in zk.get_acls(sys.argv[2] + key)[0]))' "$2" | sort -u)" = "$3" ]
}

restore_server() {
	zk_kill "$1"
	rm -r "data-$1"
	cp -a "backup-$1" "data-$1"
	zk_restart "$1"
}

with_login() { zk_uri "$1" "$2?digest=env:LOGIN"; }
needs_refill() { kv_here status "$1" | grep -q "kvmirror refill $1"; }

compare_routes() {
	local route

	for route; do
		check "reconcile $route" kv_here ctl reconcile "$route"
		check "wait for $route" kv_here wait "$route" --timeout 60s
	done
}

zk_start old
zk_start new
cat >run.yaml <<-END
	state: run.db
	routes:
	  - {name: app, source: '$(with_login old /app)', target: '$(with_login new /app)'}
	  - {name: by-hand, source: '$(with_login old /by-hand)', target: '$(with_login new /by-hand)'}
	  - {name: there, source: '$(with_login old /pair)', target: '$(with_login new /pair)'}
	  - {name: back, source: '$(with_login new /pair)', target: '$(with_login old /pair)'}
	  - {name: backup, source: '$(with_login old /saved)', target: 'sqlite:backup.db?history=1d'}
END
ROUTES=(app by-hand there back backup)
for prefix in /app /pair /saved; do
	grant old $prefix admin former
done
grant old /by-hand
start_here
await 60 is_phase by-hand FOLLOWING
grant new /by-hand admin
compare_routes "${ROUTES[@]}"
check "the first copy" has_users new /app "admin former"
zk_backup old
zk_backup new
for prefix in /app /pair /saved; do
	grant old $prefix admin
	run_as_admin old 'zk.create(sys.argv[2] + "/later", b"secret", zk.get_acls(sys.argv[2])[0])' $prefix
done
grant new /by-hand admin other
compare_routes "${ROUTES[@]}"
await 60 has_users new /app admin
await 60 has_users new /pair admin

note "the target is restored"
restore_server new
await 120 has_users new /app admin
await 120 has_users new /pair admin
compare_routes "${ROUTES[@]}"
check "the intact store of the pair" has_users old /pair admin
check "copies that were protected by hand" has_users new /by-hand admin

note "the source is restored, and refilled"
restore_server old
for route in app backup; do
	await 120 needs_refill $route
	check "refill $route" kv_here refill $route
done
check "from the target" has_users old /app admin
check "from the backup" has_users old /saved admin
compare_routes app
check "the target" has_users new /app admin
stop_agent
echo PASS
