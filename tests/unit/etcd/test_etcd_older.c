/* test_etcd_older.c: a watch of an etcd whose faults later versions do not have
 * any more, and which are hard to meet in time: one whose stream is behind its
 * reads, and one that compacts as a watch is made and leaves events out. And
 * three that have no nested transactions: one is too old to know them, one
 * refuses them, one takes them for nothing. And kine, which is refused, and
 * etcd 3.7, which lists names without their leases.
 *
 *   store --> played server: a few keys with their revisions, one watch
 */
#include "store/etcd/client/etcd_pb.h"
#include "store/etcd/etcd.h"
#include "store/etcd/watch/etcd_watch.h"
#include "tests/unit/etcd/test_etcd_played.h"

/* In [created, gone), or to this day. */
struct key {
	const char *name;
	int64_t created;
	int64_t modified;
	int64_t gone; /* 0: it is there */
};

#define HIDDEN_VERSION "3.5.28" /* only root may ask for it */

struct world {
	struct server s;
	struct store_registry registry;
	struct store *st;
	struct key keys[4];
	int64_t revision;
	int64_t compacted;
	int64_t compacts_to; /* when a watch is made; 0: it does not */
	const char *version;
	bool is_old;	     /* it is from before 3.3 */
	bool is_kine;	     /* its headers have only a revision */
	bool ignores_txns;   /* else it refuses them */
	const char *refusal; /* why */
	const char *code;    /* its gRPC code; NULL: 3 */
	size_t compares;     /* of the last transaction */
	char never[64];	     /* its operations of the other case */
	int64_t lease;	     /* of every key */
	unsigned values;     /* that were sent */
	bool reads_leases;   /* the last transaction would get them */
	unsigned txns;
	unsigned reads;	      /* at the present revision */
	unsigned counts;      /* reads that only count keys */
	unsigned barriers;    /* further watches on the watch's stream */
	bool refuses_barrier; /* the next one: the stream's token has expired */
	struct conn *conn;    /* the watch's */
	int32_t stream;
	struct reply *queue[16]; /* for it */
	size_t queued, sent;
	struct store_watch *watch;
	struct store_next next;
	bool done;
	bool closed;
};

static struct world *world; /* the server's callbacks know no other way */

/* ---- answers ------------------------------------------------------------- */

static ssize_t send_next(nghttp2_session *session KV_UNUSED,
			 int32_t id KV_UNUSED, uint8_t *buf, size_t cap,
			 uint32_t *flags KV_UNUSED,
			 nghttp2_data_source *source KV_UNUSED,
			 void *user KV_UNUSED)
{
	return world->sent == world->queued
		   ? NGHTTP2_ERR_DEFERRED
		   : send_reply(world->queue[world->sent++], buf, cap);
}

static Etcdserverpb__ResponseHeader header(void)
{
	Etcdserverpb__ResponseHeader h = ETCDSERVERPB__RESPONSE_HEADER__INIT;

	h.cluster_id = world->is_kine ? 0 : 7;
	h.revision = world->revision;
	return h;
}

static bool has_leases(const Etcdserverpb__RangeRequest *q)
{
	return !q->keys_only || strcmp(world->version, "3.7.1") != 0 ||
	       q->sort_target ==
		   ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE;
}

