/* names.c: escapes and unescapes file names. */
#include "store/dir/names.h"

/* Folders that were written earlier depend on these rules: a new one would hide
 * their files. PRE: the name is not empty. */
static bool is_left_out(struct slice name)
{
	static const char *const whole[] = {".", "..", ".git", "..data",
					    "..data_tmp"};
	static const char *const heads[] = {
	    "..20", /* a version of a ConfigMap, named after its date */
	    ".#", ".~lock.", ".goutputstream-", NAME_TEMPORARY};
	static const char *const tails[] = {
	    "~",	 ".swp",	 ".swo",	".swx",
	    ".kate-swp", "___jb_tmp___", "___jb_old___"};
	bool out = name.n > 2 && name.p[0] == '#' && slice_ends(name, "#");

	for (size_t i = 0; name.p[0] == '.' && i < KV_COUNT(whole); i++) {
		out = out || slice_eq(name, slice_str(whole[i]));
	}
	for (size_t i = 0; name.p[0] == '.' && i < KV_COUNT(heads); i++) {
		out = out || slice_starts(name, slice_str(heads[i]));
	}
	for (size_t i = 0; i < KV_COUNT(tails); i++) {
		out = out || slice_ends(name, tails[i]);
	}
	return out;
}

/* Writes what is between the two `%` of a name to `out`, which may be where the
 * name is. False: the name does not have the form of an escaped one. */
static bool unwrap(struct slice name, uint8_t out[NAME_MAX], size_t *n)
{
	if (name.n < 2 || name.p[0] != '%' || name.p[name.n - 1] != '%') {
		return false;
	}
	*n = 0;
	for (size_t i = 1; i < name.n - 1; i++) {
		struct slice rest = slice_of(name.p + i, name.n - 1 - i);
		uint8_t c = name.p[i];

		if (slice_starts(rest, slice_str("%00"))) {
			c = '\0';
			i += 2;
		} else if (slice_starts(rest, slice_str("%25"))) {
			i += 2;
		} else if (c == '%') {
			return false;
		}
		out[(*n)++] = c;
	}
	return true;
}

/* PRE: the segment has at most NAME_MAX bytes. */
static bool needs_escape(struct slice s)
{
	uint8_t inner[NAME_MAX];
	size_t n = 0;

	while (s.n > 0 && memchr(s.p, '\0', s.n) == NULL && !is_left_out(s) &&
	       !slice_ends(s, NAME_BESIDE)) {
		if (!unwrap(s, inner, &n)) {
			return false;
		}
		s = slice_of(inner, n);
	}
	return true;
}

bool name_of_segment(struct slice segment, char name[NAME_MAX + 1])
{
	size_t n = 0;

	if (segment.n > NAME_MAX) {
		return false;
	}
	if (!needs_escape(segment)) {
		memcpy(name, segment.p, segment.n);
		name[segment.n] = '\0';
		return true;
	}
	name[n++] = '%';
	for (size_t i = 0; i < segment.n; i++) {
		uint8_t c = segment.p[i];
		bool coded = c == '\0' || c == '%';

		if (n + (coded ? 3 : 1) >= NAME_MAX) {
			return false;
		}
		name[n++] = (char)(coded ? '%' : c);
		if (coded) {
			name[n++] = c == '%' ? '2' : '0';
			name[n++] = c == '%' ? '5' : '0';
		}
	}
	name[n++] = '%';
	name[n] = '\0';
	return true;
}

enum name_kind name_to_segment(const char *name, uint8_t segment[NAME_MAX],
			       size_t *n)
{
	struct slice s = slice_str(name);
	bool beside = slice_ends(s, NAME_BESIDE);

	if (s.n == 0 || s.n > NAME_MAX) {
		return NAME_IS_INVALID;
	}
	if (is_left_out(s)) {
		return NAME_IS_LEFT_OUT;
	}
	s.n -= beside ? strlen(NAME_BESIDE) : 0;
	if (beside &&
	    (s.n == 0 || is_left_out(s) || slice_ends(s, NAME_BESIDE))) {
		*n = strlen(name);
		memcpy(segment, name, *n);
		return NAME_IS_INVALID;
	}
	if (!unwrap(s, segment, n) || !needs_escape(slice_of(segment, *n))) {
		memcpy(segment, s.p, s.n);
		*n = s.n;
	}
	return beside ? NAME_IS_BESIDE : NAME_IS_SEGMENT;
}

bool name_is_invalid(struct slice segment, char name[NAME_MAX + 1])
{
	uint8_t spelled[NAME_MAX];
	size_t n = 0;

	if (!slice_ends(segment, NAME_BESIDE) || segment.n > NAME_MAX) {
		return false;
	}
	memcpy(name, segment.p, segment.n);
	name[segment.n] = '\0';
	return name_to_segment(name, spelled, &n) == NAME_IS_INVALID &&
	       n == segment.n;
}

const char *name_exceeds_limits(unsigned depth, size_t key_n)
{
	if (depth > NAME_DEPTH_MAX) {
		return "it is more than 256 levels deep; move or exclude it";
	}
	if (key_n + sizeof NAME_BESIDE > PATH_MAX) {
		return "the path is too long; move or exclude it";
	}
	return NULL;
}

bool name_of_key(struct slice key, char path[PATH_MAX])
{
	size_t n = 0, depth = 0;

	PRE(key.n > 0 && key.p[0] == '/');
	for (size_t from = 1, to; from <= key.n; from = to + 1) {
		const uint8_t *slash = memchr(key.p + from, '/', key.n - from);
		char name[NAME_MAX + 1];
		size_t length;

		to = slash == NULL ? key.n : (size_t)(slash - key.p);
		if (!name_of_segment(slice_of(key.p + from, to - from), name)) {
			return false;
		}
		length = strlen(name);
		if (n + length + sizeof NAME_BESIDE > PATH_MAX ||
		    ++depth > NAME_DEPTH_MAX) {
			return false;
		}
		memcpy(path + n, name, length);
		n += length;
		path[n++] = slash == NULL ? '\0' : '/';
	}
	return true;
}

size_t name_to_key(const char *path, uint8_t key[PATH_MAX])
{
	size_t n = 0;

	while (*path != '\0') {
		size_t length = strcspn(path, "/"), segment_n = 0;
		char name[NAME_MAX + 1] = "";
		uint8_t segment[NAME_MAX];
		enum name_kind kind;

		memcpy(name, path, KV_MIN(length, NAME_MAX));
		kind = name_to_segment(name, segment, &segment_n);
		if (kind == NAME_IS_LEFT_OUT || length == 0 ||
		    n + 1 + segment_n >= PATH_MAX) {
			return 0;
		}
		key[n++] = '/';
		memcpy(key + n, segment, segment_n);
		n += segment_n;
		path += path[length] == '/' ? length + 1 : length;
	}
	return n;
}

struct slice name_segment_after(struct slice key, size_t slash)
{
	size_t end = slash + 1;

	PRE(slash < key.n && key.p[slash] == '/');
	while (end < key.n && key.p[end] != '/') {
		end++;
	}
	return slice_of(key.p + slash + 1, end - slash - 1);
}
