/* churn.c: so many changes a second at a Consul, in writes of a few keys, while
 * a command mirrors it to another one: how long after the source's answer a
 * change is at the target, and what the command fetched for it.
 *
 *   tick --> writes of random keys; in every second one the next marker --.
 *   source's answer: acked[marker][number]                               |
 *   a query that waits for each marker at the target <-- command <-- proxy
 *            `--> the numbers up to the one that it shows: now - acked
 *
 * Markers stand behind all other keys, for mirrors that write in order of
 * names.
 */
#include <stdio.h>
#include <stdlib.h>

#include "store/consul/client/consul_http.h"
#include "tests/bench/client/bench.h"
#include "tests/fixtures/tcp_proxy.h"

#define MARKERS 50
#define NUMBERS 4096 /* a marker's, unseen ones at a time */
#define SLOTS 32
#define TICK_MS 5
#define OPS_MAX 64

struct churn;

struct marker {
	struct churn *c;
	struct http_call call;
	char key[16];
	uint64_t sent; /* its last number */
	uint64_t seen;
	int64_t acked_us[NUMBERS];
};

struct slot {
	struct churn *c;
	struct store_write write;
	struct store_op ops[OPS_MAX];
	char keys[OPS_MAX][24];
	char number[32];
	uint8_t *values;
	struct marker *marker; /* whose number is in it, or NULL */
	uint64_t marker_number;
	bool busy;
};

struct churn {
	struct bench *b;
	const struct bench_args *a;
	struct store *source, *target;
	struct http_client http; /* to the target */
	struct tcp_proxy proxy;
	struct marker markers[MARKERS];
	struct slot slots[SLOTS];
	struct sched_timer tick;
	uint64_t begin_us, end_us;
	uint64_t started, acked; /* changes */
	uint64_t next_marker, values;
	uint64_t writes;
	int64_t *lags;
	size_t n_lags;
	bool measuring;
	bool written; /* the time is over, all is acknowledged */
	bool settled; /* every marker's last number was seen */
};

static void maybe_settled(struct churn *c)
{
	c->settled = true;
	for (size_t i = 0; i < MARKERS && c->settled; i++) {
		c->settled = c->markers[i].seen == c->markers[i].sent;
	}
}

/* ---- what is at the target ----------------------------------------------- */

static void observe(struct marker *m, uint64_t index);

static void note(struct marker *m, uint64_t number)
{
	struct churn *c = m->c;
	int64_t now = (int64_t)bench_now_us();

	while (m->seen < KV_MIN(number, m->sent)) {
		int64_t *acked = &m->acked_us[++m->seen % NUMBERS];

		/* Faster than the source's answer: no lag. */
		if (c->measuring) {
			c->lags[c->n_lags++] = *acked == 0 ? 0 : now - *acked;
		}
		*acked = 0;
	}
	maybe_settled(c);
}

static void on_observed(struct http_call *call)
{
	struct marker *m = call->ctx;
	uint64_t index = call->head.index;
	char text[32];

	if (http_check(call, true) != KV_OK) {
		bench_die("marker: %s", call->err.text);
	}
	if (call->code == 200) {
		(void)snprintf(text, sizeof text, "%.*s", (int)call->reply.n,
			       (const char *)call->reply.p);
		note(m, strtoull(text, NULL, 10));
	}
	http_call_reset(call);
	observe(m, index);
}

static void observe(struct marker *m, uint64_t index)
{
	const struct uri *u = store_uri(m->c->target);
	struct http_call *call = &m->call;

	buf_str(&call->path, "/v1/kv");
	buf_url(&call->path, slice_of(u->prefix, u->prefix_n));
	buf_str(&call->path, m->key);
	buf_str(&call->path, "?raw&wait=30s&index=");
	buf_num(&call->path, index);
	call->wait_ms = 30000;
	call->done = on_observed;
	call->ctx = m;
	http_start(&m->c->http, call);
}

/* ---- changes at the source ----------------------------------------------- */

