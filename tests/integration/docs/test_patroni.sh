#!/usr/bin/env bash
# test_patroni.sh: after each emergency, a real application works again. Patroni runs
# two PostgreSQL nodes on the source of the recovery guide's route. The source dies,
# is restored from a snapshot, and is rebuilt at a new address. Every command that
# recovers it is pasted from kvmirror's output. Last, it is restored from a backup.

# PostgreSQL detaches from its parent. In these namespaces it still ends with the test.
NAMESPACES=(unshare --map-root-user --net --ipc --pid --fork --kill-child --mount-proc)
if [ -z "${IN_NAMESPACE:-}" ] && "${NAMESPACES[@]}" true 2>/dev/null; then
	IN_NAMESPACE=1 exec "${NAMESPACES[@]}" bash "$0" "$@"
fi
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/typed.bash"
. "$(dirname "$0")/../../lib/shell/patroni.bash"
[ -n "${IN_NAMESPACE:-}" ] || skip "no namespaces here"
need curl ip jq
need_etcd
need_patroni
ip link set lo up || fail "no loopback interface"
PATH=$(dirname "$KVMIRROR"):$PATH
cd "$T" || exit 1

paste_line() {
	note "$1"
	bash -c "$1" >pasted.log 2>&1 || fail "'$1' ended with $?"
}

# paste_follow_up WORDS: runs the command that the last pasted one has suggested.
paste_follow_up() {
	local line

	line=$(grep -m 1 -o "kvmirror $1[^\`]*" pasted.log) || fail "'$1' was not suggested"
	paste_line "$line"
}

status_suggests() { lines_at_terminal status app -c kvmirror.yaml | grep -o "kvmirror $1.*"; }

offered_way() { conf_shows kvmirror ".advice.ways[]? | select(.name == \"$1\")"; }

# paste_way NAME: runs the commands of that way out, which must be on the screen.
paste_way() {
	local lines line

	await 60 offered_way "$1"
	mapfile -t lines < <(offered_way "$1" | jq -r '.steps[].command // empty')
	lines_at_terminal status app -c kvmirror.yaml >status.log
	for line in "${lines[@]}"; do
		check "status shows the command" grep -qF -- "$line" status.log
		paste_line "$line"
	done
}

app_has_caught_up() { check "wait" "$KVMIRROR" wait "$1" -c kvmirror.yaml --timeout 2m; }

# refill_under_patroni STORE WORK_MEM
refill_under_patroni() {
	await 60 offered_way refill
	patroni_stop
	paste_way refill
	patroni_start "$1"
	patroni_works "$2"
	app_has_caught_up app
}

etcd_start src
etcd_start dst
HERE=$(client_port src)
block deploy/docs/reference/disaster-recovery.md Prepare 1 yaml |
	sed "s/:2379/:$HERE/; s/:22379/:$(client_port dst)/" >kvmirror.yaml
agent_start agent run -c kvmirror.yaml
patroni_start src
patroni_works 1MB

note "the source dies while the leader holds its lock"
patroni_set 2MB
app_has_caught_up app
proc_kill src
# The other node is to lead next. A copy of the lock would block it for ever.
read -r LEADER REPLICA <<<"$REPLICA $LEADER"
patroni_stop
paste_way preview
paste_follow_up "failover app"
patroni_start dst
patroni_works 2MB

note "it returns: rejoin, and switch back"
etcd_restart src
paste_way rejoin
patroni_stop
patroni_set 3MB
await 60 status_suggests "cutover app --back"
paste_line "$(status_suggests "cutover app --back")"
patroni_start src
patroni_works 3MB

note "it is restored from a snapshot with older settings"
check "snapshot" ectl src snapshot save snapshot
patroni_set 4MB
patroni_works 4MB
app_has_caught_up app
patroni_stop
proc_kill src
etcd_restore src snapshot
etcd_restart src
patroni_start src
patroni_works 3MB
refill_under_patroni src 4MB

note "it is rebuilt at a new address"
# Patroni fills an empty store with the settings that it last saw, so it misses these.
patroni_stop
patroni_set 5MB
app_has_caught_up app
proc_kill src
etcd_start rebuilt
sed -i "s/:$HERE/:$(client_port rebuilt)/" kvmirror.yaml
check "reload" "$KVMIRROR" ctl reload -c kvmirror.yaml
patroni_start rebuilt
patroni_works 4MB
refill_under_patroni rebuilt 5MB

note "it is restored from a backup that was made while the leader held its lock"
check "backup" kvmirror sync "$(etcd_uri rebuilt /app)" sqlite:backup.db --stateless
stop_agent
read -r LEADER REPLICA <<<"$REPLICA $LEADER"
patroni_stop
etcd_start restored
check "restore" kvmirror sync sqlite:backup.db "$(etcd_uri restored /app)" --stateless
patroni_start restored
patroni_works 5MB
echo PASS
