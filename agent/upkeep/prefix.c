/* prefix.c: copies the value at the source's prefix itself (prefix_value:
 * copy). */
#include "agent/upkeep/prefix.h"

#include "agent/write/reread.h"

#define RETRY_MS 2000

static void read_next(struct prefix_watch *p);

static void retry(void *ctx)
{
	prefix_watch_follow(ctx);
}

/* Closes the watch. Unless the route stops, another one is opened later. */
static void close_watch(void *ctx)
{
	struct prefix_watch *p = ctx;

	if (p->watch != NULL) {
		store_watch_close(p->watch);
		p->watch = NULL;
	}
	scope_timer_start(p->u->run, &p->timer, RETRY_MS, retry, p);
}

static void next_cb(struct store_next *req)
{
	struct prefix_watch *p = req->data;
	struct slice key = slice_str(STORE_PREFIX_KEY);
	bool begins = req->batch != NULL && req->batch->init;
	bool has_changed = req->batch != NULL && req->batch->n > 0;

	store_batch_free(req->batch);
	if (!scope_end(&p->pulling) || p->u->draining ||
	    req->err.status != KV_OK) {
		close_watch(p);
		return;
	}
	if (!store_carries_prefix_value(p->u->env->target)) {
		/* The target has no such key, and only a scan quarantines it.
		 */
		if (has_changed && !begins) {
			upkeep_want(p->u)->reconcile =
			    "the value at the prefix has changed";
		}
	} else if (begins || has_changed) {
		struct batch *b = batch_new(sched_now(p->u->env->sched));

		reread_add(b, key, key, 0);
		reread_hand_over(p->u->env, b);
	}
	read_next(p);
}

static void read_next(struct prefix_watch *p)
{
	p->next = (struct store_next){.cb = next_cb, .data = p};
	if (store_watch_next(p->watch, &p->next) == KV_OK) {
		scope_begin(p->u->run, &p->pulling, close_watch, p);
	} else {
		close_watch(p);
	}
}

void prefix_watch_follow(struct prefix_watch *p)
{
	struct store *source = p->u->env->source;
	struct store_watch_params params = {.key = slice_str(STORE_PREFIX_KEY)};

	if (store_carries_prefix_value(source) && upkeep_may_work(p->u)) {
		p->watch = store_watch_open(source, &params);
		read_next(p);
	}
}
