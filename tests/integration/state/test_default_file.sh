#!/usr/bin/env bash
# test_default_file.sh: a `sync` without --state keeps its file when its list of
# servers changes, and warns if it leaves one behind.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_etcd
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state

etcd_start e
A=$(etcd_endpoints e)
line_start second "${A#*:}"
B=127.0.0.1:${LINE_PORT[second]}
for i in $(seq 9); do
	check "put" ectl e put "/users/$i" x
done

# by_servers COMMAND SERVERS OPTION...
by_servers() { check "$*" "$KVMIRROR" "$1" "etcd://$2/users" sqlite:copy.db "${@:3}"; }
expect_state_files() { equal "state files" "$1" "$(find state -name '*.db' | wc -l)"; }

note "an added server, another order, and the first spelling again"
by_servers sync "$A" --exclude /9
FIRST=$(echo "$T"/state/kvmirror/*.db)
i=0
for servers in "$A,$B" "$B,$A" "$B" "$A"; do
	check "delete" ectl e del /users/$((++i))
	by_servers sync "$servers" --exclude /9
	[ "$servers" = "$A" ] || said "$FIRST"
	not_said "left behind"
	refuse "the deleted key" 1 key_is sqlite:copy.db /$i x
done

note "other commands find that file"
by_servers status "$A,$B" --json
said "$FIRST"
by_servers diff "$A,$B" --owned --exclude /9
check "delete" ectl e del /users/5
by_servers sync "$A,$B" --exclude /9 --dry-run
said_like 'delete.*/5'
by_servers diff "$A,$B" --repair --exclude /9
refuse "the deleted key" 1 key_is sqlite:copy.db /5 x
expect_state_files 1

note "it outlasts a change of filters, as the default file does"
check "delete" ectl e del /users/7
by_servers sync "$A,$B" --exclude /9 --exclude /other
refuse "the deleted key" 1 key_is sqlite:copy.db /7 x
expect_state_files 1

note "a file that is in use"
agent_start agent sync "etcd://$A,$B/users" sqlite:copy.db --exclude /9 --follow
await 30 "$KVMIRROR" wait --state "$FIRST"
refuse "the same command" 3 "$KVMIRROR" sync "etcd://$A,$B/users" sqlite:copy.db --exclude /9
by_servers sync "$B,$A" --exclude /9
said_like "left behind.*$FIRST"
expect_state_files 2
stop_agent

note "going back to an older file warns once"
by_servers sync "$B,$A" --exclude /9
said_like "left behind.*$FIRST"
by_servers sync "$B,$A" --exclude /9
not_said "left behind"

note "two files fit"
check "delete" ectl e del /users/6
refuse "a new ledger" 1 "$KVMIRROR" sync "etcd://$B/users" sqlite:copy.db --exclude /9
said "an earlier copy"
expect_state_files 3
COMMAND=$(grep 'left behind' check.out | jq -r .command)
check "the advice" eval "\"\$KVMIRROR\" ${COMMAND#kvmirror}"
said /6
file_sql copy.db "DELETE FROM kv WHERE key = '/6'"

note "other filters, no common server, and raw_prefix"
for source in "$A,$B/users" "$B/users" "$A?raw_prefix=/users/"; do
	rm -r state
	by_servers sync "$A" --exclude /9
	check "sync" "$KVMIRROR" sync "etcd://$source" sqlite:copy.db
	said "--list foreign"
	expect_state_files 2
done

note "a job does not delete what another one keeps"
rm -r state
by_servers sync "$A" --delete never
check "delete" ectl e del /users/8
by_servers sync "$A,$B" --delete owned
check "the deleted key" key_is sqlite:copy.db /8 x
expect_state_files 2

note "a target at another path is another job, but one at other servers may not be"
for target in sqlite:tuesday.db "etcd://$A/copy" "etcd://$A/other"; do
	check "sync" "$KVMIRROR" sync "etcd://$A/users" "$target"
	not_said "left behind"
done
check "sync" "$KVMIRROR" sync "etcd://$A/users" "etcd://$B/copy"
said "left behind"

note "a second input is another job"
for input in first second; do
	check "a file" "$KVMIRROR" store put "sqlite:$input.db" "/$input" 1
	check "a folder" "$KVMIRROR" store put "dir:$input" "/$input" 1
	for kind in "sqlite:$input.db" "dir:$input"; do
		check "sync" "$KVMIRROR" sync "$kind" "etcd://$A/${kind%:*}-inputs"
		not_said "left behind"
	done
done
echo PASS
