#!/usr/bin/env bash
# test_cli_ctl.sh: the commands that talk to a running agent, over embedded
# stores: status, ctl, health, wait. With an agent, without one, and with what is
# left of one that was killed.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq setpriv

export XDG_STATE_HOME=$T/xdg XDG_RUNTIME_DIR=$T
unset RUNTIME_DIRECTORY
mkdir -p "$T/xdg/kvmirror"
cd "$T" || exit 1

A=sqlite:$T/a.db

# run WHAT CODE ARGUMENTS...: into out and err
run() {
	local what=$1 want=$2 code=0

	shift 2
	"$KVMIRROR" "$@" >out 2>err </dev/null || code=$?
	[ "$code" = "$want" ] ||
		fail "$what: exit code $code, expected $want: $(cat out err)"
}
# error WHAT CODE TEXT ARGUMENTS...: one line on standard error, with the text
error() {
	local what=$1 text=$3

	run "$what" "$2" "${@:4}"
	[ "$(wc -l <err)" = 1 ] || fail "$what: $(cat err)"
	grep -qF -- "$text" err || fail "$what: no '$text' in: $(cat err)"
}
has() { grep -qF -- "$2" out || fail "$1: no '$2' in: $(cat out)"; }
value() { "$KVMIRROR" store get "$1" "$2" 2>/dev/null; }
equals() { [ "$(value "$1" "$2")" = "$3" ]; }

free_ports 1
URL=http://127.0.0.1:${PORTS[0]}
echo "the-right-token" >right
echo "a-wrong-token" >wrong
cat >c.yaml <<-END
	state: $T/s.db
	admin: {listen: "127.0.0.1:${PORTS[0]}", token_file: $T/right}
	routes:
	  - {name: app, source: "$A", target: "sqlite:$T/b.db"}
	  - {name: "it's 2", source: "$A", target: "sqlite:$T/c.db", exclude: ["/no"]}
END
"$KVMIRROR" store put "$A" /a 1 || fail "put"
"$KVMIRROR" store put "$A" /no 1 || fail "put"

# ---- nobody runs ---------------------------------------------------------
note "without an agent"
error "ctl" 3 "no agent is running with a state file in" ctl pause app
error "ctl -c" 3 "no agent is running with the state file $T/s.db" ctl pause app -c c.yaml
error "health" 1 "no agent is running with the state file s.db" health --state s.db
error "health of a socket" 1 "no agent answers at none.sock" \
	health --admin unix:none.sock
error "wait" 3 "no agent is running" wait app --state s.db --timeout 100ms
error "status" 3 "no agent answers" status --admin unix:none.sock
error "no file" 2 "none.yaml" ctl pause app -c none.yaml

note "what the commands refuse"
error "ctl what" 2 "'stop', expected pause, resume" ctl stop app
error "release" 2 "--hold ID is missing" ctl release app
error "--hold of a pause" 2 "takes no --hold" ctl pause app --hold 1
error "--for of a resume" 2 "takes no --for" ctl resume app --for 1h
error "--for" 2 "--for: 'long', expected a time" ctl pause app --for long
error "log-level" 2 "LEVEL is missing" ctl log-level
error "reload" 2 "takes no ROUTE" ctl reload app
error "--admin" 2 "expected unix:PATH, http://HOST:PORT" \
	health --admin etcd://127.0.0.1/
error "--admin and a file" 2 "not both" status --admin unix:x --state s.db
error "no token" 2 "cannot open" health --admin unix:x --token-file ./none
printf 'two words\n' >token
error "a token" 2 "on one line" health --admin unix:x --token-file token

note "lists of several state files"
for to in d e; do
	"$KVMIRROR" store put "sqlite:$T/$to.db" "/only/$to" 1 || fail "put"
	"$KVMIRROR" sync -q "$A" "sqlite:$T/$to.db" >/dev/null || fail "sync to $to"
done
run "lists" 0 status --list foreign
cut -f 2 out | sort | diff - <(printf '/only/d\n/only/e\n') || fail "lists: $(cat out)"
while read -r file; do
	run "the file that a line names" 0 status --state "$file" --list foreign
	[ "$(wc -l <out)" = 1 ] || fail "$file: $(cat out)"
done < <(cut -f 1 out)

# ---- an agent that starts ------------------------------------------------
note "wait for an agent that starts"
proc_start wait "$KVMIRROR" wait app --state s.db --lag 1h --timeout 10m
agent_start agent run -c c.yaml --log-format text
proc_wait wait 60 || fail "wait: $(cat wait.log)"
equals "sqlite:$T/b.db" /a 1 || fail "wait returned before the first copy"
run "wait" 0 wait "it's 2" -c c.yaml --timeout 10m
error "wait for no route" 2 "no route named 'none'" wait none -c c.yaml
run "health" 0 health -c c.yaml
run "health --ready" 0 health --state s.db --ready

