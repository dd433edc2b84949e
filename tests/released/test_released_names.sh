#!/usr/bin/env bash
# test_released_names.sh: at the target ?raw_prefix=, 0.7 stored a file's name
# /shop/db/host with its slash, and 0.8 without. 0.8's result stays, with a warning
# whose advice must give that of 0.7.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../fixtures/lib.sh"
need_etcd
cd "$T" || exit 1
export XDG_STATE_HOME=$T/states
etcd_start e
RAW="$(etcd_uri e)?raw_prefix="
WARNING='names lose their leading slash'

names_at_target() { ectl e get '' --prefix --keys-only | grep -v kvmirror | xargs; }
advised_target() { sed -n "s/.*use the target '\([^']*\)'.*/\1/p" check.out; }
job_for_target() { printf "state: job.db\nroutes:\n  - {name: app, source: 'file:app.yml', target: '%s'}\n" "$1" >job.yaml; }
# slash_warnings COUNT ARGUMENT...
slash_warnings() {
	check "$2" "$KVMIRROR" "${@:2}"
	equal "warnings of ${*:2}" "$1" "$(grep -c "$WARNING" check.out)"
}

note "two slashes in the file give the keys and the ledger of 0.7"
job_for_target "$RAW"
echo '//shop/db/host: pg' >app.yml
slash_warnings 0 sync -c job.yaml
equal "names" /shop/db/host "$(names_at_target)"

note "commands warn before anything is written"
echo '/shop/db/host: pg' >app.yml
slash_warnings 1 sync file:app.yml "$RAW" --dry-run
slash_warnings 1 sync file:- "$RAW" --dry-run <<<'{"/shop": {"a": 1}}'
slash_warnings 1 sync 'file:-?format=properties' "$RAW" --dry-run <<<'/shop/a=1'
slash_warnings 1 sync -c job.yaml --dry-run
slash_warnings 1 check job.yaml
said "/shop/db/host is stored as shop/db/host"

note "the advised URI, on that state file"
job_for_target "$(advised_target)"
slash_warnings 0 sync -c job.yaml
equal "names" /shop/db/host "$(names_at_target)"
echo '/shop/db/port: 1' >app.yml
slash_warnings 0 sync -c job.yaml
equal "the old copy was adopted" /shop/db/port "$(names_at_target)"

note "the result of 0.8 stays"
check "wipe" ectl e del '' --prefix
job_for_target "$RAW"
slash_warnings 1 sync -c job.yaml
equal "names" shop/db/port "$(names_at_target)"
agent_start agent run -c job.yaml
check "wait" "$KVMIRROR" wait app -c job.yaml
check "run warns" grep "$WARNING" agent.log
stop_agent

note "no URI fits a file with both kinds of names"
echo '{/shop/db/port: 1, plain: 1}' >app.yml
slash_warnings 1 sync -c job.yaml
equal "the advised URI" '' "$(advised_target)"
sed -i 's|/shop|//shop|' app.yml
slash_warnings 0 sync -c job.yaml
equal "names" '/shop/db/port plain' "$(names_at_target)"

note "another raw_prefix without a slash at its end"
check "wipe" ectl e del '' --prefix
echo '/shop/db/host: pg' >app.yml
slash_warnings 1 sync file:app.yml "${RAW}app"
slash_warnings 0 sync file:app.yml "$(advised_target)"
equal "names" 'app/shop/db/host appshop/db/host' "$(names_at_target)"

note "no warning where no slash of 0.7 is lost"
slash_warnings 0 sync file:app.yml "$(etcd_uri e /other)" --dry-run
slash_warnings 0 sync 'file:app.yml?prefix=/shop' "$RAW" --dry-run
slash_warnings 0 sync 'file:app.yml?raw_prefix=' "$RAW" --dry-run
slash_warnings 0 sync file:- "$RAW" --dry-run <<<'routes: {/api: a}'
slash_warnings 0 sync file:<("$KVMIRROR" store tree file:app.yml --json) "$RAW" --dry-run
rm app.yml
slash_warnings 0 check job.yaml
echo PASS
