#!/usr/bin/env bash
# test_decision_log.sh: at `debug`, the log says what was decided for each key,
# and why. It shows neither values nor attributes.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need jq

export XDG_STATE_HOME=$T/xdg
cd "$T" || exit 1
etcd_start e
zk_start z
A=$(etcd_uri e /a)
B=$(etcd_uri e /b)

# put_secrets VALUE KEY...: in one transaction. A key may have Go's escapes.
put_secrets() {
	{ echo && printf "put \"%s\" SECRET-$1\n" "${@:2}" && printf '\n\n'; } |
		ectl e txn >/dev/null || fail "put $*"
}
# debug_pass NAME CODE ARGUMENT...: a `sync`, whose log is looked at next.
debug_pass() {
	LOG=agent-$1.log
	"$KVMIRROR" sync "${@:3}" --log-level debug >/dev/null 2>"$LOG"
	equal "the exit code of '$1'" "$2" $?
}
# decisions_of KEY: "ACTION: WHY [CONFLICT]; " for each one.
decisions_of() {
	jq -Rj --arg key "$1" 'fromjson? | select(.msg == "decided" and .key == $key) |
		"\(.action): \(.why)\(if .conflict then " [\(.conflict)]" else "" end); "' "$LOG"
}
# decisions_end_with KEY PATTERN
decisions_end_with() { decisions_of "$1" | grep -E "(^|; )$2; \$"; }
was_decided() { decisions_end_with "$@" >/dev/null || fail "$1: $(decisions_of "$1")"; }

# ---- a first copy ------------------------------------------------------------
put_secrets 1 /a/{new,same,other,excluded} /a/many/{1..50} /b/{same,foreign} '/a/odd\n\x1b[2J\xff'
put_secrets 2 /b/other /b/many/{1..50}
debug_pass first 0 "$A" "$B" --exclude /excluded --delete owned
was_decided /new "put: the target lacks the key"
was_decided /same "skip: both stores have the same value"
was_decided /other "put: the target has another client's value \[source wins\]"
was_decided /foreign "skip: a foreign key.*"
was_decided /excluded "skip: left out by include or exclude"
was_decided '/odd%0A%1B[2J%FF' "put: .*"
equal "lines of many conflicts" 50 "$(grep -c '"decided".*/many/.*source wins' "$LOG")"

# ---- a route that follows ----------------------------------------------------
LOG=agent-follow.log
agent_start agent-follow sync "$A" "$B" --exclude /excluded --follow --log-level debug
await 30 grep -q '"to":"FOLLOWING"' "$LOG"
put_secrets 3 /b/other
put_secrets 4 /a/{new,other,excluded}
check "a delete" ectl e del /a/same
await 30 grep -q '"msg":"deleted".*"key":"/same","why":"reported by the source"' "$LOG"
await 30 decisions_end_with /other "put: .*; read: .*; put: the copy was changed.* \[source wins\]"
was_decided /new "put: the source has a new value"
was_decided /same "delete: reported by the source"
was_decided /excluded "skip: left out by include or exclude"
proc_stop agent-follow || fail "SIGTERM ended with $?"

# ---- later comparisons -------------------------------------------------------
put_secrets 5 /b/other
put_secrets 6 /a/other
debug_pass stop 1 "$A" "$B" --conflict stop
was_decided /other "stop: the copy was changed.*"
check "many deletes" ectl e del --prefix /a/many/
debug_pass held 1 "$A" "$B" --conflict target-wins --max-delete 5
was_decided /new "skip: the copy is up to date"
was_decided /other "skip: .* \[target wins\]"
was_decided /many/1 "hold: .*max_delete.*"

# ---- a shared target, which cannot hold a large value ------------------------
put_secrets 7 /one/key
put_secrets 8 /two/only
cat >conf.yaml <<END
state: $T/state
routes:
  - {name: one, source: '$(etcd_uri e /one)', target: '$(zk_uri z /t)'}
  - {name: two, source: '$(etcd_uri e /two)', target: '$(zk_uri z /t)'}
END
LOG=agent-shared.log
agent_start agent-shared run -c conf.yaml --log-level debug
for route in one two; do
	check "route $route has caught up" "$KVMIRROR" wait "$route" -c conf.yaml --timeout 2m
done
put_secrets 9 /two/key
await 30 decisions_end_with /key "skip: an earlier route has the key"
check "the owner's delete" ectl e del /one/key
await 30 decisions_end_with /key "skip: .*the next route gets it; .*put: .*from another route"
printf 'SECRET%1200000s' '' | ectl e put /one/large >/dev/null || fail "a large put"
await 30 decisions_end_with /large "quarantine: .*bytes.*"
proc_stop agent-shared || fail "SIGTERM ended with $?"
sed '/name: two/d' conf.yaml >job.yaml
debug_pass job 1 -c job.yaml
was_decided /large "quarantine: .*bytes.*"

# ---- a secret in an ACL ------------------------------------------------------
echo admin:SECRET-pw >pw
zk_do z admin:SECRET-pw <<<$'put /acl/key SECRET\nallow /acl/key r app:SECRET-digest' || fail "the ACL"
LOGIN="acls=copy&digest=file:$T/pw"
debug_pass acl 0 "$(zk_uri z /acl)?$LOGIN" "$(zk_uri z /acl-copy)?$LOGIN"
was_decided /key "put: the target lacks the key"
check "the ACL is copied" grep SECRET-digest <(zk_do z admin:SECRET-pw <<<'all /acl-copy')

refuse "a value or an ACL in a log" 1 grep SECRET agent-*.log
refuse "a raw byte in a log" 1 env LC_ALL=C grep -a '[^[:print:]]' agent-*.log

"$KVMIRROR" sync "$A" "$(etcd_uri e /c)" --log-level info >info.log 2>&1 || fail "a pass at info"
refuse "a decision at info" 1 grep decided info.log
