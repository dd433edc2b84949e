# shellcheck shell=bash
# commands.sh: the part `commands` of run.sh: single commands beside the tool that
# a user would pick instead. It uses far_server and history_row.

# commands_time NAME COMMAND...
commands_time() { measure "$1" seconds time -- "${@:2}"; }

# commands_delete KIND DELAY_MS
commands_delete() {
	local name=delete-$1-$2 round address

	far_server "$1" "$name"
	line_start "$name-line" "$PORT" "$2"
	address=127.0.0.1:${LINE_PORT[$name-line]}
	for ((round = 0; round < ROUNDS; round++)); do
		measure commands-fill rate fill "$1://127.0.0.1:$PORT/a$round" --keys "$KEYS" --fan 1000 --ops 64
		measure commands-fill rate fill "$1://127.0.0.1:$PORT/b$round" --keys "$KEYS" --fan 1000 --ops 64
		commands_time "$name" "$KVMIRROR" store delete --recursive "$1://$address" "/a$round"
		if [ "$1" = etcd ]; then
			commands_time "$name-own" etcdctl --endpoints "$address" del --prefix "/b$round/"
		else
			commands_time "$name-own" "$KVTEST_CONSUL" kv delete -http-addr "$address" -recurse "b$round/"
		fi
	done
	history_row "delete $KEYS keys, $1 at $((2 * $2)) ms, s" "$name" "$name-own" '<= 2'
	proc_stop "$name"
}

commands_verify() {
	local ends=("sqlite:$T/verify-source.db" "sqlite:$T/verify-target.db") round

	measure commands-fill rate fill "${ends[0]}" --keys "$SEED_KEYS" --fan 1000 --ops 1000
	agent_start verify sync "${ends[@]}" --follow --state "$T/verify.state"
	check "the first copy" "$KVMIRROR" wait --state "$T/verify.state" --timeout 600
	for ((round = 0; round < ROUNDS; round++)); do
		commands_time verify "$KVMIRROR" ctl verify --wait --state "$T/verify.state"
		commands_time verify-diff "$KVMIRROR" diff "${ends[@]}"
	done
	history_row "ctl verify --wait, s (peer: diff)" verify verify-diff '<= 1.5'
	proc_stop verify || fail "kvmirror ended with $?"
}

commands_folder() {
	local ends=("dir:$T/folder" "sqlite:$T/folder.db" --state "$T/folder.state") round

	need rsync
	measure commands-fill rate fill "sqlite:$T/files.db" --keys 10000 --fan 100 --ops 1000
	check "the files" "$KVMIRROR" sync --stateless "sqlite:$T/files.db" "dir:$T/folder"
	check "their copy" "$KVMIRROR" sync "${ends[@]}"
	check "rsync's copy" rsync -a "$T/folder/" "$T/rsynced/"
	for ((round = 0; round < ROUNDS; round++)); do
		commands_time folder "$KVMIRROR" sync --quiet "${ends[@]}"
		commands_time folder-rsync rsync -ac "$T/folder/" "$T/rsynced/"
	done
	history_row "sync of 10000 unchanged files, s (peer: rsync -ac)" folder folder-rsync '<= 2'
}

commands_json() {
	local tree=("$KVMIRROR" store tree "sqlite:$T/large.db" /) round

	measure commands-fill rate fill "sqlite:$T/large.db" --keys 2000 --size 65536 --ops 16
	for ((round = 0; round < ROUNDS; round++)); do
		commands_time json "${tree[@]}" --json
		commands_time json-plain "${tree[@]}"
	done
	history_row "tree --json, values of 64 KB, s (peer: tree)" json json-plain '<= 2'
}

part_commands() {
	commands_delete etcd 0
	commands_delete etcd 50
	commands_delete consul 0
	commands_verify
	commands_folder
	commands_json
}
