#!/usr/bin/env bash
# test_restore.sh: `store history`, and restores from a view of the past, between
# SQLite files. test_disaster_recovery.sh and test_owners.sh restore to servers.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need sqlite3
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state

expect_sql() { check "$2" sqlite3 -bail -cmd '.timeout 10000' "$1" "$2"; }
fill_series() { expect_sql "$1" "INSERT INTO kv(key, value) SELECT '$2' || value, 'v' FROM generate_series(1, $3)"; }
live() { sqlite3 live.db "SELECT group_concat(key || '=' || value, ' ') FROM (SELECT * FROM kv ORDER BY key)"; }
history_lines() { "$KVMIRROR" store history "$@" | cut -f 2- | tr '\t' ' '; }
# restore_view AT [OPTION...]
restore_view() { check "restore $*" "$KVMIRROR" sync "sqlite:b.db?at=$1" sqlite:live.db "${@:2}"; }

check "r2" "$KVMIRROR" store put 'sqlite:b.db?history=1h' /a 1
expect_sql b.db "INSERT INTO kv(key, value) VALUES('/b', '1')"
expect_sql b.db "UPDATE kv SET value = '2' WHERE key = '/a'"
expect_sql b.db "DELETE FROM kv WHERE key = '/b'"

note "the history of a tree and of a key"
equal "tree" $'r2 put /a\nr3 put /b\nr4 put /a\nr5 delete /b' "$(history_lines sqlite:b.db)"
equal "key" $'r3 put /b\nr5 delete /b' "$(history_lines sqlite:b.db /b)"
equal "encoded key" $'r3 put /b\nr5 delete /b' "$(history_lines sqlite:b.db /%62)"
equal "JSON" '[2,1,"put","1"] [4,3,"put","2"]' "$("$KVMIRROR" store history sqlite:b.db /a --json |
	jq -c '[.revision, .before, .action, (.value | @base64d)]' | paste -s -d ' ')"
refuse "a key without changes" 1 "$KVMIRROR" store history sqlite:b.db /c
refuse "no file" 2 "$KVMIRROR" store history sqlite:none.db

note "restores are independent of each other"
restore_view r3 --state ignored.db
said_like 'restored revision 3, as of 2'
equal "r3" "/a=1 /b=1" "$(live)"
restore_view r5 --state ignored.db --json
equal "JSON" 5 "$(grep '^{"index' check.out | jq .at.revision)"
equal "r5 after r3" "/a=2 /b=1" "$(live)"
restore_view r2 --delete all --dry-run
said_like '^plan: 1 key to copy .*, 1 key to delete'
restore_view r2 --exclude /a --delete all --max-delete 100% --allow-empty
equal "r2 with a filter" "/a=2" "$(live)"
restore_view "$("$KVMIRROR" store history sqlite:b.db /b | head -n 1 | cut -f 1)"
equal "a time from the history" "/a=1 /b=1" "$(live)"
check "repair" "$KVMIRROR" diff 'sqlite:b.db?at=r5' sqlite:live.db --repair --delete all
equal "repaired" "/a=2" "$(live)"
equal "state files that a restore has left" "" \
	"$(find . -name ignored.db -o -path './state/*' -type f ! -name '*-replaced.sqlite')"
refuse "no history" 2 "$KVMIRROR" store history sqlite:live.db
said_like 'history='

note "--delete all"
fill_series live.db /new/ 100
restore_view r5 --delete all
equal "many newer keys" "/a=2" "$(live)"
refuse "an empty view" 1 "$KVMIRROR" sync 'sqlite:b.db?at=r1' sqlite:live.db --delete all --max-delete 100%
said --allow-empty
refuse "an accepted one" 1 "$KVMIRROR" sync 'sqlite:b.db?at=r1' sqlite:live.db --delete all --allow-empty
said_like '--max-delete 100%'
restore_view r1 --allow-empty
restore_view r1 --delete all --max-delete 100% --allow-empty
equal "emptied" "" "$(live)"

note "where a view makes no sense"
echo "routes: [{name: a, source: 'sqlite:b.db?at=r2', target: 'sqlite:live.db'}]" >view.yaml
for command in 'sync sqlite:b.db?at=r2 sqlite:live.db --follow' 'run -c view.yaml' \
	'sync sqlite:live.db sqlite:b.db?at=r2' 'init sqlite:b.db?at=r2 sqlite:live.db'; do
	read -r -a words <<<"$command"
	refuse "$command" 2 "$KVMIRROR" "${words[@]}"
	said_like 'read-only view'
done

