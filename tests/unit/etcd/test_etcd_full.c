/* test_etcd_full.c: etcd answers "database space exceeded" both to a write that
 * it refuses and to one that it has done. A real server does the latter only by
 * chance, so it is played here.
 */
#include "store/etcd/etcd.h"
#include "tests/unit/etcd/test_etcd_played.h"

#define MOST 200
#define REVISION 10

struct world {
	struct server s;
	struct store_registry registry;
	struct store *st;
	/* What each key has after the write. Revision 0: it does not exist. */
	int64_t revision;
	const char *value;
	bool refuses_reads;
	struct store_op ops[MOST];
	char keys[MOST][24];
	struct store_write write;
	bool done;
};

static struct world *world; /* for the server's callback */

static void answer_reads(struct conn *c, int32_t id, size_t n)
{
	Etcdserverpb__TxnResponse m = ETCDSERVERPB__TXN_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader h = ETCDSERVERPB__RESPONSE_HEADER__INIT;
	Etcdserverpb__ResponseOp op = ETCDSERVERPB__RESPONSE_OP__INIT;
	Etcdserverpb__RangeResponse range = ETCDSERVERPB__RANGE_RESPONSE__INIT;
	Etcdserverpb__KeyValue kv = ETCDSERVERPB__KEY_VALUE__INIT;
	Etcdserverpb__KeyValue *kvs = &kv;
	Etcdserverpb__ResponseOp *ops[MOST];

	assert_true(n <= 128);
	h.cluster_id = 7;
	h.revision = REVISION;
	kv.mod_revision = world->revision;
	kv.value = etcd_bytes(slice_str(world->value));
	range.kvs = &kvs;
	range.n_kvs = world->revision == 0 ? 0 : 1;
	op.response_case = ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE;
	op.response_range = &range;
	for (size_t i = 0; i < n; i++) {
		ops[i] = &op;
	}
	m.header = &h;
	m.responses = ops;
	m.n_responses = n;
	answer_with(c, id, &m.base);
}

static void on_message(struct conn *c, int32_t id, const char *path,
		       const uint8_t *p, size_t n)
{
	Etcdserverpb__TxnRequest *txn = NULL;
	struct arena a = {0};

	if (strcmp(path, "/etcdserverpb.KV/Txn") == 0) {
		assert_int_equal(
		    etcd_unpack(&etcdserverpb__txn_request__descriptor, &a, p,
				n, &txn, NULL),
		    KV_OK);
	}
	if (txn != NULL && txn->n_failure == 0 && !world->refuses_reads) {
		answer_reads(c, id, txn->n_success);
	} else {
		respond_status(c, id, "8",
			       "etcdserver: mvcc: database space exceeded");
	}
	arena_free(&a);
}

static void on_closed(void *ctx)
{
	((struct world *)ctx)->done = true;
}

static void on_written(struct store_write *req)
{
	on_closed(req->data);
}

static void on_read(struct store_single *req)
{
	on_closed(req->data);
}

static void await_done(struct world *w)
{
	w->done = false;
	test_loop_until(&w->s.loop, &w->done);
}

static int set_up(void **state)
{
	struct kv_err err = {0};
	char uri[64];

	*state = world = calloc(1, sizeof *world);
	assert_non_null(world);
	server_open(&world->s, NULL, 0);
	world->s.asked = on_message;
	world->value = "old";
	assert_int_equal(
	    store_register(&world->registry, &store_etcd_ops, &err), KV_OK);
	(void)snprintf(uri, sizeof uri, "etcd://127.0.0.1:%s", world->s.port);
	return store_open(&world->registry, world->s.loop.sched, uri, 0,
			  &world->st, &err);
}

static int tear_down(void **state)
{
	struct world *w = *state;

	store_close(w->st, on_closed, w);
	await_done(w);
	server_close(&w->s);
	store_registry_free(&w->registry);
	free(w);
	return 0;
}

