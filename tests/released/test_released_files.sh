#!/usr/bin/env bash
# test_released_files.sh: files that a released version made are taken over: the
# state with all that it can hold (make.sh says what), and the stores.
. "$(dirname "$0")/../fixtures/lib.sh"
HERE=$(cd "$(dirname "$0")" && pwd)
. "$HERE/releases.bash"
. "$HERE/cases.bash"
need sqlite3 jq gzip

status_has_phase() { "$KVMIRROR" status -c run.yaml "$1" --json | grep -q "\"phase\":\"$2\""; }
released_key_is() { [ "$("$KVMIRROR" store get "$1" "$2")" = "$3" ]; }
released_field() { # ROUTE FIELD
	"$KVMIRROR" status -c run.yaml "$1" --json | jq ".routes[0].$2"
}
# written STORE REVISION: the keys that were put or deleted after it.
written() {
	file_sql "$1.db" "SELECT CAST(key AS TEXT) || iif(gone, ' gone', '')
		FROM kv_log WHERE revision > $2 ORDER BY key" | paste -sd' '
}
file_revision() { file_sql "$1.db" 'SELECT max(revision) FROM kv_log'; }

listed_keys() { "$KVMIRROR" status -c run.yaml --list "$1" --json | jq -r '.route + .key' | paste -sd' '; }
ledger_kind() { "$KVMIRROR" status -c run.yaml "$1" --key "$2" --json | jq -r .ledger; }

# `status` reads the state file as the release left it, and does not change it.
status_reads() {
	local before

	before=$(cksum <run.db)
	equal "keys, conflicts, quarantine, foreign keys and intents" \
		'plain 9 1 1 1 3, yield 2 1 0 0 0, stop 2 1 0 0 0, east 3 0 0 0 0, west 3 0 0 0 0' \
		"$("$KVMIRROR" status -c run.yaml --json | jq -r '.routes |
			map([.name, .keys, .conflicts, .quarantine, .foreign, .intents] | join(" ")) | join(", ")')"
	equal "the conflicts" "plain/both yield/both stop/both" "$(listed_keys conflicts)"
	equal "the quarantine" plain/big "$(listed_keys quarantine)"
	equal "the foreign keys" plain/foreign "$(listed_keys foreign)"
	equal "the kinds of rows" "owned stale yielded gone" \
		"$(ledger_kind plain /a) $(ledger_kind plain /big) $(ledger_kind yield /both) $(ledger_kind stop /gone)"
	if [ -e steered.db ]; then
		equal "a hold, a pause and two switches" "wiped, paused, moved finished" \
			"$("$KVMIRROR" status -c steered.yaml --json | jq -r '.routes | [
				map(select(.held_keys == 40)), map(select(.paused)), map(select(.phase == "CUT"))] |
				map(map(.name) | join(" ")) | join(", ")')"
	fi
	equal "the file" "$before" "$(cksum <run.db)"
}

# The state goes on where it was: nothing is lost, written again, or taken for
# somebody else's.
expect_resume() {
	local source target route

	source=$(file_revision source)
	target=$(file_revision target)
	agent_start agent run -c run.yaml
	for route in plain yield east west; do
		await 30 status_has_phase "$route" FOLLOWING
	done
	await 30 status_has_phase stop HELD
	await 30 "$KVMIRROR" diff -c run.yaml plain --owned
	await 30 "$KVMIRROR" diff -c run.yaml east
	equal "written at the target" \
		"/pair/east /plain/big /plain/landed /plain/late /plain/leaves gone" \
		"$(written target "$target")"
	equal "written at the source" /pair/west "$(written source "$source")"
	equal "quarantine is over" 0 "$(released_field plain quarantine)"
	equal "foreign keys" 1 "$(released_field plain foreign)"
	equal "open intents" 0 "$(released_field plain intents)"
	equal "the first copy, and one comparison for the default of leases" 2 "$(released_field plain counters.reconciles)"
	for route in plain yield; do
		equal "$route: conflicts" 1 "$(released_field "$route" conflicts)"
	done
	for route in east west; do
		equal "$route: conflicts" 0 "$(released_field "$route" conflicts)"
	done
}

