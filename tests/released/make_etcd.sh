#!/usr/bin/env bash
# make_etcd.sh PROGRAM FOLDER: makes FOLDER/etcd, like make.sh, with what a
# released version leaves in servers. PROGRAM needs the fault injection points
# of a build with tests.
#
#   old.snapshot, new.snapshot  two etcds; route R copies /R from old to new
#   switched.yaml, switched.db  routes with every kind of primary mark and notice
#   ha.yaml, ha.db              routes with a journal, and their last leader's file
#   cards.json                  since d5fd5efc: that leader's card, which is on a lease
#
# Since 397507f1, both files have a route whose failover was undone with --forget.
# Since b3b757bc, the mark and the notice of the route `outer` exclude a subtree.
. "$(dirname "$0")/etcd.bash"
need sqlite3

KVMIRROR=$(realpath "$1")
FOLDER=$(realpath -m "$2")/etcd
[ ! -e "$FOLDER" ] || fail "$FOLDER is there already"
cd "$T" || exit 1
for server in old new; do
	etcd_restart $server
done

# configure_released CONF ROUTE...: each route has 40 keys.
configure_released() {
	local name i

	printf 'state: %s.db\nroutes:\n' "$1" >"$1.yaml"
	for name in "${@:2}"; do
		printf '  - {name: "%s", source: "%s", target: "%s"}\n' "$name" \
			"$(etcd_uri old "/${name/$ODD/odd}")" "$(etcd_uri new "/${name/$ODD/odd}")" >>"$1.yaml"
		for i in $(seq 40); do
			put_at_server old "/${name/$ODD/odd}/$i" "$i"
		done
	done
}
# start_released CONF POINTS ROUTE...: runs until these routes have caught up.
start_released() {
	local name

	KVMIRROR_POINTS=$2 agent_start agent run -c "$1.yaml"
	for name in "${@:3}"; do
		check "wait" kv_with "$1" wait "$name" --timeout 2m
	done
}

# rehearse_released CONF ROUTE
rehearse_released() {
	check "failover" kv_with "$1" failover "$2" --force
	put_at_server new "/$2/1" 'a test'
	check "forget" kv_with "$1" cutover "$2" --forget
	await 30 server_has new "/$2/1" 1
	check "wait" kv_with "$1" wait "$2" --timeout 2m
}

# save_card: fails if the agent has rewritten one of the card's two keys between the reads.
save_card() {
	local part

	for part in routes agents; do
		ectl new get --prefix /.kvmirror/ha/$part/ -w json | jq -c '.kvs[] | {key, value}'
	done >cards.json
	jq -se 'map(.value | @base64d) | (.[0] | split("\n")[0] | tonumber) == (.[1] | fromjson.edition)' cards.json
}

# ---- marks -------------------------------------------------------------------
ROUTES=(moved returned finished failed rehearsed one two "$ODD" pending)
configure_released switched "${ROUTES[@]}"
cat >>switched.yaml <<-YAML
	  - {name: outer, source: "$(etcd_uri old /outer)", target: "$(etcd_uri new /outer)", exclude: [/in, /in/**]}
	  - {name: inner, source: "$(etcd_uri old /outer/in)", target: "$(etcd_uri new /outer/in)"}
YAML
put_at_server old /outer/in/1 1
put_at_server old /outer/out/1 1
start_released switched '' "${ROUTES[@]}" outer inner
for name in moved returned finished outer; do
	check "cutover" kv_with switched cutover $name --quiet 0.1
done
check "back" kv_with switched cutover returned --back --quiet 0.1
check "finish" kv_with switched cutover finished --finish
check "a group" kv_with switched cutover one two --quiet 0.1
check "failover" kv_with switched failover failed --force
rehearse_released switched rehearsed
stop_agent

# The first route of a group has its mark, and the other one a pending mark.
start_released switched cutover.marked=kill "$ODD" pending
proc_start cutover "$KVMIRROR" cutover "$ODD" pending --quiet 0.1 -c switched.yaml
await 30 proc_ended agent
proc_kill agent
proc_kill cutover
equal "pending marks" 1 "$(ectl new get --prefix /.kvmirror/primary | grep -c '"way_back":"pending"')"
equal "marks with excludes" 1 "$(ectl new get --prefix /.kvmirror/primary | grep -c '"exclude":')"
equal "notices with excludes" 1 "$(ectl old get --prefix /.kvmirror/notices | grep -c '"exclude":')"
put_at_server old /failed/1 'only at the old store'

# ---- journals ----------------------------------------------------------------
configure_released ha "app/$ODD" paused wiped drilled
echo 'ha: {ttl: 3s}' >>ha.yaml
put_at_server new /app/odd/foreign theirs
put_at_server new /app/odd/1 theirs
start_released ha '' "app/$ODD" paused wiped drilled
rehearse_released ha drilled
check "pause" kv_with ha ctl pause paused
put_at_server old /paused/1 'during the pause'
stop_agent
check "wipe" ectl old del --prefix /wiped/
check "compact" ectl old compact "$(ectl old put /app/odd/2 newer -w json | jq .header.revision)"
start_released ha '' "app/$ODD"
await 30 released_in_phase ha wiped HELD
released_shows ha wiped .hold | tr -d '"' >hold
stop_agent

# The leader dies after a write that only a note of the journal tells of.
start_released ha apply.write_answered=kill "app/$ODD"
await 30 save_card
put_at_server old /app/odd/landed 1
await 30 proc_ended agent
proc_kill agent
check "the write has landed" server_has new /app/odd/landed 1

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
cp switched.yaml ha.yaml hold cards.json "$FOLDER/"
ls -l "$FOLDER"
echo PASS
