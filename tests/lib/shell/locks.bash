# locks.bash: what `kvmirror store lock` has to show on every kind of store.
# Source it after lib.sh.

# exits_with WANT ARGUMENTS...: kvmirror must end with WANT.
exits_with() {
	local want=$1 got=0

	shift
	"$KVMIRROR" "$@" >out 2>err </dev/null || got=$?
	[ "$got" = "$want" ] || {
		cat out err
		fail "'$*' ended with $got, expected $want"
	}
}
error_has() { grep -qF -- "$1" err || fail "no '$1' in: $(cat err)"; }

# holder NAME URI [OPTION...]: holds /lock until `go` is there. Told to end, it
# says so.
holder() {
	rm -f held go ended
	# shellcheck disable=SC2016
	agent_start "$1" store lock "$2" /lock "${@:3}" -- sh -c \
		'trap "echo ended >ended; exit 5" TERM
			echo $$ >pid; mv pid held
			until [ -e go ]; do sleep 0.05; done'
	await 20 test -e held
}

# Whatever stands at the lock's key is its user's, before, during and after.
lock_stands_beside_its_key() {
	local uri=$2

	note "$1: a lock stands beside its key"
	exits_with 0 store put "$uri" /lock before
	exits_with 0 store lock "$uri" /lock --try -- \
		"$KVMIRROR" store put "$uri" /lock mine
	exits_with 0 store lock "$uri" /lock --try -- true
	equal "$1: the key" mine "$("$KVMIRROR" store get "$uri" /lock)"
	exits_with 0 store delete "$uri" /lock
}

key_is_missing() {
	"$KVMIRROR" store get "$@" >/dev/null 2>&1
	[ $? = 1 ]
}

# lock_at_its_key NAME URI
lock_at_its_key() {
	local uri=$2

	note "$1: --at-key shows the holder at the key, and replaces no data"
	exits_with 0 store put "$uri" /lock data
	exits_with 1 store lock "$uri" /lock --at-key -- true
	error_has "the key contains data"
	exits_with 0 store delete "$uri" /lock
	exits_with 0 store lock "$uri" /lock --at-key -- "$KVMIRROR" store get "$uri" /lock
	grep -q "^$(hostname) [0-9]" out || fail "$1: at the key: $(cat out)"
	exits_with 1 store get "$uri" /lock

	note "$1: the value goes when its holder dies, although nobody takes the lock"
	holder "$1-holder" "$uri" --at-key --ttl 2
	proc_kill "$1-holder"
	await 60 key_is_missing "$uri" /lock
	exits_with 0 store lock "$uri" /lock --at-key -- true
}

# lock_wait_is_bounded NAME URI: another holds it, and who waits says who.
lock_wait_is_bounded() {
	note "$1: --timeout bounds the wait"
	holder "$1-holder" "$2"
	exits_with 1 store lock "$2" /lock --timeout 0.5 -- true
	error_has "another client holds it ($(hostname)"
	error_has "--timeout"
	touch go
	proc_wait "$1-holder" || fail "$1: the holder ended with $?"
}

# lock_broken_by_hand NAME URI COMMAND...: the command breaks the hold, which
# nothing would renew before the test gives up.
lock_broken_by_hand() {
	note "$1: whose hold is broken by hand is told at once"
	holder "$1-holder" "$2" --ttl 600
	check "$1: break it" "${@:3}"
	proc_wait "$1-holder"
	equal "$1: who lost the lock" 3 "$?"
	test -e ended || fail "$1: the command was not told to end"
	grep -q 'the lock is lost' "$1-holder.log" ||
		fail "$1: not a word of the loss"
	exits_with 0 store lock "$2" /lock --try -- true
}
