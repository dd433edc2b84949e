# typed.bash: types the walk-throughs of the manual, command by command, on real
# servers, and compares what they print with what stands there.
#
#   page, section --> blocks --> "$ COMMAND", lines expected --> type_in
#                                                                 |  eval
#                      expected, plain <--- must be equal ---> output, plain
#
# plain: without what differs from run to run (times, indexes, paths), and without
# spaces and lines that an editor may drop.
#
# Source it after lib.sh. HERE and THERE are the ports of the etcd servers that the
# manual calls 2379 and 22379, ZK_PORT[z] that of its ZooKeeper. Commands that match
# FREE, an extended regular expression, may print something else: only their exit code
# counts. PLAIN, a script for sed -E, masks more of what differs from run to run.
# A line "..." in the manual stands for any lines of output, but not for an exit code.
# A command that keeps running gets a terminal of its own, until interrupt_follower.

ROOT=$FIXTURES/../..
export XDG_STATE_HOME=$T/state
unset ETCDCTL_ENDPOINTS

# ---- reading it --------------------------------------------------------------

# block PAGE SECTION N [KIND]: the N-th fenced block of this kind below that heading.
block() {
	awk -v section="## $2" -v n="$3" -v kind="${4:-}" '
		/^##+ / && !open { inside = $0 == section || $0 == "#" section }
		/^```/ && inside {
			open = !open
			if (open) { hit = $0 == "```" kind && ++seen == n }
			next
		}
		open && hit { print; found = 1 }
		END { exit !found }' "$ROOT/$1" ||
		fail "$1 has no block $3 below '$2'"
}

plain() {
	sed -E -e "${PLAIN:-}" -e 's/[[:space:]]+$//; s/[0-9-]{10}T[0-9:]{8}Z/WHEN/
		s/ in [0-9.]+ s/ in N s/; s/stopped for [0-9.]+ m?s/stopped for N s/
		s/(at (zk|etcd):.*127\.0\.0\.1):[0-9]+/\1:PORT/; s/[0-9:]{8} UTC/WHEN/
		/^(Comparing|Stop the|Start the|  If|      \S+|  \S+ ->) /s/(127\.0\.0\.1):[0-9]+/\1:PORT/g
		s/(index|behind)[= ][0-9]+/\1 N/g; s/[0-9]+ ms/N ms/
		s/[0-9.]+ s behind/N s behind/; s/[0-9-]{10} WHEN/WHEN/
		s/(behind), verified (equal )?at WHEN/\1/
		s/^(  (source|target): .*127\.0\.0\.1):[0-9]+/\1:PORT/
		s/(source|target)=[0-9a-f]{16}\b/\1=KEYED/g
		s/sqlite:\S*-replaced\.sqlite (etcd:..127\.0\.0\.1):[0-9]+/sqlite:SAVED \1:PORT/
		s/state(:?) .*\/(sync-)[0-9a-f]{32}/state\1 \2/; /^$/d
		/^Ctrl-C may not reach/d' # the manual shows a terminal
}

# ---- typing it ---------------------------------------------------------------

etcdctl() {
	local at=(--endpoints "127.0.0.1:$HERE")

	[[ " $* " != *" --endpoints "* ]] || at=()
	command etcdctl "${at[@]}" "$@"
}

# What was to be seen at a terminal, but for the progress line.
screen() {
	tr '\r' '\n' | sed 's/\x1b\[K//g' |
		grep -Ev '^(Copying|Comparing|Planning|Waiting|\^C$)' | grep .
}

# A command at a terminal, line by line, without what only a slow one prints.
# Its input is the file KEYBOARD, if that is set.
lines_at_terminal() {
	script -qefc "exec $(printf '%q ' "$KVMIRROR" "$@")" /dev/null <"${KEYBOARD:-/dev/null}" |
		sed -uE 's/\r//; /^(Waiting for route|Reading both stores)/d; s/^.*\x1b\[K//
			/^Waiting: /d'
	return "${PIPESTATUS[0]}"
}

# The manual shows what a terminal shows, unless it redirects the output. sync
# always gets a terminal, because it would log elsewhere.
kvmirror() {
	local code=0

	if [[ $1 != sync && /dev/stdout -ef $T/said && /dev/stderr -ef $T/said ]]; then
		lines_at_terminal "$@"
		return
	elif [ "$1" != sync ]; then
		command "$KVMIRROR" "$@"
		return
	fi
	script -qefc "$(printf '%q ' "$KVMIRROR" "$@")" /dev/null \
		</dev/null >"$T/typed" || code=$?
	screen <"$T/typed"
	return "$code"
}

# In the background, at a terminal of its own: known as "follower". Its output is
# its log.
start_follower() {
	: >"$T/follower.log"
	# Without the end of the pipe that a client of this test reads.
	proc_start follower script -qefc "echo \$\$ >'$T/follower.pid'
		exec $(printf '%q ' "$KVMIRROR" "$@")" /dev/null 8>&-
}

