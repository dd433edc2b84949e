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

# expect_only_error WHAT CODE TEXT ARGUMENTS...: one line on standard error, with the text
expect_only_error() {
	local what=$1 text=$3

	run_expecting "$what" "$2" "${@:4}"
	[ "$(wc -l <err)" = 1 ] || fail "$what: $(cat err)"
	grep -qF -- "$text" err || fail "$what: no '$text' in: $(cat err)"
}
key_value() { "$KVMIRROR" store get "$1" "$2" 2>/dev/null; }
equals() { [ "$(key_value "$1" "$2")" = "$3" ]; }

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
expect_only_error "ctl" 3 "no agent is running with a state file in" ctl pause app
expect_only_error "ctl -c" 3 "no agent is running with the state file $T/s.db" ctl pause app -c c.yaml
expect_only_error "health" 1 "no agent is running with the state file s.db" health --state s.db
expect_only_error "health of a socket" 1 "no agent answers at none.sock" \
	health --admin unix:none.sock
expect_only_error "wait" 3 "no agent is running" wait app --state s.db --timeout 100ms
expect_only_error "status" 3 "no agent answers" status --admin unix:none.sock
expect_only_error "no file" 2 "none.yaml" ctl pause app -c none.yaml

note "what the commands refuse"
expect_only_error "ctl what" 2 "'stop', expected pause, resume" ctl stop app
expect_only_error "release" 2 "--hold ID is missing" ctl release app
expect_only_error "--hold of a pause" 2 "takes no --hold" ctl pause app --hold 1
expect_only_error "--for of a resume" 2 "takes no --for" ctl resume app --for 1h
expect_only_error "--for" 2 "--for: 'long', expected a time" ctl pause app --for long
expect_only_error "log-level" 2 "LEVEL is missing" ctl log-level
expect_only_error "reload" 2 "takes no ROUTE" ctl reload app
expect_only_error "--admin" 2 "expected unix:PATH, http://HOST:PORT" \
	health --admin etcd://127.0.0.1/
expect_only_error "--admin and a file" 2 "not both" status --admin unix:x --state s.db
expect_only_error "no token" 2 "cannot open" health --admin unix:x --token-file ./none
printf 'two words\n' >token
expect_only_error "a token" 2 "on one line" health --admin unix:x --token-file token

note "lists of several state files"
for to in d e; do
	"$KVMIRROR" store put "sqlite:$T/$to.db" "/only/$to" 1 || fail "put"
	"$KVMIRROR" sync -q "$A" "sqlite:$T/$to.db" >/dev/null || fail "sync to $to"
done
run_expecting "lists" 0 status --list foreign
cut -f 2 out | sort | diff - <(printf '/only/d\n/only/e\n') || fail "lists: $(cat out)"
while read -r file; do
	run_expecting "the file that a line names" 0 status --state "$file" --list foreign
	[ "$(wc -l <out)" = 1 ] || fail "$file: $(cat out)"
done < <(cut -f 1 out)

# ---- an agent that starts ------------------------------------------------
note "wait for an agent that starts"
proc_start wait "$KVMIRROR" wait app --state s.db --lag 1h --timeout 10m
agent_start agent run -c c.yaml --log-format text
proc_wait wait 60 || fail "wait: $(cat wait.log)"
equals "sqlite:$T/b.db" /a 1 || fail "wait returned before the first copy"
run_expecting "wait" 0 wait "it's 2" -c c.yaml --timeout 10m
expect_only_error "wait for no route" 2 "no route named 'none'" wait none -c c.yaml
run_expecting "health" 0 health -c c.yaml
run_expecting "health --ready" 0 health --state s.db --ready

# ---- status: the agent and the file tell the same -------------------------
note "status"
both_follow_in_state() {
	[ "$(phases_of --state s.db | grep -c ': FOLLOWING$')" = 2 ]
}
await 30 both_follow_in_state
run_expecting "status of an agent" 0 status -c c.yaml --json
jq -e '.pid > 0 and .version != null and .routes[0].written >= 0' out >/dev/null ||
	fail "this is not what an agent says: $(cat out)"
# Only the agent knows the limits, and the first round may end at any time.
members() { jq -c '(.routes[] | .limits, .replaced, .verify) = null | [paths | map(if type == "number" then 0 else . end)] | unique' "$1"; }
members out >agent.members
run_expecting "status of a URL" 0 status --admin "unix:$(cat s.db-admin)" --json
members out | diff agent.members - || fail "members of a URL's status (>)"
jq -r '.routes[] | .name' out | diff - <(printf "app\nit's 2\n") || fail "routes"
run_expecting "status as text" 0 status --state s.db
equal "status as text" 2 "$(grep -c ': in sync' out)"
run_expecting "one route of a URL" 0 status --admin "unix:$(cat s.db-admin)" "it's 2"
out_has "one route of a URL" "it's 2: in sync"
expect_only_error "no route of a URL" 2 "no route named 'none'" \
	status --admin "unix:$(cat s.db-admin)" none

