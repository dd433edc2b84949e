/* consul_confirm.c: finds out whether a watch that waits has missed anything
 * (store_ops.confirm).
 *
 *   names, waited for --(w->confirm)--> the index of the watch's tree
 *      not later than `found_to`   --> store_watch_confirmed
 *      later, for the first time   --> the waiting call will answer soon
 *      later, again                --> ended; a round that does not wait
 *      lower than the last list's  --> likewise: it may have been restored
 *
 * The index of a tree is in the head of every list of its names. The list is
 * folded, so that the answer is short. If the tree has many names at its top,
 * its own name is listed instead, with its neighbours that begin in the same
 * way (`app/` and `apple/`). Their changes then look like the tree's, and cost
 * a round. Servers with enable_key_list_policy refuse that list unless the
 * token has rights to the neighbours; the long list is used then. */
#include "store/consul/watch/consul_watch.h"
#include "store/internal/shared_watch.h"

/* A list with more names than this is not short. */
#define SHORT_LIST 64

/* Is there a short list of what is at the top of the tree? */
static bool is_narrow(const struct consul_watch *cw)
{
	struct slice last = {0};
	size_t tops = 0;

	if (cw->never_listed) {
		return false;
	}
	for (size_t i = 0; i < cw->known.n && tops <= SHORT_LIST; i++) {
		struct slice name = names_at(&cw->known, i);
		size_t n = KV_MIN(cw->prefix.n, name.n);

		if (tops > 0 && slice_starts(name, last)) {
			continue;
		}
		while (n < name.n && name.p[n] != '/') {
			n++;
		}
		last = slice_of(name.p, KV_MIN(n + 1, name.n));
		tops++;
	}
	return tops <= SHORT_LIST;
}

/* Is the tree's own name listed, rather than the names in it? */
static bool lists_neighbours(const struct consul_watch *cw)
{
	if (cw->prefix.n == 0 || cw->one_key || cw->neighbours_denied) {
		return false;
	}
	return !is_narrow(cw);
}

/* Does the watch wait for the server to report a change? */
static bool is_waiting(const struct consul_watch *cw)
{
	return cw->next != NULL && cw->call.wait_ms > 0 &&
	       http_going(&cw->call) && !names_are_arriving(cw) && !cw->unsure;
}

static void on_tree_index(struct http_call *call)
{
	struct consul_watch *cw = call->ctx;
	bool same = http_check(call, true) == KV_OK &&
		    call->epoch == cw->epoch && is_waiting(cw);
	uint64_t index = call->head.index;

	if (http_lacks_rights(call)) {
		cw->neighbours_denied = true;
	}
	http_call_reset(call);
	if (!same || index == 0) { /* without an index it is not Consul's */
		return;		   /* it will be asked again */
	}
	/* A wait that began just after a restore is not ended by it. */
	if (index < cw->list_index || (index > cw->found_to && cw->behind)) {
		names_drop(cw);
		watch_round_start(cw, true);
	} else if (index <= cw->found_to && cw->w->confirm > cw->confirm_to) {
		/* store_watch_confirm() has asked for more meanwhile. */
		(void)consul_confirm(cw->w);
	} else if (index <= cw->found_to) {
		store_watch_confirmed(cw->w, cw->confirm_to);
	} else {
		cw->behind = true;
	}
}

bool consul_confirm(struct store_watch *w)
{
	struct consul_watch *cw = *(struct consul_watch **)w->impl;
	struct http_call *call;
	struct slice prefix;

	if (cw == NULL || !is_waiting(cw)) {
		return false;
	}
	if (http_going(&cw->confirm)) {
		return true;
	}
	call = &cw->confirm;
	prefix = cw->prefix;
	if (lists_neighbours(cw)) {
		prefix.n--; /* without the slash */
	}
	if (prefix.n == 0 && !is_narrow(cw)) {
		watch_index_path(cw, call);
	} else {
		consul_list_path(cw->c, call,
				 &(struct consul_list){.prefix = prefix,
						       .how = CONSUL_CONSISTENT,
						       .folded = true});
	}
	cw->confirm_to = w->confirm;
	call->gzip = true;
	call->data = http_drop_body;
	call->done = on_tree_index;
	call->ctx = cw;
	http_start(cw->c->http, call);
	return true;
}

/* A round lists all names. The only user of a watch can do without one, because
 * its request has begun as it asked, and consul_confirm() covers later indexes.
 */
void consul_wanted(struct store_watch *w)
{
	struct consul_watch *cw = *(struct consul_watch **)w->impl;

	if (cw != NULL && watch_is_shared(w) && is_waiting(cw)) {
		cw->tried_want = cw->next->want;
		names_drop(cw);
		watch_round_start(cw, true);
	}
}

void confirm_stop(struct consul_watch *cw)
{
	http_cancel(&cw->confirm);
	http_call_reset(&cw->confirm);
	cw->behind = false;
}
