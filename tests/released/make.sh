#!/usr/bin/env bash
# make.sh PROGRAM REHOME FOLDER: how the folders beside it came to be. PROGRAM is
# kvmirror as it was released, REHOME this build's rehome; FOLDER is new.
#
# A folder is made once, when a version is released, and never again: what a
# user has on disk does not change either. Add it to the table in README.md.
#
# Marks contain the host name, so run it with a neutral one:
#   unshare --map-root-user --uts sh -c 'hostname released && bash make.sh ...'
#
#   source.db, target.db  stores (the embedded one); all routes have their keys
#                         there, below a prefix of their own
#   run.yaml, run.db      a configuration and its state, with everything that a
#                         state can hold: see "what it holds" below
#   sync.db               the state of `sync`, ended well
#   steered.yaml, steered.db, old.db, new.db
#                         since c38a5f5: routes that are held, paused or cut
#                         over, their state, and their two stores
#   history.db            since b13fbb8c: a backup with history, of file version 2
#   etcd/                 since b13fbb8c: see make_etcd.sh, which is run afterwards
#   consul/               since 30940098: likewise, see make_consul.sh
#   situations/           since d1782372: likewise, see make_situations.sh
#   *-replaced.sqlite     since d5fd5efc: the values that the routes have saved
#   flags.db              since d5fd5efc: a backup with attributes, of file version 3
#   guarded.yaml, guarded.db, older.db, mirror.db
#                         since d5fd5efc: a route in doubt, and one from a folder
#                         with excluded files, whose keys only d5fd5efc has copied
#   lost.yaml, lost.db, wiped.db, standby.db, *-lost-replaced.sqlite
#                         since 397507f1: a route that holds the deletes of a wiped
#                         source, and has replaced one of the lost values
#   strict.yaml, strict.db, first.db, filled.db
#                         since b3b757bc: a route that doubts its first copy
#   interfaces.txt        last release only: see make_interfaces.sh
#   codes, answers.json   last release only: what the commands of cases.bash said
. "$(dirname "$0")/../fixtures/lib.sh"
. "$(dirname "$0")/cases.bash"
need sqlite3 jq gzip

KVMIRROR=$(realpath "$1")
KVMIRROR_RELEASE=$KVMIRROR
REHOME=$(realpath "$2")
FOLDER=$(realpath -m "$3")
[ ! -e "$FOLDER" ] || fail "$FOLDER is there already"
cd "$T" || exit 1

phase() { "$KVMIRROR" status -c run.yaml "$1" --json | grep -q "\"phase\":\"$2\""; }
run_start() {
	local name

	agent_start agent run -c run.yaml
	for name in plain yield east west; do
		await 30 phase "$name" FOLLOWING
	done
	await 30 phase stop "$1"
}

cat >run.yaml <<-'YAML'
	state: run.db
	routes:
	  - name: plain
	    source: sqlite:source.db?prefix=/plain
	    target: sqlite:target.db?prefix=/plain
	    keep_replaced: 3650d
	  - name: yield
	    source: sqlite:source.db?prefix=/yield
	    target: sqlite:target.db?prefix=/yield
	    conflict: target-wins
	  - name: stop
	    source: sqlite:source.db?prefix=/stop
	    target: sqlite:target.db?prefix=/stop
	    conflict: stop
	  - name: east
	    source: sqlite:source.db?prefix=/pair
	    target: sqlite:target.db?prefix=/pair
	  - name: west
	    source: sqlite:target.db?prefix=/pair
	    target: sqlite:source.db?prefix=/pair
YAML

# ---- a first copy ------------------------------------------------------------
check "source.db" "$KVMIRROR" store put sqlite:source.db /plain/a 1
check "target.db" "$KVMIRROR" store put sqlite:target.db /plain/foreign theirs
file_sql source.db "INSERT INTO kv(key, value) VALUES
	('/plain/b/c', 'two words'), (x'2f706c61696e2ff0ff', x'00ff'),
	('/plain/big', 'small'), ('/plain/both', 'ours'), ('/plain/empty', ''),
	('/plain/late', '1'), ('/plain/landed', '1'), ('/plain/leaves', '1'),
	('/yield/a', '1'), ('/yield/both', 'ours'),
	('/stop/a', '1'), ('/stop/both', '1'), ('/stop/gone', '1'),
	('/pair/a', '1'), ('/pair/east', '1'), ('/pair/west', '1'),
	('/sync/a', '1'), ('/sync/b', '2')"
