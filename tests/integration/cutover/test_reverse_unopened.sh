#!/usr/bin/env bash
# test_reverse_unopened.sh: a reverse route that cannot be opened prevents the
# cutover. If it is too late for that, it shows the cause, and recovers by itself.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq curl
cd "$T" || exit 1

etcd_start e
OLD=$(etcd_uri e /old) NEW=$(etcd_uri e /new)
echo pw >secret
cat >run.yaml <<-END
	state: run.db
	ha: true
	admin: {socket: admin.sock}
	routes:
	- {name: app, source: "$OLD?user=joe&password=file:secret", target: "$NEW?acls=open", rollback: hold}
END
both_directions_show() {
	curl -sS --unix-socket admin.sock http://agent/api/v1/status |
		jq -e ".routes | length == 2 and all($1)"
}

put_key "$OLD" /key old
start_here cutover.marked=stop
check "wait" kv_here wait app

note "a reload takes the reverse route's name while the cutover waits"
cp run.yaml good.yaml
echo "- {name: app-back, source: '$(etcd_uri e /x)', target: '$(etcd_uri e /y)'}" >>run.yaml
refuse "cutover" 1 kv_here cutover app --quiet 100ms --freeze "'$KVMIRROR' ctl reload -c run.yaml"
said_like "rename that route.*start the writers again"
put_key "$(etcd_uri e /x)" /key copied
await 30 key_is "$(etcd_uri e /y)" /key copied
mv good.yaml run.yaml
check "reload" kv_here ctl reload

note "the secret is lost before the switch"
mv secret lost
refuse "dry run" 2 "$KVMIRROR" cutover app --dry-run --state run.db
said password
mv lost secret

note "it is lost during the switch"
proc_start typed "$KVMIRROR" cutover app --quiet 100ms -c run.yaml
await 30 grep -q '^State:.T' "/proc/$(proc_pid agent)/status"
mv secret lost
proc_thaw agent
refuse "cutover" 3 proc_wait typed
check "its output" cat typed.log
said "Start the applications on"
said_like "has switched, but nothing is mirrored.*password"
check "status" both_directions_show '.source != null and .target != null and
	.health.level == "needs_person" and (.health.reason | contains("password"))'
check "metrics" curl -sS --unix-socket admin.sock http://agent/metrics
said 'kvmirror_route_health{route="app-back",level="needs_person"} 1'
refuse "wait" 1 "$KVMIRROR" wait --state run.db --timeout 100ms
said password

note "it returns"
put_key "$NEW" /key new
mv lost secret
await 90 key_is "$OLD" /key new
await 30 both_directions_show '.health.level == "fine"'
check "back" kv_here cutover app --back --quiet 100ms
stop_agent
echo PASS
