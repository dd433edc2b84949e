/* shared_stores.c: the stores that the routes of a process read from. */
#include "agent/process/shared_stores.h"

#include "agent/read/excluded_files.h"
#include "agent/read/prefix/nesting.h"
#include "store/base/hash.h"
#include "store/base/mem.h"

struct source {
	struct list link;
	struct store *store;
	unsigned flags; /* with which it was opened */
	unsigned users;
	bool is_private;
};

/* The list for all URIs with this file or first server, and this prefix. */
static struct list *list_of(struct sources *s, const struct uri *u)
{
	const char *place = u->n_endpoints > 0 ? u->endpoints[0] : u->path;
	struct kv_hash two[] = {kv_hash(slice_str(place == NULL ? "" : place)),
				kv_hash(slice_of(u->prefix, u->prefix_n))};

	return bucket_of(&s->open, slice_of(two, sizeof two));
}

static bool same_text(const char *a, const char *b)
{
	return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

static bool same_options(const struct uri *a, const struct uri *b)
{
	if (a->n_options != b->n_options) {
		return false;
	}
	for (size_t i = 0; i < a->n_options; i++) {
		if (!same_text(a->options[i].name, b->options[i].name) ||
		    !same_text(a->options[i].value, b->options[i].value)) {
			return false;
		}
	}
	return true;
}

static bool same_uri(const struct uri *a, const struct uri *b)
{
	if (!same_text(a->scheme, b->scheme) || !same_text(a->path, b->path) ||
	    a->n_endpoints != b->n_endpoints || a->prefix_n != b->prefix_n ||
	    memcmp(a->prefix, b->prefix, a->prefix_n) != 0) {
		return false;
	}
	/* ?prefix=/ confirms that names without a slash are left out. */
	if (a->prefix_n == 0 && a->prefix_given != b->prefix_given) {
		return false;
	}
	for (size_t i = 0; i < a->n_endpoints; i++) {
		if (!same_text(a->endpoints[i], b->endpoints[i])) {
			return false;
		}
	}
	return same_options(a, b);
}

static struct source *find(struct sources *s, const struct uri *uri,
			   unsigned flags)
{
	struct list *list = list_of(s, uri);

	for (struct list *l = list->next; l != list; l = l->next) {
		struct source *src = kv_container_of(l, struct source, link);

		if (!src->is_private && src->flags == flags &&
		    same_uri(store_uri(src->store), uri)) {
			return src;
		}
	}
	return NULL;
}

static bool must_be_private(const struct conf_route *route,
			    const struct store *st)
{
	return route != NULL && (excluded_files_apply(route, st) ||
				 nesting_guard_applies(route, st));
}

/* `route` may be NULL. */
static int get(struct sources *s, const struct store_registry *registry,
	       struct sched *sched, const char *text, unsigned flags,
	       const struct conf_route *route, struct store **out,
	       struct kv_err *err)
{
	struct source *src;
	struct uri *uri;
	int rv = uri_parse(text, &uri, err);

	*out = NULL;
	if (rv != KV_OK) {
		return rv;
	}
	src = find(s, uri, flags);
	uri_free(uri);
	if (src != NULL && !must_be_private(route, src->store)) {
		PRE(src->users > 0);
		src->users++;
		*out = src->store;
		return KV_OK;
	}
	src = kv_calloc(1, sizeof *src);
	rv = store_open(registry, sched, text, flags, &src->store, err);
	if (rv != KV_OK) {
		kv_free(src);
		return rv;
	}
	if (must_be_private(route, src->store)) {
		src->is_private = true;
		excluded_files_hide(route, src->store);
		nesting_guard(route, src->store);
	}
	src->flags = flags;
	src->users = 1;
	list_init(&src->link);
	list_push_back(list_of(s, store_uri(src->store)), &src->link);
	*out = src->store;
	return KV_OK;
}

int sources_get(struct sources *s, const struct store_registry *registry,
		struct sched *sched, const char *uri, unsigned flags,
		struct store **out, struct kv_err *err)
{
	return get(s, registry, sched, uri, flags, NULL, out, err);
}

int sources_get_for(struct sources *s, const struct store_registry *registry,
		    struct sched *sched, const struct conf_route *route,
		    unsigned flags, struct store **out, struct kv_err *err)
{
	return get(s, registry, sched, route->source, flags, route, out, err);
}

static struct source *source_of(struct sources *s, const struct store *st)
{
	struct list *list = list_of(s, store_uri(st));

	for (struct list *l = list->next; l != list; l = l->next) {
		struct source *src = kv_container_of(l, struct source, link);

		if (src->store == st) {
			return src;
		}
	}
	return NULL;
}

void sources_put(struct sources *s, struct store *st, void (*closed)(void *ctx),
		 void *ctx)
{
	struct source *src = source_of(s, st);

	PRE(src != NULL && src->users > 0);
	if (--src->users > 0) {
		if (closed != NULL) {
			closed(ctx);
		}
		return;
	}
	list_remove(&src->link);
	kv_free(src);
	store_close(st, closed, ctx);
}