# Each kind of row still means what it meant.
rows_count() {
	file_sql source.db "BEGIN; DELETE FROM kv WHERE key IN
		('/plain/a', '/plain/landed', '/plain/big', '/pair/a');
		UPDATE kv SET value = 'newer' WHERE key = '/yield/both';
		UPDATE kv SET value = 'newer' WHERE key = '/yield/a';
		UPDATE kv SET value = '3' WHERE key = '/pair/west'; COMMIT"
	await 20 "$KVMIRROR" diff -c run.yaml plain --owned
	await 20 "$KVMIRROR" diff -c run.yaml east
	equal "owned keys go with the source's" 0 "$(file_sql target.db "SELECT count(*)
		FROM kv WHERE key IN ('/plain/a', '/plain/landed', '/plain/big')")"
	equal "a foreign key stays" theirs "$(file_sql target.db \
		"SELECT value FROM kv WHERE key = '/plain/foreign'")"
	await 20 released_key_is 'sqlite:target.db?prefix=/yield' /a newer
	equal "a yielded key stays" theirs "$(file_sql target.db \
		"SELECT value FROM kv WHERE key = '/yield/both'")"
	equal "a yielded key is no new conflict" 1 "$(released_field yield conflicts)"
	file_sql target.db "UPDATE kv SET value = 'ours' WHERE key = '/stop/both'"
	await 60 status_has_phase stop FOLLOWING
	file_sql source.db "UPDATE kv SET value = 'newest' WHERE key = '/stop/both'"
	await 20 released_key_is 'sqlite:target.db?prefix=/stop' /both newest
	proc_stop agent || fail "run: SIGTERM ended with $?"
}

# A store is read, written by hand and by the program, and watched.
store_serves() {
	local uri=sqlite:$1.db index

	index=$(file_revision "$1")
	file_sql "$1.db" "INSERT INTO kv(key, value) VALUES('/hand', '1');
		REPLACE INTO kv(key, value) VALUES('/hand', '2');
		UPDATE kv SET key = '/moved' WHERE key = '/hand'"
	check "put" "$KVMIRROR" store put "$uri" /moved 3
	check "delete" "$KVMIRROR" store delete "$uri" /moved
	check "put" "$KVMIRROR" store put "$uri" /by 4
	"$KVMIRROR" store watch "$uri" --index "$index" --count 3 >watch.out ||
		fail "watch of $1"
	equal "watch of $1" "init, delete /hand, delete /moved, set /by 4" \
		"$(cut -f 2- watch.out | tr '\t' ' ' | paste -sd, | sed 's/,/, /g')"
	equal "tree of $1" "$(file_sql "$1.db" 'SELECT count(*) FROM kv')" \
		"$("$KVMIRROR" store list "$uri" | wc -l)"
}

steered_is() {
	"$KVMIRROR" status -c steered.yaml "$1" --json | jq -e ".routes[0].phase == \"$2\""
}

has_marks() {
	[ "$("$KVMIRROR" store list sqlite:new.db /.kvmirror/primary | wc -l)" = "$1" ]
}

# A held route stays held, and a paused one paused. A cut one stays cut, and gets
# its primary mark.
steering_holds() {
	local hold

	hold=$("$KVMIRROR" status -c steered.yaml wiped --json | jq -r '.routes[0].hold')
	agent_start agent run -c steered.yaml
	await 30 steered_is wiped HELD
	await 30 steered_is paused PAUSED
	await 30 steered_is moved CUT
	await 30 steered_is finished CUT
	await 30 released_key_is sqlite:old.db /moved/1 'after the switch'
	await 30 has_marks 2
	equal "the new store of a finished cutover" 'after the switch' \
		"$("$KVMIRROR" store get sqlite:new.db /finished/1)"
	equal "its old store" 1 "$("$KVMIRROR" store get sqlite:old.db /finished/1)"
	equal "the target of a paused route" 1 "$("$KVMIRROR" store get sqlite:new.db /paused/1)"
	equal "the keys of a held route" 40 \
		"$("$KVMIRROR" store list 'sqlite:new.db?prefix=/wiped' | wc -l)"

	check "resume" "$KVMIRROR" ctl resume paused -c steered.yaml
	await 30 released_key_is sqlite:new.db /paused/1 'during the pause'
	check "switch back" "$KVMIRROR" cutover moved --back -c steered.yaml
	check "release, by the old ID" "$KVMIRROR" ctl release wiped --hold "$hold" -c steered.yaml
	await 30 "$KVMIRROR" diff -c steered.yaml wiped
	check "no further marks" has_marks 2
	proc_stop agent || fail "run: SIGTERM ended with $?"
}