/* All keys lie in any range that is asked for. */
static void answer_range(struct conn *c, int32_t id,
			 const Etcdserverpb__RangeRequest *q)
{
	Etcdserverpb__RangeResponse m = ETCDSERVERPB__RANGE_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader h = header();
	Etcdserverpb__KeyValue kvs[KV_COUNT(world->keys)];
	Etcdserverpb__KeyValue *list[KV_COUNT(world->keys)];
	int64_t at = q->revision != 0 ? q->revision : world->revision;

	if (at < world->compacted) {
		respond_status(c, id, "11",
			       "etcdserver: mvcc: required revision has been "
			       "compacted");
		return;
	}
	world->reads += at == world->revision ? 1 : 0;
	world->counts += q->count_only ? 1 : 0;
	m.header = &h;
	m.kvs = list;
	for (size_t i = 0; i < KV_COUNT(world->keys); i++) {
		const struct key *k = &world->keys[i];

		if (k->name == NULL || k->created > at ||
		    (k->gone != 0 && k->gone <= at)) {
			continue;
		}
		etcdserverpb__key_value__init(&kvs[i]);
		kvs[i].key = etcd_bytes(slice_str(k->name));
		kvs[i].create_revision = k->created;
		kvs[i].mod_revision = k->modified;
		kvs[i].lease = has_leases(q) ? world->lease : 0;
		if (!q->keys_only) {
			kvs[i].value = etcd_bytes(slice_str("v"));
			world->values++;
		}
		list[m.count++] = &kvs[i];
	}
	m.n_kvs = q->count_only ? 0 : (size_t)m.count;
	answer_with(c, id, &m.base);
}

static void tell_watch(Etcdserverpb__WatchResponse *m)
{
	Etcdserverpb__ResponseHeader h = header();

	m->header = &h;
	assert_true(world->queued < KV_COUNT(world->queue));
	world->queue[world->queued++] = reply_new(&m->base);
	m->header = NULL;
}

static void send_on_stream(Etcdserverpb__WatchResponse *m)
{
	tell_watch(m);
	assert_int_equal(
	    nghttp2_session_resume_data(world->conn->session, world->stream),
	    0);
}

static void answer_barrier(void)
{
	Etcdserverpb__WatchResponse m = ETCDSERVERPB__WATCH_RESPONSE__INIT;

	m.created = 1;
	m.watch_id = ETCD_WATCH_ID + ++world->barriers;
	if (world->refuses_barrier) {
		world->refuses_barrier = false;
		m.canceled = 1;
		m.cancel_reason =
		    (char *)(uintptr_t)"etcdserver: permission denied";
	}
	send_on_stream(&m);
	if (m.canceled) {
		world->conn = NULL;
	}
}

static void answer_watch(struct conn *c, int32_t id)
{
	Etcdserverpb__WatchResponse m = ETCDSERVERPB__WATCH_RESPONSE__INIT;

	if (c == world->conn && id == world->stream) {
		answer_barrier();
		return;
	}
	if (world->compacts_to != 0) {
		world->compacted = world->compacts_to;
	}
	world->conn = c;
	world->stream = id;
	m.created = 1;
	m.watch_id = ETCD_WATCH_ID;
	tell_watch(&m);
	open_reply(c, id, (nghttp2_data_provider){{.ptr = NULL}, send_next});
}

static bool is_nested(const Etcdserverpb__TxnRequest *q)
{
	return q->n_failure == 1 &&
	       q->failure[0]->request_case ==
		   ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
}

/* "put KEY, read FROM END, ...", without the zero byte at an end. */
static void note_never(const Etcdserverpb__TxnRequest *q)
{
	size_t n = 0;

	world->never[0] = '\0';
	for (size_t i = 0; i < q->n_success; i++) {
		const Etcdserverpb__RequestOp *op = q->success[i];
		const Etcdserverpb__DeleteRangeRequest *d =
		    op->request_delete_range;
		const Etcdserverpb__RangeRequest *r = op->request_range;
		char *to = world->never + n;
		size_t room = sizeof world->never - n;

		if (op->request_case ==
		    ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT) {
			n += (size_t)snprintf(to, room, "put %.*s, ",
					      (int)op->request_put->key.len,
					      op->request_put->key.data);
		} else if (op->request_case ==
			   ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE) {
			n += (size_t)snprintf(to, room, "read %.*s %.*s, ",
					      (int)r->key.len, r->key.data,
					      (int)r->range_end.len,
					      r->range_end.data);
		} else {
			n += (size_t)snprintf(to, room, "delete %.*s %.*s, ",
					      (int)d->key.len, d->key.data,
					      (int)d->range_end.len,
					      d->range_end.data);
		}
		assert_true(n < sizeof world->never);
	}
}

