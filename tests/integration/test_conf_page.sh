#!/usr/bin/env bash
# test_conf_page.sh: deploy/docs/settings.md has all that the program takes.
#
#   the error that lists the settings --> must be equal --> rows of the table
#   `kvmirror COMMAND --help` --> options --> each stands on the page, or on that
#                                             of locks
. "$(dirname "$0")/../fixtures/lib.sh"

ROOT=$FIXTURES/../..
PAGE=$ROOT/deploy/docs/settings.md
COMMANDS=$("$KVMIRROR" help | awk '$1 == "kvmirror" && $2 ~ /^[a-z]+$/ &&
	/^  / { print $2 }')

note "settings of a route"
printf 'routes:\n  - no_setting: 1\n' >"$T/bad.yaml"
"$KVMIRROR" check -c "$T/bad.yaml" 2>&1 | grep -o 'a route takes: .*' |
	cut -d : -f 2 | tr -d ' ' | tr , '\n' | sort >"$T/taken"
[ -s "$T/taken" ] || fail "no list of settings"
awk '/^## / { inside = $0 == "## Settings of a route" }
	/^### / { inside = 0 } inside && /^\| `/' "$PAGE" |
	cut -d '|' -f 2 | grep -o '`[^`]*`' | tr -d '`' | sort >"$T/listed"
diff "$T/taken" "$T/listed" ||
	fail "$PAGE: its settings are not those of the program (<)"

note "commands and their options"
[ "$(wc -w <<<"$COMMANDS")" -ge 8 ] || fail "commands: $COMMANDS"
for command in $COMMANDS; do
	grep -q "^| \`${command}[ \`]" "$PAGE" || fail "$PAGE: no command $command"
	"$KVMIRROR" "$command" --help | grep -o '^ .\{0,5\}--[a-z-]*' |
		grep -o -- '--.*' >"$T/options"
	[ -s "$T/options" ] || fail "$command has no options"
	while read -r option; do
		setting=${option#--}
		grep -qx -- "${setting//-/_}" "$T/taken" ||
			grep -q -- "$option\\b" "$PAGE" "$ROOT/deploy/docs/locks.md" ||
			fail "$PAGE: $command takes $option"
	done <"$T/options"
done
