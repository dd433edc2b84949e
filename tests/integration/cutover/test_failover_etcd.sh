#!/usr/bin/env bash
# test_failover_etcd.sh: etcd takes over from a ZooKeeper that fails. The scenarios
# are in failover.bash.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/failover.bash"

servers zk etcd
matrix restored running frozen old current lost
rejoin_all
stop_all
dead_after_cutover
wiped_source
oracle 1
lost_site

echo PASS
