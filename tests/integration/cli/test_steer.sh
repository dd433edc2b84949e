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

put() { equal "put $1" true "$(consul_call src PUT "/v1/kv/app/$1" "$2")"; }
lose() {
	equal "lose $1" true "$(consul_call src DELETE "/v1/kv/app/$1?recurse")"
}
# fill PREFIX: 60 keys.
fill() {
	local ops='{"KV":{"Verb":"delete-tree","Key":"app/none/"}}' i

	for i in {10..69}; do
		ops+=",{\"KV\":{\"Verb\":\"set\",\"Key\":\"app/$1/$i\",\"Value\":\"dg==\"}}"
	done
	consul_call src PUT /v1/txn "[$ops]" | grep -q '"Errors":null' ||
		fail "the source was not filled"
}
copied() { ectl dst get --prefix --keys-only "/copy/$1" | grep -c .; }
has() { [ "$(copied "$1")" = "$2" ]; }
value_is() { [ "$(ectl dst get --print-value-only "/copy/$1")" = "$2" ]; }
revision() { ectl dst get / -w json | jq .header.revision; }

cat >"$T/run.yaml" <<-END
	state: $T/run.state
	routes:
	  - name: app
	    source: $(consul_uri src /app)
	    target: $(etcd_uri dst /copy)
END
field() { "$KVMIRROR_RELEASE" status -c "$T/run.yaml" --json | jq -r ".routes[0].$1"; }
is() { [ "$(field "$1")" = "$2" ]; }
ctl() { "$KVMIRROR_RELEASE" ctl "$@" -c "$T/run.yaml"; }

for part in a b c; do fill "$part"; done
agent_start agent run -c "$T/run.yaml"
await 30 is phase FOLLOWING
await 30 has "" 180
equal "no hold" null "$(field hold)"

note "the source loses a third of its keys, and another one"
lose a/
await 30 is held_keys 60
await 30 is phase HELD
first=$(field hold)
lose b/
await 30 is held_keys 120
await 30 is phase HELD
both=$(field hold)
[ "$first" != "$both" ] || fail "both losses have the id $both"
put c/10 changed
await 30 value_is c/10 changed

before=$(revision)
refuse "the id of the first loss" 3 ctl release app --hold "$first"
grep -q "held deletes have changed" "$T/check.out" || fail "$(cat "$T/check.out")"
put c/11 changed
await 30 value_is c/11 changed
equal "writes after a refused release" $((before + 1)) "$(revision)"
equal "keys after a refused release" 180 "$(copied "")"

note "a pause outlives the agent"
check "pause" ctl pause app
before=$(revision)
put a/10 back
proc_kill agent
agent_start agent run -c "$T/run.yaml"
await 30 is phase PAUSED
equal "the same deletes wait" "$both" "$(field hold)"
check "release" ctl release app --hold "$both"
equal "command" release "$(field command.name)"
equal "writes of a paused route" "$before" "$(revision)"
check "resume" ctl resume app

note "what was released goes, what is back stays"
await 30 has b/ 0
await 30 has a/ 1
await 30 value_is a/10 back
await 30 is phase FOLLOWING
equal "the others" 60 "$(copied c/)"
equal "nothing waits" "null null" "$(field hold) $(field command)"
check "release it twice" ctl release app --hold "$both"
check "why" grep -q "released by an operator" <("$KVMIRROR_RELEASE" status \
	-c "$T/run.yaml" --key /b/10)
proc_stop agent || fail "run ended with $?"

echo PASS
