#!/usr/bin/env bash
# test_file_source.sh: file: with the exports of the real tools, with pipes, and
# with a file that changes; and `store tree --format consul`.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_consul
need jq script

cd "$T" || exit 1
export XDG_STATE_HOME=$T/states
etcd_start e
consul_start c
E=$(etcd_uri e) C=$(consul_uri c)

. "$FIXTURES/../lib/shell/plain.bash"
consul_kv() { CONSUL_HTTP_ADDR=$(consul_host c) "$KVTEST_CONSUL" kv "$@"; }
file_route_shows() { "$KVMIRROR_RELEASE" status -c agent.yaml --json | jq -e ".routes[0] | $1"; }
has_failed_with() { file_route_shows ".phase == \"FAILED\" and (tostring | contains(\"$1\"))"; }
configure_file() { printf "state: agent.db\nroutes:\n  - {name: app, source: '%s', target: '%s'}\n" "$@" >agent.yaml; }

note "refusals create nothing"
echo 'a: 1' >one.yml
for command in sync 'sync --dry-run' 'diff --repair' inspect init; do
	# shellcheck disable=SC2086
	refuse "$command" 2 kvmirror $command "$E/a" file:new.json
	said "can only be a source"
done
refuse "put" 2 kvmirror store put file:one.yml /a 2
refuse "delete" 2 kvmirror store delete file:one.yml /none --recursive
configure_file "$E/a" file:new.json
refuse "check of a target" 2 kvmirror check agent.yaml
configure_file file:- "$E/a"
refuse "run with a pipe" 2 kvmirror run -c agent.yaml <one.yml
refuse "following a pipe" 2 kvmirror sync --follow file:<(cat one.yml) "$E/a"
said "only once"
refuse "a terminal" 2 script -qec "'$KVMIRROR' sync file:- $E/a" /dev/null </dev/null
said "is a terminal"
[[ ! -e new.json && ! -e states && ! -e agent.db ]] || fail "a file was created"
refuse "no such file" 2 kvmirror sync file:new.json "$E/a"

note "Consul's export"
printf 'a\0\377\n' >binary
check "put" consul_kv put -flags=18446744073709551615 app/binary @binary
for name in 'app/a "b" <&> 100%?#' app/日本😀 app/folder/ app; do
	check "put" consul_kv put "$name" x
done
check "put" consul_kv put app/empty
consul_kv export app >consul.json
consul_kv export app/ >below.json
FILE='file:consul.json?prefix=/app'
check "inspect" kvmirror inspect "$FILE"
said Flags
check "dry run" kvmirror sync "$FILE" "$C/copy" --dry-run
said /binary
check "to Consul" kvmirror sync "$FILE" "$C/copy"
check "the copy" diff consul.json <(consul_kv export copy | sed 's/"copy/"app/')
check "diff" kvmirror diff "$C/copy" "$FILE"
check "put" consul_kv put -flags=7 copy/binary @binary
refuse "other Flags" 1 kvmirror diff "$FILE" "$C/copy"
said "changed /binary"
check "to etcd" kvmirror sync "$FILE" "$E/app"
said "drops the Flags of 1 key"
check "the value of the prefix" kvmirror store exists "$E" /app
check "to a backup" kvmirror sync file:below.json sqlite:backup.db
refuse "another prefix" 1 kvmirror sync 'file:consul.json?prefix=/ap' "$E/none"
said "no key of the file is below the prefix"
head -n -1 consul.json >short.json
refuse "cut short" 1 kvmirror sync file:short.json "$E/short"
said "short.json: line"
check "nothing is written" etcd_has /short/app ''

note "store tree"
kvmirror store tree "$C/app" --json >tree.json
check "kvmirror's export" kvmirror diff file:tree.json "$C/app"
kvmirror store tree "$C" /app --format consul >ours.json
check "delete" consul_kv delete -recurse app
check "import" consul_kv import @ours.json
check "the round trip" diff consul.json <(consul_kv export app)
check "Flags of a backup" kvmirror diff file:below.json file:<(kvmirror store tree sqlite:backup.db --format consul)
equal "no keys" '[]' "$(kvmirror store tree "$C/none" --format consul)"
check "put" ectl e put /app/x//y 1
check "put" ectl e put $'/app/\xff\n' 2
kvmirror store tree "$E/app" --format consul >partial.json 2>check.out && fail "odd names were exported"
said /x//y
refuse "a partial export" 1 consul_kv import @partial.json

note "etcd's export"
check "put" ectl e put bare/a 1
check "put" ectl e put /app/leased 1 --lease "$(ectl e lease grant 600 | cut -d' ' -f2)"
ectl e get --prefix '' -w json >etcd.json
refuse "names without a slash" 1 kvmirror sync file:etcd.json "$E/all"
said "?raw_prefix="
said "/app/leased was not copied"
check "the copy" kvmirror diff "$E/app" "$E/all/app" --exclude /leased
equal "raw_prefix" 1 "$(kvmirror store get 'file:etcd.json?raw_prefix=' /bare/a)"
check "skip" kvmirror sync 'file:etcd.json?prefix=/app' "$E/skip" --leases skip
check "a leased key" etcd_has /skip/leased ''

note "an unreadable key keeps its copies"
printf '{"key":"%s","value":"MQ==","index":1,"version":1}\n' /a /b/c >closed.json
check "readable" kvmirror sync file:closed.json "$E/closed"
sed -i '2c{"key":"/b","unreadable":true,"index":1,"version":0}' closed.json
refuse "unreadable" 1 kvmirror sync file:closed.json "$E/closed"
refuse "an unreadable prefix" 1 kvmirror sync 'file:closed.json?prefix=/b' "$E/closed/b" --delete all
check "the copy" etcd_has /closed/b/c 1

