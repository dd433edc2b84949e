#!/usr/bin/env bash
# test_verify.sh: `verify` compares both stores while the route follows.
#
#   etcd --> kvmirror run --> etcd <-- somebody changes keys behind its back
#    ^            `--- ctl verify, cancel, reconcile
#    `--- a busy writer
#
# What differs is found, by its kind. What the route has not carried yet is no
# difference, however busy the source is. After kill -9 it goes on at its place.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq curl
need_etcd
etcd_start src
etcd_start dst

KEYS=3000
free_ports 1
HEALTH=127.0.0.1:${PORTS[0]}

# fill_hundred SERVER FROM: 100 keys in one transaction.
fill_hundred() {
	local i

	{
		echo
		for ((i = $2; i < $2 + 100; i++)); do
			printf 'put /app/k%05d v%d\n' "$i" "$i"
		done
		echo
		echo
	} | ectl "$1" txn >/dev/null || fail "$1 was not filled"
}
# config SETTING...: the route's `verify`
config() {
	cat >"$T/new.yaml" <<-END
		state: $T/run.state
		health: {listen: "$HEALTH"}
		routes:
		  - name: app
		    source: $(etcd_uri src /app)
		    target: $(etcd_uri dst /app)
		    exclude: ["/busy/never/**"]
		    verify: {$1}
	END
	mv "$T/new.yaml" "$T/run.yaml"
}
listed_differences() {
	"$KVMIRROR_RELEASE" status -c "$T/run.yaml" --list differences |
		awk '{ print $3, $2 }' | paste -sd,
}
# verify_metrics NAME: the values of kvmirror_route_verify_NAME, each behind its kind.
verify_metrics() {
	curl -sS --noproxy '*' "http://$HEALTH/metrics" |
		sed -nE "/^kvmirror_route_verify_$1[{]/ {
			s/.*kind=\"([a-z]+)\".* /\1 /; s/.*[}] //; p }" | paste -sd,
}
counted() { [ "$(verify_metrics differences)" = "$1" ]; }
ended_at() { [ "$(verify_metrics last_success_timestamp_seconds | jq '. * 1000 | round')" = "$1" ]; }
verify_finds_differences() { refuse "verify" 1 ctl_run verify app --wait; }

for ((i = 0; i < KEYS; i += 100)); do fill_hundred src "$i"; done
config "rate: 1000000"
agent_start agent run -c "$T/run.yaml"
await 60 run_field_is phase FOLLOWING
equal "nothing was compared" null "$(run_field verify)"

note "what somebody changes at the target"
ectl dst put /app/k00007 theirs >/dev/null
verify_finds_differences
await 30 counted "missing 0,extra 0,changed 1"
ectl dst del /app/k00500 >/dev/null
ectl dst put /app/foreign theirs >/dev/null
verify_finds_differences
equal "the result" "changed /k00007
missing /k00500
app: compared 3,001 keys; 2 differ.
  not counting 1 key only at the target (status --list foreign)
    foreign /foreign" "$(cat "$T/check.out")"
equal "differences" "changed /k00007,missing /k00500" "$(listed_differences)"
equal "keys" "$((KEYS + 1)) 1 0 1" \
	"$(run_field 'verify | "\(.keys) \(.missing) \(.extra) \(.changed)"')"
"$KVMIRROR_RELEASE" status -c "$T/run.yaml" | grep -q '^    changed /k00007$' ||
	fail "the text names no key"
await 30 counted "missing 1,extra 0,changed 1"
await 30 ended_at "$(run_field verify.ended_ms)"

note "a busy source, and no false difference"
write_until_enough() {
	local i=0

	while [ ! -e "$T/enough" ]; do
		i=$((i + 1))
		printf '\nput /app/k00%03d n%d\nput /app/busy/%d 1\ndel /app/busy/%d\nput /app/k02%03d n%d\n\n\n' \
			$((i * 7 % 1000)) $i $((i % 5)) $(((i + 2) % 5)) $((i * 13 % 1000)) $i |
			ectl src txn >/dev/null || return 1
	done
}
write_until_enough &
BUSY=$!
ectl dst put /app/k01500 theirs >/dev/null
verify_finds_differences
verify_finds_differences
touch "$T/enough"
wait "$BUSY" || fail "the busy writer has failed"
equal "foreign keys of a busy route" 1 "$(run_field foreign)"
equal "differences of a busy route" "changed /k01500" \
	"$(listed_differences | tr , '\n' | grep -v 'k00007\|k00500' | paste -sd,)"

note "kill -9 in the middle"
config "rate: 100"
check "reload" ctl_run reload
before=$(run_field verify.ended_ms)
check "verify" ctl_run verify app
shows_progress() { "$KVMIRROR" status --state "$T/run.state" | grep -q 'verify: running, '; }
await 30 shows_progress
part_is_saved() { [ "$(sqlite3 -readonly "$T/run.state" 'SELECT keys FROM verify')" -gt 0 ]; }
await 60 part_is_saved
proc_kill agent
config "rate: 1000000"
agent_start agent run -c "$T/run.yaml"
await 60 grep -q '"verify continues".*"keys":[1-9]' "$T/agent.log"
await 60 run_field_is command null
[ "$(run_field verify.ended_ms)" != "$before" ] || fail "no pass has ended"

note "a pass is ended, and what differs is put right"
config "rate: 100"
check "reload" ctl_run reload
before=$(run_field verify.ended_ms)
check "verify" ctl_run verify app
runs() { [ "$(run_field verify.running)" != null ]; }
await 60 runs
check "cancel" ctl_run cancel app
await 60 run_field_is verify.running null
equal "it did not end by itself" "$before" "$(run_field verify.ended_ms)"
equal "no command" null "$(run_field command)"
config "rate: 1000000, repair: yes, every: 1s"
check "reload" ctl_run reload
await 60 run_field_is 'verify | [.missing, .extra, .changed]' '[0,0,0]'
equal "the metric of its interval" 1 "$(verify_metrics interval_seconds | jq '. + 0')"
equal "what was changed" v1500 "$(ectl dst get --print-value-only /app/k01500)"
equal "somebody else's" theirs "$(ectl dst get --print-value-only /app/foreign)"

note "what the target keeps is no difference, and is counted"
config "rate: 1000000, repair: yes"
sed 's/^    verify:/    drift: keep\n&/' "$T/run.yaml" >"$T/keep.yaml"
mv "$T/keep.yaml" "$T/run.yaml"
check "reload" ctl_run reload
await 60 run_field_is phase FOLLOWING
ectl dst put /app/k01500 theirs >/dev/null
check "verify" ctl_run verify app --wait
said "not counting 1 key where the target wins"
"$KVMIRROR_RELEASE" status -c "$T/run.yaml" |
	grep -q 'no differences except for 1 key that the target keeps$' ||
	fail "the key that the target keeps is not counted"
proc_stop agent || fail "run ended with $?"

echo PASS
