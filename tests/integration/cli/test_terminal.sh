#!/usr/bin/env bash
# test_terminal.sh: what sync and run say at a terminal: how far a copy is, what it
# has done, and no log lines. And the number of keys that each kind of store counts
# for it.
#
#   script(1) --a terminal--> kvmirror --> $T/raw --> $T/screen: a line for each text
#                                                     that was to be seen
. "$(dirname "$0")/../../fixtures/lib.sh"
need_etcd
need_zk
need_consul
need sqlite3 script
. "$(dirname "$0")/../../lib/shell/stores.bash"

export XDG_STATE_HOME=$T/xdg

render_screen() { tr '\r' '\n' <"$T/raw" | sed 's/\x1b\[K//g' | grep . >"$T/screen"; }

# type_at_terminal CODE ARGUMENTS...: kvmirror at a terminal; its exit code.
type_at_terminal() {
	local want=$1 code=0

	shift
	script -qefc "$(printf '%q ' "$KVMIRROR" "$@")" /dev/null \
		</dev/null >"$T/raw" || code=$?
	render_screen
	equal "$*: exit code ($(tail -n 1 "$T/screen"))" "$want" "$code"
}

# The screen without the progress line, and without what differs from run to run.
plain_screen() {
	grep -Ev '^(\^C$|Copying|Comparing|Waiting|kvmirror: sync: the file )' "$T/screen" |
		sed -E 's/ in ([0-9]+ h )?([0-9]+ min )?[0-9.]+ s/ in TIME/
			s/--state [^ ]*/--state FILE/
			s/--since [^ ]*/--since TIME/'
}
screen_is() { equal "$1: the screen" "$2" "$(plain_screen)"; }

# ---- a pass ------------------------------------------------------------------
store_start a sqlite
for i in 1 2 3; do
	store_put a "/app/$i" "$i"
done
A=$(store_uri a /app)

type_at_terminal 0 store get "$A" /1
equal "lines of a value" 1 "$(wc -l <"$T/raw")"
equal "its bytes in a pipe" 1 "$("$KVMIRROR" store get "$A" /1 | wc -c)"

type_at_terminal 0 status
grep -q "add -c FILE" "$T/screen" || fail "no state files: $(cat "$T/screen")"

type_at_terminal 0 sync "$A" "sqlite:$T/b.db"
screen_is "first copy" "Copied 3 keys (3 B) in TIME."
type_at_terminal 0 sync "$A" "sqlite:$T/b.db"
screen_is "nothing to do" "Nothing to copy: compared 3 keys in TIME."
for dry in "" --dry-run; do
	type_at_terminal 1 sync "$A" "sqlite:$T/none.db" --include '/other/**' $dry
	grep -qF "No key matches the filters: the source has 3 keys;" "$T/screen" ||
		fail "a filter that matches no key $dry: $(cat "$T/screen")"
done
store_put a /app/1 changed
store_del a /app/2
sql b "INSERT INTO kv(key, value) VALUES('/mine', 1)"
type_at_terminal 0 sync "$A" "sqlite:$T/b.db"
screen_is "one of each" "Copied 1 key (7 B) and deleted 1 key in TIME; 1 was already equal. 1 key exists only at the target, and was kept.
  see kvmirror status --state FILE --list foreign
kvmirror: sync: If the source's deletes were a mistake, this brings the keys back there:
  kvmirror undelete '$A' sqlite:$T/b.db /2 --since TIME --state FILE"
type_at_terminal 0 status "$A" "sqlite:$T/b.db"
equal "the status of a sync" "sync: done, 2 keys" "$(sed 's/, as of .*//; 2d' "$T/screen")"
type_at_terminal 0 sync "$A" "sqlite:$T/b.db" --quiet
screen_is "quiet" ""
type_at_terminal 0 sync "$A" "sqlite:$T/b.db" --log-level info
grep -q 'msg="reconciled"' "$T/screen" || fail "no log line: $(cat "$T/screen")"
check "no terminal" "$KVMIRROR" sync "$A" "sqlite:$T/b.db"
grep -Eq '^index [0-9]+$' "$T/check.out" || fail "no index in a pipe"
grep -q '^{"time":.*"msg":"reconciled"' "$T/check.out" ||
	fail "no log line in JSON: $(cat "$T/check.out")"
type_at_terminal 3 sync "etcd://127.0.0.1:1" "sqlite:$T/c.db" --timeout 2
equal "nobody there" 1 "$(plain_screen | wc -l)"
grep -q '^Waiting: source: .*connect 127.0.0.1:1: connection refused' "$T/screen" ||
	fail "it does not say what it waits for: $(cat "$T/screen")"
