#!/usr/bin/env bash
# test_prefix_value.sh: the value at the prefix in the guards against an empty source, in switches, with ACLs and rights, and in `store`.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need jq
cd "$T" || exit 1
export XDG_STATE_HOME=$T/states

etcd_start e
etcd_start far
zk_start z
consul_start c
E=$(etcd_uri e) FAR=$(etcd_uri far) Z=$(zk_uri z) C=$(consul_uri c)

# plant_tree SERVER PREFIX: a value at the prefix, and three keys below it.
plant_tree() { for key in "" /1 /2 /3; do put_key "$1" "$2$key" top; done; }
far_names() { ectl far get "$1" --prefix --keys-only | xargs; }
far_has() { [ "$(ectl far get "$1" --print-value-only)" = "$2" ]; }
# configure_routes ROUTE...: each is the text between the braces. The state file is new.
configure_routes() {
	rm -f run.state*
	{ echo "state: run.state" && echo routes: && printf '  - {%s}\n' "$@"; } >run.yaml
}

note "a source that has only that value is empty"
plant_tree "$Z" /lost
check "the first copy" "$KVMIRROR" sync "$Z/lost" "$FAR/lost"
zk_do z <<<$'del /lost/1\ndel /lost/2\ndel /lost/3'
for how in --dry-run --quiet; do
	refuse "a pass with $how" 1 "$KVMIRROR" sync "$Z/lost" "$FAR/lost" "$how"
	said "the source is empty"
done
refuse "--delete all" 1 "$KVMIRROR" sync "$Z/lost" "$FAR/lost" --stateless --delete all --max-delete 100%
said "--allow-empty"
equal "the copies" "/lost /lost/1 /lost/2 /lost/3" "$(far_names /lost)"
for how in --dry-run --quiet; do
	check "a leaf with $how" "$KVMIRROR" sync "$Z/lost" "$FAR/leaf" "$how"
done

note "one key that is left is data, also if the value goes"
plant_tree "$Z" /thinned
check "the first copy" "$KVMIRROR" sync "$Z/thinned" "$FAR/thinned"
zk_do z <<<$'del /thinned/1\ndel /thinned/2\nnull /thinned'
for how in --dry-run --quiet; do
	check "a pass with $how" "$KVMIRROR" sync "$Z/thinned" "$FAR/thinned" "$how"
done
equal "the copies" /thinned/3 "$(far_names /thinned)"

note "a running route holds the deletes, whether or not the value goes too"
plant_tree "$C" /kept
plant_tree "$C" /gone
configure_routes "name: kept, source: '$C/kept', target: '$FAR/kept'" "name: gone, source: '$C/gone', target: '$FAR/gone'"
start_here
for route in kept gone; do check "wait for $route" kv_here wait "$route"; done
check "delete" consul_call c DELETE '/v1/kv/kept/?recurse'
check "delete" consul_call c DELETE '/v1/kv/gone?recurse'
for route in kept gone; do
	await 30 is_phase "$route" HELD
	equal "the copies of $route" "/$route /$route/1 /$route/2 /$route/3" "$(far_names "/$route")"
done
stop_agent

note "empty data does not block a cutover"
plant_tree "$E" /app
put_key "$E" /app ""
put_key "$FAR" /app foreign
refuse "diff" 1 "$KVMIRROR" diff "$E/app" "$FAR/app" --exclude '/*'
said "extra ."

note "the value switches with the keys below it"
plant_tree "$E" /app/billing
configure_routes "name: app, source: '$E/app', target: '$FAR/app', exclude: '/billing/**'" \
	"name: billing, source: '$E/app/billing', target: '$FAR/app/billing'"
start_here
for route in app billing; do check "wait for $route" kv_here wait "$route"; done
check "the outer route" kv_here cutover app --freeze true --quiet 1s
put_key "$E" /app/billing later
check "the inner route" kv_here cutover billing --freeze true --quiet 1s
check "the primary's value" far_has /app/billing later
stop_agent

note "a rejoin saves and deletes a value that only the old store has"
plant_tree "$E" /stray
configure_routes "name: stray, source: '$E/stray', target: '$FAR/stray'"
start_here
check "wait" kv_here wait stray
check "failover" kv_here failover stray --force
ectl far del /stray >/dev/null
put_key "$E" /stray stray
check "rejoin" kv_here failover stray --rejoin
said "saved 1 key"
check "the old store" etcd_has /stray ""
stop_agent

