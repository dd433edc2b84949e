#!/usr/bin/env bash
# test_released_situations.sh: what a released version recorded in rare situations is
# still known, and the routes continue from it. make_situations.sh describes each one.
#
#   test_released_situations.sh [SITUATION...]
# shellcheck source=tests/released/situations.bash
. "$(dirname "$0")/situations.bash"
HERE=$(cd "$(dirname "$0")" && pwd)
cd "$T" || exit 1
[ $# = 0 ] || SITUATIONS=("$@")

# restore_situations FOLDER
restore_situations() {
	local file server far

	rm -f ./*.db*
	cp "$1"/*.yaml .
	for file in "$1"/*.gz; do
		gzip -dc "$file" >"$(basename "$file" .gz)" || fail "$file"
	done
	# `new` also answers at the address of the slow link that led to it.
	far=$(sed -n 's|.*target: "etcd://\([^/]*\)/.*|\1|p' contested.yaml)
	ETCD_MORE[new]+=" --listen-client-urls http://$(etcd_endpoints new),http://$far"
	for server in "${SERVERS[@]}"; do
		proc_kill "$server"
		etcd_restore "$server" "$server.snapshot"
		etcd_launch "$server"
	done
	for server in "${SERVERS[@]}"; do
		etcd_healthy "$server"
	done
}

# still_shows NAME ROUTE FILTER: the filter is true of the status both before and after
# another route has written to the state file.
still_shows() {
	check "as released" released_shows "$@"
	put_key sqlite:other.db /from/key 1
	cat >other.yaml <<-YAML
		state: $1.db
		routes: [{name: other, source: "sqlite:other.db?prefix=/from", target: "sqlite:other.db?prefix=/$1"}]
	YAML
	check "another route" "$KVMIRROR" sync -c other.yaml
	check "after it was written to" released_shows "$@"
}

# copy_field KEY FIELD: as etcdctl shows it.
copy_field() { ectl new get "$1" -w fields | sed -n "s/^\"$2\" : //p"; }
logged_a_comparison() { grep -q '"msg":"reconcile"' agent.log; }

# A doubted source is compared again, but does not count as replaced, which would hold the route.
continue_doubted() {
	start_situation doubted app
	check "the last key" server_has new /doubted/0300 2
	await 30 released_shows doubted app '.phase == "FOLLOWING" and .keys == 300 and .conflicts == 0 and .doubt == null'
}

continue_revived() {
	local name

	for name in there back; do
		check "$name" key_is_explained revived $name /0001 "only the restored store"
	done
	start_situation revived
	put_at_server old /revived/0003 2
	put_at_server new /revived/0004 2
	await 30 server_has new /revived/0003 2
	await 30 server_has old /revived/0004 2
	for name in there back; do
		check "$name" key_is_explained revived $name /0001 "only the restored store"
	done
	check "it is not copied" server_has old /revived/0001 ''
	check "it is not deleted" server_has new /revived/0001 1
	check "release" kv_with revived ctl release there --hold "$(released_shows revived there .hold | jq -r .)"
	await 30 server_has new /revived/0001 ''
}

continue_shared() {
	local name overridden="another route writes it, and comes first"

	check "the override" key_is_explained shared second /both "$overridden"
	start_situation shared first
	await 30 released_in_phase shared second PAUSED
	check "the override" key_is_explained shared second /both "$overridden"
	check "the key waits" server_has new /shared/given first
	check "resume" kv_with shared ctl resume second
	await 30 server_has new /shared/given second
	check "wait" kv_with shared wait second
	check "the override stays" server_has new /shared/both first
	check "delete" ectl old del /shared/first/both
	await 30 server_has new /shared/both second
	for name in first second; do
		check "$name" released_shows shared $name '.conflicts == 0 and .foreign == 0'
	done
}

continue_claimed() {
	check "the claim" key_is_explained claimed app /0001 "has yet to be compared"
	start_situation claimed
	await 30 released_shows claimed app '.phase == "PAUSED" and .ha.role == "leader"'
	check "the copy" server_has new /claimed/0001 1
	check "resume" kv_with claimed ctl resume app
	await 30 server_has new /claimed/0001 ''
	await 30 released_shows claimed app '.keys == 9 and .foreign == 0 and .conflicts == 0'
}

has_other_lease() { [ "$(copy_field "$1" Lease)" != "$2" ]; }

# leased_copy_goes_on NAME LEASE: the copy moves from that lease to one of its own, and is
# not deleted meanwhile.
leased_copy_goes_on() {
	await 30 has_other_lease "/$1/member" "$2"
	await 30 released_shows "$1" app '.phase == "FOLLOWING" and .leased == 1 and .foreign == 0'
	check "it is leased" test "$(copy_field "/$1/member" Lease)" -gt 0
	check "it was changed in place" test "$(copy_field "/$1/member" Version)" -gt 1
check "delete" ectl old del "/$1/member"
	await 30 server_has new "/$1/member" ''
}

continue_leased() {
	local before

	before=$(copy_field /leased/member Lease)
	check "the leased copy" key_shows leased app /member .row.leased
	check "the plain one" key_shows leased app /plain '.row.leased == false'
	start_situation leased app
	leased_copy_goes_on leased "$before"
	check "no conflict" released_shows leased app '.conflicts == 0'
}

# Neither key counts as refused, as one would for which the target has no room.
QUARANTINED='.quarantine == 2 and .refused == 0'

# contest_ends NAME: the contested key is tried again by itself, and the large one when it changes.
contest_ends() {
	await 60 server_has new "/$1/hot" "$(server_value old "/$1/hot")"
	await 30 released_shows "$1" app '.quarantine == 1'
	put_at_server old "/$1/large" small
	await 30 server_has new "/$1/large" small
	await 30 released_shows "$1" app '.quarantine == 0'
}

continue_contested() {
	still_shows contested app "$QUARANTINED"
	start_situation contested
	contest_ends contested
}

continue_full() { still_shows full app '.quarantine == 1 and .refused == 1'; }

continue_journaled() {
	local before

	before=$(copy_field /journaled/member Lease)
	check "the leader's file" released_shows journaled app "$QUARANTINED and .paused != null"
	rm journaled.db
	start_situation journaled
	await 30 released_shows journaled app ".phase == \"PAUSED\" and .ha.role == \"leader\" and $QUARANTINED"
	check "resume" kv_with journaled ctl resume app
	leased_copy_goes_on journaled "$before"
	contest_ends journaled
}

# Only the note shows that the copy is the route's own. The key was created and deleted
# after the checkpoint.
continue_noted() {
	rm noted.db
	check "delete" ectl old del /noted/landed
	start_situation noted app
	check "the copy is deleted" server_has new /noted/landed ''
	await 30 released_shows noted app '.keys == 1 and .foreign == 0 and .intents == 0'
}

continue_widened() {
	start_situation widened app-back
	check "the application's value" server_has old /widened/in/z "the application's"
	check "the other keys" server_has old /widened/in/0300 1
	put_at_server new /widened/in/z newer
	await 30 server_has old /widened/in/z newer
}

# backup_is_offered NAME WAY: this advice comes first, and a release continues the backup.
backup_is_offered() {
	start_situation "$1"
	await 30 released_shows "$1" backup '.phase == "HELD" and (.advice.ways | length > 0)'
	equal "the first advice" "\"$2\"" "$(released_shows "$1" backup '.advice.ways[0].name')"
	check "nothing is written" server_has new "/$1-backup/0002" 'at the old store'
	check "release" kv_with "$1" ctl release backup --hold "$(released_shows "$1" backup .hold | jq -r .)"
	await 30 server_has new "/$1-backup/0001" 'at the primary'
}
continue_repointed() { backup_is_offered repointed release; }
continue_readdressed() { backup_is_offered readdressed release; }
continue_put_back() { backup_is_offered put_back failover; }

# Without the notice, only the former cut row knows of the switch.
continue_retargeted() {
	equal "the routes" app "$("$KVMIRROR" status --state retargeted.db --json | jq -r '.routes[].name')"
	erase_switch /retargeted
	start_situation retargeted
	await 30 released_shows retargeted app '.phase == "HELD" and any(.advice.ways[]; .name == "rejoin")'
	equal "the routes" app "$("$KVMIRROR" status --state retargeted.db --json | jq -r '.routes[].name')"
	check "nothing is written" server_has alike /retargeted-other/0001 ''
	stop_agent
	sed -i "s|$(etcd_uri alike /retargeted-other)|$(etcd_uri new /retargeted)|" retargeted.yaml
	start_situation retargeted
	await 30 released_in_phase retargeted app CUT
}

continue_verified() {
	local current='.verify.outdated == false and .verify.changed == 1'

	check "as released" released_shows verified current "$current"
	still_shows verified outdated .verify.outdated
	start_situation verified
	refuse "the difference needs a person" 1 kv_with verified wait current --timeout 2m
	check "the current result" released_shows verified current "$current"
	await 30 released_shows verified outdated '.verify.outdated == false'
}

# Like every status row, the count lasts only until the next start, which counts again.
continue_left_out() {
	local counted='.left_out == 3 and (.left_out_reason | contains("left_out/0001"))'

	check "as released" released_shows left_out app "$counted"
	start_situation left_out
	await 30 released_shows left_out app ".phase == \"FOLLOWING\" and $counted"
}

saved_keys() { kv_with saved status "$1" --list replaced --json | jq -r .key | sort | paste -sd' '; }

continue_saved() {
	local when file

	for when in released opened; do
		[ $when = released ] || start_situation saved single routine
		file=$(released_shows saved single .replaced.file | jq -r .)
		[[ $file = *-single-*T*Z-replaced.sqlite ]] || fail "$when: not a file of its own: $file"
		check "its value" key_is "sqlite:$file" /0001 theirs
		file=$(released_shows saved routine .replaced.file | jq -r .)
		[[ $file =~ -routine-[0-9]{8}-replaced.sqlite$ ]] || fail "$when: not the file of a day: $file"
		check "its value" key_is "sqlite:$file" /0010 1
		equal "$when: the saved keys" "/0001, /0010" "$(saved_keys single), $(saved_keys routine)"
	done
}

for folder in "$HERE"/*/situations; do
	restore_situations "$folder"
	for situation in "${SITUATIONS[@]}"; do
		note "$situation"
		"continue_$situation"
		[ -z "${PROC_PID[agent]:-}" ] || stop_agent
	done
done
echo PASS
