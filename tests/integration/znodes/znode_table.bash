# znode_table.bash: runs a table of this folder on two ZooKeepers, "old" and "new".
# The judge is another client, kazoo.
need_zk
need openssl
PYTHON=/usr/bin/python3 # another one in PATH may not see Debian's modules
"$PYTHON" -c 'import kazoo' 2>/dev/null || skip "no python3-kazoo"
HERE=$(cd "$(dirname "$0")" && pwd)
cd "$T" || exit 1
SUPERUSER=super:secret

start_old_and_new_zk() {
	local digest server
	local -A only_at=([old]=authProvider.2=org.apache.zookeeper.server.auth.X509AuthenticationProvider [new]='')

	digest=$(printf %s "$SUPERUSER" | openssl dgst -binary -sha1 | base64)
	cat >jaas.conf <<-END
		Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_kvmirror="secret"; };
	END
	export ZK_JAVA="$ZK_JAVA_CHEAP -Dznode.container.checkIntervalMs=500 -Djava.security.auth.login.config=$T/jaas.conf"
	for server in old new; do
		zk_plan "$server" "$server" maxSessionTimeout=120000 \
			"DigestAuthenticationProvider.superDigest=super:$digest" \
			authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider "${only_at[$server]}"
		zk_launch "$server"
	done
	zk_ready old
	zk_ready new
}

# play_znode_table MODULE PATTERN: see play.py. KVTEST_ROWS stands in for an empty pattern.
play_znode_table() {
	ADDRESS_old=$(zk_endpoints old)
	ADDRESS_new=$(zk_endpoints new)
	export KVMIRROR KVMIRROR_RELEASE SUPERUSER ADDRESS_old ADDRESS_new
	setpriv --pdeathsig KILL "$PYTHON" -B -u "$HERE/play.py" "$1" "${2:-${KVTEST_ROWS:-}}" || fail "some rows went wrong"
	echo PASS
}
