#!/usr/bin/env bash
# test_consul_recovery.sh: what a restore of Consul leaves behind looks like ordinary
# changes. A route saves or waits in just the cases that could be one.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_consul
need jq sqlite3
cd "$T" || exit 1
consul_start c
cat >run.yaml <<-END
	state: run.db
	routes:
	  - {name: queue, source: "$(consul_uri c /queue)", target: "sqlite:queue.db"}
	  - {name: app, source: "$(consul_uri c /app)", target: "sqlite:app.db", rollback: hold}
	  - {name: out, source: "sqlite:pair.db", target: "$(consul_uri c /pair)", rollback: hold}
	  - {name: in, source: "$(consul_uri c /pair)", target: "sqlite:pair.db", rollback: hold}
END
# The snapshot meets each of these routes in another situation.
OTHERS=(revived grown reloaded compared edited small)
for name in "${OTHERS[@]}"; do
	echo "  - {name: $name, source: '$(consul_uri c "/$name")', target: 'sqlite:$name.db', rollback: hold}"
done >>run.yaml
# A second agent starts after the refill. Like a restarted one, it does not know of it.
mkdir second
cat >second/run.yaml <<-END
	state: run.db
	routes:
	  - {name: revived, source: "$(consul_uri c /revived)", target: "sqlite:revived.db"}
	  - {name: grown, source: "$(consul_uri c /grown)", target: "sqlite:grown.db"}
END

# commit_to_consul KEY=VALUE...: one transaction. A bare KEY is deleted.
commit_to_consul() {
	jq -n '[$ARGS.positional[] | split("=") | {KV: {Key: .[0],
		Verb: (if .[1] then "set" else "delete" end), Value: (.[1] // "" | @base64)}}]' --args "$@" >txn
	check "transaction" curl -fsS -X PUT -d @txn "http://$(consul_host c)/v1/txn"
}
await_caught_up() {
	local route

	for route in "$@"; do
		check "wait" "$KVMIRROR_RELEASE" wait "$route" -c run.yaml --timeout 2m
	done
}
change_queue() { commit_to_consul "${@/#/queue/}" && await_caught_up queue; }
# all_values_are FILE VALUE
all_values_are() { [ "$(sqlite3 "$1" 'SELECT DISTINCT CAST(value AS TEXT) FROM kv')" = "$2" ]; }
pair_has_in_consul() { [ "$(consul_call c GET '/v1/kv/pair/k12?raw')" = "$1" ]; }
count_saved_settings() {
	{ kv_here status "$1" --list replaced --json | jq -r .key && logged_keys run.db "$1"; } |
		xargs -n 1 | sort -u | grep -c ^/k
}
count_suspected() { grep -c "\"route\":\"$1\".*snapshot was probably restored" agent.log; }

commit_to_consul revived/early=last-night
# The snapshot's other indexes must be above those of a young cluster.
curl -sS -X PUT -d v "http://$(consul_host c)/v1/kv/filler[1-300]" >/dev/null
commit_to_consul queue/setting=1 {app,pair}/k{1..12}=first
put_key sqlite:pair.db /k1 first
start_here
await_caught_up queue app in out

note "any delete may be a restore's, so even young keys are logged"
for change in older=1 'twin=1 other-twin=1' older twin newest=1 newest \
	before-beat=1 beat=1 'before-beat beat=2' before-new=1 'before-new new=1'; do
	# shellcheck disable=SC2086
	change_queue $change
done
equal "logged" "/before-beat /before-new /newest /older /twin" "$(logged_keys run.db queue)"

note "so is a key that is deleted and created again between two rounds"
for change in 'older=1 twin=1' 'older older=2' beat=3 beat=4 reused=1 'reused reused=2'; do
	# shellcheck disable=SC2086
	change_queue $change
done
equal "logged" "/before-beat /before-new /newest /older /older /reused /twin" "$(logged_keys run.db queue)"
check "no comparison" conf_shows run '.counters.reconciles == 1 and .health.level == "fine"'
equal "warnings" 0 "$(grep -c '"warn".*saved' agent.log)"

note "on an ordinary day, a rewrite of the whole tree is copied"
commit_to_consul {app,pair}/k{1..12}=last-night
await 30 all_values_are app.db last-night
commit_to_consul {revived,grown,reloaded,compared,edited}/k{1..12}=last-night small/k{1..3}=last-night
consul_call c GET /v1/snapshot >snapshot
commit_to_consul {revived,grown,reloaded,compared,edited}/k{1..12}=today
commit_to_consul revived/early grown/job{1..13}=today
commit_to_consul {app,pair}/k{1..12}=today small/k{1..3}=today
await_caught_up app in "${OTHERS[@]}"

note "Consul starts empty, and is refilled"
consul_kill c
rm -r data-c
consul_restart c
for name in app "${OTHERS[@]}"; do
	await 60 release_phase_is "$name" HELD
done
equal "a proven loss is no deployment" 0 "$(kv_here status app | grep -c deployment)"
for name in app "${OTHERS[@]}"; do
	check "refill" kv_here refill "$name"
done
await 60 pair_has_in_consul today
await_caught_up app out in

note "a pair saves what it replaces just after its refill"
commit_to_consul pair/k1=changed
await_caught_up in
equal "logged" /k1 "$(logged_keys run.db in)"

note "neither a rewrite of most keys counts, nor one by the pair itself"
commit_to_consul app/k{1..11}=noon
await_caught_up app
commit_to_consul app/k12=noon
file_sql pair.db "UPDATE kv SET value = 'noon'"
await_caught_up app out in
equal "false alarms" 0 "$(count_suspected '.*')"

note "a changed setting still leaves a client's edit alone"
put_key sqlite:reloaded.db /k1 mine
sed -i 's|name: reloaded,|& exclude: [/other],|' run.yaml
check "reload" kv_here ctl reload
refuse "it needs a person" 1 kv_here wait reloaded --timeout 2m
check "the edit" key_is sqlite:reloaded.db /k1 mine
put_key sqlite:reloaded.db /k1 today

note "then the snapshot is restored"
await_caught_up "${OTHERS[@]}"
for name in compared edited; do
	check "pause" kv_here ctl pause $name
	await 30 release_phase_is $name PAUSED
done
cd second || exit 1
agent_start second run -c run.yaml
await_caught_up revived grown
cd "$T" || exit 1
check "restore" curl -fsS -T snapshot "http://$(consul_host c)/v1/snapshot"
await 30 release_phase_is app HELD
check "status" kv_here status app
said "a deployment that rewrites every key"
check "the standby" all_values_are app.db noon
await 60 pair_has_in_consul noon
check "the pair" all_values_are pair.db noon
for name in revived grown reloaded; do
	await 30 release_phase_is $name HELD
	check "$name" all_values_are $name.db today
done
check "reconcile" kv_here ctl reconcile compared
check "resume" kv_here ctl resume compared
await_caught_up compared
equal "saved by the comparison" 12 "$(count_saved_settings compared)"
sed -i 's|name: edited,|& exclude: [/other],|' run.yaml
check "reload" kv_here ctl reload
check "resume" kv_here ctl resume edited
await_caught_up edited
equal "saved after an edit" 12 "$(count_saved_settings edited)"

note "a route that does not recognize the snapshot still saves the newer values"
await 30 all_values_are small.db last-night
equal "saved" 3 "$(count_saved_settings small)"
cd second || exit 1
for name in revived grown; do
	await 30 all_values_are $name.db last-night
	await_caught_up $name
	equal "saved by the second agent's $name" 12 "$(count_saved_settings $name)"
done
check "stop" proc_stop second
stop_agent
echo PASS