# ---- status: the agent and the file tell the same -------------------------
note "status"
both_follow() {
	[ "$("$KVMIRROR" status --state s.db | grep -c ': FOLLOWING$')" = 2 ]
}
await 30 both_follow
run "status of an agent" 0 status -c c.yaml --json
jq -e '.pid > 0 and .version != null and .routes[0].written >= 0' out >/dev/null ||
	fail "this is not what an agent says: $(cat out)"
# (limits: the agent alone knows them.)
members() { jq -c '(.routes[] | .limits, .replaced) = null | [paths | map(if type == "number" then 0 else . end)] | unique' "$1"; }
members out >agent.members
run "status of a URL" 0 status --admin "unix:$(cat s.db-admin)" --json
members out | diff agent.members - || fail "members of a URL's status (>)"
jq -r '.routes[] | .name' out | diff - <(printf "app\nit's 2\n") || fail "routes"
run "status as text" 0 status --state s.db
has "status as text" "2 routes: 2 FOLLOWING"
run "one route of a URL" 0 status --admin "unix:$(cat s.db-admin)" "it's 2"
has "one route of a URL" "it's 2: FOLLOWING"
error "no route of a URL" 2 "no route named 'none'" \
	status --admin "unix:$(cat s.db-admin)" none

note "lists and keys"
for n in 1 2 3 %41 $'\xff'; do
	"$KVMIRROR" store put "sqlite:$T/b.db" "/theirs/$n" x || fail "put"
done
run "reconcile" 0 ctl reconcile app --state s.db
lists() { [ "$("$KVMIRROR" status "$@" --list foreign | wc -l)" = 5 ]; }
await 30 lists --state s.db app
for from in "--state s.db" "--admin unix:$(cat s.db-admin)"; do
	# shellcheck disable=SC2086
	run "list" 0 status $from app --list foreign
	diff out <(printf '/theirs/%s\n' %2541 1 2 3 %FF) || fail "a list, $from"
	# shellcheck disable=SC2086
	run "list of all routes" 0 status $from --list foreign
	diff out <(printf 'app\t/theirs/%s\n' %2541 1 2 3 %FF) || fail "lists, $from"
	# shellcheck disable=SC2086
	run "key" 0 status $from app --key /theirs/1
	has "key" "app: /theirs/1: only the target has it"
	# As it is, and as a list prints it.
	for key in %41=%2541 %2541=%2541 $'\xff=%FF' %FF=%FF %ff=%FF; do
		# shellcheck disable=SC2086
		run "$key" 0 status $from app --key "/theirs/${key%%=*}"
		has "$key" "app: /theirs/${key#*=}: only the target has it"
	done
	# shellcheck disable=SC2086
	run "a key that nobody knows" 0 status $from app --key /theirs/%42
	has "a key that nobody knows" "app: /theirs/%2542: not known"
done
note "an agent of another user"
other=(setpriv --reuid 65534 --regid 65534 --clear-groups)
if [ "$(id -u)" = 0 ] && "${other[@]}" "$KVMIRROR" version >/dev/null 2>&1; then
	code=0
	"${other[@]}" "$KVMIRROR" wait app --admin "unix:$(cat s.db-admin)" \
		--timeout 10m >out 2>err || code=$?
	equal "wait for another user's agent" 3 "$code"
	grep -q "Permission denied; run this as the user" err ||
		fail "another user's agent: $(cat err)"
fi

run "an excluded key" 0 status --admin "unix:$(cat s.db-admin)" "it's 2" --key /no
has "an excluded key" "filtered out by include or exclude"

# ---- ctl -------------------------------------------------------------------
note "pause and resume"
error "ctl without a route" 2 "the agent has 2 routes" ctl pause --state s.db
error "ctl of no route" 2 "no route named 'none'" ctl pause none --state s.db
run "pause" 0 ctl pause app --for 1h --state s.db
has "pause" "app: PAUSED until 20"
run "status of a pause" 0 status --state s.db
has "status of a pause" "needs attention: app (PAUSED)"
"$KVMIRROR" store put "$A" /b 1 || fail "put"
run "the other goes on" 0 wait "it's 2" --state s.db --timeout 10m
equals "sqlite:$T/c.db" /b 1 || fail "wait returned before the key was copied"
error "wait for a paused route" 1 "app is PAUSED" wait app --state s.db --timeout 200ms
run "wait --lag for a paused route" 0 wait app --state s.db --lag 1h
equals "sqlite:$T/b.db" /b 1 && fail "a paused route writes"
run "resume" 0 ctl resume app --state s.db --json
jq -e '.name == "app" and .paused == null' out >/dev/null || fail "resume: $(cat out)"
await 30 equals "sqlite:$T/b.db" /b 1

