#!/usr/bin/env bash
# test_released_etcd.sh: primary marks and journals that a released version left
# in its servers (make_etcd.sh says which) are obeyed, with that version's state
# files and without them.
. "$(dirname "$0")/etcd.bash"
HERE=$(cd "$(dirname "$0")" && pwd)
. "$HERE/releases.bash"
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state

# restore_released FOLDER: both servers and the configurations, and no state files.
restore_released() {
	local server

	rm -f switched.db* ha.db* agent.log
	cp "$1"/*.yaml .
	for server in old new; do
		proc_kill $server
		gzip -dc "$1/$server.snapshot.gz" >snapshot
		etcd_restore $server snapshot
		etcd_launch $server
	done
	etcd_healthy old
	etcd_healthy new
}
# key_revisions PREFIX: the keys at the new store, with the revisions that wrote them.
key_revisions() { ectl new get --prefix "$1" -w json | jq -c '[.kvs[] | [.key, .mod_revision]]'; }

# Releases before 0.9 wrote no excludes into their marks.
release_has_excludes() { grep -q exclude switched.yaml; }

# The switch of /outer covers all of its subtrees except the excluded one.
excludes_are_spared() {
	release_has_excludes || return 0
	refuse "sync of a switched subtree" 2 "$KVMIRROR" sync "$(etcd_uri old /outer/out)" "$(etcd_uri new /outer/out)"
	put_at_server old /outer/in/2 'not switched'
	check "sync of the excluded subtree" "$KVMIRROR" sync "$(etcd_uri old /outer/in)" "$(etcd_uri new /outer/in)" \
		--state "$(mktemp -d -p "$T")/state.db"
	check "its key" server_has new /outer/in/2 'not switched'
}

# The agent copies the excluded subtree in the old direction, and the rest back.
excludes_steer() {
	release_has_excludes || return 0
	put_at_server old /outer/in/1 'not switched'
	put_at_server new /outer/out/1 'after the switch'
	await 30 server_has new /outer/in/1 'not switched'
	await 30 server_has old /outer/out/1 'after the switch'
}

# A single copy in the old direction is refused.
marks_protect() {
	local name

	for name in moved finished failed one two odd; do
		refuse "sync of $name" 2 "$KVMIRROR" sync "$(etcd_uri old /$name)" "$(etcd_uri new /$name)"
		grep -q "has been primary since" check.out || fail "no mark in: $(cat check.out)"
	done
	excludes_are_spared
}

# forget_lasts CONF ROUTE: after a release's --forget, the route mirrors its source,
# and a new failover outranks that decision. Older releases have no such route.
forget_lasts() {
	grep -q "$2" "$1.yaml" || return 0
	put_at_server old "/$2/2" 'after the rehearsal'
	await 30 server_has new "/$2/2" 'after the rehearsal'
	await 30 released_in_phase "$1" "$2" FOLLOWING
	check "the next failover" kv_with "$1" failover "$2" --force
	await 30 released_in_phase "$1" "$2" CUT
	refuse "sync of $2" 2 "$KVMIRROR" sync "$(etcd_uri old "/$2")" "$(etcd_uri new "/$2")"
	said "has been primary since"
}

# Each route runs in the direction of its last switch.
marks_steer() {
	local name saved

	for name in moved finished failed one two odd pending; do
		put_at_server new /$name/2 'after the switch'
	done
	put_at_server old /returned/2 'after the return'
	agent_start agent run -c switched.yaml
	for name in moved one two "$ODD" pending; do
		await 30 released_in_phase switched "$name-back" FOLLOWING
		await 30 server_has old "/${name/$ODD/odd}/2" 'after the switch'
		check "$name is cut" released_in_phase switched "$name" CUT
	done
	equal "pending marks" 0 "$(ectl new get --prefix /.kvmirror/primary | grep -c '"way_back":"pending"')"
	await 30 server_has new /returned/2 'after the return'
	await 30 released_shows switched finished '.phase == "CUT" and .primary.way_back == "finished"'
	await 30 released_shows switched failed '.phase == "CUT" and .primary.way_back == "waiting"'
	for name in finished failed; do
		equal "$name: the primary" 'after the switch' "$(server_value new /$name/2)"
		equal "$name: the old store" 2 "$(server_value old /$name/2)"
	done

	check "rejoin" kv_with switched failover failed --rejoin --save "$T/switched.db-saved"
	saved=$("$KVMIRROR" store get sqlite:switched.db-saved /1)
	equal "the saved value" 'only at the old store' "$saved"
	await 30 server_has old /failed/1 1
	for name in one-back two-back; do
		await 60 released_shows switched "$name" '.lag_ms < 5000'
	done
	check "a group switches back" kv_with switched cutover one two --back --quiet 0.1
	put_at_server old /two/3 'after the return'
	await 30 server_has new /two/3 'after the return'
	excludes_steer
	forget_lasts switched rehearsed
	stop_agent
}

# journals_go_on HOLD: the next leader knows all that the last one knew.
journals_go_on() {
	local app=app/$ODD before

	before=$(key_revisions /app/)
	: >agent.log
	agent_start agent run -c ha.yaml
	await 30 released_in_phase ha "$app" FOLLOWING
	check "wait" kv_with ha wait "$app" --timeout 2m
	equal "nothing is written again" "$before" "$(key_revisions /app/)"
	await 30 released_shows ha "$app" '.keys == 41 and .foreign == 1 and .conflicts == 1 and .intents == 0'
	equal "one comparison, for the default of leases" 1 "$(grep -cF "\"msg\":\"reconcile\",\"route\":\"$app\"" agent.log)"
	check "delete" ectl old del /app/odd/landed
	await 30 server_has new /app/odd/landed ''
	equal "a foreign key" theirs "$(server_value new /app/odd/foreign)"

	await 30 released_in_phase ha paused PAUSED
	equal "the target of a paused route" 1 "$(server_value new /paused/1)"
	check "resume" kv_with ha ctl resume paused
	await 30 server_has new /paused/1 'during the pause'

	await 30 released_in_phase ha wiped HELD
	equal "the keys of a held route" 40 "$(key_revisions /wiped/ | jq length)"
	check "release, by the old ID" kv_with ha ctl release wiped --hold "$1"
	await 30 kv_with ha diff wiped
	forget_lasts ha drilled
	stop_agent
}

# The notice at the old store is enough to refuse the old direction.
notices_protect() {
	check "remove the marks" ectl new del --prefix /.kvmirror/primary/
	refuse "sync without a mark" 2 "$KVMIRROR" sync "$(etcd_uri old /moved)" "$(etcd_uri new /moved)"
}

outer_has_mark() { ectl new get --prefix /.kvmirror/primary/ | grep -F '"/outer/"'; }

# After notices_protect, an agent restores the mark with the notice's excludes.
notices_keep_excludes() {
	release_has_excludes || return 0
	agent_start agent run -c switched.yaml
	await 30 outer_has_mark
	excludes_steer
	stop_agent
	excludes_are_spared
}

# cards_are_read FILE: an agent stands by if that card has its route under another name.
cards_are_read() {
	local key value

	while read -r key value; do
		base64 -d <<<"$value" | ectl new put "$key" >/dev/null || fail "put $key"
	done < <(jq -r '"\(.key | @base64d) \(.value)"' "$1")
	sed -i 's/"paused"/"renamed"/' ha.yaml
	agent_start agent run -c ha.yaml
	await 30 released_shows ha renamed '.phase == "STANDBY" and (.health.reason | test("another name"))'
	stop_agent
}

select_releases etcd
for release in "${RELEASES[@]}"; do
	folder=$release/etcd
	note "$folder, with its state files"
	restore_released "$folder"
	gzip -dc "$folder/switched.db.gz" >switched.db
	gzip -dc "$folder/ha.db.gz" >ha.db
	marks_steer
	journals_go_on "$(cat "$folder/hold")"

	if [ -e "$folder/cards.json" ]; then
		note "$folder, with only its notices"
		restore_released "$folder"
		notices_protect
		notices_keep_excludes
	fi

	note "$folder, without them"
	restore_released "$folder"
	marks_protect
	marks_steer
	journals_go_on "$(cat "$folder/hold")"
	if [ -e "$folder/cards.json" ]; then
		cards_are_read "$folder/cards.json"
	fi
done
echo PASS
