#!/usr/bin/env bash
# test_dir_mirror.sh: routes with a folder at one end, as people use them: a git
# checkout, git-sync, a ConfigMap, restarts, two agents with `ha`, and round trips.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need jq git

cd "$T" || exit 1
export XDG_STATE_HOME=$T/states GIT_CONFIG_GLOBAL=/dev/null
etcd_start e
zk_plan z z
zk_launch z

count_below() { ectl e get --prefix "$1/" -w json | jq '.count // 0'; }
count_below_is() { [ "$(count_below "$1")" = "$2" ]; }
# fill_folder FOLDER N VALUE
fill_folder() {
	mkdir -p "$1"
	for ((i = 1; i <= $2; i++)); do printf %s "$3" >"$1/k$i"; done
}
# swap LINK TARGET
swap() { ln -s "$2" "$1.new" && mv -T "$1.new" "$1"; }
# configure_folder NAME SOURCE PREFIX [SETTING]
configure_folder() {
	cat >"$1.yaml" <<-YAML
		state: $T/$1.db
		${4:-}
		routes:
		  - {name: app, source: '$2', target: '$(etcd_uri e "$3")'}
	YAML
}
start_reconciled() {
	: >"$1.log"
	agent_start "$1" run -c "$1.yaml"
	await 30 grep -q '"reconciled"' "$1.log"
	await 30 conf_shows "$1" '.phase == "FOLLOWING"'
}
no_warnings() { ! grep -E '"level":"(warn|error)"' "$1.log" || fail "$1 has warned"; }

note "a git checkout arrives in one transaction"
fill_folder repo/db 60 one
repo_git init -q -b one && repo_git add . && repo_git commit -qm one && repo_git checkout -qb two
fill_folder repo/db 30 two
fill_folder repo/web 10 two
rm repo/db/k60
repo_git add -A && repo_git commit -qm two && repo_git checkout -q one
# A busy machine may stop git for longer than the usual quiet time.
configure_folder git "dir:$T/repo?quiet=1s" /git
check "check" "$KVMIRROR" check git.yaml
start_reconciled git
equal "keys" 60 "$(count_below /git)"
before=$(key_revision /git/db/k31)
repo_git checkout -q two
await 10 etcd_has /git/db/k60 ""
await 10 count_below_is /git 69
equal "revisions of the puts" 1 "$(ectl e get --prefix /git/ -w json |
	jq '[.kvs[] | select(.value == ("two" | @base64)).mod_revision] | unique | length')"
equal "an unchanged file" "$before" "$(key_revision /git/db/k31)"
equal "what git sees" "" "$(repo_git status --porcelain --ignored)"
refuse "cutover" 2 "$KVMIRROR" cutover app -c git.yaml
said "has a folder at one end"
stop_cleanly git
refuse "failover" 2 "$KVMIRROR" failover app -c git.yaml
said "has a folder at one end"

