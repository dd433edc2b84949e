#!/usr/bin/env bash
# test_verify_foreign.sh: `verify` names an account that a restore of the target has
# brought back, and the list of foreign keys says how old it is.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq curl
need_consul
consul_start c
cd "$T" || exit 1
SNAPSHOT=http://$(consul_host c)/v1/snapshot

foreign_list_is() {
	equal "the list" "$1" "$("$KVMIRROR" status app -c run.yaml --list foreign 2>age | paste -sd,)"
	check "its age" cat age
	said "app: this list is as of $(date -u +%FT%T -d "@$(($(run_field compared_ms) / 1000))")"
}

cat >run.yaml <<-END
	state: run.state
	routes:
	  - {name: app, source: "sqlite:app.db", target: "$(consul_uri c /app)", exclude: [/local]}
	  - {name: other, source: "sqlite:other.db", target: "$(consul_uri c /app/other)"}
END
for name in alice bob mallory; do
	put_key sqlite:app.db /users/$name 1
done
put_key sqlite:other.db /key 1
agent_start agent run -c run.yaml
for name in app other; do
	await 30 "$KVMIRROR" wait $name -c run.yaml
done
foreign_list_is ''
said "to update it, run kvmirror ctl verify app --wait -c "

note "a restore that undoes only a delete, while the agent is stopped"
check "snapshot" curl -fsS -o snapshot "$SNAPSHOT"
file_sql app.db "DELETE FROM kv WHERE key = '/users/mallory'"
check "wait" "$KVMIRROR" wait app -c run.yaml
stop_agent
check "restore" curl -fsS -T snapshot "$SNAPSHOT"
put_key "$(consul_uri c /app)" /visitor 1
put_key "$(consul_uri c /app)" /local 1
agent_start agent run -c run.yaml
await 30 run_field_is advice.reason target_went_back
refuse "verify" 1 ctl_run verify app --wait
equal "the result" "app: compared 5 keys; 1 differs.
  including 1 key missing at the source, with the delete held (status --list held)
  not counting 1 key only at the target (status --list foreign)
    foreign /visitor" "$(cat check.out)"
foreign_list_is /visitor

note "the account is deleted"
check "release" ctl_run release app --hold "$(run_field hold)"
await 30 run_field_is held_keys 0
check "verify" ctl_run verify app --wait --json
equal "JSON" '[1,"/visitor",true]' \
	"$(jq -c '[.foreign, .first_foreign[].key, .compared_ms == .verify.ended_ms]' check.out)"
stop_agent
foreign_list_is /visitor

note "a single pass"
sed -i "/name: other/d" run.yaml # a pass cannot share its target
put_key "$(consul_uri c /app)" /later 1
check "sync" "$KVMIRROR" sync -c run.yaml
foreign_list_is /later,/other/key,/visitor
equal "the time of the pass" "$(run_field updated_ms)" "$(run_field compared_ms)"
echo PASS
