/* etcd_view.c: the watches of a store with the option `at`. They never return a
 * change, except for the one that etcd_history.c opens at an earlier revision.
 */
#include "store/etcd/client/etcd_impl.h"

/* NULL: it is a watch at the server. */
static struct past_watch *past_of(struct store_watch *w)
{
	struct etcd_view_watch *v = w->impl;

	return v->at_server == NULL ? &v->past : NULL;
}

int etcd_view_changes(struct store_watch *w, struct store_next *req)
{
	const struct etcd *e = etcd_of(w->store);
	bool lists_history = e->history != NULL && IN(1, w->after, e->at - 1);

	return lists_history ? etcd_changes(w, req)
			     : past_changes(past_of(w), w, req);
}

void etcd_view_wanted(struct store_watch *w)
{
	if (past_of(w) != NULL) {
		past_wanted(past_of(w));
	} else {
		etcd_wanted(w);
	}
}

bool etcd_view_confirm(struct store_watch *w)
{
	return past_of(w) != NULL ? past_confirm(past_of(w), w)
				  : etcd_confirm(w);
}

void etcd_view_changes_cancel(struct store_next *req)
{
	if (past_of(req->req.watch) != NULL) {
		past_cancel(past_of(req->req.watch));
	} else {
		etcd_changes_cancel(req);
	}
}