note "git-sync swaps a link above the folder, also back to older files"
fill_folder sync/.worktrees/a/config 100 a
touch -d 2001-01-01 sync/.worktrees/a/config/*
cp -r sync/.worktrees/a sync/.worktrees/b
printf b >sync/.worktrees/b/config/k1
rm sync/.worktrees/b/config/k2
swap sync/current .worktrees/a
configure_folder sync "dir:$T/sync/current/config" /sync
start_reconciled sync
before=$(key_revision /sync/k3)
swap sync/current .worktrees/b
await 10 etcd_has /sync/k1 b
await 10 etcd_has /sync/k2 ""
swap sync/current .worktrees/a
await 10 etcd_has /sync/k1 a
await 10 etcd_has /sync/k2 a
equal "a file that was only copied" "$before" "$(key_revision /sync/k3)"
no_warnings sync

note "a restart writes only what has changed meanwhile"
stop_cleanly sync
before=$(ectl e get / -w json | jq .header.revision)
start_reconciled sync
proc_kill sync
equal "etcd's revision" "$before" "$(ectl e get / -w json | jq .header.revision)"
# More than 20 % would be held if the source looked replaced.
rm sync/.worktrees/b/config/k{51..90}
touch -d 2000-01-01 sync/.worktrees/b/config/k1
swap sync/current .worktrees/b
start_reconciled sync
await 10 count_below_is /sync 59
check "an old file" etcd_has /sync/k1 b
check "the reason" grep -q 'keeps no history' sync.log
no_warnings sync

note "kill -9 in the middle of changes"
for round in 1 2 3; do
	fill_folder sync/.worktrees/b/config 50 "r$round"
	sleep "0.1$((round * 3))" "0.0$((round * 2))" # around the end of the quiet time
	proc_kill sync
	printf late >sync/.worktrees/b/config/k$round
	start_reconciled sync
	check "diff" "$KVMIRROR_RELEASE" diff dir:sync/current/config "$(etcd_uri e /sync)"
done
check "no conflicts" conf_shows sync '.conflicts == 0'

note "a missing or emptied folder deletes nothing"
swap sync/current .worktrees/none
await 10 conf_shows sync '.phase != "FOLLOWING"'
equal "keys" 60 "$(count_below /sync)"
swap sync/current .worktrees/b
await 30 conf_shows sync '.phase == "FOLLOWING"'
mkdir -p sync/.worktrees/empty/config
swap sync/current .worktrees/empty
await 10 conf_shows sync '.held'
equal "keys" 60 "$(count_below /sync)"
stop_cleanly sync
refuse "a single pass" 1 "$KVMIRROR" sync "dir:$T/sync/current/config" "$(etcd_uri e /sync)" --delete all
equal "keys" 60 "$(count_below /sync)"

note "kvmirror's own files are not in the folder"
fill_folder own 1 v
refuse "the state file" 2 "$KVMIRROR" sync dir:own sqlite:own.db --state own/state
said "the state file"
printf 'routes: [{name: own, source: "dir:own", target: "sqlite:own.db"}]\n' >own.yaml
refuse "the state file of run" 2 "$KVMIRROR" run -c own.yaml --state own/state
said "the state file"
equal "files left behind" k1 "$(ls -A own)"
refuse "a store's file" 2 "$KVMIRROR" sync dir:own sqlite:own/copy.db
said "own/copy.db is inside dir:own"

note "a prefix that is a link does not hide an overlap"
fill_folder linked/real 1 v
ln -s real linked/link
LINKED='dir:linked?prefix=/link'
for target in dir:linked/real/out 'dir:linked?prefix=/real/out'; do
	refuse "$target" 2 "$KVMIRROR" sync "$LINKED" "$target"
	said "exclude '/out', or"
done
for target in dir:linked/real 'dir:linked?prefix=/real'; do
	refuse "the same folder as $target" 2 "$KVMIRROR" sync "$LINKED" "$target"
	said "overlap"
done
mkdir -p linked/outer/inner
ln -s outer/inner linked/deep
refuse "a source inside the target" 2 "$KVMIRROR" sync 'dir:linked?prefix=/deep' dir:linked/outer
said "exclude '/inner', or"
refuse "a store's file behind the link" 2 "$KVMIRROR" sync "$LINKED" sqlite:linked/real/copy.db
said "copy.db is inside"
check "an excluded file behind the link" "$KVMIRROR" sync "$LINKED&wait=100ms" sqlite:linked/real/copy.db --exclude '/copy.db*' --stateless
equal "its keys" /k1 "$("$KVMIRROR" store tree sqlite:linked/real/copy.db | cut -f1)"
rm linked/real/copy.db*
# configure_linked EXCLUDES
configure_linked() {
	printf 'state: linked.db\nroutes: [{name: app, source: "%s", target: "dir:linked/real/out", exclude: [%s]}]\n' \
		"$LINKED" "$1" >linked.yaml
}
configure_linked /out,/out/**
start_reconciled linked
check "a second pass" "$KVMIRROR" ctl reconcile -c linked.yaml
check "wait" "$KVMIRROR" wait -c linked.yaml
configure_linked ''
refuse "reload" 2 "$KVMIRROR" ctl reload -c linked.yaml
said "overlap"
stop_cleanly linked
refuse "check" 2 "$KVMIRROR" check linked.yaml
said "overlap"
refuse "run" 2 "$KVMIRROR" run -c linked.yaml
said "overlap"
equal "the copy" k1 "$(ls -A linked/real/out)"

note "a ConfigMap"
fill_folder map/..2026_01 2 old
fill_folder map/..2026_02 3 new
swap map/..data ..2026_01
ln -s ..data/k1 ..data/k2 map
configure_folder map dir:"$T"/map /map
start_reconciled map
equal "keys" 2 "$(count_below /map)"
swap map/..data ..2026_02
ln -s ..data/k3 map
rm -r map/k2 map/..2026_01
await 10 etcd_has /map/k3 new
await 10 etcd_has /map/k2 ""
check "a changed key" etcd_has /map/k1 new
equal "keys" 2 "$(count_below /map)"
stop_cleanly map
equal "kvmirror's own keys" 0 "$(count_below /.kvmirror)"

note "ha: each agent has its own checkout"
# The same path leads each of them to another folder, as it does in two pods.
fill_folder a/config 20 v
fill_folder b/config 20 v
printf newer >b/config/k1
rm b/config/k2
touch -d 2001-01-01 b/config/*
for pod in a b; do configure_folder $pod dir:/proc/self/cwd/config /ha 'ha: {ttl: 5s}'; done
start_pod() { proc_start "$1" env -C "$1" "$KVMIRROR" run -c "$T/$1.yaml"; }
start_pod a
await 30 count_below_is /ha 20
start_pod b
await 30 conf_shows b '.phase == "STANDBY"'
printf leader >a/config/k3
await 10 etcd_has /ha/k3 leader
before=$(key_revision /ha/k4)
stop_cleanly a
await 30 etcd_has /ha/k1 newer
await 10 etcd_has /ha/k2 ""
await 10 etcd_has /ha/k3 v
printf next >b/config/k3
await 10 etcd_has /ha/k3 next
equal "an equal file" "$before" "$(key_revision /ha/k4)"
check "no conflicts" conf_shows b '.conflicts == 0'
no_warnings b
stop_cleanly b

note "what is refused"
check "init" "$KVMIRROR" init dir:repo/ "$(etcd_uri e /x)"
cp check.out init.yaml
check "its file" "$KVMIRROR" check init.yaml
refuse "drift: keep" 2 "$KVMIRROR" sync dir:repo "$(etcd_uri e /x)" --drift keep
said "a folder does not"
configure_folder bad dir:git.yaml /x
refuse "a file" 2 "$KVMIRROR" check bad.yaml
said "not a folder"
configure_folder bad "dir:$T/repo" /x
echo "  - {name: back, source: '$(etcd_uri e /x)', target: 'dir:$T/repo'}" >>bad.yaml
refuse "a pair" 2 "$KVMIRROR" check bad.yaml
said "mirror both ways"
refuse "a pair that runs" 2 timeout 60 "$KVMIRROR" run -c bad.yaml
sed -i '/name: app/d; $a ha: {}' bad.yaml
refuse "ha with a folder as the target" 2 "$KVMIRROR" check bad.yaml
said "or a folder"

note "round trips with awkward keys"
for key in /a /a/ /a/b /a//b /../up /a/. /.git/config /x~ /.#x /%% /a%value '/ ä*' /..data; do
	check "put $key" ectl e put "/odd$key" "of $key"
done
dump_as_json() {
	ectl e get --prefix "$1/" -w json |
		jq -c --arg p "$1" '[.kvs[] | [(.key | @base64d | ltrimstr($p)), .value]]'
}
mkdir out
check "etcd to a folder" "$KVMIRROR" sync "$(etcd_uri e /odd)" dir:out/odd
check "and back" "$KVMIRROR" sync dir:out/odd/ "$(etcd_uri e /back)"
equal "the keys" "$(dump_as_json /odd)" "$(dump_as_json /back)"
check "again" "$KVMIRROR" sync "$(etcd_uri e /odd)" dir:./out/odd/
said '"written":0'
equal "files" "13 odd" "$(find out -type f | wc -l) $(ls -A out)"

zk_ready z
zk_do z <<'IN'
put /app/web parent
put /app/web/i-1 child
put /app/web/i-1/.git grandchild
IN
check "ZooKeeper to a folder" "$KVMIRROR" sync "$(zk_uri z /app)" dir:out/zk
equal "a parent's value" parent "$(cat out/zk/web%value)"
check "and back" "$KVMIRROR" sync dir:out/zk "$(zk_uri z /back)"
equal "the znodes" "$(zk_do z <<<'dump /app' | sort)" "$(zk_do z <<<'dump /back' | sort)"
