#!/usr/bin/env bash
# test_route_names.sh: every command works with every valid name of a route, and
# so do the commands that messages suggest.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq curl sqlite3
need_etcd

cd "$T" || exit 1
mkdir bin
ln -s "$KVMIRROR_RELEASE" bin/kvmirror
PATH=$T/bin:$PATH

repeat_text() { printf "$1%.0s" $(seq "$2"); }
LONGEST=$(repeat_text 東 333)x
NAMES=("$(repeat_text 東 15)" a/b .. -x "- it's \"\$b\" 100%41?#\\" ROUTE "$LONGEST")

kv_named() { kvmirror "$1" -c run.yaml "${@:2}"; }
# json_route NAME SOURCE TARGET: a line of the configuration.
json_route() { jq -rn '"  - " + ({name: $ARGS.positional[0], source: $ARGS.positional[1], target: $ARGS.positional[2]} | tojson)' --args -- "$@"; }
# configure_names STATE SOURCE TARGET: a route for each name, below /N of both URIs.
configure_names() {
	local i

	printf 'state: %s\nroutes:\n' "$1"
	for i in "${!NAMES[@]}"; do
		json_route "${NAMES[i]}" "$2/$i" "$3/$i"
	done
}
name_in_phase() { kv_named status --json --route="$1" | jq -e --arg name "$1" ".routes[0] | .name == \$name and .phase == \"$2\""; }
caught_up() { check "wait" kv_named wait --timeout 60s -- "$1"; }
api() { curl -fsS --unix-socket "$(cat run.db-admin)" "$@"; }
# follow_advice WORDS [OPTION...]: runs the last output's command that begins with "kvmirror WORDS".
follow_advice() {
	local line

	line=$(grep -o "kvmirror $1 [^\`;]*" check.out | tail -n 1) || fail "no '$1' in: $(cat check.out)"
	check "$line" bash -c "$line ${*:2}"
}

note "one byte more is refused"
{ echo routes: && json_route "${LONGEST}x" sqlite:a.db sqlite:b.db; } >bad.yaml
refuse "check" 2 kvmirror check bad.yaml
said "bad.yaml:2: "
said "must not be longer than 1000 bytes"

note "a reload starts the routes"
OLD="sqlite:$T/old.db?prefix=" NEW="sqlite:$T/new.db?prefix="
for i in "${!NAMES[@]}"; do
	check "put" kvmirror store put "$OLD/$i" /k first
done
{ printf 'state: run.db\nroutes:\n' && json_route "kvmirror status" "$OLD/0" sqlite:other.db; } >run.yaml
agent_start agent run -c run.yaml
await 20 name_in_phase "kvmirror status" FOLLOWING
check "a name that looks like advice, in the log" grep -F '"route":"kvmirror status"' agent.log
configure_names run.db "$OLD" "$NEW" >run.yaml
check "reload" kv_named ctl reload

for i in "${!NAMES[@]}"; do
	name=${NAMES[i]}
	note "the name ${name:0:30}"
	caught_up "$name"
	check "diff" kv_named diff --route="$name"
	check "status --key" kv_named status --key /k --route="$name"
	equal "the API" "$name" "$(api -G --data-urlencode "route=$name" http://agent/api/v1/routes/- | jq -r .name)"
	check "metrics" api http://agent/metrics
	said "{route=$(jq -n --arg name "$name" '$name')"

	check "pause" kv_named ctl pause --route="$name"
	refuse "a paused route" 1 kv_named cutover --route="$name"
	if [ "$name" = "$LONGEST" ]; then
		check "resume" kv_named ctl resume "$name"
	else
		follow_advice "ctl resume"
	fi
	caught_up "$name"

	check "failover" kv_named failover --force --route="$name"
	check "a late write" kvmirror store put "$OLD/$i" /k "late $i"
	check "status" kv_named status --route="$name"
	follow_advice failover
	cp check.out rejoined
	look=$(sed -n 's/.*Look at the values first: //p' rejoined)
	[[ $look == *"sqlite:$T/run.db-saved-"* ]] || fail "the saved file's folder: $look"
	equal "the saved value" $'/k\t'"late $i" "$(bash -c "$look")"
	caught_up "$name-back"
	check "the reverse route" name_in_phase "$name-back" FOLLOWING
	cp rejoined check.out
	follow_advice cutover --quiet 0.1
	await 20 name_in_phase "$name" FOLLOWING
done

note "all routes together"
check "cutover" kv_named cutover --quiet 0.1 "${NAMES[@]/#/--route=}"
cp check.out switched
for name in "${NAMES[@]}"; do
	caught_up "$name-back"
done
grep -F "Go back:" switched >check.out
follow_advice cutover --quiet 0.1
proc_stop agent || fail "the agent ended with $?"

note "without an agent"
for name in "${NAMES[@]}"; do
	check "the saved status" kv_named status --route="$name"
	check "failover" kv_named failover --force --route="$name"
done

note "a name that fits is part of the saved file's name"
check "the file" ls "run.db-saved-${NAMES[0]}-"*.sqlite

note "routes that share a target, and whose names differ only at the end"
{
	printf 'state: shared.db\nroutes:\n'
	for i in 0 1 2; do
		check "put" kvmirror store put "$OLD/shared$i" "/k$i" v
		json_route "${LONGEST%x}$i" "$OLD/shared$i" sqlite:shared-target.db
	done
} >run.yaml
agent_start agent run -c run.yaml
for i in 0 1 2; do
	caught_up "${LONGEST%x}$i"
done
proc_stop agent || fail "the agent ended with $?"
equal "routes that know both others" 3 \
	"$(sqlite3 shared.db "SELECT count(*) FROM route WHERE length(CAST(filters AS BLOB)) > 2000")"

note "ha: another agent continues from the journal"
etcd_start e
for i in "${!NAMES[@]}"; do
	check "put" kvmirror store put "$(etcd_uri e "/old/$i")" /k first
done
for state in first second; do
	{ configure_names "$state.db" "$(etcd_uri e /old)" "$(etcd_uri e /new)" && echo 'ha: {}'; } >run.yaml
	agent_start "$state" run -c run.yaml
	for name in "${NAMES[@]}"; do
		await 30 name_in_phase "$name" FOLLOWING
	done
	[ "$state" = second ] || proc_stop first || fail "the agent ended with $?"
done
equal "first copies" "${#NAMES[@]}" "$(grep -c '"msg":"reconcile"' first.log)"
equal "full comparisons at the second agent" 0 "$(grep -c '"msg":"reconcile"' second.log)"
check "cutover" kv_named cutover --quiet 0.1 -- "${NAMES[@]}"
for name in "${NAMES[@]}"; do
	caught_up "$name-back"
done
echo PASS