note "a target's prefix keeps an ACL of its own, and the route rests"
zk_do z owner:password <<<$'put /closed secret\nput /closed/1 1\nput /prepared own\nleave /prepared rwcda'
echo -n owner:password >login
LOGIN="digest=file:$T/login"
configure_routes "name: acl, source: '$Z/closed?$LOGIN', target: '$Z/prepared?$LOGIN'"
start_here
check "wait" kv_here wait acl --timeout 60s
equal "a conflict, and nothing listed" "0 1" "$(kv_here status --json | jq -r '.routes[0] | "\(.quarantine) \(.conflicts)"')"
check "the rest" key_is "$Z/prepared?$LOGIN" /1 1
check "the source's value" key_is "$Z/prepared?$LOGIN" . secret
stop_agent
equal "the target's ACL" "/prepared digest:31 world:31" "$(zk_do z owner:password <<<'acls /prepared' | head -n 1)"
check "an open prefix" "$KVMIRROR" sync "$Z/prepared?$LOGIN" "$Z/new?$LOGIN"
check "its ACL" "$KVMIRROR" diff "$Z/prepared?$LOGIN" "$Z/new?$LOGIN"
zk_do z owner:password <<<'leave /prepared r'
check "a tighter ACL" "$KVMIRROR" sync "$Z/prepared?$LOGIN" "$Z/new?$LOGIN"
check "it replaces the copied one" "$KVMIRROR" diff "$Z/prepared?$LOGIN" "$Z/new?$LOGIN"

note "without the right to write the prefix, the other keys are copied"
plant_tree "$E" /wide
zk_do z owner:password <<<$'null /narrow\nleave /narrow cdr'
refuse "a pass" 1 "$KVMIRROR" sync "$E/wide" "$Z/narrow?acls=open"
said "1 key could not be copied"
check "the rest" key_is "$Z/narrow" /3 top

note "exports"
plant_tree "$E" /dump
check "as JSON" "$KVMIRROR" sync file:- "$FAR/dump" < <("$KVMIRROR" store tree "$E/dump" --json)
equal "the loaded keys" "/dump /dump/1 /dump/2 /dump/3" "$(far_names /dump)"
refuse "for Consul" 1 "$KVMIRROR" store tree "$E/dump" --format consul
said "add the KEY /"
equal "as told" "1 2 3" "$("$KVMIRROR" store tree "$E/dump" / --format consul | jq -r '.[].key' | xargs)"
equal "empty data" "/1 /2 /3 /billing" "$("$KVMIRROR" store tree "$E/app" | cut -f 1 | head -n 4 | xargs)"
check "a backup" "$KVMIRROR" sync "$E/dump" sqlite:dump.db
equal "its tree" ". /1 /2 /3" "$("$KVMIRROR" store tree sqlite:dump.db | cut -f 1 | xargs)"
refuse "a recursive delete of ." 2 "$KVMIRROR" store delete "$E/dump" . --recursive

note "the undo of a deleted tree"
for i in $(seq 4 30); do echo "put /dump/$i $i"; done | { echo && cat && echo && echo; } | ectl e txn >/dev/null
ectl e del /dump --prefix >/dev/null
check "history" "$KVMIRROR" store history "$E/dump"
undo=$(sed -n 's/^ *kvmirror //p' check.out)
eval "check undo \"\$KVMIRROR\" $undo"
check "the value is back" etcd_has /dump top

note "a cutover is refused while the source hides the value"
plant_tree "$E" /m
etcd_auth e
ectl e --user root:rootpw role grant-permission m readwrite /.kvmirror/ --prefix=true >/dev/null
echo -n mpw >password
configure_routes "name: m, source: '$E/m?user=m&password=file:$T/password', target: '$FAR/m?acls=open'"
start_here
check "wait" kv_here wait m --timeout 60s
refuse "the dry run" 1 kv_here cutover m --dry-run
said "does not let kvmirror read the key of the prefix itself"
ectl e --user root:rootpw role grant-permission m readwrite /m >/dev/null
check "with the grant" kv_here cutover m --freeze true --quiet 1s
check "the primary's value" far_has /m top
stop_agent
echo PASS