file_sql target.db "INSERT INTO kv(key, value) VALUES('/plain/both', 'theirs'),
	('/yield/both', 'theirs'), ('/sync/foreign', 'theirs')"
run_start FOLLOWING
proc_stop agent || fail "run: SIGTERM ended with $?"
check "sync" "$KVMIRROR" sync "sqlite:source.db?prefix=/sync" \
	"sqlite:target.db?prefix=/sync" --state sync.db

# ---- what it holds -----------------------------------------------------------
# plain: quarantine with a stale row (a value over 64 MiB).
# stop: a conflict that waits for a person, and a tombstone.
file_sql source.db "UPDATE kv SET value = zeroblob(67108865) WHERE key = '/plain/big';
	UPDATE kv SET value = 'ours' WHERE key = '/stop/both';
	DELETE FROM kv WHERE key = '/stop/gone'"
file_sql target.db "UPDATE kv SET value = 'theirs' WHERE key = '/stop/both';
	DELETE FROM kv WHERE key = '/stop/gone'"
run_start HELD

# plain: open intents of two puts and a delete. The target is locked when they
# are to be written, and the agent is killed there.
mkfifo lock
proc_start locker sh -c 'sqlite3 -bail target.db <lock'
exec 8>lock
echo "BEGIN IMMEDIATE; SELECT 'locked';" >&8
await 10 grep -q locked locker.log
file_sql source.db "BEGIN; UPDATE kv SET value = '2' WHERE key = '/plain/late';
	UPDATE kv SET value = '2' WHERE key = '/plain/landed';
	DELETE FROM kv WHERE key = '/plain/leaves'; COMMIT"
intends() {
	"$KVMIRROR" status -c run.yaml plain --json |
		jq -e '.routes[0].intents > 0'
}
await 20 intends
proc_kill agent
exec 8>&-
proc_wait locker

# One of the puts has landed; its answer was never heard, and the source went on.
file_sql target.db "UPDATE kv SET value = '2' WHERE key = '/plain/landed'"
file_sql source.db "UPDATE kv SET value = '3' WHERE key = '/plain/landed'"
# What changed since: the large value shrank; both sides of the pair have news.
file_sql source.db "UPDATE kv SET value = 'small again' WHERE key = '/plain/big';
	UPDATE kv SET value = '2' WHERE key = '/pair/east'; VACUUM"
file_sql target.db "UPDATE kv SET value = '2' WHERE key = '/pair/west'"

# ---- routes that a person has steered, or must ---------------------------------
STEERED='wiped paused moved finished'
echo 'state: steered.db
routes:' >steered.yaml
for name in $STEERED; do
	printf '  - {name: %s, source: "%s", target: "%s"}\n' "$name" \
		"sqlite:old.db?prefix=/$name" "sqlite:new.db?prefix=/$name" >>steered.yaml
	for i in $(seq 40); do
		check "old.db" "$KVMIRROR" store put sqlite:old.db "/$name/$i" "$i"
	done
done
steer() { check "$1" "$KVMIRROR" "$@" -c steered.yaml; }
agent_start agent run -c steered.yaml
for name in $STEERED; do
	await 30 "$KVMIRROR" wait "$name" -c steered.yaml
done
steer ctl pause paused
steer cutover moved
steer cutover finished
steer cutover finished --finish
proc_stop agent || fail "run: SIGTERM ended with $?"
file_sql old.db "DELETE FROM kv WHERE CAST(key AS TEXT) LIKE '/wiped/%';
	UPDATE kv SET value = 'during the pause' WHERE key = '/paused/1'"
file_sql new.db "UPDATE kv SET value = 'after the switch' WHERE key IN ('/moved/1', '/finished/1')"
refuse "the hold" 1 "$KVMIRROR" diff -c steered.yaml wiped --repair

