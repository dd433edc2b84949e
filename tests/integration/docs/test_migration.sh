#!/usr/bin/env bash
# test_migration.sh: the walk-through of deploy/docs/migrate-zookeeper.md, typed as it
# stands there, moves a tree like Kafka's out of an ensemble of three that wants
# SASL over TLS. Brokers register and write all the while, until each
# freeze. Before the switch back, the ensemble loses a member, and gets it back.
# etcd has TLS and passwords. In both stores, kvmirror has only the page's rights.
#
#   brokers --> ensemble --app--> etcd               4. Switch
#               ensemble <--app-back-- etcd <-- brokers   5. The way back
#
# Each broker notes what a store has confirmed. Both stores must hold just that.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/typed.bash"
. "$(dirname "$0")/../../lib/shell/freeze.bash"
need sqlite3 openssl
need_etcd
need_zk
KEYS=${KEYS:-300}
BROKERS=2
KVMIRROR=$KVMIRROR_RELEASE
PAGE=deploy/docs/migrate-zookeeper.md
# What these print depends on the tree, and on who is there.
FREE='^kvmirror (inspect|ctl verify|cutover)'
cd "$T" || exit 1

# ---- the ensemble ------------------------------------------------------------

# Its only port for clients is the one with TLS.
zk_srvr() {
	printf srvr | timeout 5 openssl s_client -quiet \
		-connect "127.0.0.1:${ZK_PORT[$1]}" 2>/dev/null
}

start_ensemble() {
	local node

	cat >jaas.conf <<-END
		Server {
		  org.apache.zookeeper.server.auth.DigestLoginModule required
		  user_app="right";
		};
		Client {
		  org.apache.zookeeper.server.auth.DigestLoginModule required
		  username="app" password="right";
		};
	END
	printf right >zk.password
	"$FIXTURES/make_certs.sh" certs >certs.log 2>&1 || fail "no certificates"
	cp certs/ca.pem .
	{ openssl pkcs8 -topk8 -nocrypt -in certs/server.key && cat certs/server.pem; } \
		>server.pem || fail "no certificate for Java"
	ZK_JAVA="$ZK_JAVA_CHEAP -Djava.security.auth.login.config=$T/jaas.conf"
	zk_plan z "z1 z2 z3" sessionRequireClientSASLAuth=true \
		authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider \
		serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory \
		"ssl.keyStore.location=$T/server.pem" ssl.keyStore.type=PEM \
		"ssl.trustStore.location=$T/ca.pem" ssl.trustStore.type=PEM \
		ssl.clientAuth=none
	sed -i 's/^clientPort/secureClientPort/' z?.cfg
	for node in z1 z2 z3; do
		zk_launch "$node"
	done
	for node in z1 z2 z3; do
		zk_ready "$node"
	done
	ZK_PORT[z]=${ZK_PORT[z1]}
}

# as_zk_admin: runs the commands of the standard input as the administrator.
as_zk_admin() {
	{ echo "addauth digest admin:secret" && cat && echo quit; } | zk_client >admin.log 2>&1
	! grep -E 'Insufficient permission|not valid|does not exist|not found|Failed' admin.log ||
		fail "ZooKeeper refused a command"
}

# ---- the brokers -------------------------------------------------------------

# ZooKeeper's own client: a command a line.
zk_client() {
	exec setpriv --pdeathsig KILL -- java -XX:+UseSerialGC -Xmx128m \
		-XX:TieredStopAtLevel=1 ${ZK_ARCHIVE[${ZK_JARS[z1]}]} \
		-Dorg.slf4j.simpleLogger.defaultLogLevel=error \
		"-Djava.security.auth.login.config=$T/jaas.conf" \
		-Dzookeeper.client.secure=true \
		-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty \
		"-Dzookeeper.ssl.trustStore.location=$T/ca.pem" \
		-Dzookeeper.ssl.trustStore.type=PEM \
		-cp "${ZK_JARS[z1]}:$JARS/commons-cli.jar" \
		org.apache.zookeeper.ZooKeeperMain -server "$(zk_endpoints z)"
}

# hears TEXT: the client prints a line that ends so.
hears() {
	local line

	while read -r -t 120 line <&6; do
		[[ $line != *"$1" ]] || return 0
	done
	echo "no '$1'" >>brokers.log
	exit 1
}

# state N: the key that the N-th write of broker B changes.
state() { printf '/brokers/topics/t%s/partitions/%s/state' "$B" $(($1 % 10)); }