echo "routes: [{name: a, source: '$A', target: 'etcd://127.0.0.1:1'}]" >"$T/dead.yaml"
# says_why ARGUMENTS...: without a terminal, and while it keeps trying.
says_why() {
	agent_start "dead-$1" "$@"
	await 60 grep -Eq '(^Waiting|"retrying").*127.0.0.1:1: connection refused' "$T/dead-$1.log"
}
type_at_terminal 3 inspect "etcd://127.0.0.1:1" --timeout 2
grep -q '^Waiting: source: .*connect 127.0.0.1:1: connection refused' "$T/screen" ||
	fail "inspect does not say what it waits for: $(cat "$T/screen")"
says_why store put "zk://127.0.0.1:1?timeout_ms=1h" /a 1
agent_start dead-run run "$T/dead.yaml"
says_why wait -c "$T/dead.yaml"
says_why failover a -c "$T/dead.yaml" --dry-run
for name in failover wait run store; do
	proc_stop "dead-$name" || true
done

# ---- what cannot be carried --------------------------------------------------
store_start zk zk
sql a "INSERT INTO kv(key, value) VALUES('/app/odd//name', 1)"
type_at_terminal 1 sync "$A" "$(store_uri zk /odd)"
screen_is "a name that ZooKeeper does not take" \
	"Copied 2 of 3 keys (8 B) in TIME.
kvmirror: sync: 1 key could not be copied; see kvmirror status --state FILE --list quarantine"

# ---- following ---------------------------------------------------------------

# follow_typed ARGUMENTS...: in the background; keys that are pressed go to fd 7.
follow_typed() {
	rm -f "$T/keys"
	mkfifo "$T/keys"
	exec 7<>"$T/keys"
	: >"$T/terminal.log"
	# shellcheck disable=SC2016
	proc_start terminal bash -c 'exec script -qefc "$0" /dev/null <"$1"' \
		"$(printf '%q ' "$KVMIRROR" "$@")" "$T/keys"
}
is_shown() {
	cp "$T/terminal.log" "$T/raw"
	render_screen
	grep -q "$1" "$T/screen"
}
press_ctrl_c() {
	printf '\003' >&7
	proc_wait terminal || fail "after Ctrl-C: exit code $?"
	is_shown . || fail "nothing on the screen"
	exec 7>&-
}

follow_typed sync "$A" "sqlite:$T/f.db" --follow
await 30 is_shown '^Following'
press_ctrl_c
screen_is "following" "Copied 3 keys (9 B) in TIME.
Following; stop with Ctrl-C.
Stopping."
follow_typed sync "$A" "sqlite:$T/f.db" --follow
await 30 is_shown '^Following'
press_ctrl_c
screen_is "following again" \
	"Following from where the last run stopped; stop with Ctrl-C.
Stopping."

cat >"$T/run.yaml" <<END
state: $T/run.state
routes:
  - {name: one, source: "$A", target: "sqlite:$T/r1.db"}
  - {name: two, source: "$A", target: "sqlite:$T/r2.db"}
END
follow_typed run -c "$T/run.yaml"
await 30 is_shown '^Following'
press_ctrl_c
equal "run: the routes" "Following 2 routes; stop with Ctrl-C.
Stopping.
one: copied 3 keys (9 B) in TIME.
two: copied 3 keys (9 B) in TIME." "$(plain_screen | sort)"

note "run shows info lines only on request"
free_ports 1
cat >"$T/calm.yaml" <<END
state: $T/calm.state
health: {listen: "127.0.0.1:${PORTS[0]}"}
routes: [{name: app, source: "$A", target: "sqlite:$T/calm.db", verify: {every: 24h}}]
END
# agent_shows PATTERN ARGUMENTS...: after this command, the agent's screen has it.
agent_shows() {
	check "${*:2}" "$KVMIRROR" "${@:2}" -c "$T/calm.yaml"
	await 30 is_shown "$1"
}
follow_typed run -c "$T/calm.yaml"
agent_shows '^Listening on 127.0.0.1:' wait
agent_shows '^Reloaded ' ctl reload
agent_shows '^app: paused' ctl pause
agent_shows '^app: resumed' ctl resume
check "verify of equal stores" "$KVMIRROR" ctl verify --wait -c "$T/calm.yaml"
check "a client's edit" "$KVMIRROR" store put "sqlite:$T/calm.db" /1 edited
agent_shows '^app: verify found 1 difference; see kvmirror status' ctl verify
equal "sentences about verify" 1 "$(grep -c '^app: verify' "$T/screen")"
press_ctrl_c
rm "$T"/calm.db*
follow_typed run -c "$T/calm.yaml"
agent_shows '^app: comparing both stores (the target is a different store' wait
equal "info lines" '' "$(grep level=info "$T/screen")"
agent_shows 'msg="log level changed"' ctl log-level info
echo 'log: {level: info}' >>"$T/calm.yaml"
agent_shows 'msg="configuration read again"' ctl reload
check "pause" "$KVMIRROR" ctl pause -c "$T/calm.yaml"
press_ctrl_c
follow_typed run -c "$T/calm.yaml"
await 30 is_shown '^Following 0 routes; 1 is paused;'
press_ctrl_c

