#!/usr/bin/env bash
# test_cutover_preview.sh: a dry run lists everything that will not be the same
# in the new store, and predicts the result of the cutover. SEED and ROUNDS
# choose the rounds of that property.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
need_zk
etcd_start a
etcd_start b
zk_start z
KVMIRROR=$KVMIRROR_RELEASE
ROUNDS=${ROUNDS:-8}
cd "$T" || exit 1

cutover_route() { kv_here cutover "$1" --quiet 0.1 "${@:2}"; }
delete() { "$KVMIRROR" store delete "$@" >/dev/null || fail "delete $*"; }
preview_findings() { grep '^{' check.out | jq -r '[.findings[] | "\(.level) \(.kind) \(.count) \(.example)"] | join("; ")'; }
yaml_route() { printf '  - {name: %s, source: "%s", target: "%s"%s}\n' "$1" "$2" "$3" "${4:-}"; }
start_and_wait() {
	agent_start agent run -c run.yaml
	for name in $(sed -n 's/.*name: \([^,]*\),.*/\1/p' run.yaml); do
		check "the first copy" kv_here wait "$name" --timeout 60s
	done
}
A=$(etcd_uri a) B=$(etcd_uri b) Z=$(zk_uri z)

note "keys without a leading slash"
ectl a put /whole 1 >/dev/null
{ echo "state: whole.state" && echo "routes:" && yaml_route whole "$A" "$B"; } >run.yaml
start_and_wait
ectl a put traefik/rule 1 >/dev/null
refuse "left out" 1 cutover_route whole --freeze 'touch frozen'
said_like "Blocking: 1 key is left out.*traefik/rule"
[ ! -e frozen ] || fail "the writers were stopped"
proc_stop agent || fail "run ended with $?"

for key in a b c tmp/1 tmp/2 gone; do
	put_key "$A/app" "/$key" 1
done
put_key "$B/app" /theirs 1
put_key "$A/held" /a 1
put_key "$A/moved" /a 1
printf '%s\n' "put /closed/a 1" "put /closed/b 1" "leave /closed/b r" | zk_do z joe:pw
{
	echo "state: run.state"
	echo "routes:"
	yaml_route app "$A/app" "$B/app" ', exclude: ["/tmp/**"], delete: never'
	yaml_route typo "$A/ap" "$B/typo"
	yaml_route moved "$A/moved" "$B/moved" ', drift: keep, conflict: target-wins'
	yaml_route held "$A/held" "$B/held" ", leases: drop"
	yaml_route closed "$Z/closed" "$B/closed"
	for ((i = 0; i < ROUNDS; i++)); do
		[ $((i % 2)) = 0 ] && from=$Z || from=$A
		put_key "$from/r$i" /a 1
		put_key "$from/r$i" /b 1
		yaml_route "r$i" "$from/r$i" "$B/r$i"
	done
} >run.yaml
start_and_wait

note "no keys at all"
refuse "an empty source" 1 cutover_route typo --dry-run
said_like "mistyped.*v2"
check "accepted" cutover_route typo --accept-differences
! grep -- --accept-differences check.out || fail "that option was given"

note "what differs, but does not block"
delete "$A/app" /gone
check "warnings" cutover_route app --dry-run --json
equal "warnings" "warning revision 1 null; warning excluded 2 /tmp/1; warning foreign 1 /theirs;\
 warning stale 1 /gone" "$(preview_findings)"
said_like "revision is $(server_revision a) in the old store and $(server_revision b) in the new one"
check "znodes that everybody may read" cutover_route closed --dry-run --json
equal "their findings" "" "$(preview_findings)"
equal "the dry run leaves no ledger" "" "$(kv_here status --json | jq -r '.routes[].name' | grep preview)"

note "an acceptance holds for one cutover"
put_key "$B/app" /a theirs
refuse "a difference" 1 cutover_route app --dry-run --verbose
said_like "ctl reconcile app.* overwrites its changes"
said_like "^changed /a"
check "accepted" cutover_route app --accept-differences
said_like "Accepted: 1 key differs"
check "the reverse route" kv_here wait app-back
refuse "on the way back" 1 cutover_route app --back --dry-run --verbose
said_like "^changed /a"
said_like "revision is $(server_revision b) in the old store and $(server_revision a) in the new one"
check "accepted again" cutover_route app --back --accept-differences
equal "the old store keeps its value" 1 "$("$KVMIRROR" store get "$A/app" /a)"

note "the advice for an application that has moved early opens the way back"
put_key "$B/moved" /a theirs
refuse "a kept value" 1 cutover_route moved --dry-run
said_like "drift: keep. keeps its changes"
check "accepted" cutover_route moved --accept-differences
refuse "on the way back" 1 cutover_route moved --back --dry-run
said_like "write its key again at $(etcd_endpoints b)"
put_key "$B/moved" /a theirs
check "back" cutover_route moved --back
equal "the old store has the value" theirs "$("$KVMIRROR" store get "$A/moved" /a)"

note "a lease that nobody renews"
lease() { ectl a lease grant "$1" | cut -d ' ' -f 2; }
ectl a put "--lease=$(lease 7200)" /held/lock 1 >/dev/null
check "it may be revoked in time" cutover_route held --dry-run --verbose
said_like "such as /lock: .* up to [12] h.* left.*leases: skip"
refuse "it is not" 1 cutover_route held --timeout 0.3 --accept-differences
said_like "aborted: .* up to [12] h.* left"

note "the dry run predicts the run, seed ${SEED:=26}"
# busy_writer ROUND: changes, creates and deletes keys until the file stopROUND exists.
busy_writer() {
	local n=0

	until [ -e "stop$1" ]; do
		n=$((n + 1))
		if [ $(($1 % 2)) = 0 ]; then
			printf '%s\n' "put /r$1/busy $n" "put /r$1/q$n 1" "del /r$1/q$((n - 1))"
			sleep 0.005
		else
			printf '\nput /r%s/busy %s\nput /r%s/q%s 1\ndel /r%s/q%s\n\n\n' \
				"$1" "$n" "$1" "$n" "$1" "$((n - 1))" | ectl a txn >/dev/null
		fi
	done | if [ $(($1 % 2)) = 0 ]; then zk_do z; else cat; fi
	touch "stopped$1"
}
RANDOM=$SEED
results=
for ((i = 0; i < ROUNDS; i++)); do
	expected=0
	case $((RANDOM % 6)) in
	0) put_key "$B/r$i" /a changed && expected=1 ;;
	1) delete "$B/r$i" /b && expected=1 ;;
	2) put_key "$B/r$i" /foreign 1 ;;
	3) put_key "$B/r$i" /a 1 ;;
	esac
	busy_writer "$i" &
	await 20 "$KVMIRROR" store get "$B/r$i" /busy
	[ $((i % 2)) = 0 ] || ectl a put "--lease=$(lease 2)" "/r$i/lock" 1 >/dev/null
	refuse "dry run $i" "$expected" cutover_route "r$i" --dry-run
	refuse "run $i" "$expected" cutover_route "r$i" \
		--freeze "touch stop$i; until [ -e stopped$i ]; do sleep 0.02; done"
	[ "$expected" = 0 ] || [ ! -e "stop$i" ] || fail "round $i stopped the writers in vain"
	touch "stop$i"
	wait $!
	results+=$expected
done
[[ $results = *0* && $results = *1* ]] || fail "all rounds had the same result: $results"
proc_stop agent || fail "run ended with $?"

echo PASS
