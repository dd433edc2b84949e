#!/usr/bin/env bash
# test_cli_lock_consul.sh: `kvmirror store lock` on a Consul that is not there
# at first, and goes away under who waits; and with somebody who breaks the hold.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/locks.bash"
need_consul

cd "$T" || exit 1
consul_start c
uri=$(consul_uri c /app)
consul_kill c

note "a server that is not there yet is waited for"
agent_start holder store lock "$uri" /lock --timeout 600 -- \
	sh -c 'echo held >held; until [ -e go ]; do sleep 0.05; done'
consul_restart c
await 60 test -e held

note "one holder at a time, also when the server was away"
agent_start waiter store lock "$uri" /lock --timeout 600 -- test -e go
consul_kill c
consul_restart c
code=0
"$KVMIRROR" store lock "$uri" /lock --try -- true 2>err || code=$?
equal "a try while it is held" 1 "$code"
touch go
proc_wait holder || fail "the holder ended with $?"
proc_wait waiter || fail "the waiter ended with $?"

lock_stands_beside_its_key consul "$uri"
lock_at_its_key consul "$uri"
lock_wait_is_bounded consul "$uri"
lock_broken_by_hand consul "$uri" \
	consul_call c DELETE '/v1/kv/app/lock/?recurse'
note done