# broker_zk B: registers, and writes until there is a file `stop`. As Kafka does,
# it lets nobody else change what it creates.
broker_zk() {
	local B=$1 n=0 new

	mkfifo "in$B" "out$B"
	printf '/admin/%s\tzk\n' "$B" >>"wrote$B"
	zk_client <"in$B" >"out$B" 2>&1 &
	exec 5>"in$B" 6<"out$B"
	printf '%s\n' "create -e /app/brokers/ids/$B b$B" \
		"create /app/admin/$B zk sasl:app:cdrwa,world:anyone:r" >&5
	until [ -e stop ]; do
		n=$((n + 1))
		new=/admin/zk$B-$n
		printf '%s\n' "set /app$(state $n) $B.$n" "get /app$(state $n)" \
			"create /app$new $B.$n sasl:app:cdrwa,world:anyone:r" \
			"delete /app/admin/zk$B-$((n - 5))" \
			"stat /app/admin/zk$B-$((n - 5))" "get /app$new" >&5
		hears "$B.$n"
		hears "/app/admin/zk$B-$((n - 5))"
		hears "$B.$n"
		printf '%s\t%s\n' "$(state $n)" "$B.$n" "$new" "$B.$n"
		echo "-/admin/zk$B-$((n - 5))"
	done >>"wrote$B"
	echo quit >&5
	exec 5>&-
	wait
}

# broker_etcd B: the same at etcd. It changes and deletes what came from ZooKeeper.
broker_etcd() {
	local B=$1 n=0 lease old

	lease=$(etcdctl lease grant 600 | cut -d ' ' -f 2)
	etcdctl put "--lease=$lease" "/app/brokers/ids/$B" "b$B" >/dev/null || exit 1
	until [ -e stop ]; do
		n=$((n + 1))
		old=/config/topics/t$((n * BROKERS + B))
		printf '%s\n' '' "put /app$(state $n) e$B.$n" "put /app/admin/$B e$B.$n" \
			"put /app/admin/etcd$B-$n e$B.$n" "del /app$old" '' '' |
			etcdctl txn >/dev/null || exit 1
		printf '%s\t%s\n' "$(state $n)" "e$B.$n" "/admin/$B" "e$B.$n" \
			"/admin/etcd$B-$n" "e$B.$n"
		echo "-$old"
	done >>"wrote$B"
	etcdctl lease revoke "$lease" >/dev/null
}

# brokers WHERE: all of them begin, and each has written something.
brokers() {
	local b

	rm -f stop
	for ((b = 0; b < BROKERS; b++)); do
		{ application_begins && "broker_$1" "$b"; } &
		PROC_PID[broker$b]=$!
	done
	await_writes
}
# Each broker writes some more.
await_writes() {
	local b

	for ((b = 0; b < BROKERS; b++)); do
		await 60 has_lines "wrote$b" $(($(lines "wrote$b") + 12))
	done
}
lines() { if [ -e "$1" ]; then wc -l <"$1"; else echo 0; fi; }
has_lines() { [ "$(lines "$1")" -ge "$2" ]; }

brokers_have_ended() {
	local b

	check "--freeze has stopped them" test -e stop
	for ((b = 0; b < BROKERS; b++)); do
		proc_wait "broker$b" || fail "broker $b: $?"
	done
}

# ---- what has to be there ----------------------------------------------------

# Topics with ten partitions each. A copy from a file is quick.
fill() {
	check "an empty file" "$KVMIRROR" store put sqlite:tree.db /config/db host=db1
	check "topics" sqlite3 -bail tree.db "
		CREATE TEMP TABLE t AS WITH RECURSIVE t(n) AS (SELECT 0 UNION ALL
			SELECT n + 1 FROM t WHERE n + 1 < $KEYS / 12) SELECT n FROM t;
		CREATE TEMP TABLE p AS SELECT value AS n
			FROM json_each('[0,1,2,3,4,5,6,7,8,9]');
		INSERT INTO kv SELECT '/config/topics/t' || n, '{\"retention\":1}' FROM t;
		INSERT INTO kv SELECT '/brokers/topics/t' || n, '{\"version\":3}' FROM t;
		INSERT INTO kv SELECT '/brokers/topics/t' || t.n || '/partitions/' ||
			p.n || '/state', '{\"leader\":1}' FROM t, p;
		INSERT INTO kv VALUES('/services/web/instances/i-1', '10.0.0.1'),
			('/services/web/instances/i-2', '10.0.0.2'),
			('/brokers/ids', 'of brokers'), ('/admin', 'of brokers')"
	sqlite3 -separator $'\t' tree.db "SELECT CAST(key AS TEXT), CAST(value AS TEXT)
		FROM kv" >wrote
	check "a tree" "$KVMIRROR" sync sqlite:tree.db "$SRC" --state tree.state
}

