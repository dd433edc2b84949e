#!/usr/bin/env bash
# test_released_forget.sh: as in 0.8, the JSON result of `cutover --forget` has a
# `restore` command. As in 0.9, that of `failover --forget` has null, and no screen
# offers the command.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../fixtures/lib.sh"
need jq
cd "$T" || exit 1

# rehearse_and_forget VALUE COMMAND [OPTION]: the output is in the file `result`.
rehearse_and_forget() {
	check "failover" "$KVMIRROR" failover app --force -c app.yaml
	check "put" "$KVMIRROR" store put sqlite:b.db /key "$1"
	"$KVMIRROR" "${@:2}" app --forget -c app.yaml >result 2>remarks || fail "$*: $(cat remarks)"
}

check "put" "$KVMIRROR" store put sqlite:a.db /key production
cat >app.yaml <<END
state: app.db
routes:
  - {name: app, source: "sqlite:a.db", target: "sqlite:b.db"}
END
agent_start agent run -c app.yaml
check "wait" "$KVMIRROR" wait app -c app.yaml

note "the command of cutover --forget brings back the saved value"
rehearse_and_forget first cutover --json
restore=$(jq -er .restore result) || fail "no command: $(cat result)"
check "wait" "$KVMIRROR" wait app -c app.yaml
saved=(app.db-saved-*.sqlite)
check "the command" env PATH="$(dirname "$KVMIRROR"):$PATH" bash -c "${restore/:FILE/:${saved[0]}}"
equal "the source" first "$("$KVMIRROR" store get sqlite:a.db /key)"
stop_agent

note "without an agent, and in the other results"
rehearse_and_forget second cutover --json
check "the placeholder" jq -e '.restore | contains("FILE")' result
rehearse_and_forget third failover --json
check "null" jq -e 'has("restore") and .restore == null' result
rehearse_and_forget fourth cutover
equal "commands on the screen" '' "$(grep 'kvmirror sync sqlite' result remarks)"
echo PASS
