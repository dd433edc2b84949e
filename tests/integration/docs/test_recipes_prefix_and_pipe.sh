#!/usr/bin/env bash
# test_recipes_prefix_and_pipe.sh: types "Rename a prefix" and "An encrypted backup" of
# deploy/docs/reference/recipes.md on etcd.
# shellcheck source=tests/fixtures/lib.sh
. "$(dirname "$0")/../../fixtures/lib.sh"
# shellcheck source=tests/lib/shell/typed.bash
. "$(dirname "$0")/../../lib/shell/typed.bash"
# shellcheck source=tests/lib/shell/freeze.bash
. "$(dirname "$0")/../../lib/shell/freeze.bash"
need age age-keygen script jq
need_etcd
PAGE=deploy/docs/reference/recipes.md
BACKUP=("$PAGE" "An encrypted backup")
PATH=$(dirname "$KVMIRROR"):$PATH
cd "$T" || exit 1

# tree_at PREFIX: the names below it, and their values in base64.
tree_at() {
	ectl e get --prefix "$1/" -w json | jq -r --arg prefix "$1" '.kvs[]? | "\(.key | @base64d | ltrimstr($prefix)) \(.value)"'
}
count_backups() { find . -maxdepth 1 -name 'app-*' | wc -l; }
# block_fails N: that block of the backup's recipe must end with an error.
block_fails() {
	save_block script.sh "${BACKUP[@]}" "$1" sh
	! bash script.sh || fail "block $1 has succeeded"
}

etcd_start e
HERE=$(client_port e)
check "a secret" ectl e put /app/db/password hunter2
check "a binary value" ectl e put /app/bytes < <(printf '\000\377\n')
check "a neighbour" ectl e put /apple/key stays
before=$(tree_at /app)

note "a backup, a loss, and a restore"
play_script "${BACKUP[@]}" 1
key=$(<backup.key)
play_script "${BACKUP[@]}" 1
equal "the key after a second paste" "$key" "$(<backup.key)"
play_script "${BACKUP[@]}" 2
cp app-*.age good.age
refuse "clear text in the backup" 1 grep -e password -e "$(printf hunter2 | base64)" good.age
check "the loss" ectl e del --prefix /app/
block_fails 2
equal "backups after a run on the empty store" 1 "$(count_backups)"
head -c -20 good.age >damaged.age
FILE=damaged.age block_fails 3
equal "what a damaged backup restores" '' "$(tree_at /app)"
FILE=good.age play_script "${BACKUP[@]}" 3
equal "the restored keys" "$before" "$(tree_at /app)"

note "a failed run makes no backup"
check "a name that the format cannot hold" ectl e put /app/a//b value
block_fails 2
equal "backups" 1 "$(count_backups)"
check "delete" ectl e del /app/a//b

note "a new prefix, while an application writes"
save_block kvmirror.yaml "$PAGE" "Rename a prefix" 1 yaml
type_quoted "$PAGE" 'run .*'
write_until_freeze last ectl e put /app/counter
play "$PAGE" "Rename a prefix" 1 console
before=$(tree_at /app)
check "the last write" etcd_has /shop/counter last
play "$PAGE" "Rename a prefix" 2 console
interrupt_follower
equal "the new prefix" "$before" "$(tree_at /shop)"
equal "the old prefix" '' "$(tree_at /app)"
check "the neighbour" etcd_has /apple/key stays

echo PASS
