/* consul_quiet.c: a watch of a tree where nothing changes.
 *
 *   names, waited for --(nothing has come for quiet_ms)--> ended
 *       ^                                                     |
 *       `-- watch_quiet <-- has the store's index gone back? <-'
 *
 * When a server's wait is over, it answers with all names, although nothing has
 * changed: some 40 KB for 20,000 keys, which is 140 MB a day. Ending the wait
 * before costs a new connection, and few bytes. No change is missed, because
 * the next wait names the last known index: a change in between is answered at
 * once.
 *
 * A wait for the pairs of a small tree is ended likewise. Its names are listed
 * instead, because they show a change of rights, and cost less. */
#include "store/consul/watch/consul_watch.h"

static void on_index(struct http_call *call)
{
	struct consul_watch *cw = call->ctx;

	if (!watch_take_index(cw, call)) {
		return;
	}
	watch_quiet(cw);
}

void quiet_check(struct consul_watch *cw)
{
	watch_index_path(cw, &cw->call);
	cw->call.done = on_index;
	cw->call.ctx = cw;
	http_start(cw->c->http, &cw->call);
}

/* Is there something that only a list shows, such as what the token may read?
 */
static bool needs_lists(const struct consul_watch *cw)
{
	if (cw->unsure || cw->kept.n > 0) {
		return true;
	}
	for (size_t i = 0; i < cw->known.n; i++) {
		if (cw->known.names[i].index >= NAME_HIDDEN) {
			return true;
		}
	}
	return false;
}

static bool has_same_names(const struct consul_watch *cw)
{
	const struct consul_names *a = &cw->known, *b = &cw->fresh;

	if (needs_lists(cw) || a->n != b->n || a->n == 0) {
		return false;
	}
	for (size_t i = 0; i < a->n; i++) {
		if (!slice_eq(names_at(a, i), names_at(b, i))) {
			return false;
		}
	}
	return true;
}

bool quiet_is_same(const struct consul_watch *cw)
{
	return !cw->one_key && has_same_names(cw);
}

/* Short waits are checked as often as one long wait would be. */
bool quiet_may_wait_on(const struct consul_watch *cw, uint64_t index)
{
	uint64_t now = sched_now(cw->c->st->sched);
	bool is_check_due = now - cw->checked_ms >= cw->c->quiet_ms;
	bool has_same_index = index == cw->list_index && index <= cw->found_to;

	return !is_check_due && has_same_index && has_same_names(cw);
}

/* May the tree have keys whose names the watch has never seen? Only a list
 * shows that they have become readable. */
static bool suspects_hidden_keys(const struct consul_watch *cw)
{
	uint64_t now = sched_now(cw->c->st->sched);

	if (cw->list_hides_keys || cw->c->hides_keys) {
		return true;
	}
	return cw->unexplained_ms != 0 &&
	       now - cw->unexplained_ms < WATCH_LIST_MS;
}

/* May a wait end without any list? A short one is not worth saving. */
static bool may_skip_names(const struct consul_watch *cw)
{
	uint64_t now = sched_now(cw->c->st->sched);

	return cw->list_bytes > WATCH_LIST_BYTES && !cw->one_key &&
	       !needs_lists(cw) && !suspects_hidden_keys(cw) &&
	       now - cw->listed_ms <= WATCH_LIST_MS;
}

static void on_quiet(struct sched_timer *t)
{
	struct consul_watch *cw =
	    kv_container_of(t, struct consul_watch, quiet);

	if (names_are_arriving(cw)) {
		return;
	}
	if (may_skip_names(cw)) {
		names_drop(cw);
		quiet_check(cw);
	} else {
		names_end_wait(cw);
	}
}

void quiet_start(struct consul_watch *cw)
{
	bool has_long_pairs =
	    cw->lists_pairs && cw->pairs_bytes > WATCH_LIST_BYTES;

	/* When many calls wait, waits are short anyway. */
	if (cw->call.wait_ms < HTTP_WAIT_LONG_MS) {
		return;
	}
	if (has_long_pairs || may_skip_names(cw)) {
		cw->quiet.fire = on_quiet;
		sched_timer_start(cw->c->st->sched, &cw->quiet,
				  cw->c->quiet_ms);
	}
}
