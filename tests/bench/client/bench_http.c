/* bench_http.c: sends HTTP requests on the bench's loop, with the Consul
 * backend's client. */
#include "store/base/text/host.h"
#include "store/consul/client/consul_http.h"
#include "tests/bench/client/bench.h"

void bench_http_open(struct http_client *c, struct bench *b, const char *host)
{
	struct servers *s = &c->servers;
	struct host_port e = host_split(slice_str(host));
	struct kv_err err = {0};

	c->sched = b->sched;
	s->timeout_ms = 60000;
	s->all = kv_calloc(1, sizeof *s->all);
	s->n = 1;
	if (s->all == NULL) {
		bench_die("out of memory");
	}
	s->all[0].host = kv_memdup(e.host.p, e.host.n);
	s->all[0].port =
	    kv_strdup(e.port.n > 0 ? (const char *)e.port.p : "8500");
	if (http_init(c, &err) != KV_OK) {
		bench_die("HTTP: %s", err.text);
	}
}

static void on_closed(void *ctx)
{
	*(bool *)ctx = true;
}

void bench_http_close(struct http_client *c, struct bench *b)
{
	bool closed = false;

	http_close(c, on_closed, &closed);
	bench_until(b, &closed, 30);
}
