/* warnings.c: logs what the keys of a document lack, although it is valid. */
#include "store/base/log.h"
#include "store/document/document.h"

#define EMPTY_MAPS_NAMED 10
#define REPLACEMENT_CHARACTER "\xef\xbf\xbd"

static void warn_of_empty_maps(const struct document *d, const char *file,
			       struct slice tree)
{
	uint64_t n = 0;

	for (size_t i = 0; i < d->n_empty_maps; i++) {
		if (!slice_starts(d->empty_maps[i], tree)) {
			continue;
		}
		if (++n <= EMPTY_MAPS_NAMED) {
			LOG_WARN_ONCE("an empty map gives no key; with "
				      "lists=numbered it gives one",
				      LOG_S("file", file),
				      LOG_B("map", d->empty_maps[i]));
		}
	}
	if (n > EMPTY_MAPS_NAMED) {
		LOG_WARN_ONCE("more empty maps give no key",
			      LOG_S("file", file),
			      LOG_U("count", n - EMPTY_MAPS_NAMED));
	}
}

static bool has_replacement(struct slice s)
{
	return s.n > 0 && memmem(s.p, s.n, REPLACEMENT_CHARACTER,
				 strlen(REPLACEMENT_CHARACTER)) != NULL;
}

static void warn_of_replaced_bytes(const struct document *d, const char *file,
				   struct slice tree)
{
	struct slice first = {0};
	uint64_t n = 0;

	for (size_t i = 0; i < d->n; i++) {
		const struct document_pair *p = &d->pairs[i];
		bool is_suspect =
		    has_replacement(p->key) || has_replacement(p->value);

		if (is_suspect && slice_starts(p->key, tree) && n++ == 0) {
			first = p->key;
		}
	}
	if (n > 0) {
		LOG_WARN_ONCE("keys of the dump contain U+FFFD, so they have "
			      "probably lost bytes",
			      LOG_S("file", file), LOG_U("count", n),
			      LOG_B("first_key", first));
	}
}

static void warn_of_etcd_v2(const struct document *d, const char *file,
			    struct slice tree)
{
	LOG_WARN_ONCE("a dump of etcd's v2 store hides names that begin with "
		      "_, and replaces bytes that are not UTF-8",
		      LOG_S("file", file));
	warn_of_replaced_bytes(d, file, tree);
	if (d->maybe_unlisted.n > 0) {
		LOG_WARN_ONCE("all directories in the dump are empty; if it "
			      "was made without ?recursive=true, their keys "
			      "are missing",
			      LOG_S("file", file),
			      LOG_B("first_directory", d->maybe_unlisted));
	}
}

void document_warn(const struct document *d, const char *file,
		   struct slice tree)
{
	warn_of_empty_maps(d, file, tree);
	if (d->format == DOCUMENT_ETCD_V2) {
		warn_of_etcd_v2(d, file, tree);
	}
}
