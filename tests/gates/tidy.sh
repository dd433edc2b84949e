# shellcheck shell=bash
# clang-tidy with the checks of .clang-tidy reports nothing in the program, or in
# the tests that are not in unlinted.txt.
#
# What was clean before is not looked at again: the key of a file is what
# the preprocessor makes of it, its NOLINT comments, and .clang-tidy. No path of
# the tree or of the build is in the key, so that another checkout finds it.

# tidy_some ROOT FILE...: by xargs, in a shell of its own. Starting clang-tidy takes as
# long as checking a file, so it gets several. They are all tests, or none is.
tidy_some() {
	local root=$1 file flags options=() key keys=() files=() out

	cd "$root" || return 1
	shift
	flags=(-std=gnu23 -D_GNU_SOURCE '-DKVMIRROR_VERSION="0"' -I.
		'-DKVMIRROR_REVISION=""' '-DKVMIRROR_BUILD_TYPE=""'
		-isystem "$BUILD/generated/store/etcd")
	# A test may include exempt headers, so each header is checked by itself.
	if [[ $1 = tests/* ]]; then
		flags+=(-DTHREADED -x c)
		options=('--header-filter=^$')
	fi
	for file in "$@"; do
		key=$( (cc -E -P "${flags[@]}" "$file" 2>&1
			grep -n NOLINT "$file"
			cat "$ROOT/.clang-tidy" && echo "$TIDY_VERSION") |
			sha256sum | cut -d' ' -f1)
		[ -e "$CACHE/$key" ] || keys+=("$CACHE/$key") files+=("$file")
	done
	[ ${#files[@]} != 0 ] || return 0
	if out=$(clang-tidy-22 --quiet --config-file="$ROOT/.clang-tidy" \
		"${options[@]}" "${files[@]}" -- "${flags[@]}" 2>&1); then
		touch "${keys[@]}"
		return 0
	fi
	printf '%s\n' "$out" | grep -v '^Suppressed\|^Use -header\|warnings* gen\|Processing file'
	return 1
}

# tidy_all ROOT: the files that the standard input names.
tidy_all() {
	nice -n 19 xargs -r -d '\n' -n 12 -P "$(nproc)" bash -c 'tidy_some "$0" "$@"' "$1"
}

tidy_files() {
	sources "$1" | without_unlinted "$1" | grep -E '\.c$|^tests/'
}

check() {
	local root=$1 n code=0

	hash clang-22 clang-tidy-22 2>/dev/null || {
		echo "SKIP: gate tidy: no clang-22 or clang-tidy-22"
		return 77
	}
	mkdir -p "$CACHE"
	export -f tidy_some
	TIDY_VERSION=$(clang-tidy-22 --version | grep -v 'Host CPU')
	export ROOT CACHE BUILD TIDY_VERSION
	n=$(tidy_files "$root" | wc -l)
	[ "$n" -gt 0 ] || { echo "no file was looked at"; return 1; }
	tidy_all "$root" < <(tidy_files "$root" | grep -v ^tests/) || code=1
	tidy_all "$root" < <(tidy_files "$root" | grep ^tests/) || code=1
	return $code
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
