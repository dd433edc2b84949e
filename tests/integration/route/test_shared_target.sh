#!/usr/bin/env bash
# test_shared_target.sh: two routes gather two sources in one target prefix, at
# each kind of server. If both sources have a key, the first route wins. When its
# source deletes the key, the other's value is put.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/targets.bash"

AGENT=agent

put_at_root() { ectl e put "/$1" "$2" >/dev/null || fail "put $1"; }
del_at_root() { ectl e del "/$1" >/dev/null || fail "del $1"; }

# all_targets_have KEY VALUE: at each target.
all_targets_have() {
	local kind

	for kind in $KINDS; do
		[ "$(value "$kind" "$1")" = "$2" ] || return 1
	done
}
# value_stays KEY VALUE: also behind what was written to both sources before.
PASSED=0
value_stays() {
	PASSED=$((PASSED + 1))
	put_at_root one/passed-one $PASSED
	put_at_root two/passed-two $PASSED
	await 30 all_targets_have /passed-one $PASSED
	await 30 all_targets_have /passed-two $PASSED
	all_targets_have "$1" "$2" || fail "$1 is not '$2' everywhere"
}

# gather_conf FIRST SECOND [OPTION: VALUE]: routes from /FIRST and from /SECOND.
gather_conf() {
	local source

	echo "state: $T/state" >conf.yaml
	echo routes: >>conf.yaml
	for source in "$1" "$2"; do
		cat >>conf.yaml <<-END
			  - {name: $source-etcd, source: '$(etcd_uri e "/$source")', target: '$(etcd_uri e /t)'${3:-}}
			  - {name: $source-zk, source: '$(etcd_uri e "/$source")', target: '$(zk_uri z /t)'${3:-}}
			  - {name: $source-consul, source: '$(etcd_uri e "/$source")', target: '$(consul_uri c /t)'${3:-}}
		END
	done
}
start_six_routes() {
	agent_start "$AGENT" run -c conf.yaml
	await 30 six_follow
}
six_follow() {
	[ "$(phases_of -c conf.yaml | grep -c ': FOLLOWING')" = 6 ]
}
# sum FIELD: over all routes.
sum() {
	"$KVMIRROR_RELEASE" status -c conf.yaml --json | tr '{' '\n' |
		sed -n "s/.*\"$1\":\([0-9]*\).*/\1/p" | awk '{ n += $1 } END { print n }'
}

zk_do z <<<"null /t"
gather_conf one two
note "both have it from the start: the first one's value, and no conflict"
put_at_root one/shared 1
put_at_root two/shared 2
put_at_root one/a 1
put_at_root two/b 2
start_six_routes
value_stays /shared 1
all_targets_have /a 1 || fail /a
all_targets_have /b 2 || fail /b
equal conflicts 0 "$(sum conflicts)"
equal "foreign keys" 0 "$(sum foreign)"
"$KVMIRROR" status -c conf.yaml --key /shared >out || fail "status: $?"
equal "who yields" 3 "$(grep -c "another route writes it" out)"

"$KVMIRROR" status -c conf.yaml >out || fail "status: $?"
equal "an overridden key causes no warning" "6 routes are fine." "$(<out)"

note "the second source changes it: nothing"
put_at_root two/shared 22
value_stays /shared 1

note "the first source deletes it: the second one's value"
del_at_root one/shared
await 30 all_targets_have /shared 22
put_at_root two/shared 23
await 30 all_targets_have /shared 23

note "the first source has it again"
put_at_root one/shared 11
await 30 all_targets_have /shared 11
value_stays /shared 11
! grep "replaced values are saved" "$T/$AGENT.log" || fail "an override is logged as a loss"
equal "the overridden value is saved" 23 "$("$KVMIRROR" store get "sqlite:$(echo "$T"/state-saved-one-etcd-*.sqlite)" /shared)"

note "the second deletes it, and the first: then it is gone"
del_at_root two/shared
value_stays /shared 11
del_at_root one/shared
await 30 all_targets_have /shared ""

note "the first one deletes what the second has changed, while the agent is killed"
put_at_root one/late 1
put_at_root two/late 2
value_stays /late 1
proc_kill "$AGENT"
put_at_root two/late 22
del_at_root one/late
start_six_routes
await 30 all_targets_have /late 22
value_stays /late 22

note "policies are for what users write"
stop_current
put_at_root one/late 1
gather_conf one two ", conflict: target-wins"
start_six_routes
await 30 all_targets_have /late 1
value_stays /late 1
del_at_root one/late
await 30 all_targets_have /late 22
stop_current
put_at_root one/late 1
gather_conf one two ", conflict: stop"
start_six_routes
await 30 all_targets_have /late 1
del_at_root one/late
await 30 all_targets_have /late 22
equal conflicts 0 "$(sum conflicts)"

note "the other order, by a reload"
stop_current
gather_conf one two ", conflict: target-wins"
start_six_routes
put_at_root one/late 1
await 30 all_targets_have /late 1
value_stays /late 1
gather_conf two one ", conflict: target-wins"
"$KVMIRROR" ctl reload -c conf.yaml >out || fail "reload: $?"
equal "reordered routes" 6 "$(grep -c '^  reordered: ' out)"
"$KVMIRROR" ctl reload -c conf.yaml >out || fail "reload: $?"
grep -q "no route is affected" out || fail "$(cat out)"
await 30 all_targets_have /late 22
value_stays /late 22
gather_conf one two
proc_signal "$AGENT" HUP
await 30 all_targets_have /late 1
gather_conf two one
proc_signal "$AGENT" HUP
await 30 all_targets_have /late 22
value_stays /late 22
del_at_root two/late
await 30 all_targets_have /late 1
equal "foreign keys" 0 "$(sum foreign)"
stop_current

note "a key that its owner excludes is saved and replaced, or stays"
put_at_root two/late 22
gather_conf two one ", conflict: stop"
start_six_routes
await 30 all_targets_have /late 22
value_stays /late 22
saves_of_late() { "$KVMIRROR" status -c conf.yaml --list replaced | grep -c /late; }
saves=$(saves_of_late)
sed -i '/name: two-/ s|}$|, exclude: [/late, /b]}|' conf.yaml
proc_signal "$AGENT" HUP
await 30 all_targets_have /late 1
value_stays /b 2
equal "saved values" $((saves + 3)) "$(saves_of_late)"
equal conflicts 0 "$(sum conflicts)"
stop_current

note "an override of a client's value gets a warning"
gather_conf one two
start_six_routes
put_at_root two/edited 2
value_stays /edited 2
warnings() { grep -c "warn.*replaced values are saved.*one-etcd.*restore" "$T/$AGENT.log"; }
before=$(warnings)
put_at_root t/edited client
put_at_root one/edited 1
value_stays /edited 1
stop_current
equal warnings $((before + 1)) "$(warnings)"

note "a failover names the route that keeps writing, and its values stay"
gather_conf one two
start_six_routes
await 30 all_targets_have /late 1
"$KVMIRROR" failover one-etcd --force -c conf.yaml >out || fail "failover: $?"
grep -q "'two-etcd' will keep writing" out || fail "$(cat out)"
put_at_root two/b 3
await 30 all_targets_have /b 3
all_targets_have /late 1 || fail "the failover has replaced /late"
stop_current
"$KVMIRROR" status one-etcd -c conf.yaml >out
grep -q "refused until you remove" out || fail "$(cat out)"

note "check says who shares a target, and who wins"
gather_conf two one
"$KVMIRROR" check -c conf.yaml >out || fail "check: $?"
grep -q "two-zk.*one-zk" out || fail "$(cat out)"
note done