/* A condition for leases: servers before 3.3 do not understand it, and say that
 * it holds. */
static void answer_lease(struct conn *c, int32_t id)
{
	Etcdserverpb__TxnResponse m = ETCDSERVERPB__TXN_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader h = header();

	m.header = &h;
	m.succeeded = world->is_old;
	answer_with(c, id, &m.base);
}

/* The answer of a server that has done nothing. */
static void answer_txn(struct conn *c, int32_t id)
{
	Etcdserverpb__TxnResponse m = ETCDSERVERPB__TXN_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader h = header();
	Etcdserverpb__ResponseOp nothing = ETCDSERVERPB__RESPONSE_OP__INIT;
	Etcdserverpb__ResponseOp *responses[] = {&nothing};

	world->txns++;
	if (!world->ignores_txns) {
		respond_status(c, id,
			       world->refusal == NULL ? "5"
			       : world->code == NULL  ? "3"
						      : world->code,
			       world->refusal == NULL
				   ? "etcdserver: key not found"
				   : world->refusal);
		return;
	}
	m.header = &h;
	m.succeeded = 1;
	m.responses = responses;
	m.n_responses = 1;
	answer_with(c, id, &m.base);
}

static void on_message(struct conn *c, int32_t id, const char *path,
		       const uint8_t *p, size_t n)
{
	Etcdserverpb__StatusResponse status =
	    ETCDSERVERPB__STATUS_RESPONSE__INIT;
	Etcdserverpb__RangeRequest *range;
	Etcdserverpb__TxnRequest *txn;
	struct arena a = {0};

	if (strcmp(path, "/etcdserverpb.KV/Range") == 0) {
		assert_int_equal(
		    etcd_unpack(&etcdserverpb__range_request__descriptor, &a, p,
				n, &range, NULL),
		    KV_OK);
		answer_range(c, id, range);
	} else if (strcmp(path, "/etcdserverpb.KV/Txn") == 0) {
		assert_int_equal(
		    etcd_unpack(&etcdserverpb__txn_request__descriptor, &a, p,
				n, &txn, NULL),
		    KV_OK);
		if (txn->n_compare == 1 &&
		    txn->compare[0]->target ==
			ETCDSERVERPB__COMPARE__COMPARE_TARGET__LEASE) {
			assert_int_equal(txn->n_success + txn->n_failure, 0);
			answer_lease(c, id);
		} else {
			world->compares = txn->n_compare;
			world->reads_leases =
			    txn->n_success == 1 &&
			    txn->success[0]->request_case ==
				ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE &&
			    has_leases(txn->success[0]->request_range);
			if (is_nested(txn)) {
				note_never(txn);
			}
			answer_txn(c, id);
		}
	} else if (strcmp(path, "/etcdserverpb.Watch/Watch") == 0) {
		answer_watch(c, id);
	} else if (strcmp(path, "/etcdserverpb.Auth/Authenticate") == 0) {
		respond_status(c, id, "9",
			       "etcdserver: authentication is not enabled");
	} else {
		assert_string_equal(path, "/etcdserverpb.Maintenance/Status");
		status.version = (char *)(uintptr_t)world->version;
		if (strcmp(world->version, HIDDEN_VERSION) == 0) {
			respond_status(c, id, "7",
				       "etcdserver: permission denied");
		} else {
			answer_with(c, id, &status.base);
		}
	}
	arena_free(&a);
}

