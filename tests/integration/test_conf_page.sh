#!/usr/bin/env bash
# test_conf_page.sh: the reference pages cover everything that the program accepts.
#
#   the error that lists a route's settings == the rows of the table in settings.md
#   each option in `kvmirror COMMAND --help` is a setting, or is on a reference page
#   the example in settings.md passes `check`
#   the man pages have the commands and the settings
. "$(dirname "$0")/../fixtures/lib.sh"

ROOT=$FIXTURES/../..
DOCS=$ROOT/deploy/docs
# The completion script is made from the table of commands, as the help is.
COMMANDS=$("$KVMIRROR" completion fish | grep -o '__fish_use_subcommand.* -a [a-z]*' |
	awk '$NF != "help" { print $NF }')

note "settings of a route"
printf 'routes:\n  - no_setting: 1\n' >"$T/bad.yaml"
"$KVMIRROR" check -c "$T/bad.yaml" 2>&1 | grep -o 'a route takes: .*' |
	cut -d : -f 2 | tr -d ' ' | tr , '\n' | sort >"$T/taken"
[ -s "$T/taken" ] || fail "no list of settings"
awk '/^## / { inside = $0 == "## Settings of a route" }
	/^### / { inside = 0 } inside && /^\| `/' "$DOCS/settings.md" |
	cut -d '|' -f 2 | grep -o '`[^`]*`' | tr -d '`' | sort >"$T/listed"
diff "$T/taken" "$T/listed" ||
	fail "settings.md: its settings differ from those of the program (<)"

note "the example"
awk '/^```/ { inside = $0 == "```yaml"; next } inside' "$DOCS/settings.md" >"$T/example.yaml"
"$KVMIRROR" check -c "$T/example.yaml" || fail "settings.md: check refuses the example"

note "commands and their options"
[ "$(wc -w <<<"$COMMANDS")" -ge 8 ] || fail "commands: $COMMANDS"
for command in $COMMANDS; do
	grep -q "^| \`${command}[ \`]" "$DOCS/commands.md" ||
		fail "commands.md: no command $command"
	"$KVMIRROR" "$command" --help | grep -o '^ .\{0,5\}--[a-z-]*' |
		grep -o -- '--.*' >"$T/options"
	[ -s "$T/options" ] || fail "$command has no options"
	while read -r option; do
		setting=${option#--}
		grep -qx -- "${setting//-/_}" "$T/taken" ||
			grep -q -- "$option\\b" "$DOCS"/{commands,settings,cutover,locks,inspect}.md ||
			fail "commands.md: $command takes $option"
	done <"$T/options"
done

note "man pages"
sh "$ROOT/deploy/man/make-man.sh" "$ROOT" "$T" 0 || fail "make-man.sh failed"
for command in $COMMANDS; do
	grep -q "^\\\\fB${command}[ \\\\]" "$T/kvmirror.1" || fail "kvmirror.1: no $command"
done
for setting in $(cat "$T/taken") client_ca_file token_file; do
	grep -qF "\\fB$setting\\fR" "$T/kvmirror.yaml.5" || fail "kvmirror.yaml.5: no $setting"
done
grep -qx 'routes:' "$T/kvmirror.yaml.5" || fail "kvmirror.yaml.5: no example"
grep -B 1 '^SIGKILL' "$T/kvmirror.1" | grep -qx .PP ||
	fail "kvmirror.1: a paragraph after a table is part of the table's last row"
