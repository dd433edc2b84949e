#!/usr/bin/env bash
# test_failover_consul.sh: Consul takes over from an etcd that fails. The scenarios
# are in failover.bash.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/failover.bash"

servers etcd consul
matrix compacted frozen current lost
rejoin_all
stop_all
matrix silent running frozen
stop_all
wiped_source
oracle 3

echo PASS
