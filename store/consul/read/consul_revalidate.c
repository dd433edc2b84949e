/* consul_revalidate.c: store_revalidate(), with two small requests side by
 * side. One lists the directory as a single folder, and so gets the index of
 * its last put or delete. The other one gets the store's index for the origin.
 *
 * Consul forgets a delete after 15 minutes, so the listing must be younger. */
#include "store/consul/read/consul_listing.h"
#include "store/internal/revalidate.h"

struct revalidation {
	struct consul *c;
	struct store_revalidate *req;
	struct http_call folder, index;
	unsigned unanswered;
};

static void end_revalidation(struct revalidation *v)
{
	http_cancel(&v->folder);
	http_call_reset(&v->folder);
	http_cancel(&v->index);
	http_call_reset(&v->index);
	store_done(&v->req->req);
	kv_free(v);
}

/* The memo is the folder's index in the first answer. That is above the newest
 * key's if the last change was a delete. A restore lowers it. */
static bool matches(struct store_listing *l, uint64_t folder_index)
{
	if (l->memo == 0) {
		l->memo = folder_index;
	}
	return folder_index == l->memo && folder_index >= l->newest &&
	       folder_index <= l->at;
}

static void on_answer(struct http_call *call)
{
	struct revalidation *v = call->ctx;
	struct store_revalidate *req = v->req;

	if (http_check(call, true) != KV_OK) {
		req->err = call->err;
		end_revalidation(v);
		return;
	}
	if (--v->unanswered > 0) {
		return;
	}
	req->is_current = v->folder.code == 200 &&
			  matches(req->listing, v->folder.head.index);
	consul_origin(v->c, v->index.head.index,
		      KV_MAX(v->folder.epoch, v->index.epoch), &req->origin);
	end_revalidation(v);
}

static void start_call(struct revalidation *v, struct http_call *call)
{
	call->done = on_answer;
	call->ctx = v;
	v->unanswered++;
	http_start(v->c->http, call);
}

int consul_revalidate(struct store *st, struct store_revalidate *req)
{
	struct consul *c = consul_of(st);
	struct arena names = {0};
	struct consul_list list = {
	    .prefix = consul_stored(c, &names, req->listing->dir),
	    .how = CONSUL_CONSISTENT,
	    .folded = true};
	struct revalidation *v =
	    list.prefix.p == NULL ? NULL : kv_calloc(1, sizeof *v);

	if (v == NULL) {
		arena_free(&names);
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "consul: no memory for a read");
	}
	v->c = c;
	v->req = req;
	req->req.impl = v;
	consul_list_path(c, &v->folder, &list);
	consul_index_path(c, &v->index, req->listing->dir, CONSUL_CONSISTENT);
	arena_free(&names);
	start_call(v, &v->folder);
	start_call(v, &v->index);
	return KV_OK;
}

void consul_revalidate_cancel(struct store_req *req)
{
	struct revalidation *v = req->impl;

	(void)kv_fail(&v->req->err, KV_CANCELED,
		      "consul: the read was canceled");
	end_revalidation(v);
}
