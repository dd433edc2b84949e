# shellcheck shell=bash
# Memory comes from kv_malloc and its kin, so that a failed allocation ends the
# program, and tests of the library can make any allocation fail. Only
# store/base/mem.c calls libc's allocator, and store/net/names.c, whose table
# outlives any allocator of a test. (What scandir or jansson made is libc's memory
# and goes back by free.) The archive's launcher is a program of its own.
MEMORY='(^|[^A-Za-z0-9_>.])(malloc|calloc|realloc|strdup|strndup|asprintf|vasprintf|getline|getdelim|posix_memalign|aligned_alloc|reallocarray) *\('

check() {
	local root=$1 file bad=0 hits

	has_product "$root" || return 1
	while read -r file; do
		case $file in
		store/base/mem.c | store/net/names.c | deploy/archive/launcher.c) continue ;;
		esac
		hits=$(without_comments "$root/$file" |
			sed 's/"[^"]*"//g' |
			grep -noE "$MEMORY") || continue
		printf '%s: %s\n' "$file" "$hits"
		bad=1
	done < <(grep_product "$root" -lE "${MEMORY% \**}")
	return "$bad"
}

good() {
	echo '/* malloc(x) */ void f(void) { kv_free(kv_malloc(1)); free(x); }' |
		put "$1/agent/a.c"
	echo 'void *g(void) { return malloc(1); }' | put "$1/store/base/mem.c"
}
bad_malloc() { echo 'void *g(void) { return malloc(1); }' >>"$1/agent/a.c"; }
bad_calloc() { echo 'void *g(void) { return calloc(1, 2); }' | put "$1/state/s.c"; }
bad_strdup() { echo 'char *g(void) { return strdup("x"); }' | put "$1/conf/c.c"; }
