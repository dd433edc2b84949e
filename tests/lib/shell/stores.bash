# stores.bash: an etcd or a ZooKeeper server or a file for shell tests, read and
# written by other means than the program's own (etcdctl, zkhand, sqlite3), and the
# route between two of them.
# What all kinds of stores have to show is asked by the suite in tests/pairs.
# Source it after lib.sh.
#
#   store_start a zk ; store_fill a /app 1 300 v ; route a /app b /copy
#   follow ; await 20 same ; follow_stop

declare -A STORE_KIND=()

is_kind() { [ "${STORE_KIND[$1]}" = "$2" ]; }

# store_start NAME KIND: running, empty.
store_start() {
	STORE_KIND[$1]=$2
	case $2 in
	etcd) etcd_start "$1" --fsync && return ;;
	zk) zk_start "$1" && return ;;
	esac
	check "make $1" "$KVMIRROR" store put "sqlite:$T/$1.db" /outside x
}

store_uri() {
	case ${STORE_KIND[$1]} in
	etcd) etcd_uri "$1" "$2" ;;
	zk) zk_uri "$1" "$2" ;;
	*) printf 'sqlite:%s/%s.db?prefix=%s\n' "$T" "$1" "$2" ;;
	esac
}

sql() { sqlite3 -cmd '.timeout 10000' "$T/$1.db" "$2"; }

# store_txn NAME: one transaction, of lines "put KEY VALUE" and "del KEY".
store_txn() {
	local op key value

	if is_kind "$1" etcd; then
		{ echo && cat && printf '\n\n'; } | ectl "$1" txn >/dev/null
		return
	fi
	if is_kind "$1" zk; then
		{ echo begin && cat && echo commit; } | zk_do "$1"
		return
	fi
	{
		echo 'BEGIN IMMEDIATE;'
		while read -r op key value; do
			echo "DELETE FROM kv WHERE key = '$key';"
			[ "$op" = del ] ||
				echo "INSERT INTO kv VALUES('$key', '$value');"
		done
		echo 'COMMIT;'
	} | sqlite3 -bail -cmd '.timeout 10000' "$T/$1.db"
}

store_put() { echo "put $2 $3" | store_txn "$1" || fail "put $*"; }
store_del() { echo "del $2" | store_txn "$1" || fail "del $*"; }

# The value; nothing where there is no such key.
store_get() {
	if is_kind "$1" etcd; then
		ectl "$1" get "$2" --print-value-only
	elif is_kind "$1" zk; then
		zk_do "$1" <<<"get $2"
	else
		sql "$1" "SELECT value FROM kv WHERE key = '$2'"
	fi
}
store_has() { [ "$(store_get "$1" "$2")" = "$3" ]; }

# store_fill NAME PREFIX FROM TO VALUE: keys PREFIX/kFROM .. with VALUE-N, a
# hundred at a time.
store_fill() {
	local i j

	for ((i = $3; i <= $4; i += 100)); do
		for ((j = i; j < i + 100 && j <= $4; j++)); do
			echo "put $2/k$j $5-$j"
		done | store_txn "$1" || fail "fill $*"
	done
}

# store_dump NAME PREFIX: lines "key value", names below the prefix, sorted.
store_dump() {
	if is_kind "$1" etcd; then
		ectl "$1" get "$2/" --prefix | paste -d' ' - - |
			sed "s|^$2||" | LC_ALL=C sort
	elif is_kind "$1" zk; then
		zk_do "$1" <<<"dump $2" | LC_ALL=C sort
	else
		sql "$1" "SELECT substr(key, 1 + length('$2')) || ' ' || value
			FROM kv WHERE key GLOB '$2/*'" | LC_ALL=C sort
	fi
}

# ---- the route ---------------------------------------------------------------

ROUTES=0

# route SOURCE PREFIX TARGET PREFIX: from here on, with a new state file.
route() {
	ROUTES=$((ROUTES + 1))
	R_SOURCE=$1 R_SOURCE_PREFIX=$2 R_TARGET=$3 R_TARGET_PREFIX=$4
	SOURCE=$(store_uri "$1" "$2")
	TARGET=$(store_uri "$3" "$4")
	STATE=$T/state-$ROUTES
	AGENT=agent-$ROUTES
}

# follow [OPTION...]: in the background, and in phase FOLLOWING: said by this
# agent, not by one that was killed before it.
follow() {
	local before

	before=$(status updated_ms)
	agent_start "$AGENT" sync "$SOURCE" "$TARGET" --state "$STATE" \
		--follow --log-level info "$@"
	await 30 follows_since "${before:-0}"
}
follow_with_leases() { follow --lease-ttl $TTL "$@"; }
follows_since() {
	[ "$(status updated_ms)" -ne "$1" ] && phase_is FOLLOWING
}
follow_stop() {
	proc_alive "$AGENT" || fail "$AGENT ended by itself"
	proc_stop "$AGENT" || fail "$AGENT: exit code $? after SIGTERM"
}

# status FIELD: of the route.
status() {
	"$KVMIRROR_RELEASE" status --state "$STATE" --json 2>/dev/null |
		sed -n "s/.*\"$1\":\(\"[^\"]*\"\|[^,}]*\).*/\1/p" | tr -d '"'
}
phase_is() { [ "$(status phase)" = "$1" ]; }
status_is() { [ "$(status "$1")" = "$2" ]; }
is_held() { phase_is HELD && [ "$(status held)" != null ]; }

# Are both sides equal?
same() {
	diff <(store_dump "$R_SOURCE" "$R_SOURCE_PREFIX") \
		<(store_dump "$R_TARGET" "$R_TARGET_PREFIX") >"$T/same.out"
}
# Never by accident: the program agrees.
settled() {
	await 30 same
	check "$1: diff" "$KVMIRROR" diff "$SOURCE" "$TARGET"
	equal "$1: conflicts" 0 "$(status conflicts)"
	equal "$1: quarantine" 0 "$(status quarantine)"
}
source_put() { store_put "$R_SOURCE" "$R_SOURCE_PREFIX$1" "$2"; }
source_del() { store_del "$R_SOURCE" "$R_SOURCE_PREFIX$1"; }
target_get() { store_get "$R_TARGET" "$R_TARGET_PREFIX$1"; }
target_is() { [ "$(target_get "$1")" = "$2" ]; }
target_dump() { store_dump "$R_TARGET" "$R_TARGET_PREFIX"; }
target_count() { store_dump "$R_TARGET" "$R_TARGET_PREFIX" | wc -l; }
