/* history_advice.c: see history_advice.h. */
#include "agent/cli/history_advice.h"

#include <inttypes.h>

#include "agent/cli/out.h"
#include "agent/rules/coverage.h"
#include "agent/write/command_text.h"
#include "agent/write/mark_format.h"

char *history_pattern(struct slice begin)
{
	char *pattern = kv_malloc(2 * begin.n + sizeof "**");
	char *end = pattern;

	for (size_t i = 0; i < begin.n;) {
		size_t n = out_printable(slice_of(begin.p + i, begin.n - i));

		if (n == 0) {
			*end++ = '?';
			i++;
			continue;
		}
		if (strchr("*?[]\\", begin.p[i]) != NULL) {
			*end++ = '\\';
		}
		memcpy(end, begin.p + i, n);
		end += n;
		i += n;
	}
	memcpy(end, "**", sizeof "**");
	return pattern;
}

void history_advice_init(struct history_advice *a, const struct store *file)
{
	const struct uri *u = store_uri(file);
	struct kv_err ignored = {0};

	(void)!store_peek(file, &a->peek, &ignored);
	a->path = mark_escape(slice_str(u->path));
	a->prefix = slice_dup(&a->peek.arena, slice_of(u->prefix, u->prefix_n));
}

/* The record of the route that wrote these keys. NULL: there is none, or routes
 * from several sources may have. */
static const struct store_record *find_record(const struct store_peek *peek,
					      struct slice stored)
{
	const struct store_record *found = NULL;

	for (size_t i = 0; i < peek->n_records; i++) {
		const struct store_record *record = &peek->records[i];

		if (!slice_below(stored, record->tree)) {
			continue;
		}
		if (found != NULL &&
		    strcmp(coverage_setting(found, "source"),
			   coverage_setting(record, "source")) != 0) {
			return NULL;
		}
		found = record;
	}
	return found;
}

static char *view_word(const char *path, struct slice tree, uint64_t revision)
{
	char *prefix = mark_escape(tree);
	char *view = tree.n == 0
			 ? kv_asprintf("sqlite:%s?at=r%" PRIu64, path, revision)
			 : kv_asprintf("sqlite:%s?prefix=%s&at=r%" PRIu64, path,
				       prefix, revision);
	char *word = command_word(view);

	kv_free(prefix);
	kv_free(view);
	return word;
}

static char *target_words(const struct store_record *record)
{
	char *source, *words;
	bool escapes, has_top;

	if (record == NULL) {
		return kv_strdup("TARGET");
	}
	source = command_word(coverage_setting(record, "source"));
	escapes = strcmp(coverage_setting(record, "escape"), "percent") == 0;
	has_top = strcmp(coverage_setting(record, "prefix_value"), "copy") == 0;
	words =
	    kv_asprintf("%s%s%s", source, escapes ? " --escape percent" : "",
			has_top ? " --prefix-value copy" : "");
	kv_free(source);
	return words;
}

/* A recursive delete ends with the key above the others. */
static char *include_words(struct slice begin)
{
	char *pattern = history_pattern(begin);
	char *words = command_word(pattern);

	if (begin.n > 1 && begin.p[begin.n - 1] == '/') {
		char *below = words, *top;

		*strrchr(pattern, '/') = '\0';
		top = command_word(pattern);
		words = kv_asprintf("%s --include %s", below, top);
		kv_free(below);
		kv_free(top);
	}
	kv_free(pattern);
	return words;
}

static char *command_for(const struct history_advice *a, struct slice stored,
			 uint64_t revision)
{
	const struct store_record *record = find_record(&a->peek, stored);
	struct slice tree = record == NULL ? a->prefix : record->tree;
	struct slice begin = slice_of(stored.p + tree.n, stored.n - tree.n);
	char *words[] = {view_word(a->path, tree, revision),
			 target_words(record), include_words(begin)};
	char *command = kv_asprintf(
	    "kvmirror sync %s %s --include %s --conflict target-wins", words[0],
	    words[1], words[2]);

	for (size_t i = 0; i < KV_COUNT(words); i++) {
		kv_free(words[i]);
	}
	return command;
}

char *history_advice_command(const struct history_advice *a, struct slice begin,
			     bool is_tree, uint64_t revision)
{
	size_t n = a->prefix.n + begin.n;
	uint8_t *stored = kv_malloc(n + 1);
	char *command;

	memcpy(stored, a->prefix.p, a->prefix.n);
	memcpy(stored + a->prefix.n, begin.p, begin.n);
	if (is_tree) {
		stored[n++] = '/';
	}
	command = command_for(a, slice_of(stored, n), revision);
	kv_free(stored);
	return command;
}

void history_advice_free(struct history_advice *a)
{
	kv_free(a->path);
	store_peek_free(&a->peek);
}
