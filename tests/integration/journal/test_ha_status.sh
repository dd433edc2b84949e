#!/usr/bin/env bash
# test_ha_status.sh: which configurations `ha` refuses, and what a leader and a
# standby report.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need jq curl

cd "$T" || exit 1

note "refused configurations"
# ha_conf_refused TEXT SOURCE TARGET: a second route beside etcd://a/x -> etcd://b/x.
ha_conf_refused() {
	cat >bad.yaml <<-YAML
		state: bad.db
		routes:
		  - {name: one, source: 'etcd://127.0.0.1:1/x', target: 'etcd://127.0.0.1:2/x'}
		  - {name: two, source: '$2', target: '$3'}
	YAML
	check "without ha" "$KVMIRROR" check bad.yaml
	echo 'ha: {}' >>bad.yaml
	refuse "check" 2 "$KVMIRROR" check bad.yaml
	said "bad.yaml:4: route 'two': $1"
	refuse "run" 2 timeout 60 "$KVMIRROR" run -c bad.yaml
	said "without \`ha\`"
}
ha_conf_refused "\`ha\` keeps its lock" etcd://127.0.0.1:1/y sqlite:copy.db
ha_conf_refused "it is a pair with route 'one'" etcd://127.0.0.1:2/x etcd://127.0.0.1:1/x
said "move both routes to one configuration"
ha_conf_refused "it shares its target with route 'one'" etcd://127.0.0.1:1/y etcd://127.0.0.1:2/x/y
said "move both routes to one configuration"
sed -i 's|:2/x/y|:2/xy|; s|etcd://127.0.0.1:1/y|sqlite:source.db|' bad.yaml
check "a SQLite source, and a neighboring prefix" "$KVMIRROR" check bad.yaml

etcd_start e
line_start far "${ETCD_PORTS[e]%% *}"
free_ports 2
declare -A HEALTH=([a]=${PORTS[0]} [b]=${PORTS[1]})
# configure_ha NAME TARGET
configure_ha() {
	cat >"$1.yaml" <<-YAML
		state: $1.db
		log: {format: text}
		health: {listen: '127.0.0.1:${HEALTH[$1]}'}
		ha: {ttl: 5s}
		routes:
		  - {name: app, source: '$(etcd_uri e /app)', target: '$2', max_delete: 2}
	YAML
}
has_metric() { curl -s "127.0.0.1:${HEALTH[$1]}/metrics" | grep -xF "kvmirror_route_$2"; }
put_one() { check "put" ectl e put "/app$1" 1; }

note "a leader and a standby"
for key in 1 2 3 4; do put_one "/k$key"; done
ectl e put /copy/theirs 1 >/dev/null
configure_ha a "$(etcd_uri e /copy)"
configure_ha b "etcd://127.0.0.1:${LINE_PORT[far]}/copy"
agent_start a run -c a.yaml
LEADER=$HOSTNAME/$(proc_pid a)
await 30 conf_shows a ".phase == \"FOLLOWING\" and .ha.role == \"leader\" and .ha.leader == \"$LEADER\""
agent_start b run -c b.yaml
await 30 conf_shows b '.ha.phase == "FOLLOWING"'
check "the standby" conf_shows b ".phase == \"STANDBY\" and .ha.role == \"standby\" and .ha.leader == \"$LEADER\"
	and .health.level == \"fine\" and .keys == 4 and .foreign == 1"
check "ready" "$KVMIRROR" health -c b.yaml --ready
check "leader" has_metric a 'leader{route="app"} 1'
for metric in 'leader{route="app"} 0' 'phase{route="app",phase="standby"} 1' \
	'health{route="app",level="fine"} 1' 'keys{route="app"} 0'; do
	check "standby" has_metric b "$metric"
done
proc_signal b USR1
await 10 grep "phase=STANDBY.*role=standby leader=$LEADER" b.log

note "the standby reads changes that its own polling would not"
put_one /k5
await 10 conf_shows b '.keys == 5'
put_one /k6
is_in_ledger() { "$KVMIRROR" status "$@" --key /k6 --json | jq -e '.ledger != "none"'; }
await 10 is_in_ledger -c b.yaml
check "a remote list" "$KVMIRROR" status --admin "unix:$(cat b.db-admin)" --list foreign
said /theirs
said "this agent is a standby"

note "a pause and a hold at the leader"
check "pause" "$KVMIRROR" ctl pause -c a.yaml
await 10 conf_shows b '.ha.phase == "PAUSED" and .paused != null and .health.level == "degraded"'
check "delete" ectl e del /app/k2 /app/k7
check "compact" ectl e compact "$(ectl e put /app/k1 2 -w json | jq .header.revision)"
check "resume" "$KVMIRROR" ctl resume -c a.yaml
await 30 conf_shows b '.ha.phase == "HELD" and .hold != null'
check "status" "$KVMIRROR" status -c b.yaml
said "This agent is a standby; the leader is $LEADER."
said "app: needs you"
said "--hold $(conf_shows a .hold | tr -d '"')"
check "held keys" "$KVMIRROR" status -c b.yaml --list held
said /k6
for agent in a b; do
	refuse "wait at $agent" 1 "$KVMIRROR" wait -c $agent.yaml --timeout 1h
	said "ctl release"
done
check "no alert" has_metric b 'health{route="app",level="fine"} 1'

note "the state file alone does not look like a leader's"
mv b.db-admin b.away
check "the file" conf_shows b '.phase == "STANDBY" and .ha.phase == "HELD"'
mv b.away b.db-admin
check "status has not taken the lead" conf_shows a '.ha.role == "leader"'

note "a standby that cannot reach the target"
line_do far stall
check "no silence" conf_shows b '.ha.error != null'
await 30 conf_shows b '.phase == "BACKOFF" and .ha.leader == null and .ha.error != null and
	.error_side == "target" and .health.level != "fine"'
check "metrics" has_metric b 'health{route="app",level="fine"} 0'
refuse "a list" 3 "$KVMIRROR" status -c b.yaml --list held
said "may be out of date"
refuse "a remote list" 3 "$KVMIRROR" status --admin "unix:$(cat b.db-admin)" --list held
refuse "a pause" 3 "$KVMIRROR" ctl pause -c b.yaml
said "stop those agents"
line_do far resume
await 30 conf_shows b '.phase == "PAUSED" and .ha.role == "leader"'
check "resume" "$KVMIRROR" ctl resume -c a.yaml
await 30 conf_shows b '.phase == "STANDBY" and .ha.error == null and .paused == null'

note "the standby takes over"
proc_stop a || fail "a: exit code $?"
await 30 conf_shows b '.phase == "HELD" and .ha.role == "leader"'
check "leader" has_metric b 'leader{route="app"} 1'
rm b.db-admin
await 10 conf_shows b '.phase == "HELD"'
proc_stop b || fail "b: exit code $?"

note "no rights to the lock"
etcd_auth e
printf mpw >password
configure_ha a "$(etcd_uri e /m/copy)?user=m&password=file:$T/password"
sed -i "s|source: '[^']*'|source: 'sqlite:source.db'|" a.yaml
check "source" "$KVMIRROR" store put sqlite:source.db /a 1
agent_start a run -c a.yaml
await 30 conf_shows a '.phase == "FAILED" and .health.level == "needs_person" and (.error | contains("meta_prefix"))'
check "no leader" has_metric a 'leader{route="app"} 0'
rm a.db-admin
await 10 conf_shows a '.phase == "FAILED"'
