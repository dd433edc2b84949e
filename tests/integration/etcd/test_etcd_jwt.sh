#!/usr/bin/env bash
# test_etcd_jwt.sh: any change of a user or role makes etcd refuse all earlier
# JWTs. kvmirror gets a new token and continues, however many changes there are.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need jq

export XDG_STATE_HOME=$T/xdg
cd "$T" || exit 1

echo 'a key that signs tokens' >jwt.key
etcd_start a "--auth-token jwt,sign-method=HS256,priv-key=$T/jwt.key"
etcd_auth a
check "grant" ectl a role grant-permission m readwrite /.kvmirror/ --prefix=true
check "put" ectl a put /m/from/key 0
echo mpw >password

# On this link, a new token is often old before its first use.
line_start slow "${ETCD_PORTS[a]%% *}" 60
jwt_uri() { echo "etcd://127.0.0.1:${LINE_PORT[slow]}/m/$1?user=m&password=file:$T/password"; }

old_tokens() { grep -c 'request auth revision is less than' a.log; }
jwt_key_is() { [ "$(ectl a get --print-value-only "$1")" = "$2" ]; }

# change_roles_until COMMAND...: also changes a key of the source now and then.
CHANGES=0
change_roles_until() {
	local end=$((SECONDS + 30 * PATIENCE))

	until "$@"; do
		[ "$SECONDS" -lt "$end" ] || fail "changed roles in vain for: $*"
		CHANGES=$((CHANGES + 1))
		check "role add" ectl a role add "other$CHANGES"
		[ $((CHANGES % 4)) != 0 ] || check "put" ectl a put /m/from/other "$CHANGES"
	done
}
# has_met_old_tokens PROCESS TOTAL: also true if it has given up.
has_met_old_tokens() { [ "$(old_tokens)" -ge "$2" ] || proc_ended "$1" || grep -q FAILED "$1.log"; }
# outdate_tokens PROCESS N: changes roles until N more requests were refused.
outdate_tokens() { change_roles_until has_met_old_tokens "$1" $(($(old_tokens) + $2)); }
blames_no_login() {
	equal "what $1 blames" '' "$(grep -E 'FAILED|denied|password|credentials' "$1.log" | grep -v password=)"
}

# ---- a single pass -----------------------------------------------------------
agent_start once sync "$(jwt_uri from)" "$(jwt_uri once)"
outdate_tokens once 40
proc_wait once || fail "sync ended with $?"
check "the copy" jwt_key_is /m/once/key 0
blames_no_login once

# ---- an agent that takes a lock, opens watches and keeps a lease -------------
cat >ha.yaml <<-YAML
	state: ha.db
	ha: {ttl: 30s}
	routes:
	  - name: jwt
	    source: $(jwt_uri from)
	    target: $(jwt_uri to)
	    leases: keep
YAML
LEASE=$(ectl a lease grant 600 | cut -d ' ' -f 2)
check "put" ectl a put /m/from/leased 1 --lease "$LEASE"
agent_start agent run -c ha.yaml
outdate_tokens agent 15
blames_no_login agent
await 30 jwt_key_is /m/to/leased 1

# ---- it follows --------------------------------------------------------------
check "wait" "$KVMIRROR_RELEASE" wait jwt -c ha.yaml --timeout 2m
outdate_tokens agent 30
check "put" ectl a put /m/from/key 1
await 30 jwt_key_is /m/to/key 1
check "wait" "$KVMIRROR_RELEASE" wait jwt -c ha.yaml --timeout 2m
blames_no_login agent
check "a refused write was not done" conf_shows ha '.counters.reconciles == 1 and .conflicts == 0'

# ---- a wrong password is still reported ---------------------------------------
check "passwd" ectl a user passwd m --interactive=false <<<another
check "put" ectl a put /m/from/key 2
await 30 grep -q 'authentication failed.*check the options user and password' agent.log
refuse "a wrong password" 3 "$KVMIRROR" sync "$(jwt_uri from)" "$(jwt_uri once)"
said 'check the options user and password'
