/* test_web.c: the HTTP server over socket pairs: answers now, later and never
 * read; clients that go away; the end with requests under way; bounds. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/admin/web.h"
#include "tests/lib/loop.h"

#define MIB ((size_t)1024 * 1024)

struct world {
	struct test_loop loop;
	struct sched_timer running; /* the server alone does not turn a loop */
	struct web *web;
	struct web_request *held; /* asked, and not answered yet */
	size_t answer_n;	  /* 0: hold the request back */
	unsigned asked;
	bool closed;
};

static void answer(struct web_request *q, size_t n)
{
	char *text = kv_malloc(n);

	memset(text, 'x', n);
	web_answer(
	    q, &(struct web_reply){
		   .status = 200, .type = "text/plain", .text = text, .n = n});
}

static void check_cb(struct web_request *q, void *ctx)
{
	(void)ctx;
	if (strcmp(web_path(q), "/refused") == 0) {
		web_answer(q, &(struct web_reply){.status = 401,
						  .type = "text/plain",
						  .text = kv_strdup("no"),
						  .n = 2});
	}
}

static void ask_cb(struct web_request *q, void *ctx)
{
	struct world *w = ctx;

	w->asked++;
	if (w->answer_n == 0) {
		assert_null(w->held);
		w->held = q;
	} else {
		answer(q, w->answer_n);
	}
}

static void closed_cb(void *ctx)
{
	((struct world *)ctx)->closed = true;
}

static void late(struct sched_timer *t)
{
	(void)t;
	fail_msg("waited in vain");
}

static int open_world(struct world *w, unsigned max_connections)
{
	struct web_params p = {.max_connections = max_connections,
			       .max_body = 100,
			       .check = check_cb,
			       .ask = ask_cb,
			       .closed = closed_cb,
			       .ctx = w};
	struct kv_err err = {0};

	*w = (struct world){.answer_n = 5};
	test_loop_open(&w->loop);
	w->running.fire = late;
	sched_timer_start(w->loop.sched, &w->running, 120000);
	p.sched = w->loop.sched;
	return web_open(&p, &w->web, &err);
}

static void close_world(struct world *w)
{
	if (w->web != NULL) {
		web_close(w->web, true);
	}
	sched_timer_stop(&w->running);
	test_loop_close(&w->loop);
	assert_true(w->closed || w->web == NULL);
}