# ---- status ------------------------------------------------------------------
headlines() { sed -E '/^ /d; s/[0-9.]+ s behind(, verified .*UTC)?/LAG/; s/([0-9-]+ )?[0-9:]+ UTC/TIME/' "$T/screen"; }

type_at_terminal 0 status -c "$T/run.yaml"
equal "without an agent" "one: needs you: no agent is running
two: needs you: no agent is running" "$(headlines)"
sed -i '/^state:/d' "$T/run.yaml" # so that it is found without -c
agent_start routes run -c "$T/run.yaml"
await 30 "$KVMIRROR" wait one -c "$T/run.yaml"
check "pause" "$KVMIRROR" ctl pause two -c "$T/run.yaml"
type_at_terminal 0 status -c "$T/run.yaml"
equal "problems come first" "two: paused since TIME
one: in sync, 3 keys, LAG" "$(headlines)"
type_at_terminal 0 status one
equal "the lines of a healthy route" 2 "$(wc -l <"$T/screen")"
type_at_terminal 0 status one --verbose
check "--verbose adds the details" grep -q '^  So far: ' "$T/screen"
type_at_terminal 0 status two
equal "a pipe has the same words" "$(<"$T/screen")" "$("$KVMIRROR" status two)"

answers_with() {
	type_at_terminal 0 "${@:2}" -c "$T/run.yaml"
	screen_is "${*:2}" "$1"
}
answers_with "Verification cannot start yet: two is paused." ctl verify two
answers_with "two is no longer paused." ctl resume two
answers_with "one has caught up." wait one
answers_with "The agent answers." health
answers_with "3 keys are equal." diff one
answers_with "Verification started; status will show the result." ctl verify one

kill -STOP "$(proc_pid routes)"
type_at_terminal 0 status one --timeout 1
kill -CONT "$(proc_pid routes)"
equal "a frozen agent" "one: needs you: the agent does not answer; this is its last saved status" "$(headlines)"

check "cutover" "$KVMIRROR" cutover one --quiet 100ms
has_settled_switch() {
	"$KVMIRROR" status one --json | jq -e '.routes[0].overview | .state == "switched" and .level == "fine"'
}
await 30 has_settled_switch
type_at_terminal 0 status -c "$T/run.yaml"
equal "one entry for both directions" "one: switched (3 keys, LAG)" "$(headlines | sed -n 's/ to .* (/ (/; /^one/p')"
stop_cleanly routes

# ---- how many keys there are -------------------------------------------------
# At so many bytes a second, the copy takes some seconds, and the progress line
# appears several times.
KEYS=3000
check "many" "$KVMIRROR" store put "sqlite:$T/many.db" /k0 0
sql many "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n
	WHERE i < $KEYS - 1) INSERT INTO kv(key, value)
	SELECT '/k' || i, hex(zeroblob(50)) FROM n"

counts() {
	type_at_terminal 0 sync "$2" "sqlite:$T/$1-copy.db" --max-bytes 150000
	grep -Eq '^Copying: [0-9,]+ of about 3,000 keys, .* s left$' \
		"$T/screen" || fail "$1 does not count: $(cat "$T/screen")"
}

counts sqlite "sqlite:$T/many.db"
store_start etcd etcd
consul_start consul
for kind in etcd zk consul; do
	case $kind in
	consul) uri=$(consul_uri consul /many) ;;
	*) uri=$(store_uri "$kind" /many) ;;
	esac
	check "fill $kind" "$KVMIRROR" sync "sqlite:$T/many.db" "$uri"
	counts "$kind" "$uri"
done
