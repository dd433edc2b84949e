#!/usr/bin/env bash
# test_paste.sh: what kvmirror prints can be pasted. Suggested commands run as they
# are, printed names can be read, and a terminal gets no control characters.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq script curl sqlite3

export XDG_STATE_HOME=$T/xdg
mkdir "$T/bin" "$T/it's here"
ln -s "$KVMIRROR" "$T/bin/kvmirror"
PATH=$T/bin:$PATH
cd "$T" || exit
A=sqlite:$T/a.db

# run_from FILE WORDS: runs the command in FILE that begins with "kvmirror WORDS".
run_from() {
	local line

	line=$(grep -o "kvmirror $2[^\`;]*" "$1" | tail -n 1) || fail "no '$2' in: $(cat "$1")"
	check "$line" bash -c "$line"
}
on_terminal() { script -qec "$(printf '%q ' kvmirror "$@")" /dev/null </dev/null | tr -d '\r'; }

note "names and values"
kvmirror store put "$A" $'/é\e\xff%\xe2\x80\xae/k' $'ü\e[2J\xc2\x9b\n5%'
equal "a pipe" '/%C3%A9%1B%FF%25%E2%80%AE/k' "$(kvmirror store list "$A")"
NAME='/é%1B%FF%25%E2%80%AE/k' VALUE='ü%1B[2J%C2%9B%0A5%'
equal "tree" "$NAME	$VALUE" "$(on_terminal store tree "$A")"
equal "get" "$VALUE" "$(on_terminal store get "$A" "$NAME")"
equal "get into a pipe" $'ü\e[2J\xc2\x9b\n5%' "$(kvmirror store get "$A" "$(kvmirror store list "$A")")"
equal "exists" true "$(kvmirror store exists "$A" "$NAME")"
equal "list" "$NAME" "$(on_terminal store list "$A" "${NAME%/k}")"
refuse "delete does not decode" 1 kvmirror store delete "$A" "$NAME"
kvmirror store put "$A" "$NAME" $'literal\a'
equal "the literal name wins" $'literal\a' "$(kvmirror store get "$A" "$NAME")"
equal "watch" 'literal%07' "$(on_terminal store watch "$A" --index 2 --count 1 | tail -n 1 | cut -f 4)"
refuse "neither name" 1 kvmirror store get "$A" /no%00
said "/no%2500"
kvmirror store put "$A" $'/j/\xc2\x9b' v
equal "JSON" '"/j/\u009B"' "$(on_terminal store list "$A" /j --json | grep -o '"/j[^"]*"')"

note "suggested commands"
CONF="it's here/run.yaml"
cat >"$CONF" <<-END
	state: $T/it's here/state.db
	routes:
	  - {name: app, source: "$A", target: "sqlite:$T/b.db"}
END
kv_pasted() { kvmirror "$@" -c "$CONF"; }
agent_start agent run -c "$CONF"
await 20 kv_pasted wait app --timeout 1s
check "pause" kv_pasted ctl pause app
refuse "a paused route" 1 kv_pasted cutover app
run_from check.out "ctl resume app"
await 20 kv_pasted wait app --timeout 1s

SOCKET=$(cat "it's here/state.db-admin")
curl -s --unix-socket "$SOCKET" -X POST -H 'Content-Type: application/json' -d '{}' \
	http://localhost/api/v1/routes/app/pause | jq -r '.route.advice.ways[0].steps[0].command' >http
(cd / && run_from "$T/http" "ctl resume app") || exit
check "pause" kv_pasted ctl pause app
check "through --admin" kvmirror status --admin "unix:$SOCKET"
said "kvmirror ctl resume app --admin "
run_from check.out "ctl resume app"
await 20 kv_pasted wait app --timeout 1s

refuse "advice from a later step" 1 kvmirror failover app --admin "unix:$SOCKET"
said "\`kvmirror cutover app --admin "

check "a dry run" kv_pasted failover app --dry-run --force
check "failover" kv_pasted failover app --force
cp check.out failover
await 20 grep 'kvmirror failover app --rejoin' agent.log
jq -r '.advice // empty' agent.log >log
(cd / && run_from "$T/log" "failover app --rejoin") || exit
equal "the command's own advice" "kvmirror failover app --rejoin -c 'it'\\''s here/run.yaml'" \
	"$(grep -o 'kvmirror failover app --rejoin[^`]*' failover)"
await 20 kv_pasted wait app-back --timeout 1s
refuse "the reverse route" 2 kv_pasted cutover app-back
run_from check.out "cutover app --back"

note "a route's name that needs quotes"
echo "  - {name: \"it's \$b\", source: \"$A\", target: \"sqlite:$T/e.db\"}" >>"$CONF"
check "reload" kv_pasted ctl reload
check "pause" kv_pasted ctl pause "it's \$b"
refuse "a paused route" 1 kv_pasted cutover "it's \$b"
run_from check.out "ctl resume"
stop_agent

note "keys, paths and names that look like messages"
TEXT='run kvmirror ctl resume app or kvmirror status now'
mkdir "$TEXT"
kvmirror store put sqlite:f.db "/$TEXT" "$TEXT"
kvmirror store put sqlite:g.db "/$TEXT" other
cat >text.yaml <<-END
	state: $T/$TEXT/state.db
	routes:
	  - {name: $TEXT, source: "sqlite:$T/f.db", target: "sqlite:$T/g.db"}
END
CONF=text.yaml
agent_start text run -c "$CONF"
await 20 kv_pasted wait "$TEXT" --timeout 1s
equal "a path in JSON" "$T/$TEXT/state.db" "$(kv_pasted status --json | jq -r .state)"
equal "a name in JSON" "$TEXT" "$(kv_pasted status --json | jq -r '.routes[0].name')"
check "a name in text" kv_pasted status
said "$TEXT: in sync"
check "a key in a list" kv_pasted status --list conflicts
said "/$TEXT"
check "a key in the log" grep -F "\"/$TEXT\"" text.log
check "pause" kv_pasted ctl pause "$TEXT"
refuse "a name in an error" 1 kv_pasted cutover "$TEXT" --state "$TEXT/state.db"
said "route $TEXT is paused"
run_printed "its advice" "$(sed -n 's/.* is paused: //p' check.out)"
stop_cleanly text

note "the packaged service"
unshare --mount true 2>/dev/null || skip "no mount namespace"
mkdir upper work
cat >service.sh <<-'END'
	mount -t overlay overlay -o "lowerdir=/etc,upperdir=$PWD/upper,workdir=$PWD/work" /etc || exit 77
	mount -t tmpfs tmpfs /var/lib
	mkdir -p /etc/kvmirror
	echo "routes: [{name: app, source: 'sqlite:$PWD/a.db', target: 'sqlite:$PWD/c.db'}]" \
		>/etc/kvmirror/kvmirror.yaml
	kvmirror sync sqlite:a.db sqlite:d.db # leaves a state file in the default folder
	XDG_STATE_HOME=/var/lib setpriv --pdeathsig KILL kvmirror run -c /etc/kvmirror/kvmirror.yaml &
	kvmirror wait app --timeout 60s
	kvmirror health
	kvmirror status | grep 'app: in sync'
	XDG_STATE_HOME=/var/lib kvmirror status app | grep 'app: in sync' # the image
	kvmirror ctl pause
	kill $!
	wait $!
	kvmirror failover app --dry-run --force
	chmod 0 /etc/kvmirror/kvmirror.yaml
	setpriv --bounding-set -dac_override,-dac_read_search kvmirror ctl resume || echo "exit $?"
END
code=0
unshare --mount bash -ex service.sh >check.out 2>&1 || code=$?
[ "$code" != 77 ] || skip "no overlay file system"
equal "beside the service ($(tail -n 4 check.out))" 0 "$code"
said "cannot read /etc/kvmirror/kvmirror.yaml"
said "exit 3"
