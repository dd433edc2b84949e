#!/usr/bin/env bash
# test_zk_reimport.sh: a prefix is deleted and imported again. That is the same
# history if the route's watch has seen it, and a replaced source otherwise.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/stores.bash"
need_zk
need_etcd
need jq
cd "$T" || exit
store_start z zk
store_start e etcd

import_again() {
	zk_do z <<-END || fail "import"
		delall $R_SOURCE_PREFIX
		put $R_SOURCE_PREFIX/a $1
		put $R_SOURCE_PREFIX/dir/b $1
	END
}
has_imported() { target_is /a "$1" && target_is /dir/b "$1"; }
# write_conf NAME [TOP_LEVEL_LINE]
write_conf() {
	cat >"$1.yaml" <<-END
		state: $1-$ROUTES/state.db
		${2:-}
		routes:
		  - {name: app, source: "$SOURCE", target: "$TARGET", rollback: hold}
	END
}
ask_agent() { "$KVMIRROR_RELEASE" "${@:2}" -c "$1.yaml"; }
start_at() {
	agent_start "$1" run -c "$1.yaml"
	await 30 ask_agent "$1" health --ready
}
# expect_no_comparison NAME: no route has compared since its first copy.
expect_no_comparison() {
	check "wait" ask_agent "$1" wait app --timeout 20
	equal "comparisons" "[1]" \
		"$(ask_agent "$1" status --json | jq -c '[.routes[].counters.reconciles] | unique')"
}
restart_and_follow() {
	proc_stop a || fail "exit code $?"
	source_put /a later
	start_at a
	await 20 target_is /a later
	expect_no_comparison a
}
import_and_restart() {
	source_put /a first
	start_at a
	check "wait" ask_agent a wait app
	import_again watched
	await 30 has_imported watched
	restart_and_follow
}

for reader in fast general; do
	note "the $reader reader sees the import"
	route z "/$reader" e "/$reader"
	SOURCE+="?reader=$reader"
	write_conf a
	import_and_restart

	note "... but not during a gap"
	if [ $reader = fast ]; then
		stop_cleanly a
		import_again unseen
		agent_start a run -c a.yaml
	else
		check "pause" ask_agent a ctl pause app
		import_again unseen
		check "resume" ask_agent a ctl resume app
	fi
	await 20 conf_shows a '.doubt.cause == "rollback"'
	equal "the copy" later "$(target_get /a)"
	stop_cleanly a
done

note "an import during the first copy"
route z /copying e /copying
write_conf a
sed -i 's/rollback: hold/&, max_writes: 2, limit: all/' a.yaml
store_fill z /copying 1 40 old
source_put /a first
agent_start a run -c a.yaml
await 30 target_is /a first
import_again watched
check "it still copies" conf_shows a '.counters.reconciles == 0'
write_conf a
check "reload" ask_agent a ctl reload
await 20 same
check "wait" ask_agent a wait app
restart_and_follow
stop_cleanly a

note "the other route of a pair keeps its target"
route z /pair e /pair
write_conf a
echo "  - {name: back, source: \"$TARGET\", target: \"$SOURCE\", rollback: hold}" >>a.yaml
import_and_restart

note "... also if it has recreated the prefix itself"
zk_do z <<<"delall /pair"
await 30 has_imported ""
check "wait" ask_agent a wait back
store_put e /pair/a restored
await 30 store_has z /pair/a restored
check "wait" ask_agent a wait app
restart_and_follow
stop_cleanly a

note "a standby that was connected all the time takes over"
route z /ha e /ha
write_conf a "ha: {ttl: 5s}"
write_conf b "ha: {ttl: 5s}"
source_put /a first
start_at a
check "wait" ask_agent a wait app
start_at b
check "wait at the standby" ask_agent b wait app
import_again watched
await 30 has_imported watched
check "wait at the standby" ask_agent b wait app --timeout 20
stop_cleanly a
source_put /a later
await 20 target_is /a later
expect_no_comparison b
stop_cleanly b