/* The stream catches up: one event of the key's last change. */
static void send_event(const struct key *k)
{
	Etcdserverpb__WatchResponse m = ETCDSERVERPB__WATCH_RESPONSE__INIT;
	Etcdserverpb__Event e = ETCDSERVERPB__EVENT__INIT;
	Etcdserverpb__Event *events[] = {&e};
	Etcdserverpb__KeyValue kv = ETCDSERVERPB__KEY_VALUE__INIT;

	kv.key = etcd_bytes(slice_str(k->name));
	kv.create_revision = k->created;
	kv.mod_revision = k->modified;
	if (k->gone != 0) {
		e.type = ETCDSERVERPB__EVENT__EVENT_TYPE__DELETE;
		kv.create_revision = 0;
		kv.mod_revision = k->gone;
	}
	e.kv = &kv;
	m.events = events;
	m.n_events = 1;
	send_on_stream(&m);
	conn_flush(world->conn);
}

/* ---- surroundings -------------------------------------------------------- */

/* Revision 10, keys /a and /b; the watch goes on from `after`. */
static void world_open(struct world *w, uint64_t after)
{
	struct store_watch_params p = {.after = after};
	struct kv_err err = {0};
	char uri[64];

	memset(w, 0, sizeof *w);
	world = w;
	server_open(&w->s, NULL, 0);
	w->s.asked = on_message;
	w->revision = 10;
	w->version = "3.4.23";
	w->keys[0] = (struct key){"/a", 3, 3, 0};
	w->keys[1] = (struct key){"/b", 4, 4, 0};
	assert_int_equal(store_register(&w->registry, &store_etcd_ops, &err),
			 KV_OK);
	(void)snprintf(uri, sizeof uri, "etcd://127.0.0.1:%s", w->s.port);
	assert_int_equal(
	    store_open(&w->registry, w->s.loop.sched, uri, 0, &w->st, &err),
	    KV_OK);
	w->watch = store_watch_open(w->st, &p);
	assert_non_null(w->watch);
}

static void on_closed(void *ctx)
{
	((struct world *)ctx)->closed = true;
}

static void world_close(struct world *w)
{
	store_watch_close(w->watch);
	store_close(w->st, on_closed, w);
	test_loop_until(&w->s.loop, &w->closed);
	assert_int_equal(w->sent, w->queued);
	server_close(&w->s);
	store_registry_free(&w->registry);
}

static void on_next(struct store_next *req)
{
	((struct world *)req->data)->done = true;
}

static void start_pull(struct world *w, uint64_t want)
{
	w->done = false;
	w->next = (struct store_next){.want = want, .cb = on_next, .data = w};
	assert_int_equal(store_watch_next(w->watch, &w->next), KV_OK);
}

static struct store_batch *pull(struct world *w, uint64_t want)
{
	start_pull(w, want);
	test_loop_until(&w->s.loop, &w->done);
	return w->next.batch;
}

/* ---- tests --------------------------------------------------------------- */

/* The store has moved to revision 12 by `keys`, and the stream has not told. A
 * progress report for 12 must not come before the events do. */
static void progress_report_waits_for(const struct key *keys, size_t n)
{
	struct world w;
	struct store_batch *b;

	world_open(&w, 0);
	b = pull(&w, 0);
	assert_non_null(b);
	assert_true(b->init);
	assert_int_equal(b->index, 10);
	store_batch_free(b);
	for (size_t i = 0; i < n; i++) {
		w.keys[i] = keys[i];
	}
	w.revision = 12;
	w.reads = 0;
	start_pull(&w, 12);
	while (w.reads < 3 && !w.done) {
		(void)uv_run(&w.s.loop.uv, UV_RUN_ONCE);
	}
	assert_false(w.done);
	for (size_t i = 0; i < n; i++) {
		if (keys[i].gone > 10 || keys[i].modified > 10) {
			send_event(&keys[i]);
		}
	}
	test_loop_until(&w.s.loop, &w.done);
	assert_int_equal(w.next.err.status, KV_OK);
	assert_true(w.next.batch->n > 0);
	store_batch_free(w.next.batch);
	world_close(&w);
}

static void a_progress_report_waits_for_a_delete(void **state)
{
	static const struct key keys[] = {{"/a", 3, 3, 12}};

	(void)state;
	progress_report_waits_for(keys, KV_COUNT(keys));
}