# A store gains history in place, and can lose it again.
history_begins() {
	local before revision

	before=$("$KVMIRROR" store tree sqlite:target.db)
	revision=$(file_revision target)
	equal "file version" 1 "$(file_sql target.db 'SELECT version FROM kv_meta')"
	check "put" "$KVMIRROR" store put 'sqlite:target.db?history=30d' /plain/big small
	file_sql target.db 'DELETE FROM kv'
	equal "the past" "$before" "$("$KVMIRROR" store tree "sqlite:target.db?at=r$revision")"
	equal "file version" 2 "$(file_sql target.db 'SELECT version FROM kv_meta')"
	check "put" "$KVMIRROR" store put 'sqlite:target.db?history=off' /plain/big small
	equal "file version" 1 "$(file_sql target.db 'SELECT version FROM kv_meta')"
}

# file-2.sql is a dump of a version 2 file. It must stay readable as it is.
version_2_opens() {
	file_sql "$T/two.db" <"$HERE/file-2.sql"
	equal "r2" 1 "$("$KVMIRROR" store get "sqlite:$T/two.db?at=r2" /a)"
	check "put" "$KVMIRROR" store put "sqlite:$T/two.db" /a 3
	equal "r3" 2 "$("$KVMIRROR" store get "sqlite:$T/two.db?at=r3" /a)"
}

# A backup with history goes on, and its past can be restored.
history_goes_on() {
	local past='sqlite:history.db?at=r4'

	equal "file version" 2 "$(file_sql history.db 'SELECT version FROM kv_meta')"
	check "put" "$KVMIRROR" store put sqlite:history.db /changed 3
	equal "the versions of a key" "1 2 3" "$("$KVMIRROR" store history sqlite:history.db \
		/changed --json | jq -r '.value | @base64d' | paste -sd' ')"
	check "restore" "$KVMIRROR" sync "$past" sqlite:restored.db
	equal "what was restored" "/changed=31 /deleted=00FF /same=" \
		"$(file_sql restored.db "SELECT key || '=' || hex(value) FROM kv ORDER BY key" | paste -sd' ')"
}

# A saved value is still listed, and can be brought back.
saved_values_return() {
	local file

	file=$("$KVMIRROR" status -c run.yaml plain --list replaced --json | jq -r 'select(.key == "/both").file')
	check "sync" "$KVMIRROR" sync "sqlite:$file" 'sqlite:target.db?prefix=/plain'
	check "the saved value" released_key_is sqlite:target.db /plain/both theirs
}

# A value that was replaced during a hold is still known to be lost, and the steps
# that the release printed still refill the source.
lost_values_return() {
	local file

	agent_start agent run -c lost.yaml
	await 30 conf_shows lost '.phase == "HELD" and .hold_saved == 1'
	file=$(conf_shows lost '.replaced.bring_back[] | select(.of_loss).file' | jq -r .)
	check "pause" "$KVMIRROR" ctl pause lost -c lost.yaml
	check "copy" "$KVMIRROR" sync sqlite:standby.db sqlite:wiped.db --delete never --stateless
	check "bring back" "$KVMIRROR" sync "sqlite:$file" sqlite:wiped.db
	check "resume" "$KVMIRROR" ctl resume lost -c lost.yaml
	await 30 conf_shows lost '.phase == "FOLLOWING" and .keys == 40'
	await 30 released_key_is sqlite:standby.db /1 1
	stop_agent
}

attributes_are_kept() {
	equal "file version" 3 "$(file_sql flags.db 'SELECT version FROM kv_meta')"
	echo '[{"key": "a", "flags": 7, "value": "MQ=="}]' >export.json
	check "the same flags" "$KVMIRROR" diff file:export.json sqlite:flags.db
	sed -i s/7/8/ export.json
	refuse "other flags" 1 "$KVMIRROR" diff file:export.json sqlite:flags.db
}

