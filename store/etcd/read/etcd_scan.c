/* etcd_scan.c: reads pages.
 *
 *   a directory          a Range request with a limit and a near end (see
 *                        etcd_near.h), which is repeated if it finds no key
 *   named keys           one Txn with a Range for each key, so that all are
 *                        read at the same revision
 *   names without a '/'  one Txn with a Range before and one after the names
 *                        that begin with '/'; returns their number and the
 *                        first name
 *
 * Rights. etcd refuses a whole request if the user has no right to one of its
 * keys. The request is then divided until that key is found. The key is
 * returned as unreadable, without an index, as it is unknown whether it exists.
 *
 * Size. etcd limits an answer only by the number of keys. This number is
 * computed from the size of the pairs that were read before. If an answer is
 * still much too large, its length, which comes first, shows this: the answer
 * is not taken, and fewer keys are requested. A single pair that is too large
 * is returned as unreadable.
 *
 * Leases. etcd 3.7 leaves them out of a listing with keys_only. A listing of
 * names that has to report leases therefore reads the values too, and drops
 * them, unless the server is known to be older.
 *
 * The decoder copies keys and values into the page's arena. They are not copied
 * again.
 */
#include <inttypes.h>

#include "store/base/log.h"
#include "store/etcd/leases/etcd_ttls.h"
#include "store/etcd/read/etcd_span.h"

#define FIRST_LIMIT 256
#define DEFAULT_BYTES ((size_t)4 * 1024 * 1024)
#define REFUSE_ABOVE ((size_t)16 * 1024 * 1024)
/* If it took this long to connect, the server is far away. */
#define FAR_OPEN_MS 50
/* The size of an encoded pair without key and value. */
#define PAIR_OVERHEAD 48

struct scan {
	struct etcd_call call;
	struct etcd *e;
	struct store_scan *req;
	struct store_page *page;
	struct arena names; /* the stored keys of the present call */
	uint64_t revision;  /* read at this revision; 0: the latest */
	uint32_t limit;	    /* the number of keys to request */
	/* For a directory: */
	struct etcd_near near; /* what the scan's pages have shown */
	struct slice last;     /* the stored key behind which the page begins */
	bool is_near;	       /* keys may follow after the requested range */
	unsigned tries;	       /* requests whose range was empty */
	/* For named keys: the present call reads n_keys of them, from number
	 * at_key on. It may read most_keys. */
	size_t at_key;
	size_t n_keys;
	size_t most_keys;
	bool denied;   /* the user has no right to one of the keys */
	bool no_value; /* the value of the next pair is too large: read only its
			  name */
	bool local;
	bool asked_limit;
	bool asked_version;
	bool keys_only; /* names_only, unless the leases would be missing */
	struct etcd_ttls ttls;
	struct etcd_span *span; /* NULL, or see explain_lost_view() */
};

static void send_request(struct scan *s);

static void end_scan(struct scan *s, const struct kv_err *err)
{
	struct store_scan *req = s->req;

	if (err == NULL) {
		if (s->asked_limit) {
			etcd_assume_default_limit(s->e);
		}
		req->page = s->page;
	} else {
		req->err = *err;
		store_page_free(s->page);
	}
	if (req->err.status == KV_BACKEND_NOT_SUPPORTED) {
		(void)kv_wrap(&req->err, "%s", s->e->st->uri->shown);
	}
	etcd_ttls_cancel(&s->ttls);
	arena_free(&s->names);
	kv_free(s->span);
	kv_free(s);
	store_done(&req->req);
}

static void end_no_memory(struct scan *s)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_NO_MEMORY, "etcd: no memory for a page");
	end_scan(s, &err);
}

/* The only revision that may be read; 0: the latest will do. */
static uint64_t pinned_revision(const struct scan *s)
{
	return s->e->at != 0 ? s->e->at : s->req->at;
}

static size_t bytes_wanted(const struct store_scan *req)
{
	return req->max_bytes == 0 ? DEFAULT_BYTES : req->max_bytes;
}

/* Pages from a server that is far away are larger, as each costs a round trip.
 */
