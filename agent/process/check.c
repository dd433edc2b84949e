/* check.c: see check.h. store_name makes a store object from a URI that can be
 * compared with others, but is not connected. */
#include "agent/process/check.h"

#include "agent/process/find_pairs.h"
#include "agent/route/route.h"
#include "agent/write/shared.h"

/* The stores of all routes, in the order of the routes. */
struct stores_of_conf {
	struct pair_end *ends;
	size_t n;
	struct store **stores; /* the same: source and target of each route */
};

/* Checks a route with the one in the other direction, if there is one. */
static int check_pair(const struct conf *conf, const struct stores_of_conf *p,
		      size_t at, struct kv_err *err)
{
	size_t partner;
	int rv = pair_find(p->ends, p->n, at, &partner, err);

	return rv == KV_OK && partner < p->n
		   ? pair_check(&conf->routes[at], &conf->routes[partner], err)
		   : rv;
}

static int name_stores(const struct store_registry *registry,
		       const struct conf *conf, const char *path,
		       struct stores_of_conf *p, struct kv_err *err)
{
	int rv = KV_OK;

	for (; p->n < conf->n_routes && rv == KV_OK; p->n++) {
		const struct conf_route *r = &conf->routes[p->n];
		struct store **two = &p->stores[2 * p->n];

		rv = store_name(registry, r->source, &two[0], err);
		if (rv == KV_OK) {
			rv = store_name(registry, r->target, &two[1], err);
		}
		if (rv != KV_OK) {
			(void)kv_wrap(err, "%s:%u: route '%s'", path, r->line,
				      r->name);
		}
		p->ends[p->n] = (struct pair_end){two[0], two[1], r->name, r};
	}
	return rv;
}

/* Adds what is wrong with a route to the mistakes. */
static int take_mistake(struct conf_mistakes *all, const struct conf_route *r,
			int rv, struct kv_err *err)
{
	if (rv != KV_OK) {
		(void)kv_wrap(err, "%s:%u: route '%s'", all->path, r->line,
			      r->name);
	}
	return conf_mistake(all, rv, err);
}

/* If routes contradict each other, each of them would say so: the first one
 * does. */
static int check_each(const struct conf *conf, const struct stores_of_conf *p,
		      struct conf_mistakes *all, struct kv_err *err)
{
	size_t before = all->n;
	int rv = KV_OK;

	for (size_t i = 0; i < p->n && rv == KV_OK; i++) {
		const struct conf_route *r = &conf->routes[i];

		rv = route_check(r, p->ends[i].source, p->ends[i].target, err);
		rv = take_mistake(all, r, rv, err);
	}
	for (size_t i = 0; i < p->n && rv == KV_OK && all->n == before; i++) {
		rv = check_pair(conf, p, i, err);
		rv = take_mistake(all, &conf->routes[i], rv, err);
	}
	return rv;
}

/* ---- the same target ---- */

/* What the search for shared targets notes of each route. */
struct route_note {
	bool paired; /* of a pair, which shares no target */
	bool listed;
};

static struct route_note *find_paired(const struct stores_of_conf *p)
{
	struct route_note *notes = kv_calloc(p->n + 1, sizeof *notes);

	for (size_t i = 0; notes != NULL && i < p->n; i++) {
		size_t partner = p->n;

		notes[i].paired =
		    pair_find(p->ends, p->n, i, &partner, NULL) == KV_OK &&
		    partner < p->n;
	}
	return notes;
}

/* Appends ", NAME"; false: no memory. */
static bool add_name(char **names, const char *name)
{
	char *longer = kv_asprintf("%s, %s", *names, name);

	kv_free(*names);
	*names = longer;
	return longer != NULL;
}

/* Appends a line with route number `at` and all routes behind it that write
 * keys of its target. Appends nothing if lines before it name them all. False:
 * no memory. */
static bool add_shared_line(const struct stores_of_conf *p, size_t at,
			    struct route_note *notes, char **text)
{
	char *names = kv_asprintf("%s", p->ends[at].name);
	struct shared_other how;
	size_t n = 0, n_unlisted = 0;
	bool ok = names != NULL;
	char *longer;

	for (size_t i = at + 1; i < p->n && ok; i++) {
		if (notes[i].paired ||
		    !shared_relate(p->ends[at].target, p->ends[i].target,
				   &how)) {
			continue;
		}
		ok = add_name(&names, p->ends[i].name);
		n_unlisted += notes[i].listed ? 0 : 1;
		notes[i].listed = true;
		n++;
	}
	if (ok && n > 0 && (n_unlisted > 0 || !notes[at].listed)) {
		longer = kv_asprintf(
		    "%sroutes %s write to the same keys of %s: if several of "
		    "their sources have a key, the first route wins\n",
		    *text, names, store_uri(p->ends[at].target)->shown);
		kv_free(*text);
		*text = longer;
		ok = longer != NULL;
	}
	kv_free(names);
	return ok;
}

static int find_shared(const struct stores_of_conf *p, char **text,
		       struct kv_err *err)
{
	struct route_note *notes = find_paired(p);
	bool ok;

	*text = kv_asprintf("%s", "");
	ok = notes != NULL && *text != NULL;
	for (size_t i = 0; i < p->n && ok; i++) {
		ok = notes[i].paired || add_shared_line(p, i, notes, text);
	}
	kv_free(notes);
	return ok ? KV_OK : kv_fail(err, KV_NO_MEMORY, "out of memory");
}

int check_routes(const struct store_registry *registry, const struct conf *conf,
		 struct conf_mistakes *all, char **shared, struct kv_err *err)
{
	size_t n = conf->n_routes;
	struct stores_of_conf p = {
	    .ends = kv_calloc(n, sizeof *p.ends),
	    .stores = kv_calloc(2 * n, sizeof(struct store *))};
	int rv;

	*shared = NULL;
	if (p.ends == NULL || p.stores == NULL) {
		rv = kv_fail(err, KV_NO_MEMORY, "out of memory");
	} else {
		rv = name_stores(registry, conf, all->path, &p, err);
		if (rv == KV_OK) {
			rv = check_each(conf, &p, all, err);
		}
		if (rv == KV_OK) {
			rv = find_shared(&p, shared, err);
		}
	}
	for (size_t i = 0; i < 2 * p.n; i++) {
		store_forget(p.stores[i]);
	}
	kv_free(p.stores);
	kv_free(p.ends);
	return rv;
}
