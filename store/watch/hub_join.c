/* hub_join.c: decides when subscribers join a hub, create one, or leave it.
 * hub.h says when it is safe to join.
 *
 * hub_regroup() is called before each request of a subscriber:
 *   - If it is not in a hub and there is one, it joins, if it can.
 *   - If there is none, but others watch the same directory, a hub is created
 *     from the best feed. All others join that can.
 *   - If it is the only member of its hub, it takes over the feed, and the hub
 *     ends.
 */
#include "store/internal/rights.h"
#include "store/watch/hub.h"

/* ---- subscribers with their own feeds ------------------------------------ */

static bool has_ended(const struct subscriber *sub)
{
	return sub->w.closing || sub->w.ended || sub->err.status != KV_OK;
}

/* Does w watch this directory with its own feed? */
static bool watches_alone(const struct store_watch *w, struct slice dir)
{
	const struct subscriber *sub =
	    kv_container_of(w, const struct subscriber, w);

	return sub->hub == NULL && sub->feed != NULL && w->key.n == 0 &&
	       slice_eq(w->dir, dir) && !has_ended(sub);
}

bool hub_others_watch_alone(struct store *st, struct slice dir,
			    const struct subscriber *self)
{
	struct list *l;

	for (l = st->watches.next; l != &st->watches; l = l->next) {
		struct store_watch *w =
		    kv_container_of(l, struct store_watch, link);

		if ((self == NULL || w != &self->w) && watches_alone(w, dir)) {
			return true;
		}
	}
	return false;
}

void store_distrust_watches(struct store *st)
{
	for (struct list *l = st->watches.next; l != &st->watches;
	     l = l->next) {
		struct subscriber *sub =
		    subscriber_of(kv_container_of(l, struct store_watch, link));
		struct feed *feed =
		    sub->hub != NULL ? sub->hub->feed : sub->feed;

		if (feed != NULL) {
			feed->is_distrusted = true;
		}
	}
}

/* ---- joining ------------------------------------------------------------- */

static bool same_origin(const struct store_origin *a,
			const struct store_origin *b)
{
	return a->epoch == b->epoch && strcmp(a->identity, b->identity) == 0;
}

/* Was `position` the store's latest index when the answer with this origin
 * came? */
static bool at_present(const struct store_origin *o, uint64_t position)
{
	return o->index <= position;
}

/* For backends without caps.told_deletes: finds the batch of the log that
 * follows `index`, if the hub was settled there. *at NULL: the end of the log.
 * False: it was not. */
static bool find_settled(const struct hub *hub, uint64_t index,
			 struct store_batch **at)
{
	bool found = hub->from_settled && hub->from == index;
	struct store_batch *b;

	*at = hub->first;
	for (b = hub->first; b != NULL; b = b->later) {
		if (b->settled && b->index == index) {
			found = true;
			*at = b->later;
		}
	}
	return found;
}

/* Finds the batch from which a subscriber can continue in the log. *at NULL:
 * the end of the log. False: it cannot join here. */
static bool find_position(const struct hub *hub, const struct subscriber *sub,
			  struct store_batch **at)
{
	if (!feeds_tell_deletes(hub->store)) {
		return find_settled(hub, sub->position, at);
	}
	*at = hub->first;
	return sub->position >= hub->from &&
	       (sub->position <= hub->position ||
		(hub->feed->pulling &&
		 at_present(&hub->origin, hub->position)));
}

/* False if the user's request waits for an index that is still to come
 * (`want`): only its own feed can report that, or has been asked to. */
static bool wants_no_progress(const struct subscriber *sub)
{
	const struct store_next *req = sub->w.next;
	uint64_t reached = sub->feed->pulling ? 0 : sub->position;

	return req == NULL || (!req->req.canceled && req->want <= reached);
}

static bool may_join(const struct subscriber *sub)
{
	return sub->opened && sub->settled && !sub->resuming &&
	       sub->position > 0 && wants_no_progress(sub);
}

/* Moves a subscriber with its own feed into the hub, if possible. If its
 * request is under way, it then waits for the hub. The answer of its own feed
 * is dropped, as the hub returns the same changes. */
static bool join_hub(struct hub *hub, struct subscriber *sub)
{
	struct feed *own = sub->feed;
	struct store_batch *at;

	if (!may_join(sub) || hub->feed->is_distrusted ||
	    !same_origin(&hub->origin, &sub->origin) ||
	    !find_position(hub, sub, &at)) {
		return false;
	}
	sub->feed = NULL;
	sub->hub = hub;
	sub->at = at;
	sub->skip = feeds_tell_deletes(hub->store) ? sub->position : 0;
	sub->waiting = own->pulling;
	list_push_back(&hub->members, &sub->link);
	feed_release(own);
	subscriber_report_permit(sub);
	feed_waive_permit(hub->feed);
	return true;
}

