/* history_names.c: selects the keys of one delete; see history_names.h. */
#include "agent/cli/store/history_names.h"

#include <ctype.h>
#include <stdlib.h>

#include "agent/cli/copy/history_advice.h"
#include "agent/context/text/command_text.h"
#include "agent/rules/filter.h"
#include "agent/rules/slips.h"
#include "store/base/text/utf8.h"

/* Enough to name each key of a transaction within etcd's default limit. */
#define PATTERNS_MAX 128

struct history_name {
	struct slice key;
	uint64_t deleted; /* the revision of its last delete, or 0 */
	uint64_t put;	  /* of the first put after that, or 0 */
	uint64_t last_put;
};

enum role { WANTED, UNWANTED, HARMLESS };

/* The sorted names that have the same start as those of a delete. */
struct range {
	const struct history_name *names;
	size_t n;
	uint64_t revision;
	const char *source; /* the URI of the restore */
};

struct patterns {
	char *list[PATTERNS_MAX];
	size_t n;
};

void history_names_add(struct history_names *names, const struct store_event *e)
{
	struct slice_map *map = &names->positions;
	size_t *position = slice_map_put(map, e->key, sizeof *position);
	struct history_name *name;

	PRE(!names->is_sorted);
	if (map->n > names->n) {
		mem_grow((void **)&names->all, &names->cap, map->n,
			 sizeof *names->all);
		*position = names->n++;
		names->all[*position] =
		    (struct history_name){.key = map->items[*position]->key};
	}
	name = &names->all[*position];
	if (e->deleted) {
		name->deleted = e->revision;
		name->put = 0;
		return;
	}
	if (name->put == 0) {
		name->put = e->revision;
	}
	name->last_put = e->revision;
}

uint64_t history_names_last_put(const struct history_names *names,
				struct slice key)
{
	const size_t *position = slice_map_get(&names->positions, key);

	PRE(!names->is_sorted);
	return position == NULL ? 0 : names->all[*position].last_put;
}

static int by_key(const void *a, const void *b)
{
	const struct history_name *x = a, *y = b;

	return slice_cmp(x->key, y->key);
}

/* How many names sort before those that start with `begin`, or `with` them. */
static size_t count_up_to(const struct history_names *names, struct slice begin,
			  bool with)
{
	size_t low = 0, high = names->n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		struct slice key = names->all[middle].key;

		if (slice_starts(key, begin) ? with
					     : slice_cmp(key, begin) < 0) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	return low;
}

/* A key that the delete spared is unwanted even if it still exists, because it
 * may be gone by the time of the restore. */
static enum role role_of(const struct range *r, size_t i)
{
	const struct history_name *name = &r->names[i];

	if (name->deleted == r->revision) {
		return WANTED;
	}
	if (name->deleted > r->revision || IN(1, name->put, r->revision)) {
		return UNWANTED;
	}
	return HARMLESS;
}

/* The first name from `i` on that has the role, or r->n. */
static size_t next_with(const struct range *r, size_t i, enum role role)
{
	while (i < r->n && role_of(r, i) != role) {
		i++;
	}
	return i;
}

/* The bytes that two names start with. Empty if `other` is r->n. */
static struct slice common_start(const struct range *r, size_t i, size_t other)
{
	struct slice a = r->names[i].key;
	struct slice b = other == r->n ? slice_str("") : r->names[other].key;
	size_t n = 0;

	while (n < a.n && n < b.n && a.p[n] == b.p[n]) {
		n++;
	}
	return slice_of(a.p, n);
}

/* The last name that can share a pattern with `first`, if that pattern must
 * match neither `before` nor `after`. */
static size_t end_of_group(const struct range *r, size_t first, size_t before,
			   size_t after)
{
	size_t too_short = KV_MAX(common_start(r, first, before).n,
				  common_start(r, first, after).n);
	enum role role = role_of(r, first);
	size_t last = first, next;

	while ((next = next_with(r, last + 1, role)) < after &&
	       common_start(r, first, next).n > too_short) {
		last = next;
	}
	/* One pattern for /a and /a/b would also match /ab. */
	return slice_below(r->names[last].key, r->names[first].key) ? first
								    : last;
}

/* Does the pattern match a name with this role? An unprintable byte becomes '?'
 * in a pattern, which matches others too. A pattern that must spare the wanted
 * names is an exclude, so it also covers those below it. */
static bool matches_by_accident(const struct range *r, const char *pattern,
				enum role role)
{
	if (role != WANTED && strchr(pattern, '?') == NULL) {
		return false;
	}
	for (size_t i = 0; i < r->n; i++) {
		struct slice key = r->names[i].key;

		if (role_of(r, i) == role &&
		    (role == WANTED ? glob_excludes(pattern, key)
				    : glob_match(pattern, key))) {
			return true;
		}
	}
	return false;
}

/* Finds patterns for all names with the role, and for none with the opposite
 * one. False: that is not possible. */
