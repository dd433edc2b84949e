#!/usr/bin/env bash
# test_moved_name.sh: the old store's address is pointed at the new store, while
# an application writes there. The route `moved` was cut over before, and
# `plain` runs from the new store to the old one without any switch.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need jq
cd "$T" || exit
export XDG_STATE_HOME=$T/xdg

ONE_STORE='lead to the same store'

quick_store() { "$KVMIRROR_RELEASE" store "$@"; }

# Each job passes through three states. The last job is completed.
run_jobs() {
	local job=0 state tree

	while [ ! -e stop ]; do
		job=$((job + 1))
		for tree in moved plain; do
			for state in queued running finished; do
				quick_store put "$NEW/$tree" "/job$job" $state >/dev/null || return
			done
		done
	done
}

route_refuses() {
	"$KVMIRROR_RELEASE" status -c run.yaml "$1" --json |
		jq -e --arg text "$ONE_STORE" \
			'.routes[0].health | .level == "needs_person" and (.reason | contains($text))'
}

both_routes_refuse() {
	for name in moved-back plain; do
		await 90 route_refuses $name
		refuse "wait for $name" 1 kv_here wait $name --timeout 100ms
	done
}

# A pass can tell only if a job changes while it runs.
pass_refuses() {
	! "$KVMIRROR" sync "$NEW/plain" "$NAME/plain" 2>sync.err && grep "$ONE_STORE" sync.err
}

for kind in ${KINDS:-etcd zk consul}; do
	note "$kind"
	"${kind}_start" "old-$kind"
	"${kind}_start" "new-$kind"
	OLD=$("${kind}_uri" "old-$kind" "")
	NEW=$("${kind}_uri" "new-$kind" "")
	line_start "name-$kind" "${OLD##*:}"
	NAME=$kind://127.0.0.1:${LINE_PORT[name-$kind]}
	cat >run.yaml <<-END
		state: $kind.db
		routes:
		- {name: moved, source: '$NAME/moved', target: '$NEW/moved', rollback: hold}
		- {name: plain, source: '$NEW/plain', target: '$NAME/plain'}
	END
	put_key "$OLD/moved" /job0 finished
	put_key "$NEW/plain" /job0 finished
	start_here
	check "first copy" kv_here wait moved
	check "first copy" kv_here wait plain
	check "cutover" kv_here cutover moved --freeze true --quiet 100ms

	rm -f stop
	run_jobs &
	PROC_PID[jobs]=$!
	line_do "name-$kind" point "${NEW##*:}"
	both_routes_refuse
	await 60 pass_refuses
	touch stop
	proc_wait jobs || fail "the application has failed"
	for tree in moved plain; do
		check "read $tree" quick_store tree "$NEW/$tree"
		equal "unfinished jobs" "" "$(grep -v finished check.out)"
	done

	line_do "name-$kind" point "${OLD##*:}"
	for tree in moved plain; do
		await 120 "$KVMIRROR_RELEASE" diff "$NEW/$tree" "$OLD/$tree"
	done
	stop_agent
	proc_kill "old-$kind"
	proc_kill "new-$kind"
done

echo PASS
