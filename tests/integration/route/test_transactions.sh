#!/usr/bin/env bash
# test_transactions.sh: a transaction of etcd or SQLite is one revision at the
# target, even if the route must read one of its keys first. Each row of the
# table is a route. The judge is the target's history, as etcdctl shows it.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need sqlite3 jq

# Each source begins with these keys. At a shared target, a later route has c.
START='a=0 b=0'
# Transactions are separated by commas, and `a=` is a delete. The last column has
# the target's keys at each of its next revisions.
#	row       | layout | splits | transactions          | revisions
TABLE='
	plain     | plain  | 0      | a= c=1,a=2 b=2        | b=0 c=1,a=2 b=2 c=1
	returns   | never  | 0      | a= b=1,a=2 b=2        | a=0 b=1,a=2 b=2
	moves     | pair   | 0      | a= c=1,a=2 c=         | b=0 c=1,a=2 b=0
	repeats   | pair   | 0      | a=0 b=1,a=2 b=2       | a=0 b=1,a=2 b=2
	overrides | shared | 0      | c=1 b=1,c=2 b=2       | a=0 b=1 c=1,a=0 b=2 c=2
	yields    | shared | 1      | c=1,c= b=2            | a=0 b=0 c=1,a=0 b=2 c=1,a=0 b=2 c=default'

etcd_start source
etcd_start target

# for_each_route FUNCTION: calls it with the columns of each row, and each KIND
# of source.
for_each_route() {
	local row

	for KIND in etcd sqlite; do
		while IFS='|' read -r row LAYOUT SPLITS TRANSACTIONS REVISIONS; do
			ROUTE=$KIND-$row
			"$1" </dev/null
		done < <(sed -E '/^$/d; s/^\s+//; s/ *\| */|/g' <<<"$TABLE")
	done
}

with_agent_yaml() { "$KVMIRROR_RELEASE" "$@" -c "$T/agent.yaml"; }

# commit_changes 'KEY=VALUE...': one transaction at the route's source.
commit_changes() {
	local change key value ops='' sql=''

	for change in $1; do
		key=/$ROUTE/${change%=*} value=${change#*=}
		if [ -n "$value" ]; then
			ops+="put $key $value"$'\n'
			sql+="INSERT OR REPLACE INTO kv(key, value) VALUES('/${change%=*}', '$value');"
		else
			ops+="del $key"$'\n'
			sql+="DELETE FROM kv WHERE key = '/${change%=*}';"
		fi
	done
	if [ "$KIND" = etcd ]; then
		check "$ROUTE: $1" ectl source txn <<<$'\n'"$ops"$'\n'
	else
		check "$ROUTE: $1" sqlite3 "$T/$ROUTE.db" "BEGIN IMMEDIATE; $sql COMMIT"
	fi
}

declare_route() {
	local from=sqlite:$T/$ROUTE.db to delete=owned

	to=$(etcd_uri target "/$ROUTE")
	if [ "$KIND" = etcd ]; then
		from=$(etcd_uri source "/$ROUTE")
	else
		check "a file" "$KVMIRROR_RELEASE" store put "$from" /a 0
	fi
	commit_changes "$START"
	[ "$LAYOUT" != never ] || delete=never
	{
		echo "  - {name: $ROUTE, source: '$from', target: '$to', delete: $delete}"
		case $LAYOUT in
		pair) echo "  - {name: $ROUTE-other, source: '$to', target: '$from'}" ;;
		shared) echo "  - {name: $ROUTE-other, source: '$(etcd_uri source /defaults)', target: '$to'}" ;;
		esac
	} >>"$T/agent.yaml"
}

await_copy_of_route() {
	check "$ROUTE catches up" with_agent_yaml wait --timeout 2m "$ROUTE"
	case $LAYOUT in
	pair | shared) check "$ROUTE-other catches up" with_agent_yaml wait --timeout 2m "$ROUTE-other" ;;
	esac
}

revision_of_target() { ectl target get / -w json | jq .header.revision; }

# keys_at_revision REVISION: the route's keys at the target; 0 is the present.
keys_at_revision() {
	ectl target get --prefix "/$ROUTE/" --rev "$1" | sed "s|^/$ROUTE/||" |
		paste -d= - - | paste -sd' '
}

shows_last_revision() { [ "$(keys_at_revision 0)" = "${REVISIONS##*,}" ]; }

# expect_revisions_after REVISION
expect_revisions_after() {
	local revision found=()

	await 30 shows_last_revision
	for revision in $(seq $(($1 + 1)) "$(revision_of_target)"); do
		found+=("$(keys_at_revision "$revision")")
	done
	equal "$ROUTE: the revisions" "$REVISIONS" "$(IFS=, && echo "${found[*]}")"
}

play_transactions() {
	local before transactions transaction

	before=$(revision_of_target)
	IFS=, read -ra transactions <<<"$TRANSACTIONS"
	for transaction in "${transactions[@]}"; do
		commit_changes "$transaction"
		await_copy_of_route
	done
	expect_revisions_after "$before"
}

check_split_counters() {
	equal "$ROUTE: the splits" "$SPLITS" "$(jq --arg name "$ROUTE" '[.routes[] |
		select(.name | startswith($name)).counters | .splits + .torn] | add' "$T/status.json")"
}

check "a default" ectl source put /defaults/c default
printf 'state: %s\nroutes:\n' "$T/agent.state" >"$T/agent.yaml"
for_each_route declare_route
agent_start agent run -c "$T/agent.yaml"
for_each_route await_copy_of_route
for_each_route play_transactions
with_agent_yaml status --json >"$T/status.json"
for_each_route check_split_counters

note "the values that were read have been saved"
for KIND in etcd sqlite; do
	equal "the kept copy" /a "$(logged_keys "$T/agent.state" "$KIND-returns")"
	equal "the default" /c "$(with_agent_yaml status "$KIND-overrides" --list replaced --json | jq -r .key)"
done
proc_stop agent || fail "the agent ended with $?"

note "the source changes the key again before the route has read it"
agent_has_stopped_itself() { grep -q '^State:.T' "/proc/${PROC_PID[agent]}/status"; }
for KIND in etcd sqlite; do
	ROUTE=$KIND-busy LAYOUT=never REVISIONS='a=1 b=1,a=2 b=2'
	printf 'state: %s\nroutes:\n' "$T/$ROUTE.state" >"$T/agent.yaml"
	declare_route
	check "the first copy" with_agent_yaml sync
	commit_changes 'a= b=kept'
	check "the delete" with_agent_yaml sync
	KVMIRROR_POINTS=apply.intent_saved=stop agent_start agent run -c "$T/agent.yaml"
	await_copy_of_route
	before=$(revision_of_target)
	commit_changes 'a=1 b=1'
	await 30 agent_has_stopped_itself
	commit_changes 'a=2 b=2'
	proc_thaw agent
	expect_revisions_after "$before"
	proc_stop agent || fail "the agent ended with $?"
done
echo PASS
