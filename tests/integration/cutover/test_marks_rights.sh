#!/usr/bin/env bash
# test_marks_rights.sh: users of etcd, ZooKeeper and Consul who may use only one
# prefix, and so no primary mark in its usual place.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
need_zk
need_consul
etcd_start e
for key in a b c; do
	ectl e put "/read/$key" 1 >/dev/null || fail "put"
	"$KVMIRROR_RELEASE" store put "sqlite:$T/a.db" "/$key" 1 >/dev/null || fail "put"
done
etcd_auth e
ectl e role grant-permission m read /read/ --prefix=true >/dev/null || fail "grant"

cd "$T" || exit 1
echo mpw >pw
LOGIN="user=m&password=file:$T/pw"
cat >run.yaml <<-END
	state: run.state
	routes:
	  - {name: denied, source: "sqlite:a.db", target: "$(etcd_uri e /m/denied)?$LOGIN"}
	  - {name: moved, source: "sqlite:a.db", target: "$(etcd_uri e /m/moved)?$LOGIN",
	     meta_prefix: /m/.kvmirror}
	  - {name: read, source: "$(etcd_uri e /read)?$LOGIN", target: "sqlite:read.db"}
END
mark_prefixes() { ectl e get --prefix --keys-only / | grep kvmirror | sed 's|/primary/.*||'; }

note "without an agent, nothing would record the switch"
refuse "failover" 1 kv_here failover denied --force
said_like "cut: yes"

note "a route needs no right to the marks"
agent_start agent run -c run.yaml
for name in denied moved read; do
	await 20 release_phase_is "$name" FOLLOWING
done

# refused_for VERB GRANT: the cutover ends before the freeze, and names the grant.
refused_for() {
	refuse "a dry run" 1 kv_here cutover denied --dry-run
	said_like "mark below /.kvmirror cannot be $1"
	said "$2"
	refuse "cutover" 1 kv_here cutover denied --freeze "touch frozen"
	said "--without-mark"
	[ ! -e frozen ] || fail "the writers were stopped"
}
note "a cutover does"
refused_for read "grant-permission ROLE readwrite /.kvmirror/ --prefix=true"
ectl e role grant-permission m read /.kvmirror/ --prefix=true >/dev/null || fail "grant"
refused_for "" "grant-permission ROLE readwrite /.kvmirror/ --prefix=true"

note "an agent fails over anyway, and says that only its state file knows"
check "failover" kv_here failover denied --force
said_like 'add `cut: yes` to route denied'
release_phase_is denied CUT || fail "the route is not cut"
check "status" kv_here status denied
said_like "only the state file records the switch: .*mark below /.kvmirror"
said_like 'keep `cut: yes`'

note "meta_prefix moves the mark to where the user may write"
check "failover" kv_here failover moved --force
! grep 'cut: yes' check.out || fail "the mark was not used"
equal "the marks" /m/.kvmirror "$(mark_prefixes)"

note "a source that can only be read refuses the rejoin, not the failover"
check "failover" kv_here failover read --force
refuse "rejoin" 1 kv_here failover read --rejoin
said_like "may not write to"
proc_stop agent || fail "run ended with $?"

zk_start z
printf '%s\n' 'put /m/x 1' 'leave / r' | zk_do z joe:pw >/dev/null || fail "ACL"
CONSUL_TOKEN[c]=3a4b5c6d-0000-4000-8000-00000000aaaa
consul_start c 'acl { enabled = true default_policy = "deny" tokens {' \
	"master = \"${CONSUL_TOKEN[c]}\" } }"
consul_call c PUT /v1/acl/policy \
	'{"Name":"m","Rules":"key_prefix \"m/\" { policy = \"write\" }"}' >/dev/null
