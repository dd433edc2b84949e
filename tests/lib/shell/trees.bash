# trees.bash: changes many small trees at once, in every kind of source. Source it
# after lib.sh. The servers are named etcd, zk and consul, and a key is /TREE/NAME.
#
#   trees_start ; echo 'put /one/a 1' | trees_write consul ; trees_uri consul one
#
# The kind zk_general is the server zk with the general reader.

trees_start() {
	need_etcd
	need_zk
	need_consul
	need sqlite3 jq
	consul_plan consul
	consul_launch consul
	zk_start zk maxSessionTimeout=120000
	etcd_start etcd --fsync
	consul_ready consul
	put_key "sqlite:$T/trees.db" /outside 1
}

trees_restart_servers() {
	etcd_restart etcd --no-wait
	zk_restart zk --no-wait
	consul_restart consul
	zk_ready zk
	etcd_healthy etcd
}

# trees_uri KIND TREE: it has a query, so that options can be appended with "&".
trees_uri() {
	case $1 in
	etcd) etcd_uri etcd "?prefix=/$2" ;;
	zk) zk_uri zk "/$2?reader=fast" ;;
	zk_general) zk_uri zk "/$2?reader=general" ;;
	consul) consul_uri consul "?prefix=/$2" ;;
	sqlite) echo "sqlite:$T/trees.db?prefix=/$2" ;;
	dir) echo "dir:$T/dir/$2?quiet=50" ;;
	file) echo "file:$T/file/$2.properties?quiet=50" ;;
	esac
}

# in_transactions COMMAND...: gives it the input in pieces that every server accepts.
in_transactions() {
	local lines

	while mapfile -t -n 30 lines && [ "${#lines[@]}" -gt 0 ]; do
		printf '%s\n' "${lines[@]}" | "$@" >/dev/null || return
	done
}

# transact_etcd SERVER
transact_etcd() { { echo && cat && printf '\n\n'; } | ectl "$1" txn; }

# transact_consul [SESSION]: with a session, a put acquires its key.
transact_consul() {
	jq -Rn --arg session "${1:-}" '[inputs | split(" ") | {KV: {
		Verb: (if .[0] == "del" then "delete" elif $session == "" then "set" else "lock" end),
		Key: .[1][1:], Value: (.[2] // "" | @base64), Session: $session}}]' |
		curl -fsS -m 60 -X PUT -d @- "http://$(consul_host consul)/v1/txn"
}

transact_sqlite() {
	sed -E -e '1i BEGIN IMMEDIATE;' -e '$a COMMIT;' \
		-e "s/^put (.*) (.*)/REPLACE INTO kv VALUES('\1', '\2');/" \
		-e "s/^del (.*)/DELETE FROM kv WHERE key = '\1';/" | sqlite3 -bail "$T/trees.db"
}

# change_folders ROOT
change_folders() {
	local op key value deleted=()

	while read -r op key value; do
		[ -d "$1${key%/*}" ] || mkdir -p "$1${key%/*}"
		if [ "$op" = put ]; then
			printf %s "$value" >"$1$key"
		else
			deleted+=("$1$key")
		fi
	done
	rm -f "${deleted[@]}"
}

# Each document is made from a folder beside it.
change_documents() {
	local tree

	change_folders "$T/file"
	for tree in "$T"/file/*/; do
		(cd "$tree" && grep -H '' -- *) >"$T/document" &&
			mv "$T/document" "${tree%/}.properties" || return
	done
}

# trees_write KIND: applies the lines "put KEY VALUE" and "del KEY" of the input.
trees_write() {
	case $1 in
	etcd) in_transactions transact_etcd etcd ;;
	zk*) zk_do zk ;;
	consul) in_transactions transact_consul ;;
	sqlite) transact_sqlite ;;
	dir) change_folders "$T/dir" ;;
	file) change_documents ;;
	esac
}

# trees_lock KIND KEY...: attaches existing keys to a lease or session that lasts
# until the test ends, if the store has those. Their value becomes "old".
trees_lock() {
	local kind=$1 id key holder

	shift
	case $kind in
	etcd)
		id=$(ectl etcd lease grant 10000 | awk '{print $2}')
		printf "put --lease=$id %s old\n" "$@" | trees_write etcd
		;;
	consul)
		id=$(consul_call consul PUT /v1/session/create '{"Checks": []}' | jq -r .ID)
		printf 'put %s old\n' "$@" | in_transactions transact_consul "$id"
		;;
	zk*)
		mkfifo "$T/$kind.locks"
		exec {holder}<>"$T/$kind.locks"
		# shellcheck disable=SC2016
		proc_start "$kind-holder" sh -c 'exec "$0" "$1" <"$2"' \
			"$ZKHAND" "$(zk_endpoints zk)" "$T/$kind.locks"
		for key in "$@"; do
			printf 'del %s\nephemeral %s old\n' "$key" "$key" >&"$holder"
		done
		echo 'say locked' >&"$holder"
		await 30 grep -q locked "$T/$kind-holder.log"
		;;
	esac
}
