/* session_count.c: counts the keys on the route's session at the target. */
#include "agent/upkeep/leases/session_count.h"

#include "state/ledger/leased.h"
#include "store/base/log.h"

static void end(struct session_count *c)
{
	arena_free(&c->arena);
	c->done(c);
}

static void reserve(struct session *s, struct slice key)
{
	if (session_use_of(s, key) == SESSION_OFF) {
		session_set(s, key, SESSION_RESERVED);
	}
}

/* The listing has ended. Adds the keys that it could not show. */
static void finish(struct session_count *c)
{
	struct session *s = &c->u->env->session;

	for (size_t i = 0; c->has_hidden && i < c->n_rows; i++) {
		session_set(s, c->rows[i].key, SESSION_ON);
	}
	for (size_t i = 0; i < c->n_intents; i++) {
		struct slice key = c->intents[i].key;

		/* Nothing would settle the intent of an excluded key. */
		if (c->intents[i].leased &&
		    env_source_key(c->u->env, key, &c->arena).n > 0) {
			reserve(s, key);
		}
	}
	if (session_is_overfull(s)) {
		LOG_ERROR("the session at the target is too large",
			  LOG_S("route", c->u->env->conf->name),
			  LOG_U("bytes", s->bytes_on), LOG_U("limit", s->limit),
			  LOG_S("reason", SESSION_OVERFULL));
	}
	c->is_done = true;
	end(c);
}

/* ---- from the target ---- */

static void list_after(struct session_count *c, struct slice after);

static void take_page(struct session_count *c, const struct store_page *page)
{
	for (size_t i = 0; i < page->n; i++) {
		c->has_hidden = c->has_hidden || page->pairs[i].unreadable;
		if (page->pairs[i].own_lease) {
			session_set(&c->u->env->session, page->pairs[i].key,
				    SESSION_ON);
		}
	}
	if (page->more && page->n > 0) {
		list_after(c,
			   slice_dup(&c->arena, page->pairs[page->n - 1].key));
	} else {
		finish(c);
	}
}

static void page_cb(struct store_scan *scan)
{
	struct session_count *c = scan->data;
	struct store_page *page = scan->page;

	c->err = scan->err;
	if (scope_end(&c->listing) && page != NULL) {
		take_page(c, page);
	} else {
		blame_store(&c->err, COUNT_TARGET);
		end(c);
	}
	store_page_free(page);
}

static void list_after(struct session_count *c, struct slice after)
{
	c->scan = (struct store_scan){
	    .after = after, .names_only = true, .cb = page_cb, .data = c};
	if (store_scan(c->u->env->target, &c->scan) == KV_OK) {
		upkeep_request(c->u, &c->listing, &c->scan.req);
		return;
	}
	c->err = c->scan.err;
	blame_store(&c->err, COUNT_TARGET);
	end(c);
}

/* ---- from the state ---- */

static void load_work(void *ctx)
{
	struct session_count *c = ctx;
	const struct route_env *env = c->u->env;
	int64_t *ids;

	c->err.status =
	    state_leased_page(env->state, env->route, slice_str(""), SIZE_MAX,
			      &c->arena, &c->rows, &c->n_rows, &c->err);
	if (c->err.status == KV_OK) {
		c->err.status = state_intents_load(env->state, env->route,
						   &c->arena, &c->intents, &ids,
						   &c->n_intents, &c->err);
	}
}

static void load_done(void *ctx)
{
	struct session_count *c = ctx;
	struct route_env *env = c->u->env;

	if (c->err.status != KV_OK || c->u->run->canceled) {
		end(c);
		return;
	}
	session_clear(&env->session);
	c->has_hidden = false;
	list_after(c, slice_of(NULL, 0));
}

bool session_count_is_needed(const struct session_count *c)
{
	return c->u->env->session.limit > 0 && !c->is_done;
}

void session_count_start(struct session_count *c)
{
	kv_err_clear(&c->err);
	scope_submit(c->u->run, &c->job, c->u->env->worker, load_work,
		     load_done, c);
}

void session_count_none(struct session_count *c)
{
	session_clear(&c->u->env->session);
	c->is_done = true;
}