static unsigned page_growth(const struct scan *s)
{
	return s->e->client->opened_in_ms >= FAR_OPEN_MS ? 2 : 1;
}

/* How many keys to request first. */
static uint32_t first_limit(const struct scan *s)
{
	uint32_t page = ETCD_PAGE * page_growth(s) * page_growth(s);
	uint32_t most = s->req->limit == 0 ? page : s->req->limit;
	size_t fit;

	if (s->keys_only) {
		return KV_MIN(most, page);
	}
	if (s->e->pair_size == 0) {
		return KV_MIN(most, (uint32_t)FIRST_LIMIT);
	}
	fit = bytes_wanted(s->req) * page_growth(s) / s->e->pair_size;
	fit = KV_MIN(KV_MAX(fit, (size_t)1), (size_t)2 * page);
	return KV_MIN(most, (uint32_t)fit);
}

/* Remembers the average size of a pair. It grows at once, and shrinks slowly.
 */
static void learn_size(struct etcd *e, size_t bytes, size_t n)
{
	size_t now = bytes / n + PAIR_OVERHEAD;

	e->pair_size = KV_MAX(now, e->pair_size - e->pair_size / 4);
}

/* ---- answers ------------------------------------------------------------- */

static void flag_too_large(struct store_pair *pair)
{
	pair->unreadable = true;
	LOG_WARN_ONCE("etcd: a value is too large to be copied",
		      LOG_B("key", pair->key), LOG_U("most", ETCD_MAX_VALUE));
}

/* Adds the pairs of an answer to the page. Their bytes are in its arena
 * already. */
static bool take_kvs(struct scan *s, const Etcdserverpb__RangeResponse *m)
{
	struct store_page *page = s->page;
	struct store_pair *pair;
	size_t i, bytes = 0;

	for (i = 0; i < m->n_kvs; i++) {
		const Etcdserverpb__KeyValue *kv = m->kvs[i];

		pair = &page->pairs[page->n];
		memset(pair, 0, sizeof *pair);
		pair->key = etcd_keys_relative(&s->e->keys, &page->arena,
					       kv->key.data, kv->key.len);
		if (pair->key.n == 0) {
			continue;
		}
		if (pair->key.p == NULL) {
			return false;
		}
		pair->index = (uint64_t)kv->mod_revision;
		pair->created = (uint64_t)kv->create_revision;
		pair->other_lease =
		    kv->lease != 0 && !etcd_is_own_lease(s->e, kv->lease);
		pair->lease.id = (uint64_t)kv->lease;
		if (s->no_value) {
			flag_too_large(pair);
		} else {
			pair->value =
			    slice_of(kv->value.data,
				     s->req->names_only ? 0 : kv->value.len);
			pair->version.a = (uint64_t)kv->mod_revision;
		}
		if (store_tells_leases(s->e->st)) {
			pair->leased = kv->lease != 0;
			pair->own_lease = pair->leased && !pair->other_lease;
		}
		page->n++;
		bytes += kv->key.len + kv->value.len;
	}
	if (m->n_kvs > 0 && !s->keys_only) {
		learn_size(s->e, bytes, m->n_kvs);
	}
	return true;
}

static bool make_room(struct store_page *page, size_t n)
{
	page->pairs = arena_alloc(&page->arena,
				  KV_MAX(n, (size_t)1) * sizeof *page->pairs);
	return page->pairs != NULL;
}

static void set_origin(struct scan *s, const Etcdserverpb__ResponseHeader *h)
{
	s->page->at = s->revision != 0 ? s->revision : (uint64_t)h->revision;
	etcd_origin(s->e, h, s->call.epoch, &s->page->origin);
	if (s->e->at != 0) {
		s->page->origin.index = s->e->st->past.revision = s->e->at;
	}
}

/* ---- TTLs ---------------------------------------------------------------- */