static void a_progress_report_waits_for_a_put(void **state)
{
	static const struct key keys[] = {{"/a", 3, 12, 0}};

	(void)state;
	progress_report_waits_for(keys, KV_COUNT(keys));
}

/* As many keys as before, and not the same ones. */
static void a_progress_report_waits_for_an_exchange(void **state)
{
	static const struct key keys[] = {
	    {"/a", 3, 3, 11}, {"/b", 4, 4, 0}, {"/c", 12, 12, 0}};

	(void)state;
	progress_report_waits_for(keys, KV_COUNT(keys));
}

/* Others wrote elsewhere: nothing is on its way, and reads prove it. */
static void a_progress_report_comes_where_nothing_moved(void **state)
{
	struct world w;
	struct store_batch *b;

	(void)state;
	world_open(&w, 0);
	store_batch_free(pull(&w, 0));
	w.revision = 15;
	b = pull(&w, 15);
	assert_non_null(b);
	assert_int_equal(b->n, 0);
	assert_int_equal(b->index, 15);
	store_batch_free(b);
	world_close(&w);
}

/* A key that reads at revision 5 and at 10 do not show. */
static const struct key brief_key = {"/c", 6, 6, 7};

static void send_brief_key(void)
{
	struct key created = brief_key;

	created.gone = 0;
	send_event(&created);
	send_event(&brief_key);
}

/* The user may have copied the key before it saved its position. */
static void a_progress_report_waits_for_the_replay(void **state)
{
	struct store_batch *b;
	struct world w;

	(void)state;
	world_open(&w, 5);
	w.keys[2] = brief_key;
	store_batch_free(pull(&w, 0));
	start_pull(&w, 10);
	while (w.barriers < 2 && !w.done) {
		(void)uv_run(&w.s.loop.uv, UV_RUN_ONCE);
	}
	assert_false(w.done);
	send_brief_key();
	test_loop_until(&w.s.loop, &w.done);
	b = w.next.batch;
	if (b->index < 7) {
		store_batch_free(b);
		b = pull(&w, 10);
	}
	assert_int_equal(b->changes[b->n - 1].action, STORE_DELETE);
	store_batch_free(b);
	b = pull(&w, 10);
	assert_int_equal(b->index, 10);
	store_batch_free(b);
	world_close(&w);
}

/* The user may have read the key while the stream was late. */
static void events_that_a_proof_has_passed_end_the_watch(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, 5);
	w.revision = 5;
	store_batch_free(pull(&w, 0));
	w.keys[2] = brief_key;
	w.revision = 10;
	store_batch_free(pull(&w, 10));
	assert_int_equal(w.barriers, 0); /* there was nothing to replay */
	send_brief_key();
	w.keys[0].modified = w.revision = 11;
	send_event(&w.keys[0]);
	assert_null(pull(&w, 0));
	assert_int_equal(w.next.err.status, KV_HISTORY_LOST);
	world_close(&w);
}

static void a_refused_barrier_does_not_end_the_watch(void **state)
{
	struct store_batch *b;
	struct world w;

	(void)state;
	world_open(&w, 5);
	store_batch_free(pull(&w, 0));
	w.refuses_barrier = true;
	b = pull(&w, 10);
	assert_false(w.refuses_barrier);
	assert_non_null(b);
	assert_int_equal(b->index, 10);
	store_batch_free(b);
	world_close(&w);
}

/* The history from 5 on was there when the watch was about to be made, and is
 * not by the time it stands: what came between is never told. */
static void a_compaction_as_the_watch_opens_is_noticed(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, 5);
	w.compacts_to = 8;
	assert_null(pull(&w, 0));
	assert_int_equal(w.next.err.status, KV_HISTORY_LOST);
	world_close(&w);
	/* One that leaves that revision alone does no harm. */
	world_open(&w, 5);
	w.compacts_to = 5;
	store_batch_free(pull(&w, 0));
	assert_int_equal(w.next.err.status, KV_OK);
	world_close(&w);
}