/* Writes n keys, and checks the result. A guard of a version names 5. */
static void expect(struct world *w, enum store_op_kind kind,
		   enum store_guard guard, size_t n, int status)
{
	bool unknown = status == KV_UNKNOWN_OUTCOME;

	for (size_t i = 0; i < n; i++) {
		(void)snprintf(w->keys[i], sizeof w->keys[i], "/%zu", i);
		w->ops[i] = (struct store_op){.kind = kind,
					      .guard = guard,
					      .expect.a = 5,
					      .key = slice_str(w->keys[i]),
					      .value = slice_str("new")};
	}
	w->write = (struct store_write){.ops = w->ops,
					.n_ops = n,
					.loose = n > 128,
					.cb = on_written,
					.data = w};
	assert_int_equal(store_write(w->st, &w->write), KV_OK);
	await_done(w);
	assert_int_equal(w->write.err.status, status);
	assert_non_null(strstr(w->write.err.text, "database space exceeded"));
	assert_int_equal(w->write.settled, unknown && !w->refuses_reads);
	for (size_t i = 0; i < n; i++) {
		assert_int_equal(w->ops[i].status,
				 unknown || kind == STORE_OP_PUT ? status
								 : KV_CANCELED);
	}
}

static void a_write_that_left_no_trace_was_refused(void **state)
{
	struct world *w = *state;

	expect(w, STORE_OP_PUT, STORE_GUARD_ABSENT, 3, KV_NO_SPACE);
	expect(w, STORE_OP_PUT, STORE_GUARD_ABSENT, MOST, KV_NO_SPACE);
	w->revision = 5;
	expect(w, STORE_OP_PUT, STORE_GUARD_VERSION, MOST, KV_NO_SPACE);
	expect(w, STORE_OP_PUT, STORE_GUARD_NONE, 1, KV_NO_SPACE);
	expect(w, STORE_OP_DELETE, STORE_GUARD_VERSION, 3, KV_NO_SPACE);
}

static void a_write_that_shows_may_have_been_done(void **state)
{
	struct world *w = *state;

	expect(w, STORE_OP_DELETE, STORE_GUARD_VERSION, 3, KV_UNKNOWN_OUTCOME);
	w->revision = REVISION;
	w->value = "new";
	expect(w, STORE_OP_PUT, STORE_GUARD_ABSENT, 3, KV_UNKNOWN_OUTCOME);
	expect(w, STORE_OP_PUT, STORE_GUARD_VERSION, MOST, KV_UNKNOWN_OUTCOME);
	expect(w, STORE_OP_PUT, STORE_GUARD_NONE, 1, KV_UNKNOWN_OUTCOME);
}

static void what_is_older_than_the_write_does_not_count(void **state)
{
	struct world *w = *state;
	struct store_single read = {
	    .key = slice_str("/0"), .cb = on_read, .data = w};

	assert_int_equal(store_exists(w->st, &read), KV_OK);
	await_done(w);
	assert_int_equal(read.err.status, KV_OK);
	store_single_free(&read);
	w->revision = REVISION;
	w->value = "new";
	expect(w, STORE_OP_PUT, STORE_GUARD_NONE, 1, KV_NO_SPACE);
	expect(w, STORE_OP_PUT, STORE_GUARD_ABSENT, 3, KV_NO_SPACE);
	/* The guards of all keys that are read fail. Others may have held. */
	expect(w, STORE_OP_PUT, STORE_GUARD_ABSENT, MOST, KV_UNKNOWN_OUTCOME);
}

static void without_a_read_nothing_is_known(void **state)
{
	struct world *w = *state;

	w->refuses_reads = true;
	expect(w, STORE_OP_PUT, STORE_GUARD_ABSENT, 3, KV_UNKNOWN_OUTCOME);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    T(a_write_that_left_no_trace_was_refused),
	    T(a_write_that_shows_may_have_been_done),
	    T(what_is_older_than_the_write_does_not_count),
	    T(without_a_read_nothing_is_known),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
