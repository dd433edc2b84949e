/* open_writes.c: records the writes that a route has begun, until it saves what
 * became of their key. The fake target and the crashes show which of them got
 * no answer. */
#include "gather.h"
#include "state/commit.h"

struct open_write {
	struct open_write *next;
	struct slice value; /* that it puts, or that it is meant to delete */
	bool is_delete;
	bool is_unanswered;
};

static void begin_write(struct gather *g, struct gather_route *r,
			const struct state_intent *intent)
{
	size_t key = key_number(intent->key);
	struct open_write *w;

	if (key == KEYS || intent->to_reread) {
		return;
	}
	w = region_alloc(g->target.region, sizeof *w);
	*w = (struct open_write){
	    .next = r->keys[key].open_writes,
	    .value = intent->is_delete
			 ? r->keys[key].copy.value
			 : source_value_at(r, key, intent->source_index),
	    .is_delete = intent->is_delete};
	r->keys[key].open_writes = w;
}

int __real_state_begin(struct state *st, int64_t route,
		       const struct slice *keys, size_t n,
		       struct state_row *rows,
		       const struct state_intent *intents, size_t n_intents,
		       uint64_t wall_ms, int64_t *intent_id,
		       struct kv_err *err);
int __wrap_state_begin(struct state *st, int64_t route,
		       const struct slice *keys, size_t n,
		       struct state_row *rows,
		       const struct state_intent *intents, size_t n_intents,
		       uint64_t wall_ms, int64_t *intent_id,
		       struct kv_err *err);

int __wrap_state_begin(struct state *st, int64_t route,
		       const struct slice *keys, size_t n,
		       struct state_row *rows,
		       const struct state_intent *intents, size_t n_intents,
		       uint64_t wall_ms, int64_t *intent_id, struct kv_err *err)
{
	struct gather *g = &the_gather;
	struct gather_route *r = model_find_route(g, route);

	for (size_t i = 0; r != NULL && i < n_intents; i++) {
		begin_write(g, r, &intents[i]);
	}
	return __real_state_begin(st, route, keys, n, rows, intents, n_intents,
				  wall_ms, intent_id, err);
}

static void lose_answers(struct route_key *rk)
{
	for (struct open_write *w = rk->open_writes; w != NULL; w = w->next) {
		w->is_unanswered = true;
	}
}

void open_writes_note_lost(unsigned client, const struct store_write *req,
			   void *ctx)
{
	struct gather *g = ctx;

	for (size_t i = 0; i < req->n_ops; i++) {
		size_t key = key_number(req->ops[i].key);

		if (key < KEYS) {
			lose_answers(&g->routes[client].keys[key]);
		}
	}
}

void open_writes_note_crash(struct gather *g)
{
	for (size_t i = 0; i < g->n; i++) {
		for (size_t k = 0; k < KEYS; k++) {
			lose_answers(&g->routes[i].keys[k]);
		}
	}
}

void open_writes_note_commit(struct gather_route *r,
			     const struct state_commit *c)
{
	for (size_t i = 0; i < c->n_rows; i++) {
		size_t key = key_number(c->rows[i].key);

		if (key < KEYS) {
			r->keys[key].open_writes = NULL;
		}
	}
}

bool open_writes_has_unanswered(const struct gather_route *r, size_t key)
{
	for (struct open_write *w = r->keys[key].open_writes; w != NULL;
	     w = w->next) {
		if (w->is_unanswered) {
			return true;
		}
	}
	return false;
}

static bool has_unanswered_put(const struct route_key *rk, struct slice value)
{
	for (struct open_write *w = rk->open_writes; w != NULL; w = w->next) {
		if (w->is_unanswered && !w->is_delete &&
		    slice_eq(w->value, value)) {
			return true;
		}
	}
	return false;
}

static bool has_write_of(const struct route_key *rk, struct slice value)
{
	for (struct open_write *w = rk->open_writes; w != NULL; w = w->next) {
		if (slice_eq(w->value, value)) {
			return true;
		}
	}
	return false;
}

bool open_writes_look_alike(const struct gather *g,
			    const struct gather_route *r, size_t key)
{
	const struct target_key *t = &g->keys[key];

	if (t->value.n == 0 || t->writer == NULL || t->writer == r) {
		return false;
	}
	return has_unanswered_put(&t->writer->keys[key], t->value) &&
	       has_write_of(&r->keys[key], t->value);
}
