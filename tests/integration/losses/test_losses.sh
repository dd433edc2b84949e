#!/usr/bin/env bash
# test_losses.sh: somebody deletes keys by mistake, and the applications write their
# defaults. However the route runs, each real value is still at the target, or
# `status --list replaced` leads to it. This file starts the servers. table.py has
# the rows and what they promise, and play.py runs them side by side.
#
# It runs a fixed sample of the rows, and all with KVTEST_LONG=1. An argument, or
# KVTEST_ROWS, selects among all by a regular expression:
#
#   KVTEST_ROWS=zk-paused-never-4_of_4-some-at_once tests/run.sh -R integration/test_losses
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need python3
HERE=$(cd "$(dirname "$0")" && pwd)
cd "$T" || exit 1

consul_plan consul
consul_launch consul
zk_start zk maxSessionTimeout=120000
for name in etcd compacted partner; do
	etcd_start "$name"
	export "PORTS_$name=${ETCD_PORTS[$name]%% *}"
done
consul_ready consul

export KVMIRROR KVMIRROR_RELEASE ZKHAND PORTS_zk=${ZK_PORT[zk]} PORTS_consul=${CONSUL_PORT[consul]}
export PYTHONPATH=$HERE/../edits # for stores.py
setpriv --pdeathsig KILL python3 -B -u "$HERE/play.py" "${1:-${KVTEST_ROWS:-}}" || fail "some rows went wrong"
echo PASS
