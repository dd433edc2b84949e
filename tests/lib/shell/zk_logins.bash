# zk_logins.bash: copies ACLs with a login whose name only the server knows, such as
# a Kerberos principal or a certificate. Source it after lib.sh.
/usr/bin/python3 -c 'import kazoo' 2>/dev/null || skip "no python3-kazoo"

# run_as_admin SERVER STATEMENTS [ARGUMENT...]: Python, in which `zk` is a client with
# the administrator's digest.
run_as_admin() {
	/usr/bin/python3 - "$(zk_endpoints "$1")" "${@:3}" <<-END || fail "the administrator's client"
		import sys
		from kazoo.client import KazooClient
		from kazoo.security import make_acl, make_digest_acl
		zk = KazooClient(sys.argv[1], timeout=120, auth_data=[("digest", "admin:pw")])
		zk.start(120)
		$2
		zk.stop()
	END
}

# grant_originals SERVER OWN [OTHER]: logins are SCHEME:ID. kvmirror has all rights
# on /from/all. On /from/read it has `ra`, so it adds its login to that copy.
grant_originals() {
	run_as_admin "$1" '
own, *others = (login.split(":", 1) for login in sys.argv[2:])
for path in "/from", "/from/all", "/from/read":
    acl = [make_digest_acl("admin", "pw", all=True), make_acl(*own, read=True, admin=True, all=path != "/from/read")]
    acl += [make_acl(*other, all=True) for other in others]
    zk.set_acls(path, acl) if zk.exists(path) else zk.create(path, b"secret" * (path != "/from"), acl)' "${@:2}"
}

stats_of_copies() { run_as_admin "$1" 'print([zk.exists(path) for path in ("/to", "/to/all", "/to/read")])'; }

# sync_acls_twice SERVER SOURCE TARGET: the second pass has nothing to write.
sync_acls_twice() {
	local stats

	check "sync" "$KVMIRROR" sync "$2" "$3" --state "$T/logins.state"
	stats=$(stats_of_copies "$1")
	check "the second sync" "$KVMIRROR" sync "$2" "$3" --state "$T/logins.state"
	equal "after the second sync" "$stats" "$(stats_of_copies "$1")"
	check "diff" "$KVMIRROR" diff "$2" "$3"
}

# expect_acls_follow SERVER OWN OTHER URI READ: `URI PREFIX` prints a URI with the
# login OWN, and `READ PREFIX KEY` runs `store get` with the login OTHER.
expect_acls_follow() {
	local key

	grant_originals "$1" "$2" "$3"
	sync_acls_twice "$1" "$("$4" /from)" "$("$4" /to)"
	for key in /all /read; do
		equal "$3 reads $key" secret "$("$5" /to "$key")"
	done
	grant_originals "$1" "$2"
	sync_acls_twice "$1" "$("$4" /from)" "$("$4" /to)"
	for key in /all /read; do
		refuse "$3 is revoked on $key" 3 "$5" /to "$key"
		said "may not be read"
	done
	run_as_admin "$1" 'assert sys.argv[2] not in [":".join(entry.id) for entry in zk.get_acls("/to")[0]]' "$3"
}
