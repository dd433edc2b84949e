/* hub.c: several watches that share one feed; see hub.h.
 *
 *   hub_pull: a member wants a batch
 *     the log has one          --> answers with it
 *     the member has read all  --> it waits, and the feed is pulled
 *   hub_on_answer: the feed has answered
 *     a batch   --> appends it to the log, answers the waiting members, and
 *                   lets other subscribers join
 *     an error  --> ends the watches of all members
 *
 * No function here calls a user's callback directly: store_done() does it
 * later.
 */
#include "store/watch/hub.h"

/* ---- the log ------------------------------------------------------------- */

static uint64_t last_index(const struct store_batch *b)
{
	return b->n > 0 ? b->changes[b->n - 1].index : 0;
}

static void append_batch(struct hub *hub, struct store_batch *b)
{
	*hub->end = b;
	hub->end = &b->later;
	hub->n++;
	hub->bytes += b->arena.total;
	hub->origin = b->origin;
	if (!b->partial) {
		hub->position = KV_MAX(hub->position, b->index);
	}
}

static void drop_first_batch(struct hub *hub)
{
	struct store_batch *b = hub->first;

	hub->from_settled = b->settled;
	hub->from = KV_MAX(hub->from, b->partial ? last_index(b) : b->index);
	hub->first = b->later;
	if (hub->first == NULL) {
		hub->end = &hub->first;
	}
	hub->n--;
	hub->bytes -= b->arena.total;
	b->later = NULL;
	store_batch_free(b);
}

/* A batch that shares the changes of b, without the first `behind` ones. NULL:
 * memory is out. */
static struct store_batch *part_of(struct store_batch *b, size_t behind,
				   uint64_t index)
{
	struct store_batch *part = store_batch_new();

	if (part == NULL) {
		return NULL;
	}
	part->changes = b->n > behind ? b->changes + behind : NULL;
	part->n = b->n - behind;
	part->index = index;
	part->partial = b->partial;
	part->origin = b->origin;
	part->settled = b->settled;
	part->whole = b;
	b->refs++;
	return part;
}

/* How many changes of b have this index or a smaller one. */
static size_t n_up_to(const struct store_batch *b, uint64_t index)
{
	size_t low = 0, high = b->n;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (b->changes[mid].index <= index) {
			low = mid + 1;
		} else {
			high = mid;
		}
	}
	return low;
}

/* ---- answers ------------------------------------------------------------- */

static void answer_member(struct subscriber *sub, struct store_batch *b)
{
	struct store_next *req = sub->w.next;

	sub->waiting = false;
	if (b == NULL) {
		(void)kv_fail(&req->err, KV_NO_MEMORY,
			      "watch: no memory for changes");
	} else {
		req->batch = b;
		subscriber_note(sub, b);
	}
	store_done(&req->req);
}

static void fail_member(struct subscriber *sub, const struct kv_err *err)
{
	struct store_next *req = sub->w.next;

	sub->waiting = false;
	req->err = *err;
	store_done(&req->req);
}

/* The part of b that a member has not got yet. If there is none, sets *none and
 * returns NULL. NULL without *none: memory is out. */
static struct store_batch *unread_part(struct subscriber *sub,
				       struct store_batch *b, bool *none)
{
	uint64_t skip = sub->skip;
	size_t behind = skip == 0 ? 0 : n_up_to(b, skip);

	*none = skip != 0 && behind == b->n && b->index <= skip;
	if (*none) {
		return NULL;
	}
	if (behind > 0 || b->index < skip) {
		b = part_of(b, behind, KV_MAX(b->index, skip));
	} else {
		b->refs++;
	}
	return b;
}

/* Answers a waiting member with its next batch in the log. False: it has read
 * all. */
static bool serve_from_log(struct subscriber *sub)
{
	struct store_batch *b, *given;
	bool none;

	PRE(sub->waiting);
	while (sub->at != NULL) {
		b = sub->at;
		given = unread_part(sub, b, &none);
		sub->at = b->later;
		if (b->index >= sub->skip) {
			sub->skip = 0;
		}
		if (!none) {
			answer_member(sub, given);
			return true;
		}
	}
	return false;
}

/* ---- members ------------------------------------------------------------- */

static void remove_member(struct subscriber *sub)
{
	list_remove(&sub->link);
	sub->hub = NULL;
	sub->at = NULL;
	sub->skip = 0;
	sub->waiting = false;
}

static void hub_free(struct hub *hub)
{
	PRE(list_empty(&hub->members));
	list_remove(&hub->link);
	while (hub->first != NULL) {
		drop_first_batch(hub);
	}
	if (hub->feed != NULL) {
		feed_release(hub->feed);
	}
	kv_free(hub);
}

void hub_leave(struct subscriber *sub)
{
	struct hub *hub = sub->hub;

	remove_member(sub);
	if (list_empty(&hub->members)) {
		hub_free(hub);
	}
}

/* Can the member continue with its own feed from its position? */
static bool can_resume(const struct subscriber *sub)
{
	return feeds_tell_deletes(sub->w.store) && sub->settled;
}

/* Removes a member and ends its watch. Its user gets the error with the next
 * request. */
static void end_member(struct subscriber *sub, const struct kv_err *err)
{
	remove_member(sub);
	sub->err = *err;
}

/* The log drops a batch that this member has not read. The member continues
 * with its own feed, or its watch ends. */
static void remove_slow_member(struct subscriber *sub)
{
	struct kv_err err;

	PRE(!sub->waiting);
	if (can_resume(sub)) {
		remove_member(sub);
		return;
	}
	(void)kv_fail(&err, KV_NOT_REACHABLE,
		      "watch: too many changes arrived between two requests: "
		      "reopen it from the last index");
	end_member(sub, &err);
}

