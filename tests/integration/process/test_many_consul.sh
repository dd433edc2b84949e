#!/usr/bin/env bash
# test_many_consul.sh: 30 routes from one Consul to an etcd; see many.bash.
KIND=consul
N=30
# Each watch waits on a connection of its own; up to 32 others serve all calls.
MOST_SOURCE=62
MOST_TARGET=3
. "$(dirname "$0")/../../lib/shell/many.bash"

many_converge
many_reload
many_end
