#!/usr/bin/env bash
# test_permissions_zk.sh: the ACLs in the manual are enough for sync, ha, cutover,
# failover and rejoin. The scenario is in permissions.bash. The target is a 3.9,
# which also refuses `exists` without the permission to read.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/permissions.bash"

need openssl
need_zk_next
STORE_KIND=([old]=zk [new]=zk)
ZK_LOGIN=([old]=admin:pw [new]=admin:pw)
zk_start old
zk_start new --next
zk_do old <<<'closeoff /' || fail "the ACL of the root"
zk_do new <<<$'null /copy\ncloseoff /' || fail "the ACL of the root"
echo kvmirror:secret >digest
PAGE=zookeeper.md
SOURCE="$(zk_uri old /app)?digest=file:$T/digest"
TARGET="$(zk_uri new /copy)?digest=file:$T/digest"
run_paragraph 1
HASH=$(cat check.out)

# zk_cli NAME: zkCli.sh as the administrator, with commands from the standard input.
zk_cli() {
	{ echo "addauth digest ${ZK_LOGIN[$1]}" && cat; } >cli.in
	# shellcheck disable=SC2086
	check "$(cat cli.in)" java $ZK_JAVA_CHEAP -Dorg.slf4j.simpleLogger.defaultLogLevel=error \
		-cp "${ZK_JARS[old]}:$JARS/commons-cli.jar" org.apache.zookeeper.ZooKeeperMain \
		-server "$(zk_endpoints "$1")" <cli.in
}
typed_at_zk() {
	manual "$2" >typed.in || fail "$PAGE has no paragraph $2"
	zk_cli "$1" <<<"$(sed "s|HASH|$HASH|" typed.in)"
}

grant_mirror() { typed_at_zk old 2 && typed_at_zk new 3; }
grant_switch() { typed_at_zk new 4; }

# inherited STORE NAME...: all znodes below /.kvmirror have its ACL, which is for two
# users, and among them are znodes whose paths contain these names.
inherited() {
	local name

	zk_do "$1" <<<'acls /.kvmirror' >acls.out || fail "the ACLs at $1"
	equal "other ACLs at $1" "" "$(grep -v '^[^ ]* digest:31 digest:31$' acls.out)"
	for name in "${@:2}"; do
		grep -q -- "$name" acls.out || fail "no znode $name at $1: $(cat acls.out)"
	done
}
grant_way_back() {
	inherited new /primary/
	typed_at_zk old 5
}
while_ha_runs() { inherited new /lock/ /head /log/s /log/w; }
scenario
inherited old /notices/ /log/s /log/w

note "instead of /.kvmirror, the user gets the permission to create it"
zk_do new <<<$'delall /.kvmirror\nleave / c' || fail "the ACL of the root"
switch_with_rights failover app --force
new_is_protected
equal "what other users can read" "" "$(ZK_LOGIN[new]='' && zk_do new <<<'dump /.kvmirror' 2>/dev/null)"
with_forget

echo PASS
