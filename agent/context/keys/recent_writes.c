/* recent_writes.c: remembers which keys the route has written since its target
 * was last found intact. */
#include "agent/context/keys/recent_writes.h"

/* So many of the last writes stay after a check: a later restore undoes them.
 */
#define STAYING 4

static void drop(struct recent_write *x)
{
	kv_free((void *)(uintptr_t)x->key.p);
}

static bool is_kept(const struct recent_writes *w, const struct recent_write *x)
{
	return x->number % ((uint64_t)1 << w->halvings) == 0;
}

static void thin_out(struct recent_writes *w)
{
	size_t n = 0;

	w->halvings++;
	for (size_t i = 0; i < w->n; i++) {
		if (i < STAYING || is_kept(w, &w->list[i])) {
			w->list[n++] = w->list[i];
		} else {
			drop(&w->list[i]);
		}
	}
	w->n = n;
}

void recent_writes_note(struct recent_writes *w, const struct store_op *op)
{
	struct recent_write *x;

	if (w->n > STAYING && !is_kept(w, &w->list[w->n - 1])) {
		drop(&w->list[--w->n]); /* it was there as the last write */
	}
	while (w->n == RECENT_WRITES_MAX) {
		thin_out(w);
	}
	x = &w->list[w->n++];
	*x = (struct recent_write){
	    .key = slice_of(kv_memdup(op->key.p, op->key.n), op->key.n),
	    .number = ++w->writes};
	if (op->kind == STORE_OP_DELETE && op->guard == STORE_GUARD_VERSION) {
		x->deleted = op->expect;
	}
}

void recent_writes_meet_change(struct recent_writes *w, struct slice key,
			       bool is_missing)
{
	struct kv_hash name = kv_hash(key);

	for (size_t i = 0; i < w->n_met; i++) {
		if (kv_hash_eq(&w->met[i].name, &name)) {
			return;
		}
	}
	if (w->n_met < KV_COUNT(w->met)) {
		w->met[w->n_met++] = (struct met_change){name, is_missing};
	}
}

void recent_writes_checked(struct recent_writes *w, uint64_t writes,
			   uint64_t checked_to)
{
	size_t old = 0;

	while (old + STAYING < w->n &&
	       w->list[old + STAYING].number <= writes) {
		drop(&w->list[old++]);
	}
	w->n -= old;
	memmove(w->list, w->list + old, w->n * sizeof *w->list);
	w->halvings = 0;
	w->checked_to = checked_to;
	w->knows_checked = true;
}

void recent_writes_reset(struct recent_writes *w)
{
	for (size_t i = 0; i < w->n; i++) {
		drop(&w->list[i]);
	}
	*w = (struct recent_writes){.knows_checked = true};
}
