/* counters.c: raises the target's counters of sequential names (ZooKeeper)
 * to the source's. */
#include "agent/upkeep/counters.h"

#include <inttypes.h>
#include <stdio.h>

#include "agent/rules/filter.h"
#include "store/base/log.h"
#include "store/base/text/shown.h"

#define AGAIN_MS (3600U * 1000U)
#define SOON_MS (60U * 1000U)

static bool carries(void *ctx, struct slice key)
{
	return filter_pass(((const struct counters *)ctx)->u->env->conf, key);
}

static uint64_t least(void *ctx, struct slice parent)
{
	const uint64_t *next_sequence = key_table_find(
	    &((const struct counters *)ctx)->u->env->watch.numbers, parent);

	return next_sequence == NULL ? 0 : *next_sequence;
}

/* The store whose tree is read. If the source of a reverse route has no
 * counters, the names at the target decide. */
static struct store *original(const struct counters *c)
{
	if (c->u->env->conf->counters == CONF_COUNTERS_NAMES) {
		return c->u->env->target;
	}
	return c->u->env->conf->way_back &&
		       !store_has_counters(c->u->env->target, c->u->env->source)
		   ? c->u->env->target
		   : c->u->env->source;
}

static void log_result(const struct counters *c,
		       const struct store_counters *req)
{
	const char *name = c->u->env->conf->name;
	const struct store_behind *b = req->behind;
	char key[SLICE_PRINT_MAX];

	if (req->raised > 0) {
		LOG_INFO("counters of sequential names raised",
			 LOG_S("route", name), LOG_U("counters", req->raised),
			 LOG_U("steps", req->steps));
	}
	if (req->n_behind > 0) {
		LOG_WARN("counters of sequential names are still behind",
			 LOG_S("route", name), LOG_U("counters", req->n_behind),
			 LOG_S("key", slice_print(b->key, key, sizeof key)),
			 LOG_U("next", b->next), LOG_U("wanted", b->wanted),
			 LOG_S("reason", b->refused != NULL
					     ? b->refused
					     : "too many steps"));
	}
}

void counters_note_behind(struct counters *c, uint64_t n, const char *example)
{
	(void)snprintf(c->behind, sizeof c->behind,
		       "the route could not raise %" PRIu64
		       " %s (%.280s), so all numbers there can repeat: point "
		       "the application at a new parent",
		       n, plural(n, "counter", "counters"), example);
}

/* Only a complete reading shows that no counter is behind. */
static void note_result(struct counters *c, const struct store_counters *req)
{
	const struct store_behind *b = req->behind;
	char key[SLICE_PRINT_MAX];

	if (req->n_behind > 0) {
		char *example = kv_asprintf(
		    "%s: %s", slice_print(b->key, key, sizeof key),
		    b->refused != NULL ? b->refused : "too many steps");

		counters_note_behind(c, req->n_behind, example);
		kv_free(example);
	} else if (req->err.status == KV_OK && !req->dry_run) {
		c->behind[0] = '\0';
	}
}

static void answer(struct route_raise *raise, const struct store_counters *req)
{
	raise->err = req->err;
	raise->n_behind = req->n_behind;
	raise->behind = req->behind;
	raise->no_ttl = req->no_ttl;
	raise->done(raise);
}

static void raised_cb(struct store_counters *req);

/* Begins the first request that waits, or else the periodic one. False: it has
 * failed at once, see req.err. */
static bool begin(struct counters *c)
{
	struct list *l = list_pop_front(&c->asked);

	scope_timer_stop(&c->timer);
	c->now =
	    l == NULL ? NULL : kv_container_of(l, struct route_raise, link);
	if (c->now == NULL) {
		c->rest_ms = AGAIN_MS;
	}
	c->req = (struct store_counters){.from = original(c),
					 .dry_run =
					     c->now != NULL && c->now->dry_run,
					 .most = ROUTE_COUNTER_STEPS,
					 .carries = carries,
					 .ctx = c,
					 .cb = raised_cb,
					 .data = c};
	c->req.names = c->u->env->conf->counters == CONF_COUNTERS_NAMES;
	if (c->now != NULL && c->u->env->conf->way_back) {
		c->req.names = true;
		c->req.since = c->now->since;
		c->req.least = least;
	}
	if (!upkeep_may_work(c->u) && c->u->env->follows) {
		(void)kv_fail(&c->req.err, KV_CANCELED,
			      "the route has restarted");
	} else if (store_raise_counters(c->u->env->target, &c->req) == KV_OK) {
		upkeep_request(c->u, &c->raising, &c->req.req);
	}
	return scope_is_pending(&c->raising);
}

static void keep(void *ctx)
{
	counters_keep(ctx);
}

/* Answers the request that has ended, and begins what comes next. */
static void ended(struct counters *c)
{
	struct kv_err err = c->req.err;
	const struct conf_route *conf = c->u->env->conf;

	do {
		if (c->now != NULL) {
			answer(c->now, &c->req);
		}
		c->now = NULL;
	} while (!list_empty(&c->asked) && !begin(c));
	blame_store(&err, COUNT_TARGET);
	if (!c->u->env->follows) {
		upkeep_end_stage(c->u, &err);
	} else if (conf->counters == CONF_COUNTERS_KEEP &&
		   upkeep_may_work(c->u) && !scope_is_pending(&c->raising)) {
		if (err.status != KV_OK) {
			LOG_WARN("counters of sequential names not raised",
				 LOG_S("route", conf->name),
				 LOG_S("reason", err.text));
			c->rest_ms = KV_MIN(c->rest_ms, SOON_MS);
		}
		scope_timer_start(c->u->run, &c->timer, c->rest_ms, keep, c);
	}
}

static void raised_cb(struct store_counters *req)
{
	struct counters *c = req->data;

	(void)scope_end(&c->raising);
	log_result(c, req);
	note_result(c, req);
	ended(c);
}

void counters_init(struct counters *c, struct upkeep *u)
{
	c->u = u;
	list_init(&c->asked);
}

void counters_keep(struct counters *c)
{
	if (c->u->env->conf->counters == CONF_COUNTERS_DROP) {
		return;
	}
	if (scope_is_pending(&c->raising)) {
		c->rest_ms = 0; /* it may have read some parents too early */
	} else if (!begin(c)) {
		ended(c);
	}
}

void counters_keep_soon(struct counters *c)
{
	bool is_planned =
	    scope_timer_running(&c->timer) && c->rest_ms <= SOON_MS;

	if (c->u->env->conf->counters != CONF_COUNTERS_KEEP || is_planned) {
		return;
	}
	if (scope_is_pending(&c->raising)) {
		c->rest_ms = KV_MIN(c->rest_ms, SOON_MS);
	} else {
		c->rest_ms = SOON_MS;
		scope_timer_start(c->u->run, &c->timer, c->rest_ms, keep, c);
	}
}

int counters_raise(struct counters *c, struct route_raise *raise,
		   struct kv_err *err)
{
	PRE(raise->done != NULL);
	if (!store_has_counters(c->u->env->target, original(c))) {
		return kv_fail(
		    err, KV_CALL_NOT_SUPPORTED,
		    "counters can be raised only between two ZooKeeper stores");
	}
	if (!upkeep_may_work(c->u)) {
		return kv_fail(err, KV_REFUSED,
			       "the route is not following the source");
	}
	list_init(&raise->link);
	list_push_back(&c->asked, &raise->link);
	if (!scope_is_pending(&c->raising) && !begin(c)) {
		c->now = NULL;
		*err = c->req.err;
		return err->status;
	}
	return KV_OK;
}
