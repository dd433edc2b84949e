#!/usr/bin/env bash
# test_permissions_etcd.sh: the roles in the manual are enough for sync, ha,
# cutover, failover and rejoin. The scenario is in permissions.bash.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/permissions.bash"

need_etcd
STORE_KIND=([old]=etcd [new]=etcd)
for name in old new; do
	etcd_start "$name"
	etcd_auth "$name"
done
echo secret >etcd.password
PAGE=etcd.md
SOURCE="$(etcd_uri old /app)?user=kvmirror&password=file:$T/etcd.password"
TARGET="$(etcd_uri new /copy)?user=kvmirror&password=file:$T/etcd.password"

# The manual's etcdctl, run by the administrator of the server at ENDPOINT.
mkdir bin
cat >bin/etcdctl <<-END
	#!/bin/sh
	exec $(command -v etcdctl) --endpoints "\$ENDPOINT" --user root:rootpw --command-timeout 60s "\$@"
END
chmod +x bin/etcdctl

# typed_at_etcd SERVER EDIT: runs the page's block, edited by sed as its text allows.
typed_at_etcd() {
	manual 1 | sed "/^export/d; $2" >typed.sh || fail "$PAGE has no block"
	equal "errors at $1" '' "$(PATH=$T/bin:$PATH ENDPOINT=$(etcd_endpoints "$1") \
		bash typed.sh 2>&1 >/dev/null | grep -v 'already exists')"
}

grant_mirror() {
	typed_at_etcd old 's/readwrite/read/'
	typed_at_etcd new 's|/app|/copy|; /\.kvmirror/s/readwrite/read/'
	for name in old new; do
		check "the marks at $name can be read" etcdctl --endpoints "$(etcd_endpoints "$name")" \
			--user kvmirror:secret --command-timeout 60s get --prefix /.kvmirror/
	done
}
grant_switch() { typed_at_etcd new 's|/app|/copy|'; }
grant_way_back() { typed_at_etcd old ''; }
narrow_uri() { echo "$(etcd_uri "$1" /narrow)?user=narrow&password=file:$T/etcd.password"; }
after_sync() {
	local name

	note "a role without the prefix's own key"
	for name in old new; do
		typed_at_etcd "$name" 's/kvmirror\( \|$\)/narrow\1/g; /app$/d; s|/app/|/narrow/|'
	done
	printf 'put /narrow own\nput /narrow/k 1\n' | change_at old
	check "at both stores" "$KVMIRROR" sync "$(narrow_uri old)" "$(narrow_uri new)" --stateless
	check "diff" "$KVMIRROR" diff "$(narrow_uri old)" "$(narrow_uri new)"
	agent_start narrow sync --follow "$(narrow_uri old)" "$(narrow_uri new)" --state narrow.state
	check "wait" "$KVMIRROR" wait --state narrow.state --timeout 60s
	check "health" "$KVMIRROR" health --state narrow.state
	proc_stop narrow || fail "sync: exit code $? after SIGTERM"
	refuse "a known value, and no right at the target" 1 \
		"$KVMIRROR" sync "$SOURCE" "$(narrow_uri new)" --stateless
	said_like "grant access to that key"
	has new /narrow "/k2 changed" || fail "the other keys were not copied"
}
scenario

echo PASS