# ---- a backup with history -----------------------------------------------------
back_up() {
	check "backup" "$KVMIRROR" sync sqlite:live.db 'sqlite:history.db?history=36500d' \
		--state backup.db
}
check "live.db" "$KVMIRROR" store put sqlite:live.db /changed 1
file_sql live.db "INSERT INTO kv VALUES('/deleted', x'00ff'), ('/same', '')"
back_up
file_sql live.db "UPDATE kv SET value = '2' WHERE key = '/changed'"
back_up
file_sql live.db "DELETE FROM kv WHERE key = '/deleted'; INSERT INTO kv VALUES('/added', '1')"
back_up

echo '[{"key": "a", "flags": 7, "value": "MQ=="}]' >export.json
check "flags.db" "$KVMIRROR" sync file:export.json 'sqlite:flags.db?history=36500d' --state flags.state

# ---- a source that went back, and a folder -----------------------------------
cat >guarded.yaml <<-'YAML'
	state: guarded.db
	routes:
	  - name: doubt
	    source: sqlite:older.db
	    target: sqlite:mirror.db?prefix=/doubt
	    rollback: hold
	  - name: folder
	    source: dir:checkout?expand=yaml
	    target: sqlite:mirror.db?prefix=/folder
	    exclude: ["*secret*"]
	    delete: all
YAML
mkdir checkout
echo 'a: 1' | tee checkout/app.yml checkout/secrets.yml >checkout/old-secrets.yml
put_key sqlite:older.db /a older
cp older.db snapshot.db
put_key sqlite:older.db /a newer
agent_start agent run -c guarded.yaml
for name in doubt folder; do
	await 30 "$KVMIRROR" wait $name -c guarded.yaml
done
stop_agent
mv snapshot.db older.db
agent_start agent run -c guarded.yaml
await 30 conf_shows guarded '.doubt != null'
check "wait" "$KVMIRROR" wait folder -c guarded.yaml
stop_agent

# ---- a wiped source, in which an application has written a default -------------
cat >lost.yaml <<-'YAML'
	state: lost.db
	routes:
	  - name: lost
	    source: sqlite:wiped.db
	    target: sqlite:standby.db
	    keep_replaced: 3650d
YAML
for i in $(seq 40); do
	put_key sqlite:wiped.db "/$i" "$i"
done
agent_start agent run -c lost.yaml
await 30 "$KVMIRROR" wait lost -c lost.yaml
stop_agent
rm wiped.db
put_key sqlite:wiped.db /1 default
agent_start agent run -c lost.yaml
await 30 conf_shows lost '.advice.reason == "deletes_held" and .hold_saved == 1'
stop_agent

# ---- a first copy into a target that has other values --------------------------
cat >strict.yaml <<-'YAML'
	state: strict.db
	routes:
	  - name: strict
	    source: sqlite:first.db
	    target: sqlite:filled.db
	    rollback: strict
YAML
put_key sqlite:first.db /a older
put_key sqlite:first.db /b 1
put_key sqlite:filled.db /a newer
agent_start agent run -c strict.yaml
await 30 conf_shows strict '.phase == "HELD" and .doubt.target_lacks == 1'
stop_agent

# ---- keeping it --------------------------------------------------------------
file_sql run.db 'PRAGMA wal_checkpoint(TRUNCATE)' >/dev/null
# The folder of the stores is another one wherever they are tried.
check "rehome" "$REHOME" /released run.db sync.db steered.db guarded.db lost.db strict.db
rehome_marks "$T" /released
mkdir -p "$FOLDER"
for file in source target run sync old new steered history flags guarded older mirror \
	lost wiped standby strict first filled; do
	[ ! -e "$file.db-wal" ] || fail "$file.db is still open"
	gzip -9n <"$file.db" >"$FOLDER/$file.db.gz"
done
for file in *-replaced.sqlite; do
	gzip -9n <"$file" >"$FOLDER/$file.gz"
done
cp run.yaml steered.yaml guarded.yaml lost.yaml strict.yaml "$FOLDER/"

released_unpack "$FOLDER" "$T/cases"
cases_run "$FOLDER/codes" "$FOLDER/answers.json"
ls -l "$FOLDER"
echo PASS
