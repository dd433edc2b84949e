#!/usr/bin/env bash
# test_many_etcd.sh: 200 routes from one etcd to another; see many.bash.
KIND=etcd
N=200
# One for calls, two for watches; a third of these while one closes.
MOST_SOURCE=4
MOST_TARGET=3
. "$(dirname "$0")/../../lib/shell/many.bash"

many_converge
many_reload
many_end
