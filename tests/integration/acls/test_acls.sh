#!/usr/bin/env bash
# test_acls.sh: with acls=copy, no znode that kvmirror creates is more open than the
# same znode at the source. This file starts the servers. ways.py, rules.py and
# containers.py have the rows, and play.py runs them side by side.
# The judge is another client, kazoo.
#
# It runs a fixed sample of the rows, and all with KVTEST_LONG=1. An argument, or
# KVTEST_ROWS, selects among all by a regular expression:
#
#   KVTEST_ROWS=following-include tests/run.sh -R integration/test_acls
. "$(dirname "$0")/../../fixtures/lib.sh"
need_zk
need openssl
PYTHON=/usr/bin/python3 # another one in PATH may not see Debian's modules
"$PYTHON" -c 'import kazoo' 2>/dev/null || skip "no python3-kazoo"
HERE=$(cd "$(dirname "$0")" && pwd)
cd "$T" || exit 1

SUPERUSER=super:secret
digest=$(printf %s "$SUPERUSER" | openssl dgst -binary -sha1 | base64)
cat >jaas.conf <<-END
	Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_kvmirror="secret"; };
END
export ZK_JAVA="$ZK_JAVA_CHEAP -Dznode.container.checkIntervalMs=500 -Djava.security.auth.login.config=$T/jaas.conf"
declare -A ONLY_AT=([old]=authProvider.2=org.apache.zookeeper.server.auth.X509AuthenticationProvider [new]='')
for server in old new; do
	zk_plan "$server" "$server" maxSessionTimeout=120000 \
		"DigestAuthenticationProvider.superDigest=super:$digest" \
		authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider "${ONLY_AT[$server]}"
	zk_launch "$server"
done
zk_ready old
zk_ready new

ADDRESS_old=$(zk_endpoints old)
ADDRESS_new=$(zk_endpoints new)
export KVMIRROR KVMIRROR_RELEASE SUPERUSER ADDRESS_old ADDRESS_new
setpriv --pdeathsig KILL "$PYTHON" -B -u "$HERE/play.py" "${1:-${KVTEST_ROWS:-}}" || fail "some rows went wrong"
echo PASS
