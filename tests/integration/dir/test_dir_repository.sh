#!/usr/bin/env bash
# test_dir_repository.sh: an ordinary repository as the source: files that are
# expanded or broken, whole commits, and slow checkouts.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need jq git

cd "$T" || exit 1
export XDG_STATE_HOME=$T/states GIT_CONFIG_GLOBAL=/dev/null
etcd_start e
SOURCE="dir:$T/repo?trim=yes&strip=txt&expand=yaml&hidden=skip"
TARGET=$(etcd_uri e /t)

t_has() { [ "$(ectl e get "/t$1" --print-value-only)" = "$2" ]; }
etcd_revision() { ectl e get / -w json | jq .header.revision; }
quarantined_files_are() { "$KVMIRROR_RELEASE" status --state s.db --json | jq -e ".routes[0].quarantine == $1"; }
# write_app VALUE [LINE]: more keys than one transaction holds.
write_app() {
	echo "a: $1"
	seq -f 'k%g: same' 300
	echo "z: $1"
	echo "${2:-}"
} >repo/app.yml

mkdir repo
write_app 1.10
echo one | tee repo/.gitignore repo/old.txt >repo/name.txt
repo_git init -q
check "a first copy" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state s.db
check "an expanded key" t_has /app/a 1.10
check "a stripped name" t_has /name one
check "a hidden file" t_has /.gitignore ""
for option in trim=yes strip=txt expand=json hidden=skip; do
	refuse "$option at a target" 2 "$KVMIRROR" sync "$TARGET" "dir:out?$option"
done
check "a dry run into a new folder" "$KVMIRROR" sync "$SOURCE" dir:out --dry-run
refuse "a failed export" 1 "$KVMIRROR" sync file:- "$TARGET" <<<'Error: context deadline exceeded'
check "no target is created" test ! -e out

note "a file that does not parse changes nothing"
before=$(etcd_revision)
printf 'a: 2\nb: c: d\n' >repo/app.yml
for options in "--state s.db" "--state s.db --dry-run" "--delete all --max-delete 100%" \
	"--state include.db --include /app/a"; do
	# shellcheck disable=SC2086 # several words
	refuse "sync $options" 1 "$KVMIRROR" sync "$SOURCE" "$TARGET" $options
	said "line 2"
done
refuse "a prefix inside the file" 1 "$KVMIRROR" sync "$SOURCE&prefix=/app" "$TARGET/app"
said "app.yml: line 2"
refuse "get" 3 "$KVMIRROR" store get "$SOURCE" /app/a
said "from its file"
refuse "diff" 1 "$KVMIRROR" diff "$SOURCE" "$TARGET"
said "line 2"
write_app 1.10
check "the file is restored" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state s.db
equal "etcd's revision" "$before" "$(etcd_revision)"

note "a following route reports it, and then writes only what has changed"
agent_start agent sync --follow "$SOURCE" "$TARGET" --state s.db --log-level info
await 30 grep -q '"reconciled"' agent.log
printf 'a: 2\nb: c: d\n' >repo/app.yml
await 30 quarantined_files_are 303
check "the list" "$KVMIRROR" status --state s.db --list quarantine
said "app.yml: line 2"
write_app 3 "new: 1"
await 30 quarantined_files_are 0
equal "log lines" 1 "$(grep -c '"msg":"quarantined"' agent.log)"
equal "saved values" "" "$(find . -name 's.db-saved-*')"
check "a changed key" t_has /app/z 3
equal "transactions" 1 $(($(etcd_revision) - before))

note "a slow checkout is one transaction, with its delete"
repo_git add -A && repo_git commit -qm one
repo_git worktree add -q ../next/repo -b next
(cd next && write_app 4 && echo two >repo/name.txt && rm repo/old.txt && repo_git commit -qam two)
mkdir -p repo/.git/info
echo '* filter=slow' >repo/.git/info/attributes
before=$(etcd_revision)
repo_git -c filter.slow.smudge='sleep 1.2; cat' merge -q next
await 30 t_has /name two
await 30 t_has /old ""
equal "transactions" 1 $(($(etcd_revision) - before))
stop_agent

note "a file that is broken at the start can still lose keys"
write_app 4 "last: 1"
check "a copy" "$KVMIRROR" sync "$SOURCE" "$TARGET" --state s.db
echo '{' >repo/app.yml
agent_start again sync --follow "$SOURCE" "$TARGET" --state s.db --log-level info
await 30 grep -q '"reconciled"' again.log
check "the key stays" t_has /app/last 1
write_app 4
await 30 t_has /app/last ""
await 30 quarantined_files_are 0
stop_cleanly again

note "a new file that may have included keys shows in the status"
says_may_hide() { "$KVMIRROR_RELEASE" status --state i.db --json | jq -e "tostring | contains(\"may hide\") == $1"; }
agent_start some sync --follow "$SOURCE" "$TARGET" --state i.db --include '/*/a' --log-level info
await 30 grep -q '"reconciled"' some.log
echo '{' >repo/new.yml
await 30 says_may_hide true
rm repo/new.yml
await 30 says_may_hide false
stop_cleanly some
