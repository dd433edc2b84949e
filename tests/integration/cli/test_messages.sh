#!/usr/bin/env bash
# test_messages.sh: errors about files name their real cause, and the messages
# around a switch say what happened.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
# shellcheck source=tests/lib/shell/stores.bash
. "$(dirname "$0")/../../lib/shell/stores.bash"
export XDG_STATE_HOME=$T/xdg
cd "$T" || exit

never_mentions() { ! grep -F -- "$1" "$T/check.out" || fail "the output has '$1'"; }
for_app() { check "$*" "$KVMIRROR" "$@" app -c app.yaml; }
store_start e etcd

note "a secret's file with a relative path"
refuse "no file" 2 "$KVMIRROR" store tree "$(etcd_uri e)?user=joe&password=file:hunter2"
said "option password: cannot open its file"
said "relative to the current directory"
never_mentions hunter2
refuse "an absolute path" 2 "$KVMIRROR" store tree "$(etcd_uri e)?user=joe&password=file:$T/none"
said "cannot open $T/none"
never_mentions relative

note "dir: on a single file"
mkdir folder
echo 'a: 1' | tee folder/one.yaml >folder/two.yaml
refuse "a file" 2 "$KVMIRROR" sync dir:folder/one.yaml sqlite:one.db
said "its folder with --include /NAME"
check "that advice" "$KVMIRROR" sync dir:folder sqlite:one.db --include /one.yaml
equal "the keys" /one.yaml "$("$KVMIRROR" store list sqlite:one.db)"

note "no-break spaces in a configuration"
for line in '  source:_sqlite:a.db' '__source: sqlite:a.db' '  source_: sqlite:a.db' '  rollback: hold_'; do
	printf 'routes:\n- name: a\n  target: sqlite:b.db\n%s\n' "${line//_/$'\xc2\xa0'}" >pasted.yaml
	refuse "$line" 2 "$KVMIRROR" check pasted.yaml
	said "has a no-break space"
done

note "no-break spaces in a document"
printf 'a:\xc2\xa01\nb: 2\n' >pasted.yaml
refuse YAML 3 "$KVMIRROR" store tree file:pasted.yaml
said "line 1 has a no-break space"
printf '{"a":\xc2\xa01}\n' >pasted.json
refuse JSON 3 "$KVMIRROR" store tree file:pasted.json
said "line 1: not JSON: a no-break space"

note "dry runs"
store_fill e /app 1 3 copied
store_put e /copy/k1 theirs
cat >app.yaml <<-END
	state: $T/app.db
	routes: [{name: app, source: "$(store_uri e /app)", target: "$(store_uri e /copy)"}]
END
agent_start agent run -c app.yaml
for_app wait
for_app cutover --dry-run
for_app failover --force
store_put e /copy/new1 x
store_put e /copy/new2 x
store_put e /copy/k2 changed
for_app cutover --forget --dry-run
for_app failover --rejoin --dry-run
said_like "to be created at .*: 2 keys"
for name in "a cutover" "a rejoin" --forget; do
	check "the log of $name" grep -q "\"dry run of $name\"" agent.log
done
! grep -E '"msg":"(cutover|rejoin|forget)"' agent.log || fail "a dry run is logged as a switch"

note "after a switch, the command for saved values writes to the primary"
# offers_store PREFIX
offers_store() {
	for_app status --verbose
	equal "the command's store" "$(store_uri e "$1")" \
		"$(sed -n 's/.*kvmirror sync sqlite:[^ ]* \([^ ]*\).*/\1/p' "$T/check.out")"
	for_app status --list replaced
	said /k1
}
offers_store /copy
for_app failover --rejoin
offers_store /copy
stop_agent
offers_store /copy
agent_start agent run -c app.yaml
check "wait" "$KVMIRROR" wait app-back -c app.yaml
for_app cutover --back --quiet 1s
offers_store /app
for_app wait
for_app cutover --quiet 1s
offers_store /copy
stop_agent
echo PASS
