/* history_advice.c: the patterns and commands that `store history` prints. */
#include "agent/cli/copy/history_advice.h"

#include <inttypes.h>

#include "agent/cli/out.h"
#include "agent/context/command_text.h"
#include "agent/context/escape.h"
#include "agent/rules/coverage.h"

/* A backup notices within this time that a directory is gone, unless its tree
 * is very large. */
#define NOTICE_MS 15000
/* The most directories that a command names. The restore warns of others. */
#define DIRECTORIES_MAX 20

struct gone_directory {
	struct slice stored;
	uint64_t time_ms;
};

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

char *history_key_pattern(struct slice key)
{
	char *pattern = history_pattern(key);

	pattern[strlen(pattern) - strlen("**")] = '\0';
	return pattern;
}

static void see_gone(void *ctx, struct slice stored, uint64_t time_ms)
{
	struct history_advice *a = ctx;

	mem_grow((void **)&a->gone, &a->cap_gone, a->n_gone + 1,
		 sizeof *a->gone);
	a->gone[a->n_gone++] =
	    (struct gone_directory){slice_dup(&a->arena, stored), time_ms};
}

/* A snapshot does not say which server it is from. Returns a new string. */
static char *some_server(const struct uri *file)
{
	char *option = command_prefix_option(file);
	char *uri = kv_asprintf("etcd://HOST:2379%s%s",
				option[0] == '\0' ? "" : "?", option);
	char *word = command_word(uri);

	kv_free(option);
	kv_free(uri);
	return word;
}

void history_advice_init(struct history_advice *a, const struct store *st)
{
	const struct uri *u = store_uri(st);
	struct kv_err ignored = {0};

	if (!store_keeps_backups(st)) {
		a->uri = command_without_option(u->text, "at");
		a->target =
		    u->path != NULL ? some_server(u) : command_word(a->uri);
		return;
	}
	a->peek = (struct store_peek){.see_gone = see_gone, .ctx = a};
	(void)!store_peek(st, &a->peek, &ignored);
	a->path = escape_bytes(slice_str(u->path));
	a->prefix = slice_dup(&a->arena, slice_of(u->prefix, u->prefix_n));
}

/* The manifest of the route that wrote these keys. NULL: there is none, or
 * routes from several sources may have. */
static const struct store_manifest *find_manifest(const struct store_peek *peek,
						  struct slice stored)
{
	const struct store_manifest *found = NULL;

	for (size_t i = 0; i < peek->n_manifests; i++) {
		const struct store_manifest *manifest = &peek->manifests[i];

		if (!slice_below(stored, manifest->tree)) {
			continue;
		}
		if (found != NULL &&
		    strcmp(coverage_setting(found, "source"),
			   coverage_setting(manifest, "source")) != 0) {
			return NULL;
		}
		found = manifest;
	}
	return found;
}

static char *view_word(const char *path, struct slice tree, uint64_t revision)
{
	char *prefix = escape_bytes(tree);
	char *view = tree.n == 0
			 ? kv_asprintf("sqlite:%s?at=r%" PRIu64, path, revision)
			 : kv_asprintf("sqlite:%s?prefix=%s&at=r%" PRIu64, path,
				       prefix, revision);
	char *word = command_word(view);

	kv_free(prefix);
	kv_free(view);
	return word;
}

static char *target_words(const struct store_manifest *manifest)
{
	char *source, *words;
	bool escapes, has_top;

	if (manifest == NULL) {
		return kv_strdup("TARGET");
	}
	source = command_word(coverage_setting(manifest, "source"));
	escapes = strcmp(coverage_setting(manifest, "escape"), "percent") == 0;
	has_top =
	    strcmp(coverage_setting(manifest, "prefix_value"), "copy") == 0;
	words =
	    kv_asprintf("%s%s%s", source, escapes ? " --escape percent" : "",
			has_top ? " --prefix-value copy" : "");
	kv_free(source);
	return words;
}