# The last that was written to each key.
expected() {
	awk -F '\t' '/^-/ { delete last[substr($0, 2)]; next } { last[$1] = $0 }
		END { for (key in last) print last[key] }' wrote wrote[0-9] | sort
}
# same_as_expected WHAT: standard input has every key, and nothing else.
same_as_expected() {
	sort >found
	expected >expected
	diff expected found >differs || fail "$1: $(head -n 20 differs)"
	echo "$1: $(lines found) keys are as they were written"
}
at_etcd() { etcdctl get --prefix /app/ | paste - - | cut -c 5- | grep -v ^/brokers/ids/; }

# ------------------------------------------------------------------------------

start_ensemble
compaction=$(compaction_option "$PAGE") || fail "$PAGE: no auto-compaction"
etcd_start e --tls "$compaction"
HERE=$(client_port e)
etcd_auth e
echo rootpw >root.password
play_script deploy/docs/between-datacenters.md "1. Prepare both clusters" 1
repeat_script deploy/docs/between-datacenters.md "1. Prepare both clusters" 1
# From here on, etcdctl has the page's settings.
unset -f etcdctl
eval "$(grep ^export script.sh)"
uris=$(block "$PAGE" "1. Inspect the source" 2 sh) || fail "$uris"
uris=${uris/e1:2379,e2:2379,e3:2379/$(etcd_endpoints e)}
eval "${uris/zk1:2281,zk2:2281,zk3:2281/$(zk_endpoints z)}"
fill
as_zk_admin <<END
$(block "$PAGE" "Prepare the servers" 1 text)
setAcl -R /app sasl:app:cdrwa
setAcl / digest:admin:$(printf admin:secret | openssl sha1 -binary | base64):cdrwa
END
brokers zk

note "the walk-through, while they write"
play "$PAGE" "1. Inspect the source" 1 console
block "$PAGE" "2. Describe the route" 1 yaml |
	sed "s|zk://.*|${SRC//&/\\&}|; s|etcd://.*|${DST//&/\\&}|" >kvmirror.yaml
play "$PAGE" "3. Copy and follow" 1 console
play "$PAGE" "3. Copy and follow" 2 console
interrupt_follower
await_writes
play "$PAGE" "3. Copy and follow" 1 console
play "$PAGE" "3. Copy and follow" 2 console
registered_at_etcd() { [ "$(etcdctl get --prefix /app/brokers/ids/ --keys-only | grep -c .)" = "$1" ]; }
check "the brokers can be found in etcd" registered_at_etcd "$BROKERS"
play "$PAGE" "4. Switch" 1 console
with_person stop_and_press_enter play "$PAGE" "4. Switch" 3 console
brokers_have_ended
check "their registrations have ended with them" registered_at_etcd 0
at_etcd | same_as_expected "etcd"

note "they go on at etcd, while the ensemble loses a member, and gets it back"
brokers etcd
leader=$(zk_leader z) || fail "no leader"
zk_kill "$leader"
await_writes
came_home() { [ "$("$KVMIRROR" store get "$SRC" "$1")" = "$2" ]; }
last=$(grep admin/etcd wrote0 | tail -n 1)
await 60 came_home "${last%%$'\t'*}" "${last#*$'\t'}"
zk_restart "$leader"
await_writes

note "back, from a script"
play "$PAGE" "5. Switch back or finish" 1 console
brokers_have_ended
"$KVMIRROR" store tree "$SRC" | same_as_expected "ZooKeeper"

note "again, and for good"
play "$PAGE" "4. Switch" 1 console
play "$PAGE" "4. Switch" 2 console
play "$PAGE" "5. Switch back or finish" 2 console
interrupt_follower
at_etcd | same_as_expected "etcd"

note "an old configuration returns, before and after /.kvmirror is removed"
own_keys_at_etcd() { etcdctl get --prefix /.kvmirror/ --keys-only | grep .; }
own_keys_at_zk() { "$KVMIRROR" store list "${SRC/\/app/}" /.kvmirror 2>/dev/null | grep .; }
# old_agent_logs TEXT: an agent without the state file logs this, and changes nothing.
old_agent_logs() {
	rm -f "$XDG_STATE_HOME"/kvmirror/run-* run.log
	serve run -c kvmirror.yaml
	await 30 grep -q "$1" run.log
	stop_cleanly follower
	at_etcd | same_as_expected "etcd"
}
check "etcd records the switch" own_keys_at_etcd
check "ZooKeeper records the switch" own_keys_at_zk
check "a change" etcdctl put /app/config/db host=db4
printf '/config/db\thost=db4\n' >>wrote
old_agent_logs 'following the primary mark'
play_script deploy/docs/reference/cutover.md "Remove \`/.kvmirror\`" 1
as_zk_admin < <(grep -o 'deleteall [^`]*' "$ROOT/deploy/docs/reference/cutover.md")
old_agent_logs 'authentication failed'
equal "what is left" '' "$(own_keys_at_etcd; own_keys_at_zk)"

echo PASS
