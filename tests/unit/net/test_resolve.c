/* test_resolve.c: store/net/resolve.h, with a getaddrinfo() that is played.
 *
 * A lookup blocks until the test answers it. Names outlive a case, so each case
 * has its own. */
#include <arpa/inet.h>
#include <netdb.h>
#include <semaphore.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include <setjmp.h>

#include <cmocka.h>

#include "store/base/status.h"
#include "store/net/resolve.h"
#include "tests/lib/loop.h"
#include "tests/lib/sweep.h"

/* No case waits for this time. */
#define LONG_MS ((uint64_t)3600 * 1000)
#define HOSTS_MAX 32

struct host {
	char name[16];
	atomic_uint lookups;
	sem_t asked;
	sem_t answered;
	_Atomic(const char *) address; /* NULL: the lookup fails */
	atomic_int failure;	       /* with this code */
};

/* Filled before the first lookup. */
static struct host hosts[HOSTS_MAX];

typeof(getaddrinfo) __real_getaddrinfo, __wrap_getaddrinfo;

int __wrap_getaddrinfo(const char *name, const char *port,
		       const struct addrinfo *hints, struct addrinfo **out)
{
	struct host *h = hosts;
	const char *address;

	if ((hints->ai_flags & AI_NUMERICHOST) != 0) {
		return __real_getaddrinfo(name, port, hints, out);
	}
	while (strcmp(h->name, name) != 0) {
		h++;
		PRE(h < hosts + HOSTS_MAX);
	}
	h->lookups++;
	(void)sem_post(&h->asked);
	(void)sem_wait(&h->answered);
	address = h->address;
	return address == NULL ? h->failure
			       : __real_getaddrinfo(address, port, hints, out);
}

static struct host *new_host(void)
{
	static size_t used;

	assert_true(used < HOSTS_MAX);
	hosts[used].failure = EAI_NONAME;
	return &hosts[used++];
}

/* Waits for a lookup of the host, and lets it end. */
static void answer(struct host *h, const char *address)
{
	assert_int_equal(sem_wait(&h->asked), 0);
	h->address = address;
	assert_int_equal(sem_post(&h->answered), 0);
}

struct request {
	struct resolve *resolve;
	bool done;
	struct resolved got;
};

static void done_cb(void *ctx, const struct resolved *r)
{
	struct request *q = ctx;

	assert_false(q->done);
	q->done = true;
	q->got = *r;
}

static void start(struct test_loop *l, struct request *q, const char *name,
		  uint64_t timeout_ms)
{
	*q = (struct request){0};
	q->resolve = resolve_start(l->sched, name, timeout_ms, done_cb, q);
	assert_non_null(q->resolve);
	assert_false(q->done);
}

/* `address` is NULL if there must be none. */
static void expect(struct test_loop *l, struct request *q, const char *address,
		   const char *trouble)
{
	char text[ADDRESS_TEXT_MAX];

	test_loop_until(l, &q->done);
	assert_string_equal(q->got.trouble, trouble);
	assert_int_equal(q->got.addresses.n, address == NULL ? 0 : 1);
	if (address != NULL) {
		assert_string_equal(address_text(q->got.addresses.all, text),
				    address);
	}
}

static void learn(struct test_loop *l, struct host *h, const char *address)
{
	struct request q;

	start(l, &q, h->name, LONG_MS);
	answer(h, address);
	expect(l, &q, address, "");
}

static void an_address_needs_no_lookup(void **state KV_UNUSED)
{
	static const char *const all[] = {"192.0.2.1", "2001:db8::1",
					  "fe80::1%lo"};
	struct test_loop l;
	struct request q;

	test_loop_open(&l);
	for (size_t i = 0; i < KV_COUNT(all); i++) {
		start(&l, &q, all[i], LONG_MS);
		expect(&l, &q, all[i], "");
	}
	test_loop_close(&l);
}

static void no_name_waits_for_another(void **state KV_UNUSED)
{
	struct host *dead[8];
	struct request waiting[KV_COUNT(dead)];
	struct test_loop l;

	test_loop_open(&l);
	for (size_t i = 0; i < KV_COUNT(dead); i++) {
		dead[i] = new_host();
		start(&l, &waiting[i], dead[i]->name, LONG_MS);
	}
	learn(&l, new_host(), "192.0.2.1");
	for (size_t i = 0; i < KV_COUNT(dead); i++) {
		assert_false(waiting[i].done);
		answer(dead[i], NULL);
		expect(&l, &waiting[i], NULL,
		       "the name lookup failed: unknown node or service");
	}
	test_loop_close(&l);
}

static void loops_share_one_lookup(void **state KV_UNUSED)
{
	struct host *h = new_host();
	struct test_loop a, b;
	struct request first, second;

	test_loop_open(&a);
	test_loop_open(&b);
	start(&a, &first, h->name, LONG_MS);
	start(&b, &second, h->name, LONG_MS);
	answer(h, "192.0.2.1");
	expect(&a, &first, "192.0.2.1", "");
	expect(&b, &second, "192.0.2.1", "");
	assert_int_equal(h->lookups, 1);
	test_loop_close(&a);
	test_loop_close(&b);
}

