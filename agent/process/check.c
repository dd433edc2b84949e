/* check.c: checks a configuration with all its routes without opening a
 * store. store_name makes a store object from a URI that can be compared
 * with others, but is not connected. */
#include "agent/process/check.h"

#include "agent/process/find_pairs.h"
#include "agent/process/prefix_owner.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/route/route.h"
#include "agent/rules/filter.h"
#include "agent/rules/prefix_value.h"
#include "agent/rules/slips.h"
#include "agent/upkeep/rights/open_target.h"
#include "agent/write/shared.h"
#include "store/internal/nesting.h"

/* The stores of all routes, in the order of the routes. */
struct stores_of_conf {
	struct pair_end *ends;
	size_t n;
	struct store **stores; /* the same: source and target of each route */
	struct trees trees;
};

/* A link in the source's prefix may lead to a folder that holds more than the
 * keys, so an excluded file is allowed there. */
static bool is_excluded_behind_link(const struct conf_route *route,
				    const struct store *source,
				    const char *file)
{
	char *key = store_key_behind_link(source, file);
	bool is_excluded = key != NULL && !filter_pass(route, slice_str(key));

	kv_free(key);
	return is_excluded;
}

/* `reader`: the route if the folder is its source, or else NULL. */
static int check_file_outside(const char *kind, const char *file,
			      const struct store *folder,
			      const struct conf_route *reader,
			      struct kv_err *err)
{
	if (file == NULL || file[0] == '\0' || !store_has_file(folder, file)) {
		return KV_OK;
	}
	if (reader != NULL && is_excluded_behind_link(reader, folder, file)) {
		return KV_OK;
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "the %s file %s is inside %s, where it would be a key; "
		       "move it out of that folder",
		       kind, file, store_uri(folder)->shown);
}

int check_outside_folders(const char *state, const struct conf_route *route,
			  const struct store *source,
			  const struct store *target, struct kv_err *err)
{
	bool alike = strcmp(store_backend(source), store_backend(target)) == 0;
	int rv = check_file_outside("state", state, source, route, err);

	if (rv == KV_OK) {
		rv = check_file_outside("state", state, target, NULL, err);
	}
	/* Two folders may be inside each other, with filters. */
	if (rv != KV_OK || alike) {
		return rv;
	}
	rv = check_file_outside("store's", store_uri(target)->path, source,
				route, err);
	if (rv != KV_OK) {
		return rv;
	}
	return check_file_outside("store's", store_uri(source)->path, target,
				  NULL, err);
}

int check_state_outside(const struct store_registry *registry,
			const char *state, const struct conf_route *routes,
			size_t n, struct kv_err *err)
{
	int rv = KV_OK;

	for (size_t i = 0; rv == KV_OK && i < n; i++) {
		struct store *source = NULL, *target = NULL;
		struct kv_err later = {0};

		if (store_name(registry, routes[i].source, &source, &later) ==
			KV_OK &&
		    store_name(registry, routes[i].target, &target, &later) ==
			KV_OK) {
			rv = check_outside_folders(state, &routes[i], source,
						   target, err);
		}
		store_forget(source);
		store_forget(target);
	}
	return rv;
}

static int name_stores(const struct store_registry *registry,
		       const struct conf *conf, const char *path,
		       struct stores_of_conf *p, struct kv_err *err)
{
	int rv = KV_OK;

	p->ends = kv_calloc(conf->n_routes, sizeof *p->ends);
	p->stores = kv_calloc(2 * conf->n_routes, sizeof(struct store *));
	for (; p->n < conf->n_routes && rv == KV_OK; p->n++) {
		const struct conf_route *r = &conf->routes[p->n];
		struct store **two = &p->stores[2 * p->n];

		rv = store_name(registry, r->source, &two[0], err);
		if (rv == KV_OK) {
			rv = store_name(registry, r->target, &two[1], err);
		}
		if (rv == KV_OK) {
			rv = check_outside_folders(conf->state, r, two[0],
						   two[1], err);
		}
		if (rv != KV_OK) {
			(void)kv_wrap(err, "%s:%u: route '%s'", path, r->line,
				      r->name);
		}
		p->ends[p->n] = (struct pair_end){.source = two[0],
						  .target = two[1],
						  .name = r->name,
						  .conf = r};
		if (rv == KV_OK) {
			trees_add(&p->trees, registry, &p->ends[p->n]);
		}
	}
	return rv;
}

