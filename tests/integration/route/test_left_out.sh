#!/usr/bin/env bash
# test_left_out.sh: what a URI leaves out is said, with what to write for it:
# names without the '/' that others begin with. The value of the prefix
# itself is not left out, between any kinds of stores. And leased
# keys: counted where a single pass makes them lasting, left out by leases: skip.
# And attributes that the target drops: counted, with an example.
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need jq sqlite3
. "$(dirname "$0")/../../lib/shell/stores.bash"

export XDG_STATE_HOME=$T/xdg

# exits_saying WHAT CODE TEXT ARGUMENTS...: TEXT "": nothing is left out.
exits_saying() {
	local what=$1 want=$2 text=$3 code=0

	shift 3
	"$KVMIRROR" "$@" >"$T/out" 2>"$T/err" || code=$?
	equal "$what: exit code ($(tail -n 1 "$T/err"))" "$want" "$code"
	if [ -n "$text" ]; then
		grep '^kvmirror: ' "$T/err" | grep -qF -- "$text" ||
			fail "$what: no '$text' in: $(cat "$T/err")"
	elif grep -q 'as the name does not begin with' "$T/err"; then
		fail "$what: left out: $(cat "$T/err")"
	fi
}

# ---- names without a slash ---------------------------------------------------
store_start e etcd
E=$(etcd_uri e)
for i in 1 2 3; do
	ectl e put "traefik/http/$i" "$i" >/dev/null
done
ectl e put zeta 1 >/dev/null
store_put e /app/x 1

for call in list tree; do
	exits_saying "store $call" 1 "4 keys are left out" store $call "$E"
	exits_saying "store $call, a prefix" 1 "raw_prefix=traefik/" store $call "$E/traefik"
	exits_saying "store $call, no such directory" 1 "left out" store $call "$E" /traefik
	exits_saying "store $call, a directory" 0 "" store $call "$E" /app
	exits_saying "store $call, confirmed" 0 "" store $call "$E?prefix=/"
	exits_saying "store $call, raw" 0 "" store $call "$E?raw_prefix=traefik/"
	equal "store $call, the other keys" /app/x "$("$KVMIRROR" store $call "$E" 2>/dev/null | cut -f 1)"
	exits_saying "store $call, one key" 0 "" store $call "$E" /app/x
done
exits_saying "an export" 1 "add ?raw_prefix= to the URI" store tree "$E" --format consul
exits_saying "JSON" 1 "4 keys are left out" store tree "$E" --json
exits_saying "a watch" 1 "4 keys are left out" store watch "$E" --index 1 --count 1
exits_saying "a watch, confirmed" 0 "" store watch "$E?prefix=/" --index 1 --count 1
exits_saying "the history" 1 "are left out" store history "$E"
exits_saying "the history, confirmed" 0 "" store history "$E?prefix=/"
exits_saying "a recursive delete" 1 "4 keys are left out" store delete "$E" / --recursive
store_put e /app/x 1
refuse "inspect" 1 "$KVMIRROR" inspect "$E"
said "4 keys are left out"
exits_saying "planned" 1 "4 keys are left out" sync "$E" "sqlite:$T/all.db" --dry-run
exits_saying "whole store" 1 "4 keys are left out" sync "$E" "sqlite:$T/all.db"
exits_saying "whole store" 1 "for example traefik/http/1: to include such keys" \
	diff "$E" "sqlite:$T/all.db"
exits_saying "with JSON" 1 "4 keys" sync "$E" "sqlite:$T/all.db" --json
equal "with JSON" 4 "$(jq .left_out "$T/out")"
exits_saying "those with a slash" 0 "" sync "$E?prefix=/" "sqlite:$T/all.db"
exits_saying "those with a slash" 0 "" diff "$E?prefix=/" "sqlite:$T/all.db"
exits_saying "no such prefix" 1 "3 keys are left out" sync "$E/traefik" "sqlite:$T/t.db"
exits_saying "no such prefix" 1 "with ?raw_prefix=traefik/" sync "$E/traefik" \
	"sqlite:$T/t.db"