# A doubt lasts until its release.
guards_hold() {
	local hold

	hold=$(conf_shows guarded .hold | jq -r .)
	echo '    max_delete: 100%' >>guarded.yaml # at this path, the folder counts as replaced
	mkdir checkout
	echo 'b: 2' >checkout/app.yml
	echo 'a: 2' >checkout/secrets.yml
	agent_start agent run -c guarded.yaml
	await 30 conf_shows guarded '.phase == "HELD" and .doubt.cause == "rollback"'
	await 30 "$KVMIRROR" diff -c guarded.yaml folder
	check "the newer value" released_key_is sqlite:mirror.db /doubt/a newer
	check "release, by the old ID" "$KVMIRROR" ctl release doubt --hold "$hold" -c guarded.yaml
	await 30 released_key_is sqlite:mirror.db /doubt/a older
	stop_agent
}

# So does the doubt of a first copy.
first_copy_waits() {
	local hold

	check "the stored doubt" conf_shows strict '.doubt.target_lacks == 1'
	hold=$(conf_shows strict .hold | jq -r .)
	agent_start agent run -c strict.yaml
	await 30 conf_shows strict '.phase == "HELD"'
	check "the target's value" released_key_is sqlite:filled.db /a newer
	check "release, by the old ID" "$KVMIRROR" ctl release strict --hold "$hold" -c strict.yaml
	await 30 released_key_is sqlite:filled.db /a older
	stop_agent
}

# Version 0.4 copied excluded files. After guards_hold, those copies are unchanged,
# whether or not the files still exist.
excluded_copies_stay() {
	local name

	for name in secrets old-secrets; do
		check "the copy of $name.yml" released_key_is sqlite:mirror.db /folder/$name/a 1
	done
	check "the warning for a file" grep -q "excluded file.*/secrets/a" "$T/agent.log"
	check "the key without a file" grep -q "quarantined.*/old-secrets/a" "$T/agent.log"
}

# takes_over_from FILE: the target of the route `plain` gets a mark that names a
# store like the route's source.
takes_over_from() {
	printf 'state: %s.state\nroutes:\n- {name: other, source: "%s", target: "%s"}\n' \
		"$1" "sqlite:$1.db?prefix=/plain" 'sqlite:target.db?prefix=/plain' >"$1.yaml"
	check "failover" "$KVMIRROR" failover other -c "$1.yaml" --force
}

# Such a mark holds a route only if it appears after the first start.
marks_are_accepted_once() {
	released_unpack "$HERE/b13fbb8c" "$T/marked"
	takes_over_from first
	agent_start agent run -c run.yaml
	await 30 status_has_phase plain FOLLOWING
	proc_stop agent || fail "run: SIGTERM ended with $?"
	takes_over_from second
	agent_start agent run -c run.yaml
	await 30 status_has_phase plain HELD
	equal "the cause" '"mark"' "$(released_field plain doubt.cause)"
	proc_stop agent || fail "run: SIGTERM ended with $?"
}

export XDG_STATE_HOME=$T/state
marks_are_accepted_once
version_2_opens
select_releases
for folder in "${RELEASES[@]}"; do
	released_unpack "$folder" "$T/$(basename "$folder")"
	status_reads
	expect_resume
	equal "schema, which older versions must refuse" 14 "$(file_sql run.db 'PRAGMA user_version')"
	rows_count
	"$KVMIRROR" sync 'sqlite:source.db?prefix=/sync' \
		'sqlite:target.db?prefix=/sync' --state sync.db --json >sync.out ||
		fail "sync ended with $?"
	equal "sync: written, adopted" "0 0" \
		"$(jq -r '"\(.written) \(.adopted)"' sync.out)"
	store_serves source
	store_serves target
	[ ! -e steered.db ] || steering_holds
	if [ -e guarded.db ]; then
		saved_values_return
		attributes_are_kept
		guards_hold
	fi
	[[ $folder != */d5fd5efc ]] || excluded_copies_stay
	[ ! -e lost.db ] || lost_values_return
	[ ! -e strict.db ] || first_copy_waits
	history_begins
	[ ! -e history.db ] || history_goes_on
done

echo PASS