/* Appends an --include for exactly this key. */
static void include_key(char **words, struct slice key)
{
	char *pattern = history_key_pattern(key);
	char *before = *words, *word = command_word(pattern);

	*words = kv_asprintf("%s --include %s", before, word);
	kv_free(before);
	kv_free(word);
	kv_free(pattern);
}

static size_t first_gone_since(const struct history_advice *a, uint64_t time_ms)
{
	size_t low = 0, high = a->n_gone;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (a->gone[middle].time_ms < time_ms) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	return low;
}

/* A recursive delete ends with the key above the others. It also takes the
 * directories without keys, such as Kafka's /brokers/ids. */
static char *include_words(const struct history_advice *a,
			   const struct history_delete *d, struct slice tree,
			   struct slice stored)
{
	struct slice begin = slice_of(stored.p + tree.n, stored.n - tree.n);
	char *pattern = history_pattern(begin);
	char *words = command_word(pattern);
	size_t named = 0;

	kv_free(pattern);
	if (begin.n > 1 && begin.p[begin.n - 1] == '/') {
		include_key(&words, slice_of(begin.p, begin.n - 1));
	}
	for (size_t i = first_gone_since(a, d->first_ms); i < a->n_gone; i++) {
		struct slice dir = a->gone[i].stored;
		bool comes_with_keys =
		    slice_starts(dir, stored) || slice_below(stored, dir);

		if (a->gone[i].time_ms > d->last_ms + NOTICE_MS ||
		    named == DIRECTORIES_MAX) {
			break;
		}
		if (slice_below(dir, tree) && !comes_with_keys) {
			include_key(&words,
				    slice_of(dir.p + tree.n, dir.n - tree.n));
			named++;
		}
	}
	return words;
}

/* A backup has no leased keys, but etcd's past does. They would come back as
 * locks that never expire. */
char *history_advice_for_etcd(const struct history_advice *a, uint64_t revision,
			      const char *filters)
{
	char joint = strchr(a->uri, '?') == NULL ? '?' : '&';
	char *view = revision == 0 ? kv_asprintf("%s%cat=rN", a->uri, joint)
				   : kv_asprintf("%s%cat=r%" PRIu64, a->uri,
						 joint, revision);
	char *source = command_word(view);
	char *command = kv_asprintf(
	    "kvmirror sync %s %s %s --leases skip --conflict target-wins",
	    source, a->target, filters);

	kv_free(view);
	kv_free(source);
	return command;
}

static char *command_for_file(const struct history_advice *a,
			      struct slice stored,
			      const struct history_delete *d)
{
	const struct store_manifest *manifest = find_manifest(&a->peek, stored);
	struct slice tree = manifest == NULL ? a->prefix : manifest->tree;
	char *words[] = {view_word(a->path, tree, d->before),
			 target_words(manifest),
			 include_words(a, d, tree, stored)};
	char *command = kv_asprintf(
	    "kvmirror sync %s %s --include %s --conflict target-wins", words[0],
	    words[1], words[2]);

	for (size_t i = 0; i < KV_COUNT(words); i++) {
		kv_free(words[i]);
	}
	return command;
}

char *history_advice_command(const struct history_advice *a,
			     const struct history_delete *d)
{
	size_t n = a->prefix.n + d->begin.n;
	uint8_t *stored = kv_malloc(n + 1);
	char *command;

	memcpy(stored, a->prefix.p, a->prefix.n);
	memcpy(stored + a->prefix.n, d->begin.p, d->begin.n);
	if (d->is_tree) {
		stored[n++] = '/';
	}
	command = command_for_file(a, slice_of(stored, n), d);
	kv_free(stored);
	return command;
}

void history_advice_free(struct history_advice *a)
{
	kv_free(a->uri);
	kv_free(a->target);
	kv_free(a->path);
	kv_free(a->gone);
	arena_free(&a->arena);
	store_peek_free(&a->peek);
}
