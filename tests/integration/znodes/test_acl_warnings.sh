#!/usr/bin/env bash
# test_acl_warnings.sh: when data comes back to a ZooKeeper, or applications switch to one,
# nobody's access changes for the worse unless kvmirror warns. Healthy cases stay silent.
# acl_ways_back.py and acl_switches.py have the rows.
#
# It runs a fixed sample of the rows, and all with KVTEST_LONG=1. An argument, or
# KVTEST_ROWS, selects among all by a regular expression:
#
#   KVTEST_ROWS=rejoin tests/run.sh -R integration/test_acl_warnings
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/znode_table.bash"

# A row that mirrors a root needs whole servers. Such rows take turns on this second pair.
for server in whole_old whole_new; do
	zk_plan "$server" "$server" maxSessionTimeout=120000 \
		"DigestAuthenticationProvider.superDigest=super:$(printf %s "$SUPERUSER" | openssl dgst -binary -sha1 | base64)"
	zk_launch "$server"
done
start_old_and_new_zk
for server in whole_old whole_new; do
	zk_ready "$server"
	export "ADDRESS_$server=$(zk_endpoints "$server")"
done
play_znode_table acl_warnings "${1:-}"
