# shellcheck shell=bash
# tour: each file that "What to read first" in agent/README.md names exists, and
# each function is defined in a file that the same line names.

tour_lines() {
	awk '/^## / { is_tour = /What to read first/ } is_tour' "$1/agent/README.md"
}

# quoted_names PATTERN LINE: the matches that are in backquotes.
quoted_names() { grep -oE "\`$1\`" <<<"$2" | tr -d '`()'; }

check() {
	local line name files n_functions=0 bad=0

	while read -r line; do
		files=(/dev/null)
		for name in $(quoted_names '[a-z0-9_./]+\.[ch]' "$line"); do
			files+=("$1/agent/$name")
			[ -f "$1/agent/$name" ] || { echo "$name: no such file"; bad=1; }
		done
		for name in $(quoted_names '[a-z0-9_]+\(\)' "$line"); do
			n_functions=$((n_functions + 1))
			grep -qsE "^([a-z].*[ *])?$name\(" "${files[@]}" ||
				{ echo "$name(): no file on its line defines it"; bad=1; }
		done
	done < <(tour_lines "$1")
	[ "$n_functions" -gt 0 ] || { echo "the tour names no function"; bad=1; }
	return "$bad"
}

good() {
	put "$1/agent/README.md" <<'END'
## What to read first
| `read/a.c` | `first()` runs; see `read/a.h`. |
## Libraries
`other()` is no part of the tour.
END
	put "$1/agent/read/a.c" <<<'static void first(void)'
	put "$1/agent/read/a.h" </dev/null
}

bad_only_called() { put "$1/agent/read/a.c" <<<$'\tfirst();'; }
bad_renamed() { sed -i 's/first/on_first/' "$1/agent/read/a.c"; }
bad_missing_file() { rm "$1/agent/read/a.h"; }
bad_no_tour() { sed -i 's/What to read/Read this/' "$1/agent/README.md"; }
