#!/usr/bin/env bash
# test_readme.sh: types README's first screen and the manual's walk-throughs, command
# by command, on real servers (see typed.bash). Each command must print what the page
# shows, and `check` must accept the YAML examples.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/typed.bash"
. "$(dirname "$0")/../../lib/shell/freeze.bash"
need_etcd
need_zk
need script

# etcd_pairs SERVER PREFIX: a line KEY=VALUE for each key below the prefix.
etcd_pairs() { ectl "$1" get --prefix "$2/" | paste -d = - - | sed "s|^$2||"; }

# ---- what needs no server ----------------------------------------------------

FIRST=deploy/docs/first-mirror.md
MIGRATE=deploy/docs/migrate-zookeeper.md

block "$FIRST" "As a service" 1 yaml >"$T/one.yaml"
check "the file of $FIRST" "$KVMIRROR" check -c "$T/one.yaml"
block README.md "With real stores" 1 yaml >"$T/readme.yaml"
check "the file of README.md" "$KVMIRROR" check -c "$T/readme.yaml"
equal "it is what init writes" "$(cat "$T/readme.yaml")" \
	"$("$KVMIRROR" init zk://zk1:2181/app etcd://etcd1:2379/app | grep -Ev '^ *(#|$)')"

note "README's first screen"
TMPDIR=$T play README.md "Try it" 1 console

# ---- walk-throughs -----------------------------------------------------------

note "from etcd to etcd"
etcd_start a
etcd_start b
HERE=$(client_port a)
THERE=$(client_port b)
play "$FIRST" Copy 1
play "$FIRST" Follow 1
play "$FIRST" Follow 2
interrupt_follower

note "a source that was wiped"
etcd_stop a
rm -rf "$T/data-a"
etcd_launch a
etcd_healthy a
play "$FIRST" "When the source loses its data" 1
equal "the copy" "/own/1=theirs
/setting/1=changed
/setting/2=value-2
/setting/3=value-3
/setting/5=value-5" "$(etcd_pairs b /copy/app)"

note "from ZooKeeper to etcd"
zk_start z
etcd_start c
HERE=$(client_port c)
zk_do z <<'IN'
put /app/config/cache
put /app/config/db host=db1
null /app/locks
put /app/services/web {"port":80}
put /app/services/web/instances/i-1 10.0.0.1
put /app/services/web/instances/i-2 10.0.0.2
IN
mkfifo "$T/session"
proc_start session sh -c "exec '$ZKHAND' 127.0.0.1:${ZK_PORT[z]} <'$T/session'"
exec 8>"$T/session"
echo "ephemeral /app/services/web/instances/i-3 10.0.0.3" >&8
cd "$T" || exit 1
save_block uris.sh "$MIGRATE" "1. Inspect the source" 1 sh
save_block kvmirror.yaml "$MIGRATE" "2. Choose the settings" 1 yaml
sed -i "s|:2181/|:${ZK_PORT[z]}/|" uris.sh kvmirror.yaml
. ./uris.sh
await 30 "$KVMIRROR" store exists "$SRC" /services/web/instances/i-3
play "$MIGRATE" "1. Inspect the source" 1 console
play "$MIGRATE" "3. Copy and follow" 1 console
play "$MIGRATE" "3. Copy and follow" 2 console
play "$MIGRATE" "4. Switch" 1 console
set_db_znode() { zk_do z <<<"put /app/config/db $1"; }
write_until_freeze host=db1 set_db_znode
play "$MIGRATE" "4. Switch" 2 console
write_until_freeze host=db2 ectl c put /app/config/db
play "$MIGRATE" "5. Switch back or finish" 1 console
equal "it is copied back" host=db2 "$(zk_do z <<<'get /app/config/db')"
write_until_freeze host=db3 set_db_znode
with_person stop_and_press_enter play "$MIGRATE" "4. Switch" 3 console
play "$MIGRATE" "5. Switch back or finish" 2 console
interrupt_follower
exec 8>&-
equal "the migrated keys" '/config/cache=
/config/db=host=db3
/locks=
/services/web={"port":80}
/services/web/instances/i-1=10.0.0.1
/services/web/instances/i-2=10.0.0.2' "$(etcd_pairs c /app)"
