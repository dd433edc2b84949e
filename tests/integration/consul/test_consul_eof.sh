#!/usr/bin/env bash
# test_consul_eof.sh: Consul 2.0.4 answers 500 "EOF" after one of its internal
# streams was idle. nginx plays that in front of a real server.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/proxies.bash"
need_consul
need_proxies
cd "$T" || exit 1

consul_start c
DIRECT=$(consul_uri c /app)

has_failed() { grep -q '" 500 ' "$1.access"; }
has_read_again() { sed '1,/" 500 /d' "$1.access" | grep 'PUT /v1/txn.*" 200 '; }

# with_eof NAME CALL ARGUMENT...: starts the call, whose first write fails.
with_eof() {
	touch "$1.fails"
	nginx_start "$1" "" "location / {
		set \$write \$request_method\$request_uri;
		if (!-f $T/$1.fails) { set \$write no; }
		if (\$write ~ '^(PUT|DELETE)/v1/(txn[?]kvmirror\$|kv/)') { return 500 'rpc error making call: EOF'; }
		proxy_pass http://$(consul_host c); }"
	agent_start "$1-call" store "$2" "consul://$(proxy_host "$1")/app" "${@:3}"
	await 10 has_failed "$1"
	rm "$1.fails"
}

put_key "$DIRECT" /old 1
put_key "$DIRECT" /gone 1
with_eof put put /new 1
with_eof delete delete /old
with_eof applied delete /gone
check "the delete takes effect without an answer" "$KVMIRROR" store delete "$DIRECT" /gone
put_key "$DIRECT" /contested 1
with_eof contested delete /contested
await 10 has_read_again contested
put_key "$DIRECT" /contested theirs
with_eof lock lock /lock --try -- touch locked
with_eof impatient put /late 1 --timeout 1s

for name in put delete applied lock; do
	proc_wait "$name-call" || fail "$name ended with $?"
done
check "the put" key_is "$DIRECT" /new 1
refuse "the delete" 1 "$KVMIRROR" store exists "$DIRECT" /old
check "the command under the lock" test -e locked
refuse "a put that cannot wait" 3 proc_wait impatient-call
check "its reason" grep 'store put: .*EOF' impatient-call.log
refuse "a delete of a key that has changed since" 3 proc_wait contested-call
check "the newer value" key_is "$DIRECT" /contested theirs
echo PASS
