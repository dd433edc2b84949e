/* test_fanout.c: several routes of one agent from one source prefix, each to a
 * target of its own: they share one watch at the source's server.
 *
 *   source /src --proxy (counts)--> agent: 5 routes --> server A /t0 .. /t3
 *                                                 `---> server B /t4
 *
 * Server B stops (SIGSTOP) while more changes than the routes may share: the
 * other four go on; when it goes on, so does its route.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/fixtures/tcp_proxy.h"
#include "tests/lib/integration/place.h"
#include "tests/lib/integration/program.h"

enum {
	ROUTES = 5,
	KEYS = 20,
	SETTLE_MS = 240000,
	SMALL = 1000,
	LARGE = 200 * 1000,
};

struct fan {
	enum place_kind kind;
	struct place *source;
	struct tcp_proxy proxy;
	struct etcd_server *targets[2];
	char dir[TEMP_PATH_MAX];
	char conf[TEMP_PATH_MAX + 16];
	char source_uri[PLACE_URI_MAX];
	char target_uris[ROUTES][PLACE_URI_MAX];
	struct program agent;
	size_t routes;
	char value[LARGE];
	unsigned serial;
};

/* ---- the source ----------------------------------------------------------*/

static const char *after_host(const struct fan *f)
{
	const char *host = strstr(f->source_uri, "://127.0.0.1:");

	assert_non_null(host);
	return host + strlen("://127.0.0.1:");
}

static int source_port(const struct fan *f)
{
	return atoi(after_host(f));
}

/* The source by way of the proxy: another port. */
static void proxied_uri(const struct fan *f, char buf[PLACE_URI_MAX])
{
	const char *port = after_host(f);

	(void)snprintf(buf, PLACE_URI_MAX, "%.*s%d%s",
		       (int)(port - f->source_uri), f->source_uri,
		       f->proxy.port, strchr(port, '/'));
}

static void change(struct fan *f, size_t n)
{
	char name[32];
	struct place_op op = {.key = name, .value = f->value, .n = n};

	(void)snprintf(name, sizeof name, "/src/k%u", f->serial % KEYS);
	(void)snprintf(f->value, 16, "%015u", f->serial++);
	f->value[15] = '.';
	place_write(f->source, &op, 1);
}

static void delete_one(struct fan *f)
{
	char name[32];
	struct place_op op = {.key = name};

	(void)snprintf(name, sizeof name, "/src/k%u", f->serial % KEYS);
	place_write(f->source, &op, 1);
}

/* ---- asking the source's server ------------------------------------------*/