void hub_admit(struct hub *hub)
{
	struct store *st = hub->store;
	struct list *l;

	if (st->closing != STORE_OPEN) {
		return;
	}
	for (l = st->watches.next; l != &st->watches; l = l->next) {
		struct store_watch *w =
		    kv_container_of(l, struct store_watch, link);
		struct subscriber *sub = subscriber_of(w);

		if (watches_alone(w, hub_dir(hub)) && join_hub(hub, sub) &&
		    sub->waiting) {
			hub_serve(hub, sub);
		}
	}
}

/* ---- creating a hub ------------------------------------------------------ */

/* Makes a hub from the feed of a subscriber, which becomes its first member.
 * NULL: memory is out, and the subscriber keeps its feed. */
static struct hub *create_hub(struct subscriber *sub)
{
	struct hub *hub = kv_calloc(1, sizeof *hub);

	if (hub == NULL) {
		return NULL;
	}
	hub->store = sub->w.store;
	hub->feed = sub->feed;
	hub->feed->sub = NULL;
	hub->feed->hub = hub;
	/* The user's list of known keys may not outlive its watch. A settled
	 * feed does not need it any more. */
	hub->feed->w.known = NULL;
	hub->end = &hub->first;
	hub->from = sub->position;
	hub->from_settled = true;
	hub->position = sub->position;
	hub->origin = sub->origin;
	list_init(&hub->link);
	list_init(&hub->members);
	list_push_back(&hub->store->hubs, &hub->link);
	sub->feed = NULL;
	sub->hub = hub;
	sub->at = NULL;
	sub->skip = 0;
	sub->waiting = hub->feed->pulling;
	list_push_back(&hub->members, &sub->link);
	return hub;
}

/* Chooses the subscriber whose feed becomes the hub's: `self`, or one that
 * waits for changes after the store's latest index. The one with the smallest
 * position is best, as the most others can join it. */
static struct subscriber *find_best_feed(struct subscriber *self)
{
	struct store *st = self->w.store;
	struct subscriber *best = self;
	struct list *l;

	for (l = st->watches.next; l != &st->watches; l = l->next) {
		struct store_watch *w =
		    kv_container_of(l, struct store_watch, link);
		struct subscriber *sub = subscriber_of(w);

		if (watches_alone(w, self->w.dir) && may_join(sub) &&
		    sub->feed->pulling && !sub->feed->is_distrusted &&
		    sub->position < best->position &&
		    same_origin(&sub->origin, &self->origin) &&
		    at_present(&sub->origin, sub->position)) {
			best = sub;
		}
	}
	return best;
}

static bool is_hub_of(const struct hub *hub, const struct subscriber *sub)
{
	return slice_eq(hub_dir(hub), sub->w.dir) &&
	       !hub->feed->is_distrusted &&
	       same_origin(&hub->origin, &sub->origin);
}

static struct hub *find_hub(const struct subscriber *sub)
{
	const struct list *hubs = &sub->w.store->hubs;
	struct list *l;

	for (l = hubs->next; l != hubs; l = l->next) {
		struct hub *hub = kv_container_of(l, struct hub, link);

		if (is_hub_of(hub, sub)) {
			return hub;
		}
	}
	return NULL;
}

/* If `sub` is the only member of its hub, it takes over the feed, and the hub
 * ends. */
static void maybe_take_feed(struct subscriber *sub, uint64_t want)
{
	struct hub *hub = sub->hub;
	bool alone = hub->members.next->next == &hub->members;

	if (!alone || hub->feed->pulling || sub->at != NULL ||
	    sub->position != hub->position) {
		return;
	}
	if (want <= sub->position &&
	    hub_others_watch_alone(hub->store, hub_dir(hub), NULL)) {
		return;
	}
	sub->feed = hub->feed;
	sub->feed->hub = NULL;
	sub->feed->sub = sub;
	hub->feed = NULL;
	hub_leave(sub);
}

void hub_regroup(struct subscriber *sub, uint64_t want)
{
	struct hub *hub;

	if (sub->w.key.n > 0 || has_ended(sub)) {
		return;
	}
	if (sub->hub != NULL) {
		maybe_take_feed(sub, want);
		return;
	}
	if (sub->feed == NULL || !may_join(sub)) {
		return;
	}
	hub = find_hub(sub);
	if (hub == NULL) {
		if (sub->feed->is_distrusted ||
		    !hub_others_watch_alone(sub->w.store, sub->w.dir, sub)) {
			return;
		}
		hub = create_hub(find_best_feed(sub));
		if (hub != NULL) {
			hub_admit(hub);
		}
	} else {
		(void)join_hub(hub, sub);
	}
}
