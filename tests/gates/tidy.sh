# shellcheck shell=bash
# clang-tidy with the checks of .clang-tidy reports nothing in the program, or in
# the tests that are not in unlinted.txt.
#
# What was clean before is not looked at again: the key of a file is what
# the preprocessor makes of it, its NOLINT comments, and .clang-tidy. No path of
# the tree or of the build is in the key, so that another checkout finds it.

# tidy_one ROOT FILE: by xargs, in a shell of its own.
tidy_one() {
	local root=$1 file=$2 flags options=() key out

	cd "$root" || return 1
	flags=(-std=gnu23 -D_GNU_SOURCE '-DKVMIRROR_VERSION="0"' -I.
		'-DKVMIRROR_REVISION=""' '-DKVMIRROR_BUILD_TYPE=""'
		-isystem "$BUILD/generated/store/etcd")
	# A test may include exempt headers, so each header is checked by itself.
	if [[ $file = tests/* ]]; then
		flags+=(-DTHREADED -x c)
		options=('--header-filter=^$')
	fi
	key=$( (clang-22 -E -P "${flags[@]}" "$file" 2>&1
		grep -n NOLINT "$file"
		cat "$ROOT/.clang-tidy" && echo "$TIDY_VERSION") |
		sha256sum | cut -d' ' -f1)
	[ ! -e "$CACHE/$key" ] || return 0
	if out=$(clang-tidy-22 --quiet --config-file="$ROOT/.clang-tidy" \
		"${options[@]}" "$file" -- "${flags[@]}" 2>&1); then
		: >"$CACHE/$key"
		return 0
	fi
	printf '%s\n' "$out" | grep -v '^Suppressed\|^Use -header\|warnings* gen'
	return 1
}

tidy_files() {
	sources "$1" | without_unlinted "$1" | grep -E '\.c$|^tests/'
}

check() {
	local root=$1 n

	hash clang-22 clang-tidy-22 2>/dev/null || {
		echo "SKIP: gate tidy: no clang-22 or clang-tidy-22"
		return 77
	}
	mkdir -p "$CACHE"
	export -f tidy_one
	TIDY_VERSION=$(clang-tidy-22 --version | grep -v 'Host CPU')
	export ROOT CACHE BUILD TIDY_VERSION
	n=$(tidy_files "$root" | wc -l)
	[ "$n" -gt 0 ] || { echo "no file was looked at"; return 1; }
	tidy_files "$root" | tr '\n' '\0' |
		nice -n 19 xargs -0 -n 1 -P "$(nproc)" \
			bash -c 'tidy_one "$0" "$1"' "$root" || return 1
}

suspicious_function() {
	printf 'static inline double half(int a)\n{\n\treturn 1.0 * (a / 2);\n}\n'
}

good() {
	printf '%s\n' tests/state/old.{c,h} | put "$1/$UNLINTED"
	suspicious_function | put "$1/tests/state/old.c"
	suspicious_function | put "$1/tests/state/old.h"
	printf '#include "tests/state/old.h"\nint n;\n' | put "$1/tests/new.c"
	printf 'int f(int a);\nint f(int a)\n{\n\treturn a + 1;\n}\n' |
		put "$1/agent/a.c"
}
bad_test() { suspicious_function | put "$1/tests/new.c"; }
bad_test_header() { suspicious_function | put "$1/tests/new.h"; }
bad_null() {
	cat >>"$1/agent/a.c" <<'C'
int g(int *p);
int g(int *p)
{
	return p == (int *)0 ? *p : 1;
}
C
}
bad_leak() {
	cat >>"$1/agent/a.c" <<'C'
#include <stdlib.h>
int h(void);
int h(void)
{
	char *p = malloc(3);

	return p != NULL;
}
C
}
bad_header() {
	printf '#include "agent/a.h"\n' >>"$1/agent/a.c"
	put "$1/agent/a.h" <<'C'
#include <string.h>
static inline int k(const char *a, const char *b)
{
	return strcmp(a, b) ? 1 : 0 & memcmp(a, b, sizeof(a));
}
C
}