static bool cover(const struct range *r, enum role role, struct patterns *p)
{
	enum role opposite = role == WANTED ? UNWANTED : WANTED;
	size_t before = r->n, after = next_with(r, 0, opposite);
	size_t first = next_with(r, 0, role);

	while (first < r->n && p->n < PATTERNS_MAX) {
		char *pattern;
		size_t last;

		while (after < first) {
			before = after;
			after = next_with(r, after + 1, opposite);
		}
		last = end_of_group(r, first, before, after);
		pattern = history_pattern(common_start(r, first, last));
		if (last == first ||
		    matches_by_accident(r, pattern, opposite)) {
			kv_free(pattern);
			pattern = glob_of_bytes(r->names[first].key);
			last = first;
		}
		p->list[p->n++] = pattern;
		if (matches_by_accident(r, pattern, opposite)) {
			return false;
		}
		first = next_with(r, last + 1, role);
	}
	return first == r->n;
}

static bool has_pattern(const struct patterns *p, const char *pattern)
{
	for (size_t i = 0; i < p->n; i++) {
		if (strcmp(p->list[i], pattern) == 0) {
			return true;
		}
	}
	return false;
}

/* Turns /a into /[a], which matches the same key. Frees the former. */
static char *with_wildcard(char *pattern)
{
	char *other;
	int n = 0;

	while (pattern[n] != '\0' && !isalnum((uint8_t)pattern[n])) {
		n++;
	}
	if (pattern[n] == '\0') {
		return pattern;
	}
	other =
	    kv_asprintf("%.*s[%c]%s", n, pattern, pattern[n], pattern + n + 1);
	kv_free(pattern);
	return other;
}

/* The restore would list the keys below an include without wildcards. Excludes
 * them, or adds a wildcard if some of them are wanted. */
static void settle_keys_below(const struct range *r, struct patterns *includes,
			      struct patterns *excludes)
{
	for (size_t i = 0; i < includes->n; i++) {
		char *below = glob_only_below(includes->list[i]);
		bool is_open = glob_is_plain(includes->list[i]) &&
			       !has_pattern(includes, below);

		if (is_open && matches_by_accident(r, below, WANTED)) {
			includes->list[i] = with_wildcard(includes->list[i]);
		} else if (is_open) {
			excludes->list[excludes->n++] = kv_strdup(below);
		}
		kv_free(below);
	}
}

static void append_options(const struct range *r, char **words,
			   const char *option, const struct patterns *p)
{
	for (size_t i = 0; i < p->n; i++) {
		char *pattern = pattern_for_source(p->list[i], r->source);
		char *before = *words, *word = command_word(pattern);

		*words = before == NULL
			     ? kv_asprintf("%s %s", option, word)
			     : kv_asprintf("%s %s %s", before, option, word);
		kv_free(pattern);
		kv_free(before);
		kv_free(word);
	}
}

static void free_patterns(struct patterns *p)
{
	for (size_t i = 0; i < p->n; i++) {
		kv_free(p->list[i]);
	}
}

/* Names the wanted keys, or the unwanted ones if that is shorter. */
static char *shortest_options(const struct range *r, struct slice begin)
{
	struct patterns all = {.list = {history_pattern(begin)}, .n = 1};
	struct patterns wanted = {0}, unwanted = {0}, below = {0};
	bool can_include = cover(r, WANTED, &wanted);
	bool can_exclude = cover(r, UNWANTED, &unwanted);
	char *words = NULL;

	/* Includes get a head start: they match fewer keys that are not in the
	 * list at all. */
	if (can_include && (!can_exclude || wanted.n <= unwanted.n + 3)) {
		settle_keys_below(r, &wanted, &below);
		append_options(r, &words, "--include", &wanted);
		append_options(r, &words, "--exclude", &below);
	} else if (can_exclude) {
		append_options(r, &words, "--include", &all);
		append_options(r, &words, "--exclude", &unwanted);
	}
	free_patterns(&all);
	free_patterns(&wanted);
	free_patterns(&unwanted);
	free_patterns(&below);
	return words;
}

static struct slice printable_start(struct slice s)
{
	size_t n = 0, step = 1;

	while (n < s.n && step > 0) {
		step = utf8_printable(slice_of(s.p + n, s.n - n));
		n += step;
	}
	return slice_of(s.p, n);
}

char *history_names_select(struct history_names *names, uint64_t revision,
			   struct slice begin, const char *source,
			   const char **why_not)
{
	struct range r = {.revision = revision, .source = source};
	size_t first;

	if (!names->is_sorted) {
		qsort(names->all, names->n, sizeof *names->all, by_key);
		names->is_sorted = true;
	}
	first = count_up_to(names, printable_start(begin), false);
	r.names = names->all + first;
	r.n = count_up_to(names, printable_start(begin), true) - first;
	if (next_with(&r, 0, WANTED) == r.n) {
		*why_not = "these keys were written and deleted again later";
		return NULL;
	}
	*why_not = "its pattern could also bring back other deleted keys";
	return shortest_options(&r, begin);
}

uint64_t history_names_deleted_in(const struct history_names *names,
				  struct slice key)
{
	size_t i = count_up_to(names, key, false);

	PRE(names->is_sorted);
	if (i == names->n || !slice_eq(names->all[i].key, key)) {
		return 0;
	}
	return names->all[i].put == 0 ? names->all[i].deleted : 0;
}

void history_names_free(struct history_names *names)
{
	slice_map_clear(&names->positions);
	kv_free(names->all);
}
