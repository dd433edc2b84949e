#!/usr/bin/env bash
# test_expanded_files.sh: the option lists, the warning of empty maps, and `inspect`
# as a check of files, with file: and with dir:.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq

cd "$T" || exit 1
export XDG_STATE_HOME=$T/states
. "$FIXTURES/../lib/shell/plain.bash"
pairs_in() { kvmirror store tree "$1" --json | jq -r '"\(.key)=\(.value | @base64d)"' | paste -sd ' '; }

mkdir repo
echo '{ports: [80, 443], tls: {}, unset: null}' >repo/web.yml
for source in 'file:repo/web.yml?' 'dir:repo?expand=yaml&prefix=/web&'; do
	note "the option changes on a route from $source"
	target=sqlite:${source%%:*}.db
	for lists in json numbered json; do
		check "lists=$lists" kvmirror sync "${source}lists=$lists" "$target"
		if [ "$lists" = json ]; then
			said_like 'an empty map gives no key.*web.yml.*/tls'
			equal "the keys" '/ports=[80,443] /unset=' "$(pairs_in "$target")"
		else
			! grep -q 'empty map' check.out || fail "a needless warning"
			equal "the keys" '/ports/0=80 /ports/1=443 /tls=true' "$(pairs_in "$target")"
		fi
	done
done
refuse "lists without expand" 2 kvmirror inspect 'dir:repo?lists=numbered'
refuse "a wrong value" 2 kvmirror inspect 'file:repo/web.yml?lists=yes'

note "each empty map is named once"
mkdir many
for i in {1..7}; do
	printf 'map%s: {}\n' {1..12} >"many/$i.yml"
done
echo '{}' >many/nothing.yml
echo 'a: {}' >many/secret.yml
agent_start agent sync --follow 'dir:many?expand=yaml&quiet=20' sqlite:many.db --exclude secret.yml
for i in 1 2; do
	mkdir "next$i" && echo "a: $i" >"next$i/a.yml" && mv "next$i" many
	await 30 key_is sqlite:many.db "/next$i/a/a" "$i"
done
check "stop" proc_stop agent
equal "the first ten of each file" 70 "$(grep -c 'an empty map gives no key' agent.log)"
equal "the others are counted" 7 "$(grep -c 'more empty maps.*"count":2' agent.log)"

note "inspect without a target"
DIR='dir:repo?expand=yaml'
check "valid files" kvmirror inspect "$DIR"
ln -s nowhere repo/link.yml
refuse "a file that cannot be read" 1 kvmirror inspect "$DIR"
said_like 'blocking: .* unreadable'
refuse "the same at the prefix" 3 kvmirror inspect "$DIR&prefix=/link"
rm repo/link.yml
echo 'a: [' >repo/bad.yml
for source in "$DIR" "$DIR&prefix=/bad" file:repo/bad.yml; do
	refuse "$source" 1 kvmirror inspect "$source"
	said "bad.yml: line 1"
done
refuse "--json" 1 kvmirror inspect "$DIR" --json
said '"kind":"unreadable","level":"blocking"'
refuse "an include below the file" 1 kvmirror inspect "$DIR" --include '/bad/a'
check "an include beside it" kvmirror inspect "$DIR" --include '/web/**'
check "an excluded file" kvmirror inspect "$DIR" --exclude bad.yml
check "without expand" kvmirror inspect dir:repo
echo 'PASSWORD="a"' >prod.env
equal "an environment file" a "$(kvmirror store get file:prod.env /PASSWORD)"
refuse "a pipe does not show the format" 1 kvmirror inspect file:- <prod.env
said_like "format=env.*format=properties"
equal "format=env" a "$(kvmirror store get 'file:-?format=env' /PASSWORD <prod.env)"
equal "format=properties" '"a"' "$(kvmirror store get 'file:prod.env?format=properties' /PASSWORD)"
