#!/usr/bin/env bash
# make_situations.sh PROGRAM FOLDER: makes FOLDER/situations, like make_etcd.sh, with
# what state files and journals record only in rare situations. PROGRAM needs the fault
# injection points, and NETLINE names this build's netline. Each record_NAME below says
# what it leaves behind.
#
#   old.snapshot, new.snapshot, alike.snapshot  three etcds
#   NAME.yaml, NAME.db                          a configuration and its state
#   NAME.db-saved-*                             its saved values
# shellcheck source=tests/released/situations.bash
. "$(dirname "$0")/situations.bash"
need sqlite3

KVMIRROR=$(realpath "$1")
FOLDER=$(realpath -m "$2")/situations
[ ! -e "$FOLDER" ] || fail "$FOLDER is there already"
cd "$T" || exit 1
for server in "${SERVERS[@]}"; do
	etcd_restart "$server"
done

# add_route NAME ROUTE SOURCE TARGET [SETTINGS]: a store is SERVER/PREFIX, or a URI.
add_route() {
	local uris=() store

	for store in "$3" "$4"; do
		[[ $store = *://* ]] || store=$(etcd_uri "${store%%/*}" "/${store#*/}")
		uris+=("$store")
	done
	[ -e "$1.yaml" ] || printf 'state: %s.db\nroutes:\n' "$1" >"$1.yaml"
	printf '  - {name: %s, source: "%s", target: "%s"%s}\n' "$2" "${uris[@]}" "${5:+, $5}" >>"$1.yaml"
}

# put_numbered SERVER PREFIX N VALUE
put_numbered() {
	local first

	for first in $(seq 1 100 "$3"); do
		printf '\n%s\n\n\n' "$(seq -f "put $2%04g $4" "$first" $((first + 99 < $3 ? first + 99 : $3)))" |
			ectl "$1" txn >/dev/null || fail "put $2"
	done
}

put_leased() { check "put" ectl old put --lease "$(ectl old lease grant 86400 | awk '{print $2}')" "$1" 1; }

await_crash() {
	await 30 proc_ended agent
	proc_kill agent
}

# All keys changed during a stop, and a compaction took the proof that the source is the
# same. The agent has died in the comparison, so the checkpoint has that doubt.
record_doubted() {
	add_route doubted app old/doubted new/doubted 'rollback: hold, keep_replaced: off, max_writes: 100'
	put_numbered old /doubted/ 300 1
	start_situation doubted app
	stop_agent
	put_numbered old /doubted/ 300 2
	check "compact" ectl old compact "$(server_revision old)"
	KVMIRROR_POINTS=seed.saved=kill start_situation doubted
	await_crash
	sed -i 's/, max_writes: 100//' doubted.yaml # it was for small batches
	check "the comparison has begun" server_has new /doubted/0001 2
	check "it has not ended" server_has new /doubted/0300 1
	equal "the stored identity" '??' "$(sqlite3 doubted.db 'SELECT source_identity FROM progress')"
}

# `single` has saved a value in a file of its own. `routine` has saved a key that went
# missing during a stop, in the file of the day.
record_saved() {
	local name

	for name in single routine; do
		add_route saved $name old/saved/$name new/saved/$name 'keep_replaced: 3650d'
		put_numbered old /saved/$name/ 10 1
	done
	put_at_server new /saved/single/0001 theirs
	start_situation saved single routine
	stop_agent
	check "delete" ectl old del /saved/routine/0010
	put_at_server old /saved/later 1
	check "compact" ectl old compact "$(server_revision old)"
	start_situation saved single routine
	await 30 released_shows saved routine '.replaced.values == 1'
	stop_agent
}

# A restore has brought a deleted key back to one store of a pair.
record_revived() {
	add_route revived there old/revived new/revived
	add_route revived back new/revived old/revived
	put_numbered old /revived/ 10 1
	start_situation revived there back
	check "snapshot" ectl new snapshot save before.snapshot
	check "delete" ectl old del /revived/0001
	put_at_server old /revived/0002 2
	await 30 server_has new /revived/0002 2
	check "wait" kv_with revived wait there
	check "wait" kv_with revived wait back
	stop_agent
	proc_kill new
	etcd_restore new before.snapshot
	etcd_restart new
	start_situation revived
	await 30 key_is_explained revived there /0001 "only the restored store"
	await 30 key_is_explained revived back /0001 "only the restored store"
	await 30 server_has new /revived/0002 2
	stop_agent
}

# At a shared target, `first` overrides /both. It has handed /given over to `second`,
# which is paused and has not taken it yet.
record_shared() {
	local key

	add_route shared first old/shared/first new/shared
	add_route shared second old/shared/second new/shared
	for key in both given; do
		put_at_server old /shared/first/$key first
		put_at_server old /shared/second/$key second
	done
	put_at_server old /shared/second/own second
	start_situation shared first second
	await 30 key_is_explained shared second /given "another route writes it"
	check "pause" kv_with shared ctl pause second
	check "delete" ectl old del /shared/first/given
	await 30 key_shows shared first /given '.explanation | test("deleted|not known")'
	stop_agent
}

# The journal was lost, and another agent has begun a new one, in which /0001 is
# foreign. The first agent's file claims that key, and a pause delays the comparison.
record_claimed() {
	add_route claimed app old/claimed new/claimed 'meta_prefix: /.claimed'
	echo 'ha: {ttl: 3s}' >>claimed.yaml
	put_numbered old /claimed/ 10 1
	start_situation claimed app
	stop_agent
	check "lose the journal" ectl new del --prefix /.claimed/
	check "delete" ectl old del /claimed/0001
	sed s/claimed.db/other.db/ claimed.yaml >other.yaml
	start_situation other app
	check "pause" kv_with other ctl pause app
	stop_agent
	rm other.*
	start_situation claimed
	await 30 key_is_explained claimed app /0001 "has yet to be compared"
	await 30 released_shows claimed app '.phase == "PAUSED" and .ha.role == "leader"'
	stop_agent
}

# The agent has died, and its lease still holds a copy.
record_leased() {
	add_route leased app old/leased new/leased 'leases: keep, lease_ttl: 24h'
	put_at_server old /leased/plain 1
	put_leased /leased/member
	start_situation leased app
	await 30 key_shows leased app /member .row.leased
	proc_kill agent
}

# begin_contest NAME: a client rewrites /NAME/hot at the target until `app` gives way.
begin_contest() {
	touch beating
	# shellcheck disable=SC2016
	proc_start client sh -c 'while [ -e beating ]; do "$@" "beat $((n += 1))" && sleep 0.05; done' \
		client "$KVMIRROR" store put "$(etcd_uri new "/$1")" /hot
	await 60 change_loses "$1"
}
change_loses() {
	put_at_server old "/$1/hot" "change $RANDOM"
	kv_with "$1" status app --list quarantine | grep '^/hot.*another client keeps changing'
}
end_contest() {
	rm beating
	proc_wait client
}
put_large() { head -c 2000000 /dev/zero | tr '\0' x | ectl old put "$1" >/dev/null || fail "put $1"; }

# The quarantine has a contested key and one that is too large.
record_contested() {
	add_route contested app old/contested "$FAR/contested" 'keep_replaced: off'
	put_at_server old /contested/hot 1
	put_large /contested/large
	start_situation contested
	await 30 released_shows contested app '.phase == "FOLLOWING" and .quarantine == 1'
	begin_contest contested
	stop_agent
	end_contest
	check "the quarantine" released_shows contested app '.quarantine == 2'
}

# The target has no room for a key. That server is not kept.
record_full() {
	etcd_start full --quota-backend-bytes 200000
	add_route full app old/full full/full
	head -c 300000 /dev/zero | tr '\0' x | ectl old put /full/large >/dev/null || fail "put"
	start_situation full
	await 30 released_shows full app '.refused == 1'
	stop_agent
	proc_kill full
}

# A journal has a contested key and one that is too large, a lease and a pause. Its
# leader has died.
record_journaled() {
	add_route journaled app old/journaled "$FAR/journaled" 'keep_replaced: off, leases: keep, lease_ttl: 24h'
	echo 'ha: {ttl: 10s}' >>journaled.yaml
	put_at_server old /journaled/hot 1
	put_large /journaled/large
	put_leased /journaled/member
	start_situation journaled
	await 30 released_shows journaled app '.phase == "FOLLOWING" and .quarantine == 1'
	begin_contest journaled
	check "pause" kv_with journaled ctl pause app
	await 30 released_in_phase journaled app PAUSED
	proc_kill agent
	end_contest
	check "the quarantine" released_shows journaled app '.quarantine == 2'
}

# The leader has died after a write that only a conclusive note tells of. A client has
# then changed the copy, so its value no longer shows whose key it is.
record_noted() {
	add_route noted app old/noted new/noted
	echo 'ha: {ttl: 3s}' >>noted.yaml
	put_at_server old /noted/first 1
	start_situation noted app
	stop_agent
	KVMIRROR_POINTS=apply.write_answered=kill start_situation noted app
	put_at_server old /noted/landed 1
	await_crash
	check "the write has landed" server_has new /noted/landed 1
	put_at_server new /noted/landed edited
}

# After a switch, an exclude was removed. The reverse route has died in the comparison,
# before it reached /in/z, which an application still keeps in the old store.
record_widened() {
	add_route widened app old/widened new/widened 'exclude: [/in/**]'
	put_at_server old /widened/out 1
	put_at_server old /widened/in/z "the application's"
	put_at_server new /widened/in/z outdated
	put_numbered new /widened/in/ 300 1
	start_situation widened app
	check "cutover" kv_with widened cutover app --quiet 0.1
	put_at_server new /widened/out 2
	await 30 server_has old /widened/out 2
	check "wait" kv_with widened wait app-back
	stop_agent
	sed -i 's/exclude: [^}]*/max_writes: 100/' widened.yaml # for small batches
	KVMIRROR_POINTS=seed.saved=kill start_situation widened
	await_crash
	sed -i 's/, max_writes: 100//' widened.yaml
	check "the comparison has begun" server_has old /widened/in/0001 1
	check "it has not ended" server_has old /widened/in/0300 ''
}

# fail_over_with_backup NAME PRIMARY: `backup` still copies from the old store after
# the failover, so only the store that the mark names can show it to be the predecessor.
fail_over_with_backup() {
	add_route "$1" app "old/$1" "$2/$1"
	add_route "$1" backup "old/$1" "new/$1-backup" 'rollback: hold'
	put_numbered old "/$1/" 10 1
	start_situation "$1" app backup
	check "failover" kv_with "$1" failover app --force
	put_at_server "$2" "/$1/0001" 'at the primary'
	put_at_server old "/$1/0002" 'at the old store'
	await 30 server_has new "/$1-backup/0002" 'at the old store'
	check "wait" kv_with "$1" wait backup
	stop_agent
}

# point_backup_at NAME PRIMARY
point_backup_at() {
	sed -i "/name: backup/s|$(etcd_uri old)|$(etcd_uri "$2")|" "$1.yaml"
	start_situation "$1"
	await 30 released_shows "$1" backup '.phase == "HELD" and (.advice.ways | length > 0)'
	stop_agent
}

# A backup was pointed at the new primary. Its checkpoint has the identity and the
# address of its former source.
record_repointed() {
	fail_over_with_backup repointed new
	point_backup_at repointed new
}

# The same, but both stores have one identity.
record_readdressed() {
	fail_over_with_backup readdressed alike
	point_backup_at readdressed alike
}

# The same, but the primary has lost its mark, and the state file has put it back.
record_put_back() {
	fail_over_with_backup put_back new
	erase_switch /put_back
	start_situation put_back
	await 30 has_put_back_mark
	stop_agent
	point_backup_at put_back new
}
has_put_back_mark() { ectl new get --prefix /.kvmirror/primary/ | grep -F '"/put_back/"' | grep 'the state file of'; }

# After a switch, the route was given another target, and is held. The state file keeps
# the cut row of the former target.
record_retargeted() {
	add_route retargeted app old/retargeted new/retargeted 'rollback: hold'
	put_numbered old /retargeted/ 10 1
	start_situation retargeted app
	check "failover" kv_with retargeted failover app --force
	stop_agent
	sed -i "s|$(etcd_uri new /retargeted)|$(etcd_uri alike /retargeted-other)|" retargeted.yaml
	start_situation retargeted
	await 30 released_in_phase retargeted app HELD
	stop_agent
}

# Both routes were verified, and a repair has outdated one of the results.
record_verified() {
	local name

	for name in current outdated; do
		add_route verified $name old/verified new/verified/$name
	done
	put_numbered old /verified/ 10 1
	start_situation verified current outdated
	for name in current outdated; do
		put_at_server new /verified/$name/0001 edited
		refuse "verify" 1 kv_with verified ctl verify $name --wait
	done
	check "repair" kv_with verified ctl reconcile outdated
	await 30 released_shows verified outdated .verify.outdated
	stop_agent
}

# The source's URI leaves out three names.
record_left_out() {
	add_route left_out app old/left_out new/left_out
	put_numbered old left_out/ 3 1
	start_situation left_out
	await 30 released_shows left_out app '.left_out == 3'
	stop_agent
}

# A distant target lets a client win every race.
line_start far "${ETCD_PORTS[new]%% *}" 100
FAR=etcd://127.0.0.1:${LINE_PORT[far]}

for situation in "${SITUATIONS[@]}"; do
	note "$situation"
	"record_$situation"
done

mkdir -p "$FOLDER"
for server in "${SERVERS[@]}"; do
	check "snapshot" ectl "$server" snapshot save "$server.snapshot"
	gzip -9n <"$server.snapshot" >"$FOLDER/$server.snapshot.gz"
done
for file in *.db; do
	check "checkpoint" sqlite3 "$file" 'PRAGMA wal_checkpoint(TRUNCATE)'
done
for file in *.db *-replaced.sqlite; do
	gzip -9n <"$file" >"$FOLDER/$file.gz"
done
cp ./*.yaml "$FOLDER/"
ls -l "$FOLDER"
echo PASS