exits_saying "as told" 0 "" sync "$E?raw_prefix=traefik/" "sqlite:$T/t.db"
equal "as told" "/http/1 1 /http/2 2 /http/3 3" \
	"$(sql t "SELECT key, value FROM kv" | tr '|\n' '  ' | xargs)"
etcd_start other
exits_saying "every key" 0 "" sync "$E?raw_prefix=" "$(etcd_uri other)?raw_prefix="
equal "every key" "$(ectl e get "" --prefix)" "$(ectl other get "" --prefix)"
exits_saying "a backup of every key" 0 "" sync "$E?raw_prefix=" "sqlite:$T/raw.db"
exits_saying "its restore" 2 "add raw_prefix= to the target's URI" sync "sqlite:$T/raw.db" "$(etcd_uri other)"
exits_saying "as told" 0 "" sync "sqlite:$T/raw.db" "$(etcd_uri other)?raw_prefix="
equal "the restored keys" "$(ectl e get "" --prefix)" "$(ectl other get "" --prefix)"
exits_saying "both URIs" 1 "add ?raw_prefix= to both URIs" diff "$E" "$(etcd_uri other)"
ectl other del "" --prefix >/dev/null
cat >"$T/raw.yaml" <<END
state: $T/raw.state
routes:
  - {name: raw, source: "$E?raw_prefix=", target: "$(etcd_uri other)?prefix=/"}
END
agent_start renaming run "$T/raw.yaml"
check "raw_prefix in one URI" "$KVMIRROR" wait -c "$T/raw.yaml"
grep -q "/x becomes //x" "$T/renaming.log" || fail "no warning: $(cat "$T/renaming.log")"
refuse "a cutover to other names" 1 "$KVMIRROR" cutover raw -c "$T/raw.yaml"
grep -q "1 key is renamed with a second slash, such as //app/x" "$T/check.out" ||
	fail "no finding: $(cat "$T/check.out")"
stop_cleanly renaming
ectl other del "" --prefix >/dev/null
exits_saying "a prefix that has keys" 0 "" sync "$E/app" "sqlite:$T/app.db"
cat >"$T/two.yaml" <<END
routes:
  - {name: app, source: "$E/app", target: "sqlite:$T/app.db"}
  - {name: proxy, source: "$E/traefik", target: "sqlite:$T/t.db"}
END
exits_saying "one of two routes" 1 "diff: proxy: 3 keys are left out" diff -c "$T/two.yaml"

# What somebody wrote into a file by hand.
sql app "INSERT INTO kv(key, value) VALUES('loose', 1)"
exits_saying "a file" 1 "1 key is left out, as the name does not begin with '/', for" \
	sync "sqlite:$T/app.db" "$E/file"

# ---- the value of the prefix -------------------------------------------------
prefix_uri() {
	if [ "$1" = c ]; then
		consul_uri c "$2"
	else
		store_uri "$1" "$2"
	fi
}
value_of() {
	if [ "$1" = c ]; then
		consul_call c GET "/v1/kv$2?raw"
	else
		store_get "$1" "$2"
	fi
}
stored_value_is() { [ "$(value_of "$1" "$2")" = "$3" ]; }
put_value() {
	if [ "$1" = c ]; then
		consul_call c PUT "/v1/kv$2" "$3" >/dev/null
	else
		store_put "$1" "$2" "$3"
	fi
}
del_value() {
	if [ "$1" = c ]; then
		consul_call c DELETE "/v1/kv$2" >/dev/null
	elif [ "$1" = z ]; then
		zk_do z <<<"null $2"
	else
		store_del "$1" "$2"
	fi
}

store_start z zk
store_start f file
consul_start c

