#!/usr/bin/env bash
# test_cutover_memory.sh: a switch of many routes needs little more memory than the
# dry run of a cutover, and small routes do not wait for each other.
. "$(dirname "$0")/../../fixtures/lib.sh"
need sqlite3
need_etcd
etcd_start old
etcd_start new

KVMIRROR=$KVMIRROR_RELEASE
cd "$T" || exit 1
LARGE=(large{1..40})
SMALL=(small{1..12})

agent_peak_kib() { awk '/^VmHWM/ { print $2 }' "/proc/$(proc_pid agent)/status"; }
peak_is_like_dry_run() {
	note "$1: $(agent_peak_kib) KiB, dry run: $DRY_RUN_KIB KiB"
	check "memory of the $1" test "$(agent_peak_kib)" -le $((2 * DRY_RUN_KIB))
}

put_key sqlite:keys.db /unused 1
check "the keys" sqlite3 keys.db "INSERT INTO kv(key, value)
	SELECT '/large' || r.value || '/' || k.value, zeroblob(8000)
	FROM generate_series(1, ${#LARGE[@]}) r, generate_series(1, 250) k
	UNION ALL SELECT '/small' || value || '/1', 'x' FROM generate_series(1, ${#SMALL[@]})"
check "the old store" "$KVMIRROR" sync sqlite:keys.db "$(etcd_uri old)" --stateless
printf 'state: run.state\nlog: {level: info}\nroutes:\n' >run.yaml
for name in "${LARGE[@]}" "${SMALL[@]}"; do
	printf '  - {name: %s, source: "%s", target: "%s"}\n' "$name" \
		"$(etcd_uri old "/$name")" "$(etcd_uri new "/$name")" >>run.yaml
done
start_here
for name in "${LARGE[@]}" "${SMALL[@]}"; do
	check "first copy" kv_here wait "$name" --timeout 5m
done

check "small routes" kv_here cutover "${SMALL[@]}" --quiet 0.1 --freeze 'cp agent.log frozen.log'
WAITS="waiting until other routes are compared"
check "previews take turns" grep -q "$WAITS" frozen.log
equal "waits after the freeze" "$(grep -c "$WAITS" frozen.log)" "$(grep -c "$WAITS" agent.log)"

check "dry run" kv_here cutover "${LARGE[@]}" --dry-run
DRY_RUN_KIB=$(agent_peak_kib)
check "cutover" kv_here cutover "${LARGE[@]}" --quiet 0.1
peak_is_like_dry_run cutover
check "failover" kv_here failover "${LARGE[@]}" --back --force
peak_is_like_dry_run failover
proc_stop agent || fail "run ended with $?"

echo PASS