/* The server looks at each key to count them. So this is done once, and only if
 * the watch must prove that it has missed nothing. */
static void keys_are_counted_when_it_matters(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, 0);
	store_batch_free(pull(&w, 0));
	assert_int_equal(w.counts, 0);
	for (w.revision = 15; w.revision < 18; w.revision++) {
		store_batch_free(pull(&w, (uint64_t)w.revision));
		assert_int_equal(w.next.err.status, KV_OK);
		assert_int_equal(w.counts, 1);
	}
	world_close(&w);
	/* It is too late: a delete may be on its way, or not. */
	world_open(&w, 0);
	store_batch_free(pull(&w, 0));
	w.revision = 15;
	w.compacted = 14;
	assert_null(pull(&w, 15));
	assert_int_equal(w.next.err.status, KV_HISTORY_LOST);
	world_close(&w);
}

static void on_written(struct store_write *req)
{
	((struct world *)req->data)->done = true;
}

/* Sends a loose write. Its operations end with `op`, and the store allows
 * `left` of them from then on; 0: no such writes any more. */
static void write_loose_to(struct world *w, struct store *st, int status,
			   int op, uint32_t left)
{
	enum { N = 129 };
	static struct store_op ops[N];
	static char keys[N][8];
	struct store_write req = {.ops = ops, .n_ops = N, .loose = true};

	for (size_t i = 0; i < N; i++) {
		(void)snprintf(keys[i], sizeof keys[i], "/%zu", i);
		ops[i] = (struct store_op){.key = slice_str(keys[i])};
	}
	assert_true(store_capabilities(st)->max_loose >= N);
	w->done = false;
	req.cb = on_written;
	req.data = w;
	assert_int_equal(store_write(st, &req), KV_OK);
	test_loop_until(&w->s.loop, &w->done);
	assert_int_equal(req.err.status, status);
	for (size_t i = 0; i < N; i++) {
		assert_int_equal(ops[i].status, op);
	}
	assert_int_equal(store_capabilities(st)->max_loose, left);
}

static void write_loose(struct world *w, int status, int op)
{
	write_loose_to(w, w->st, status, op, 0);
}

static void a_server_may_refuse_nested_transactions(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, 0);
	write_loose(&w, KV_TOO_LARGE, KV_CANCELED);
	assert_int_equal(w.txns, 1);
	world_close(&w);
}

/* It would do a part of the write, or crash. */
static void an_old_server_gets_no_nested_transactions(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, 0);
	w.is_old = true;
	write_loose(&w, KV_TOO_LARGE, KV_CANCELED);
	assert_int_equal(w.txns, 0);
	world_close(&w);
}

static void a_server_may_ignore_nested_transactions(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, 0);
	w.ignores_txns = true;
	write_loose(&w, KV_UNKNOWN_OUTCOME, KV_UNKNOWN_OUTCOME);
	world_close(&w);
}

/* A store of the played server with these options. */
static struct store *open_with(struct world *w, const char *options)
{
	struct kv_err err = {0};
	struct store *st;
	char uri[96];

	(void)snprintf(uri, sizeof uri, "etcd://127.0.0.1:%s?%s", w->s.port,
		       options);
	assert_int_equal(
	    store_open(&w->registry, w->s.loop.sched, uri, 0, &st, &err),
	    KV_OK);
	return st;
}

static void close_store(struct world *w, struct store *st)
{
	store_close(st, on_closed, w);
	test_loop_until(&w->s.loop, &w->closed);
	w->closed = false;
}

/* Without nested transactions, a plain one may be as large as the user says,
 * until the server refuses it. */
