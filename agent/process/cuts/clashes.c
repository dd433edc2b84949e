/* clashes.c: lists the routes that would run, with a reverse route in place of
 * each that was cut over, and checks each reverse route against the others. */
#include "agent/process/cuts/clashes.h"

#include "agent/process/find_pairs.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/route/route.h"

/* A route that would run. */
struct runner {
	struct conf_route conf;
	const struct state_cut *row; /* only of a reverse route */
	struct store *source, *target;
	struct pair_end end;
	bool runs; /* it is in the index, and has no clash so far */
};

struct search {
	const struct store_registry *registry;
	const struct conf *conf;
	struct runner *runners; /* one for each route of `conf` */
	struct trees trees;
	struct clash **tail;
};

static struct runner *runner_of(const struct pair_end *end)
{
	return kv_container_of(end, struct runner, end);
}

static bool runs(const struct pair_end *end)
{
	return runner_of(end)->runs;
}

/* Stops `r` because of the switch that has started `back`. */
static struct clash *add_clash(struct search *s, const struct runner *back,
			       struct runner *r, const struct kv_err *err)
{
	struct clash *c = kv_malloc(sizeof *c);

	*c = (struct clash){.switched = kv_strdup(back->row->name),
			    .stopped = kv_strdup(r->conf.name),
			    .line = r->conf.line,
			    .err = *err};
	c->err.status = KV_BAD_ARGUMENT;
	*s->tail = c;
	s->tail = &c->next;
	r->runs = false;
	return c;
}

/* ---- a reverse route by itself ---- */

static enum ledger_fit fit_of(const struct runner *back,
			      const struct store *source,
			      const struct store *target)
{
	char *stores, *filters;
	enum ledger_fit fit;

	route_fingerprint(&back->conf, source, target, &stores, &filters);
	fit = fingerprint_ledger_fit(back->row->stores, stores);
	kv_free(stores);
	kv_free(filters);
	return fit;
}

/* With one backend and prefix at both ends, the same edit follows two stores
 * that have exchanged their addresses. So it leaves open which of them is
 * primary. Any other swap makes a new route, which follows the marks. */
static int check_swap(const struct runner *back, struct kv_err *err)
{
	const struct state_cut *row = back->row;

	if (row->stores == NULL || row->stores[0] == '\0') {
		return KV_OK;
	}
	if (fit_of(back, back->target, back->source) != LEDGER_MAY_FIT ||
	    fit_of(back, back->source, back->target) != LEDGER_FITS) {
		return KV_OK;
	}
	return kv_fail(
	    err, KV_BAD_ARGUMENT,
	    "route '%s': source and target were swapped after its cutover; "
	    "swap them back and reload, because its reverse route is what "
	    "copies in that direction. If the stores have exchanged their "
	    "addresses, name them by other addresses instead",
	    row->name);
}

static void check_alone(struct search *s, struct runner *back)
{
	const struct conf_route *namesake =
	    conf_find_route(s->conf, back->conf.name);
	struct kv_err err = {0};

	if (check_swap(back, &err) != KV_OK) {
		add_clash(s, back, back, &err)->freezes_switch = true;
	} else if (namesake != NULL && !namesake->way_back) {
		struct clash *c;

		/* Ledgers and commands go by name, so neither route can run. */
		(void)kv_fail(&err, KV_BAD_ARGUMENT,
			      "the name %s is taken: route %s was cut over, "
			      "and its reverse route has that name; rename or "
			      "remove the other route, and reload",
			      namesake->name, back->row->name);
		c = add_clash(s, back, back, &err);
		c->freezes_switch = true;
		c->line = namesake->line;
		s->runners[namesake - s->conf->routes].runs = false;
	} else if (route_check(&back->conf, back->source, back->target, &err) !=
		   KV_OK) {
		(void)kv_wrap(&err,
			      "route %s was cut over, and cannot be reversed "
			      "with these settings",
			      back->row->name);
		(void)add_clash(s, back, back, &err);
	}
}

