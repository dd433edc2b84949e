#!/usr/bin/env bash
# test_strict.sh: a first copy in doubt, on real stores: `rollback: strict`, and
# a job that serves two sites with one state file.
# tests/simulation/stories/test_strict.c has the other cases.
# shellcheck disable=SC2016 # kvmirror expands these variables
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need sqlite3 jq
# shellcheck source=tests/lib/shell/stores.bash
. "$(dirname "$0")/../../lib/shell/stores.bash"
cd "$T" || exit 1

store_start e etcd
store_start s sqlite
WAITS="no ledger to show which store is newer"
ADVICE='use ${SITE} in `state` too'

# write_app_conf STATE SOURCE TARGET SETTINGS
write_app_conf() { printf 'state: %s\nroutes:\n- {name: app, source: "%s", target: "%s", %s}\n' "$@" >app.yaml; }
# site_pass SITE CODE OPTION...
site_pass() { SITE=$1 refuse "the pass for $1" "$2" "$KVMIRROR" sync -c app.yaml --quiet "${@:3}"; }

note "rehearse, lose the site, and start a new agent twice"
store_fill s /app 1 5 old
check "backup" sqlite3 s.db '.backup backup.db'
route s /app e /standby
write_app_conf app.db "$SOURCE" "$TARGET" "rollback: strict"
agent_start first run -c app.yaml
command_for_app wait
command_for_app failover --force
command_for_app cutover --forget
printf 'put /app/k1 new\nput /app/added new\ndel /app/k2\ndel /app/k3\n' | store_txn s
await 30 same
newer=$(target_dump)
proc_kill first
rm app.db* s.db*
cp backup.db s.db
for agent in second third; do
	agent_start $agent run -c app.yaml
	await 30 conf_shows app '.phase == "HELD" and (.held | contains("has 1 that the source lacks"))'
	check "its counts" conf_shows app '.doubt == {cause: "rollback", overwrites: 1, deletes: 0, target_lacks: 2}'
	check "its ways out" conf_shows app '[.advice.ways[].name] == ["failover", "repair", "release"]'
	stop_cleanly $agent
done
site_pass any 1
said "$WAITS"
not_said refill
command_for_app failover
said "it lacks 2 of the old store's keys"
equal "the standby" "$newer" "$(target_dump)"
command_for_app cutover --forget
site_pass any 0
check "--forget has chosen the source" target_is /k1 "$(store_get s /app/k1)"

note "an empty or equal target does not wait, even with a leased key of its own"
check "a lock" ectl e put /equal/lock me --lease "$(ectl e lease grant 600 | cut -d ' ' -f 2)"
for target in empty equal; do
	check "$target" "$KVMIRROR" sync "$SOURCE" "$(store_uri e /equal)" --state $target.db --rollback strict
done

note "check says where strict means hold"
mkdir folder
cat >others.yaml <<END
x-strict: &strict {rollback: strict}
routes:
- {name: plain, source: "$SOURCE", target: "sqlite:plain.db", <<: *strict}
- {name: folder, source: "dir:folder", target: "sqlite:shared.db", <<: *strict}
- {name: shared, source: "$SOURCE", target: "sqlite:shared.db", <<: *strict}
- {name: there, source: "sqlite:a.db", target: "sqlite:b.db", prefer: source, <<: *strict}
- {name: back, source: "sqlite:b.db", target: "sqlite:a.db"}
END
check "check" "$KVMIRROR" check others.yaml
said_like "'folder'.* means .hold. for a dir:"
said_like "'shared'.* means .hold. at a shared target"
said_like "'there'.* means .hold. in a pair"
not_said "'plain'"

note "one state file for two sites, with hold"
SITES=$(store_uri e '/${SITE}')
write_app_conf sites.db "$SOURCE" "$SITES" "rollback: hold"
site_pass eu 0
not_said "$ADVICE"
site_pass us 0
said "$ADVICE"
site_pass eu 0
source_del /k5
source_put /fresh 1
site_pass us 1 --dry-run
said "$WAITS"
said "lacks 1 of the source's keys"
for site in us us eu; do
	site_pass $site 1
	said "$WAITS"
	said "$ADVICE"
	equal "nothing is written" "" "$(store_get e /$site/fresh)"
done

note "otherwise the pass copies, and reports extra keys under delete: owned"
write_app_conf sites.db "$SOURCE" "$SITES" "rollback: follow"
site_pass us 1
said "keeps 1 key that the source lacks"
said "$ADVICE"
check "it has copied" store_has e /us/fresh 1
write_app_conf sites.db "$SOURCE" "$SITES" "rollback: follow, delete: never"
site_pass eu 0
echo 2 >folder/fresh
write_app_conf sites.db dir:folder "$SITES" "rollback: strict"
site_pass us 1
check "a folder is copied" store_has e /us/fresh 2

note "only a variable that chooses the changed tree counts"
write_app_conf edit.db "$SOURCE" "$SITES" "rollback: follow"
site_pass eu 0
write_app_conf edit.db "sqlite:s.db?prefix=/none" "$SITES" "rollback: follow, allow_empty: yes"
site_pass eu 0
not_said "$ADVICE"
write_app_conf edit.db "$SOURCE" 'sqlite:t.db?prefix=/${SITE}&history=${KEEP:-1d}' "rollback: hold"
site_pass eu 0
said "$ADVICE"
not_said KEEP

note "the advice works"
write_app_conf 'state-${SITE}.db' "$SOURCE" "$SITES" "rollback: hold"
site_pass eu 0
site_pass us 0
source_del /k4
for site in eu us; do
	site_pass $site 0
	equal "the deleted key" "" "$(store_get e /$site/k4)"
done

echo PASS
