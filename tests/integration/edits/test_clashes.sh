#!/usr/bin/env bash
# test_clashes.sh: a file that contradicts a route's switch is refused by `check`
# and by a reload. At a start and in a job, it stops only the routes concerned.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq sqlite3
cd "$T" || exit 1

# with_routes "NAME SOURCE TARGET"...: these, and a route that must always work.
with_routes() {
	local route name from to

	printf 'state: run.db\nroutes:\n'
	for route in "$@" "other c d"; do
		read -r name from to <<<"$route"
		echo "- {name: $name, source: 'sqlite:$from.db', target: 'sqlite:$to.db'}"
	done
} >run.yaml

# only_these_need_a_person NAMES TEXT
only_these_need_a_person() {
	kv_here status --json | jq -e --arg names "$1" --arg text "$2" '
		[.routes[] | select(.health.level == "needs_person")] |
		(map(.name) | sort | join(" ")) == $names and
		all(.health.reason | contains($text))'
}

ROUND=0
# carries_a_change FROM TO
carries_a_change() {
	put_key "sqlite:$1.db" /key $((++ROUND))
	await 30 key_is "sqlite:$2.db" /key "$ROUND"
}

# expect_clash STOPPED TEXT: leaves the agent running with the wrong file.
expect_clash() {
	refuse "check" 2 kv_here check
	said "$2"
	not_said ": ok"
	refuse "reload" 2 kv_here ctl reload
	said "$2"
	stop_agent
	put_key sqlite:b.db /key newest
	BEFORE=$(dump_both_files)
	start_here
	await 30 only_these_need_a_person "$1" "$2"
	carries_a_change c d
	refuse "a second reload" 2 kv_here ctl reload
	check "the primary" key_is sqlite:b.db /key newest
}
dump_both_files() { file_sql a.db 'SELECT * FROM kv' && file_sql b.db 'SELECT * FROM kv'; }

recovers_by_reload() {
	with_routes "app a b"
	check "reload" kv_here ctl reload
	carries_a_change b a
	await 30 only_these_need_a_person "" ""
}

for file in a c x; do
	put_key "sqlite:$file.db" /key old
done
with_routes "app a b"
start_here
check "wait" kv_here wait app
check "cutover" kv_here cutover app --quiet 100ms

note "source and target are swapped"
with_routes "app b a"
expect_clash "app app-back" "swap them back"
for option in --back --finish --forget; do
	refuse "cutover $option" 2 kv_here cutover app "$option"
	said "swap them back"
done
stop_agent
refuse "a failover without an agent" 2 kv_here failover app --back --force
said "swap them back"
put_key sqlite:c.db /key job
refuse "a job" 2 kv_here sync
said "swap them back"
check "its other route" key_is sqlite:d.db /key job
start_here
check "wait" kv_here wait other
with_routes "app a b" "loop x x"
refuse "a correction with another mistake" 2 kv_here ctl reload
with_routes "app b a"
refuse "the switch is still frozen" 2 kv_here failover app --back --force
equal "both stores" "$BEFORE" "$(dump_both_files)"
recovers_by_reload

note "a route has the name of the reverse route"
with_routes "app a b" "app-back c a"
expect_clash "app app-back" "app-back is taken"
equal "both stores" "$BEFORE" "$(dump_both_files)"
recovers_by_reload

note "a cycle writes to neither store"
with_routes "app a b" "second x b" "first a x"
expect_clash "app app-back second" "form a cycle"
check "wait" kv_here wait first
equal "both stores" "$BEFORE" "$(dump_both_files)"
recovers_by_reload

note "the reverse route cannot open the old store at a start"
stop_agent
mv a.db away.db
mkdir a.db
start_here
carries_a_change c d
check "status" jq -e '[.routes[] | select(.health.reason // "" | contains("a.db"))] | length == 2' \
	<(kv_here status --json)
proc_signal agent STOP # or it might create the file
rmdir a.db
mv away.db a.db
proc_thaw agent
recovers_by_reload

note "check says when other trees end the reverse route"
with_routes "app b a"
sed -i 's|sqlite:a.db|&?prefix=/elsewhere|' run.yaml
check "check" kv_here check
said "this file stops app-back"

note "a swapped route beside the old one is no clash"
with_routes "app a b" "new b a"
check "reload" kv_here ctl reload
carries_a_change b a
check "finish" kv_here cutover app --finish --accept-differences

note "after --finish, the ends may be swapped"
with_routes "app b a"
check "check" kv_here check
check "reload" kv_here ctl reload
carries_a_change b a
stop_agent
echo PASS