/* ---- a reverse route beside the others ---- */

/* The file does not show which route of a cycle is wrong, and the applications
 * may use either store for its keys. So neither store is written. */
static void break_cycles(struct search *s, struct runner *back)
{
	struct kv_err err = {0};

	if (pair_check_route(&back->end, runs, &err) == KV_OK) {
		return;
	}
	(void)kv_wrap(&err,
		      "route %s was cut over, so change or remove one of these "
		      "routes, and reload",
		      back->row->name);
	for (size_t i = 0; i < s->conf->n_routes; i++) {
		struct runner *r = &s->runners[i];

		if (r != back && r->runs &&
		    route_leads_to(&r->conf, r->target, &back->conf,
				   back->source) &&
		    pair_check_route(&r->end, runs, NULL) != KV_OK) {
			(void)add_clash(s, back, r, &err);
		}
	}
	(void)add_clash(s, back, back, &err);
}

/* ---- all routes ---- */

static const struct state_cut *find_cut(const struct state_cut *rows, size_t n,
					const char *name)
{
	for (size_t i = 0; i < n; i++) {
		if (rows[i].cut_ms != 0 && strcmp(rows[i].name, name) == 0) {
			return &rows[i];
		}
	}
	return NULL;
}

/* `cut` is NULL if the route is not cut. */
static void add_runner(struct search *s, struct runner *r,
		       const struct conf_route *route,
		       const struct state_cut *cut)
{
	if (cut != NULL && state_cut_runs_back(cut)) {
		conf_route_reverse(route, &r->conf);
		r->row = cut;
	} else if (cut == NULL && route->cut == CONF_CUT_NO &&
		   !route->way_back) {
		conf_route_copy(route, &r->conf);
	} else {
		return;
	}
	/* An invalid URI is reported when the route is opened. */
	if (store_name(s->registry, r->conf.source, &r->source, NULL) !=
		KV_OK ||
	    store_name(s->registry, r->conf.target, &r->target, NULL) !=
		KV_OK) {
		return;
	}
	r->end = (struct pair_end){.source = r->source,
				   .target = r->target,
				   .name = r->conf.name,
				   .conf = &r->conf};
	trees_add(&s->trees, s->registry, &r->end);
	r->runs = true;
}

static bool runs_back(const struct runner *r)
{
	return r->runs && r->row != NULL;
}

struct clash *clashes_find(const struct store_registry *registry,
			   const struct conf *conf,
			   const struct state_cut *rows, size_t n_rows)
{
	struct clash *list = NULL;
	struct search s = {.registry = registry, .conf = conf, .tail = &list};
	size_t n = conf->n_routes;

	if (n_rows == 0 || n == 0) {
		return NULL;
	}
	s.runners = kv_calloc(n, sizeof *s.runners);
	for (size_t i = 0; i < n; i++) {
		add_runner(&s, &s.runners[i], &conf->routes[i],
			   find_cut(rows, n_rows, conf->routes[i].name));
	}
	for (size_t i = 0; i < n; i++) {
		if (runs_back(&s.runners[i])) {
			check_alone(&s, &s.runners[i]);
		}
	}
	for (size_t i = 0; i < n; i++) {
		if (runs_back(&s.runners[i])) {
			break_cycles(&s, &s.runners[i]);
		}
	}
	for (size_t i = 0; i < n; i++) {
		trees_remove(&s.trees, &s.runners[i].end);
		store_forget(s.runners[i].source);
		store_forget(s.runners[i].target);
		conf_route_clear(&s.runners[i].conf);
	}
	kv_free(s.runners);
	return list;
}

void clashes_free(struct clash *list)
{
	while (list != NULL) {
		struct clash *next = list->next;

		kv_free(list->switched);
		kv_free(list->stopped);
		kv_free(list);
		list = next;
	}
}

int clash_refuse(const struct clash *c, const char *path, struct kv_err *err)
{
	*err = c->err;
	return kv_wrap(err, "%s:%u", path, c->line);
}