static void on_write(struct store_write *req)
{
	struct slot *s = req->data;
	struct churn *c = s->c;
	struct marker *m = s->marker;

	if (req->err.status != KV_OK) {
		bench_die("write: %s", req->err.text);
	}
	if (m != NULL && m->seen < s->marker_number) {
		m->acked_us[s->marker_number % NUMBERS] =
		    (int64_t)bench_now_us();
	}
	c->acked += req->n_ops;
	s->busy = false;
	c->written = c->end_us != 0 && bench_now_us() >= c->end_us &&
		     c->acked == c->started;
}

static void set_op(struct slot *s, size_t i, struct slice key,
		   struct slice value)
{
	s->ops[i] =
	    (struct store_op){.kind = STORE_OP_PUT, .key = key, .value = value};
}

static void put_marker(struct slot *s, size_t i)
{
	struct churn *c = s->c;
	struct marker *m = &c->markers[c->next_marker++ % MARKERS];

	if (m->sent - m->seen >= NUMBERS - 1) {
		bench_die("the target is too far behind");
	}
	s->marker = m;
	s->marker_number = ++m->sent;
	m->acked_us[m->sent % NUMBERS] = 0;
	(void)snprintf(s->number, sizeof s->number, "%llu",
		       (unsigned long long)m->sent);
	set_op(s, i, slice_str(m->key), slice_str(s->number));
}

static void write_ops(struct slot *s, size_t n)
{
	struct churn *c = s->c;

	memset(&s->write, 0, sizeof s->write);
	s->write.ops = s->ops;
	s->write.n_ops = n;
	s->write.cb = on_write;
	s->write.data = s;
	s->busy = true;
	c->started += n;
	if (store_write(c->source, &s->write) != KV_OK) {
		bench_die("write: %s", s->write.err.text);
	}
}

/* Distinct keys: 7919 is prime. */
static void change(struct slot *s)
{
	struct churn *c = s->c;
	uint64_t at = sched_random(c->b->sched) % c->a->keys;
	size_t n = (size_t)c->a->ops;
	size_t size = (size_t)c->a->size;

	s->marker = NULL;
	for (size_t i = 0; i < n; i++) {
		uint8_t *value = s->values + i * size;

		bench_value(value, size, (UINT64_C(1) << 32) + c->values++);
		at = (at + 7919) % c->a->keys;
		set_op(s, i, bench_key(s->keys[i], "", at),
		       slice_of(value, size));
	}
	if (c->writes++ % 2 == 0) {
		put_marker(s, n - 1);
	}
	write_ops(s, n);
}

/* As many as are due by now, and as the slots allow. */
static void on_tick(struct sched_timer *t)
{
	struct churn *c = kv_container_of(t, struct churn, tick);
	uint64_t now = bench_now_us();
	uint64_t due =
	    (KV_MIN(now, c->end_us) - c->begin_us) * c->a->rate / 1000000;

	for (size_t i = 0; i < SLOTS && c->started < due; i++) {
		if (!c->slots[i].busy) {
			change(&c->slots[i]);
		}
	}
	if (now < c->end_us) {
		sched_timer_start(c->b->sched, t, TICK_MS);
	} else {
		c->written = c->acked == c->started;
	}
}

/* Every marker once more, and until the target has them all. */
static void settle(struct churn *c, unsigned seconds)
{
	for (size_t i = 0; i < MARKERS; i++) {
		struct slot *s = &c->slots[i % SLOTS];

		while (s->busy) {
			(void)uv_run(&c->b->uv, UV_RUN_ONCE);
		}
		put_marker(s, 0);
		write_ops(s, 1);
	}
	maybe_settled(c);
	bench_until(c->b, &c->settled, seconds);
}

/* ---- the measurement ----------------------------------------------------- */

/* The command's words with @port replaced by the proxy's. */
static char **command_of(const struct churn *c)
{
	char **words;
	size_t n = 0;

	while (c->a->command[n] != NULL) {
		n++;
	}
	words = calloc(n + 1, sizeof *words);
	for (size_t i = 0; words != NULL && i < n; i++) {
		char *word = c->a->command[i];
		char *at = strstr(word, "@port");

		words[i] = word;
		if (at != NULL &&
		    asprintf(&words[i], "%.*s%d%s", (int)(at - word), word,
			     c->proxy.port, at + 5) < 0) {
			bench_die("no memory");
		}
	}
	if (words == NULL) {
		bench_die("no memory");
	}
	return words;
}

