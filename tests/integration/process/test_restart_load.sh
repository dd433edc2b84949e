#!/usr/bin/env bash
# test_restart_load.sh: routes that restart together share one limit for their
# watches at ZooKeeper, and take turns to read large values.
. "$(dirname "$0")/../../fixtures/lib.sh"
need sqlite3
need_etcd
need_zk

KVMIRROR=$KVMIRROR_RELEASE
cd "$T" || exit 1

# fan_out NAME KEYS BYTES ROUTES SOURCE TARGET: fills the source, and copies it
# to TARGET1, TARGET2 and so on.
fan_out() {
	local i

	put_key "sqlite:$1.db" /k0 1
	check "the keys" sqlite3 "$1.db" "INSERT INTO kv(key, value)
		SELECT '/k' || value, zeroblob($3) FROM generate_series(1, $2)"
	check "the source" "$KVMIRROR" sync "sqlite:$1.db" "$5" --stateless
	printf 'state: %s.state\nlog: {level: info}\nroutes:\n' "$1" >run.yaml
	for ((i = 1; i <= $4; i++)); do
		printf '  - {name: r%d, source: "%s", target: "%s"}\n' "$i" "$5" "$6$i"
	done >>run.yaml
	check "first copy" kv_here sync
}

# Records the number of data watches. There are as many child watches.
sample_watches() (
	endpoint=$(zk_endpoints z)
	exec 3<>"/dev/tcp/${endpoint/://}"
	printf wchs >&3
	sed -n 's/^Total watches://p' <&3 >>watches
)

sample_until_copied() {
	sample_watches
	[ -n "$(sqlite3 "$1" "SELECT 1 FROM kv WHERE key = '/k29502'")" ]
}

have_resumed() { [ "$(grep -c '"resume"' agent.log)" -ge "$1" ]; }

note "ZooKeeper's watches"
zk_start z
SOURCE=$(zk_uri z /application/settings)
fan_out small 25000 1 8 "$SOURCE" "sqlite:$T/copy"
seq -f 'del /application/settings/k%g' 1 500 25000 | zk_do z
seq -f 'put /application/settings/k%g new' 2 500 30000 | zk_do z
start_here
for i in {1..8}; do
	await 120 sample_until_copied "copy$i"
done
for i in {1..8}; do
	check "route $i" kv_here wait "r$i" --timeout 2m
done
stop_agent
MOST=$((2 * $(sort -n watches | tail -n 1)))
note "$MOST watches"
check "the routes have resumed" have_resumed 8
# The server may not have removed those of a closed connection yet.
check "watches" test "$MOST" -le 200000
for i in {1..8}; do
	check "copy $i" "$KVMIRROR" diff "$SOURCE" "sqlite:$T/copy$i"
done
zk_kill z
rm agent.log

note "large values"
etcd_start e
fan_out large 8 500000 64 "$(etcd_uri e /source)" "$(etcd_uri e /copy)"
start_here
await 120 have_resumed 64
PEAK=$(awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$(proc_pid agent)/status")
note "$PEAK MiB"
check "memory" test "$PEAK" -le 140
stop_agent

echo PASS
