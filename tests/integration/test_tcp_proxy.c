/* test_tcp_proxy.c: the line that other tests measure and break things with:
 * nothing is lost or mixed up, and it holds back what it should.
 *
 *   client --> proxy --> server        both ends are this test's
 *
 * Times are only ever asserted as "not before".
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/fixtures/tcp_proxy.h"
#include "tests/fixtures/temp.h"

struct line {
	struct tcp_proxy proxy;
	int listener;
};

/* One connection through the line. */
struct ends {
	int client;
	int server;
};

static int open_socket(void)
{
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_true(fd >= 0);
	return fd;
}

static struct sockaddr_in at_port(int port)
{
	return (struct sockaddr_in){.sin_family = AF_INET,
				    .sin_port = htons((uint16_t)port),
				    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static void line_open(struct line *l)
{
	struct sockaddr_in at;
	int port, on = 1;

	temp_ports(&port, 1);
	at = at_port(port);
	l->listener = open_socket();
	/* An earlier test may have left the port in TIME_WAIT. */
	assert_int_equal(
	    setsockopt(l->listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on),
	    0);
	assert_int_equal(bind(l->listener, (struct sockaddr *)&at, sizeof at),
			 0);
	assert_int_equal(listen(l->listener, 8), 0);
	tcp_proxy_start(&l->proxy, port);
}

static void line_close(struct line *l)
{
	tcp_proxy_end(&l->proxy);
	(void)close(l->listener);
}

static struct ends ends_open(struct line *l)
{
	struct sockaddr_in at = at_port(l->proxy.port);
	struct ends e = {.client = open_socket()};

	assert_int_equal(connect(e.client, (struct sockaddr *)&at, sizeof at),
			 0);
	e.server = accept(l->listener, NULL, NULL);
	assert_true(e.server >= 0);
	return e;
}

static void ends_close(struct ends *e)
{
	(void)close(e->client);
	(void)close(e->server);
}

static void send_all(int fd, const void *p, size_t n)
{
	assert_int_equal(send(fd, p, n, MSG_NOSIGNAL), n);
}

static void hears(int fd, const char *text)
{
	char buf[64] = "";

	assert_int_equal(recv(fd, buf, strlen(text), MSG_WAITALL),
			 strlen(text));
	assert_string_equal(buf, text);
}

/* Bytes whose place in the stream can be told from them. */
static uint8_t *pattern(size_t n)
{
	uint8_t *p = malloc(n);

	assert_non_null(p);
	for (size_t i = 0; i < n; i++) {
		p[i] = (uint8_t)(i * 31 + i / 251);
	}
	return p;
}

static void all_bytes_arrive_in_order_and_are_counted(void **state)
{
	enum { N = 300000 };
	uint8_t *sent = pattern(N), *got = malloc(N);
	struct line l;
	struct ends e;

	(void)state;
	line_open(&l);
	tcp_proxy_shape(&l.proxy, 3, 4 * 1000 * 1000);
	e = ends_open(&l);
	for (int way = 0; way < 2; way++) {
		int from = way == 0 ? e.client : e.server;
		int to = way == 0 ? e.server : e.client;

		for (size_t at = 0; at < N; at += N / 10) {
			send_all(from, sent + at, N / 10);
			assert_int_equal(
			    recv(to, got + at, N / 10, MSG_WAITALL), N / 10);
		}
		assert_memory_equal(sent, got, N);
	}
	/* The end of one side reaches the other, which can still answer. */
	send_all(e.client, "last", 4);
	assert_int_equal(shutdown(e.client, SHUT_WR), 0);
	hears(e.server, "last");
	assert_int_equal(recv(e.server, got, 1, 0), 0);
	send_all(e.server, "answer", 6);
	(void)close(e.server);
	hears(e.client, "answer");
	assert_int_equal(recv(e.client, got, 1, 0), 0);
	assert_int_equal(l.proxy.count->up, N + 4);
	assert_int_equal(l.proxy.count->down, N + 6);
	(void)close(e.client);
	line_close(&l);
	free(sent);
	free(got);
}

/* However much there is on its way, the line takes more. */
static void delay_limits_no_throughput(void **state)
{
	enum { N = 1000000, TIMES = 24 };
	uint8_t *sent = pattern(N);
	unsigned long long start;
	struct line l;
	struct ends e;

	(void)state;
	line_open(&l);
	e = ends_open(&l);
	tcp_proxy_shape(&l.proxy, 3600 * 1000, 0);
	for (unsigned i = 0; i < TIMES; i++) {
		send_all(e.client, sent, N);
	}
	assert_int_equal(l.proxy.count->up, 0);
	ends_close(&e);
	tcp_proxy_cut(&l.proxy);
	/* There and back; the first words of a connection wait for its
	 * opening, too. */
	tcp_proxy_shape(&l.proxy, 20, 0);
	start = process_clock();
	e = ends_open(&l);
	send_all(e.client, "ping", 4);
	hears(e.server, "ping");
	assert_true(process_clock() - start >= 59);
	start = process_clock();
	send_all(e.server, "pong", 4);
	hears(e.client, "pong");
	assert_true(process_clock() - start >= 19);
	ends_close(&e);
	line_close(&l);
	free(sent);
}

/* A small word is not behind all that another connection has to say, and
 * together they are no faster than the line. */
static void connections_share_the_bandwidth(void **state)
{
	enum { BULK = 100000, RATE = 20000, BEFORE = 12000 };
	uint8_t *sent = pattern(BULK);
	unsigned long long start;
	struct ends bulk, word;
	struct line l;

	(void)state;
	line_open(&l);
	tcp_proxy_shape(&l.proxy, 0, RATE);
	bulk = ends_open(&l);
	word = ends_open(&l);
	start = process_clock();
	send_all(bulk.client, sent, BULK);
	assert_int_equal(recv(bulk.server, sent, BEFORE, MSG_WAITALL), BEFORE);
	/* But for what is in its queue. */
	assert_true(process_clock() - start >= BEFORE * 1000 / RATE / 2);
	send_all(word.client, "word", 4);
	hears(word.server, "word");
	assert_true(l.proxy.count->up < BULK);
	ends_close(&bulk);
	ends_close(&word);
	line_close(&l);
	free(sent);
}

static void a_stalled_line_keeps_all_and_a_cut_one_nothing(void **state)
{
	struct ends e, later;
	struct line l;
	char c;

	(void)state;
	line_open(&l);
	e = ends_open(&l);
	send_all(e.client, "one", 3);
	hears(e.server, "one");
	tcp_proxy_stall(&l.proxy);
	send_all(e.client, "two", 3);
	send_all(e.server, "back", 4);
	/* Each order is a turn in which they could have passed. */
	for (unsigned i = 0; i < 10; i++) {
		tcp_proxy_shape(&l.proxy, 0, 0);
	}
	assert_int_equal(recv(e.server, &c, 1, MSG_DONTWAIT), -1);
	assert_int_equal(l.proxy.count->up, 3);
	assert_int_equal(l.proxy.count->down, 0);
	tcp_proxy_resume(&l.proxy);
	hears(e.server, "two");
	hears(e.client, "back");
	tcp_proxy_cut(&l.proxy);
	assert_true(recv(e.client, &c, 1, 0) <= 0);
	assert_true(recv(e.server, &c, 1, 0) <= 0);
	later = ends_open(&l);
	send_all(later.client, "new", 3);
	hears(later.server, "new");
	ends_close(&later);
	ends_close(&e);
	line_close(&l);
}

static void one_side_can_be_deaf(void **state)
{
	struct line l;
	struct ends e;

	(void)state;
	line_open(&l);
	e = ends_open(&l);
	tcp_proxy_deafen(&l.proxy);
	send_all(e.client, "lost", 4);
	send_all(e.server, "heard", 5);
	hears(e.client, "heard");
	tcp_proxy_mute(&l.proxy);
	send_all(e.server, "lost", 4);
	send_all(e.client, "heard", 5);
	hears(e.server, "heard");
	ends_close(&e);
	line_close(&l);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(all_bytes_arrive_in_order_and_are_counted),
	    cmocka_unit_test(delay_limits_no_throughput),
	    cmocka_unit_test(connections_share_the_bandwidth),
	    cmocka_unit_test(a_stalled_line_keeps_all_and_a_cut_one_nothing),
	    cmocka_unit_test(one_side_can_be_deaf),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