static void forget_stores(struct stores_of_conf *p)
{
	for (size_t i = 0; i < 2 * p->n; i++) {
		trees_remove(&p->trees, &p->ends[i / 2]);
		store_forget(p->stores[i]);
	}
	kv_free(p->stores);
	kv_free(p->ends);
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
		if (rv == KV_OK) {
			rv = slips_check(r, err);
		}
		rv = take_mistake(all, r, rv, err);
	}
	for (size_t i = 0; i < p->n && rv == KV_OK && all->n == before; i++) {
		rv = pair_check_route(&p->ends[i], NULL, err);
		rv = take_mistake(all, &conf->routes[i], rv, err);
	}
	return rv;
}

int check_find_partners(const struct store_registry *registry,
			const struct conf *conf, const char *path,
			const struct conf_route ***out, struct kv_err *err)
{
	struct stores_of_conf p = {0};
	int rv = name_stores(registry, conf, path, &p, err);

	*out = kv_calloc(conf->n_routes + 1, sizeof(struct conf_route *));
	for (size_t i = 0; i < p.n && rv == KV_OK; i++) {
		struct pair_end *partner;

		if (pair_find(&p.ends[i], NULL, &partner, err) != KV_OK) {
			rv = kv_wrap(err, "%s:%u", path, conf->routes[i].line);
		} else if (partner != NULL) {
			(*out)[i] = partner->conf;
		}
	}
	forget_stores(&p);
	if (rv != KV_OK) {
		kv_free(*out);
		*out = NULL;
	}
	return rv;
}

static bool copies_prefix_by_default(const struct conf_route *r)
{
	return r->prefix_value == CONF_PREFIX_VALUE_AUTO &&
	       prefix_value_is_copied(r);
}

static void take_from_outer_routes(struct conf *conf,
				   const struct pair_end *end)
{
	const struct conf_route *outer;
	char *exclude = NULL;

	while ((outer = prefix_owner_find_outer(end, &exclude)) != NULL) {
		struct kv_err err = {0};
		int rv = conf_route_set(&conf->routes[outer - conf->routes],
					"exclude", exclude, &err);

		POST(rv == KV_OK);
		kv_free(exclude);
	}
}

void check_assign_prefix_values(const struct store_registry *registry,
				struct conf *conf)
{
	struct stores_of_conf p = {0};
	struct kv_err later = {0};
	bool is_valid = conf->n_routes > 1 &&
			name_stores(registry, conf, "", &p, &later) == KV_OK;

	for (size_t i = 0; is_valid && i < p.n; i++) {
		if (copies_prefix_by_default(&conf->routes[i])) {
			take_from_outer_routes(conf, &p.ends[i]);
		}
	}
	for (size_t i = 0; is_valid && i < p.n; i++) {
		if (copies_prefix_by_default(&conf->routes[i]) &&
		    prefix_owner_is_other(&p.ends[i])) {
			conf->routes[i].prefix_value = CONF_PREFIX_VALUE_SKIP;
		}
	}
	forget_stores(&p);
}

/* ---- the same target ---- */

static bool share_target(const struct pair_end *a, const struct pair_end *b)
{
	struct shared_other how;

	return shared_relate(route_tree_at_target(a->conf, a->target),
			     route_tree_at_target(b->conf, b->target), &how);
}

/* What the search for shared targets notes of each route. */
struct route_note {
	bool paired; /* of a pair, which shares no target */
	bool listed;
	bool covered; /* an earlier line names all that share its target */
};

static struct route_note *find_paired(const struct stores_of_conf *p)
{
	struct route_note *notes = kv_calloc(p->n + 1, sizeof *notes);

	for (size_t i = 0; i < p->n; i++) {
		struct pair_end *partner;

		notes[i].paired =
		    pair_find(&p->ends[i], NULL, &partner, NULL) == KV_OK &&
		    partner != NULL;
	}
	return notes;
}

struct text {
	void *p; /* with a NUL after its n bytes */
	size_t n, cap;
};

