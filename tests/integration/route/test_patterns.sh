#!/usr/bin/env bash
# test_patterns.sh: filters do what they look like, or a warning says what to write.
. "$(dirname "$0")/../../fixtures/lib.sh"
need sqlite3
cd "$T" || exit 1
export XDG_STATE_HOME=$T/state

said_once() { equal "lines with \"$1\" in: $(cat check.out)" 1 "$(grep -cF -- "$1" check.out)"; }
copied_keys() { sqlite3 to.db 'SELECT key FROM kv ORDER BY key' | paste -s -d ' '; }
copy_afresh() {
	rm -rf to.db* state
	check "sync $*" "$KVMIRROR" sync sqlite:from.db sqlite:to.db "$@"
}
# warns TEXT OPTION...: in a dry run, and in a first copy.
warns() {
	copy_afresh "${@:2}" --dry-run
	said_once "$1"
	copy_afresh "${@:2}"
	said_once "$1"
}

for key in /app /secrets/db /tls.key /web/tls.key /x.key/a; do
	check "put" "$KVMIRROR" store put sqlite:from.db "$key" v
done

note "an exclude without a slash"
copy_afresh --exclude '*.key' --exclude db
equal "keys" "/app /x.key/a" "$(copied_keys)"
said_once "exclude '**/*.key/**' too"
check "a restore spares what the backup left out" "$KVMIRROR" sync sqlite:to.db sqlite:from.db --delete all
equal "keys" 5 "$(sqlite3 from.db 'SELECT count(*) FROM kv')"

note "other patterns keep their meaning"
copy_afresh --exclude '*/tls.key' --exclude '**db' --quiet
equal "keys" "/app /web/tls.key /x.key/a" "$(copied_keys)"
equal "warnings" "" "$(grep 'this pattern' check.out)"
warns "exclude '**/*secret*/**' too" --exclude '*secret*'
for directory in /secrets /secrets/; do
	warns "such as /secrets/db; exclude '/secrets/**' too" --exclude "$directory"
	warns "'/secrets/**' matches the keys below" --include "$directory"
done
copy_afresh --exclude /secrets --exclude '/secrets/**'
equal "warnings about a whole tree" "" "$(grep 'this pattern' check.out)"

note "each pattern that matches nothing is named, at first and after a change"
warns "'/one/**' matches no key of the source" --exclude '/one/**' --exclude /two
said_once "'/two' matches no key of the source"
check "again" "$KVMIRROR" sync sqlite:from.db sqlite:to.db --exclude '/one/**' --exclude /two
equal "warnings" 0 "$(grep -c 'matches no key' check.out)"
check "other filters" "$KVMIRROR" sync sqlite:from.db sqlite:to.db --exclude '/three/**'
said_once "'/three/**' matches no key"
check "a new exclude" "$KVMIRROR" sync sqlite:from.db sqlite:to.db --exclude '*.key'
said_once "stay at the target"

note "an include that covers only part of a tree"
has_no_pattern_warning() {
	copy_afresh "$@"
	not_said "this pattern"
}
for key in /teams/billing /ui/; do put_key sqlite:from.db "$key" ''; done
for key in /teams/billing/{a,b} /ui/a /orders /orders/1; do put_key sqlite:from.db "$key" v; done
warns "include '/teams/billing/**' too" --include /teams/billing
warns "include '/ui/**' too" --include /ui/
warns "include '/teams/**' too" --include '/teams/*'
warns "value of /orders itself; to copy it, include '/orders' too" --include '/orders/**' --include /ui/
equal "keys" "/orders/1 /ui/" "$(copied_keys)"
check "the next pass" "$KVMIRROR" sync sqlite:from.db sqlite:to.db --include '/orders/**' --include /ui/
not_said "/orders itself"
said "include '/ui/**' too"
has_no_pattern_warning --include '/*' --stateless
has_no_pattern_warning --include '/teams/*' --stateless
has_no_pattern_warning --include '/teams/billing/**' --include '/orders/**' --include /orders
has_no_pattern_warning --include /teams/billing --include /teams/billing/a
has_no_pattern_warning --include /orders --exclude '/orders/**'

note "a pass that lists only names does not take a value for an empty folder"
need_etcd
etcd_start names
NAMES=etcd://127.0.0.1:${ETCD_PORTS[names]%% *}/app
for key in /orders /orders/1; do put_key "$NAMES" "$key" v; done
check "the first copy" "$KVMIRROR" sync "$NAMES" sqlite:names.db --include /orders
said_once "include '/orders/**' too"
check "the next pass" "$KVMIRROR" sync "$NAMES" sqlite:names.db --include /orders
not_said "this pattern"

note "a pattern that repeats the source's prefix"
WEB='sqlite:from.db?prefix=/web'
for dry in --dry-run --quiet; do
	check "sync" "$KVMIRROR" sync "$WEB" sqlite:web.db --exclude /web/tls.key $dry
	said_once "'/web/tls.key'"
	said "write '/tls.key'"
done
check "matching is unchanged" key_is sqlite:web.db /tls.key v
put_key "$WEB" /secrets/password v
check "sync" "$KVMIRROR" sync "$WEB" sqlite:leak.db --exclude /web/secrets
mapfile -t advised < <(grep -o 'write .*' check.out | grep -o "'/[^']*'" | tr -d "'")
check "the advice" "$KVMIRROR" sync "$WEB" sqlite:tight.db "${advised[@]/#/--exclude=}"
refuse "the secret" 1 key_is sqlite:tight.db /secrets/password v

# check_route_with SOURCE SETTING
check_route_with() {
	echo "routes: [{name: app, source: '$1', target: 'sqlite:app.db', $2}]" >run.yaml
	check "check" "$KVMIRROR" check run.yaml
}
check_route_with "$WEB" 'include: [/web, "/web/a/**", /website, "/[w]eb/b"]'
said "write '/**'"
said "write '/a/**'"
equal "warnings" 2 "$(grep -c 'this pattern' check.out)"
echo '[]' >export.json
check_route_with 'file:export.json?raw_prefix=web/' 'exclude: [/web/a]'
said "write '/a'"
check_route_with sqlite:from.db 'exclude: [/, //a, /web/a]'
not_said "this pattern"

note "ctl reload shows it"
start_here
await 30 kv_here ctl reload
check_route_with "$WEB" 'exclude: [/web/a]'
check "reload" kv_here ctl reload
said_once "write '/a'"
stop_agent
echo PASS
