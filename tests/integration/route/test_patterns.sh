#!/usr/bin/env bash
# test_patterns.sh: filters do what they look like, or kvmirror says what to write.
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
equal "keys" "/app" "$(copied_keys)"
check "a restore spares what the backup left out" "$KVMIRROR" sync sqlite:to.db sqlite:from.db --delete all
equal "keys" 5 "$(sqlite3 from.db 'SELECT count(*) FROM kv')"

note "other patterns keep their meaning"
copy_afresh --exclude '*/tls.key' --exclude '**db' --quiet
equal "keys" "/app /web/tls.key /x.key/a" "$(copied_keys)"
equal "warnings" "" "$(grep 'this pattern' check.out)"

note "an exclude covers the keys below it, and spares the target's own"
for pattern in /secrets /secrets/ '*secret*' '/s*'; do
	rm -rf to.db* state
	put_key sqlite:to.db /secrets/own v
	check "$pattern" "$KVMIRROR" sync sqlite:from.db sqlite:to.db --exclude "$pattern" --delete all
	not_said "this pattern"
	equal "keys" "/app /secrets/own /tls.key /web/tls.key /x.key/a" "$(copied_keys)"
done

note "earlier copies below it are listed until the cause is gone"
# sync_exits_with CODE OPTION...
sync_exits_with() {
	local code=0
	"$KVMIRROR" sync sqlite:from.db sqlite:to.db "${@:2}" >check.out 2>&1 || code=$?
	equal "exit code of sync ${*:2}: $(cat check.out)" "$1" "$code"
}
copy_afresh
put_key sqlite:from.db /secrets/db newer
for option in --dry-run --delete=all --quiet; do
	sync_exits_with 1 --exclude /secrets "$option"
	check "the copy stays" key_is sqlite:to.db /secrets/db v
done
check "status" "$KVMIRROR" status --list quarantine
said "exclude '/secrets/**' too"
sync_exits_with 0 --conflict stop
check "it is copied again, without a conflict" key_is sqlite:to.db /secrets/db newer
sync_exits_with 1 --exclude /secrets
sync_exits_with 0 --exclude /secrets --exclude '/secrets/**'
sync_exits_with 0
sync_exits_with 1 --exclude /secrets
check "delete" "$KVMIRROR" store delete sqlite:to.db /secrets/db
sync_exits_with 0 --exclude /secrets

note "the advice also ends the listing of a folder's own key"
put_key sqlite:from.db /secrets top
sync_exits_with 0
sync_exits_with 1 --exclude /secrets/ --exclude '/secrets/**'
check "status" "$KVMIRROR" status --list quarantine
said "exclude '/secrets' too"
sync_exits_with 0 --exclude /secrets/ --exclude '/secrets/**' --exclude /secrets
check "delete" "$KVMIRROR" store delete sqlite:from.db /secrets

note "the keys below an include without wildcards are listed"
for pattern in /secrets /secrets/; do
	rm -rf to.db* state
	sync_exits_with 1 --include "$pattern" --dry-run
	sync_exits_with 1 --include "$pattern" --escape percent --stateless
	sync_exits_with 1 --include "$pattern"
	equal "keys" "" "$(copied_keys)"
	check "status" "$KVMIRROR" status --list quarantine
	below=$(grep -o "exclude '[^']*'" check.out | cut -d "'" -f 2)
	said "include '$below' too"
	refuse "diff" 1 "$KVMIRROR" diff sqlite:from.db sqlite:to.db --include "$pattern"
	refuse "inspect" 1 "$KVMIRROR" inspect sqlite:from.db sqlite:to.db --include "$pattern"
	said "neither included nor excluded"
	sync_exits_with 0 --include "$pattern" --include /app --exclude "$below"
	sync_exits_with 0 --include "$pattern" --include "$below"
	equal "keys" "/app /secrets/db" "$(copied_keys)"
done

