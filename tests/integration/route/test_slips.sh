#!/usr/bin/env bash
# test_slips.sh: a slip in a pattern or a prefix is refused before anything is copied, and stops only its own route.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state

# write_routes_excluding PATTERN
write_routes_excluding() {
	cat >run.yaml <<END
routes:
  - {name: app, source: 'sqlite:from.db', target: 'sqlite:to.db', exclude: '$1'}
  - {name: other, source: 'sqlite:from.db?prefix=/web', target: 'sqlite:web.db'}
END
}

for key in /secrets/db /web/a; do put_key sqlite:from.db "$key" v; done

note "commands"
refuse "sync" 2 "$KVMIRROR" sync sqlite:from.db sqlite:to.db --exclude '/secrets/**,/tmp/**'
said "several patterns"
refuse "diff" 2 "$KVMIRROR" diff sqlite:from.db 'sqlite:from.db?prefix=/*'
said "target: a * in a prefix"
mkdir -p folder/app
refuse "a file below the prefix" 2 "$KVMIRROR" sync 'dir:folder?prefix=/app&expand=yaml' sqlite:to.db --exclude /app/tls.key
said "write '/tls.key'"
refuse "a restore" 2 "$KVMIRROR" sync sqlite:from.db 'sqlite:to.db?prefix=/app' --exclude /app/secrets
said "begins with the target's prefix"
refuse "spared keys" 2 "$KVMIRROR" sync 'sqlite:from.db?prefix=/web' 'sqlite:to.db?prefix=/app' --exclude /app/own --delete all
check "within one file" "$KVMIRROR" sync sqlite:from.db 'sqlite:from.db?prefix=/new' --exclude /new --dry-run
refuse "another store" 2 "$KVMIRROR" sync 'sqlite:from.db?prefix=/web' sqlite:to.db --exclude /web
write_routes_excluding '/secrets/**, /tmp/**'
refuse "check" 2 "$KVMIRROR" check run.yaml
said "run.yaml:2: route 'app': exclude"
refuse "sync -c" 2 kv_here sync app
said "several patterns"
refuse "the target exists" 1 test -e to.db

note "an agent starts, and runs its other routes"
start_here
await 30 key_is sqlite:web.db /a v
await 30 is_phase app FAILED
refuse "the target exists" 1 test -e to.db
check "a reload that leaves the route as it is" kv_here ctl reload

note "a reload corrects a slip, or fails the route that has a new one"
write_routes_excluding '/secrets/**'
check "reload" kv_here ctl reload
await 30 key_is sqlite:to.db /web/a v
write_routes_excluding '/secrets/** /tmp/**'
check "reload" kv_here ctl reload
said "several patterns"
await 30 is_phase app FAILED
put_key sqlite:from.db /web/a newer
await 30 key_is sqlite:web.db /a newer
check "the refused route copies nothing" key_is sqlite:to.db /web/a v
stop_agent

note "a route with a slip can be failed over"
start_here
await 30 is_phase app FAILED
check "failover" kv_here failover app --force
stop_agent
refuse "the secret" 1 key_is sqlite:to.db /secrets/db v
echo PASS