static void ttls_cb(struct etcd_ttls *t)
{
	struct scan *s = kv_container_of(t, struct scan, ttls);

	s->page->lease_left_ms =
	    s->req->lease_left ? (uint64_t)t->most_left_s * 1000 : 0;
	/* The time that is left is only for a message. */
	end_scan(s, t->err.status != KV_OK && !s->req->lease_left ? &t->err
								  : NULL);
}

static bool needs_ttls(const struct scan *s)
{
	return s->req->lease_left ||
	       (etcd_wants_ttls(s->e) && !s->req->origin_only);
}

/* The page has all its pairs. Ends the scan when their TTLs are known. */
static void end_page(struct scan *s)
{
	s->ttls = (struct etcd_ttls){.e = s->e, .done = ttls_cb};
	for (size_t i = 0; needs_ttls(s) && i < s->page->n; i++) {
		struct store_pair *pair = &s->page->pairs[i];
		uint64_t since = s->req->lease_left ? UINT64_MAX : pair->index;

		if (pair->lease.id != 0 &&
		    !etcd_ttls_add(&s->ttls, &pair->lease, since)) {
			end_no_memory(s);
			return;
		}
	}
	if (!etcd_ttls_start(&s->ttls)) {
		ttls_cb(&s->ttls);
	}
}

/* ---- pages --------------------------------------------------------------- */

static void take_range(struct scan *s)
{
	Etcdserverpb__RangeResponse *m;
	struct kv_err err;

	if (etcd_range_reply(&s->call, &s->page->arena, &m, &err) != KV_OK) {
		end_scan(s, &err);
		return;
	}
	if (s->is_near && m->n_kvs == 0) {
		/* The page is read anew from its start, so it shows one
		 * revision. */
		s->tries++;
		arena_reset(&s->page->arena);
		send_request(s);
		return;
	}
	if (s->is_near || m->more) {
		etcd_near_learn(&s->near, s->last, s->tries, m);
		etcd_scans_keep(&s->e->scans, &s->near);
	}
	if (!make_room(s->page, m->n_kvs) || !take_kvs(s, m)) {
		end_no_memory(s);
		return;
	}
	set_origin(s, m->header);
	s->page->more = s->is_near || m->more;
	if (m->more && !s->is_near && m->count > (int64_t)m->n_kvs) {
		/* `count` has nothing to do with the limit. */
		s->page->left = (uint64_t)m->count - m->n_kvs;
	}
	end_page(s);
}

static int take_named(struct scan *s, struct kv_err *err)
{
	Etcdserverpb__TxnResponse *m;
	int rv;
	size_t i;

	rv = etcd_txn_reply(&s->call, &s->page->arena, &m, err);
	if (rv != KV_OK) {
		return rv;
	}
	for (i = 0; i < m->n_responses; i++) {
		const Etcdserverpb__ResponseOp *op = m->responses[i];

		if (op->response_case !=
			ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE ||
		    op->response_range->n_kvs > 1 ||
		    m->n_responses > s->n_keys) {
			return kv_fail(
			    err, KV_BROKEN,
			    "etcd: an answer does not match its request");
		}
		if (!take_kvs(s, op->response_range)) {
			return kv_fail(err, KV_NO_MEMORY,
				       "etcd: no memory for a page");
		}
	}
	/* The calls for the other keys must read at the same revision. */
	set_origin(s, m->header);
	s->revision = s->page->at;
	s->at_key += s->n_keys;
	if (s->denied || s->no_value) {
		s->most_keys = KV_MIN(s->most_keys, SIZE_MAX / 2) * 2;
	}
	s->no_value = false;
	return KV_OK;
}

/* For names without a '/': takes the first name and the total number. */
static int take_unslashed(struct scan *s, struct kv_err *err)
{
	struct store_page *page = s->page;
	Etcdserverpb__TxnResponse *m;
	int rv = etcd_txn_reply(&s->call, &page->arena, &m, err);

	if (rv != KV_OK) {
		return rv;
	}
	for (size_t i = 0; i < m->n_responses; i++) {
		const Etcdserverpb__ResponseOp *op = m->responses[i];
		const Etcdserverpb__RangeResponse *r = op->response_range;

		if (op->response_case !=
		    ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE) {
			return kv_fail(
			    err, KV_BROKEN,
			    "etcd: an answer does not match its request");
		}
		page->total += (uint64_t)r->count;
		if (r->n_kvs > 0 && page->n == 0) {
			memset(&page->pairs[0], 0, sizeof page->pairs[0]);
			page->pairs[page->n++].key =
			    slice_of(r->kvs[0]->key.data, r->kvs[0]->key.len);
		}
	}
	set_origin(s, m->header);
	return KV_OK;
}