note "lists and keys"
for n in 1 2 3 %41 $'\xff'; do
	"$KVMIRROR" store put "sqlite:$T/b.db" "/theirs/$n" x || fail "put"
done
run_expecting "reconcile" 0 ctl reconcile app --state s.db
lists_five_foreign() { [ "$("$KVMIRROR" status "$@" --list foreign | wc -l)" = 5 ]; }
await 30 lists_five_foreign --state s.db app
for from in "--state s.db" "--admin unix:$(cat s.db-admin)"; do
	# shellcheck disable=SC2086
	run_expecting "list" 0 status $from app --list foreign
	diff out <(printf '/theirs/%s\n' %2541 1 2 3 %FF) || fail "a list, $from"
	# shellcheck disable=SC2086
	run_expecting "list of all routes" 0 status $from --list foreign
	diff out <(printf 'app\t/theirs/%s\n' %2541 1 2 3 %FF) || fail "lists, $from"
	# shellcheck disable=SC2086
	run_expecting "key" 0 status $from app --key /theirs/1
	out_has "key" "app: /theirs/1: only the target has it"
	# As it is, and as a list prints it.
	for key in %41=%2541 %2541=%2541 $'\xff=%FF' %FF=%FF %ff=%FF; do
		# shellcheck disable=SC2086
		run_expecting "$key" 0 status $from app --key "/theirs/${key%%=*}"
		out_has "$key" "app: /theirs/${key#*=}: only the target has it"
	done
	# shellcheck disable=SC2086
	run_expecting "a key that nobody knows" 0 status $from app --key /theirs/%42
	out_has "a key that nobody knows" "app: /theirs/%2542: not known"
done
note "an agent of another user"
if [ "$(id -u)" = 0 ]; then
	code=0
	# By its descriptor, because the build may be in a private folder.
	setpriv --reuid 65534 --regid 65534 --clear-groups /proc/self/fd/7 wait app \
		--admin "unix:$(cat s.db-admin)" --timeout 10m 7<"$KVMIRROR" >out 2>err || code=$?
	equal "wait for another user's agent" 3 "$code"
	grep -q "Permission denied; run this as the user" err ||
		fail "another user's agent: $(cat err)"
else
	skip_part "only root can act as another user"
fi

run_expecting "an excluded key" 0 status --admin "unix:$(cat s.db-admin)" "it's 2" --key /no
out_has "an excluded key" "filtered out by include or exclude"

# ---- ctl -------------------------------------------------------------------
note "pause and resume"
expect_only_error "ctl without a route" 2 "the agent has 2 routes" ctl pause --state s.db
expect_only_error "ctl of no route" 2 "no route named 'none'" ctl pause none --state s.db
run_expecting "pause" 0 ctl pause app --for 1h --state s.db
out_has "pause" "app: PAUSED until 20"
run_expecting "status of a pause" 0 status --state s.db
out_has "status of a pause" "app: paused since "
"$KVMIRROR" store put "$A" /b 1 || fail "put"
run_expecting "the other goes on" 0 wait "it's 2" --state s.db --timeout 10m
equals "sqlite:$T/c.db" /b 1 || fail "wait returned before the key was copied"
expect_only_error "wait for a paused route" 1 "app is PAUSED" wait app --state s.db --timeout 200ms
run_expecting "wait --lag for a paused route" 0 wait app --state s.db --lag 1h
equals "sqlite:$T/b.db" /b 1 && fail "a paused route writes"
run_expecting "resume" 0 ctl resume app --state s.db --json
jq -e '.name == "app" and .paused == null' out >/dev/null || fail "resume: $(cat out)"
await 30 equals "sqlite:$T/b.db" /b 1

note "a token"
run_expecting "reading needs none here" 0 status --admin "$URL" --json
expect_only_error "no token" 3 "--token-file FILE" ctl pause app --admin "$URL"
expect_only_error "a wrong token" 3 "token" ctl pause app --admin "$URL" --token-file ./wrong
is_paused() {
	"$KVMIRROR" status --state s.db "$1" --json | jq -e '.routes[0].paused != null'
}
is_paused app >/dev/null && fail "a wrong token has paused a route"
run_expecting "the right token" 0 ctl pause app --admin "$URL" --token-file ./right
is_paused app >/dev/null || fail "the right token has not paused it"
run_expecting "the right token" 0 ctl resume app --admin "$URL" --token-file ./right
grep -rl "the-right-token" s.db* agent.log && fail "the token stands in these files"

