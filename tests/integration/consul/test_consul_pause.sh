#!/usr/bin/env bash
# test_consul_pause.sh: a link stalls during a large write. That write must not
# arrive after `ctl pause` has answered, and the answer must mention it.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
need_consul
need jq
cd "$T" || exit 1
consul_start c
line_start link "${CONSUL_PORT[c]}"

steer_route() { "$KVMIRROR" "$@" -c run.yaml; }
# Has the kernel at least 4 KiB left to send over the link?
has_queued_bytes() {
	awk -v port="$(printf ':%04X$' "${LINE_PORT[link]}")" '$3 ~ port && $5 !~ /^00000/' /proc/net/tcp | grep -q .
}

cat >run.yaml <<END
state: state.db
routes:
  - {name: app, source: "sqlite:source.db", target: "consul://127.0.0.1:${LINE_PORT[link]}/app?timeout_ms=3000"}
END
put_key sqlite:source.db /large small
agent_start agent run -c run.yaml
check "first copy" steer_route wait app

line_do link stall
head -c 450000 /dev/zero | check "put" "$KVMIRROR" store put sqlite:source.db /large -
await 10 has_queued_bytes
check "pause" steer_route ctl pause app
said_like "outcome of a write is unknown"
refuse "the rest of the write is discarded" 1 has_queued_bytes
equal "JSON" true "$(steer_route ctl pause app --json | jq .paused.outcome_unknown)"

line_do link resume
check "resume" steer_route ctl resume app
check "wait" steer_route wait app
equal "the copy" 450000 "$("$KVMIRROR" store get "$(consul_uri c /app)" /large | tr -d '\n' | wc -c)"
check "pause" steer_route ctl pause app
not_said unknown
echo PASS