# carries FROM TO SETTING: the value crosses in a pass and in a stream, and goes.
carries() {
	local from to

	note "from $1 to $2"
	from=$(prefix_uri "$1" /own)
	to=$(prefix_uri "$2" "/from-$1")
	put_value "$1" /own first
	put_value "$1" /own/below 1
	exits_saying "$1: skipped" 0 "" sync "$from" "$to" --prefix-value skip
	exits_saying "$1: diff without it" 0 "" diff "$from" "$to" --prefix-value skip
	exits_saying "$1: diff" 1 "" diff "$from" "$to"
	exits_saying "$1: pass" 0 "" sync "$from" "$to" --conflict stop
	stored_value_is "$2" "/from-$1" first || fail "$2: $(value_of "$2" "/from-$1")"
	exits_saying "$1: diff" 0 "" diff "$from" "$to"
	agent_start "$1$2" sync "$from" "$to" --follow --prefix-value "$3"
	put_value "$1" /own/below 2
	await 60 stored_value_is "$2" "/from-$1/below" 2
	put_value "$1" /own second
	await 60 stored_value_is "$2" "/from-$1" second
	del_value "$1" /own
	await 60 stored_value_is "$2" "/from-$1" ""
	proc_stop "$1$2" || fail "$1$2 ended with $?"
	# A route that begins without a value does not watch it.
	agent_start "$1$2" sync "$from" "$to" --follow --prefix-value "$3" --state "$T/$1$2.state"
	check "wait" "$KVMIRROR" wait --state "$T/$1$2.state" --timeout 60s
	put_value "$1" /own third
	await 60 stored_value_is "$2" "/from-$1" third
	stored_value_is "$2" "/from-$1/below" 2 || fail "$2: the rest went, too"
	proc_stop "$1$2" || fail "$1$2 ended with $?"
	exits_saying "$1: diff" 0 "" diff "$from" "$to" --prefix-value "$3"
}
carries e z auto
carries z c auto
carries c f auto
carries f e copy

note "a file without a prefix gives the value back, also from its past"
put_value z /own kept
BACKUP="sqlite:$T/own.db"
exits_saying "backup" 0 "" sync "$(prefix_uri z /own)" "$BACKUP?history=1d"
put_value z /own newer
exits_saying "second backup" 0 "" sync "$(prefix_uri z /own)" "$BACKUP?history=1d"
equal "history" 2 "$("$KVMIRROR" store history "$BACKUP" --json 2>/dev/null | grep -c '"key": *"\."')"
exits_saying "restore" 0 "" sync "$BACKUP?at=0s" "$(prefix_uri z /restored)"
stored_value_is z /restored newer || fail "the restore lacks the value"
agent_start from-file sync "$BACKUP" "$E/from-file" --follow
await 60 stored_value_is e /from-file newer
check "put" "$KVMIRROR" store put "$BACKUP" /.kvmirror/prefix-value newest
await 60 stored_value_is e /from-file newest
proc_stop from-file || fail "sync ended with $?"

note "the target's own value"
own_stays() {
	exits_saying "$*" 0 "" sync "$@"
	stored_value_is e /theirs own || fail "$*: $(value_of e /theirs)"
}
put_value e /theirs own
put_value z /bare/k 1
own_stays "$(prefix_uri z /bare)" "$E/theirs" --delete all
check "empty data" "$KVMIRROR" store put "$(prefix_uri z "")" /bare ""
own_stays "$(prefix_uri z /bare)" "$E/theirs" --delete all
own_stays "$(prefix_uri z /own)" "$E/theirs" --include /below
own_stays "$(prefix_uri z /own)?data=leaves" "$E/theirs"
exits_saying "a conflict" 0 "was saved and replaced" sync "$(prefix_uri z /own)" "$E/theirs"
stored_value_is e /theirs newer || fail "the source has not won"
saved=$(grep -o 'sqlite:[^ "]*replaced.sqlite' "$T/err" | tail -n 1)
own_stays "$saved" "$E/theirs"
exits_saying "over empty data" 0 "" sync "$E/theirs" "$(prefix_uri z /bare)" --conflict stop
stored_value_is z /bare own || fail "empty data has stayed"
ectl e put /theirs "" >/dev/null
exits_saying "emptied" 0 "" sync "$E/theirs" "$(prefix_uri z /bare)" --conflict stop
stored_value_is z /bare "" || fail "the copy was not emptied"

