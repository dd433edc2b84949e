/* store_guard.c: watches the key that stands for a lock, and notices when
 * somebody deletes or overwrites it.
 *
 *   watch --the key is unchanged--> watch on
 *     ^  `--anything else, or the watch ended--> read the key
 *     |                                             |
 *     +--unchanged, or no answer: after a pause-----+
 *                                                   |
 *                the lock is lost <--any other answer
 *
 * A watch may be late or show the state of a server that lags behind. Therefore
 * only a read decides. If no server answers, the lock is lost when its time is
 * over (store_hold.c).
 */
#include "store/calls/store_impl.h"

/* The pause before the next attempt: the first one, and the longest. It doubles
 * each time. */
#define AGAIN_MS 250
#define AGAIN_MAX_MS 8000

struct lock_guard {
	struct store *st;
	uint64_t hold; /* its id */
	uint64_t token;
	struct slice contender; /* the key; its bytes follow the struct */
	struct store_watch *watch;
	struct store_next next;
	struct store_single read;
	struct sched_timer again;
	uint32_t again_ms;
	bool pulling;	/* `next` is under way */
	bool reading;	/* `read` is under way */
	bool must_read; /* the watch cannot say whether the key is unchanged */
	bool over;	/* stopped: freed when nothing is under way */
};

static void guard_step(struct lock_guard *g);

static void maybe_free(struct lock_guard *g)
{
	if (g->over && !g->pulling && !g->reading) {
		kv_free(g);
	}
}

static void end_watch(struct lock_guard *g)
{
	struct store_watch *watch = g->watch;

	g->watch = NULL;
	if (watch != NULL) {
		store_watch_close(watch);
	}
}

static void try_later(struct lock_guard *g)
{
	sched_timer_start(g->st->sched, &g->again, g->again_ms);
	g->again_ms = KV_MIN(2 * g->again_ms, AGAIN_MAX_MS);
}

static void again_fire(struct sched_timer *t)
{
	guard_step(kv_container_of(t, struct lock_guard, again));
}

/* ---- reading ------------------------------------------------------------- */

/* Reports that the lock is lost. This frees the guard, and the holder's
 * callback may close the store: do not use either afterwards. */
static void report_loss(struct lock_guard *g, const char *what)
{
	struct store_hold *h = store_hold_by_id(g->st, g->hold);
	char key[SLICE_PRINT_MAX], contender[SLICE_PRINT_MAX];
	struct kv_err err;

	PRE(h != NULL);
	(void)kv_fail_tagged(
	    &err, KV_CANNOT_LOCK, KV_TAG_NAMES_KEY,
	    "lock %s: another client %s its key %s",
	    slice_print(h->key, key, sizeof key), what,
	    slice_print(g->contender, contender, sizeof contender));
	if (g->st->ops->overdue != NULL) {
		g->st->ops->overdue(g->st, h);
	}
	store_hold_lost(h, &err);
}

static void read_cb(struct store_single *req)
{
	struct lock_guard *g = req->data;
	int status = req->err.status;
	uint64_t version = req->pair.version.a;

	g->reading = false;
	store_single_free(req);
	if (g->over) {
		maybe_free(g);
	} else if (status == KV_KEY_NOT_FOUND) {
		report_loss(g, "deleted");
	} else if (status == KV_OK && version != g->token) {
		report_loss(g, "overwrote");
	} else {
		g->must_read = status != KV_OK;
		if (g->must_read || g->watch == NULL) {
			try_later(g);
		} else {
			guard_step(g);
		}
	}
}

static void start_read(struct lock_guard *g)
{
	g->read.key = g->contender;
	g->read.cb = read_cb;
	g->read.data = g;
	g->reading = store_get(g->st, &g->read) == KV_OK;
	if (!g->reading) {
		try_later(g);
	}
}

/* ---- watching ------------------------------------------------------------ */

/* Is the key unchanged, as far as this batch shows? */
static bool is_untouched(const struct lock_guard *g,
			 const struct store_batch *b)
{
	for (size_t i = 0; i < b->n; i++) {
		if (b->changes[i].version.a != g->token) {
			return false;
		}
	}
	return b->n > 0 || !b->init;
}

static void next_cb(struct store_next *next)
{
	struct lock_guard *g = next->data;

	g->pulling = false;
	if (next->err.status != KV_OK || !is_untouched(g, next->batch)) {
		g->must_read = true;
	}
	store_batch_free(next->batch);
	if (g->over) {
		maybe_free(g);
		return;
	}
	if (next->err.status != KV_OK) {
		end_watch(g);
	} else {
		g->again_ms = AGAIN_MS;
	}
	guard_step(g);
}

static void start_pull(struct lock_guard *g)
{
	struct store_watch_params p = {.key = g->contender};

	if (g->watch == NULL) {
		g->watch = store_watch_open(g->st, &p);
	}
	memset(&g->next, 0, sizeof g->next);
	g->next.cb = next_cb;
	g->next.data = g;
	g->pulling =
	    g->watch != NULL && store_watch_next(g->watch, &g->next) == KV_OK;
	if (!g->pulling) {
		end_watch(g);
		try_later(g);
	}
}

static void guard_step(struct lock_guard *g)
{
	PRE(!g->over);
	if (g->reading) {
		return;
	}
	if (g->must_read) {
		start_read(g);
	} else if (!g->pulling) {
		start_pull(g);
	}
}

/* ---- start, stop --------------------------------------------------------- */

struct lock_guard *guard_start(const struct store_hold *h)
{
	struct lock_guard *g = kv_calloc(1, sizeof *g + h->record.n);

	if (g == NULL) {
		return NULL;
	}
	memcpy(g + 1, h->record.p, h->record.n);
	g->st = h->store;
	g->hold = h->id;
	g->token = h->token;
	g->contender = slice_of(g + 1, h->record.n);
	g->again.fire = again_fire;
	g->again_ms = AGAIN_MS;
	/* A backend may be calling this, so the first request must wait for a
	 * later turn of the loop. */
	sched_timer_start(g->st->sched, &g->again, 0);
	return g;
}

void guard_stop(struct lock_guard *g)
{
	g->over = true;
	sched_timer_stop(&g->again);
	if (g->reading) {
		store_cancel(&g->read.req);
	}
	end_watch(g); /* next_cb follows if `next` is under way */
	maybe_free(g);
}
