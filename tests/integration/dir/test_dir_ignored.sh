#!/usr/bin/env bash
# test_dir_ignored.sh: a source leaves out the files that git ignores, and their
# keys at the target are listed. git itself says which files those are.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq git

cd "$T" || exit 1
export XDG_STATE_HOME=$T/states HOME=$T/home GIT_CONFIG_NOSYSTEM=1
unset XDG_CONFIG_HOME GIT_CONFIG_GLOBAL

# make_files FOLDER PATH...
make_files() {
	local path

	for path in "${@:2}"; do
		mkdir -p "$(dirname "$1/$path")"
		echo 'v: 1' >"$1/$path"
	done
}
keys_in() { "$KVMIRROR_RELEASE" store tree "$1" --json | jq -r '.key[1:]' | LC_ALL=C sort | xargs; }
# copies WHAT SOURCE KEYS
copies() {
	rm -f copy.db*
	check "$1" "$KVMIRROR" sync "$2" sqlite:copy.db
	equal "$1" "$3" "$(keys_in sqlite:copy.db)"
}
# copies_as_git WHAT FOLDER
copies_as_git() {
	copies "$1" "dir:$2" "$(git -C "$2" ls-files --cached --others --exclude-standard |
		while read -r path; do [ ! -e "$2/$path" ] || echo "$path"; done | LC_ALL=C sort | xargs)"
}
cannot_ask_git() {
	refuse "$1" 1 "$KVMIRROR" sync "dir:$2" sqlite:refused.db
	said ignored=copy
	equal "$1: keys" "" "$(keys_in sqlite:refused.db)"
}

note "patterns, and the cases in which libgit2 differs from git"
make_files repo .env app/{a.log,keep.log,host,mine,global,forced.local,x.local} build/{a,sub/b,tracked} \
	out/{a,sub/b} linked/{a.log,host} only/{a,sub/b} bom/{a,b}
printf '%s\n' .env '*.log' '*.local' build/ '!build/sub/*' /out >repo/.gitignore
echo '!keep.log' >repo/app/.gitignore
printf '%s\n' '*' '!*/' >repo/only/.gitignore
printf '\xef\xbb\xbfa\r\n' >repo/bom/.gitignore
ln -s ../app repo/only/link
mkdir -p home/.config/git
echo global >home/.config/git/ignore
repo_git init -q
echo mine >repo/.git/info/exclude
repo_git add . && repo_git add -f app/forced.local build/tracked && repo_git commit -qm one
echo '!a.log' >repo/negation
ln -s ../negation repo/linked/.gitignore
echo '!*.new' >repo/only/sub/.gitignore
make_files repo only/sub/c.new
copies_as_git "a working copy" repo
said "files that git ignores are not copied"
check "a dry run" "$KVMIRROR" sync dir:repo/app sqlite:planned.db --dry-run --exclude /global
said "3 keys are left out because of git's ignore rules"
copies_as_git "a subfolder" repo/app
copies "an ignored folder" dir:repo/out "a sub/b"
copies "an ignored prefix" "dir:repo?prefix=/build" "a sub/b tracked"
copies "the option" "dir:repo/app?ignored=copy&hidden=skip" "a.log forced.local global host keep.log mine x.local"
printf '[core]\nexcludesFile = %s\n' "$T/excludes" >settings
echo host >excludes
make_files repo new/{host,global}
GIT_CONFIG_GLOBAL=$T/settings copies "core.excludesFile" dir:repo/new global
(unset HOME && copies "no home" dir:repo/new "global host") || exit 1
ln -s ../.env repo/new/to-file
ln -s ../out repo/new/to-folder
ln -s /nowhere repo/new/x.log
copies "links" "dir:repo?prefix=/new" host

note "other kinds of working copy"
repo_git worktree add -q ../worktree
ln -s worktree current
make_files worktree .env app/mine
copies_as_git "a link to a worktree" current
git clone -q --depth 1 "file://$T/repo" sparse
git -C sparse sparse-checkout set --no-cone /app/
make_files sparse app/x.local
copies_as_git "a .gitignore that is not checked out" sparse
make_files repo nested/{a.log,secret} out/inner/a
git init -q repo/nested && git init -q repo/out/inner
echo secret >repo/nested/.gitignore
copies "a nested repository" "dir:repo?prefix=/nested" ".gitignore a.log"
check "a copy" "$KVMIRROR" sync dir:repo sqlite:whole.db
equal "nested ones, from above" "nested/.gitignore nested/a.log" \
	"$(keys_in sqlite:whole.db | grep -o '\(nested\|out\)/[^ ]*' | xargs)"
if [ "$(id -u)" = 0 ]; then
	chown -R 4711 repo/nested
	copies "another owner" dir:repo/nested ".gitignore a.log"
fi
mkdir unmounted && echo "gitdir: $T/missing" >unmounted/.git && make_files unmounted a
cannot_ask_git "a worktree without its repository" unmounted
copies "the remedy" "dir:unmounted?ignored=copy" a
echo damaged >repo/nested/.git/index
cannot_ask_git "a damaged index" repo/nested
make_files plain a && echo a >plain/.gitignore
copies "no repository" dir:plain ".gitignore a"

note "a target, and the store commands, see every file"
rm -rf repo
make_files repo host a.log big/{a,b.yml} secrets.yml app.json app.yml
echo '{"local": 1}' >repo/app.json
printf '%s\n' '*.log' big secrets.yml app.json >repo/.gitignore
repo_git init -q
equal "store tree" "a.log app.json app.yml big/a big/b.yml host secrets.yml" "$(keys_in "dir:repo?hidden=skip")"
put_key sqlite:logs.db /b.log 1
check "into a working copy" "$KVMIRROR" sync sqlite:logs.db dir:repo/logs
check "diff" "$KVMIRROR" diff sqlite:logs.db dir:repo/logs
rm -r repo/logs