note "routes that meet at a prefix"
for key in /n/{base/in,extra,a/b,a/b/k,p/k}; do
	put_value e $key "from-${key#/n/}"
done
put_value e /n/late/k 1
put_value e /n/q from-q
O=$(etcd_uri other)
cat >"$T/nested.yaml" <<END
state: $T/nested.state
routes:
  - {name: base, source: "$E/n/base", target: "$O/s", exclude: ["/in/**"], conflict: stop}
  - {name: extra, source: "$E/n/extra", target: "$O/s/in", conflict: stop}
  - {name: late, source: "$E/n/late", target: "$O/s/in", conflict: stop}
  - {name: outer, source: "$E/n/a", target: "$O/a", exclude: ["/b/**"], conflict: stop}
  - {name: inner, source: "$O/a/b", target: "$E/n/a/b", conflict: stop}
  - {name: there, source: "$E/n/q", target: "$O/q", conflict: stop}
  - {name: back, source: "$O/q", target: "$E/n/q", conflict: stop}
  - {name: app, source: "$E/n/p", target: "$O/p"}
END
other_has() { [ "$(ectl other get "$1" --print-value-only)" = "$2" ]; }
nested() { "$KVMIRROR" "$@" -c "$T/nested.yaml"; }
agent_start nested run "$T/nested.yaml"
await 30 other_has /s/in from-base/in
del_value e /n/base/in
await 30 other_has /s/in from-extra
await 30 other_has /a/b from-a/b
put_value e /n/a/b changed
await 30 other_has /a/b changed
await 30 other_has /q from-q
ectl other put /q returned >/dev/null
await 30 stored_value_is e /n/q returned
for route in base extra late outer inner there back app; do
	check "wait for $route" nested wait "$route" --timeout 60s
done
equal "conflicts" 0 "$(nested status --json | jq '[.routes[].conflicts] | add')"

note "a value that is written just before a cutover, and one after it"
check "cutover" nested cutover app --freeze "etcdctl --endpoints $(etcd_endpoints e) put /n/p last"
other_has /p last || fail "the cutover has lost the value"
ectl other put /p later >/dev/null
await 30 stored_value_is e /n/p later
stop_cleanly nested
ectl other del "" --prefix >/dev/null

note "a target without a place for it"
for to in "dir:$T/own" "dir:$T/own2?prefix=/app" "$E?raw_prefix=placeless/"; do
	exits_saying "$to" 1 "1 key could not be copied" sync "$(prefix_uri z /own)" "$to"
	grep -q -- "--prefix-value skip" "$T/err" || fail "no remedy: $(cat "$T/err")"
	exits_saying "$to: planned" 1 "" sync "$(prefix_uri z /own)" "$to" --dry-run --json
	equal "$to: the finding" prefix_value "$(jq -r '.findings[] | select(.level == "blocking") | .kind' "$T/out")"
	exits_saying "$to: the rest" 0 "" diff "$(prefix_uri z /own)" "$to" --prefix-value skip
	exits_saying "$to: accepted" 0 "" sync "$(prefix_uri z /own)" "$to" --prefix-value skip
done
quarantined_are() {
	[ "$("$KVMIRROR" status --state "$T/placeless.state" --json | jq '.routes[0].quarantine')" = "$1" ]
}
agent_start placeless sync "$E/from-file" "dir:$T/own3" --follow --state "$T/placeless.state"
await 30 quarantined_are 1
ectl e put /from-file "" >/dev/null
await 30 quarantined_are 0
put_value e /from-file again
await 30 quarantined_are 1
proc_stop placeless || fail "sync ended with $?"