static void a_server_may_take_less_than_the_user_says(void **state)
{
	struct store *st;
	struct world w;

	(void)state;
	world_open(&w, 0);
	w.is_old = true;
	w.refusal = "etcdserver: too many operations in txn request";
	st = open_with(&w, "max_txn_ops=500");
	write_loose_to(&w, st, KV_TOO_LARGE, KV_CANCELED, 500);
	assert_int_equal(w.txns, 0);
	write_loose_to(&w, st, KV_TOO_LARGE, KV_CANCELED, 0);
	assert_int_equal(w.txns, 1);
	assert_int_equal(store_capabilities(st)->max_ops, 128);
	close_store(&w, st);
	world_close(&w);
}

/* The server may not check a user's rights within nested transactions. So the
 * operations that are never done name all that the write touches. A user
 * without a right to the whole range sends smaller writes. */
static void a_user_needs_the_right_to_the_range(void **state)
{
	struct store *st;
	struct world w;

	(void)state;
	world_open(&w, 0);
	w.refusal = "etcdserver: permission denied";
	w.code = "7";
	write_loose_to(&w, w.st, KV_DENIED, KV_CANCELED, 3844);
	assert_string_equal(w.never, "put /0, ");
	st = open_with(&w, "user=u");
	write_loose_to(&w, st, KV_TOO_LARGE, KV_CANCELED, 0);
	assert_string_equal(w.never, "put /0, read /0 /99, delete /0 /99, ");
	close_store(&w, st);
	world_close(&w);
}

/* A plain transaction needs rights to the keys alone. */
static void a_user_may_send_large_transactions(void **state)
{
	struct store *st;
	struct world w;

	(void)state;
	world_open(&w, 0);
	st = open_with(&w, "user=u&max_txn_ops=500");
	assert_int_equal(store_capabilities(st)->max_loose, 500);
	close_store(&w, st);
	world_close(&w);
}

/* Writes three keys where a scan has seen none. The server refuses all. */
static void write_in_gap(struct world *w)
{
	struct store_op ops[3] = {{.key = slice_str("/b")},
				  {.key = slice_str("/a")},
				  {.key = slice_str("/c")}};
	struct store_write req = {.ops = ops, .n_ops = 3, .in_gap = true};

	for (size_t i = 0; i < KV_COUNT(ops); i++) {
		ops[i].guard = STORE_GUARD_ABSENT;
	}
	w->done = false;
	w->txns = 0;
	req.cb = on_written;
	req.data = w;
	assert_int_equal(store_write(w->st, &req), KV_OK);
	test_loop_until(&w->s.loop, &w->done);
	assert_int_equal(req.err.status, KV_DENIED);
}

/* The user may have rights to these keys, and not to all between them. */
static void a_denied_range_is_guarded_key_by_key(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, 0);
	w.refusal = "etcdserver: permission denied";
	w.code = "7";
	write_in_gap(&w);
	assert_int_equal(w.txns, 2);
	assert_int_equal(w.compares, 3);
	write_in_gap(&w);
	assert_int_equal(w.txns, 1);
	world_close(&w);
}

/* It would guard the first key alone. */
static void an_old_server_guards_no_range(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, 0);
	w.is_old = true;
	w.refusal = "etcdserver: permission denied";
	w.code = "7";
	write_in_gap(&w);
	assert_int_equal(w.txns, 1);
	assert_int_equal(w.compares, 3);
	world_close(&w);
}

static void on_scan(struct store_scan *req)
{
	((struct world *)req->data)->done = true;
}

static void assert_names_kine(const struct kv_err *err)
{
	if (strstr(err->text, "this server is kine") == NULL) {
		fail_msg("%s", err->text);
	}
	assert_int_equal(kv_status_class(err->status), KV_CLASS_FATAL);
}

