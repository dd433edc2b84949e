#!/usr/bin/env bash
# test_rights.sh: rights and credentials change, and no change of a key is lost.
# This file starts the servers. table.py has the rows, guarded.py changes keys and
# rights in each kind of store, and play.py runs the rows side by side.
#
# It runs a fixed sample of the rows, and all with KVTEST_LONG=1. An argument, or
# KVTEST_ROWS, selects among all by a regular expression:
#
#   KVTEST_ROWS=zk-source-subtree_lost-running tests/run.sh -R integration/test_rights
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need python3
HERE=$(cd "$(dirname "$0")" && pwd)
cd "$T" || exit 1

export CONSUL_ROOT=3a4b5c6d-0000-4000-8000-00000000aaaa
CONSUL_TOKEN['consul']=$CONSUL_ROOT
consul_plan consul "acl { enabled = true default_policy = \"deny\" tokens { master = \"$CONSUL_ROOT\" } }"
consul_launch consul
zk_start zk maxSessionTimeout=120000
etcd_start etcd --auth-token-ttl 3000
etcd_auth etcd
consul_ready consul

# File permissions must stop kvmirror, but not the test. So root runs kvmirror as
# nobody, who may be unable to reach the build directory.
if [ "$(id -u)" = 0 ]; then
	umask 022
	chmod 755 "$T"
	check "copy" install "$KVMIRROR" kvmirror
	check "copy" install "$KVMIRROR_RELEASE" kvmirror-release
	KVMIRROR=$T/kvmirror
	KVMIRROR_RELEASE=$T/kvmirror-release
else
	skip_part "the rows of folders and SQLite files need root"
fi

ADDRESS_etcd=$(etcd_endpoints etcd)
ADDRESS_zk=$(zk_endpoints zk)
ADDRESS_consul=$(consul_host consul)
export KVMIRROR KVMIRROR_RELEASE ZKHAND ADDRESS_etcd ADDRESS_zk ADDRESS_consul
setpriv --pdeathsig KILL python3 -B -u "$HERE/play.py" "${1:-${KVTEST_ROWS:-}}" || fail "some rows went wrong"
echo PASS
