#!/usr/bin/env bash
# test_witnesses.sh: what the indexes of ZooKeeper's and Consul's keys do and do
# not prove. tests/pairs/restore.sh has the ordinary restores.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_zk
need_consul
need sqlite3 jq curl
. "$(dirname "$0")/../../lib/shell/stores.bash"
. "$(dirname "$0")/../../lib/shell/plain.bash"
cd "$T" || exit

store_start z zk
consul_start c
store_start f sqlite

note "an ACL changes the index of a directory, and proves nothing"
ZK_LOGIN[z]=admin:example
zk_do z <<<$'put /acl/key one\nput /acl/dir/child x\ndel /acl/dir/child'
route z /acl z /acl-copy
check "first copy" sync_route --rollback hold
for command in 'leave /acl/dir rwcda' 'openup /acl/dir'; do
	zk_do z <<<"$command"
	source_put /key "${command%% *}"
	check "after $command" sync_route --rollback hold
	equal "the ACL" "$(zk_do z <<<'acls /acl/dir')" "$(zk_do z <<<'acls /acl-copy/dir' | sed s/-copy//)"
done

note "nor does an ACL that is changed at the target, where the version stays"
zk_do z <<<'leave /acl-copy/key rwca'
agent_start acl sync "$SOURCE" "$TARGET" --follow --state "$STATE" --rollback hold
await 30 grep -qE '"(resume|reconcile)"' acl.log
check "it resumes" grep -q '"resume"' acl.log
stop_cleanly acl

note "a restore of ZooKeeper brings back a deleted key, which no watch reports"
store_fill z /app 1 20 old
route z /app f /from-zk
cp -a data-z/version-2 snapshot
source_del /k1
follow --rollback hold
await 30 same
follow_stop
proc_kill z
rm -r data-z/version-2
mv snapshot data-z/version-2
zk_restart z
seq -f 'put /elsewhere %g' 1000 | zk_do z
follow --rollback hold
await 30 target_is /k1 old-1
follow_stop

note "a running Consul loses a change in a quiet part of a large tree"
CONSUL=$(consul_host c) || exit
store_fill f /large/a 1 300 old
store_fill f /large/b 1 300 old
route f /large f /from-consul
check "fill" kvmirror sync "$SOURCE" "consul://$CONSUL/app" --state fill.state
SOURCE=consul://$CONSUL/app
check "snapshot" "$KVTEST_CONSUL" snapshot save -http-addr "$CONSUL" snapshot
follow --rollback hold
await 30 same
put_key "$SOURCE" /a/k150 newer
await 30 target_is /a/k150 newer
put_key "$SOURCE" /b/added newer
await 30 target_is /b/added newer
check "restore" "$KVTEST_CONSUL" snapshot restore -http-addr "$CONSUL" snapshot
await 60 is_held
check "the changed key" target_is /a/k150 newer
check "the added key" target_is /b/added newer
follow_stop
echo PASS