static void open_all(struct churn *c)
{
	const struct bench_args *a = c->a;

	if (a->ops == 0 || a->ops > OPS_MAX || a->keys < OPS_MAX) {
		bench_die("too few keys, or too many operations");
	}
	tcp_proxy_start(&c->proxy, (int)strtol(a->words[2], NULL, 10));
	c->source = bench_store(c->b, a->words[0]);
	c->target = bench_store(c->b, a->words[1]);
	bench_http_open(&c->http, c->b, store_uri(c->target)->endpoints[0]);
	c->lags =
	    calloc((size_t)(a->rate * a->seconds) + MARKERS, sizeof *c->lags);
	for (size_t i = 0; i < SLOTS; i++) {
		c->slots[i].c = c;
		c->slots[i].values = malloc(OPS_MAX * ((size_t)a->size + 1));
		if (c->slots[i].values == NULL || c->lags == NULL) {
			bench_die("no memory");
		}
	}
	for (size_t i = 0; i < MARKERS; i++) {
		c->markers[i].c = c;
		(void)snprintf(c->markers[i].key, sizeof c->markers[i].key,
			       "/m/%02zu", i);
		observe(&c->markers[i], 1);
	}
}

static void close_all(struct churn *c)
{
	for (size_t i = 0; i < MARKERS; i++) {
		http_cancel(&c->markers[i].call);
		http_call_reset(&c->markers[i].call);
	}
	bench_http_close(&c->http, c->b);
	bench_close(c->b, c->source);
	bench_close(c->b, c->target);
	tcp_proxy_end(&c->proxy);
	for (size_t i = 0; i < SLOTS; i++) {
		free(c->slots[i].values);
	}
	free(c->lags);
}

static void print(struct churn *c, double write_s, double all_s, uint64_t down,
		  uint64_t up)
{
	double n = (double)c->acked;
	size_t k = c->n_lags;

	(void)printf(
	    "changes=%llu rate=%.0f applied=%.0f drain_ms=%.0f p50=%lld "
	    "p99=%lld max=%lld samples=%zu down=%.0f up=%.0f\n",
	    (unsigned long long)c->acked, n / write_s, n / all_s,
	    (all_s - write_s) * 1e3,
	    (long long)bench_percentile(c->lags, k, 0.5),
	    (long long)bench_percentile(c->lags, k, 0.99),
	    (long long)bench_percentile(c->lags, k, 1), k, (double)down / n,
	    (double)up / n);
}

int bench_churn(struct bench *b, const struct bench_args *a)
{
	struct churn *c = calloc(1, sizeof *c);
	uint64_t down, up, middle;
	int pid;

	if (c == NULL) {
		bench_die("no memory");
	}
	c->b = b;
	c->a = a;
	open_all(c);
	pid = bench_spawn(command_of(c));
	settle(c, 300); /* it follows now */
	down = c->proxy.count->down;
	up = c->proxy.count->up;
	c->started = c->acked = 0;
	c->measuring = true;
	c->begin_us = bench_now_us();
	c->end_us = c->begin_us + a->seconds * 1000000;
	c->tick.fire = on_tick;
	sched_timer_start(b->sched, &c->tick, TICK_MS);
	bench_until(b, &c->written, (unsigned)a->seconds + 60);
	middle = bench_now_us();
	/* A change can be told before an earlier one of another key; all that
	 * was made before is there once a second marker is. */
	settle(c, 600);
	settle(c, 600);
	print(c, (double)(middle - c->begin_us) / 1e6,
	      (double)(bench_now_us() - c->begin_us) / 1e6,
	      c->proxy.count->down - down, c->proxy.count->up - up);
	bench_kill(pid);
	close_all(c);
	free(c);
	return 0;
}
