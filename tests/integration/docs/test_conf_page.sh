#!/usr/bin/env bash
# test_conf_page.sh: the reference pages cover everything that the program accepts.
#
#   the error that lists a route's settings == the rows of the table in settings.md
#   each option in `kvmirror COMMAND --help` is a setting, or is in the man page
#   output.schema.json has each field that --json prints, with its type
#   the example in settings.md passes `check`
#   the man pages have the commands and the settings
. "$(dirname "$0")/../../fixtures/lib.sh"

ROOT=$FIXTURES/../..
DOCS=$ROOT/deploy/docs/reference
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
sh "$ROOT/deploy/man/make-man.sh" "$ROOT" "$T" 0 || fail "make-man.sh failed"
sed 's/\\-/-/g' "$T/kvmirror.1" >"$T/man.txt"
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
			grep -q -- "$option\\b" "$T/man.txt" ||
			fail "kvmirror.1: $command takes $option"
	done <"$T/options"
done

note "man pages"
for command in $COMMANDS; do
	grep -q "^\\\\fB${command}[ \\\\]" "$T/kvmirror.1" || fail "kvmirror.1: no $command"
done
for setting in $(cat "$T/taken") client_ca_file token_file; do
	grep -qF "\\fB$setting\\fR" "$T/kvmirror.yaml.5" || fail "kvmirror.yaml.5: no $setting"
done
grep -qx 'routes:' "$T/kvmirror.yaml.5" || fail "kvmirror.yaml.5: no example"
grep -B 1 '^SIGKILL' "$T/kvmirror.1" | grep -qx .PP ||
	fail "kvmirror.1: a paragraph after a table is part of the table's last row"
grep -qx '.IP 2. 4' "$T/kvmirror.1" || fail "kvmirror.1: a numbered list runs together"
printf '# A\n\n2 * 3\n\n' >"$T/unmatched.md"
refuse "an unmatched asterisk" 1 awk -v sections=A -f "$ROOT/deploy/man/page.awk" "$T/unmatched.md"
for glob in '/secrets/**' '**/*.yaml'; do
	grep -qF "\\fB$glob\\f" "$T/kvmirror.yaml.5" || fail "kvmirror.yaml.5: the glob $glob is garbled"
done
equal "Markdown's marks outside code in the man pages" "" \
	"$(sed '/^\.nf/,/^\.fi/d; s/\\-/-/g; s/\\fB[^\\]*//g' "$T"/kvmirror.{1,yaml.5} | grep '[*`]')"

note "the schema of --json"
need jq

# schema_faults DEFINITION: the fields on standard input that the definition lacks, or
# has with another type.
schema_faults() {
	jq -r --arg name "$1" --slurpfile schema "$ROOT/deploy/docs/output.schema.json" '
		def definition($ref): $schema[0]["$defs"][$ref | ltrimstr("#/$defs/")];
		def faults($rule; $path):
			if $rule == null then $path
			elif $rule["$ref"] then faults(definition($rule["$ref"]); $path)
			elif type | IN($rule.type[]) | not then $path
			elif type == "array" and $rule.items then .[] | faults($rule.items; $path)
			elif type == "object" and $rule.properties then
				keys[] as $key | .[$key] |
				faults($rule.properties[$key]; "\($path).\($key)")
			else empty end;
		faults(definition($name); $name)' || echo "jq failed"
}

# fits_schema DEFINITION ARGUMENT...: checks the last line that the command prints.
fits_schema() {
	"$KVMIRROR" "${@:2}" --json >"$T/output.json" 2>>"$T/json.log" || fail "${*:2} failed"
	[ -s "$T/output.json" ] || fail "${*:2} printed nothing"
	equal "${*:2}: fields that differ from the schema" "" \
		"$(tail -n 1 "$T/output.json" | schema_faults "$1")"
}

equal "an unknown field" status.routes.new "$(schema_faults status <<<'{"routes":[{"new":1}]}')"
equal "a wrong type" status.pid "$(schema_faults status <<<'{"pid":"1"}')"

check "put" "$KVMIRROR" store put "sqlite:$T/a.db" /key value
fits_schema version version
fits_schema sync sync "sqlite:$T/a.db" "sqlite:$T/b.db?history=1h" --state "$T/sync.db"
fits_schema sync sync "sqlite:$T/a.db" "sqlite:$T/b.db" --state "$T/sync.db" --dry-run
fits_schema status status --state "$T/sync.db"
fits_schema history store history "sqlite:$T/b.db" /key

cat >"$T/run.yaml" <<YAML
state: $T/run.db
routes:
  - {name: app, source: "sqlite:$T/a.db", target: "sqlite:$T/c.db"}
YAML
check "put" "$KVMIRROR" store put "sqlite:$T/a.db" /lost value
fits_schema sync sync -c "$T/run.yaml"
check "delete" "$KVMIRROR" store delete "sqlite:$T/a.db" /lost
fits_schema sync sync -c "$T/run.yaml"
fits_schema key status -c "$T/run.yaml" --key /lost
fits_schema undelete undelete app /lost --since 1h -c "$T/run.yaml"
fits_schema sync sync -c "$T/run.yaml"
proc_start agent "$KVMIRROR" run -c "$T/run.yaml"
fits_schema wait wait -c "$T/run.yaml" --timeout 60
fits_schema switch failover app -c "$T/run.yaml" --force --dry-run --timeout 60
refuse "--all with a healthy source" 1 "$KVMIRROR" failover --all -c "$T/run.yaml" --json --timeout 60
said '"routes":'
equal "--all: fields that differ from the schema" "" "$(schema_faults failovers <"$T/check.out")"
fits_schema switch cutover app -c "$T/run.yaml" --quiet 200ms
fits_schema status status -c "$T/run.yaml"
stop_agent
rm "$T"/c.db*
check "a wiped store" "$KVMIRROR" store put "sqlite:$T/c.db" /other value
proc_start agent "$KVMIRROR" run -c "$T/run.yaml"
await 60 run_phase_is app-back HELD
fits_schema refill refill app-back -c "$T/run.yaml"
stop_agent
