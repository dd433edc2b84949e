/* apply_ends.c: the step ENDS of a batch, which comes before WRITE as long as
 * the route's ends may be one tree (agent/write/ends/ends.h).
 *
 * The key that is to be written nearly always decides: a real target lacks its
 * change. If it does not decide, the change may be out of date, so the keys are
 * read again. A write that is still wanted after that is not due to a race: the
 * prefixes are nested, or a key needs another lease. If a search of the source
 * finds no application's write to decide by, waiting would stop a route to a
 * fresh snapshot for good, so that one key is written as a trial. The next look
 * sees whether the write has reached the source. */
#include "agent/write/apply/apply_int.h"

/* So many READs must confirm a write before it is tried. */
#define TRIAL_READS 2
/* The time that applications get to make a trial needless. */
#define TRIAL_WAIT_MS 1500

static const struct batch_item *first_ready(const struct apply *a)
{
	for (size_t i = 0; i < a->batch->n; i++) {
		if (apply_is_ready(a, &a->batch->items[i])) {
			return &a->batch->items[i];
		}
	}
	return NULL;
}

static const struct batch_item *newest_put(const struct batch *b)
{
	const struct batch_item *newest = NULL;

	for (size_t i = 0; i < b->n; i++) {
		const struct batch_item *it = &b->items[i];

		if (it->step != ITEM_WRITE || it->is_delete) {
			continue;
		}
		if (newest == NULL || it->source_index > newest->source_index) {
			newest = it;
		}
	}
	return newest;
}

static void count_repeats(struct apply_ends *e, const struct batch_item *it)
{
	struct kv_hash key = kv_hash(it->key);
	uint64_t put_index = it->is_delete ? 0 : it->source_index;
	bool is_same = kv_hash_eq(&key, &e->key) && put_index == e->put_index &&
		       store_version_eq(it->expect, e->expect);

	e->repeats = is_same && it->read_index != 0 ? e->repeats + 1 : 0;
	e->key = key;
	e->put_index = put_index;
	e->expect = it->expect;
}

/* Another batch's trial may still be under way. */
static bool may_try(const struct apply *a)
{
	const struct ends *ends = &a->env->marks->ends;

	if (a->ends.repeats < TRIAL_READS) {
		return false;
	}
	return !ends->has_tried ||
	       sched_now(a->env->sched) - ends->tried_ms >= TRIAL_WAIT_MS;
}

static void read_again(struct sched_timer *t)
{
	struct apply *a = kv_container_of(t, struct apply, timer);

	for (size_t i = 0; i < a->batch->n; i++) {
		if (apply_is_ready(a, &a->batch->items[i])) {
			apply_read_instead(a, &a->batch->items[i],
					   "source and target may be one tree");
		}
	}
	a->request = REQUEST_NONE;
	apply_step(a);
}

static void looked(struct ends_look *l)
{
	struct apply *a = kv_container_of(l, struct apply, ends.look);
	const struct batch_item *it = first_ready(a);

	a->request = REQUEST_NONE;
	if (l->err.status != KV_OK) {
		apply_trouble(a, &l->err);
		return;
	}
	if (apply_is_aborting(a) || it == NULL ||
	    ends_verdict(l->marks) != TREES_ALIKE) {
		apply_step(a);
		return;
	}
	count_repeats(&a->ends, it);
	if (may_try(a)) {
		ends_note_trial(l->marks, it->key, l->index);
		a->ends.is_trial = true;
		apply_step(a);
		return;
	}
	a->request = REQUEST_ENDS;
	a->timer.fire = read_again;
	sched_timer_start(a->env->sched, &a->timer,
			  a->ends.repeats == 0 ? 0 : TRIAL_WAIT_MS);
}

bool apply_ends_allow(const struct apply *a)
{
	enum one_tree verdict = ends_verdict(a->env->marks);

	if (verdict == TREES_ALIKE) {
		return a->ends.is_trial && a->env->marks->ends.has_tried;
	}
	return verdict == TREES_TWO;
}

void apply_ends_start(struct apply *a)
{
	struct route_env *env = a->env;
	const struct batch_item *first = first_ready(a);
	const struct batch_item *newest = newest_put(a->batch);
	bool is_last_before_trial = a->ends.repeats + 1 == TRIAL_READS;
	struct kv_err err = {0};

	PRE(first != NULL);
	a->ends.is_trial = false;
	if (ends_verdict(env->marks) == TREES_ONE) {
		(void)ends_refuse(env->marks, &err);
		apply_trouble(a, &err);
		return;
	}
	a->ends.look = (struct ends_look){
	    .marks = env->marks,
	    .trees = {env->source, env->target},
	    .keys = {first->key, newest != NULL ? newest->key : first->key},
	    .searches = is_last_before_trial && !env->marks->ends.has_tried,
	    .cb = looked};
	a->request = REQUEST_ENDS;
	ends_look_start(&a->ends.look);
}

void apply_ends_cancel(struct apply *a)
{
	if (a->request == REQUEST_ENDS && a->ends.look.run == NULL) {
		a->request = REQUEST_NONE; /* it waited for the timer */
	}
	ends_look_cancel(&a->ends.look);
}

/* Between clusters that count alike, a copy gets the index of its original. The
 * reverse route must not take it for a shared write. */
void apply_ends_note_write(struct apply *a)
{
	const struct route_env *reverse = a->env->pair.reverse;

	a->ends.is_trial = false;
	for (size_t i = 0; reverse != NULL && i < a->write.n_ops; i++) {
		ends_discount(reverse->marks,
			      a->batch->items[a->op_items[i]].source_index);
	}
}
