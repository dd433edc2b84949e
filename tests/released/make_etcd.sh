#!/usr/bin/env bash
# make_etcd.sh PROGRAM FOLDER: makes FOLDER/etcd, like make.sh, with what a
# released version leaves in servers. PROGRAM needs the fault injection points
# of a build with tests.
#
#   old.snapshot, new.snapshot  two etcds; route R copies /R from old to new
#   switched.yaml, switched.db  routes with every kind of primary mark
#   ha.yaml, ha.db              routes with a journal, and their last leader's file
. "$(dirname "$0")/etcd.bash"
need sqlite3

KVMIRROR=$(realpath "$1")
FOLDER=$(realpath -m "$2")/etcd
[ ! -e "$FOLDER" ] || fail "$FOLDER is there already"
cd "$T" || exit 1
for server in old new; do
	etcd_restart $server
done

# configure CONF ROUTE...: each route has 40 keys.
configure() {
	local name i

	printf 'state: %s.db\nroutes:\n' "$1" >"$1.yaml"
	for name in "${@:2}"; do
		printf '  - {name: "%s", source: "%s", target: "%s"}\n' "$name" \
			"$(etcd_uri old "/${name/$ODD/odd}")" "$(etcd_uri new "/${name/$ODD/odd}")" >>"$1.yaml"
		for i in $(seq 40); do
			put old "/${name/$ODD/odd}/$i" "$i"
		done
	done
}
# start CONF POINTS ROUTE...: runs until these routes have caught up.
start() {
	local name

	KVMIRROR_POINTS=$2 agent_start agent run -c "$1.yaml"
	for name in "${@:3}"; do
		check "wait" at "$1" wait "$name" --timeout 2m
	done
}
stop() { proc_stop agent || fail "run: SIGTERM ended with $?"; }

# ---- marks -------------------------------------------------------------------
ROUTES=(moved returned finished failed one two "$ODD" pending)
configure switched "${ROUTES[@]}"
start switched '' "${ROUTES[@]}"
for name in moved returned finished; do
	check "cutover" at switched cutover $name --quiet 0.1
done
check "back" at switched cutover returned --back --quiet 0.1
check "finish" at switched cutover finished --finish
check "a group" at switched cutover one two --quiet 0.1
check "failover" at switched failover failed --force
stop

# The first route of a group has its mark, and the other one a pending mark.
start switched cutover.marked=kill "$ODD" pending
proc_start cutover "$KVMIRROR" cutover "$ODD" pending --quiet 0.1 -c switched.yaml
await 30 proc_ended agent
proc_kill agent
proc_kill cutover
equal "pending marks" 1 "$(ectl new get --prefix /.kvmirror/primary | grep -c '"way_back":"pending"')"
put old /failed/1 'only at the old store'

# ---- journals ----------------------------------------------------------------
configure ha "app/$ODD" paused wiped
echo 'ha: {ttl: 3s}' >>ha.yaml
put new /app/odd/foreign theirs
put new /app/odd/1 theirs
start ha '' "app/$ODD" paused wiped
check "pause" at ha ctl pause paused
put old /paused/1 'during the pause'
stop
check "wipe" ectl old del --prefix /wiped/
check "compact" ectl old compact "$(ectl old put /app/odd/2 newer -w json | jq .header.revision)"
start ha '' "app/$ODD"
await 30 in_phase ha wiped HELD
shows ha wiped .hold | tr -d '"' >hold
stop

# The leader dies after a write that only a note of the journal tells of.
start ha apply.write_answered=kill "app/$ODD"
put old /app/odd/landed 1
await 30 proc_ended agent
proc_kill agent
check "the write has landed" has_value new /app/odd/landed 1

# ---- keeping it --------------------------------------------------------------
mkdir -p "$FOLDER"
for server in old new; do
	check "snapshot" ectl $server snapshot save $server.snapshot
done
for file in switched.db ha.db; do
	check "checkpoint" sqlite3 $file 'PRAGMA wal_checkpoint(TRUNCATE)'
done
for file in {old,new}.snapshot {switched,ha}.db; do
	gzip -9n <"$file" >"$FOLDER/$file.gz"
done
cp switched.yaml ha.yaml hold "$FOLDER/"
ls -l "$FOLDER"
echo PASS