# An agent in the background, known as "follower", too. Its log is a file.
serve() {
	: >"$T/follower.log"
	proc_start follower sh -c 'exec "$0" "$@" 2>run.log 8>&-' "$KVMIRROR" "$@"
	proc_pid follower >"$T/follower.pid"
}

interrupt_follower() {
	kill -INT "$(cat "$T/follower.pid")"
	proc_wait follower || fail "it ended with $?"
}

follower_said() { screen <"$T/follower.log"; }

run() {
	local code=0

	set +o pipefail # as in a person's shell
	eval "$1" 2>&1 || code=$?
	set -o pipefail
	[ "$code" = 0 ] || echo "(exit $code)"
}

says() {
	"${@:2}" >"$T/said"
	is_said "$1"
}
# Turns the expected lines into a regular expression. "(exit N)" is never among
# any_lines, and END keeps the last newline.
is_said() {
	local line pattern='' any_lines=$'(([^(\n][^\n]*)\n)*'

	while IFS= read -r line; do
		if [ "$line" = '\.\.\.' ]; then
			pattern+=$any_lines
		else
			pattern+=$line$'\n'
		fi
	done < <(plain <<<"$1" | sed 's/[[\.^$*+?(){|]/\\&/g')
	[[ $(plain <"$T/said" | grep ''; echo END) =~ ^${pattern}END$ ]]
}

# type_in COMMAND EXPECTED. What only reads may be asked again: what it waits
# for may be under way.
type_in() {
	local command=$1 expected=$2 ask=()

	case $command in
	'kvmirror run '*)
		eval "serve ${command#kvmirror }"
		return
		;;
	'kvmirror sync '*' --follow')
		eval "start_follower ${command#kvmirror }"
		ask=(follower_said)
		;;
	'kvmirror store '* | 'kvmirror diff '* | 'kvmirror status '* | 'etcdctl get '*)
		ask=(run "$command")
		;;
	esac
	if [[ -n ${FREE:-} && $command =~ $FREE ]]; then
		run "$command" >"$T/said"
		! grep "^(exit" "$T/said" || fail "the manual: $ $1: $(cat "$T/said")"
		return
	elif [ "${#ask[@]}" -gt 0 ]; then
		try_says "$expected" "${ask[@]}" && return
	else
		# Not in a subshell: it may set variables.
		run "$command" >"$T/said"
		is_said "$expected" && return
	fi
	diff <(plain <<<"$expected") <(plain <"$T/said")
	fail "the manual: $ $1"
}

try_says() {
	local end=$((SECONDS + ${SAID_S:-60}))

	until says "$@"; do
		[ "$SECONDS" -lt "$end" ] || return 1
		sleep 0.05
	done
}

# play PAGE SECTION N [KIND]: all commands of a block.
play() {
	local line command='' expected=''

	while IFS= read -r line <&3; do
		if [[ $line != '$ '* ]]; then
			expected+=$line$'\n'
			continue
		fi
		[ -z "$command" ] || type_in "$command" "${expected%$'\n'}"
		command=${line#'$ '}
		command=${command//:2379/:${HERE:-}}
		command=${command//:22379/:${THERE:-}}
		command=${command//:2181/:${ZK_PORT[z]:-}}
		expected=
	done 3< <(block "$@")
	type_in "$command" "${expected%$'\n'}"
}

# save_block FILE PAGE SECTION N KIND: writes a block to FILE, with this test's etcd ports.
save_block() {
	block "${@:2}" | sed "s/:22379/:${THERE:-}/g; s/:2379\b/:$HERE/g" >"$1" ||
		fail "$2 has no block $4 below '$3'"
}

# play_script PAGE SECTION N: runs an `sh` block in its own shell. No command may fail.
play_script() {
	save_block "$T/script.sh" "$@" sh
	check "$1, '$2'" bash -e "$T/script.sh"
}

# repeat_script PAGE SECTION N: pastes the block again. It may only complain that
# something exists already.
repeat_script() {
	save_block "$T/script.sh" "$@" sh
	equal "errors of $1, '$2'" '' \
		"$(bash "$T/script.sh" 2>&1 >/dev/null | grep -v 'already exists')"
}

# type_quoted PAGE PATTERN [OPTION...]: runs the first kvmirror command in the page's
# prose that matches. It must succeed.
type_quoted() {
	local command

	read -r command < <(grep -o '`[^`]*`' "$ROOT/$1" | tr -d '`' | grep -x "kvmirror $2") ||
		fail "$1 has no command like '$2'"
	FREE=. type_in "$command ${*:3}" ''
}

# compaction_option PAGE: the option that the page tells the reader to start etcd with.
compaction_option() { grep -om 1 -e '--auto-compaction-retention=[0-9a-z]*' "$ROOT/$1"; }

client_port() {
	local ports

	read -r -a ports <<<"${ETCD_PORTS[$1]}"
	printf '%s\n' "${ports[0]}"
}
