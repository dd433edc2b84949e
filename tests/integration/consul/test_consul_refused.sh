#!/usr/bin/env bash
# test_consul_refused.sh: a Consul that refuses a whole transaction because of one
# name. Such keys are quarantined, and the others are copied. The relay that plays
# this server also shows which requests a dry run sends.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_consul
need jq
need python3
cd "$T"
consul_start c
free_ports 1
NEW=consul://127.0.0.1:${PORTS[0]} OLD=$(consul_uri c)
proc_start relay python3 "$FIXTURES/../tools/consul_relay.py" "${PORTS[0]}" "${CONSUL_PORT[c]}"
await 30 grep -q listening relay.log
ODD=('a%20b' 'k120 ' 'k120/../x' 'taboo')
REASON='the server refuses this name'

# change_names VERB FOLDER VALUE NAME...: one transaction, which bypasses the relay.
change_names() {
	check "$1 $2" consul_call c PUT /v1/txn "$(jq -nc --arg verb "$1" --arg dir "$2/" --arg value "$3" \
		'$ARGS.positional | map({KV: {Verb: $verb, Key: ($dir + .), Value: ($value | @base64)}})' --args "${@:4}")"
	said '"Errors":null'
}
# counts_values FOLDER VALUE N
counts_values() {
	consul_call c GET "/v1/kv/$1/?recurse" |
		jq -se --arg value "$2" "flatten | map(select(.Value == (\$value | @base64))) | length == $3"
}
# lists_refused ROUTE NAME...: exactly these keys are quarantined, for their names.
lists_refused() {
	kv_here status "$1" --list quarantine --json |
		jq -se --arg why "$REASON" '[.. | objects | select(.reason?)] |
			all(.reason | contains($why)) and map(.key[1:]) == ($ARGS.positional | sort)' --args "${@:2}"
}

note "a first copy in both directions, with ha"
change_names set app one k{100..150} "${ODD[@]}" frozen
cat >run.yaml <<-END
	state: $T/run.state
	ha: {ttl: 60s}
	routes:
	  - {name: from, source: "$NEW/app", target: "$OLD/from"}
	  - {name: to, source: "$OLD/app", target: "$NEW/to"}
END
start_here
await 60 counts_values to one 51
await 60 lists_refused to "${ODD[@]}" frozen
await 60 is_phase from FOLLOWING

note "changes and deletes"
change_names set app two k{100..150} "${ODD[@]}" 'new '
await 60 counts_values from two 51
await 60 counts_values to two 51
await 60 lists_refused from "${ODD[@]}" 'new '
change_names delete app '' k100 k150 'k120 '
await 60 counts_values from two 49
await 60 counts_values to two 49
await 60 lists_refused to 'a%20b' 'k120/../x' taboo frozen 'new '

note "known names are not searched for again"
change_names set app settled k122
await 60 counts_values from settled 1
await 60 counts_values to settled 1
before=$(grep -c '^400 .*:app/' relay.log)
change_names set app three k121
await 60 counts_values from three 1
await 60 counts_values to three 1
equal "refused reads" "$before" "$(grep -c '^400 .*:app/' relay.log)"

note "the quarantine ends once the keys are gone"
change_names delete app '' "${ODD[@]}" frozen 'new '
await 60 lists_refused to
refuse "verify" 1 kv_here ctl verify from --wait
said '5 keys not copied'
check "reconcile" kv_here ctl reconcile from
await 60 lists_refused from
check "wait" kv_here wait from
stop_agent
equal "writes without the fence" "" "$(grep -E ' (cas|delete|delete-cas):to/' relay.log |
	grep -v 'kvmirror check-index:.kvmirror/')"

note "reads by name, and diff"
change_names set app one "${ODD[@]}"
refuse "get" 3 "$KVMIRROR" store get "$NEW/app" /taboo
said "key /taboo cannot be read: $REASON"
refuse "diff" 1 "$KVMIRROR" diff "$OLD/app" "$NEW/app"
said_like '^unreadable /a%2520b'
said "$REASON"

note "an upgrade while such keys are mirrored"
touch old
change_names set few one a 'b ' c 'd ' {e..z}
cat >run.yaml <<-END
	state: $T/few.state
	routes:
	  - {name: from, source: "$NEW/few", target: "$OLD/few-from"}
	  - {name: to, source: "$OLD/few", target: "$NEW/few-to"}
END
start_here
for route in from to; do
	await 60 counts_values few-$route one 26
	await 60 is_phase $route FOLLOWING
done
rm old
change_names delete few '' a 'b '
change_names set few two c 'd '
for route in from to; do
	await 60 counts_values few-$route two 1
	await 60 lists_refused $route 'b ' 'd '
	await 60 counts_values few-$route one 24 # both keep their copies
done
stop_agent

note "a folder whose name is refused in paths, in a tree that is watched in sections"
for i in {1..5}; do
	change_names set wide one "k$i"{10..59}
done
change_names set wide odd taboo/{10..49}
agent_start wide sync "$NEW/wide" "$OLD/narrow" --state wide.state --follow
await 60 counts_values narrow one 250
for value in two three; do
	change_names set wide $value k110
	await 60 counts_values narrow $value 1
done
proc_stop wide || fail "sync ended with $?"

note "a proxy that refuses plain names too"
mkdir large
head -c 500000 /dev/zero >large/value
# blames_nobody PATTERN SOURCE TARGET
blames_nobody() {
	echo "$1" >refuse
	: >relay.log
	rm -f proxy.state*
	refuse "$1" 3 "$KVMIRROR" sync "$2" "$3" --state proxy.state
	said 'answers 400: Bad Request'
	! grep -E "quarantine|refuses" check.out || fail "$1: a key is blamed"
	[ "$(grep -c '^400' relay.log)" -le 20 ] || fail "$1: the search does not give up"
	rm refuse
}
blames_nobody ':to/' "$NEW/to" "$OLD/none"
blames_nobody ' cas:' "$OLD/to" "$NEW/none"
blames_nobody 'PUT /v1/kv' dir:large "$NEW/none"

note "a dry run asks for the limit only if a value is large"
check "small values" "$KVMIRROR" sync "$OLD/to" "$NEW/none" --state dry.state --dry-run
equal "oversized requests" 0 "$(grep -c '^oversized' relay.log)"
head -c 600000 /dev/zero >large/very
refuse "large values" 1 "$KVMIRROR" sync dir:large "$NEW/none" --state dry.state --dry-run
said_like '^quarantine /very.*over the limit of 524288'
equal "oversized requests" 1 "$(grep -c '^oversized' relay.log)"

echo PASS
