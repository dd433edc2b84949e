# shellcheck shell=bash
# The product stays within knots.bounds: circles of files that call each other,
# and the places that set a route's stage. knots.py measures them.
KNOTS=$(dirname "${BASH_SOURCE[0]}")/knots.py

# build_planted ROOT: object files and compile_commands.json, as CMake makes them.
build_planted() {
	local file command comma=

	echo '['
	for file in $(sources "$1" | grep '\.c$'); do
		command="${CC:-cc} -w -o $file.o -c $1/$file"
		(cd "$1" && $command) || return
		printf '%s{"directory": "%s", "command": "%s", "file": "%s"}\n' \
			"$comma" "$1" "$command" "$1/$file"
		comma=,
	done
	echo ']'
}

check() {
	local root=$1 build=$BUILD

	command -v python3 >/dev/null || { echo "SKIP: gate knots: no python3"; return 77; }
	if [ "$root" != "$ROOT" ]; then
		build=$root
		build_planted "$root" >"$root/compile_commands.json" || return 2
	fi
	python3 "$KNOTS" "$root" "$build"
}

# calls ROOT FILE CALLEE: FILE defines a function of its own name.
calls() {
	echo "void $3(void); void $(basename "$2" .c)(void) { $3(); }" | put "$1/$2"
}

# Every measure but the lines is exactly at its bound.
good() {
	put "$1/tests/gates/knots.bounds" <<-END
		# a comment
		circle 3 # another one
		route_circle 2
		cutover_circle 2
		stage_assignments 1
		lines 20
	END
	put "$1/agent/route/route.h" <<-END
		/* a comment; it has r->stage = 1; */
		#define STEP(r) if (r->stage == 0) r->stage = 1
	END
	calls "$1" agent/cutover/x.c y
	calls "$1" agent/cutover/y.c x
	calls "$1" agent/cutover/z.c x
	calls "$1" agent/route/a.c b
	calls "$1" agent/route/b.c a
	calls "$1" agent/route/c.c a
	calls "$1" store/s.c t
	calls "$1" store/t.c u
	calls "$1" store/u.c s
	calls "$1" state/v.c s
}
bad_circle() { calls "$1" store/u.c v; }
bad_route_circle() { calls "$1" agent/route/b.c c; }
bad_cutover_circle() { calls "$1" agent/cutover/y.c z; }
bad_stage() { echo '#define AGAIN(r) r->stage = 0' >>"$1/agent/route/c.c"; }
bad_lines() { seq 16 | sed 's|^|// |' | put "$1/conf/long.h"; }
bad_misspelled_bound() { sed -i 's/^lines/line/' "$1/tests/gates/knots.bounds"; }