/* Reads the next named keys, or ends the scan. If all keys were denied, a call
 * without keys gets the origin and index of the page. */
static void next_named(struct scan *s)
{
	if (s->at_key < s->req->n_keys || s->page->at == 0) {
		send_request(s);
	} else {
		end_page(s);
	}
}

/* The user has no right to one of the requested keys. If there were several,
 * reads half of them next. */
static void take_denial(struct scan *s)
{
	struct store_page *page = s->page;
	struct store_pair *pair = &page->pairs[page->n];

	s->denied = true;
	if (s->n_keys > 1) {
		s->most_keys = s->n_keys / 2;
		send_request(s);
		return;
	}
	memset(pair, 0, sizeof *pair);
	pair->key = slice_dup(&page->arena, s->req->keys[s->at_key]);
	pair->unreadable = true;
	if (pair->key.p == NULL) {
		end_no_memory(s);
		return;
	}
	page->n++;
	s->at_key++;
	s->most_keys = 2;
	next_named(s);
}

/* After an error: requests the page again in another way, if that can help.
 * False: it cannot. */
static bool retry_request(struct scan *s)
{
	const struct etcd_call *c = &s->call;
	struct etcd *e = s->e;
	bool is_too_large =
	    c->announced > 0 || c->remedy == ETCD_REMEDY_SMALLER;
	size_t fit;

	if (is_too_large && s->req->keys != NULL && s->n_keys > 1) {
		s->most_keys = s->n_keys / 2;
	} else if (c->announced > 0 && s->limit > 1) {
		fit = (size_t)s->limit * bytes_wanted(s->req) / c->announced;
		e->pair_size = KV_MAX(e->pair_size, c->announced / s->limit);
		s->limit = (uint32_t)KV_MAX(KV_MIN(fit, (size_t)s->limit / 2),
					    (size_t)1);
	} else if (c->announced > 0 && !s->no_value) {
		s->no_value = true;
	} else if (c->remedy == ETCD_REMEDY_FEWER && s->n_keys > 1) {
		etcd_lower_max_ops(e, s->n_keys);
	} else if (c->err.status == KV_HISTORY_LOST && s->local &&
		   pinned_revision(s) != 0) {
		s->local = false; /* this server may only lag behind */
	} else if (c->err.status == KV_HISTORY_LOST &&
		   pinned_revision(s) == 0 && s->at_key > 0) {
		/* The revision was compacted after the first keys were read:
		 * start again at the latest one. */
		s->at_key = s->page->n = 0;
		s->revision = s->page->at = 0;
	} else {
		return false;
	}
	send_request(s);
	return true;
}

static void explained_cb(struct etcd_span *span)
{
	struct scan *s = span->data;
	uint64_t at = s->e->at;

	if (span->err.status != KV_OK) {
		end_scan(s, &span->err);
		return;
	}
	if (past_check_revision(&span->found, at, &span->err) == KV_OK) {
		(void)kv_fail(&span->err, KV_NOT_REACHABLE,
			      "the servers disagree about revision %" PRIu64,
			      at);
	} else if (s->e->st->past.revision != 0) {
		span->err.status = KV_BROKEN;
		(void)kv_wrap(&span->err, "the view was lost while it was "
					  "read, so the result is incomplete");
	}
	(void)kv_wrap(&span->err, "etcd");
	end_scan(s, &span->err);
}

/* The server cannot read the view's revision: finds out which ones it has. The
 * error is never KV_HISTORY_LOST, after which callers read a newer revision. */
