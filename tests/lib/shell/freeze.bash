# shellcheck shell=bash
# freeze.bash: applications that write until the manual's `--freeze` stops them, and a
# person who answers its prompt. Source it after typed.bash.
#
# An application calls `application_begins`, and writes until the file $T/stop exists.
# A stand-in for `systemctl stop` creates that file, and waits until all have ended.

mkdir "$T/stand-ins"
cat >"$T/stand-ins/systemctl" <<END
#!/bin/sh
touch '$T/stop' && flock '$T/applications' true
END
chmod +x "$T/stand-ins/systemctl"
PATH=$T/stand-ins:$PATH

application_begins() { exec 4>"$T/applications" && flock --shared 4; }

# The last write comes after the order to stop, as in a real shutdown.
count_until_stopped() {
	local n=0

	application_begins
	until [ -e "$T/stop" ]; do
		"${@:2}" $((++n)) >/dev/null || exit 1
		touch "$T/counting"
		sleep 0.1 # the pace of the writes
	done
	"${@:2}" "$1" >/dev/null
}

# write_until_freeze LAST COMMAND...: runs `COMMAND VALUE` in the background, with
# changing values. The final one is LAST.
write_until_freeze() {
	rm -f "$T/stop" "$T/counting"
	count_until_stopped "$@" &
	# shellcheck disable=SC2034 # lib.sh ends it
	PROC_PID["application"]=$!
	await 20 test -e "$T/counting"
}

await_freeze_prompt() { await 30 grep -q 'press Enter' "$T/said"; }

stop_and_press_enter() {
	await_freeze_prompt
	systemctl stop app
	echo
}

# with_person PERSON COMMAND...: what the function PERSON prints is typed at the
# terminal of the manual's command.
with_person() {
	local person keyboard

	: >"$T/said"
	mkfifo "$T/keyboard"
	exec {keyboard}<>"$T/keyboard" # or the terminal's input would end with PERSON
	"$1" >&"$keyboard" &
	person=$!
	KEYBOARD=$T/keyboard "${@:2}"
	wait "$person" || fail "$1 ended with $?"
	exec {keyboard}>&-
	rm "$T/keyboard"
}
