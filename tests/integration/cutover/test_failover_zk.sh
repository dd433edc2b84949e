#!/usr/bin/env bash
# test_failover_zk.sh: ZooKeeper takes over from a Consul that fails. The scenarios
# are in failover.bash.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/failover.bash"

servers consul zk
matrix intact running frozen lost
rejoin_all
stop_all
matrix wiped frozen old lost
wiped_primary
stop_all
oracle 2

echo PASS