static void explain_lost_view(struct scan *s)
{
	s->span = kv_malloc(sizeof *s->span);
	if (s->span == NULL ||
	    !etcd_span_start(s->span, s->e, explained_cb, s)) {
		end_no_memory(s);
	}
}

/* ---- leases in listings -------------------------------------------------- */

/* May an answer on this connection lack leases that the page has to report? */
static bool may_lack_leases(const struct scan *s, uint64_t epoch)
{
	const struct store_scan *req = s->req;
	bool is_listing =
	    req->keys == NULL && !req->origin_only && !req->unslashed;

	return is_listing && s->keys_only && store_lists_leases(s->e->st) &&
	       epoch != s->e->lists_leases_epoch;
}

static void request_values(struct scan *s)
{
	s->keys_only = false;
	s->limit = first_limit(s);
	send_request(s);
}

static bool server_lists_leases(struct scan *s, const struct etcd_call *c)
{
	Etcdserverpb__StatusResponse *m;

	/* Only some releases of 3.5 and 3.6 reserve their status for root. */
	if (c->err.status != KV_OK) {
		return strstr(c->err.text, "permission denied") != NULL;
	}
	return etcd_unpack(&etcdserverpb__status_response__descriptor,
			   &s->names, c->reply, c->reply_n, &m,
			   NULL) == KV_OK &&
	       etcd_version_lists_leases(m->version);
}

static void version_cb(struct etcd_call *c)
{
	struct scan *s = kv_container_of(c, struct scan, call);
	bool lists_leases = server_lists_leases(s, c);

	kv_free(c->reply);
	if (lists_leases) {
		s->e->lists_leases_epoch = c->epoch;
		send_request(s);
		return;
	}
	if (c->err.status == KV_OK) {
		s->e->omits_leases_epoch = c->epoch;
	}
	request_values(s);
}

/* Reads the page in the way that the server's version needs. */
static void request_with_leases(struct scan *s)
{
	Etcdserverpb__StatusRequest m = ETCDSERVERPB__STATUS_REQUEST__INIT;
	uint64_t epoch = s->e->client->epoch;

	/* A scan asks only once, even if its connection changes. */
	if (s->asked_version ||
	    (epoch != 0 && epoch == s->e->omits_leases_epoch)) {
		request_values(s);
		return;
	}
	s->asked_version = true;
	if (!etcd_call_send(s->e->client, &s->call,
			    "/etcdserverpb.Maintenance/Status", &m.base, false,
			    version_cb)) {
		end_no_memory(s);
	}
}

/* ---- the end of a call --------------------------------------------------- */

static void done_cb(struct etcd_call *c)
{
	struct scan *s = kv_container_of(c, struct scan, call);
	struct kv_err err = c->err;
	int rv = err.status;

	if (rv == KV_DENIED && c->remedy == ETCD_REMEDY_APART &&
	    s->n_keys > 0) {
		take_denial(s);
		return;
	}
	if (rv != KV_OK) {
		if (retry_request(s)) {
			return;
		}
		if (rv == KV_HISTORY_LOST && s->e->at != 0) {
			explain_lost_view(s);
		} else {
			end_scan(s, &err);
		}
		return;
	}
	if (may_lack_leases(s, c->epoch)) {
		kv_free(c->reply);
		request_with_leases(s);
		return;
	}
	if (s->req->unslashed) {
		rv = take_unslashed(s, &err);
		kv_free(c->reply);
		end_scan(s, rv == KV_OK ? NULL : &err);
		return;
	}
	if (s->req->keys == NULL) {
		uint8_t *reply = c->reply;

		take_range(s);
		kv_free(reply);
		return;
	}
	rv = take_named(s, &err);
	kv_free(c->reply);
	if (rv != KV_OK) {
		end_scan(s, &err);
	} else {
		next_named(s);
	}
}

/* ---- requests ------------------------------------------------------------ */

static void fill_range(const struct scan *s, Etcdserverpb__RangeRequest *m)
{
	m->revision = (int64_t)s->revision;
	m->serializable = s->local;
	m->keys_only = s->keys_only || s->no_value;
}

