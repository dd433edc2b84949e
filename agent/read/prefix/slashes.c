/* slashes.c: compares the stored prefixes of a route; see slashes.h. */
#include "agent/read/prefix/slashes.h"

#include <stdio.h>

#include "agent/context/text/command_text.h"
#include "store/internal/source.h"

static const char *raw_prefix(const struct store *st)
{
	const struct uri *u = store_uri(st);

	for (size_t i = 0; i < u->n_options; i++) {
		if (strcmp(u->options[i].name, "raw_prefix") == 0) {
			return u->options[i].value;
		}
	}
	return NULL;
}

char *slashes_name_start(const struct store *st)
{
	const char *raw = raw_prefix(st);

	return raw != NULL ? kv_strdup(raw)
			   : kv_asprintf("%s/", store_uri(st)->prefix);
}

static struct slice without_outer_slashes(const char *prefix)
{
	struct slice s = slice_str(prefix + strspn(prefix, "/"));

	while (s.n > 0 && s.p[s.n - 1] == '/') {
		s.n--;
	}
	return s;
}

static bool is_etcd(const struct store *st)
{
	return strcmp(store_backend(st), "etcd") == 0;
}

static bool ends_with_slash(const struct store *st)
{
	const char *raw = raw_prefix(st);

	return raw == NULL || (raw[0] != '\0' && raw[strlen(raw) - 1] == '/');
}

bool slashes_differ(const struct store *source, const struct store *target,
		    char *text, size_t cap)
{
	/* A file with a raw_prefix is etcd's export. */
	bool has_etcd_names = is_etcd(source) || raw_prefix(source) != NULL;
	const char *rest = ends_with_slash(source) ? "x" : "/x";
	char *from = slashes_name_start(source),
	     *to = slashes_name_start(target);
	bool differ =
	    has_etcd_names && is_etcd(target) && strcmp(from, to) != 0 &&
	    slice_eq(without_outer_slashes(from), without_outer_slashes(to));

	if (differ) {
		(void)snprintf(
		    text, cap,
		    "every key is renamed, so that %.150s%s becomes %.150s%s: "
		    "to keep the names, give both URIs the same raw_prefix",
		    from, rest, to, rest);
	}
	kv_free(from);
	kv_free(to);
	return differ;
}

/* A raw_prefix in the source's URI would keep the slash too. But it changes the
 * keys, so that an exclude would stop matching. */
static char *advise_other_target(const struct store *target)
{
	const struct uri *u = store_uri(target);
	char *option = command_prefix_option(u);
	char *text = kv_asprintf(
	    "use the target '%s?%s/'%s. That starts a new ledger, so give sync "
	    "SOURCE TARGET a new --state file if it has one, and delete any "
	    "copies without the slash yourself. Or keep the ledger, and ",
	    u->shown, option,
	    u->n_options > 1 ? " with your other options" : "");

	kv_free(option);
	return text;
}

char *slashes_explain_dropped(const struct store *source,
			      const struct store *target)
{
	bool is_whole_file =
	    store_uri(source)->prefix_n == 0 && raw_prefix(source) == NULL;
	bool has_others = false;
	char *name, *by_uri, *text;

	if (!is_whole_file || !is_etcd(target) || ends_with_slash(target)) {
		return NULL;
	}
	name = store_find_full_name(source, &has_others);
	if (name == NULL) {
		return NULL;
	}
	/* Another URI would rename the other names too. */
	by_uri = has_others ? kv_strdup("") : advise_other_target(target);
	text = kv_asprintf(
	    "the file's name %.100s is stored as %.100s%.100s. To keep the "
	    "slash, as "
	    "0.7 did, %sbegin such names with two slashes, both in the file "
	    "and "
	    "in include and exclude. If you do not want the slash, remove it "
	    "from the file",
	    name, raw_prefix(target), name + 1, by_uri);
	kv_free(by_uri);
	kv_free(name);
	return text;
}

bool slashes_are_doubled(const struct store *source, const struct store *target,
			 struct slice key)
{
	return key.n > 1 && key.p[1] == '/' && !ends_with_slash(source) &&
	       ends_with_slash(target);
}
