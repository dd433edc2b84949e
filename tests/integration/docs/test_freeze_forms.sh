#!/usr/bin/env bash
# test_freeze_forms.sh: types README's two forms of `cutover --freeze` on a terminal,
# while an application writes. Only an Enter after the prompt may lead to a switch.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
# shellcheck source=tests/lib/shell/typed.bash
. "$(dirname "$0")/../../lib/shell/typed.bash"
# shellcheck source=tests/lib/shell/freeze.bash
. "$(dirname "$0")/../../lib/shell/freeze.bash"
need script
need_etcd
cd "$T" || exit 1

readme_cutover() { block README.md "With real stores" 4 sh | grep "^kvmirror .*$1"; }
BY_SCRIPT=$(readme_cutover systemctl) || fail "README has no form for a script"
BY_HAND=$(readme_cutover Enter) || fail "README has no form for a person"
for page in reference/cutover between-datacenters kubernetes migrate-zookeeper; do
	check "$page.md has the same form" grep -F -e "${BY_HAND#*.yaml }" "$ROOT/deploy/docs/$page.md"
done

form_aborts() {
	run "$BY_HAND --quiet 200ms" >said
	cat said
	equal "the exit code" "(exit 1)" "$(tail -n 1 said)"
	check "the advice" grep "route app keeps running: start the writers again" said
}
form_switches() { FREE=. type_in "$* --quiet 200ms" '' && cat said; }
answer_ctrl_c() { await_freeze_prompt && printf '\003'; }
answer_ctrl_d() { await_freeze_prompt && printf '\004'; }
press_enter_early() { printf '\n\nsystemctl start app\n'; }
counter_at() { ectl "$1" get /app/counter --print-value-only; }

etcd_start old
etcd_start new
HERE=$(client_port old)
check "a key" ectl old put /app/counter 0
"$KVMIRROR" init "$(etcd_uri old /app)" "$(etcd_uri new /app)" >kvmirror.yaml || fail "init"
serve run -c kvmirror.yaml
check "the copy" "$KVMIRROR" wait app -c kvmirror.yaml

note "the source is quiet, but nobody confirms that the writers have stopped"
with_person answer_ctrl_c form_aborts
with_person answer_ctrl_d form_aborts
BY_HAND=${BY_HAND/30m/2s} with_person press_enter_early form_aborts
echo 'read -r answer' >ask.sh
BY_HAND="kvmirror cutover app -c kvmirror.yaml --timeout 2s --freeze 'sh ask.sh'" with_person echo form_aborts
refuse "no input, as in kubectl exec without -it" 1 eval "$BY_HAND" </dev/null
said "route app keeps running"

note "by hand, and back in a script"
write_until_freeze moved ectl old put /app/counter
with_person stop_and_press_enter form_switches "$BY_HAND"
check "the advice for --back" grep "with --freeze 'COMMAND'" said
equal "the last write" moved "$(counter_at new)"
write_until_freeze returned ectl new put /app/counter
form_switches "$BY_SCRIPT" --back
equal "the last write" returned "$(counter_at old)"

note "without a prompt, what is typed ahead stays in the terminal"
type_next_command() { echo systemctl start app; }
with_person type_next_command form_switches "kvmirror cutover app -c kvmirror.yaml --timeout 10s --freeze 'head -n 1 >typed'"
equal "the input" "systemctl start app" "$(cat typed)"

echo PASS
