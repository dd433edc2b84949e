# past.bash: helpers for the tests of etcd's past and of its snapshots. They compare
# what kvmirror reads with the server's own answers.

# put_many SERVER DIR N [SIZE]: DIR/k00000 and so on, a hundred in a revision.
put_many() {
	local from i

	for ((from = 0; from < $3; from += 100)); do
		{
			echo
			for ((i = from; i < from + 100 && i < $3; i++)); do
				printf 'put %s/k%05d %0*d\n' "$2" "$i" "${4:-1}" "$i"
			done
			printf '\n\n'
		} | ectl "$1" txn >/dev/null || fail "cannot fill $2"
	done
}

# server_pairs SERVER PREFIX [REVISION]: a line for each key below the prefix.
server_pairs() {
	ectl "$1" get --prefix "$2/" --rev "${3:-0}" -w json |
		jq -r --arg prefix "$2" '.kvs[]? |
			"\(.key | @base64d | ltrimstr($prefix)) \(.mod_revision) \(.value // "")"'
}

view_pairs() { "$KVMIRROR" store tree --json "$1" / | jq -r '"\(.key) \(.index) \(.value)"'; }

# shows_as_server WHAT URI SERVER PREFIX [REVISION]
shows_as_server() {
	server_pairs "${@:3}" >"$T/expected.txt" || fail "$1: the server does not answer"
	view_pairs "$2" >"$T/found.txt" 2>"$T/view.log" || fail "$1: $2 cannot be read"
	check "$1" diff "$T/expected.txt" "$T/found.txt"
}

count_at_etcd() { ectl "$1" get --prefix "$2" --keys-only | grep -c .; }
new_lease_at() { ectl "$1" lease grant 1000 | awk '{ print $2 }'; }
err_has() { grep -qF -- "$2" err || fail "$1: no '$2' in: $(cat err)"; }

# paste_restore N [HOST:PORT]: runs the N-th command in the output of `store history`.
paste_restore() {
	sed -n 's/^  kvmirror //p' out | sed -n "$1s#HOST:2379#${2:-}#; $1p" >restore.sh
	check "the history shows restore command $1" test -s restore.sh
	eval "run_expecting 'the restore' 0 $(cat restore.sh)"
}