/* A client that has sent `text`. */
static int client(struct world *w, const char *text)
{
	int pair[2];

	assert_int_equal(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
	assert_int_equal(write(pair[0], text, strlen(text)), strlen(text));
	web_take(w->web, pair[1]);
	return pair[0];
}

/* Turns the loop until the client has got something or is cut off. Returns the
 * bytes, 0 at the end. */
static size_t reads(struct world *w, int fd, char *buf, size_t cap)
{
	ssize_t n;

	while ((n = recv(fd, buf, cap - 1, 0)) < 0) {
		if (errno != EAGAIN) {
			n = 0;
			break;
		}
		test_loop_turns(&w->loop, 1);
	}
	buf[n] = '\0';
	return (size_t)n;
}

static void expect(struct world *w, int fd, const char *status)
{
	char buf[2000];

	assert_int_not_equal(reads(w, fd, buf, sizeof buf), 0);
	assert_memory_equal(buf + 9, status, 3);
}

static bool is_cut(struct world *w, int fd)
{
	char buf[2000];

	return reads(w, fd, buf, sizeof buf) == 0;
}

#define GET "GET /a%2Fb HTTP/1.1\r\nHost: x\r\n\r\n"

static void test_answers(void **state)
{
	struct world w;
	int a;

	(void)state;
	assert_int_equal(open_world(&w, 10), KV_OK);
	a = client(&w, GET);
	expect(&w, a, "200");
	/* The same connection takes the next request. */
	assert_int_equal(write(a, GET, strlen(GET)), strlen(GET));
	expect(&w, a, "200");
	assert_int_equal(w.asked, 2);
	(void)close(a);
	a = client(&w, "GET /refused HTTP/1.1\r\nHost: x\r\n\r\n");
	expect(&w, a, "401");
	(void)close(a);
	/* A client that asks first is told at once. */
	a = client(&w, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 101\r\n"
		       "Expect: 100-continue\r\n\r\n");
	expect(&w, a, "413");
	(void)close(a);
	/* One that does not can send all of it, and then the next request. */
	a = client(&w, "POST /refused HTTP/1.1\r\nHost: x\r\n"
		       "Content-Length: 3\r\n\r\n");
	test_loop_turns(&w.loop, 10);
	assert_int_equal(write(a, "abc", 3), 3);
	expect(&w, a, "401");
	assert_int_equal(write(a, GET, strlen(GET)), strlen(GET));
	expect(&w, a, "200");
	assert_int_equal(w.asked, 3);
	close_world(&w);
}

static void test_later(void **state)
{
	struct world w;
	int a;

	(void)state;
	assert_int_equal(open_world(&w, 10), KV_OK);
	w.answer_n = 0;
	a = client(&w, GET);
	while (w.held == NULL) {
		test_loop_turns(&w.loop, 1);
	}
	assert_string_equal(web_path(w.held), "/a%2Fb");
	answer(w.held, 10);
	w.held = NULL;
	expect(&w, a, "200");
	/* The client goes before its answer comes. */
	assert_int_equal(write(a, GET, strlen(GET)), strlen(GET));
	while (w.held == NULL) {
		test_loop_turns(&w.loop, 1);
	}
	(void)close(a);
	test_loop_turns(&w.loop, 10);
	answer(w.held, 10);
	w.held = NULL;
	test_loop_turns(&w.loop, 10);
	close_world(&w);
}

/* The server ends while a request is being answered, and one has just come. */
static void test_end(void **state)
{
	struct world w;
	int a, b;

	(void)state;
	assert_int_equal(open_world(&w, 10), KV_OK);
	w.answer_n = 0;
	a = client(&w, GET);
	while (w.held == NULL) {
		test_loop_turns(&w.loop, 1);
	}
	b = client(&w, GET);
	web_close(w.web, true);
	w.web = NULL;
	assert_true(is_cut(&w, a));
	assert_true(is_cut(&w, b));
	answer(w.held, 10);
	close_world(&w);
	(void)close(a);
	(void)close(b);
}

/* A server that ends in good order answers what it has been asked. */
static void test_gentle_end(void **state)
{
	struct world w;
	int a, idle;

	(void)state;
	assert_int_equal(open_world(&w, 10), KV_OK);
	w.answer_n = 0;
	idle = client(&w, "GET /");
	a = client(&w, GET);
	while (w.held == NULL) {
		test_loop_turns(&w.loop, 1);
	}
	web_close(w.web, false);
	w.web = NULL;
	assert_true(is_cut(&w, idle));
	assert_false(w.closed);
	answer(w.held, 10);
	expect(&w, a, "200");
	assert_true(is_cut(&w, a));
	close_world(&w);
	assert_true(w.closed);
	(void)close(a);
	(void)close(idle);
}

/* With all connections taken, the one that has been idle for longest goes. */
static void test_many(void **state)
{
	struct world w;
	int fds[6];

	(void)state;
	assert_int_equal(open_world(&w, 5), KV_OK);
	for (int i = 0; i < 5; i++) {
		fds[i] = client(&w, "GET ");
	}
	/* The first one says something, so that the second one is the oldest.
	 */
	assert_int_equal(write(fds[0], "/ HTTP/1.1\r\nHost: x\r\n\r\n", 23),
			 23);
	expect(&w, fds[0], "200");
	fds[5] = client(&w, GET);
	expect(&w, fds[5], "200");
	assert_true(is_cut(&w, fds[1]));
	assert_int_equal(write(fds[0], GET, strlen(GET)), strlen(GET));
	expect(&w, fds[0], "200");
	for (int i = 0; i < 6; i++) {
		(void)close(fds[i]);
	}
	close_world(&w);
}

/* Answers that nobody reads do not add up: old ones are dropped. */
static void test_unread(void **state)
{
	struct world w;
	int fds[10];
	char buf[65536];
	size_t n, all = 0;

	(void)state;
	assert_int_equal(open_world(&w, 20), KV_OK);
	w.answer_n = 5 * MIB;
	for (int i = 0; i < 10; i++) {
		fds[i] = client(&w, GET);
		while (w.asked <= (unsigned)i) {
			test_loop_turns(&w.loop, 1);
		}
		test_loop_turns(&w.loop, 10);
	}
	while ((n = reads(&w, fds[0], buf, sizeof buf)) > 0) {
		all += n;
	}
	assert_true(all < 5 * MIB);
	for (all = 0; all < 5 * MIB; all += n) {
		n = reads(&w, fds[9], buf, sizeof buf);
		assert_int_not_equal(n, 0);
	}
	for (int i = 0; i < 10; i++) {
		(void)close(fds[i]);
	}
	close_world(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_answers), cmocka_unit_test(test_later),
	    cmocka_unit_test(test_end),	    cmocka_unit_test(test_gentle_end),
	    cmocka_unit_test(test_many),    cmocka_unit_test(test_unread),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