static void append(struct text *t, const char *more)
{
	size_t n = strlen(more);

	mem_grow(&t->p, &t->cap, t->n + n + 1, 1);
	memcpy((char *)t->p + t->n, more, n + 1);
	t->n += n;
}

/* Do the route's filters leave out the target of one of these routes? */
static bool leaves_out_any(const struct pair_end *end,
			   const struct pair_ends *near)
{
	for (size_t i = 0; i < near->n; i++) {
		if (store_overlap(end->target, near->at[i]->target) &&
		    !share_target(end, near->at[i])) {
			return true;
		}
	}
	return false;
}

/* Appends a line with route number `at` and all routes after it that write
 * keys of its target. Appends nothing if lines before it name them all. */
static void add_shared_line(const struct stores_of_conf *p, size_t at,
			    struct route_note *notes, struct text *text)
{
	const struct pair_end *end = &p->ends[at];
	struct pair_ends near = {0};
	size_t n = 0;
	bool news = !notes[at].listed, names_all;

	trees_list(end, TREE_WRITERS, &near);
	names_all = !leaves_out_any(end, &near);
	for (size_t i = 0; i < near.n; i++) {
		struct pair_end *e = near.at[i];
		struct route_note *note = &notes[e - p->ends];

		if (e > end && !note->paired && share_target(end, e)) {
			news = news || !note->listed;
			note->listed = true;
			note->covered |=
			    names_all &&
			    strcmp(end->conf->target, e->conf->target) == 0;
			near.at[n++] = e;
		}
	}
	if (n > 0 && news) {
		append(text, "routes ");
		append(text, end->name);
		for (size_t i = 0; i < n; i++) {
			append(text, ", ");
			append(text, near.at[i]->name);
		}
		append(text, " write to the same keys of ");
		append(text, store_uri(end->target)->shown);
		append(text, ": if several of their sources have a key, the "
			     "first route wins\n");
	}
	kv_free(near.at);
}

static char *find_shared(const struct stores_of_conf *p)
{
	struct route_note *notes = find_paired(p);
	struct text text = {0};

	append(&text, "");
	for (size_t i = 0; i < p->n; i++) {
		if (!notes[i].paired && !notes[i].covered) {
			add_shared_line(p, i, notes, &text);
		}
	}
	kv_free(notes);
	return text.p;
}

/* ---- ha ---- */

#define MOVE_BOTH "move both routes to one configuration without `ha`"

static int check_ha_route(struct pair_end *end, struct kv_err *err)
{
	struct tree_walk w = trees_walk(end, TREE_WRITERS);
	struct pair_end *e;

	if (store_uri(end->target)->path != NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "`ha` keeps its lock and journal in the target, "
			       "and agents on other machines cannot reach a "
			       "SQLite file or a folder; move the route to a "
			       "configuration without `ha`");
	}
	if (pair_find(end, NULL, &e, NULL) == KV_OK && e != NULL) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "it is a pair with route '%s', and `ha` cannot "
		    "save both directions in one transaction; " MOVE_BOTH,
		    e->name);
	}
	while ((e = trees_next(&w)) != NULL) {
		if (e != end && share_target(end, e)) {
			return kv_fail(
			    err, KV_BAD_ARGUMENT,
			    "it shares its target with route '%s', and with "
			    "`ha` different agents could lead the two; give "
			    "them separate prefixes, or " MOVE_BOTH,
			    e->name);
		}
	}
	return KV_OK;
}

int check_ha(const struct store_registry *registry, const struct conf *conf,
	     const char *path, struct conf_mistakes *all, struct kv_err *err)
{
	struct stores_of_conf p = {0};
	int rv;

	if (conf->n_routes == 0 || conf->routes[0].ha_ttl_ms == 0) {
		return KV_OK;
	}
	rv = name_stores(registry, conf, path, &p, err);
	for (size_t i = 0; i < p.n && rv == KV_OK; i++) {
		if (check_ha_route(&p.ends[i], err) != KV_OK) {
			rv =
			    kv_wrap(err, "%s:%u: route '%s'", path,
				    conf->routes[i].line, conf->routes[i].name);
			rv = conf_mistake(all, rv, err);
		}
	}
	forget_stores(&p);
	return rv;
}

