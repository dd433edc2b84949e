#!/usr/bin/env bash
# test_file_dumps.sh: file: with the answers of etcd's v2 API and of Consul's API.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_consul
need jq curl

cd "$T" || exit 1
export XDG_STATE_HOME=$T/states
use_etcd 3.4 # 3.6 has no v2 API
etcd_start e --enable-v2
consul_start c
E=$(etcd_uri e) C=$(consul_uri c)

. "$FIXTURES/../lib/shell/plain.bash"
v2_call() { curl -sS -m 20 "http://$(etcd_endpoints e)/v2/keys$1" "${@:2}"; }
v2_put() { check "put $1" v2_call "$1" -f -X PUT -d "$2"; }
names_in() { kvmirror store tree "$1" --json 2>/dev/null | jq -r .key | xargs; }

note "etcd's v2 store"
v2_call '/?recursive=true' >empty.json
check "an empty store" kvmirror inspect file:empty.json
equal "its keys" "" "$(names_in file:empty.json)"
v2_put /app/a value=1
v2_put /app/blank value=
v2_put /app/db/main/host 'value=%22a%22%0A%C3%BC'
v2_put /app/empty dir=true
v2_put /app/_hidden value=1
v2_put /app/lock 'value=1&ttl=600'
v2_put /app/members 'dir=true&ttl=600'
v2_put /app/members/a value=1
v2_put /other value=%FF
v2_call '/app?recursive=true' >app.json
check "sync" kvmirror sync 'file:app.json?prefix=/app' "$E/all" --leases drop
said "names that begin with _"
said "not UTF-8"
said "--leases drop makes"
! grep -q 'recursive=true\|U+FFFD\|own prefix' check.out || fail "a needless warning: $(cat check.out)"
equal "the keys" "/a /blank /db/main/host /lock /members/a" "$(names_in "$E/all")"
check "a value" etcd_has /all/db/main/host $'"a"\nü'
check "sorted by jq, from a pipe" kvmirror sync 'file:-?prefix=/app' "$E/skip" --leases skip < <(jq -S . app.json)
said "left out 2 leased keys"
equal "the keys without a TTL" "/a /blank /db/main/host" "$(names_in "$E/skip")"
check "the root" kvmirror sync file:- "$E/root" --leases drop < <(v2_call '/?recursive=true')
said_like 'U+FFFD.*/other'
check "its keys" kvmirror diff "$E/all" "$E/root/app"
equal "one key" /app/a "$(v2_call /app/a | names_in file:-)"
check "not recursive" kvmirror inspect file:- < <(v2_call /app)
said "without ?recursive=true"
refuse "an error" 1 kvmirror sync file:- "$E/none" < <(v2_call '/none?recursive=true')
said "key not found"
refuse "cut short" 1 kvmirror sync file:- "$E/none" < <(head -c 300 app.json)
equal "nothing is written" "" "$(names_in "$E/none")"
equal "format=json" get "$(kvmirror store get 'file:app.json?format=json' /action)"
equal "format=etcd-v2" 1 "$(kvmirror store get 'file:app.json?format=etcd-v2' /app/a 2>/dev/null)"
mkdir folder
cp app.json folder
equal "dir: expands it" get "$(kvmirror store get 'dir:folder?expand=json' /app/action)"

note "a prefix that only the target has"
nests() { # OPTION COMMAND...: the command is refused, and the advice has that option
	refuse "${*:2}" 2 kvmirror "${@:2}"
	said_like "below their own prefix.*[?& ]$1[' .]"
}
nests prefix=/app sync file:- "$E/app" --delete all <app.json
for command in sync 'sync --dry-run' 'sync --follow' diff 'diff --repair' inspect; do
	# shellcheck disable=SC2086
	nests prefix=/app $command file:app.json "$C/app"
done
nests prefix=/app/db sync file:app.json "$E/app/db"
nests prefix=/app/db sync 'file:app.json?prefix=/app' "$E/app/db"
nests prefix=/app sync file:app.json "$E/prod/app"
nests raw_prefix=/app/ sync file:app.json "$E?raw_prefix=/app/"
nests prefix=/all sync "$E?at=r$(ectl e get / -w json | jq .header.revision)" "$C/all"
check "a whole backup" kvmirror sync "$E" sqlite:whole.db
for command in sync 'sync --follow' inspect; do
	# shellcheck disable=SC2086
	nests prefix=/all $command sqlite:whole.db "$C/all"
