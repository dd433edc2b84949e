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

static char *view_of(const struct uri *u)
{
	char *path = mark_escape(slice_str(u->path));
	char *prefix = mark_escape(slice_of(u->prefix, u->prefix_n));
	char *view =
	    u->prefix_n == 0
		? kv_asprintf("%s:%s?at=", u->scheme, path)
		: kv_asprintf("%s:%s?prefix=%s&at=", u->scheme, path, prefix);

	kv_free(path);
	kv_free(prefix);
	return view;
}

static char *target_of(const struct store_record *record)
{
	char *source = command_word(coverage_setting(record, "source"));
	bool escapes =
	    strcmp(coverage_setting(record, "escape"), "percent") == 0;
	char *target =
	    kv_asprintf("%s%s", source, escapes ? " --escape percent" : "");

	kv_free(source);
	return target;
}

static bool has_one_source(const struct store_peek *peek, const struct uri *u)
{
	for (size_t i = 0; i < peek->n_records; i++) {
		const struct store_record *record = &peek->records[i];

		if (record->tree.n != u->prefix_n ||
		    strcmp(coverage_setting(record, "source"),
			   coverage_setting(&peek->records[0], "source")) !=
			0) {
			return false;
		}
	}
	return peek->n_records > 0;
}

void history_advice_init(struct history_advice *a, const struct store *file)
{
	const struct uri *u = store_uri(file);
	struct store_peek peek = {0};
	struct kv_err err = {0};

	a->view = view_of(u);
	if (store_peek(file, &peek, &err) == KV_OK &&
	    has_one_source(&peek, u)) {
		a->target = target_of(&peek.records[0]);
	} else {
		a->target = kv_strdup("TARGET");
	}
	store_peek_free(&peek);
}

char *history_advice_command(const struct history_advice *a,
			     const char *pattern, uint64_t revision)
{
	char *view = kv_asprintf("%sr%" PRIu64, a->view, revision);
	char *source = command_word(view);
	char *include = command_word(pattern);
	char *command = kv_asprintf(
	    "kvmirror sync %s %s --include %s --conflict target-wins", source,
	    a->target, include);

	kv_free(view);
	kv_free(source);
	kv_free(include);
	return command;
}

void history_advice_free(struct history_advice *a)
{
	kv_free(a->view);
	kv_free(a->target);
}
