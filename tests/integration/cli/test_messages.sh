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
for line in '  source:_sqlite:a.db' '__source: sqlite:a.db' '  source_: sqlite:a.db'; do
	printf 'routes:\n- name: a\n  target: sqlite:b.db\n%s\n' "${line//_/$'\xc2\xa0'}" >pasted.yaml
	refuse "$line" 2 "$KVMIRROR" check pasted.yaml
	said "has a no-break space"
done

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
said "to be created at the old store: 2 keys"
for name in "a cutover" "a rejoin" --forget; do
	check "the log of $name" grep -q "\"dry run of $name\"" agent.log
done
! grep -E '"msg":"(cutover|rejoin|forget)"' agent.log || fail "a dry run is logged as a switch"
stop_agent
echo PASS