/* On a busy machine, a request may end before the answer has reached it. */
static void await_answer(struct test_loop *l, struct request *q, struct host *h,
			 const char *address)
{
	do {
		start(l, q, h->name, LONG_MS);
		h->address = address;
		assert_int_equal(sem_post(&h->answered), 0);
		test_loop_until(l, &q->done);
	} while (strstr(q->got.trouble, "timed out") != NULL);
}

static void each_request_asks_again(void **state KV_UNUSED)
{
	struct host *h = new_host();
	struct test_loop l;
	struct request q;

	test_loop_open(&l);
	learn(&l, h, "192.0.2.1");
	await_answer(&l, &q, h, "2001:db8::2");
	expect(&l, &q, "2001:db8::2", "");
	test_loop_close(&l);
}

static void a_failing_name_has_its_last_answer(void **state KV_UNUSED)
{
	struct host *h = new_host();
	struct test_loop l;
	struct request q;
	char text[128] = "refused";

	test_loop_open(&l);
	learn(&l, h, "192.0.2.1");
	start(&l, &q, h->name, LONG_MS);
	expect(&l, &q, "192.0.2.1", "the name lookup timed out");
	resolved_explain(&q.got, text, sizeof text);
	assert_string_equal(text, "refused (at its last known address; the "
				  "name lookup timed out)");
	h->failure = EAI_AGAIN;
	await_answer(&l, &q, h, NULL);
	expect(&l, &q, "192.0.2.1",
	       "the name lookup failed: temporary failure");
	test_loop_close(&l);
}

static void a_withdrawn_name_has_no_address(void **state KV_UNUSED)
{
	static const int answers[] = {EAI_NONAME, EAI_NODATA};
	struct test_loop l;
	struct request q;

	test_loop_open(&l);
	for (size_t i = 0; i < KV_COUNT(answers); i++) {
		struct host *h = new_host();

		learn(&l, h, "192.0.2.1");
		h->failure = answers[i];
		await_answer(&l, &q, h, NULL);
		assert_int_equal(q.got.addresses.n, 0);
		h->failure = EAI_AGAIN;
		await_answer(&l, &q, h, NULL);
		expect(&l, &q, NULL,
		       "the name lookup failed: temporary failure");
		await_answer(&l, &q, h, "192.0.2.2");
		expect(&l, &q, "192.0.2.2", "");
	}
	test_loop_close(&l);
}

static void a_lookup_outlives_its_loop(void **state KV_UNUSED)
{
	struct host *h = new_host();
	struct test_loop l;
	struct request late, canceled;

	sweep_begin();
	test_loop_open(&l);
	start(&l, &canceled, h->name, LONG_MS);
	resolve_cancel(canceled.resolve);
	start(&l, &late, h->name, 1);
	expect(&l, &late, NULL, "the name lookup timed out");
	test_loop_close(&l);
	sweep_end();
	assert_false(canceled.done);

	test_loop_open(&l);
	learn(&l, h, "192.0.2.1");
	assert_int_equal(h->lookups, 1);
	test_loop_close(&l);
}

static void a_request_is_canceled_after_its_answer(void **state KV_UNUSED)
{
	struct host *h = new_host();
	struct test_loop a, b;
	struct request canceled, witness;

	test_loop_open(&a);
	test_loop_open(&b);
	start(&a, &canceled, h->name, LONG_MS);
	start(&b, &witness, h->name, LONG_MS);
	answer(h, "192.0.2.1");
	expect(&b, &witness, "192.0.2.1", "");
	resolve_cancel(canceled.resolve);
	test_loop_close(&a);
	test_loop_close(&b);
	assert_false(canceled.done);
}

static int resolve_once(void *ctx)
{
	const struct host *h = ctx;
	struct request q = {0};
	struct test_loop l;

	test_loop_open(&l);
	if (l.sched != NULL) {
		q.resolve = resolve_start(l.sched, h->name, 1, done_cb, &q);
	}
	if (q.resolve != NULL) {
		test_loop_until(&l, &q.done);
	}
	test_loop_close(&l);
	return q.done ? KV_OK : KV_NO_MEMORY;
}

static void any_allocation_may_fail(void **state KV_UNUSED)
{
	assert_true(sweep_run(resolve_once, new_host()) >= 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_address_needs_no_lookup),
	    cmocka_unit_test(no_name_waits_for_another),
	    cmocka_unit_test(loops_share_one_lookup),
	    cmocka_unit_test(each_request_asks_again),
	    cmocka_unit_test(a_failing_name_has_its_last_answer),
	    cmocka_unit_test(a_withdrawn_name_has_no_address),
	    cmocka_unit_test(a_lookup_outlives_its_loop),
	    cmocka_unit_test(a_request_is_canceled_after_its_answer),
	    cmocka_unit_test(any_allocation_may_fail),
	};

	for (size_t i = 0; i < HOSTS_MAX; i++) {
		(void)snprintf(hosts[i].name, sizeof hosts[i].name, "h%zu.test",
			       i);
		(void)sem_init(&hosts[i].asked, 0, 0);
		(void)sem_init(&hosts[i].answered, 0, 0);
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
