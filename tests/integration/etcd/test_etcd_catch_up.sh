#!/usr/bin/env bash
# test_etcd_catch_up.sh: the target is down while the source gets more than 20,000
# revisions. They take a while to write, so several agents share one outage.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/past.bash"
need_etcd
need curl jq sqlite3
cd "$T" || exit 1

# follow_app NAME TARGET [LINE]: an agent copies /app to /NAME at that server.
follow_app() {
	mkdir "$1"
	cat >"$1.yaml" <<-END
		state: $1/state.db
		${3:-}
		routes:
		- name: app
		  source: $(etcd_uri e /app)
		  target: $(etcd_uri "$2" "/$1")
		  delete: all
		  max_delete: 5
	END
	agent_start "$1" run -c "$1.yaml"
	check "the first copy" "$KVMIRROR" wait app -c "$1.yaml"
}

lose_keys_in_a_restore() {
	check "snapshot" ectl e snapshot save snapshot
	put_many e /app/lost 20
	follow_app restored second
	proc_kill second
	proc_kill e
	etcd_restore e snapshot
	etcd_restart e
}

# Each transaction of new keys fills a batch. A route reads four of them, and then
# none of the later changes. Only those count as missed, so it must get there first.
write_all_night() {
	local before

	before=$(ectl e get /app -w json | jq .header.revision)
	put_many e /app/new 1000 1000
	await 30 conf_shows running ".seen >= $before + 4"
	check "heartbeats" curl -fsS --noproxy '*' --parallel \
		-d "{\"key\": \"$(printf /app/heartbeat | base64)\"}" \
		"http://$(etcd_endpoints e)/v3/kv/put?[1-20100]"
	check "delete" ectl e del --prefix /app/old/
}

has_caught_up_alone() {
	await 30 grep -q "a full scan is faster" "$1.log"
	check "$1: wait" "$KVMIRROR" wait app -c "$1.yaml"
	equal "$1: new keys" 1000 "$(count_at_etcd target "/$1/new/")"
	equal "$1: deleted keys" 0 "$(count_at_etcd target "/$1/old/")"
	equal "$1: foreign keys" 10 "$(count_at_etcd target "/$1/foreign/")"
	check "$1: the warning" grep -q 'max_delete does not hold.*"keys":100}' "$1.log"
	equal "$1: logged values" 100 "$(logged_keys "$1/state.db" | wc -w)"
}

etcd_start e
etcd_start target
etcd_start second
put_many e /app/old 100
lose_keys_in_a_restore
follow_app running target
follow_app ha target "ha: {ttl: 3s}"
follow_app stopped target
stop_cleanly stopped
put_many target /running/foreign 10
put_many target /ha/foreign 10
put_many e /quiet 1
echo "{state: quiet.db, routes: [{name: app, source: '$(etcd_uri e /quiet)', target: 'sqlite:copy.db'}]}" >quiet.yaml
agent_start quiet run -c quiet.yaml
check "the first copy" "$KVMIRROR" wait app -c quiet.yaml

proc_kill target
write_all_night
await 30 conf_shows ha '.ha.role != "leader"'
etcd_restart target
etcd_restart second
agent_start stopped run -c stopped.yaml

note "the checkpoint of a quiet tree keeps up, although this etcd reports no progress"
await 30 conf_shows quiet '.saved > 10000'

has_caught_up_alone running
has_caught_up_alone ha

await 30 conf_shows stopped '.phase == "HELD"'
equal "after a stop, deletes wait" 100 "$(count_at_etcd target /stopped/old/)"
await 30 conf_shows restored '.phase == "HELD"'
equal "after a restore, they do too" 20 "$(count_at_etcd second /restored/lost/)"