note "top-level names that begin with a slash"
keys_of_document() { kvmirror store list "$1" / | xargs; }
mkdir full
echo '{/shop/db: {host: pg}, //b: 1, c: {/d: 1}, "": {e: 1}}' >full/a.yml
echo '{"\/shop/db/host": "pg", "//b": 1, "c": {"/d": 1}, "": {"e": 1}}' >full.json
printf '%s\n' '\u002fshop/db/host=pg' //b=1 c//d=1 //e=1 >full.properties
for file in full/a.yml 'full/a.yml?lists=numbered' full.json full.properties; do
	equal "$file" "//b //e /c//d /shop/db/host" "$(keys_of_document "file:$file")"
done
equal "a prefix" /db/host "$(keys_of_document 'file:full.json?prefix=/shop')"
equal "a folder" "/a///b /a//e /a//shop/db/host /a/c//d" "$(keys_of_document 'dir:full?expand=yaml')"
check "an export keeps its names" kvmirror diff file:full.json file:<(kvmirror store tree file:full.json --json)
refuse "an exclude for two slashes" 2 kvmirror sync file:full.json sqlite:full.db --exclude '//shop/**'
check "both corrections" kvmirror sync file:full.json sqlite:full.db --exclude '/shop/**' --exclude '/\/b'
equal "the remaining keys" "//e /c//d" "$(keys_of_document sqlite:full.db)"
for twin in 'a/b: 2' 'a: {b: 2}'; do
	printf '/a/b: 1\n%s\n' "$twin" >twins.yml
	refuse "$twin" 1 kvmirror sync file:twins.yml "$E/twins"
	said "line 2: duplicate name '/a/b', first in line 1"
done

note "pipes"
check "one input" kvmirror sync file:- "$E/pipe" <<<'{"a": 1, "b": 1}'
check "another" kvmirror sync file:- "$E/pipe" <<<'{"b": 2}'
check "the first one's key" etcd_has /pipe/a 1
check "a repair opens it twice" kvmirror diff --repair file:<(echo '{"b": 3}') "$E/pipe"
check "repaired" etcd_has /pipe/b 3
check "with a state" kvmirror sync file:- "$E/pipe" --state pipe.db <<<'{"a": 1, "b": 1}'
check "its successor" kvmirror sync file:- "$E/pipe" --state pipe.db <<<'{"b": 2}'
check "a removed key" etcd_has /pipe/a ''
refuse "no input" 1 kvmirror sync file:- "$E/pipe" --state pipe.db </dev/null
mkfifo fifo
agent_start slow sync file:fifo "$E/pipe"
exec {writer}>fifo
refuse "a signal ends the wait" 143 proc_stop slow
exec {writer}>&-

note "following"
mkdir v1 v2
ln -s v1 current
printf 'same: 1\na: 1\ngone: 1\nlater: 1\n' >v1/app.yml
configure_file 'file:current/app.yml?wait=300' "$E/live"
agent_start agent run -c agent.yaml
await 30 etcd_has /live/a 1
await 30 file_route_shows '.phase == "FOLLOWING"'
first=$(key_revision /live/same)
refuse "cutover" 2 kvmirror cutover app -c agent.yaml
said "has a file at one end"
printf 'same: 1\na: 2\ngone: 1\nlater: 1\n' >v1/app.yml
check "wait" kvmirror wait -c agent.yaml
check "an edit in place" etcd_has /live/a 2
sed -i /gone/d v1/app.yml
await 30 etcd_has /live/gone ''
printf 'same: 1\na: 3\nb: 3\nlater: 1\n' >v2/app.yml
ln -s v2 next && mv -T next current
await 30 etcd_has /live/a 3
equal "one transaction" "$(key_revision /live/a)" "$(key_revision /live/b)"
printf 'a: 4\nb: [\n' >v2/app.yml
await 30 has_failed_with "current/app.yml: line"
rm v2/app.yml
await 30 has_failed_with "does not exist"
exec {writer}>v2/app.yml
echo 'a: 5' >&"$writer"
await 30 has_failed_with "open for writing"
check "nothing has changed" etcd_has /live/a 3
equal "wait=0" 5 "$(kvmirror store get 'file:v2/app.yml?wait=0' /a)"
printf 'same: 1\nlater: 1\n' >&"$writer"
exec {writer}>&-
await 30 etcd_has /live/a 5
await 30 etcd_has /live/b ''
await 30 file_route_shows '.phase == "FOLLOWING"'
check "stop" proc_stop agent

note "the ledger survives a swapped link"
sed -i /later/d v2/app.yml
agent_start agent run -c agent.yaml
await 30 etcd_has /live/later ''
equal "an unchanged key" "$first" "$(key_revision /live/same)"
check "no conflicts" file_route_shows '.conflicts == 0'
check "stop" proc_stop agent

note "a change of Flags alone"
has_flags() { consul_call c GET /v1/kv/live/app/empty | jq -e ".[0].Flags == $1"; }
configure_file file:below.json "$C/live"
rm agent.db*
agent_start agent run -c agent.yaml
await 30 has_flags 0
await 30 file_route_shows '.phase == "FOLLOWING"'
sed -i 's/"flags": 0/"flags": 5/' below.json
await 30 has_flags 5
check "stop" proc_stop agent
