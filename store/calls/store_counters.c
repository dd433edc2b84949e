/* store_counters.c: raises the counters of sequential names. */
#include "store/base/text/decimal.h"
#include "store/calls/store_impl.h"

bool store_has_counters(const struct store *st, const struct store *from)
{
	return st->ops->counters != NULL && st->ops == from->ops;
}

bool store_name_number(struct slice key, uint64_t *next, bool *sure)
{
	size_t at = key.n - 10;
	uint64_t n = 0;

	if (key.n <= 10 || !decimal_parse(slice_of(key.p + at, 10), &n)) {
		return false;
	}
	*next = n + 1;
	*sure = key.p[at] == '0' && !IN('0', key.p[at - 1], '9');
	return n < INT32_MAX;
}

static void deliver(struct store_req *r)
{
	struct store_counters *req =
	    kv_container_of(r, struct store_counters, req);
	struct store_behind *behind = req->behind;
	size_t n = (size_t)KV_MIN(req->n_behind, STORE_BEHIND_MAX);

	/* The callback may use the request again. */
	req->cb(req);
	for (size_t i = 0; i < n; i++) {
		kv_free((void *)(uintptr_t)behind[i].key.p);
		kv_free(behind[i].refused);
	}
	kv_free(behind);
}

int store_raise_counters(struct store *st, struct store_counters *req)
{
	int rv;

	PRE(req->cb != NULL && req->from != NULL);
	kv_err_clear(&req->err);
	rv = store_accepts(st, &req->err);
	req->raised = 0;
	req->steps = 0;
	req->read = 0;
	req->n_behind = 0;
	req->behind = NULL;
	req->no_ttl = false;
	if (rv != KV_OK) {
		return rv;
	}
	if (!store_has_counters(st, req->from)) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "raise_counters: needs ZooKeeper at both ends");
	}
	req_begin(st, &req->req, STORE_REQ_COUNTERS, deliver);
	return req_submitted(&req->req, st->ops->counters(st, req), &req->err);
}
