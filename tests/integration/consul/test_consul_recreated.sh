#!/usr/bin/env bash
# test_consul_recreated.sh: a two-way pair deletes a key in Consul, and a client
# creates it again at once. Consul does not tell the index of a delete, so kvmirror
# asks afterwards. On this slow link, that index is already past the client's put.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_consul
cd "$T" || exit

consul_shows_leader() { [ "$(consul_call c GET '/v1/kv/app/leader?raw')" = "$1" ]; }

consul_start c
line_start slow "${CONSUL_PORT[c]}" 300
FAR=consul://127.0.0.1:${LINE_PORT[slow]}/app
put_key sqlite:near.db /other 1
put_key sqlite:near.db /leader first
cat >run.yaml <<END
state: run.state
routes:
  - {name: out, source: "sqlite:near.db", target: "$FAR"}
  - {name: in, source: "$FAR", target: "sqlite:near.db"}
END
agent_start agent run -c run.yaml
await 60 consul_shows_leader first

for value in last-write followed-by-another; do
	check "wait" "$KVMIRROR" wait in -c run.yaml --timeout 120
	check "delete" "$KVMIRROR" store delete sqlite:near.db /leader
	await 30 consul_shows_leader ""
	check "put" consul_call c PUT /v1/kv/app/leader "$value"
	[ "$value" = last-write ] || check "put" consul_call c PUT /v1/kv/app/other 2
	await 15 key_is sqlite:near.db /leader "$value"
	check "Consul keeps the key" consul_shows_leader "$value"
done
stop_agent