static bool has_shared_target(const struct pair_end *end)
{
	struct tree_walk w = trees_walk(end, TREE_WRITERS);
	const struct pair_end *e;

	while ((e = trees_next(&w)) != NULL) {
		if (e != end && share_target(end, e)) {
			return true;
		}
	}
	return false;
}

/* Why the route cannot doubt its first copy, or NULL. */
static const char *why_not_strict(struct pair_end *end)
{
	struct pair_end *partner;

	if (fingerprint_is_known_by_path(end->source)) {
		return "for a dir: or file: source";
	}
	if (pair_find(end, NULL, &partner, NULL) == KV_OK && partner != NULL) {
		return "in a pair";
	}
	return has_shared_target(end) ? "at a shared target" : NULL;
}

static int warn_of_strict(const struct stores_of_conf *p,
			  struct conf_mistakes *warnings, struct kv_err *err)
{
	int rv = KV_OK;

	for (size_t i = 0; i < p->n && rv == KV_OK; i++) {
		const struct conf_route *r = p->ends[i].conf;
		const char *why = r->rollback == CONF_ROLLBACK_STRICT
				      ? why_not_strict(&p->ends[i])
				      : NULL;

		if (why != NULL) {
			rv = kv_fail(
			    err, KV_BAD_ARGUMENT,
			    "%s:%u: warning: route '%s': `rollback: strict` "
			    "means `hold` %s, so a first copy does not wait",
			    warnings->path, r->line, r->name, why);
			rv = conf_mistake(warnings, rv, err);
		}
	}
	return rv;
}

static bool is_first_of_zookeeper_pair(struct pair_end *end)
{
	struct pair_end *partner;

	return store_has_counters(end->target, end->source) &&
	       pair_find(end, NULL, &partner, NULL) == KV_OK &&
	       partner != NULL && end < partner;
}

static int warn_of_sequential_names(const struct stores_of_conf *p,
				    struct conf_mistakes *warnings,
				    struct kv_err *err)
{
	int rv = KV_OK;

	for (size_t i = 0; i < p->n && rv == KV_OK; i++) {
		const struct conf_route *r = p->ends[i].conf;

		if (is_first_of_zookeeper_pair(&p->ends[i])) {
			rv = kv_fail(err, KV_BAD_ARGUMENT,
				     "%s:%u: warning: route '%s': %s",
				     warnings->path, r->line, r->name,
				     SEQUENTIAL_NAMES_COLLIDE);
			rv = conf_mistake(warnings, rv, err);
		}
	}
	return rv;
}

static int check_open_targets(const struct store_registry *registry,
			      const struct stores_of_conf *p,
			      struct conf_mistakes *all, struct kv_err *err)
{
	int rv = KV_OK;

	for (size_t i = 0; i < p->n && rv == KV_OK; i++) {
		const struct pair_end *end = &p->ends[i];
		unsigned source = 0, target = 0;

		if (store_has_counters(end->target, end->source)) {
			rv = store_backup_flags(registry, end->conf->source,
						end->conf->target, false,
						&source, &target, err);
		}
		if (rv == KV_OK &&
		    open_target_check_uris(end->source, end->target,
					   (target & STORE_COPIES_ACLS) != 0,
					   err) != KV_OK) {
			err->status = KV_BAD_ARGUMENT;
			rv = kv_wrap(err, "%s:%u: route '%s'", all->path,
				     end->conf->line, end->conf->name);
			rv = conf_mistake(all, rv, err);
		}
	}
	return rv;
}

int check_routes(const struct store_registry *registry, const struct conf *conf,
		 struct conf_mistakes *all, char **shared, struct kv_err *err)
{
	struct stores_of_conf p = {0};
	int rv = name_stores(registry, conf, all->path, &p, err);

	if (rv == KV_OK) {
		rv = check_each(conf, &p, all, err);
	}
	/* An agent starts, and refuses only those routes. */
	if (rv == KV_OK && all->warnings != NULL) {
		rv = check_open_targets(registry, &p, all, err);
	}
	if (rv == KV_OK && all->warnings != NULL) {
		rv = warn_of_strict(&p, all->warnings, err);
	}
	if (rv == KV_OK && all->warnings != NULL) {
		rv = warn_of_sequential_names(&p, all->warnings, err);
	}
	*shared = rv == KV_OK ? find_shared(&p) : NULL;
	forget_stores(&p);
	return rv;
}
