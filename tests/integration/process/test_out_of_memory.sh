#!/usr/bin/env bash
# test_out_of_memory.sh: the program runs out of memory while a write is under
# way. It exits with code 3 and says why, and the next start continues.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/stores.bash"
need etcd etcdctl prlimit
[ "$KVMIRROR_RELEASE" != "$KVMIRROR" ] ||
	skip "a sanitizer does not work under a memory limit: set KVMIRROR_RELEASE"
cd "$T" || exit 1

etcd_start a
STORE_KIND[a]=etcd
route a /app a /copy
store_fill a /app 1 200 first
check "the first copy" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$STATE"

proc_field() { awk -v name="$1:" '$1 == name { print $2 }' "/proc/$(proc_pid "$AGENT")/status"; }
is_stopped() { [ "$(proc_field State)" = T ]; }

note "it stops with a write in flight"
KVMIRROR=$KVMIRROR_RELEASE KVMIRROR_POINTS=apply.write_sent=stop follow
store_fill a /app 1 50 second
await 30 is_stopped

note "it may grow by 256 KiB, and the next changes need 8 MB"
check "prlimit" prlimit --pid "$(proc_pid "$AGENT")" \
	--data=$((($(proc_field VmData) + 256) * 1024))
for n in $(seq 8); do
	head -c 1000000 /dev/zero | tr '\0' "$n" | ectl a put "/app/large$n" >/dev/null ||
		fail "put large$n"
done
source_del /k200
proc_thaw "$AGENT"
proc_wait "$AGENT" 60
equal "the exit code" 3 $?
equal "the last line" \
	"kvmirror: out of memory; give the process more memory, and start it again" \
	"$(tail -n 1 "$AGENT.log")"
same && fail "nothing was left to do"

note "the next start"
reconciles=$(status reconciles)
follow
settled "after the next start"
equal "keys" 207 "$(target_count)"
follow_stop
equal "full comparisons" "$reconciles" "$(status reconciles)"
