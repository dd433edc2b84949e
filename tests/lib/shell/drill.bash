# drill.bash: what the restore drills share. They back up and restore with the
# commands of deploy/docs/backup.md. Source it after lib.sh, and set SERVER.
need jq sqlite3
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state

not_said() { ! grep -qF -- "$1" check.out || fail "'$1' is in: $(cat check.out)"; }
format_version() { sqlite3 "$1" 'SELECT version FROM kv_meta'; }
newest() { sqlite3 "$1" "SELECT 'r' || max(revision) FROM kv_log"; }

# from_manual PATTERN: the arguments of the manual's command that matches.
from_manual() {
	grep -E "^kvmirror sync $1" "$FIXTURES/../../deploy/docs/backup.md" |
		sed -E "s/^kvmirror //; s|//[a-z]+1:[0-9]+|//$SERVER|"
}
backed_up() { check "wait" "$KVMIRROR" wait sync --state backup.state --timeout 60s; }
# start_backup SCHEME [OPTION...]
start_backup() {
	eval "agent_start backup $(from_manual "'?$1:") --state backup.state \"\${@:2}\""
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