/* What it answers to these bytes until it closes. */
static char *ask(int port, const char *words)
{
	struct sockaddr_in at = {.sin_family = AF_INET,
				 .sin_port = htons((uint16_t)port),
				 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	size_t n = 0, cap = 1 << 20;
	char *text = calloc(1, cap);
	ssize_t got;

	assert_non_null(text);
	assert_int_equal(connect(fd, (struct sockaddr *)&at, sizeof at), 0);
	assert_int_equal(write(fd, words, strlen(words)), strlen(words));
	while (n + 1 < cap && (got = read(fd, text + n, cap - n - 1)) > 0) {
		n += (size_t)got;
	}
	(void)close(fd);
	return text;
}

static long number_after(const char *text, const char *word)
{
	const char *at = text;

	/* At the beginning of a line. */
	while ((at = strstr(at, word)) != NULL && at > text && at[-1] != '\n') {
		at++;
	}
	return at == NULL ? -1 : strtol(at + strlen(word), NULL, 10);
}

/* -1: this server does not tell. Each watch of etcd has a stream of its own,
 * where its barriers count as further watchers. */
static long count_watches(const struct fan *f)
{
	char *text;
	long n = -1;

	if (f->kind == PLACE_ETCD) {
		text = ask(source_port(f), "GET /metrics HTTP/1.0\r\n\r\n");
		n = number_after(text,
				 "etcd_debugging_mvcc_watch_stream_total ");
		free(text);
	} else if (f->kind == PLACE_ZK) {
		text = ask(source_port(f), "wchs");
		n = number_after(text, "Total watches:");
		free(text);
	}
	return n;
}

/* ---- the agent -----------------------------------------------------------*/

static void write_conf(const struct fan *f)
{
	FILE *out = fopen(f->conf, "w");
	char uri[PLACE_URI_MAX];

	proxied_uri(f, uri);
	assert_non_null(out);
	(void)fprintf(out, "state: %s\nroutes:\n", f->agent.state);
	for (size_t i = 0; i < f->routes; i++) {
		(void)fprintf(out,
			      "  - {name: r%zu, source: \"%s\", target: "
			      "\"%s\", max_delete: 100%%}\n",
			      i, uri, f->target_uris[i]);
	}
	assert_int_equal(fclose(out), 0);
}

static void start(struct fan *f, size_t routes)
{
	const char *argv[] = {f->agent.path, "run", "-c", f->conf, NULL};

	f->routes = routes;
	(void)remove(f->agent.state);
	write_conf(f);
	f->agent.pid = process_start(argv, f->agent.log);
	assert_true(f->agent.pid > 0);
}

static bool is_equal(struct fan *f, size_t route)
{
	f->agent.source = f->source_uri;
	f->agent.target = f->target_uris[route];
	return program_diff(&f->agent, false) == 0;
}

/* Routes from `from` on, up to `to`. */
static void settle(struct fan *f, size_t from, size_t to)
{
	unsigned long long end = process_clock() + SETTLE_MS;

	for (size_t i = from; i < to; i++) {
		while (!is_equal(f, i)) {
			program_alive(&f->agent);
			if (process_clock() > end) {
				program_tell(&f->agent);
				fail_msg("route %zu is not equal", i);
			}
			process_nap();
		}
	}
}

static struct fan *fan_open(enum place_kind kind)
{
	static struct fan f;
	uint64_t x = 1;

	if (place_missing(kind) != NULL || !etcd_server_available()) {
		print_message("SKIP: a server is missing\n");
		skip();
	}
	memset(&f, 0, sizeof f);
	/* What no server packs. */
	for (size_t i = 0; i < sizeof f.value; i++) {
		x = x * 6364136223846793005U + 1442695040888963407U;
		f.value[i] = (char)('!' + (x >> 33) % 94);
	}
	f.kind = kind;
	temp_dir(f.dir, "fan");
	f.source = place_open(kind, "source", false);
	place_uri(f.source, "/src", f.source_uri);
	tcp_proxy_start(&f.proxy, source_port(&f));
	for (size_t i = 0; i < 2; i++) {
		f.targets[i] = etcd_server_start(&(struct etcd_options){0});
	}
	for (size_t i = 0; i < ROUTES; i++) {
		(void)snprintf(f.target_uris[i], PLACE_URI_MAX,
			       "etcd://%s/t%zu",
			       etcd_server_endpoints(f.targets[i / 4]), i);
		place_accept_open(kind, PLACE_ETCD, f.target_uris[i]);
	}
	f.agent.path = program_path();
	(void)snprintf(f.agent.state, sizeof f.agent.state, "%.200s/state.db",
		       f.dir);
	(void)snprintf(f.agent.log, sizeof f.agent.log, "%.200s/agent.log",
		       f.dir);
	(void)snprintf(f.conf, sizeof f.conf, "%s/conf.yaml", f.dir);
	return &f;
}

static void fan_close(struct fan *f)
{
	assert_int_equal(program_stop(&f->agent), 0);
	tcp_proxy_end(&f->proxy);
	place_free(f->source);
	etcd_server_free(f->targets[0]);
	etcd_server_free(f->targets[1]);
	temp_remove(f->dir);
}

/* They find together with a change. */
static void await_one_watch(struct fan *f)
{
	unsigned long long end = process_clock() + SETTLE_MS;
	long n = count_watches(f);

	while (n > 1) {
		if (process_clock() > end) {
			program_tell(&f->agent);
			fail_msg("the server counts %ld watches", n);
		}
		change(f, SMALL);
		process_nap();
		n = count_watches(f);
	}
	print_message("watches that the server counts: %ld\n", n);
	assert_true(n == 1 || (n < 0 && f->kind == PLACE_CONSUL));
}

/* What the source sends while so many routes follow the same changes, one after
 * the other. */
static unsigned long long bytes_for(struct fan *f, size_t routes)
{
	unsigned long long before;

	start(f, routes);
	settle(f, 0, routes);
	for (unsigned i = 0; i < 5; i++) {
		change(f, SMALL);
		settle(f, 0, routes);
	}
	before = f->proxy.count->down;
	for (unsigned i = 0; i < 20; i++) {
		change(f, 50 * SMALL);
		settle(f, 0, 1);
	}
	settle(f, 0, routes);
	return f->proxy.count->down - before;
}

static void a_change_is_read_once(enum place_kind kind)
{
	struct fan *f = fan_open(kind);
	unsigned long long one, five;

	change(f, SMALL);
	one = bytes_for(f, 1);
	assert_int_equal(program_stop(&f->agent), 0);
	five = bytes_for(f, ROUTES);
	print_message("read from the source: %llu bytes by one route, %llu by "
		      "%d\n",
		      one, five, ROUTES);
	await_one_watch(f);
	fan_close(f);
	assert_true(five < 2 * one);
}

static void a_stopped_target_holds_nobody_up(enum place_kind kind)
{
	struct fan *f = fan_open(kind);

	change(f, SMALL);
	start(f, ROUTES);
	settle(f, 0, ROUTES);
	await_one_watch(f);
	etcd_server_freeze(f->targets[1], 0);
	for (unsigned i = 0; i < 80; i++) {
		change(f, LARGE); /* in all more than is held for who lags */
		if (i % 7 == 0) {
			delete_one(f);
		}
	}
	settle(f, 0, ROUTES - 1);
	etcd_server_thaw(f->targets[1], 0);
	settle(f, 0, ROUTES);
	change(f, SMALL);
	settle(f, 0, ROUTES);
	await_one_watch(f);
	fan_close(f);
}

/* The source's server is lost, and comes back. */
static void all_go_on_after_a_loss(enum place_kind kind)
{
	struct fan *f = fan_open(kind);

	change(f, SMALL);
	start(f, ROUTES);
	settle(f, 0, ROUTES);
	for (unsigned i = 0; i < 3; i++) {
		change(f, SMALL);
		tcp_proxy_cut(&f->proxy);
		change(f, SMALL);
		delete_one(f);
		settle(f, 0, ROUTES);
	}
	await_one_watch(f);
	fan_close(f);
}

#define OF(kind, name)                          \
	static void name##_##kind(void **state) \
	{                                       \
		(void)state;                    \
		name(PLACE_##kind);             \
	}
OF(ETCD, a_change_is_read_once)
OF(ZK, a_change_is_read_once)
OF(CONSUL, a_change_is_read_once)
OF(ETCD, a_stopped_target_holds_nobody_up)
OF(ZK, a_stopped_target_holds_nobody_up)
OF(CONSUL, a_stopped_target_holds_nobody_up)
OF(ETCD, all_go_on_after_a_loss)
OF(ZK, all_go_on_after_a_loss)
OF(CONSUL, all_go_on_after_a_loss)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_change_is_read_once_ETCD),
	    cmocka_unit_test(a_change_is_read_once_ZK),
	    cmocka_unit_test(a_change_is_read_once_CONSUL),
	    cmocka_unit_test(a_stopped_target_holds_nobody_up_ETCD),
	    cmocka_unit_test(a_stopped_target_holds_nobody_up_ZK),
	    cmocka_unit_test(a_stopped_target_holds_nobody_up_CONSUL),
	    cmocka_unit_test(all_go_on_after_a_loss_ETCD),
	    cmocka_unit_test(all_go_on_after_a_loss_ZK),
	    cmocka_unit_test(all_go_on_after_a_loss_CONSUL),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
