#!/usr/bin/env bash
# test_triggers.sh: a user's trigger in an SQLite target refuses or ignores some
# keys. Those are quarantined, and all others are copied.
. "$(dirname "$0")/../../fixtures/lib.sh"
need sqlite3 jq
cd "$T" || exit 1

sync_files() { "$KVMIRROR" sync sqlite:source.db sqlite:target.db --state state.db; }
quarantined() { "$KVMIRROR" status --state state.db --list quarantine --json | jq -r .key | xargs; }
differences() { "$KVMIRROR" diff sqlite:source.db sqlite:target.db --json | jq -r '.key // empty' | xargs; }
route_status() { "$KVMIRROR" status --state state.db --json | jq -r ".routes[0]$1"; }
quarantines() { [ "$(route_status .quarantine)" = "$1" ]; }

# try_trigger TIME ACTION: for a new key, a changed one and a deleted one.
try_trigger() {
	note "$*"
	rm -f ./*.db*
	put_key sqlite:source.db /k0001 old
	file_sql source.db "REPLACE INTO kv SELECT printf('/k%04d', value), 'old' FROM generate_series(1, 2000)"
	check "the first copy" sync_files
	file_sql target.db "
		CREATE TRIGGER no_insert $1 INSERT ON kv WHEN NEW.key = '/k0500-new' BEGIN SELECT $2; END;
		CREATE TRIGGER no_update $1 UPDATE ON kv WHEN NEW.key = '/k0600' BEGIN SELECT $2; END;
		CREATE TRIGGER no_delete $1 DELETE ON kv WHEN OLD.key = '/k0700' BEGIN SELECT $2; END"
	file_sql source.db "UPDATE kv SET value = 'new'; DELETE FROM kv WHERE key IN ('/k0700', '/k0701');
		INSERT INTO kv VALUES ('/k0500-new', 'new'), ('/k0501-new', 'new')"
	refuse "the copy" 1 sync_files
	equal "quarantined keys" "/k0500-new /k0600 /k0700" "$(quarantined)"
	equal "differences" "/k0500-new /k0600 /k0700" "$(differences)"

	file_sql target.db "DROP TRIGGER no_insert; DROP TRIGGER no_update; DROP TRIGGER no_delete"
	check "the copy without the triggers" sync_files
	equal "differences without the triggers" "" "$(differences)"
}

for action in "RAISE(ABORT, 'no')" "RAISE(FAIL, 'no')" "RAISE(ROLLBACK, 'no')" "RAISE(IGNORE)"; do
	try_trigger BEFORE "$action"
done
try_trigger AFTER "RAISE(ABORT, 'no')"
try_trigger BEFORE 'abs(-1 << 63)' # an integer overflow

note "a trigger that skips an update to the same value refuses nothing"
file_sql target.db "CREATE TRIGGER same BEFORE UPDATE ON kv WHEN NEW.value = OLD.value
	BEGIN SELECT RAISE(IGNORE); END"
expect_put sqlite:target.db /k0001 new

note "a constraint refuses a key of the first copy"
rm -f state.db* target.db*
put_key sqlite:target.db /a 1
file_sql target.db "DELETE FROM kv; ALTER TABLE kv ADD COLUMN checked CHECK (key NOT LIKE '/k0600%')"
agent_start agent sync sqlite:source.db sqlite:target.db --state state.db --follow
await 20 quarantines 1
await 20 key_is sqlite:target.db /k2000 new
equal "differences" /k0600 "$(differences)"

note "many refused keys in a row do not make the route fail"
file_sql source.db "INSERT INTO kv SELECT '/k0600-' || value, 'new' FROM generate_series(1, 9)"
await 20 quarantines 10
equal "the phase" FOLLOWING "$(route_status .phase)"
stop_agent
echo PASS