consul_call c PUT /v1/acl/token '{"Policies":[{"Name":"m"}]}' | jq -r .SecretID >token
for target in "$(zk_uri z /m/NAME)" "$(consul_uri c /m/NAME)?token=file:$T/token"; do
	note "likewise with ${target%%:*}"
	cat >run.yaml <<-END
		state: ${target%%:*}.state
		routes:
		  - {name: denied, source: "sqlite:a.db", target: "${target/NAME/denied}"}
		  - {name: moved, source: "sqlite:a.db", target: "${target/NAME/moved}",
		     meta_prefix: /m/.kvmirror}
	END
	agent_start agent run -c run.yaml
	await 20 release_phase_is denied FOLLOWING
	await 20 release_phase_is moved FOLLOWING
	if [[ $target == zk* ]]; then
		refused_for written "create the znode /.kvmirror, and grant kvmirror's login cdrwa"
	else
		refused_for "" 'key_prefix ".kvmirror/" { policy = "write" }'
	fi
	check "cutover" kv_here cutover denied --quiet 0.1 --without-mark
	said_like 'add `cut: yes` to route denied'
	check "failover" kv_here failover moved --force
	proc_stop agent || fail "run ended with $?"
	refuse "the mark" 2 "$KVMIRROR" sync sqlite:a.db "${target/NAME/moved}" \
		--meta-prefix /m/.kvmirror --state "${target%%:*}.sync"
	said_like "/m/.kvmirror/primary/"
done

note "in ZooKeeper, the right to create is enough, and the dry run leaves no znode"
printf '%s\n' 'put /m/blind 1' 'leave /m/blind cdw' 'put /m/keeps 1' 'leave /m/keeps crw' |
	zk_do z joe:pw >/dev/null || fail "ACL"
echo "{state: create.state, routes: [" >run.yaml
for name in blind keeps; do
	echo "{name: $name, source: 'sqlite:$name.db', target: '$(zk_uri z "/m/to-$name")', meta_prefix: /m/$name},"
	check "put" "$KVMIRROR_RELEASE" store put "sqlite:$name.db" /k 1 >&2
done >>run.yaml
echo "]}" >>run.yaml
start_here
await 20 release_phase_is blind FOLLOWING
check "a dry run" kv_here cutover blind --dry-run
equal "znodes that are left" "" "$(zk_do z joe:pw <<<'acls /m/blind' | grep /m/blind/)"
for name in blind keeps; do
	await 20 release_phase_is $name FOLLOWING
	check "cutover" kv_here cutover $name --quiet 0.1
	refuse "the mark" 2 "$KVMIRROR" sync "sqlite:$name.db" "$(zk_uri z "/m/to-$name")" \
		--meta-prefix /m/$name --stateless
	said "/m/$name/primary/"
done
stop_agent

note "the first step tries the lock and the lease of the way back"
ectl e role grant-permission m readwrite /marks/primary/ --prefix=true >/dev/null || fail "grant"
ectl e put /m/open/k 1 >/dev/null || fail "put"
printf '%s\n' 'put /m/open/k 1' 'put /m/shut/ha/x 1' 'leave /m/shut/ha r' |
	zk_do z joe:pw >/dev/null || fail "ACL"
echo "${CONSUL_TOKEN[c]}" >master
# route_from NAME SOURCE META_PREFIX
route_from() {
	echo "  - {name: $1, source: '$2', meta_prefix: $3, leases: keep,"
	echo "     target: '$(consul_uri c "/new/$1")?token=file:$T/master'}"
}
cat >run.yaml <<-END
	state: ha.state
	ha: {ttl: 60s}
	routes:
	$(route_from etcd-open "$(etcd_uri e /m/open)?$LOGIN" /m/meta)
	$(route_from zk-open "$(zk_uri z /m/open)" /m/meta)
	$(route_from etcd-shut "$(etcd_uri e /m/old)?$LOGIN" /marks)
	$(route_from zk-shut "$(zk_uri z /m/old)" /m/shut)
	$(route_from consul-shut "$(consul_uri c /m/old)?token=file:$T/token" /m/meta)
END
start_here
for name in {etcd,zk,consul}-shut; do
	await 60 release_phase_is "$name" FOLLOWING
	refuse "$name" 1 kv_here cutover "$name" --freeze "touch frozen"
	said "route $name-back needs a lock"
	said "; grant "
	[ ! -e frozen ] || fail "the writers were stopped"
done
for name in {etcd,zk}-open; do
	await 60 release_phase_is "$name" FOLLOWING
	check "$name" kv_here cutover "$name" --dry-run
done
equal "etcd's leases" "found 0 leases" "$(ectl e lease list)"
equal "etcd's keys" "" "$(ectl e get --prefix --keys-only /m/meta)"
equal "znodes" "" "$(zk_do z <<<'acls /m' | grep /m/meta)"
stop_agent

echo PASS
