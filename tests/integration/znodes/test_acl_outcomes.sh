#!/usr/bin/env bash
# test_acl_outcomes.sh: however data travels or comes back, a stranger and a revoked login
# gain no access, and the application loses none, unless kvmirror refuses before any harm.
# A warning is no pass. acl_outcomes.py names the files that have the rows.
#
# It runs a fixed sample of the rows, and all with KVTEST_LONG=1. An argument, or
# KVTEST_ROWS, selects among all by a regular expression:
#
#   KVTEST_ROWS=rejoin tests/run.sh -R integration/test_acl_outcomes
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/znode_table.bash"
need_etcd

# A row that mirrors a root needs whole servers. Such rows take turns on whole_old and
# whole_new. The server "gated" turns away clients without a login.
for server in whole_old whole_new gated; do
	gate=()
	[ "$server" != gated ] || gate=(enforce.auth.enabled=true enforce.auth.schemes=digest)
	zk_plan "$server" "$server" maxSessionTimeout=120000 "$SUPERUSER_SETTING" "${gate[@]}"
	zk_launch "$server"
done
for server in etcd_open etcd_closed; do
	etcd_start "$server"
	export "ADDRESS_$server=$(etcd_endpoints "$server")"
done
etcd_auth etcd_closed
start_old_and_new_zk
for server in whole_old whole_new gated; do
	zk_ready "$server"
	export "ADDRESS_$server=$(zk_endpoints "$server")"
done
play_znode_table acl_outcomes "${1:-}"
