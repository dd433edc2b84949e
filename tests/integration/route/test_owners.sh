#!/usr/bin/env bash
# test_owners.sh: what somebody registered at the target, on a lease or session of
# their own, is theirs: also under the name and with the data of a key that is
# mirrored. One etcd is mirrored to itself, to ZooKeeper and to Consul.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
. "$(dirname "$0")/../../lib/shell/targets.bash"

STATE=$T/state
AGENT=agent

# ---- the source --------------------------------------------------------------

put() { ectl e put "/s$1" "$2" >/dev/null || fail "put $1"; }
del() { ectl e del "/s$1" >/dev/null || fail "del $1"; }

# ---- the targets, as others see them -----------------------------------------

is() { [ "$(value "$1" "$2")" = "$3" ]; }
# held KIND KEY: does it hang on a lease or session?
held() {
	case $1 in
	etcd) [ "$(ectl e get "/t$2" -w fields |
		sed -n 's/^"Lease" : //p')" -gt 0 ] ;;
	zk) [ "$(zk_do z <<<"stat /t$2" | awk '{print $5}')" = 1 ] ;;
	consul) consul_call c GET "/v1/kv/t$2" | grep -q '"Session"' ;;
	esac 2>/dev/null
}
# version KIND KEY: another one after each write.
version() {
	case $1 in
	etcd) ectl e get "/t$2" -w fields | sed -n 's/^"ModRevision" : //p' ;;
	zk) zk_do z <<<"stat /t$2" ;;
	consul) consul_call c GET "/v1/kv/t$2" |
		sed 's/.*"ModifyIndex":\([0-9]*\).*/\1/' ;;
	esac
}
all() { # COMMAND KEY...: of each kind
	local kind

	for kind in $KINDS; do
		"$1" "$kind" "${@:2}" || return 1
	done
}

# A service at the targets: a lease, a session, a connection. NAME is its own.
declare -A LEASE SESSION
service() {
	LEASE[$1]=$(ectl e lease grant 1000 | awk '{print $2}')
	SESSION[$1]=$(consul_call c PUT /v1/session/create \
		'{"Behavior":"'"${2:-delete}"'","TTL":"1h","LockDelay":"0s"}' |
		sed 's/.*"ID":"\([^"]*\)".*/\1/')
	mkfifo "$1.in"
	proc_start "$1" bash -c "exec '$ZKHAND' $(zk_endpoints z) <>'$1.in'"
}
# register NAME KEY VALUE: as clients do it: etcd and Consul take over what is
# there, ZooKeeper's delete it first.
register() {
	ectl e put "--lease=${LEASE[$1]}" "/t$2" "$3" >/dev/null || fail "$2"
	equal "acquire $2" true "$(consul_call c PUT \
		"/v1/kv/t$2?acquire=${SESSION[$1]}" "$3")"
	printf 'del /t%s\nephemeral /t%s %s\n' "$2" "$2" "$3" >"$1.in"
	await 30 held zk "$2"
}
# ends NAME: with all that it registered.
ends() {
	ectl e lease revoke "${LEASE[$1]}" >/dev/null || fail "revoke"
	consul_call c PUT "/v1/session/destroy/${SESSION[$1]}" >/dev/null
	echo quit >"$1.in"
	proc_wait "$1" || fail "$1 ended with $?"
}

# ---- the agent ---------------------------------------------------------------

# run [OPTION: VALUE]: until all routes follow.
run() {
	cat >conf.yaml <<-END
		state: $STATE
		routes:
		  - {name: etcd, source: '$(etcd_uri e /s)', target: '$(etcd_uri e /t)'$1}
		  - {name: zk, source: '$(etcd_uri e /s)', target: '$(zk_uri z /t)'$1}
		  - {name: consul, source: '$(etcd_uri e /s)', target: '$(consul_uri c /t)'$1}
	END
	agent_start "$AGENT" run -c conf.yaml
	await 30 follow_all
}
follow_all() {
	[ "$("$KVMIRROR_RELEASE" status -c conf.yaml | grep -c ': FOLLOWING')" = 3 ]
}
stop() {
	proc_stop "$AGENT" || fail "$AGENT: exit code $? after SIGTERM"
}
# count KIND COUNTER NUMBER
count() {
	[ "$("$KVMIRROR_RELEASE" status "$1" -c conf.yaml --json | jq ".routes[0].counters.$2")" = "$3" ]
}
# passed: what was written at the source before is at the targets.
PASSED=0
passed() {
	PASSED=$((PASSED + 1))
	put /passed $PASSED
	await 30 all is /passed $PASSED
}
lists() { # KIND KEY
	"$KVMIRROR_RELEASE" status -c conf.yaml --list foreign | grep -qF "$2"
}

