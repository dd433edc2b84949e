/* left_out_watch.c: keeps the count of names without a leading slash
 * current. */
#include "agent/upkeep/left_out_watch.h"

#include "agent/context/text/topic.h"
#include "store/base/log.h"

/* The time between two counts. As the server walks the names to count them,
 * each ten of them add a millisecond. */
#define COUNT_MS 10000

void left_out_watch_log(struct left_out_watch *w)
{
	const struct left_out *b = &w->found;

	if (b->names > 0) {
		LOG_OUTCOME("left out", LOG_S("route", w->u->env->conf->name),
			    LOG_U("keys", b->names), LOG_S("reason", b->text));
	}
	w->known = b->names;
}

static void count(void *ctx)
{
	left_out_watch_count(ctx);
}

static void counted(struct left_out *b)
{
	struct left_out_watch *w =
	    kv_container_of(b, struct left_out_watch, found);

	upkeep_want(w->u)->status_changed |= b->names != w->known;
	if (!upkeep_may_work(w->u)) {
		return;
	}
	if (w->known == 0) {
		left_out_watch_log(w);
	}
	w->known = b->names;
	if (b->names > 0 || (left_out_is_whole(w->u->env->source) &&
			     b->scan.err.status != KV_CALL_NOT_SUPPORTED)) {
		scope_timer_start(w->u->run, &w->timer,
				  COUNT_MS + b->names / 10, count, w);
	}
}

void left_out_watch_count(struct left_out_watch *w)
{
	const struct route_env *env = w->u->env;

	if (upkeep_may_work(w->u) && !w->found.busy) {
		left_out_count(&w->found, env->source,
			       env->lists.keys + env->lists.quarantine +
				       env->lists.left ==
				   0,
			       counted);
	}
}

static void cancel(void *found)
{
	left_out_cancel(found);
}

static bool is_busy(const void *found)
{
	return ((const struct left_out *)found)->busy;
}

void left_out_watch_init(struct left_out_watch *w, struct upkeep *u)
{
	w->u = u;
	scope_attach(u->run, &w->counting, cancel, is_busy, &w->found);
}
