#!/usr/bin/env bash
# test_remedies.sh: the first remedy that `status` shows for a second route, such as a
# backup, is safe to paste. After a switch it leaves the primary alone, and after a
# real loss it brings the data back. table.py has the rows, play.py runs them side
# by side, and on_call.py pastes.
#
# It runs a fixed sample of the rows, and all with KVTEST_LONG=1. An argument, or
# KVTEST_ROWS, selects among all by a regular expression, or is any row's full name:
#
#   KVTEST_ROWS='^failover-dead-etcd-backup' tests/run.sh -R integration/test_remedies
#
# With KVTEST_KEEP=1, each row leaves a folder with its commands and logs.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need python3
HERE=$(cd "$(dirname "$0")" && pwd)
cd "$T" || exit 1

mkdir bin
ln -s "$(type -P "$KVMIRROR_RELEASE")" bin/kvmirror # for what is pasted
free_ports 1

export KVMIRROR KVMIRROR_RELEASE ZKHAND PATH=$T/bin:$PATH ALIKE_PEER=http://127.0.0.1:${PORTS[0]}
export PYTHONPATH=$HERE/../edits:$HERE/../layouts # for stores.py and agents.py
setpriv --pdeathsig KILL python3 -B -u "$HERE/play.py" "${1:-${KVTEST_ROWS:-}}" || fail "some rows went wrong"
echo PASS