/* Its pages look like any others, but may skip keys. */
static void kine_is_refused_by_name(void **state)
{
	struct slice key = slice_str("/a");
	struct store_scan scans[] = {{.n_keys = 0},
				     {.keys = &key, .n_keys = 1}};
	struct world w;

	(void)state;
	world_open(&w, 0);
	w.is_kine = true;
	w.refusal = "etcdserver: unsupported operations in txn request";
	for (size_t i = 0; i < KV_COUNT(scans); i++) {
		w.done = false;
		scans[i].cb = on_scan;
		scans[i].data = &w;
		assert_int_equal(store_scan(w.st, &scans[i]), KV_OK);
		test_loop_until(&w.s.loop, &w.done);
		assert_names_kine(&scans[i].err);
	}
	start_pull(&w, 0);
	test_loop_until(&w.s.loop, &w.done);
	assert_names_kine(&w.next.err);
	write_loose_to(&w, w.st, KV_BACKEND_NOT_SUPPORTED, KV_CANCELED, 3844);
	world_close(&w);
}

static void scan_names(struct world *w, struct store *st,
		       struct store_scan *scan)
{
	w->done = false;
	scan->names_only = true;
	scan->cb = on_scan;
	scan->data = w;
	assert_int_equal(store_scan(st, scan), KV_OK);
	test_loop_until(&w->s.loop, &w->done);
}

static void expect_leases_with_names(const char *version, bool reads_values)
{
	struct slice key = slice_str("/a");
	struct store_scan named = {.keys = &key, .n_keys = 1};
	struct kv_err err = {0};
	struct store *st;
	struct world w;
	char uri[64];

	world_open(&w, 0);
	w.version = version;
	w.lease = 5;
	(void)snprintf(uri, sizeof uri, "etcd://127.0.0.1:%s", w.s.port);
	assert_int_equal(store_open(&w.registry, w.s.loop.sched, uri,
				    STORE_LEASES, &st, &err),
			 KV_OK);
	/* The second listing finds the connection open. */
	for (int i = 0; i < 2; i++) {
		struct store_scan listing = {0};

		scan_names(&w, st, &listing);
		assert_int_equal(listing.err.status, KV_OK);
		assert_int_equal(listing.page->n, 2);
		assert_true(listing.page->pairs[0].leased);
		assert_int_equal(listing.page->pairs[0].value.n, 0);
		store_page_free(listing.page);
	}
	assert_int_equal(w.values > 0, reads_values);
	scan_names(&w, w.st, &named);
	assert_true(w.reads_leases);
	close_store(&w, st);
	world_close(&w);
}

static void names_come_with_their_leases(void **state KV_UNUSED)
{
	expect_leases_with_names("3.6.14", false);
	expect_leases_with_names(HIDDEN_VERSION, false);
	expect_leases_with_names("3.7.1", true);
	expect_leases_with_names("", true);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_progress_report_waits_for_a_delete),
	    cmocka_unit_test(a_progress_report_waits_for_a_put),
	    cmocka_unit_test(a_progress_report_waits_for_an_exchange),
	    cmocka_unit_test(a_progress_report_comes_where_nothing_moved),
	    cmocka_unit_test(a_progress_report_waits_for_the_replay),
	    cmocka_unit_test(events_that_a_proof_has_passed_end_the_watch),
	    cmocka_unit_test(a_refused_barrier_does_not_end_the_watch),
	    cmocka_unit_test(a_compaction_as_the_watch_opens_is_noticed),
	    cmocka_unit_test(keys_are_counted_when_it_matters),
	    cmocka_unit_test(a_server_may_refuse_nested_transactions),
	    cmocka_unit_test(an_old_server_gets_no_nested_transactions),
	    cmocka_unit_test(a_server_may_ignore_nested_transactions),
	    cmocka_unit_test(a_server_may_take_less_than_the_user_says),
	    cmocka_unit_test(a_user_needs_the_right_to_the_range),
	    cmocka_unit_test(a_user_may_send_large_transactions),
	    cmocka_unit_test(a_denied_range_is_guarded_key_by_key),
	    cmocka_unit_test(an_old_server_guards_no_range),
	    cmocka_unit_test(kine_is_refused_by_name),
	    cmocka_unit_test(names_come_with_their_leases),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
