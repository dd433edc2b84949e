/* admission.c: makes a batch wait while another route has one of its keys. */
#include "agent/write/apply/admission.h"

#include "agent/write/reverse.h"
#include "agent/write/shared.h"

void admission_init(struct admission *ad)
{
	list_init(&ad->link);
	list_init(&ad->waiters);
	list_init(&ad->waiter);
}

/* Do the batches have a key in common? `names` translates our keys for a route
 * that shares the target. NULL: it is the reverse route, whose target is our
 * source. */
static bool have_common_key(const struct batch *ours,
			    const struct batch *theirs,
			    const struct state_other *names)
{
	struct arena arena = {0};
	bool found = false;

	for (size_t i = 0; i < ours->n && !found; i++) {
		const struct batch_item *it = &ours->items[i], *same;
		struct slice key = it->source_key;

		if (names != NULL) {
			key = state_other_key(names, it->key, &arena);
		}
		if (key.n == 0 || it->relevance == ITEM_BLANK) {
			continue;
		}
		same = batch_find(theirs, key);
		found = same != NULL && same->relevance != ITEM_BLANK;
	}
	arena_free(&arena);
	return found;
}

/* First come, first served: the batches of a busy route overlap, so it would
 * otherwise never let go of a key that changes all the time. An apply that
 * settles open writes skips the queue, because the queue may wait for it. */
static bool goes_first(const struct apply *other, const struct apply *a)
{
	if (other->admission.is_granted) {
		return true;
	}
	return a->role != ROLE_SETTLES &&
	       other->admission.since_ms < a->admission.since_ms;
}

/* An apply of `route` that `a` has to wait for, or NULL. */
static struct apply *find_rival_in(const struct apply *a,
				   const struct route_env *route,
				   const struct state_other *names)
{
	const struct list *applies;

	if (route == NULL) {
		return NULL;
	}
	applies = &route->admission.applies;
	for (struct list *l = applies->next; l != applies; l = l->next) {
		struct apply *other =
		    kv_container_of(l, struct apply, admission.link);

		if (goes_first(other, a) &&
		    have_common_key(a->batch, other->batch, names)) {
			return other;
		}
	}
	return NULL;
}

static struct apply *find_rival(const struct apply *a)
{
	const struct route_env *env = a->env;
	struct apply *rival = find_rival_in(a, env->pair.reverse, NULL);

	for (size_t i = 0; i < env->shared.n_others && rival == NULL; i++) {
		const struct shared_other *o = &env->shared.others[i];
		struct state_other names = {.cut = o->cut, .add = o->add};

		rival = find_rival_in(a, o->env, &names);
	}
	return rival;
}

static bool previous_batch_waits(const struct apply *a)
{
	return a->before != NULL && a->before->batch != NULL &&
	       !a->before->admission.is_granted;
}

static void wake_waiters(struct admission *ad)
{
	struct list *l;

	while ((l = list_pop_front(&ad->waiters)) != NULL) {
		struct apply *a =
		    kv_container_of(l, struct apply, admission.waiter);

		sched_post(a->env->sched, &a->task);
	}
}

bool admission_enter(struct apply *a)
{
	struct admission *ad = &a->admission;
	struct route_env *env = a->env;
	struct apply *rival;

	if (ad->is_granted) {
		return true;
	}
	if (list_empty(&ad->link)) {
		ad->since_ms = sched_now(env->sched);
		list_push_back(&env->admission.applies, &ad->link);
	}
	list_remove(&ad->waiter);
	if (reverse_reserves(a)) {
		list_push_back(&env->pair.blocked, &ad->waiter);
		return false;
	}
	rival = previous_batch_waits(a) ? a->before : find_rival(a);
	if (rival != NULL) {
		list_push_back(&rival->admission.waiters, &ad->waiter);
		sched_post(env->sched, rival->env->admission.route_step);
		return false;
	}
	ad->is_granted = true;
	reverse_begin_batch(a);
	wake_waiters(ad); /* the route's next batch may follow */
	return true;
}

void admission_leave(struct apply *a)
{
	struct admission *ad = &a->admission;

	reverse_end_batch(a);
	list_remove(&ad->link);
	list_remove(&ad->waiter);
	ad->is_granted = false;
	wake_waiters(ad);
}

bool admission_blocks_others(const struct route_env *env)
{
	const struct list *applies = &env->admission.applies;

	for (struct list *l = applies->next; l != applies; l = l->next) {
		const struct admission *ad =
		    kv_container_of(l, struct admission, link);

		if (ad->is_granted && !list_empty(&ad->waiters)) {
			return true;
		}
	}
	return false;
}

bool admission_is_settling(const struct route_env *env)
{
	const struct list *applies = &env->admission.applies;

	for (struct list *l = applies->next; l != applies; l = l->next) {
		const struct apply *a =
		    kv_container_of(l, struct apply, admission.link);

		if (a->role == ROLE_SETTLES) {
			return true;
		}
	}
	return false;
}

bool admission_is_writing(const struct route_env *env, struct slice key)
{
	const struct list *applies = &env->admission.applies;

	for (struct list *l = applies->next; l != applies; l = l->next) {
		const struct apply *a =
		    kv_container_of(l, struct apply, admission.link);
		const struct batch_item *it =
		    a->admission.is_granted ? batch_find(a->batch, key) : NULL;

		if (it != NULL && (it->step == ITEM_WRITE || it->wrote ||
				   it->tries.n_intents > 0)) {
			return true;
		}
	}
	return false;
}
