# shellcheck shell=bash
# Every C file is as clang-format makes it. The cache lists the checksums of the files
# that were found so, for each version of clang-format and of .clang-format.

# Other versions format some lines differently.
FORMAT=clang-format-22

check() (
	local clean

	command -v $FORMAT >/dev/null || {
		echo "SKIP: gate format: no $FORMAT"
		return 77
	}
	has_product "$1" && cd "$1" || return 1
	clean=$CACHE/$({ $FORMAT --version && cat .clang-format; } | sha256sum | cut -d ' ' -f 1)
	mkdir -p "$CACHE" && touch "$clean" || return 1
	sources . | xargs -d '\n' sha256sum >"$tmp/sums" || return 1
	grep -vxFf "$clean" "$tmp/sums" >"$tmp/unknown"
	cut -d ' ' -f 3- "$tmp/unknown" |
		xargs -r -d '\n' -n 40 -P 2 $FORMAT --dry-run -Werror --style=file:.clang-format 2>&1 |
		sed -nE '/error|warning/ { s/:[0-9]+:[0-9]+:.*/: run clang-format-22/; p }' |
		sort -u || return 1
	cat "$tmp/unknown" >>"$clean"
)

good() {
	cp "$ROOT/.clang-format" "$tmp/"
	mkdir -p "$1"
	cp "$ROOT/.clang-format" "$1/"
	printf 'int f(int a)\n{\n\treturn a;\n}\n' | put "$1/agent/a.c"
}
bad_spaces() { printf 'int g(int a)\n{\n    return a;\n}\n' >>"$1/agent/a.c"; }
bad_header() { printf 'int  h ( void );\n' | put "$1/tests/unit/x.h"; }
bad_other_style() { echo 'UseTab: Never' >"$1/.clang-format"; }
bad_second_run() { bad_spaces "$1" && ! check "$1" >/dev/null; }
