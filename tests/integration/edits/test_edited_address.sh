#!/usr/bin/env bash
# test_edited_address.sh: a target's new address costs no value: neither a client's,
# nor one of a related route that still has the old address.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
cd "$T" || exit 1
etcd_start e
OLD=$(etcd_uri e)
line_start second "${OLD##*:}"
NEW=etcd://127.0.0.1:${LINE_PORT[second]}
TLS=${NEW/etcd/etcds}

# address_routes ALONE PAIR SHARED: where the first route of each kind reaches etcd.
address_routes() {
	cat >run.yaml <<-END
		state: run.db
		routes:
		  - {name: alone, source: 'sqlite:a.db', target: '$1/alone'}
		  - {name: there, source: 'sqlite:b.db', target: '$2/pair'}
		  - {name: back, source: '$OLD/pair', target: 'sqlite:b.db'}
		  - {name: team, source: 'sqlite:a.db', target: '$3/all'}
		  - {name: defaults, source: 'sqlite:c.db', target: '$OLD/all'}
	END
}

for file in a b c; do
	put_key "sqlite:$file.db" /edited 1
	put_key "sqlite:$file.db" /still 1
	put_key "sqlite:$file.db" /newest 1
done
address_routes "$OLD" "$OLD" "$OLD"
start_here
for route in alone there back team defaults; do
	check "first copy" kv_here wait $route
done

note "a client's edit stays"
check "edit" ectl e put /alone/edited mine
address_routes "$NEW" "$OLD" "$OLD"
check "reload" kv_here ctl reload
not_said warning
refuse "it needs a person" 1 kv_here wait alone
check "the edit" etcd_has /alone/edited mine

note "a target that lacks the newest key is compared"
check "delete" ectl e del /alone/newest
address_routes "$OLD" "$OLD" "$OLD"
check "reload" kv_here ctl reload
await 30 etcd_has /alone/newest 1
check "the reason" grep -q "the target has a new address" agent.log

note "TLS for one of two related routes is refused"
address_routes "$OLD" "$TLS" "$OLD"
refuse "a pair" 2 kv_here ctl reload
said "but not in route 'back'"
stop_agent
address_routes "$OLD" "$OLD" "$TLS"
refuse "a shared target" 2 timeout 60 "$KVMIRROR" run -c run.yaml
said "but not in route 'defaults'"

note "any other address gets a warning"
address_routes "$OLD" "$NEW" "$OLD"
start_here
await 30 grep -q "but route 'back' has not" agent.log
check "wait" kv_here wait team
address_routes "$OLD" "$NEW" "$NEW"
check "reload" kv_here ctl reload
said "but route 'defaults' has not"
stop_agent
echo PASS
