# drill.bash: what the restore drills share. They back up and restore with the
# commands of deploy/docs/reference/backup.md. Source it after lib.sh, and set SERVER.
need jq sqlite3
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state

format_version() { sqlite3 "$1" 'SELECT version FROM kv_meta'; }
newest() { sqlite3 "$1" "SELECT 'r' || max(revision) FROM kv_log"; }

# from_manual PATTERN: the arguments of the manual's command that matches.
from_manual() {
	grep -E "^kvmirror sync $1" "$FIXTURES/../../deploy/docs/reference/backup.md" |
		sed -E "s/^kvmirror //; s|//[a-z]+1:[0-9]+|//$SERVER|; s/--state [a-z]+/--state backup/"
}
backed_up() { check "wait" "$KVMIRROR" wait sync --state backup.state --timeout 60s; }
# start_backup SCHEME [OPTION...]
start_backup() {
	eval "agent_start backup $(from_manual "'?$1:.* --follow") \"\${@:2}\""
	backed_up
}
stop_backup() { proc_stop backup || fail "the backup ended with $?"; }
# restore SCHEME [OPTION...]
restore() { eval "check restore \"\$KVMIRROR\" $(from_manual "'sqlite:$1") \"\${@:2}\""; }

# wipe_server KIND NAME
wipe_server() {
	"$1_stop" "$2"
	rm -rf "$T/data-$2"
	"$1_restart" "$2"
}

# drill_beside_application KIND NAME URI: the whole page, in a folder of its own.
# After the wipe, an application writes a default and keeps up its heartbeat.
drill_beside_application() {
	local kind=$1 server=$2 app=$3 file=sqlite:$1.db

	note "a wipe and a restore beside a running application"
	[ "$kind" != zk ] || file+='?prefix=/app'
	mkdir beside && cd beside || exit 1
	put_key "$app" /setting real
	put_key "$app" /heartbeat 1
	start_backup "$kind"
	wipe_server "$kind" "$server"
	put_key "$app" /setting default
	put_key "$app" /heartbeat 2
	await 60 backup_is_in_doubt
	stop_backup
	restore "$kind"
	check "the real value is back" key_is "$app" /setting real
	put_key "$app" /heartbeat 3
	eval "check accept \"\$KVMIRROR\" $(from_manual "'?$kind:.* --rollback follow")"
	put_key "$app" /heartbeat 4
	start_backup "$kind"
	check "the backup runs again" key_is "$file" /heartbeat 4
	stop_backup
	cd "$T" || exit 1
}
backup_is_in_doubt() { "$KVMIRROR" status --state backup.state --json | jq -e '.routes[0].doubt'; }
