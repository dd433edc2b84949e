#!/usr/bin/env bash
# test_large_statements.sh: one SQL statement may change megabytes of a state
# file or a store file. SQLite then moves the statement's journal from memory to
# a file, which depends on settings of the whole process.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq sqlite3
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state
KVMIRROR=$KVMIRROR_RELEASE

# fill_random FILE N BYTES: N keys with long names, and values of that size.
fill_random() {
	file_sql "$1" "INSERT INTO kv SELECT printf('/many/%0100d', value), hex(randomblob($3 / 2))
		FROM generate_series(1, $2)"
}
status_query() { "$KVMIRROR" status --state run.db --json | jq -er ".routes[0] | $1"; }

note "a release of many deletes"
check "the source" "$KVMIRROR" store put sqlite:source.db /first 1
fill_random source.db 30000 2
check "the first copy" "$KVMIRROR" sync sqlite:source.db sqlite:target.db --state run.db
rm source.db
check "another source" "$KVMIRROR" store put sqlite:source.db /first 1
agent_start agent sync sqlite:source.db sqlite:target.db --state run.db --follow
await 60 status_query '.phase == "HELD"'
check "release" "$KVMIRROR" ctl release --hold "$(status_query .hold)" --state run.db --timeout 5m
await 60 status_query '.phase == "FOLLOWING" and .keys == 1'
equal "keys at the target" 1 "$(file_sql target.db 'SELECT count(*) FROM kv')"
proc_stop agent || fail "the agent ended with $?"

# expired FILE: its history has 5,000 deleted keys that are too old to keep.
expired() {
	check "a file with history" "$KVMIRROR" store put "sqlite:$1?history=1h" /first 1
	fill_random "$1" 5000 500
	file_sql "$1" "DELETE FROM kv WHERE key <> '/first'; UPDATE kv_times SET ms = ms - 2 * 3600 * 1000"
	# They have aged while the file was written, not in one long pause.
	file_sql "$1" "UPDATE kv SET value = 1; DELETE FROM kv_gaps"
}
past_count() { file_sql "$1" 'SELECT count(*) FROM kv_past'; }

note "a backup prunes many versions"
expired backup.db
before=$(past_count backup.db)
check "a change" "$KVMIRROR" store put sqlite:source.db /second 2
check "the backup" "$KVMIRROR" sync sqlite:source.db 'sqlite:backup.db?history=1h'
equal "the change" 2 "$("$KVMIRROR" store get sqlite:backup.db /second)"
check "old versions are gone" test "$(past_count backup.db)" -lt "$before"

note "a large history is switched off"
expired off.db
check "history=off" "$KVMIRROR" store put 'sqlite:off.db?history=off' /second 2

note "a large value is replaced"
for letter in a b; do
	head -c 1400000 /dev/zero | tr '\0' "$letter" >value
	check "put" "$KVMIRROR" store put 'sqlite:large.db?history=1h' /large - <value
done
equal "its versions" 2 "$("$KVMIRROR" store history sqlite:large.db /large | wc -l)"
echo PASS