note "large changes are one line, across pages, writes and other changes"
fill_series b.db /item/ 3000
expect_sql b.db "DELETE FROM kv WHERE key GLOB '/item/1*';
	INSERT INTO kv(key, value) VALUES('/c', '1');
	DELETE FROM kv WHERE key = '/item/2';
	DELETE FROM kv WHERE key GLOB '/item/*'"
fill_series b.db /item/ 10
expect_sql b.db "DELETE FROM kv WHERE key GLOB '/item/*'"
equal "runs" "r6-r3005 put /item/** 3000 keys; before: at=r5
r3006-r6006 delete /item/** 3000 keys; before: at=r3005
r4117 put /c
r6007-r6016 put /item/** 10 keys; before: at=r6006
r6017-r6026 delete /item/** 10 keys; before: at=r6016" "$(history_lines sqlite:b.db | tail -n +5)"
restore_view r3005
equal "all are back" 3001 "$(sqlite3 live.db 'SELECT count(*) FROM kv')"

note "a pattern works as --include, whatever the names are"
for begin in '/a*[b]?\c' "/50% it''s" '/東京' $'/tab\t'; do
	rm -f odd.db* back.db*
	check "put" "$KVMIRROR" store put 'sqlite:odd.db?history=1h' /other 1
	fill_series odd.db "$begin/x/" 6
	fill_series odd.db "$begin/y/" 6
	expect_sql odd.db "DELETE FROM kv WHERE key <> '/other'"
	check "restore" "$KVMIRROR" sync 'sqlite:odd.db?at=r14' sqlite:back.db \
		--include "$("$KVMIRROR" store history sqlite:odd.db | grep delete | cut -f 4)"
	equal "keys of $begin" 12 "$(sqlite3 back.db 'SELECT count(*) FROM kv')"
done

note "a file that no route has written gets a template without a target"
check "put" "$KVMIRROR" store put 'sqlite:tree.db?history=1h' /s 1
fill_series tree.db /s/ 10
expect_sql tree.db "DELETE FROM kv"
check "history" "$KVMIRROR" store history sqlite:tree.db
said_like "TARGET --include '/TREE/\*\*' --include /TREE --conflict"
check "JSON" "$KVMIRROR" store history sqlite:tree.db --json
not_said TREE

note "each backup in a file gets its template, even if it lists no delete"
for name in odd back; do
	check "backup" "$KVMIRROR" sync sqlite:$name.db "sqlite:two.db?history=1h&prefix=/$name"
done
check "history" "$KVMIRROR" store history sqlite:two.db
said_like "prefix=/odd&at=MOMENT..' .*odd.db"
said_like "prefix=/back&at=MOMENT..' .*back.db"

# Each word is one write, which deletes the listed keys. A key takes 50 ms.
note "finished jobs do not affect the template for a delete that goes key by key"
for writes in '/k/1 /k/2 /q/1' '/k/1 /k/2,/q/1' '/q/1 /k/1 /q/2 /k/2' '/a/1,/k/1 /a/2 /k/2'; do
	rm -f busy.db* back.db*
	check "put" "$KVMIRROR" store put 'sqlite:busy.db?history=1h' /other 1
	for tree in a k q; do
		fill_series busy.db "/$tree/" 12
	done
	for keys in $writes /k/{3..12}; do
		expect_sql busy.db "DELETE FROM kv WHERE instr(',$keys,', ',' || key || ',')"
	done
	expect_sql busy.db "UPDATE kv_times SET ms = $((EPOCHSECONDS - 60))000 + 50 * first"
	check "history" "$KVMIRROR" store history sqlite:busy.db
	sed -i s/TARGET/sqlite:back.db/ check.out
	paste_template /k r38
	equal "keys after $writes" 12 "$(sqlite3 back.db "SELECT count(*) FROM kv WHERE key GLOB '/k/*'")"
done

note "a summary's moment precedes only a recent delete of the key at the prefix"
check "put" "$KVMIRROR" store put 'sqlite:own.db?history=1h' /t 1
fill_series own.db /t/ 12
expect_sql own.db "DELETE FROM kv WHERE key = '/t'"
expect_sql own.db "DELETE FROM kv"
for row in 15000=r14 15001=r15; do
	expect_sql own.db "UPDATE kv_times SET ms = $((EPOCHSECONDS - 60))000 + ${row%=*} * (first > 15)"
	equal "the deletes, ${row%=*} ms apart" "r15 delete ."$'\n'"r16-r27 delete /** 12 keys; before: at=${row#*=}" \
		"$(history_lines 'sqlite:own.db?prefix=/t' | grep delete)"
done
equal "JSON" '[2,"put"] [15,"delete"]' "$("$KVMIRROR" store history 'sqlite:own.db?prefix=/t' --json |
	jq -c 'select(.key == ".") | [.revision, .action]' | paste -sd ' ')"

note "a file without a prefix takes the prefix's value"
agent_start top sync 'sqlite:tree.db?prefix=/s' sqlite:top.db --follow --state top.state
check "wait" "$KVMIRROR" wait sync --state top.state --timeout 60s
expect_sql tree.db "INSERT INTO kv VALUES('/s', 1), ('/s/k', 1)"
await 30 "$KVMIRROR" store exists sqlite:top.db /.kvmirror/prefix-value
await 30 "$KVMIRROR" store exists sqlite:top.db /k
proc_kill top

note "the backup of a file knows its filters, too"
for backup in sqlite:plain.db 'sqlite:kept.db?history=1h'; do
	check "backup" "$KVMIRROR" sync sqlite:tree.db "$backup" --exclude '/s/**'
	check "restore" "$KVMIRROR" sync "$backup" sqlite:tree.db --delete all
	check "the excluded key" "$KVMIRROR" store exists sqlite:tree.db /s/k
done
check "a backup of all keys" "$KVMIRROR" sync sqlite:tree.db sqlite:plain.db
check "put" "$KVMIRROR" store put sqlite:tree.db /s/new 1
check "restore" "$KVMIRROR" sync sqlite:plain.db sqlite:tree.db --delete all
refuse "a newer key" 1 "$KVMIRROR" store exists sqlite:tree.db /s/new
check "a part" "$KVMIRROR" sync sqlite:plain.db sqlite:part.db --include /s --exclude '/s/**'
equal "records of a restore" "" "$(sqlite3 part.db '.tables kv_backups')"

note "a restore that matches nothing"
for option in --quiet --dry-run; do
	refuse "$option" 1 "$KVMIRROR" sync 'sqlite:b.db?at=r3005' sqlite:live.db --include '/it*' "$option"
	said_like 'nothing to restore'
done
restore_view r3005 --dry-run
said_like 'the file was last written at 2'

note "a copy without tables"
expect_sql empty.db 'PRAGMA journal_mode=WAL'
touch -d '1 hour ago' empty.db
refuse "store tree" 2 "$KVMIRROR" store tree sqlite:empty.db
refuse "diff" 2 "$KVMIRROR" diff sqlite:live.db sqlite:empty.db
touch zero.db
check "a dry run" "$KVMIRROR" sync sqlite:odd.db sqlite:zero.db --dry-run
refuse "sync" 2 "$KVMIRROR" sync sqlite:empty.db sqlite:live.db
said_like '\.backup'
equal "tables" 0 "$(sqlite3 empty.db 'SELECT count(*) FROM sqlite_schema')"
check "it can be a target" "$KVMIRROR" sync sqlite:odd.db sqlite:empty.db

note "the first write of a restore prunes the moment that it reads"
check "put" "$KVMIRROR" store put 'sqlite:self.db?history=1h' /other 1
fill_series self.db /from/ 9000
expect_sql self.db "DELETE FROM kv; UPDATE kv_times SET ms = ms - 7200000;
	INSERT INTO kv VALUES('/other', 2); DELETE FROM kv_gaps"
check "restore" "$KVMIRROR" sync 'sqlite:self.db?prefix=/from&at=r9002' 'sqlite:self.db?prefix=/to'
equal "keys" 9001 "$(sqlite3 self.db 'SELECT count(*) FROM kv')"
refuse "the moment afterwards" 2 "$KVMIRROR" store list 'sqlite:self.db?at=r9002'

note "a shorter history says what goes"
expect_sql odd.db 'UPDATE kv_times SET ms = ms - 1800000 WHERE first < 9'
check "dry run" "$KVMIRROR" sync sqlite:back.db 'sqlite:odd.db?history=off' --dry-run
said_like 'would delete.*"changes":25,'
check "shorter" "$KVMIRROR" store put 'sqlite:odd.db?history=20m' /other 2
said_like 'shortened.*"changes":7,"of":25,'

note "a view does not overwrite the store that took over from its file"
echo "{state: s.db, routes: [{name: a, source: 'sqlite:b.db', target: 'sqlite:live.db'}]}" >a.yaml
check "failover" "$KVMIRROR" failover a -c a.yaml --force
refuse "cut" 2 "$KVMIRROR" sync 'sqlite:b.db?at=r2' sqlite:live.db
said_like 'has been primary since'

echo PASS