# ---- the key exactly at a raw_prefix -----------------------------------------
raw_is() { [ "$(ectl e get "$1" --print-value-only)" = "$2" ]; }
RAW="$E?raw_prefix=traefik/"
ectl e put traefik/ top >/dev/null
exits_saying "at the raw prefix" 1 "" diff "$RAW" "sqlite:$T/t.db"
equal "at the raw prefix" "missing /" "$(head -n 1 "$T/out")"
exits_saying "to a folder key" 0 "" sync "$RAW" "$(prefix_uri c /traefik)"
stored_value_is c /traefik/ top || fail "Consul has no folder key"
for prefix in back/ open; do
	exits_saying "from a folder key" 0 "" sync "$(prefix_uri c /traefik)" "$E?raw_prefix=$prefix"
	raw_is "$prefix" top || fail "etcd lacks $prefix"
	exits_saying "from a folder key" 0 "" diff "$E?raw_prefix=$prefix" "$RAW"
done
for to in "$(prefix_uri z /traefik)" "$(etcd_uri other)?raw_prefix=" "$(prefix_uri c "")"; do
	exits_saying "no name at $to" 1 "1 key could not be copied" sync "$RAW" "$to"
done
exits_saying "escaped" 0 "" sync "$RAW" "$(prefix_uri z /escaped)" --escape percent
stored_value_is z /escaped/% top || fail "ZooKeeper lacks /escaped/%"
# The source cannot hold the name of a key that only the target has.
exits_saying "extra" 1 "" diff "$(prefix_uri z /traefik)" "$E?raw_prefix=back/"
equal "extra" "extra /" "$(cat "$T/out")"
for how in --dry-run --quiet; do
	exits_saying "extra $how" 0 "" sync "$(prefix_uri z /traefik)" "$E?raw_prefix=back/" \
		--delete all "$how"
done
raw_is back/ "" || fail "back/ was not deleted"
ectl e put back/ again >/dev/null
agent_start held sync "$(prefix_uri z /traefik)" "$E?raw_prefix=back/" --delete all \
	--max-delete 0 --follow --state "$T/held.state"
hold_reason() { "$KVMIRROR" status --state "$T/held.state" --json | jq -er '.routes[0].hold'; }
await 30 hold_reason
check "release" "$KVMIRROR" ctl release sync --hold "$(hold_reason)" --state "$T/held.state"
await 30 raw_is back/ ""
proc_stop held || fail "sync ended with $?"
agent_start raw sync "$RAW" "$E?raw_prefix=again/" --follow
await 60 raw_is again/ top
ectl e put traefik/ changed >/dev/null
await 60 raw_is again/ changed
ectl e del traefik/ >/dev/null
await 60 raw_is again/ ""
proc_stop raw || fail "raw ended with $?"

# ---- leased keys -------------------------------------------------------------
# What goes by itself at the source: a lease, a session, a client of ZooKeeper's.
LEASE=$(ectl e lease grant 1000 | awk '{print $2}')
SESSION=$(consul_call c PUT /v1/session/create \
	'{"Behavior":"delete","TTL":"1h","LockDelay":"0s"}' |
	sed 's/.*"ID":"\([^"]*\)".*/\1/')
mkfifo "$T/life"
exec 8<>"$T/life"
proc_start owner bash -c "exec '$ZKHAND' $(zk_endpoints z) <'$T/life'"