note "a token"
run "reading needs none here" 0 status --admin "$URL" --json
error "no token" 3 "--token-file FILE" ctl pause app --admin "$URL"
error "a wrong token" 3 "token" ctl pause app --admin "$URL" --token-file ./wrong
is_paused() {
	"$KVMIRROR" status --state s.db "$1" --json | jq -e '.routes[0].paused != null'
}
is_paused app >/dev/null && fail "a wrong token has paused a route"
run "the right token" 0 ctl pause app --admin "$URL" --token-file ./right
is_paused app >/dev/null || fail "the right token has not paused it"
run "the right token" 0 ctl resume app --admin "$URL" --token-file ./right
grep -rl "the-right-token" s.db* agent.log && fail "the token stands in these files"

note "log-level and reload"
run "log-level" 0 ctl log-level debug --state s.db
error "no level" 2 "expected one of debug" ctl log-level loud --state s.db
sed -i 's/^state: .*/&\nfrob: 1/' c.yaml
error "reload of a bad file" 2 "unknown setting" ctl reload -c c.yaml
# Whoever has spoiled the file still reaches the agent with it.
run "health" 0 health -c c.yaml
run "pause" 0 ctl pause app -c c.yaml
run "resume" 0 ctl resume app -c c.yaml
run "status with a bad file" 2 status -c c.yaml app
grep -q "unknown setting" err || fail "status with a bad file: $(cat err)"
has "status with a bad file" "  state: $T/s.db"
run "status after it" 0 status --state s.db --json
jq -e '.config_error | contains("unknown setting")' out >/dev/null ||
	fail "config_error: $(cat out)"
run "status as text" 0 status --state s.db
has "status as text" "is still using its previous configuration: "
sed -i '/^frob/d' c.yaml
run "reload" 0 ctl reload --state s.db
has "reload" "c.yaml has not changed"
sed -i 's/{name: app,/& max_writes: 100000,/' c.yaml
run "reload of a new limit" 0 ctl reload --state s.db
has "reload of a new limit" "c.yaml has changed"
has "reload of a new limit" "  updated: app"
sed -i 's/ max_writes: 100000,//' c.yaml
run "reload --json" 0 ctl reload --state s.db --json
jq -e '.file_changed and .routes == {updated: ["app"]}' out >/dev/null || fail "reload: $(cat out)"

# ---- held deletes: the line that status shows is the one to type ------------
note "release"
for n in $(seq 80); do
	printf "INSERT INTO kv(key, value) VALUES('/m/%s', 'x');\n" "$n"
done >fill.sql
sqlite3 a.db <fill.sql || fail "fill"
await 60 equals "sqlite:$T/b.db" /m/80 x
await 60 equals "sqlite:$T/c.db" /m/80 x
proc_stop agent || fail "agent: $(tail -n 3 agent.log)"
rm -f a.db a.db-*
"$KVMIRROR" store put "$A" /a 1 || fail "put"
agent_start agent run -c c.yaml --log-format text
# line ROUTE: what `status` tells to type
line() {
	"$KVMIRROR" status -c c.yaml "$1" |
		sed -n 's/^  to allow these deletes: kvmirror //p'
}
has_line() { [ -n "$(line "$1")" ]; }
await 60 has_line app
await 60 has_line "it's 2"
run "pause" 0 ctl pause app -c c.yaml
run "status" 0 status -c c.yaml
has "the worst first" "needs attention: it's 2 (HELD), app (PAUSED)"
run "resume" 0 ctl resume app -c c.yaml
error "another hold" 3 "" ctl release app --hold 1 -c c.yaml
error "no ID" 2 "expected the ID" ctl release app --hold app -c c.yaml
equals "sqlite:$T/b.db" /m/80 x || fail "the wrong hold was released"
eval "run 'the line of status' 0 $(line "it's 2")"
gone() { ! "$KVMIRROR" store get "sqlite:$T/$1.db" /m/80 >/dev/null 2>&1; }
await 60 gone c
gone b && fail "the other route's deletes were released"
proc_stop agent || fail "agent: $(tail -n 3 agent.log)"

# ---- what a killed agent leaves --------------------------------------------
note "a stale STATE-admin"
agent_start agent run -c c.yaml --log-format text
await 30 "$KVMIRROR" health --state s.db --ready
proc_kill agent
[ -s s.db-admin ] || fail "the killed agent has left no s.db-admin"
error "ctl" 3 "no agent answers at" ctl pause app --state s.db
error "health" 1 "no agent answers at" health --state s.db
run "status" 0 status --state s.db --json
jq -e '.pid == null and .routes[0].phase == "STOPPED"' out >/dev/null ||
	fail "status beside a stale s.db-admin: $(cat out)"
members out >file.members
# What is null in one of them has no members there.
for part in paused progress command; do
	grep -q "\"$part\"" file.members || fail "the file's status has no $part"
done
diff agent.members file.members || fail "the file (>) has other members than the agent"

note "a paused route whose agent was killed"
agent_start agent run -c c.yaml --log-format text
await 30 "$KVMIRROR" health --state s.db --ready
run "pause" 0 ctl pause app --for 1h --state s.db
proc_kill agent
run "status as text" 0 status --state s.db
grep -qx "app: STOPPED" out || fail "the phase: $(cat out)"
has "the pause" "  paused since 20"
