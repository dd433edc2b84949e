#!/usr/bin/env bash
# test_released_consul.sh: routes whose URIs have dc= continue from the state
# files and the journal of a released version (see make_consul.sh).
. "$(dirname "$0")/consul.bash"
HERE=$(cd "$(dirname "$0")" && pwd)
. "$HERE/releases.bash"
cd "$T" || exit 1

# restore_dc FOLDER: the server and the configurations, and no state files.
restore_dc() {
	rm -f ./*.db*
	cp "$1"/*.yaml .
	check "restore" curl -fsS -T "$1/snapshot" "http://$(consul_host c)/v1/snapshot"
	consul_ready c
}

# Only a route that has its ledger deletes the copy, and updates without a conflict.
ledger_goes_on() {
	check "delete" consul_call c DELETE "/v1/kv/old/$1/1"
	put_in_dc "/old/$1/2" newer
	agent_start agent run -c "$1.yaml"
	check "wait" kv_with "$1" wait "$1" --timeout 2m
	check "the delete" dc_has "/new/$1/1" ''
	check "the update" dc_has "/new/$1/2" newer
	check "a foreign key" dc_has "/new/$1/foreign" theirs
	await 30 released_shows "$1" "$1" '.keys == 9 and .foreign == 1 and .conflicts == 0
		and .counters.puts == 11 and .store_change == null'
	stop_agent
}

select_releases consul
for release in "${RELEASES[@]}"; do
	folder=$release/consul
	note "$folder, with its state files"
	restore_dc "$folder"
	for name in plain ha; do
		gzip -dc "$folder/$name.db.gz" >$name.db
		ledger_goes_on $name
	done

	note "$folder, with only its journal"
	restore_dc "$folder"
	ledger_goes_on ha
done
echo PASS
