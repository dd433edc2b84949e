# common.bash: short helpers that several tests use to run kvmirror and to check
# its output. fixtures/lib.sh sources it. needs.bash does not read this file, so
# nothing here may start a server.

# ---- output ------------------------------------------------------------------

# The last check or refuse has printed this text, or a match of this pattern.
said() { grep -qF -- "$1" "$T/check.out" || fail "no '$1' in: $(cat "$T/check.out")"; }
said_like() { grep -q -- "$1" "$T/check.out" || fail "it does not say '$1': $(cat "$T/check.out")"; }
not_said() { ! grep -qF -- "$1" "$T/check.out" || fail "'$1' is in: $(cat "$T/check.out")"; }

# run_expecting WHAT CODE ARGUMENTS...: kvmirror must end with CODE. Its output is
# in the files out and err.
run_expecting() {
	local what=$1 want=$2 code=0

	shift 2
	"$KVMIRROR" "$@" >out 2>err </dev/null || code=$?
	if [ "$code" != "$want" ]; then
		sed 's/^/  out| /' out | tail -n 20
		sed 's/^/  err| /' err | tail -n 20
		fail "$what: '$*' ended with $code, expected $want"
	fi
}
out_has() { grep -qF -- "$2" out || fail "$1: no '$2' in: $(cat out)"; }
out_is() { equal "$1" "$2" "$(cat out)"; }

# expect_error WHAT CODE TEXT ARGUMENTS...: one line of error that holds TEXT.
expect_error() {
	local what=$1 code=$2 text=$3

	shift 3
	run_expecting "$what" "$code" "$@"
	equal "$what: lines of error" 1 "$(grep -c '^kvmirror: ' err)"
	grep '^kvmirror: ' err | grep -qF -- "$text" ||
		fail "$what: no '$text' in: $(cat err)"
}

# run_printed WHAT COMMANDS: runs commands that were taken from kvmirror's output.
# There must be at least one, and each must succeed.
run_printed() {
	[ -n "$2" ] || fail "$1: no command was printed"
	check "$1" bash -ec "$2"
}

# paste_template TREE MOMENT [OPTION...]: fills in and runs the one template that
# the last check of `store history` has printed.
paste_template() {
	local words

	equal "templates" 1 "$(grep -c '^  kvmirror sync ' "$T/check.out")"
	words=$(sed -n "s#/TREE#$1#g; s/MOMENT/$2/; s/^  kvmirror //p" "$T/check.out")
	eval "check 'the template' \"\$KVMIRROR\" $words \"\${@:3}\""
}

# ---- an agent with run.yaml in the current folder ----------------------------

# start_here [POINTS]
start_here() { KVMIRROR_POINTS=${1:-} agent_start agent run -c run.yaml; }
stop_agent() { proc_stop agent || fail "run ended with $?"; }
kv_here() { "$KVMIRROR" "$@" -c run.yaml; }
is_phase() { [ "$(kv_here status "$1" --json | jq -r '.routes[0].phase')" = "$2" ]; }
release_phase_is() {
	[ "$("$KVMIRROR_RELEASE" status -c run.yaml "$1" --json | jq -r '.routes[0].phase')" = "$2" ]
}

# ---- an agent with $T/run.yaml -----------------------------------------------

kv_run() { "$KVMIRROR" "$@" -c "$T/run.yaml"; }
ctl_run() { "$KVMIRROR_RELEASE" ctl "$@" -c "$T/run.yaml"; }
run_field() { "$KVMIRROR_RELEASE" status -c "$T/run.yaml" --json | jq -rc ".routes[0].$1"; }
run_field_is() { [ "$(run_field "$1")" = "$2" ]; }
run_phase_is() { [ "$(kv_run status "$1" --json | jq -r '.routes[0].phase')" = "$2" ]; }

# ---- other agents ------------------------------------------------------------

# stop_cleanly NAME: the agent must end with 0 on SIGTERM.
stop_cleanly() { proc_stop "$1" || fail "$1: exit code $? after SIGTERM"; }

# conf_shows NAME FILTER: the filter is true of the first route of NAME.yaml.
conf_shows() { "$KVMIRROR_RELEASE" status -c "$1.yaml" --json | jq -e ".routes[0] | $2"; }

# command_for_app WORDS...: this command must succeed for the route app of app.yaml.
command_for_app() { check "$*" "$KVMIRROR" "$@" app -c app.yaml; }

# These use the current route: AGENT, SOURCE, TARGET and STATE.
sync_route() { kvmirror sync "$SOURCE" "$TARGET" --state "$STATE" "$@"; }
agent_logged() { grep -q "$1" "$T/$AGENT.log"; }
stop_current() { stop_cleanly "$AGENT"; }

# ---- stores ------------------------------------------------------------------

# Each takes URI KEY VALUE. expect_put replaces the output of the last check.
put_key() { "$KVMIRROR" store put "$@" >/dev/null || fail "put $*"; }
expect_put() { check "put $2" "$KVMIRROR" store put "$1" "$2" "$3"; }
key_is() { [ "$("$KVMIRROR" store get "$1" "$2" 2>/dev/null)" = "$3" ]; }

# file_sql FILE STATEMENT...
file_sql() { sqlite3 -bail -cmd '.timeout 10000' "$@" || fail "sqlite3 $1"; }

# logged_keys STATE [ROUTE]: one word for each value in the log of deleted values.
logged_keys() {
	file_sql "$1-deleted.sqlite" "SELECT key FROM value JOIN route ON route.id = route
		WHERE name LIKE '${2:-%}' ORDER BY key" | xargs
}

# server_revision NAME: the revision of that etcd.
server_revision() { ectl "$1" get / -w json | jq .header.revision; }

# These use the etcd that is named e.
etcd_has() { [ "$(ectl e get --print-value-only "$1")" = "$2" ]; }
key_revision() { ectl e get "$1" -w json | jq '.kvs[0].mod_revision'; }
grant_lease() { ectl e lease grant 1000 | awk '{print $2}'; }

# ---- the rest ----------------------------------------------------------------

# Runs git in the folder repo.
repo_git() { command git -C repo -c user.name=t -c user.email=t@example.org "$@"; }

# Has the test run for more than UNTIL seconds?
has_passed() { [ "$SECONDS" -gt "$UNTIL" ]; }
