/* vacated.c: copies a key that was left to another client's lease, once it is
 * released, or gone from the target. */
#include "agent/upkeep/retry/vacated.h"

#include "agent/rules/content.h"
#include "agent/write/reread.h"
#include "state/ledger/yielded.h"

#define ROUND_MS 5000 /* between two passes over the keys */
/* These limit the load on the target to 1,000 names a second. */
#define PAGE_KEYS 250
#define PAGE_MS 250

static void check_page(void *ctx);

static void check_in(struct vacated *v, uint64_t ms)
{
	scope_timer_start(v->u->run, &v->timer, ms, check_page, v);
}

/* In a pair, the reverse route sees the key go. */
static bool is_needed(const struct vacated *v)
{
	const struct route_env *env = v->u->env;

	return upkeep_may_work(v->u) &&
	       env->lists.yielded + env->lists.left > 0 &&
	       store_has_leases(env->target) && !env->pair.active;
}

/* A client that has written another value still has a use for the key. */
static bool is_vacated(const struct named *read, const struct state_row *row)
{
	const struct store_pair *now = named_find(read, row->key);
	struct kv_hash hash;

	if (now == NULL) {
		return true;
	}
	if (!named_is_released(read, row->key)) {
		return false;
	}
	/* A LEFT row has the hash of the source's value. */
	hash = content_hash(content_of_pair(now));
	return row->kind == STATE_ROW_LEFT || kv_hash_eq(&hash, &row->hash);
}

static void hand_over_vacated(struct vacated *v)
{
	struct route_env *env = v->u->env;
	struct batch *b = NULL;

	for (size_t i = 0; i < v->n; i++) {
		struct slice key = v->rows[i].key, source_key;

		if (!is_vacated(&v->read, &v->rows[i]) ||
		    mapping_to_source(env->mapping, key, &v->arena, &source_key,
				      NULL) != KV_OK) {
			continue;
		}
		b = reread_make_room(env, b);
		reread_add(b, key, source_key, 0);
	}
	reread_hand_over(env, b);
}

/* After an error the next round tries again. target.h reports a target that
 * does not answer. */
static void read_cb(struct named *read)
{
	struct vacated *v = read->data;

	if (scope_end(&v->reading) && is_needed(v)) {
		bool has_answer = read->page != NULL;

		if (has_answer) {
			hand_over_vacated(v);
		}
		check_in(v, has_answer && v->after.n > 0 ? PAGE_MS : ROUND_MS);
	}
	named_free(read);
}

static void cancel_read(void *read)
{
	named_cancel(read);
}

static void load_work(void *ctx)
{
	struct vacated *v = ctx;
	const struct route_env *env = v->u->env;
	struct arena previous = v->arena; /* it has `after` */

	v->arena = (struct arena){0};
	kv_err_clear(&v->err);
	v->err.status = state_yielded_leased_page(
	    env->state, env->route, v->after.n > 0 ? v->after : slice_str(""),
	    PAGE_KEYS, &v->arena, &v->rows, &v->n, &v->err);
	v->after = v->n == PAGE_KEYS ? v->rows[v->n - 1].key : slice_str("");
	arena_free(&previous);
}

/* Can a key outlive its session? That shows only if its value is read. */
static bool can_release(const struct store *target)
{
	return strcmp(store_backend(target), "consul") == 0;
}

static void load_done(void *ctx)
{
	struct vacated *v = ctx;

	if (!is_needed(v)) {
		return;
	}
	if (v->err.status != KV_OK || v->n == 0) {
		check_in(v, ROUND_MS); /* the next save reports an error */
		return;
	}
	v->read = (struct named){.store = v->u->env->target,
				 .names_only = !can_release(v->u->env->target),
				 .cb = read_cb,
				 .data = v};
	for (size_t i = 0; i < v->n; i++) {
		named_add(&v->read, v->rows[i].key);
	}
	scope_begin(v->u->run, &v->reading, cancel_read, &v->read);
	named_start(&v->read);
}

static void check_page(void *ctx)
{
	struct vacated *v = ctx;
	struct upkeep *u = v->u;

	if (!is_needed(v)) {
		return;
	}
	if (u->trouble) {
		check_in(v, ROUND_MS);
	} else if (!list_empty(&u->env->rereads)) {
		check_in(v, PAGE_MS);
	} else {
		scope_submit(u->run, &v->job, u->env->worker, load_work,
			     load_done, v);
	}
}

void vacated_maybe_check(struct vacated *v)
{
	bool is_under_way = scope_timer_running(&v->timer) ||
			    scope_job_is_pending(&v->job) ||
			    scope_is_pending(&v->reading);

	if (!is_under_way && is_needed(v)) {
		check_in(v, ROUND_MS);
	}
}

void vacated_clear(struct vacated *v)
{
	arena_free(&v->arena);
}