zk_do z <<<"null /t"
service one
put /both 1
put /moved 1
put /down 1
put /other source
put /p plain
register one /both 1
register one /other target

note "registered in both from the start: foreign, and not written"
BEFORE=$(all version /both)
# planned URI: what a first copy would do with these two.
planned() {
	"$KVMIRROR" sync "$(etcd_uri e /s)" "$1" --state plan --dry-run --quiet |
		grep -E ' /(both|other)\b' | cut -f1
}
for uri in "$(etcd_uri e /t)" "$(zk_uri z /t)" "$(consul_uri c /t)"; do
	equal "planned for $uri" $'foreign /both\nput /other' "$(planned "$uri")"
done
run ""
await 30 all is /p plain
equal "/both" "$BEFORE" "$(all version /both)"
all lists /both || fail "/both is not listed"

note "other data is a conflict, and the source wins: a plain key"
await 30 all is /other source
all held /other && fail "/other hangs on a lease"
all count conflicts 1 || fail "conflicts"

note "a registration moves while the agent runs; then the old one ends"
await 30 all is /moved 1
register one /moved 1
del /both
del /moved
passed
all is /both 1 || fail "/both is gone"
all is /moved 1 || fail "/moved is gone"
all count conflicts 1 || fail "conflicts"
all lists /moved || fail "/moved is not listed"

note "it moves while the agent is down, which resumes"
stop
register one /down 1
run ""
del /down
passed
all is /down 1 || fail "/down is gone"

note "likewise, and the old one has ended, too; the target wins"
put /late 1
passed
await 30 all is /late 1
stop
register one /late 1
del /late
run ", conflict: target-wins"
passed
all is /late 1 || fail "/late is gone"
all held /late || fail "/late was written"
all count conflicts 1 || fail "conflicts"

note "they go with their session, and only then"
ends one
await 30 all is /down ""
await 30 all is /late ""
all is /other source || fail "/other went, too"
stop

note "a restore from a file leaves registrations alone, and names them"
service two
register two /r-live new
register two /r-same 1
BEFORE=$(all version /r-live)
for pair in live:old same:1 gone:back; do
	check "put" "$KVMIRROR" store put 'sqlite:file.db?history=1h' "/r-${pair%:*}" "${pair#*:}"
done
for uri in "$(etcd_uri e /t)" "$(zk_uri z /t)" "$(consul_uri c /t)"; do
	restore=("$uri" --include '/r-*' --quiet)
	refuse "plan for $uri" 1 "$KVMIRROR" sync sqlite:file.db "${restore[@]}" --state plan --dry-run
	grep -q $'^foreign /r-live\ta live client' check.out || fail "$(cat check.out)"
	# The second time, the ledger knows the key.
	for source in sqlite:file.db sqlite:file.db 'sqlite:file.db?at=r4'; do
		refuse "$source to $uri" 1 "$KVMIRROR" sync "$source" "${restore[@]}" \
			--state "restore-${uri%%:*}" --delete all --json
		equal "named" '[1,["/r-live"]]' \
			"$(grep '^{"index' check.out | jq -c '[.left_to_clients, [.not_copied[].key]]')"
		grep -q '^kvmirror: sync: /r-live was not copied' check.out || fail "$(cat check.out)"
	done
done
refuse "repair" 1 "$KVMIRROR" diff 'sqlite:file.db?at=r4' "$(etcd_uri e /t)" --repair
equal "/r-live" "$BEFORE" "$(all version /r-live)"
all held /r-same || fail "/r-same was written"
all is /r-gone back || fail "/r-gone was not restored"
ends two
await 30 all is /r-live ""
check "without the client" "$KVMIRROR" sync sqlite:file.db "$(zk_uri z /t)" --state restore-zk
is zk /r-live old || fail "/r-live was not restored"
note done
