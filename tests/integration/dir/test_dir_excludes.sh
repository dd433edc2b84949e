#!/usr/bin/env bash
# test_dir_excludes.sh: the keys of a stripped or expanded file whose name an
# exclude matches are neither copied nor deleted.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq

cd "$T" || exit 1
export XDG_STATE_HOME=$T/states
SOURCE='dir:repo?trim=yes&strip=txt,key&expand=yaml,json&quiet=20'
EXCLUDES=(--exclude '*secret*' --exclude '*.json' --exclude '*.key')
DELETE_ALL=(--delete all --max-delete 100%)
COPIES='the target has keys of an excluded file'

names_in_file() { "$KVMIRROR" store list "sqlite:$1" | paste -sd' '; }
file_names_are() { [ "$(names_in_file "$1")" = "$2" ]; }
# with_excludes COMMAND FILE OPTION...
with_excludes() { check "$*" "$KVMIRROR" "$1" "$SOURCE" "sqlite:$2" "${EXCLUDES[@]}" "${@:3}"; }

mkdir repo
echo '{a: 1, b: 1}' >repo/app.yml
echo '{"token": 1}' >repo/app.json
echo 'db: {password: 1}' >repo/secrets.yml
echo 1 >repo/tls.key

note "nothing is copied"
with_excludes inspect new.db
said "3 keys are left out"
with_excludes sync new.db --dry-run
said "3 keys are left out"
with_excludes sync new.db
equal "warnings" 0 "$(grep -c '"warn"' check.out)"
equal "the copy" "/app/a /app/b" "$(names_in_file new.db)"
with_excludes diff new.db
mkdir -p outer
cp -r repo outer/in
n=0
for glob in secrets.yml 'secrets.*' /secrets.yml '/i*/secrets.yml' '**/s*.y*ml'; do
	check "$glob" "$KVMIRROR" sync 'dir:outer?expand=yaml&prefix=/in' sqlite:$((++n)).db --exclude "$glob"
	! grep "check this pattern" check.out || fail "$glob is called useless"
	equal "$glob" "/app.json /app/a /app/b /tls.key" "$(names_in_file $n.db)"
done
check "two patterns" "$KVMIRROR" sync 'dir:outer?expand=yaml&prefix=/in' sqlite:two.db \
	--exclude secrets.yml --exclude '/other/secret*'
grep -q "matches no key" check.out || fail "a pattern that excludes nothing counts as used"
SOURCE="$SOURCE&prefix=/secrets/db" with_excludes sync inside.db --allow-empty
equal "a prefix inside the file" "" "$(names_in_file inside.db)"

note "earlier copies stay, and the keys of other files are still deleted"
for file in kept lost removed; do
	check "no excludes" "$KVMIRROR" sync "$SOURCE" sqlite:$file.db --state $file.state
done
with_excludes diff kept.db --owned --state kept.state
said "$COPIES"
rm lost.state*
echo 'a: 1' >repo/app.yml
echo 'db: {password: 2}' >repo/secrets.yml
KEPT='/app/a /app/token /secrets/db/password /tls'
for file in kept lost; do
	with_excludes sync $file.db --state $file.state "${DELETE_ALL[@]}"
	said_like "$COPIES.*secrets.yml.*/secrets/db/password"
	equal "$file state" "$KEPT" "$(names_in_file $file.db)"
	check "the old value" key_is sqlite:$file.db /secrets/db/password 1
done

note "an excluded file may be missing, or broken"
rm repo/secrets.yml
with_excludes sync kept.db --state kept.state "${DELETE_ALL[@]}"
equal "kept file" "$KEPT" "$(names_in_file kept.db)"
# Without the file, the pattern covers its copied key only because of the folder /secrets.
refuse "a listed copy" 1 "$KVMIRROR" sync "$SOURCE" sqlite:removed.db "${EXCLUDES[@]}" --state removed.state "${DELETE_ALL[@]}"
said "exclude '**/*secret*/**' too"
equal "removed file" "$KEPT" "$(names_in_file removed.db)"
echo '{' >repo/app.json
with_excludes sync kept.db --state kept.state "${DELETE_ALL[@]}"
equal "a broken file" "$KEPT" "$(names_in_file kept.db)"
echo '{"token": 1, "a": "also in app.yml"}' >repo/app.json

note "a folder's name excludes its files"
mkdir repo/secrets
echo 1 >repo/secrets/note.txt
with_excludes sync kept.db --state kept.state "${DELETE_ALL[@]}"
equal "a new folder" "$KEPT" "$(names_in_file kept.db)"
rm -r repo/secrets
with_excludes sync kept.db --state kept.state "${DELETE_ALL[@]}"
equal "a removed folder" "$KEPT" "$(names_in_file kept.db)"

note "while following, beside a route that copies everything"
echo '{"token": 1}' >repo/app.json
cat >run.yaml <<-YAML
	state: run.state
	routes:
	  - {name: before, source: "$SOURCE", target: "sqlite:before.db"}
	  - {name: some, source: "$SOURCE", target: "sqlite:kept.db", delete: all,
	     exclude: ["*secret*", "*.json", "*.key"]}
	  - {name: after, source: "$SOURCE", target: "sqlite:after.db"}
YAML
await_checkout() {
	echo "a: $((++n))" >repo/app.yml
	await 30 key_is sqlite:kept.db /app/a $n
}
start_here
await 30 is_phase some FOLLOWING
echo 'db: {password: 3, user: 3}' >repo/secrets.yml
echo '{"k": 1}' >repo/moved.yml
await_checkout
await 30 key_is sqlite:before.db /secrets/db/user 3
await 30 key_is sqlite:after.db /secrets/db/user 3
mv repo/moved.yml repo/moved.json
rm repo/secrets.yml
await_checkout
check "verify" kv_here ctl verify some
equal "the target" "/app/a /app/token /moved/k /secrets/db/password /tls" "$(names_in_file kept.db)"
check "the old value" key_is sqlite:kept.db /secrets/db/password 1
equal "quarantine" 0 "$(kv_here status some --json | jq '.routes[0].quarantine')"
mv repo/moved.json repo/moved.yml
await_checkout
rm repo/moved.yml
await 30 file_names_are kept.db "$KEPT"

mkdir repo/secrets
echo 1 >repo/secrets/note.txt
await_checkout
equal "a new folder" "$KEPT" "$(names_in_file kept.db)"
stop_agent
echo PASS