static bool is_first_unread(const struct hub *hub)
{
	struct list *l;

	for (l = hub->members.next; l != &hub->members; l = l->next) {
		if (kv_container_of(l, struct subscriber, link)->at ==
		    hub->first) {
			return true;
		}
	}
	return false;
}

/* Removes the members that have not read the first batch of the log. */
static void remove_slow_members(struct hub *hub)
{
	struct list *l, *next;

	for (l = hub->members.next; l != &hub->members; l = next) {
		struct subscriber *sub =
		    kv_container_of(l, struct subscriber, link);

		next = l->next;
		if (sub->at == hub->first) {
			remove_slow_member(sub);
		}
	}
}

/* Keeps the log within its limits. Members that have not read the dropped
 * batches are removed. These may be all, if the member that wanted the last
 * batch has left. */
static void limit_log(struct hub *hub)
{
	while (hub->n > 1 &&
	       (hub->n > hub->store->hub_batches || hub->bytes > HUB_BYTES)) {
		remove_slow_members(hub);
		drop_first_batch(hub);
	}
}

static bool keeps_too_much(const struct hub *hub)
{
	return hub->n > HUB_KEEP_BATCHES || hub->bytes > HUB_KEEP_BYTES;
}

/* Drops the batches that all members have read. Keeps some of them while there
 * are subscribers that may join. */
static void trim_log(struct hub *hub)
{
	bool keep = hub_others_watch_alone(hub->store, hub_dir(hub), NULL);

	while (hub->n > 0 && !is_first_unread(hub) &&
	       (!keep || keeps_too_much(hub))) {
		drop_first_batch(hub);
	}
}

/* ---- pulls --------------------------------------------------------------- */

/* A member waits at the end of the log: pulls the feed. If the backend refuses,
 * only this member gets the error. */
static void pull_for_member(struct hub *hub, struct subscriber *sub)
{
	struct kv_err err;

	if (!hub->feed->pulling && feed_pull(hub->feed, 0, &err) != KV_OK) {
		fail_member(sub, &err);
	}
}

void hub_serve(struct hub *hub, struct subscriber *sub)
{
	PRE(sub->hub == hub && sub->waiting);
	if (!serve_from_log(sub)) {
		pull_for_member(hub, sub);
	}
}

/* A member has read the whole log, and its request has a `want`. True: the
 * request is answered; or *left is set, and the member has left the hub to use
 * its own feed. False: it waits for the hub's feed. */
static bool serve_want(struct subscriber *sub, uint64_t want, bool *left)
{
	struct store_batch *b;
	struct kv_err err;

	if (want == 0 || !sub->settled) {
		return false; /* no `want`, or the rest of a transaction follows
			       */
	}
	if (want <= sub->position) {
		b = store_batch_new();
		if (b != NULL) {
			b->index = sub->position;
			b->origin = sub->origin;
			b->settled = true;
		}
		answer_member(sub, b);
		return true;
	}
	if (can_resume(sub)) {
		*left = true;
		hub_leave(sub);
		return true;
	}
	if (!sub->hub->feed->pulling || sub->w.store->ops->wanted != NULL) {
		return false; /* hub_pull passes `want` to the feed */
	}
	(void)kv_fail(&err, KV_NOT_REACHABLE,
		      "watch: it shares a watch at the server, which cannot "
		      "wait for this index: reopen it from the last index");
	fail_member(sub, &err);
	return true;
}

/* Has the feed answer at `want` at the latest. The lowest index of all members
 * counts: each of them gets that answer, and asks again if it needs more. */
static int pull_up_to(struct feed *feed, uint64_t want, struct kv_err *err)
{
	if (!feed->pulling) {
		return feed_pull(feed, want, err);
	}
	if (want != 0 && (feed->next.want == 0 || want < feed->next.want)) {
		feed_set_want(feed, want);
	}
	return KV_OK;
}

int hub_pull(struct subscriber *sub, bool *left, struct kv_err *err)
{
	struct hub *hub = sub->hub;
	uint64_t want = sub->w.next->want;
	int rv;

	sub->waiting = true;
	if (serve_from_log(sub)) {
		trim_log(hub);
		return KV_OK;
	}
	if (serve_want(sub, want, left)) {
		return KV_OK;
	}
	rv = pull_up_to(hub->feed, feeds_tell_deletes(hub->store) ? 0 : want,
			err);
	if (rv != KV_OK) {
		sub->waiting = false;
		return rv;
	}
	hub_admit(hub);
	return KV_OK;
}

void hub_fail(struct hub *hub, const struct kv_err *err, bool stalled)
{
	struct list *l;

	while ((l = list_first(&hub->members)) != NULL) {
		struct subscriber *sub =
		    kv_container_of(l, struct subscriber, link);

		if (sub->waiting) {
			sub->w.next->stalled = stalled;
			fail_member(sub, err);
			remove_member(sub);
		} else {
			end_member(sub, err);
		}
	}
	hub_free(hub);
}

static void serve_all(struct hub *hub, struct store_batch *b)
{
	struct list *l;

	for (l = hub->members.next; l != &hub->members; l = l->next) {
		struct subscriber *sub =
		    kv_container_of(l, struct subscriber, link);

		sub->at = sub->at == NULL ? b : sub->at;
		if (sub->waiting) {
			hub_serve(hub, sub);
		}
	}
}

void hub_on_answer(struct hub *hub)
{
	struct store_batch *b = feed_take(hub->feed);

	if (b == NULL) {
		hub_fail(hub, &hub->feed->next.err, false);
		return;
	}
	append_batch(hub, b);
	serve_all(hub, b);
	hub_admit(hub);
	limit_log(hub);
	if (list_empty(&hub->members)) {
		hub_free(hub);
	} else {
		trim_log(hub);
	}
}
