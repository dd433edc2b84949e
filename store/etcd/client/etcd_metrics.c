/* etcd_metrics.c: one request of HTTP/1.0, whose answer is not chunked, and
 * ends with the connection. Any answer without the two lines shows nothing. */
#include "store/etcd/client/etcd_metrics.h"

#include <stdlib.h>

#define REQUEST "GET /metrics HTTP/1.0\r\n\r\n"
#define BYTES_NAME "etcd_mvcc_db_total_size_in_use_in_bytes "
#define FILE_NAME "etcd_mvcc_db_total_size_in_bytes "
#define QUOTA_NAME "etcd_server_quota_backend_bytes "
#define NUMBER_MAX 1e18

void etcd_metrics_cancel(struct etcd_metrics *m)
{
	sched_timer_stop(&m->deadline);
	if (m->wire != NULL) {
		wire_close(m->wire);
		m->wire = NULL;
	}
}

/* Large numbers have an exponent. */
static void take_number(const char *line, const char *name, uint64_t *out)
{
	if (strncmp(line, name, strlen(name)) == 0) {
		double number = strtod(line + strlen(name), NULL);

		*out = number > 0 && number < NUMBER_MAX ? (uint64_t)number : 0;
	}
}

static void on_data(void *ctx, const uint8_t *p, size_t n)
{
	struct etcd_metrics *m = ctx;

	for (size_t i = 0; i < n; i++) {
		if (p[i] == '\n') {
			m->line[m->n] = '\0';
			m->n = 0;
			take_number(m->line, BYTES_NAME, &m->bytes);
			take_number(m->line, FILE_NAME, &m->file_bytes);
			take_number(m->line, QUOTA_NAME, &m->quota);
		} else if (m->n + 1 < sizeof m->line) {
			m->line[m->n++] = (char)p[i];
		}
	}
}

static void on_up(void *ctx)
{
	struct etcd_metrics *m = ctx;

	wire_send(m->wire, (const uint8_t *)REQUEST, strlen(REQUEST));
}

static void on_drained(void *ctx KV_UNUSED)
{
}

static void on_down(void *ctx, const struct kv_err *err KV_UNUSED)
{
	etcd_metrics_cancel(ctx);
}

static void on_deadline(struct sched_timer *t)
{
	etcd_metrics_cancel(kv_container_of(t, struct etcd_metrics, deadline));
}

static void on_closed(void *ctx)
{
	struct etcd_metrics *m = ctx;

	m->done(m);
}

bool etcd_metrics_start(struct etcd_metrics *m, const struct etcd_client *c)
{
	static const struct wire_events events = {.up = on_up,
						  .data = on_data,
						  .drained = on_drained,
						  .down = on_down,
						  .closed = on_closed};
	const struct net_server *server = etcd_client_server(c, c->cur);
	struct wire_params p = {.sched = c->sched,
				.host = server->host,
				.port = server->port,
				.tls = c->servers.use_tls ? &m->tls : NULL,
				.timeout_ms = c->servers.timeout_ms,
				.events = &events,
				.ctx = m};
	struct kv_err ignored = {};

	m->tls = c->servers.tls;
	m->tls.alpn = NULL;
	if (wire_open(&p, &m->wire, &ignored) != KV_OK) {
		return false;
	}
	m->deadline.fire = on_deadline;
	sched_timer_start(c->sched, &m->deadline, c->servers.timeout_ms);
	return true;
}