# lease_value STORE KEY VALUE: the key is leased from here on.
lease_value() {
	case $1 in
	e) ectl e put --lease="$LEASE" "$2" "$3" >/dev/null ;;
	c) consul_call c PUT "/v1/kv$2?acquire=$SESSION" "$3" >/dev/null ;;
	z)
		zk_do z <<<"del $2"
		printf 'ephemeral %s %s\nsay %s=%s.\n' "$2" "$3" "$2" "$3" >&8
		await 20 grep -qF "$2=$3." "$T/owner.log"
		;;
	esac
}
# unlease_value STORE KEY VALUE: it is a lasting one from here on.
unlease_value() {
	case $1 in
	c) consul_call c PUT "/v1/kv$2?release=$SESSION" "$3" >/dev/null ;;
	z) zk_do z <<<"del $2" && put_value z "$2" "$3" ;;
	*) put_value "$1" "$2" "$3" ;;
	esac
}
copy_is() { [ "$(sql "copy-$1" "SELECT key, value FROM kv ORDER BY key" |
	xargs)" = "$2" ]; }

# leaves_out FROM: with drop, a single pass counts them; with skip their copies go, but not
# what somebody put in the place of one.
leaves_out() {
	local from to="sqlite:$T/copy-$1.db"

	note "leased keys of $1"
	from=$(prefix_uri "$1" /leased)
	put_value "$1" /leased/plain 1
	lease_value "$1" /leased/held 2
	lease_value "$1" /leased/taken 3
	exits_saying "$1: counted" 0 "2 keys are attached to a lease or session" sync "$from" "$to" --leases drop
	equal "$1: said once" 1 "$(grep -c "example /held.*--leases drop" "$T/err")"
	exits_saying "$1: counted again" 0 "example /held" sync "$from" "$to" --leases drop --json
	equal "$1: in JSON" 2 "$(jq .made_lasting "$T/out")"
	copy_is "$1" "/held|2 /plain|1 /taken|3" || fail "$1: not all are there"

	check "$1: somebody's" "$KVMIRROR" store put "$to" /taken theirs
	exits_saying "$1: left out" 0 "" sync "$from" "$to" --leases skip --json
	equal "$1: none is left" 0 "$(jq .made_lasting "$T/out")"
	copy_is "$1" "/plain|1 /taken|theirs" ||
		fail "$1: $(sql "copy-$1" "SELECT key, value FROM kv")"
	check "$1: somebody's" "$KVMIRROR" store delete "$to" /taken
	exits_saying "$1: equal" 0 "" diff "$from" "$to" --leases skip
	exits_saying "$1: but for them" 1 "" diff "$from" "$to" --leases drop

	agent_start "skip-$1" sync "$from" "$to" --leases skip --follow
	lease_value "$1" /leased/new 4
	put_value "$1" /leased/last 5
	await 60 copy_is "$1" "/last|5 /plain|1"
	lease_value "$1" /leased/plain 6
	await 60 copy_is "$1" "/last|5"
	unlease_value "$1" /leased/plain 7
	unlease_value "$1" /leased/held 8
	await 60 copy_is "$1" "/held|8 /last|5 /plain|7"
	proc_stop "skip-$1" || fail "skip-$1 ended with $?"
	exits_saying "$1: equal" 0 "" diff "$from" "$to" --leases skip
}
leaves_out e
leaves_out z
leaves_out c

note "a session that releases its keys"
consul_call c DELETE "/v1/kv/leased?recurse" >/dev/null
rm -r "$T"/copy-c.db* "$XDG_STATE_HOME"
SESSION=$(consul_call c PUT /v1/session/create '{"TTL":"1h","LockDelay":"0s"}' |
	jq -r .ID)
leaves_out c
agent_start ends sync "$(prefix_uri c /leased)" "sqlite:$T/copy-c.db" --leases skip --follow
lease_value c /leased/last 9
await 60 copy_is c "/held|8 /plain|7"
consul_call c PUT "/v1/session/destroy/$SESSION" >/dev/null
await 60 copy_is c "/held|8 /last|9 /new|4 /plain|7 /taken|3"
proc_stop ends || fail "ends ended with $?"

note "a file has none"
exits_saying "a file" 0 "" sync "$(prefix_uri f /own)" "$(prefix_uri e /file-own)" --leases skip
stored_value_is e /file-own/below 2 || fail "a file: not copied"

note "however many there are"
for i in {1..60}; do
	echo "put --lease=$LEASE /many/k$i 1"
done | { echo && cat && printf '\n\n'; } | ectl e txn >/dev/null
store_put e /many/plain 1
store_put e /many/short 1
exits_saying "many" 0 "60 keys" sync "$(prefix_uri e /many)" "sqlite:$T/copy-many.db" --leases drop
store_del e /many/short
exits_saying "as planned" 0 "" sync "$(prefix_uri e /many)" "sqlite:$T/copy-many.db" \
	--leases skip --dry-run
equal "as planned" 61 "$(grep -c ^delete "$T/out")"
exits_saying "none waits" 0 "" sync "$(prefix_uri e /many)" "sqlite:$T/copy-many.db" \
	--leases skip
copy_is many "/plain|1" || fail "some are left"
exec 8>&-

# ---- attributes that the target drops ----------------------------------------
status_of() { "$KVMIRROR" status --state "$STATE" "$@"; }
dropped_is() { [ "$(status_of --json | jq '.routes[0].attrs_dropped')" = "$1" ]; }
# drops N TEXT FROM TO [OPTIONS...]: the dry run, the pass and `status` say so.
drops() {
	local n=$1 text=$2 how

	shift 2
	STATE=$T/attrs-$(cksum <<<"$2" | cut -d ' ' -f 1).db
	for how in --dry-run --quiet; do
		exits_saying "$* $how" 0 "$text" sync "$@" --state "$STATE" "$how" --json
		equal "$* $how" "$n" "$(tail -n 1 "$T/out" | jq .attrs_dropped)"
		[ "$n" -gt 0 ] || ! grep "drop" "$T/err" || fail "$*: a false alarm"
	done
	dropped_is "$n" || fail "$*: $(status_of --json)"
	status_of --verbose | grep -qF -- "$text" || fail "$*: $(status_of --verbose)"
}
flag() { consul_call c PUT "/v1/kv/flags$1?flags=$2" "${3:-x}" >/dev/null; }

note "Flags"
FLAGS=$(prefix_uri c /flags)
flag /plain 0
drops 0 "" "$FLAGS" "$E/flags"
flag /job/.lock 3304740253564472344
flag "/odd%20puts=7" 1
drops 2 "drops the Flags of 2 keys, for example /job/.lock:" "$FLAGS" "$E/flags"
drops 2 "Flags of 2 keys" "$FLAGS" "$(prefix_uri z /flags)" --escape percent
drops 0 "" "$FLAGS" "$(prefix_uri c /flags-kept)"
drops 1 "Flags of 1 key, for example /odd" "$FLAGS" "$E/flags" --exclude '/job/**'
flag "" 1
drops 3 "Flags of 3 keys" "$FLAGS" "$E/flags" --prefix-value copy

note "Flags of large values, which a later pass does not read"
LARGE=$(printf '%04000d' 0)
flag -large/a 0 "$LARGE"
flag -large/b 0 "$LARGE"
drops 0 "" "$FLAGS-large" "$E/flags-large"
flag -large/b 1 "$LARGE"
drops 1 "Flags of 1 key" "$FLAGS-large" "$E/flags-large"
drops 1 "Flags of 1 key" "$FLAGS-large" "$E/flags-large"

note "Flags that come and go while the route follows"
flag -live/a 0
STATE=$T/attrs-live.db
for run in 1 2; do
	agent_start flags sync "$FLAGS-live" "$E/flags-live" --state "$STATE" --follow
	if [ $run = 1 ]; then
		await 60 stored_value_is e /flags-live/a x
		await 60 dropped_is 0
		flag -live/a 5
		await 60 dropped_is 1
		grep -q "attributes are dropped" "$T/flags.log" || fail "no warning in the log"
		flag -live/b 5
		flag -live/a 6 again
		await 60 stored_value_is e /flags-live/a again
		dropped_is 2 || fail "a key counts twice: $(status_of)"
		del_value c /flags-live/b
		await 60 stored_value_is e /flags-live/b ""
	else
		flag -live/a 0 last
		await 60 stored_value_is e /flags-live/a last
	fi
	proc_stop flags || fail "flags ended with $?"
	dropped_is $((2 - run)) || fail "after run $run: $(status_of)"
done

note "ACLs are not among them"
zk_do z owner:password <<<$'put /acls/dir/secret 2\nleave /acls/dir/secret r'
drops 0 "" "$(prefix_uri z /acls)" "$E/acls"
stored_value_is e /acls/dir/secret 2 || fail "a readable znode was not copied"
