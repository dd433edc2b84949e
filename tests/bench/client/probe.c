/* probe.c: an application's writer: `rate` puts a second, and how long they
 * take. It prints "ready" once it is connected, and its result at SIGTERM.
 *
 * A put does not wait for the one before it. Otherwise a server that stalls for
 * a second would count as only one slow put.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/bench/client/bench.h"

#define KEYS 100
#define MOST_SECONDS 3600

struct probe {
	struct bench *b;
	struct store *store;
	struct sched_timer timer;
	uint64_t interval_ms;
	uint64_t due_us; /* of the next put */
	uint64_t started;
	uint64_t answered;
	uint64_t sum_us;
	uint64_t max_us;
	bool all_answered;
	bool stopped;
};

struct timed_put {
	struct probe *probe;
	struct store_single req;
	uint64_t begin_us;
	char key[24];
	uint8_t value[256];
};

static volatile sig_atomic_t terminated;

static void on_signal(int number)
{
	(void)number;
	terminated = 1;
}

static void on_put(struct store_single *req)
{
	struct timed_put *put = req->data;
	struct probe *p = put->probe;
	uint64_t us = bench_now_us() - put->begin_us;

	if (req->err.status != KV_OK) {
		bench_die("put: %s", req->err.text);
	}
	p->sum_us += us;
	p->max_us = KV_MAX(p->max_us, us);
	p->answered++;
	p->all_answered = p->answered == p->started;
	store_single_free(req);
	free(put);
}

static void start_put(struct probe *p)
{
	struct timed_put *put = calloc(1, sizeof *put);

	if (put == NULL) {
		bench_die("no memory");
	}
	put->probe = p;
	put->begin_us = bench_now_us();
	/* Consul would take a repeated value for no change. */
	bench_value(put->value, sizeof put->value, put->begin_us);
	put->req.key = bench_key(put->key, "", p->started % KEYS);
	put->req.value = slice_of(put->value, sizeof put->value);
	put->req.cb = on_put;
	put->req.data = put;
	p->started++;
	p->all_answered = false;
	if (store_put(p->store, &put->req) != KV_OK) {
		bench_die("put: %s", put->req.err.text);
	}
}

static void on_timer(struct sched_timer *t)
{
	struct probe *p = kv_container_of(t, struct probe, timer);

	/* A late timer must not lower the rate. */
	do {
		start_put(p);
		p->due_us += p->interval_ms * 1000;
	} while (p->due_us <= bench_now_us());
	if (terminated) {
		p->stopped = true;
	} else {
		sched_timer_start(p->b->sched, t, p->interval_ms);
	}
}

/* The first put also opens the connection, so it is not counted. */
static void warm_up(struct bench *b, struct store *store)
{
	struct probe p = {.b = b, .store = store};

	start_put(&p);
	bench_until(b, &p.all_answered, 60);
}

int bench_probe(struct bench *b, const struct bench_args *a)
{
	struct probe p = {.b = b, .timer.fire = on_timer};

	if (a->rate == 0 || a->rate > 1000) {
		bench_die("probe needs a --rate from 1 to 1000");
	}
	p.interval_ms = 1000 / a->rate;
	p.store = bench_store(b, a->words[0]);
	warm_up(b, p.store);
	(void)signal(SIGTERM, on_signal);
	(void)puts("ready");
	(void)fflush(stdout);

	p.due_us = bench_now_us() + p.interval_ms * 1000;
	sched_timer_start(b->sched, &p.timer, p.interval_ms);
	bench_until(b, &p.stopped, MOST_SECONDS);
	bench_until(b, &p.all_answered, 60);
	(void)printf("puts=%llu mean_us=%.0f max_us=%llu\n",
		     (unsigned long long)p.answered,
		     (double)p.sum_us / (double)p.answered,
		     (unsigned long long)p.max_us);
	bench_close(b, p.store);
	return 0;
}
