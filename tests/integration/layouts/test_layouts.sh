#!/usr/bin/env bash
# test_layouts.sh: routes that share a store leave each other alone, through every
# kind of switch. This file starts the servers. table.py has the rows, model.py says
# what the stores and the routes must show, and play.py runs the rows side by side.
#
# It runs a fixed sample of the rows, and a larger one with KVTEST_LONG=1. An argument,
# or KVTEST_ROWS, selects among all by a regular expression, so "." runs every row:
#
#   KVTEST_ROWS='^nested-back-.*-plain' tests/run.sh -R integration/test_layouts
#
# With KVTEST_KEEP=1, each row leaves a folder with its commands and logs.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need python3
HERE=$(cd "$(dirname "$0")" && pwd)
cd "$T" || exit 1

for site in A B C; do
	consul_plan "consul$site"
	consul_launch "consul$site"
	zk_start "zk$site" maxSessionTimeout=120000
	etcd_start "etcd$site"
	export "PORTS_consul$site=${CONSUL_PORT[consul$site]}" "PORTS_zk$site=${ZK_PORT[zk$site]}" \
		"PORTS_etcd$site=${ETCD_PORTS[etcd$site]%% *}"
done
for site in A B C; do
	consul_ready "consul$site"
done

export KVMIRROR KVMIRROR_RELEASE NETLINE ZKHAND
export PYTHONPATH=$HERE/../edits # for stores.py
setpriv --pdeathsig KILL python3 -B -u "$HERE/play.py" "${1:-${KVTEST_ROWS:-}}" || fail "some rows went wrong"
echo PASS
