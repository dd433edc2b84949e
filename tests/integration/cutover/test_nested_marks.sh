#!/usr/bin/env bash
# test_nested_marks.sh: which subtrees the mark of an outer route protects, from etcd
# to Consul, when its excludes change or an older version has written it.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_consul
need jq

cd "$T" || exit 1
export XDG_STATE_HOME=$T/states
etcd_start old
consul_start new

# write_nested ROOT EXCLUDES [INNER]: the route of ROOT, and that of ROOT/INNER.
write_nested() {
	cat >run.yaml <<-YAML
		state: $1.state
		routes:
		  - {name: outer, source: '$(etcd_uri old "/$1")', target: '$(consul_uri new "/$1")', exclude: [$2]}
	YAML
	[ -z "${3:-}" ] ||
		echo "  - {name: inner, source: '$(etcd_uri old "/$1/$3")', target: '$(consul_uri new "/$1/$3")'}" >>run.yaml
}
consul_store() { "$KVMIRROR_RELEASE" store "$1" "$(consul_uri new)" "${@:2}"; }
new_has() { [ "$(consul_store get "$1")" = "$2" ]; }
old_has() { [ "$(ectl old get "$1" --print-value-only)" = "$2" ]; }
copy_subtree() { "$KVMIRROR" sync "$(etcd_uri old "$1")" "$(consul_uri new "$1")" "${@:2}"; }
is_protected() {
	refuse "a copy of $1" 2 copy_subtree "$@"
	said "has been primary since"
}
# drop_lists URI: leaves the marks and notices as versions up to 0.8 write them.
drop_lists() {
	local key value

	"$KVMIRROR_RELEASE" store tree "$1" | grep '"exclude"' | cut -f1 >listing
	[ -s listing ] || fail "no record in $1 has a list"
	while read -r key; do
		value=$("$KVMIRROR_RELEASE" store get "$1" "$key" | jq -c 'del(.exclude)')
		check "put $key" "$KVMIRROR_RELEASE" store put "$1" "$key" "$value"
	done <listing
}
for key in /{edited,older}/{,in/,later/}key; do
	check "put $key" ectl old put "$key" 1
done

note "only what was excluded at the switch is left out"
write_nested edited "'/in/**'"
start_here
check "wait" kv_here wait outer
check "cutover" kv_here cutover outer --quiet 0.1
stop_agent
write_nested edited "'/in/**', '/later/**'"
check "a job" kv_here sync outer-back
check "the excluded subtree" copy_subtree /edited/in
is_protected /edited/in --prefix-value copy
is_protected /edited/later

note "a job that lacks the exclude takes it out of the mark, for good"
write_nested edited ""
check "a job" kv_here sync outer-back
write_nested edited "'/in/**'"
check "another job" kv_here sync outer-back
is_protected /edited/in

note "both routes copy back after the switches of an older version"
write_nested older "/in, '/in/**'" in
start_here
check "wait" kv_here wait outer
check "cutover" kv_here cutover inner --quiet 0.1
check "cutover" kv_here cutover outer --quiet 0.1
stop_agent
drop_lists "$(consul_uri new)"
drop_lists "$(etcd_uri old)"
start_here
for key in /older/{,in/}key; do
	check "put $key" consul_store put "$key" 2
	await 30 old_has "$key" 2
done

note "and they return one by one"
check "the outer one" kv_here cutover outer --back --quiet 0.1
is_protected /older/in
check "put" consul_store put /older/in/key 3
await 30 old_has /older/in/key 3
check "the inner one" kv_here cutover inner --back --quiet 0.1
check "put" ectl old put /older/in/key 4
await 30 new_has /older/in/key 4
stop_agent
