#!/usr/bin/env bash
# test_zk_sequence.sh: `counters: keep` between two ZooKeepers: programs that move
# get the sequential names that come next, after a single pass, behind a route that
# follows, and after a cutover.
. "$(dirname "$0")/../../fixtures/lib.sh"
need jq
need_zk
export XDG_STATE_HOME=$T/xdg
zk_start a
zk_start b
A=$(zk_uri a /app) B=$(zk_uri b /app)

next() { zk_do "$1" <<<"next $2"; }
# queue PATH N: so many entries that come and go.
queue() { for _ in $(seq "$2"); do echo "next $1"; done | zk_do a >/dev/null; }
# The entries are gone, but for the last one.
work_off() {
	local name last

	last=$(zk_do a <<<"dump $1" | sort | tail -n 1)
	zk_do a <<<"dump $1" | sort | sed '$d' | while read -r name _; do
		echo "del $1$name"
	done | zk_do a
	note "left in $1: $last"
}

zk_do a <<<"put /app/log x"
queue /app/log 40
work_off /app/log
queue /app 3

check "one pass" "$KVMIRROR" sync "$A" "$B" --counters keep
equal "after one pass" 40 "$(next b /app/log)"
equal "the prefix itself" 4 "$(next b /app)"
check "what came since" "$KVMIRROR" sync "$A" "$B" --delete all --max-delete 100%
equal "a plain pass leaves it" 41 "$(next b /app/log)"

zk_stop b
zk_start c extendedTypesEnabled=false
C=$(zk_uri c /app)
cat >"$T/run.yaml" <<-END
	state: $T/run.db
	routes:
	  - {name: queue, source: "$A", target: "$C"}
END
agent_start run run -c "$T/run.yaml"
await 60 grep -q "counters of sequential names raised" "$T/run.log"
equal "behind a route that follows" 40 "$(next c /app/log)"
queue /app/log 5
check "dry run" "$KVMIRROR" failover queue -c "$T/run.yaml" --dry-run --verbose
said "zxid may be lower: at the switch, restart all clients"
check "dry run" "$KVMIRROR" cutover queue -c "$T/run.yaml" --dry-run --verbose
said_like "The zxid is 0x.* restart all clients"
check "cutover" "$KVMIRROR" cutover queue -c "$T/run.yaml" --quiet 0.2
equal "after a cutover" 45 "$(next c /app/log)"
check "back to the higher zxid" "$KVMIRROR" cutover queue -c "$T/run.yaml" --back --dry-run
not_said zxid
proc_stop run || fail "run ended with $?"

note "a parent whose ACL refuses the steps blocks the cutover"
zk_do a <<<$'put /text/shut x\nput /json/shut x'
cat >"$T/run.yaml" <<-END
	state: $T/shut.db
	routes:
	  - {name: text, source: "$(zk_uri a /text)", target: "$(zk_uri c /text)"}
	  - {name: json, source: "$(zk_uri a /json)", target: "$(zk_uri c /json)"}
END
# The source's counters are at 2, and no entry is left that the target would refuse.
for name in text json; do
	queue "/$name/shut" 2
	printf "del /$name/shut/n-%010d\n" 0 1 | zk_do a
	printf '%s\n' "put /$name/shut x" "leave /$name/shut rw" | zk_do c joe:pw
done
route_follows() {
	"$KVMIRROR_RELEASE" status "$1" -c "$T/run.yaml" --json |
		jq -e '.routes[0].phase == "FOLLOWING"'
}
agent_start shut run -c "$T/run.yaml"
await 60 route_follows text
refuse "dry run" 1 "$KVMIRROR" cutover text -c "$T/run.yaml" --dry-run
grep -q "Blocking: 1 counter .*/shut at 0 instead of 2" "$T/check.out" || fail "$(cat "$T/check.out")"
not_said "does not mirror all keys"
refuse "cutover" 1 "$KVMIRROR" cutover text -c "$T/run.yaml" --quiet 0.2
check "accepted" "$KVMIRROR" cutover text -c "$T/run.yaml" --quiet 0.2 --accept-differences
grep -q "^1 counter of sequential names .*/shut.*: new sequential names there may already exist" \
	"$T/check.out" || fail "no warning: $(cat "$T/check.out")"
await 60 route_follows json
check "cutover" "$KVMIRROR" cutover json -c "$T/run.yaml" --quiet 0.2 --json --accept-differences
equal "counters_behind" '[1,"/shut"]' \
	"$(jq -c '.counters_behind | [.count, .keys[].key]' "$T/check.out")"
proc_stop shut || fail "run ended with $?"

note "back from another kind of store, counters are above the names made there"
DB=sqlite:$T/new.db
put_item() { check "put" "$KVMIRROR" store put "$DB" "$1" x; }
del_item() { check "delete" "$KVMIRROR" store delete "$DB" "$1"; }
item_exists() { [ "$(zk_do c <<<"get $1")" = x ]; }
item_is_missing() { ! item_exists "$1"; }
back() { "$KVMIRROR" cutover home --back -c "$T/run.yaml" --quiet 0.2 "$@" >"$T/out" 2>&1; }
blocked_by() {
	! back --dry-run || fail "not blocked by: $1"
	grep -q "$1" "$T/out" || fail "not blocked by $1: $(cat "$T/out")"
}
printf 'put /home/%s\n' "queue x" "done x" "ids/0099999999 x" "plain x" locks | zk_do c
cat >"$T/run.yaml" <<-END
	state: $T/home.db
	routes:
	  - {name: home, source: "$(zk_uri c /home)", target: "$DB"}
END
agent_start home run -c "$T/run.yaml"
await 60 route_follows home
check "cutover" "$KVMIRROR" cutover home -c "$T/run.yaml" --quiet 0.2
for key in /queue/n-0000000041 /done/n-0000000070 /times/1700000000 /far/n-0050000000; do put_item $key; done
await 30 item_exists /home/far/n-0050000000
blocked_by "stays behind, such as that of /far at 1 instead of 50000001"
del_item /far/n-0050000000
del_item /done/n-0000000070
await 30 item_is_missing /home/done/n-0000000070
note "without TTL znodes, only an empty znode can have disappeared by itself"
zk_do c <<<$'del /home/plain\ndel /home/locks'
blocked_by "1 key differs between the stores, such as /plain"
zk_do c <<<"put /home/plain x"
back || fail "--back: $(cat "$T/out")"
equal "above a name that exists" 42 "$(next c /home/queue)"
equal "above a name that is gone" 71 "$(next c /home/done)"
proc_stop home || fail "run ended with $?"

code=0
"$KVMIRROR" sync "$A" "sqlite:$T/x.db" --counters keep 2>"$T/err" || code=$?
equal "another kind of store" 2 "$code"
grep -q "counters: keep needs ZooKeeper at the target" "$T/err" ||
	fail "another kind of store: $(cat "$T/err")"

note "a refill continues above the names that it copies"
zk_do a <<<"put /mirror/queue/n-0000000017 x"
check "the copy" "$KVMIRROR" sync "$(zk_uri a /mirror)" "$(zk_uri c /refilled)" --counters names
equal "the next name" 18 "$(next c /refilled/queue)"
refuse "with --follow" 2 "$KVMIRROR" sync "$A" "$C" --counters names --follow