note "keys at the target are spared and listed"
SOURCE='dir:repo?expand=yaml,json&strip=log&hidden=skip'
TARGET=sqlite:target.db
ALL="a app/local app/v big/a big/b/v host secrets/v"
quarantine_size() { "$KVMIRROR_RELEASE" status --state s.db --json | jq '[.routes[].quarantine] | add'; }
listed_are() { [ "$(quarantine_size)" = "$1" ]; }
check "all files" "$KVMIRROR" sync "$SOURCE&ignored=copy" "$TARGET" --state s.db
refuse "with a ledger" 1 "$KVMIRROR" sync "$SOURCE" "$TARGET" --state s.db
equal "listed keys" 5 "$(quarantine_size)"
check "inspect" "$KVMIRROR" inspect "$SOURCE" --exclude '/big/**'
said "because of git's ignore rules"
not_said "matches no key"
put_key "$TARGET" /foreign 1
refuse "a dry run" 1 "$KVMIRROR" sync "$SOURCE" "$TARGET" --dry-run
refuse "without a ledger" 1 "$KVMIRROR" sync "$SOURCE" "$TARGET" --delete all --max-delete 100%
said "git ignores the file 'secrets.yml'"
equal "only the other foreign key is deleted" "$ALL" "$(keys_in "$TARGET")"
check "excludes accept them" "$KVMIRROR" sync "$SOURCE" "$TARGET" --delete all \
	--exclude /a --exclude /app/local --exclude /big --exclude secrets.yml
check "the option ends the listing" "$KVMIRROR" sync "$SOURCE&ignored=copy" "$TARGET" --state s.db
equal "the keys" "$ALL" "$(keys_in "$TARGET")"

note "also if the files are missing, as in a fresh clone"
git clone -q repo clone 2>/dev/null
cp repo/{.gitignore,host} clone
cp target.db cloned.db
check "foreign keys stay anyway" "$KVMIRROR" sync "${SOURCE/repo/clone}" sqlite:cloned.db --stateless
make_files clone tracked.yml
for key in /foreign /tracked/big/removed; do put_key sqlite:cloned.db "$key" 1; done
refuse "--delete all" 1 "$KVMIRROR" sync "${SOURCE/repo/clone}" sqlite:cloned.db --stateless --delete all
said "git ignores the file 'secrets.yml'"
equal "*.log could have any key, so /a goes" "${ALL#a } tracked/v" "$(keys_in sqlite:cloned.db)"

note "a key that another route copies is not listed"
make_files common a.log
printf '%s\n' 'state: s.db' 'routes:' \
	'  - {name: site, source: "dir:repo", target: "sqlite:shared.db"}' \
	'  - {name: common, source: "dir:common", target: "sqlite:shared.db"}' >run.yaml
rm s.db*
start_here
await 30 key_is sqlite:shared.db /a.log 'v: 1'
check "wait" kv_here wait common
put_key sqlite:shared.db /secrets.yml 1
check "a comparison" kv_here ctl reconcile site
await 30 listed_are 1
check "the list" kv_here status site --list quarantine
said secrets.yml
stop_agent

note "an unfinished checkout"
rm -rf repo
make_files repo a b
repo_git init -q && repo_git add . && repo_git commit -qm one
check "sync" "$KVMIRROR" sync dir:repo sqlite:merge.db
echo stashed >repo/a && repo_git stash -q
echo committed >repo/a && repo_git commit -qam two
repo_git stash pop >/dev/null
echo new >repo/b
refuse "a conflict" 1 "$KVMIRROR" sync dir:repo sqlite:merge.db
said "merge conflict"
check "its key keeps its value" key_is sqlite:merge.db /a 'v: 1'
check "the others are copied" key_is sqlite:merge.db /b new
echo resolved >repo/a && repo_git add a
check "sync" "$KVMIRROR" sync dir:repo sqlite:merge.db
check "the resolved value" key_is sqlite:merge.db /a resolved
mkdir repo/tools
repo_git update-index --add --cacheinfo "160000,$(repo_git rev-parse HEAD),tools"
refuse "a missing submodule" 1 "$KVMIRROR" sync dir:repo sqlite:merge.db
check "an excluded one" "$KVMIRROR" sync dir:repo sqlite:merge.db --exclude /tools

note "following"
rm -rf repo s.db* target.db*
make_files repo app/{host,forced.log,late,gone}
echo '*.log' >repo/.gitignore
repo_git init -q && repo_git add -f .gitignore app/{host,forced.log} && repo_git commit -qm one
target_has_only() { [ "$(keys_in "$TARGET")" = "$1" ]; }
agent_start agent sync --follow dir:repo/app "$TARGET" --state s.db
await 30 target_has_only "forced.log gone host late"
echo secret >>repo/.gitignore
make_files repo app/{secret,one}
await 30 target_has_only "forced.log gone host late one"
printf '%s\n' .gitignore late gone >repo/app/.gitignore
await 30 listed_are 2
repo_git rm -q --cached app/forced.log
await 30 listed_are 3
equal "an ignored file is no delete" "forced.log gone host late one" "$(keys_in "$TARGET")"
repo_git add -f app/{late,forced.log}
await 30 listed_are 1
rm repo/app/gone
await 60 listed_are 0
await 30 target_has_only "forced.log host late one"
repo_git rm -qf app/forced.log
await 30 target_has_only "host late one"
stop_agent
