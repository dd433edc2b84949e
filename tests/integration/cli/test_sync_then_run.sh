#!/usr/bin/env bash
# test_sync_then_run.sh: a new route finds the state file of an earlier `sync`, and
# the command that it suggests removes the keys that were deleted in between.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq sqlite3 script

export XDG_STATE_HOME="$T/it's state"
cd "$T" || exit

keys_in_file() { sqlite3 "$1" 'SELECT key FROM kv ORDER BY key' | paste -sd ' '; }
has_only_keys() { [ "$(keys_in_file "$1")" = "$2" ]; }
advised_command() { jq -r "select(.advice and .route == \"$1\").command" agent.log; }
append_route() { echo "- {name: $1, source: 'sqlite:$2.db', target: 'sqlite:$1.db'}" >>run.yaml; }
# first_line_is TEXT ARGUMENTS...: at a terminal.
first_line_is() {
	script -qec "$(printf '%q ' "$KVMIRROR" "${@:2}" -c run.yaml)" /dev/null </dev/null >typed
	equal "${*:2}" "$1" "$(head -n 1 typed | tr -d '\r')"
}

put_key sqlite:a.db /kept 1
file_sql a.db "INSERT INTO kv(key, value) VALUES('/gone', 1), ('/taken', 1)"
put_key sqlite:emptied.db /only 1
for name in first added unstarted; do
	check "sync" "$KVMIRROR" sync sqlite:a.db sqlite:$name.db
done
check "sync" "$KVMIRROR" sync sqlite:emptied.db sqlite:held.db
file_sql emptied.db "DELETE FROM kv"
file_sql a.db "DELETE FROM kv WHERE key != '/kept'; INSERT INTO kv(key, value) VALUES('/brief', 1)"
file_sql first.db "UPDATE kv SET value = 'theirs' WHERE key = '/taken'"

note "a new route warns, at the start and at a reload"
echo routes: >run.yaml
append_route first a
append_route unrelated a
start_here
check "wait" kv_here wait first
append_route added a
check "reload" kv_here ctl reload
check "wait" kv_here wait added
stop_agent
equal "nothing is deleted unasked" "/brief /gone /kept /taken" "$(keys_in_file first.db)"
COMMAND=$(advised_command first)
[[ $COMMAND == "kvmirror run --continue-sync "* ]] || fail "no advice in: $(cat agent.log)"
equal "after a reload" "$COMMAND" "$(advised_command added)"
equal "other stores" "" "$(advised_command unrelated)"

note "the advice keeps what both ledgers know"
file_sql a.db "DELETE FROM kv WHERE key = '/brief'"
append_route unstarted a
append_route held emptied
eval "agent_start agent ${COMMAND#kvmirror }"
check "wait" kv_here wait first
refuse "wait" 1 kv_here wait held
first_line_is "first has caught up." wait first
equal "another client's value stays" "/kept /taken" "$(keys_in_file first.db)"
await 30 has_only_keys added.db /kept
await 30 has_only_keys unstarted.db /kept
check "saved values" kv_here status first --list replaced
said /gone

note "it does not empty a target"
refuse "wait" 1 kv_here wait held
said "held has not caught up: the source is empty"
first_line_is "held is not paused; it waits for your decision." ctl resume held
first_line_is "The agent answers; 1 route needs you." health
equal "the copy" /only "$(keys_in_file held.db)"
stop_agent

note "a route that has run does not warn"
: >agent.log
start_here
check "wait" kv_here wait first
stop_agent
equal "no advice" "" "$(advised_command first)"

note "it does not hide a restore behind heartbeats, and leaves shared keys alone"
put_key sqlite:old.db /k old
sqlite3 old.db '.backup backup.db'
put_key sqlite:old.db /k new
put_key sqlite:old.db /later 1
put_key sqlite:a.db /dropped 1
for name in fresh ran; do
	check "sync" "$KVMIRROR" sync sqlite:old.db sqlite:$name.db
done
check "sync" "$KVMIRROR" sync sqlite:a.db sqlite:shared.db
sqlite3 old.db '.restore backup.db'
file_sql old.db "$(seq 12 | sed "s|.*|REPLACE INTO kv(key, value) VALUES('/beat', &);|")"
file_sql a.db "DELETE FROM kv WHERE key = '/dropped'"
append_route ran old
start_here
check "wait" kv_here wait ran
stop_agent
append_route shared a
cat >>run.yaml <<-END
	- {name: other, source: 'sqlite:emptied.db', target: 'sqlite:shared.db'}
	- {name: fresh, source: 'sqlite:old.db', target: 'sqlite:fresh.db', rollback: hold}
END
eval "agent_start agent ${COMMAND#kvmirror }"
is_in_doubt() { kv_here status fresh --json | jq -e '.routes[0].doubt' | grep -q rollback; }
await 30 is_in_doubt
check "wait" kv_here wait ran
check "wait" kv_here wait shared
equal "a route that had not run" "/k /later" "$(keys_in_file fresh.db)"
equal "one that had" "/beat /k /later" "$(keys_in_file ran.db)"
equal "a shared target" "/dropped /kept" "$(keys_in_file shared.db)"
stop_agent
