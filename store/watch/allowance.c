/* allowance.c: the allowance and the permit of a feed; see
 * store/internal/allowance.h. A hub's feed has the allowances of all its
 * members, and takes a permit from any of them. */
#include "store/watch/hub.h"

static struct feed *feed_of(struct store_watch *w)
{
	return kv_container_of(w, struct feed, w);
}

static struct feed *feed_of_user(struct store_watch *w)
{
	const struct subscriber *sub = subscriber_of(w);

	return sub->hub != NULL ? sub->hub->feed : sub->feed;
}

static struct subscriber *member_at(struct list *l)
{
	return kv_container_of(l, struct subscriber, link);
}

static size_t allowance_of(const struct subscriber *sub)
{
	return sub->allowance == NULL ? ALLOWANCE_UNLIMITED : *sub->allowance;
}

void subscriber_report_permit(const struct subscriber *sub)
{
	if (sub->permit_changed != NULL) {
		sched_post(sub->w.store->sched, sub->permit_changed);
	}
}

static void set_permit(struct feed *f, enum permit_state state)
{
	f->permit = state;
	if (f->sub != NULL) {
		subscriber_report_permit(f->sub);
	} else if (f->hub != NULL) {
		struct list *members = &f->hub->members;

		for (struct list *l = members->next; l != members;
		     l = l->next) {
			subscriber_report_permit(member_at(l));
		}
	}
}

void store_watch_limit(struct store_watch *w, const size_t *allowance,
		       struct sched_task *changed)
{
	subscriber_of(w)->allowance = allowance;
	subscriber_of(w)->permit_changed = changed;
}

enum permit_state store_watch_permit_state(struct store_watch *w)
{
	const struct feed *f = feed_of_user(w);

	return f == NULL ? PERMIT_NONE : f->permit;
}

static void grant(struct feed *f)
{
	PRE(f != NULL && f->permit == PERMIT_AWAITED);
	set_permit(f, PERMIT_HELD);
	f->go(&f->w);
}

void store_watch_permit(struct store_watch *w)
{
	grant(feed_of_user(w));
}

void feed_waive_permit(struct feed *f)
{
	if (f->permit == PERMIT_AWAITED &&
	    watch_allowance(&f->w) == ALLOWANCE_UNLIMITED) {
		grant(f);
	}
}

size_t watch_allowance(struct store_watch *w)
{
	const struct feed *f = feed_of(w);
	struct list *members;
	size_t sum = 0;

	if (f->hub == NULL) {
		return f->sub == NULL ? 0 : allowance_of(f->sub);
	}
	members = &f->hub->members;
	for (struct list *l = members->next; l != members; l = l->next) {
		if (allowance_of(member_at(l)) == ALLOWANCE_UNLIMITED) {
			return ALLOWANCE_UNLIMITED;
		}
		sum += allowance_of(member_at(l));
	}
	return sum;
}

enum permit_state watch_permit_state(struct store_watch *w)
{
	return feed_of(w)->permit;
}

size_t watch_room(struct store_watch *w)
{
	return feed_of(w)->permit == PERMIT_HELD ? ALLOWANCE_UNLIMITED
						 : watch_allowance(w);
}

bool watch_may_hold(struct store_watch *w, size_t bytes,
		    void (*go)(struct store_watch *w))
{
	struct feed *f = feed_of(w);

	if (f->permit == PERMIT_AWAITED) {
		return false;
	}
	if (bytes <= watch_room(w)) {
		return true;
	}
	f->go = go;
	set_permit(f, PERMIT_AWAITED);
	return false;
}

void watch_drained(struct store_watch *w)
{
	if (feed_of(w)->permit == PERMIT_HELD) {
		set_permit(feed_of(w), PERMIT_NONE);
	}
}
