# permissions.bash: the scenario of test_permissions_*.sh. kvmirror's user has the
# permissions that the store's page in the manual grants, and no others. The tests
# run the commands of that page, so the two cannot drift apart. Source it after
# lib.sh.
#
# A test starts the servers `old` and `new`, sets PAGE, SOURCE (/app at `old`) and
# TARGET (/copy at `new`), and defines these functions, which grant step by step:
#
#   grant_mirror     the permissions of a source and of a target
#   grant_switch     those that the target also needs for a switch and for `ha`
#   grant_way_back   those that the source also needs to be written to
. "$(dirname "${BASH_SOURCE[0]}")/failover.bash"

# manual N: the Nth paragraph of code in the section "Permissions" of PAGE.
manual() {
	awk -v wanted="$1" '
		/^#+ / && !code { inside = $0 == "## Permissions" }
		/^```/ { code = !code; begun = 0; next }
		!inside || !code { next }
		$0 == "" { begun = 0; next }
		!begun { begun = 1; n++ }
		n == wanted' "$FIXTURES/../../deploy/docs/reference/$PAGE" | grep .
}

# run_paragraph N: runs that paragraph as a script, which ends at the first error.
run_paragraph() {
	manual "$1" >typed.sh || fail "$PAGE has no paragraph $1"
	check "$(cat typed.sh)" bash -e typed.sh
}

trees_are_equal() { [ "$(dump old /app)" = "$(dump new /copy)" ]; }
has_role() { agent_cli "$1" status "$2" --json | grep "\"role\":\"$3\"" >/dev/null; }
one_follows() { in_phase a "$1" FOLLOWING || in_phase b "$1" FOLLOWING; }

# switch_with_rights ARGUMENT...: a command that must succeed, and have access to the marks.
switch_with_rights() {
	check "$*" "$KVMIRROR" "$@" -c b/run.yaml
	! grep -E 'cut: yes|cannot be (read|written)' check.out || fail "$*: no access to a mark"
}

# protected STORE PREFIX FROM TO: the store is primary. A sync without a state
# file knows that from the mark alone, and leaves the applications' value.
protected() {
	local state=$T/unaware-$((++UNAWARE))

	echo "put $2/k1 primary-$UNAWARE" | change_at "$1"
	refuse "a sync to the primary" 2 "$KVMIRROR" sync "$3" "$4" --state "$state"
	said_like "its mark /.kvmirror/primary/"
	has "$1" "$2" "/k1 primary-$UNAWARE" || fail "the primary was overwritten"
}
UNAWARE=0
new_is_protected() { protected new /copy "$SOURCE" "$TARGET"; }
old_is_protected() { protected old /app "$TARGET" "$SOURCE"; }

# is_mirrored_from STORE PREFIX N: a put, a new key and a delete are mirrored.
is_mirrored_from() {
	change_at "$1" <<-END
		put $2/k2 round-$3
		put $2/dir/round-$3 new
		del $2/k$3
	END
	await 30 trees_are_equal
}

with_sync() {
	note "sync"
	echo "put /app own" | change_at old
	check "a first copy" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state sync.state
	check "the copy" trees_are_equal
	equal "the value of the prefix" own "$("$KVMIRROR" store get "${TARGET/\/copy?/?}" /copy)"
	printf 'put /app/k2 changed\ndel /app/k3\n' | change_at old
	check "a second pass" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state sync.state
	check "the changes" trees_are_equal
	check "diff" "$KVMIRROR" diff "$SOURCE" "$TARGET"
}

is_fit() { agent_cli "$1" status app --json | grep '"unfit":null' >/dev/null; }
is_denied() { agent_cli "$1" status app --json | grep '"needs_person".*"unfit":"[^"]*: source: ' >/dev/null; }

without_login() {
	note "a standby without a login at the source"
	mkdir c
	sed "s|$T/b/|$T/c/|; s|source: \"[^\"]*\"|source: \"${SOURCE%%\?*}\"|" b/run.yaml >c/run.yaml
	start_named c
	await 20 is_denied c
	proc_stop c || fail "c: exit code $? after SIGTERM"
}
# A test may define these again.
after_sync() { :; }
while_ha_runs() { :; }

with_ha() {
	local agent

	note "ha"
	for agent in a b; do
		mkdir "$agent"
		cat >"$agent/run.yaml" <<-END
			state: $T/$agent/state
			ha: {ttl: 30s}
			routes:
			  - {name: app, source: "$SOURCE", target: "$TARGET"}
		END
	done
	start_named a
	await 20 in_phase a app FOLLOWING
	start_named b
	await 20 has_role b app standby
	is_mirrored_from old /app 4
	check "wait at a standby" agent_cli b wait app
	check "the standby could take over" is_fit b
	without_login

	note "a take-over"
	proc_stop a || fail "a: exit code $? after SIGTERM"
	await 30 in_phase b app FOLLOWING
	is_mirrored_from old /app 5
	check "diff --owned" agent_cli b diff app --owned
	start_named a
	await 20 has_role a app standby
	while_ha_runs
}

with_failover() {
	note "failover, while the source can only be read"
	switch_with_rights failover app --force
	new_is_protected
	refuse "a rejoin" 1 agent_cli b failover app --rejoin
	said_like "rejoin refused: .*grant access"
}

with_rejoin() {
	note "rejoin"
	echo "put /app/stray 1" | change_at old
	switch_with_rights failover app --rejoin --save saved.db
	equal "the saved keys" "/k1 /stray" "$(sqlite3 saved.db 'SELECT key FROM kv ORDER BY key' | xargs)"
	await 30 one_follows app-back
	is_mirrored_from new /copy 6
}

with_cutover() {
	note "cutover --back"
	switch_with_rights cutover app --back --quiet 0.1
	old_is_protected
	await 30 one_follows app
	is_mirrored_from old /app 7

	note "cutover"
	switch_with_rights cutover app --dry-run
	switch_with_rights cutover app --quiet 0.1
	new_is_protected
	await 30 one_follows app-back
	is_mirrored_from new /copy 8
	switch_with_rights cutover app --finish
	AGENTS=(a b)
	stop_all
	new_is_protected
}

# Without `ha`, --forget deletes the marks.
with_forget() {
	note "cutover --forget"
	sed -i '/^ha:/d' b/run.yaml
	switch_with_rights cutover app --forget
	check "a sync to the former primary" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state "$T/unaware-$((++UNAWARE))"
	check "the copy" trees_are_equal
}

# scenario: everything, each part with no more than it needs.
scenario() {
	puts /app/k 10 1 | change_at old
	grant_mirror
	with_sync
	after_sync
	grant_switch
	with_ha
	with_failover
	grant_way_back
	with_rejoin
	with_cutover
	with_forget
}
