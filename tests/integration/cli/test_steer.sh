#!/usr/bin/env bash
# test_steer.sh: a person steers a running agent with `kvmirror ctl`. Consul,
# which reports no deletes, loses keys twice: the id of the first loss releases
# nothing after the second one; that of both does. A paused route writes nothing,
# also after the agent was killed.
#
#   consul --> kvmirror run --> etcd
#                  `--- ctl pause, resume, release
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
need_consul
consul_start src
etcd_start dst

put_in_src() { equal "put $1" true "$(consul_call src PUT "/v1/kv/app/$1" "$2")"; }
lose() {
	equal "lose $1" true "$(consul_call src DELETE "/v1/kv/app/$1?recurse")"
}
# fill_consul PREFIX: 60 keys.
fill_consul() {
	local ops='{"KV":{"Verb":"delete-tree","Key":"app/none/"}}' i

	for i in {10..69}; do
		ops+=",{\"KV\":{\"Verb\":\"set\",\"Key\":\"app/$1/$i\",\"Value\":\"dg==\"}}"
	done
	consul_call src PUT /v1/txn "[$ops]" | grep -q '"Errors":null' ||
		fail "the source was not filled"
}
copied_count() { ectl dst get --prefix --keys-only "/copy/$1" | grep -c .; }
copied_count_is() { [ "$(copied_count "$1")" = "$2" ]; }
dst_value_is() { [ "$(ectl dst get --print-value-only "/copy/$1")" = "$2" ]; }
dst_revision() { ectl dst get / -w json | jq .header.revision; }

cat >"$T/run.yaml" <<-END
	state: $T/run.state
	routes:
	  - name: app
	    source: $(consul_uri src /app)
	    target: $(etcd_uri dst /copy)
END

for part in a b c; do fill_consul "$part"; done
agent_start agent run -c "$T/run.yaml"
await 30 run_field_is phase FOLLOWING
await 30 copied_count_is "" 180
equal "no hold" null "$(run_field hold)"

note "the source loses a third of its keys, and another one"
lose a/
await 30 run_field_is held_keys 60
await 30 run_field_is phase HELD
first=$(run_field hold)
lose b/
await 30 run_field_is held_keys 120
await 30 run_field_is phase HELD
both=$(run_field hold)
[ "$first" != "$both" ] || fail "both losses have the id $both"
equal "log lines for one hold" 1 "$(grep -c "the deletes are held" "$T/agent.log")"
put_in_src c/10 changed
await 30 dst_value_is c/10 changed

before=$(dst_revision)
refuse "an id that was never shown" 3 ctl_run release app --hold $((first + 1))
grep -q "held deletes have changed" "$T/check.out" || fail "$(cat "$T/check.out")"
put_in_src c/11 changed
await 30 dst_value_is c/11 changed
equal "writes after a refused release" $((before + 1)) "$(dst_revision)"
equal "keys after a refused release" 180 "$(copied_count "")"

note "a pause outlives the agent"
check "pause" ctl_run pause app
before=$(dst_revision)
put_in_src a/10 back
proc_kill agent
agent_start agent run -c "$T/run.yaml"
await 30 run_field_is phase PAUSED
equal "the same deletes wait" "$both" "$(run_field hold)"
check "release" ctl_run release app --hold "$both"
equal "command" release "$(run_field command.name)"
equal "writes of a paused route" "$before" "$(dst_revision)"
check "resume" ctl_run resume app

note "what was released goes, what is back stays"
await 30 copied_count_is b/ 0
await 30 copied_count_is a/ 1
await 30 dst_value_is a/10 back
await 30 run_field_is phase FOLLOWING
equal "the others" 60 "$(copied_count c/)"
equal "nothing waits" "null null" "$(run_field hold) $(run_field command)"
check "release it twice" ctl_run release app --hold "$both"
check "why" grep -q "released by an operator" <("$KVMIRROR_RELEASE" status \
	-c "$T/run.yaml" --key /b/10)
proc_stop agent || fail "run ended with $?"

echo PASS
