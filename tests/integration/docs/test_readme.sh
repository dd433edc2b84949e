#!/usr/bin/env bash
# test_readme.sh: types README's first screen and the manual's walk-throughs, command
# by command, on real servers (see typed.bash). Each command must print what the page
# shows, and `check` must accept the YAML examples.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/typed.bash"
. "$(dirname "$0")/../../lib/shell/freeze.bash"
need_etcd
need_zk
need script curl

# etcd_pairs SERVER PREFIX: a line KEY=VALUE for each key below the prefix.
etcd_pairs() { ectl "$1" get --prefix "$2/" | paste -d = - - | sed "s|^$2||"; }

# ---- what needs no server ----------------------------------------------------

FIRST=deploy/docs/first-mirror.md
MIGRATE=deploy/docs/migrate-zookeeper.md

equal "init writes the file of the migration guide" \
	"$(block "$MIGRATE" "2. Describe the route" 1 yaml)" \
	"$("$KVMIRROR" init zk://127.0.0.1:2181/app etcd://127.0.0.1:2379/app | grep -Ev '^ *(#|$)' | tr -d '"')"
equal "the files of the first two pages" \
	"$(block deploy/docs/install.md "Try your mirror in a terminal" 1 yaml)" \
	"$(block "$FIRST" "Describe the route" 1 yaml | sed 's/ *#.*//')"
play deploy/docs/install.md "Install the package" 1 console

note "README's first screen"
TMPDIR=$T play README.md "Try it" 1 console

# ---- walk-throughs -----------------------------------------------------------

note "from etcd to etcd"
etcd_start a
etcd_start b
HERE=$(client_port a)
THERE=$(client_port b)
mkdir "$T/first" && cd "$T/first" || exit 1
PLAIN="s/127.0.0.1:($HERE|2379)\b/SOURCE/g; s/127.0.0.1:($THERE|22379)\b/TARGET/g; s/--hold [0-9]+/--hold ID/"
play "$FIRST" "Start two servers" 1 console
save_block kvmirror.yaml "$FIRST" "Describe the route" 1 yaml
play "$FIRST" Copy 1 console
play "$FIRST" Copy 2 console
free_ports 1
agent=$(block "$FIRST" Follow 1 console | sed "s/^\$ //; s/:24081/:${PORTS[0]}/")
type_in "$agent" ''
play "$FIRST" Follow 2 console
play "$FIRST" Look 1 console
check "the status page" curl -sf "http://127.0.0.1:${PORTS[0]}"

note "a source that was wiped"
etcd_stop a
rm -rf "$T/data-a"
etcd_launch a
etcd_healthy a
play "$FIRST" "When the source loses its data" 1 console
play deploy/docs/on-call.md "Choose a remedy" 1 console
play "$FIRST" "When the source loses its data" 2 console
interrupt_follower
settings='/setting/1=changed
/setting/2=value-2
/setting/3=value-3
/setting/5=value-5'
equal "the source" "$settings" "$(etcd_pairs a /app)"
equal "the copy" "/own/1=theirs
$settings" "$(etcd_pairs b /app)"
PLAIN=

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
save_block kvmirror.yaml "$MIGRATE" "2. Describe the route" 1 yaml
sed -i "s|:2181/|:${ZK_PORT[z]}/|" uris.sh kvmirror.yaml
. ./uris.sh
await 30 "$KVMIRROR" store exists "$SRC" /services/web/instances/i-3
play "$MIGRATE" "1. Inspect the source" 1 console
play "$MIGRATE" "3. Copy and follow" 1 console
play "$MIGRATE" "3. Copy and follow" 2 console
play "$MIGRATE" "4. Switch" 1 console
echo quit >&8 # as --freeze would end the service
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