static uint8_t *pack_range(struct scan *s, size_t *n)
{
	Etcdserverpb__RangeRequest m = ETCDSERVERPB__RANGE_REQUEST__INIT;
	struct etcd_range range;
	const struct etcd_near *near;
	struct slice end;

	if (!etcd_keys_range(&s->e->keys, &s->names, s->req->dir, s->req->after,
			     &range)) {
		return NULL;
	}
	s->last = slice_of(range.start.p, range.start.n - 1);
	near = s->req->after.n > 0 && s->tries == 0
		   ? etcd_scans_find(&s->e->scans, s->last)
		   : NULL;
	if (near != NULL) {
		s->near = *near;
	}
	end = etcd_near_end(&s->near, &s->names, s->last, range.end,
			    s->limit + s->limit / 2, s->tries);
	if (end.p == NULL) {
		return NULL;
	}
	s->is_near = !s->req->origin_only && end.p != range.end.p;
	fill_range(s, &m);
	m.key = etcd_bytes(range.start);
	if (!s->req->origin_only) {
		m.range_end = etcd_bytes(end);
	} /* otherwise this one name is read: old servers look at the whole
	     range, whatever the limit */
	m.limit = s->limit;
	return etcd_pack(&m.base, n);
}

/* The parts of a Txn for one named key. */
struct named {
	Etcdserverpb__RequestOp op;
	Etcdserverpb__RangeRequest range;
};

static uint8_t *pack_named(struct scan *s, size_t *n)
{
	Etcdserverpb__TxnRequest m = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__RequestOp **ops;
	struct named *parts;
	size_t i;

	parts = arena_alloc(&s->names, (s->n_keys + 1) * sizeof *parts);
	ops = arena_alloc(&s->names, (s->n_keys + 1) * sizeof(*ops));
	if (parts == NULL || ops == NULL) {
		return NULL;
	}
	for (i = 0; i < s->n_keys; i++) {
		struct slice key = etcd_keys_store(&s->e->keys, &s->names,
						   s->req->keys[s->at_key + i]);

		if (key.p == NULL) {
			return NULL;
		}
		etcdserverpb__range_request__init(&parts[i].range);
		etcdserverpb__request_op__init(&parts[i].op);
		fill_range(s, &parts[i].range);
		parts[i].range.key = etcd_bytes(key);
		if (parts[i].range.keys_only) {
			/* Otherwise etcd 3.7 answers from its index, which has
			 * no leases. For one key, the order makes no
			 * difference. */
			parts[i].range.sort_target =
			    ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE;
		}
		parts[i].op.request_case =
		    ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
		parts[i].op.request_range = &parts[i].range;
		ops[i] = &parts[i].op;
	}
	m.n_success = s->n_keys;
	m.success = ops;
	return etcd_pack(&m.base, n);
}

/* For names without a '/': the ranges before and after the names that begin
 * with '/'. */
static uint8_t *pack_unslashed(struct scan *s, size_t *n)
{
	static const uint8_t nul = 0;
	const struct etcd_keys *k = &s->e->keys;
	Etcdserverpb__TxnRequest m = ETCDSERVERPB__TXN_REQUEST__INIT;
	struct named parts[2];
	Etcdserverpb__RequestOp *ops[] = {&parts[0].op, &parts[1].op};
	struct etcd_range range;

	if (!etcd_keys_range(k, &s->names, slice_of(NULL, 0), slice_of(NULL, 0),
			     &range)) {
		return NULL;
	}
	for (size_t i = 0; i < KV_COUNT(parts); i++) {
		etcdserverpb__range_request__init(&parts[i].range);
		etcdserverpb__request_op__init(&parts[i].op);
		parts[i].range.revision = (int64_t)s->e->at;
		parts[i].range.limit = 1;
		parts[i].range.keys_only = true;
		parts[i].op.request_case =
		    ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
		parts[i].op.request_range = &parts[i].range;
	}
	m.success = ops;
	if (k->prefix.n > 0) {
		m.n_success = 1;
		parts[0].range.key =
		    etcd_bytes(slice_of(range.start.p + 1, range.start.n - 1));
		parts[0].range.range_end =
		    etcd_bytes(slice_of(range.end.p + 1, range.end.n - 1));
		return etcd_pack(&m.base, n);
	}
	m.n_success = 2;
	parts[0].range.key = etcd_bytes(slice_of(&nul, 1));
	parts[0].range.range_end = etcd_bytes(range.start);
	parts[1].range.key = etcd_bytes(range.end);
	parts[1].range.range_end = etcd_bytes(slice_of(&nul, 1));
	return etcd_pack(&m.base, n);
}