note "log-level and reload"
run_expecting "log-level" 0 ctl log-level debug --state s.db
expect_only_error "no level" 2 "expected one of debug" ctl log-level loud --state s.db
sed -i 's/^state: .*/&\nfrob: 1/' c.yaml
expect_only_error "reload of a bad file" 2 "unknown setting" ctl reload -c c.yaml
# Whoever has spoiled the file still reaches the agent with it.
run_expecting "health" 0 health -c c.yaml
run_expecting "pause" 0 ctl pause app -c c.yaml
run_expecting "resume" 0 ctl resume app -c c.yaml
run_expecting "status with a bad file" 2 status -c c.yaml app --verbose
grep -q "unknown setting" err || fail "status with a bad file: $(cat err)"
out_has "status with a bad file" "  State file: $T/s.db"
run_expecting "status after it" 0 status --state s.db --json
jq -e '.config_error | contains("unknown setting")' out >/dev/null ||
	fail "config_error: $(cat out)"
run_expecting "status as text" 0 status --state s.db
out_has "status as text" "is still using its previous configuration: "
sed -i '/^frob/d' c.yaml
run_expecting "reload" 0 ctl reload --state s.db
out_has "reload" "c.yaml has not changed"
sed -i 's/{name: app,/& max_writes: 100000,/' c.yaml
run_expecting "reload of a new limit" 0 ctl reload --state s.db
out_has "reload of a new limit" "c.yaml has changed"
out_has "reload of a new limit" "  updated: app"
sed -i 's/ max_writes: 100000,//' c.yaml
run_expecting "reload --json" 0 ctl reload --state s.db --json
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
sed -i '/{name:/s/}$/, rollback: follow}/' c.yaml
"$KVMIRROR" store put "$A" /a 1 || fail "put"
agent_start agent run -c c.yaml --log-format text
# line ROUTE: what `status` tells to type
line() {
	"$KVMIRROR" status -c c.yaml "$1" |
		sed -n '/^  If the keys were deleted on purpose/{n; s/^ *kvmirror //p}'
}
has_line() { [ -n "$(line "$1")" ]; }
await 60 has_line app
await 60 has_line "it's 2"
for how in --timeout --lag; do
	expect_error "wait $how" 1 "the deletes are held" wait app -c c.yaml "$how" 1h --json
	grep -q "kvmirror ctl release app" err || fail "wait gives no advice: $(cat err)"
	jq -e '.caught_up == false and .reason == "deletes_held" and .held_keys >= 80' out >/dev/null ||
		fail "wait --json: $(cat out)"
done
run_expecting "pause" 0 ctl pause app -c c.yaml
run_expecting "status" 0 status -c c.yaml
equal "a pause hides no question" 2 "$(grep -c '^[^ ][^:]*: needs you' out)"
out_has "the pause" "Warning: the route is paused"
run_expecting "resume" 0 ctl resume app -c c.yaml
expect_only_error "another hold" 3 "" ctl release app --hold 1 -c c.yaml
expect_only_error "no ID" 2 "expected the ID" ctl release app --hold app -c c.yaml
equals "sqlite:$T/b.db" /m/80 x || fail "the wrong hold was released"
eval "run_expecting 'the line of status' 0 $(line "it's 2")"
key_80_is_gone() { ! "$KVMIRROR" store get "sqlite:$T/$1.db" /m/80 >/dev/null 2>&1; }
run_expecting "wait after the release" 0 wait "it's 2" -c c.yaml
key_80_is_gone c || fail "wait returned before the deletes were applied"
key_80_is_gone b && fail "the other route's deletes were released"
proc_stop agent || fail "agent: $(tail -n 3 agent.log)"

# ---- what a killed agent leaves --------------------------------------------
note "a stale STATE-admin"
agent_start agent run -c c.yaml --log-format text
await 30 "$KVMIRROR" health --state s.db --ready
proc_kill agent
[ -s s.db-admin ] || fail "the killed agent has left no s.db-admin"
expect_only_error "ctl" 3 "no agent answers at" ctl pause app --state s.db
expect_only_error "health" 1 "no agent answers at" health --state s.db
run_expecting "status" 0 status --state s.db --json
jq -e '.pid == null and .routes[0].phase == "STOPPED"' out >/dev/null ||
	fail "status beside a stale s.db-admin: $(cat out)"
equal "the advice" no_agent "$(jq -r '.routes[0].advice.reason' out)"
# Whether there is a warning depends on how far the killed agent had come.
members <(jq '.routes[] |= (.advice = null | .overview.warnings = [])' out) >file.members
# What is null in one of them has no members there.
for part in paused progress command; do
	grep -q "\"$part\"" file.members || fail "the file's status has no $part"
done
diff agent.members file.members || fail "the file (>) has other members than the agent"

note "a paused route whose agent was killed"
agent_start agent run -c c.yaml --log-format text
await 30 "$KVMIRROR" health --state s.db --ready
run_expecting "pause" 0 ctl pause app --for 1h --state s.db
proc_kill agent
run_expecting "status as text" 0 status --state s.db
out_has "the state" "app: needs you: no agent is running"
out_has "the pause" "the route is paused"