note "each pattern that matches nothing is named, at first and after a change"
warns "'/one/**' matches no key of the source" --exclude '/one/**' --exclude /two
said_once "'/two' matches no key of the source"
check "again" "$KVMIRROR" sync sqlite:from.db sqlite:to.db --exclude '/one/**' --exclude /two
equal "warnings" 0 "$(grep -c 'matches no key' check.out)"
check "other filters" "$KVMIRROR" sync sqlite:from.db sqlite:to.db --exclude '/three/**'
said_once "'/three/**' matches no key"
check "a new exclude" "$KVMIRROR" sync sqlite:from.db sqlite:to.db --exclude tls.key
said_once "stay at the target"

note "an include that covers only part of a tree"
has_no_pattern_warning() {
	copy_afresh "$@"
	not_said "this pattern"
}
for key in /teams/billing /ui/; do put_key sqlite:from.db "$key" ''; done
for key in /teams/billing/{a,b} /ui/a /orders /orders/1; do put_key sqlite:from.db "$key" v; done
warns "include '/*/billing/**' too" --include '/*/billing'
warns "include '/u[i]/**' too" --include '/u[i]/'
warns "include '/teams/**' too" --include '/teams/*'
warns "value of /orders itself; to copy it, include '/orders' too" --include '/orders/**' --include '/u[i]/'
equal "keys" "/orders/1 /ui/" "$(copied_keys)"
check "the next pass" "$KVMIRROR" sync sqlite:from.db sqlite:to.db --include '/orders/**' --include '/u[i]/'
not_said "/orders itself"
said "include '/u[i]/**' too"
has_no_pattern_warning --include '/*' --stateless
has_no_pattern_warning --include '/teams/*' --stateless
has_no_pattern_warning --include '/teams/billing/**' --include '/orders/**' --include /orders
has_no_pattern_warning --include '/*/billing' --include /teams/billing/a
has_no_pattern_warning --include /orders --exclude '/orders/**'

note "a pass that lists only names does not take a value for an empty folder"
need_etcd
etcd_start names
NAMES=etcd://127.0.0.1:${ETCD_PORTS[names]%% *}/app
for key in /orders /orders/1; do put_key "$NAMES" "$key" v; done
check "the first copy" "$KVMIRROR" sync "$NAMES" sqlite:names.db --include '/*ders'
said_once "include '/*ders/**' too"
check "the next pass" "$KVMIRROR" sync "$NAMES" sqlite:names.db --include '/*ders'
not_said "this pattern"

note "a pattern that repeats the source's prefix"
WEB='sqlite:from.db?prefix=/web'
put_key "$WEB" /web/a v
for command in sync diff inspect; do
	refuse "$command" 2 "$KVMIRROR" "$command" "$WEB" sqlite:web.db --exclude /web/tls.key
	said "write '/tls.key', or '/[w]eb/tls.key'"
done
refuse "the target exists" 1 test -e web.db
check "the path repeats" "$KVMIRROR" sync "$WEB" sqlite:web.db --exclude '/[w]eb/a'
equal "keys" /tls.key "$("$KVMIRROR" store list sqlite:web.db)"
refuse "an overlap" 2 "$KVMIRROR" sync "$WEB" "$WEB/web"
said "exclude '/[w]eb', or"
check "an exclude that a route within one store needs" "$KVMIRROR" sync "$WEB" "$WEB/web" --exclude /web --exclude '/web/**' --dry-run

# check_route_with SOURCE SETTING
check_route_with() {
	echo "routes: [{name: app, source: '$1', target: 'sqlite:app.db', $2}]" >run.yaml
	"$KVMIRROR" check run.yaml
}
refuse "check" 2 check_route_with "$WEB" 'include: ["/web/a/**"]'
said "write '/a/**'"
refuse "diff -c" 2 "$KVMIRROR" diff -c run.yaml
said "write '/a/**'"
echo '[]' >export.json
refuse "raw_prefix" 2 check_route_with 'file:export.json?raw_prefix=web/' 'exclude: [/web/a]'
said "write '/a'"
check "other names" check_route_with "$WEB" 'include: [/website, "/[w]eb/b"]'
check "no prefix" check_route_with sqlite:from.db 'exclude: [/, //a, /web/a]'
echo PASS