done
nests prefix=/all/db diff sqlite:whole.db "$C/all/db"
printf 'routes:\n  - {name: app, source: "file:app.json", target: "%s"}\n' "$E/app" >nest.yaml
printf '  - {name: other, source: "file:app.json", target: "%s"}\n' "$E/other" >>nest.yaml
printf '  - {name: backup, source: "sqlite:whole.db", target: "%s"}\n' "$C/all" >>nest.yaml
nests prefix=/app sync -c nest.yaml app
agent_start agent run -c nest.yaml
await 30 etcd_has /other/app/a 1
has_refused_nesting() { kvmirror status "$1" -c nest.yaml --json | jq -e '.routes[0] | .phase == "FAILED" and (tostring | test("own prefix"))'; }
await 30 has_refused_nesting app
await 30 has_refused_nesting backup
check "stop" proc_stop agent
equal "nothing is written" "" "$(names_in "$E/app")$(names_in "$E/prod")$(names_in "$C/app")$(names_in "$C/all")"
echo '{"app": {"a": 1}}' >settings.json
for uris in "file:app.json?prefix=/ $C/app" "file:app.json?prefix=/app/ $C/app/db" "file:app.json $C/ap" \
	"file:app.json?prefix=/app $C/db" "file:settings.json $C/app" "sqlite:whole.db?prefix=/ $C/all" "sqlite:whole.db $C/a/all"; do
	check "$uris" kvmirror sync "${uris% *}" "${uris#* }" --dry-run --leases skip
done

note "another export under the same name"
load_anew() { # KEYS FILE [OPTION...]: replaces the file with one that has these keys, and loads it
	jq -n --args '[{key: $ARGS.positional[]}]' "${1:0:1}" "${1:1}" >"$2"
	check "load $*" kvmirror sync "file:$2" "$E/twice/json" "${@:3}"
}
load_anew ab export.json
load_anew bc export.json
equal "it deletes nothing" "/a /b /c" "$(names_in "$E/twice/json")"
load_anew cd export.json --delete all
equal "with --delete all" "/c /d" "$(names_in "$E/twice/json")"
load_anew cd export.json --state twice.state
load_anew de export.json --state twice.state
equal "with --state" "/d /e" "$(names_in "$E/twice/json")"
echo '{"x": 1, "y": 1}' >export.json
check "a configuration file" kvmirror sync file:export.json "$E/twice/json"
echo '{"x": 1}' >export.json
check "its next version" kvmirror sync file:export.json "$E/twice/json"
load_anew de export.json
equal "it deletes, and an export ignores its state file" "/d /e /x" "$(names_in "$E/twice/json")"

note "a SQLite file that sync has written passes on its deletes, and an older one is held"
check "a relay" kvmirror sync file:export.json sqlite:relay.db
check "its first load" kvmirror sync sqlite:relay.db "$E/twice/db"
cp relay.db older.db
check "delete" kvmirror store delete sqlite:relay.db /d
check "put" kvmirror store put sqlite:relay.db /f 1
check "its second load" kvmirror sync sqlite:relay.db "$E/twice/db"
equal "the delete" "/e /f" "$(names_in "$E/twice/db")"
mv older.db relay.db
refuse "an older file" 1 kvmirror sync sqlite:relay.db "$E/twice/db"
equal "the live keys" "/e /f" "$(names_in "$E/twice/db")"

note "a hand-written file for consul kv import"
cat >hand.json <<'END'
[{"key": "hand/a", "value": "MQ=="}, {"key": "hand/none"}, {"key": "hand/null", "flags": null, "value": null},
 {"KEY": "hand/case", "Flags": 7, "Value": "MQ==", "note": {"by": ["me"]}}, {"key": "hand/x", "Key": "hand/last"},
 {"key": "hand/wrapped", "value": "YWJj\r\nZGU=\n"}, {"key": "hand/bits", "value": "MR=="}]
END
check "import" "$KVTEST_CONSUL" kv import -http-addr "$(consul_host c)" @hand.json
check "both read the same" kvmirror diff 'file:hand.json?prefix=/hand' "$C/hand"
equal "the keys" "/a /bits /case /last /none /null /wrapped" "$(names_in "$C/hand")"

note "Consul's API"
session=$(consul_call c PUT /v1/session/create | jq -r .ID)
check "put" consul_call c PUT /v1/kv/app/
check "put" consul_call c PUT /v1/kv/app/blank
check "put" consul_call c PUT '/v1/kv/app/flags?flags=18446744073709551615' $'\xff'
check "put" consul_call c PUT /v1/kv/app/folder/
check "put" consul_call c PUT "/v1/kv/app/lock?acquire=$session" 1
consul_call c GET '/v1/kv/?recurse' >consul.json
refuse "a session's TTL is unknown" 1 kvmirror sync 'file:consul.json?prefix=/app' "$C/copy"
said "/lock was not copied"
check "sync" kvmirror sync 'file:consul.json?prefix=/app' "$C/copy" --leases drop
said "--leases drop makes"
check "the copy" kvmirror diff "$C/app" "$C/copy" --leases drop
check "?pretty" kvmirror sync 'file:-?prefix=/app&format=consul-api' "$C/skip" --leases skip \
	< <(consul_call c GET '/v1/kv/app/?recurse&pretty')
said "left out 1 leased key"
equal "the keys without a session" "/ /blank /flags /folder/" "$(names_in "$C/skip")"
check "Flags" grep -q 18446744073709551615 <(consul_call c GET /v1/kv/skip/flags)
refuse "a missing prefix" 1 kvmirror sync file:- "$C/none" < <(consul_call c GET '/v1/kv/none?recurse')
refuse "cut short" 1 kvmirror sync file:- "$C/none" < <(head -c 300 consul.json)
equal "format=json" app/ "$(kvmirror store get 'file:consul.json?format=json&lists=numbered' /0/Key)"
