#!/usr/bin/env bash
# test_ha_faults_zk.sh: agents take over each other's routes into ZooKeeper.
# The scenarios are in ha_faults.bash.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/ha_faults.bash"

ha_faults zk

echo PASS
