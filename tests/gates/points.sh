# shellcheck shell=bash
# A build for users has no points (store/base/point.h): neither their names nor
# their calls are in what the compiler gets. And the table in point.h names
# those that there are.

# plain_text ROOT DIR FILE: the file as a build without options sees it.
plain_text() {
	local command

	command=$(jq -r --arg f "$1/$3" \
		'.[] | select(.file == $f) | .command' \
		"$2/compile_commands.json" | head -n 1)
	[ -n "$command" ] || return 1
	# Without its output and its dependencies, but with the headers that a
	# build generates.
	# shellcheck disable=SC2086
	(cd "$2" && eval "${command%% -o *}" -E -P \
		"-I'${BUILD:-.}/generated/store/etcd'" "'$1/$3'")
}

# point_names FILE...: what POINT and POINT_FAILS are given there.
point_names() {
	sed -n 's/.*\bPOINT\(_FAILS\)\?("\([^"]*\)").*/\2/p' "$@"
}

check() {
	local root=$1 file text name bad=0 users

	command -v jq >/dev/null || { echo "SKIP: gate points: no jq"; return 77; }
	mapfile -t users < <(cd "$root" && grep -rlE --include='*.c' \
		'\bPOINT(_FAILS)?\("' agent store state conf 2>/dev/null)
	[ "${#users[@]}" -gt 0 ] || { echo "no file was looked at"; return 1; }
	rm -rf "$tmp/plain"
	cmake -S "$root" -B "$tmp/plain" -G Ninja \
		-DCMAKE_EXPORT_COMPILE_COMMANDS=ON >"$tmp/plain.log" 2>&1 || {
		cat "$tmp/plain.log"
		return 1
	}
	for file in "${users[@]}" store/base/point.c; do
		text=$(plain_text "$root" "$tmp/plain" "$file") || {
			echo "$file: cannot be preprocessed"
			return 1
		}
		for name in point_reach KVMIRROR_POINTS $(point_names "$root/$file"); do
			grep -qF "$name" <<<"$text" || continue
			echo "$file: $name is in a build for users"
			bad=1
		done
	done
	diff <(cd "$root" && point_names "${users[@]}" | sort -u) \
		<(sed -n 's/^ \*   \([a-z]*\.[a-z_]*\)  .*/\1/p' \
			"$root/store/base/point.h" | sort -u) || {
		echo "store/base/point.h does not name the points that there are"
		bad=1
	}
	return "$bad"
}

good() {
	put "$1/CMakeLists.txt" <<'CMAKE'
cmake_minimum_required(VERSION 4.4)
project(planted LANGUAGES C)
option(KVMIRROR_TESTS "" OFF)
if(KVMIRROR_TESTS)
  add_compile_definitions(KVMIRROR_POINTS)
endif()
include_directories(.)
add_library(tree STATIC agent/a.c store/base/point.c)
CMAKE
	mkdir -p "$1/store/base"
	cp "$ROOT/store/base/point.c" "$1/store/base/"
	sed '/^ \*   [a-z]*\.[a-z_]*  /d; s|^ \*/$| *   a.b  here\n */|' \
		"$ROOT/store/base/point.h" >"$1/store/base/point.h"
	printf '#include "store/base/point.h"\nvoid f(void)\n{\n\tPOINT("a.b");\n}\n' |
		put "$1/agent/a.c"
}
bad_always_on() { sed -i 's/^if(.*/if(1)/' "$1/CMakeLists.txt"; }
bad_defined_there() { sed -i '1i #define KVMIRROR_POINTS' "$1/agent/a.c"; }
bad_name_stays() {
	sed -i 's/((void)0)/((void)(name))/' "$1/store/base/point.h"
}
bad_table() { sed -i 's/a\.b/a.c/' "$1/agent/a.c"; }
