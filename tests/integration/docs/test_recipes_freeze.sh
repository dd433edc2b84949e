#!/usr/bin/env bash
# test_recipes_freeze.sh: the commands of "Make the old store read-only" in
# deploy/docs/reference/recipes.md stop an application's writes, but not its reads.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/typed.bash"
unset -f etcdctl
need_etcd
need_consul
need jq
cd "$T" || exit 1

ROOT_TOKEN=3a4b5c6d-0000-4000-8000-00000000aaaa
CONSUL_TOKEN[c]=$ROOT_TOKEN
consul_start c "acl { enabled = true default_policy = \"deny\" tokens { master = \"$ROOT_TOKEN\" } }"
etcd_start old
etcd_start new

kvmirror() { "$KVMIRROR" "$@" --quiet 1s; }
reads() { [ "$("$1" get)" = "$2" ]; }

# move APPLICATION SOURCE N VARIABLE=VALUE...: types the N-th block. The new store
# has no authentication.
move() {
	local app=$1 commands

	cat >kvmirror.yaml <<-END
		state: $app.db
		routes: [{name: app, source: "$2", target: "$(etcd_uri new "/$app")?acls=open"}]
	END
	agent_start agent run -c kvmirror.yaml
	await 20 "$KVMIRROR" wait app -c kvmirror.yaml
	check "a write before the switch" "$app" put last
	commands=$(block deploy/docs/reference/recipes.md "Make the old store read-only" "$3" sh) || fail "$commands"
	(export "${@:4}" && eval "$commands") >cutover.log 2>&1 || fail "the cutover of $app"
	refuse "a write after the switch" 1 "$app" put late
	equal "the new store" last "$(ectl new get --print-value-only "/$app/k")"
	check "a write to the new store" ectl new put "/$app/k" newer
	await 20 reads "$app" newer
	proc_stop agent || fail "the agent ended with $?"
}

note "an etcd role"
etcd_app() { etcdctl --endpoints "$(etcd_endpoints old)" --user m:mpw "$1" /app/k "${@:2}" | tail -n 1; }
etcd_auth old
check "the role" ectl old role add app
check "its permission" ectl old role grant-permission app readwrite /app/ --prefix=true
check "its user" ectl old user grant-role m app
echo rootpw >password
move etcd_app "$(etcd_uri old /app)?user=root&password=file:$T/password" 1 \
	"ETCDCTL_ENDPOINTS=$(etcd_endpoints old)" ETCDCTL_USER=root:rootpw

note "a Consul policy"
consul_app() { "$KVTEST_CONSUL" kv "$1" -http-addr "$(consul_host c)" -token "$APP_TOKEN" app/k "${@:2}"; }
check "the policy" consul_call c PUT /v1/acl/policy '{"Name":"app","Rules":"key_prefix \"app/\" { policy = \"write\" }"}'
APP_TOKEN=$(consul_call c PUT /v1/acl/token '{"Policies":[{"Name":"app"}]}' | jq -r .SecretID)
echo "$ROOT_TOKEN" >token
move consul_app "$(consul_uri c /app)?token=file:$T/token" 2 \
	"CONSUL_HTTP_ADDR=$(consul_host c)" "CONSUL_HTTP_TOKEN=$ROOT_TOKEN" "PATH=$(dirname "$KVTEST_CONSUL"):$PATH"
