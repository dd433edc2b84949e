# znode_table.bash: runs a table of this folder on two ZooKeepers, "old" and "new".
# The judge is another client, kazoo. KVTEST_ZK chooses the servers:
#
#   single     one server each (the default)
#   ensemble   three servers each
#   3.4        one server of ZooKeeper 3.4 each
need_zk
need openssl
PYTHON=/usr/bin/python3 # another one in PATH may not see Debian's modules
"$PYTHON" -c 'import kazoo' 2>/dev/null || skip "no python3-kazoo"
HERE=$(cd "$(dirname "$0")" && pwd)
cd "$T" || exit 1
SUPERUSER=super:secret
SUPERUSER_SETTING=DigestAuthenticationProvider.superDigest=super:$(printf %s "$SUPERUSER" | openssl dgst -binary -sha1 | base64)

# Prints the class path of ZooKeeper 3.4, of Debian 11. As zk_server.c does.
zk_3_4_jars() {
	local dir=${KVTEST_DEBS:-$KVTEST_CACHE}/libzookeeper-java-bullseye

	"$FIXTURES/get-deb.sh" "$dir" bullseye libzookeeper-java >"$T/3.4.log" 2>&1 &&
		echo "$dir$JARS/zookeeper.jar:$JARS/slf4j-api.jar:$JARS/slf4j-simple.jar"
}

start_old_and_new_zk() {
	local server node nodes class_path=
	local -A only_at=([old]=authProvider.2=org.apache.zookeeper.server.auth.X509AuthenticationProvider [new]='')

	case ${KVTEST_ZK:-single} in
	single | ensemble) ;;
	3.4)
		class_path=$(zk_3_4_jars) || skip "ZooKeeper 3.4: $(head -n 1 "$T/3.4.log")"
		only_at[old]=
		;;
	*) fail "KVTEST_ZK must be single, ensemble or 3.4" ;;
	esac
	cat >jaas.conf <<-END
		Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_kvmirror="secret"; };
	END
	export ZK_JAVA="$ZK_JAVA_CHEAP -Dznode.container.checkIntervalMs=500 -Djava.security.auth.login.config=$T/jaas.conf"
	for server in old new; do
		nodes=$server
		[ "${KVTEST_ZK:-}" != ensemble ] || nodes="${server}1 ${server}2 ${server}3"
		zk_plan "$server" "$nodes" maxSessionTimeout=120000 "$SUPERUSER_SETTING" \
			authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider "${only_at[$server]}"
		for node in $nodes; do
			# shellcheck disable=SC2034 # zk_launch reads it
			[ -z "$class_path" ] || ZK_JARS["$node"]=$class_path
			zk_launch "$node"
			export "PID_AT_PORT_${ZK_PORT[$node]}=$(proc_pid "$node")" # for a row that kills it
		done
	done
	for node in ${ZK_NODES[old]} ${ZK_NODES[new]}; do
		zk_ready "$node"
	done
}

# play_znode_table MODULE PATTERN: see play.py. KVTEST_ROWS stands in for an empty pattern.
play_znode_table() {
	ADDRESS_old=$(zk_endpoints old)
	ADDRESS_new=$(zk_endpoints new)
	export KVMIRROR KVMIRROR_RELEASE SUPERUSER ADDRESS_old ADDRESS_new
	setpriv --pdeathsig KILL "$PYTHON" -B -u "$HERE/play.py" "$1" "${2:-${KVTEST_ROWS:-}}" || fail "some rows went wrong"
	echo PASS
}