static void send_request(struct scan *s)
{
	struct etcd_call *c = &s->call;
	bool named = s->req->keys != NULL;

	memset(c, 0, sizeof *c);
	arena_reset(&s->names);
	if (s->req->unslashed) {
		c->path = "/etcdserverpb.KV/Txn";
		c->frame = pack_unslashed(s, &c->frame_n);
	} else if (named) {
		s->n_keys = KV_MIN(s->req->n_keys - s->at_key,
				   (size_t)s->e->st->caps.max_ops);
		s->n_keys = KV_MIN(s->n_keys, s->most_keys);
		c->max_reply = s->n_keys > 1 ? REFUSE_ABOVE : ETCD_MAX_PAIR;
		c->path = "/etcdserverpb.KV/Txn";
		c->frame = pack_named(s, &c->frame_n);
	} else {
		c->path = "/etcdserverpb.KV/Range";
		c->frame = pack_range(s, &c->frame_n);
		c->max_reply = s->limit > 1 ? KV_MAX(4 * bytes_wanted(s->req),
						     REFUSE_ABOVE)
					    : ETCD_MAX_PAIR;
	}
	if (c->frame == NULL) {
		end_no_memory(s);
		return;
	}
	c->stale_ok = s->local;
	c->done = done_cb;
	etcd_call_start(s->e->client, c);
}

static void limit_cb(struct etcd_call *call)
{
	struct scan *s = kv_container_of(call, struct scan, call);

	s->asked_limit = true;
	etcd_take_limit(s->e, call);
	send_request(s);
}

/* False: no memory. The caller frees s->page even then. */
static bool allocate_page(struct scan *s, const struct store_scan *req)
{
	s->page = store_page_new();
	if (s->page == NULL) {
		return false;
	}
	if (req->keys != NULL && !make_room(s->page, req->n_keys)) {
		return false;
	}
	return !req->unslashed || make_room(s->page, 1);
}

int etcd_scan(struct store *st, struct store_scan *req)
{
	struct scan *s;

	if (req->unslashed && etcd_of(st)->keys.raw) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "etcd: with raw_prefix no keys are left out");
	}
	s = kv_calloc(1, sizeof *s);
	if (s == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "etcd: no memory for a scan");
	}
	s->e = etcd_of(st);
	s->req = req;
	s->revision = pinned_revision(s);
	/* The proxy would answer from its cache, however old that is. */
	s->local = req->local && !s->e->client->is_proxy;
	s->keys_only = req->names_only;
	s->limit = first_limit(s);
	s->most_keys = SIZE_MAX;
	if (!allocate_page(s, req)) {
		store_page_free(s->page);
		kv_free(s);
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "etcd: no memory for a scan");
	}
	req->req.impl = s;
	if (etcd_needs_limit(s->e)) {
		if (!etcd_ask_limit(s->e, &s->call, limit_cb)) {
			end_no_memory(s);
		}
	} else if (may_lack_leases(s, s->e->client->epoch)) {
		request_with_leases(s);
	} else {
		send_request(s);
	}
	return KV_OK;
}

void etcd_scan_cancel(struct store_scan *req)
{
	struct scan *s = req->req.impl;
	struct kv_err err;

	if (s->span != NULL) {
		(void)etcd_span_cancel(s->span);
	} else if (!etcd_ttls_is_busy(&s->ttls)) {
		etcd_call_cancel(&s->call);
	}
	(void)kv_fail(&err, KV_CANCELED, "etcd: scan canceled");
	end_scan(s, &err);
}
