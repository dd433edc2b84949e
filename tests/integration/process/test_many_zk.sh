#!/usr/bin/env bash
# test_many_zk.sh: 50 routes from one ZooKeeper to an etcd; see many.bash.
KIND=zk
N=50
# One session reads and watches for all; resuming may take a second connection.
MOST_SOURCE=2
MOST_TARGET=3
. "$(dirname "$0")/../../lib/shell/many.bash"

many_converge
many_reload
many_end
