#!/usr/bin/env bash
# test_zk_queue.sh: a tree with a queue whose znodes live for seconds. What went
# while the agent was down was deleted: the ensemble has served all the while, so
# the agent goes on at once. An ensemble that was restored or wiped meanwhile
# proves nothing, however busy it has been since.
. "$(dirname "$0")/../../fixtures/lib.sh"
. "$(dirname "$0")/../../lib/shell/stores.bash"
need_zk
need sqlite3

KEYS=300	# that stay
QUEUE=200

# turn_over OLD NEW: all znodes of the queue go, others come in their place.
turn_over() {
	local i

	for ((i = 1; i <= QUEUE; i++)); do
		echo "del /app/queue/$1$i"
		echo "put /app/queue/$2$i v"
	done | zk_do z || fail "turn over $1 $2"
}

# Did the agent read and compare both sides since line $FROM of its log?
reconciled() { tail -n "+$FROM" "$T/$AGENT.log" | grep -q reconcile; }
log_end() { FROM=$(($(wc -l <"$T/$AGENT.log") + 1)); }

# doubted WHAT: the agent starts, and deletes nothing; nor does the next one, to
# which the same ensemble has served all the while.
doubted() {
	local start

	for start in first next; do
		note "$1: $start start"
		agent_start "$AGENT" sync "$SOURCE" "$TARGET" --state "$STATE" \
			--follow --rollback follow
		await 60 is_held
		source_put /news "$1"
		await 60 target_is /news "$1"
		equal "$1: kept" $((KEYS + QUEUE)) \
			"$(store_dump f /app | grep -c '^/k\|^/queue/d')"
		follow_stop
		source_del /news
	done
}

store_start z zk
store_start f sqlite
store_fill z /app 1 $KEYS v
zk_do z <<<"put /app/queue/rests v"
for ((i = 1; i <= QUEUE; i++)); do
	echo "put /app/queue/a$i v"
done | zk_do z
route z /app f /app
follow
settled "first copy"
follow_stop

note "the queue turns over while the agent is down"
for round in "a b" "b c"; do
	# shellcheck disable=SC2086
	turn_over $round
	log_end
	follow
	settled "turned over: $round"
	! reconciled || fail "it was read as a whole: $round"
	follow_stop
done

zk_stop z
zk_backup z
zk_restart z
follow
turn_over c d
settled "before the loss"
follow_stop

zk_stop z
rm -rf "$T/data-z"
cp -a "$T/backup-z" "$T/data-z"
zk_restart z
# It has counted more deletes since, and is further than it ever was.
for ((i = 1; i <= 3 * QUEUE; i++)); do
	echo "put /app/queue/x$i v"
	echo "del /app/queue/x$i"
done | zk_do z
doubted restored

zk_stop z
rm -rf "$T/data-z/version-2"
zk_restart z
zk_do z <<<"put /app/queue/rests v"
doubted wiped
