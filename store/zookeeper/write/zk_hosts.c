/* zk_hosts.c: the addresses of all servers, for libzookeeper. */
#include "store/zookeeper/write/zk_hosts.h"

#include <stdio.h>

#include "store/base/mem.h"

/* Answers that come within this time are reported together, because the library
 * must be opened again for each report. */
#define GATHER_MS 50

struct host {
	struct zk_hosts *all;
	const struct net_server *server;
	struct resolve *lookup; /* NULL: none is under way */
	struct resolved resolved;
};

struct zk_hosts {
	struct sched *sched;
	const struct servers *servers;
	struct sched_timer report;
	bool news;
	void (*found)(void *ctx);
	void *ctx;
	struct host hosts[]; /* one for each server */
};

static void report_cb(struct sched_timer *t)
{
	struct zk_hosts *h = kv_container_of(t, struct zk_hosts, report);

	h->found(h->ctx);
}

static void report_soon(struct zk_hosts *h)
{
	bool complete = true;

	for (size_t i = 0; i < h->servers->n; i++) {
		complete = complete && h->hosts[i].lookup == NULL;
	}
	if (complete) {
		sched_timer_start(h->sched, &h->report, 0);
	} else if (!sched_timer_running(&h->report)) {
		sched_timer_start(h->sched, &h->report, GATHER_MS);
	}
}

static bool are_same(const struct addresses *a, const struct addresses *b)
{
	for (size_t i = 0; i < a->n; i++) {
		if (!addresses_have(b, &a->all[i])) {
			return false;
		}
	}
	return a->n == b->n;
}

static void resolved_cb(void *ctx, const struct resolved *r)
{
	struct host *host = ctx;

	if (!are_same(&r->addresses, &host->resolved.addresses)) {
		host->all->news = true;
	}
	host->lookup = NULL;
	host->resolved = *r;
	report_soon(host->all);
}

void zk_hosts_look_up(struct zk_hosts *h)
{
	for (size_t i = 0; i < h->servers->n; i++) {
		struct host *host = &h->hosts[i];

		if (host->lookup != NULL) {
			continue;
		}
		host->lookup = resolve_start(h->sched, host->server->host,
					     servers_connect_ms(h->servers),
					     resolved_cb, host);
		if (host->lookup == NULL) {
			(void)snprintf(host->resolved.trouble,
				       sizeof host->resolved.trouble,
				       "no memory for the name lookup");
			report_soon(h);
		}
	}
}

bool zk_hosts_have_news(const struct zk_hosts *h)
{
	return h->news;
}

/* Appends an address to the list, which may be NULL. False: no memory, and the
 * list is freed. */
static bool append(char **list, const struct host *host, size_t i)
{
	char text[ADDRESS_TEXT_MAX];
	char *longer = kv_asprintf(
	    "%s%s%s:%s", *list == NULL ? "" : *list, *list == NULL ? "" : ",",
	    address_text(&host->resolved.addresses.all[i], text),
	    host->server->port);

	kv_free(*list);
	*list = longer;
	return longer != NULL;
}

static int fail_no_address(const struct zk_hosts *h, struct kv_err *err)
{
	const struct host *host = &h->hosts[0];

	/* Report a lookup that has ended. */
	for (size_t i = 1;
	     i < h->servers->n && host->resolved.trouble[0] == '\0'; i++) {
		host = &h->hosts[i];
	}
	return kv_fail(err, KV_NOT_REACHABLE,
		       "zookeeper: no server has an address: %s: %s",
		       host->server->host, host->resolved.trouble);
}

static int fail_memory(struct kv_err *err)
{
	return kv_fail(err, KV_NO_MEMORY, "zookeeper: no memory for a session");
}

int zk_hosts_take(struct zk_hosts *h, char **list, struct kv_err *err)
{
	const struct host *last = NULL;
	size_t n = 0;

	*list = NULL;
	for (size_t i = 0; i < h->servers->n; i++) {
		const struct host *host = &h->hosts[i];

		for (size_t k = 0; k < host->resolved.addresses.n; k++) {
			if (!append(list, host, k)) {
				return fail_memory(err);
			}
			last = host;
			n++;
		}
	}
	if (last == NULL) {
		return fail_no_address(h, err);
	}
	/* After each failure the library skips an address. In a list of even
	 * length it would never try half of them. */
	if (n % 2 == 0 && !append(list, last, 0)) {
		return fail_memory(err);
	}
	h->news = false;
	return KV_OK;
}

struct zk_hosts *zk_hosts_new(struct sched *s, const struct servers *servers,
			      void (*found)(void *ctx), void *ctx)
{
	struct zk_hosts *h =
	    kv_calloc(1, sizeof *h + servers->n * sizeof h->hosts[0]);

	if (h == NULL) {
		return NULL;
	}
	h->sched = s;
	h->servers = servers;
	h->report.fire = report_cb;
	h->found = found;
	h->ctx = ctx;
	for (size_t i = 0; i < servers->n; i++) {
		h->hosts[i].all = h;
		h->hosts[i].server = &servers->all[i];
	}
	return h;
}

void zk_hosts_free(struct zk_hosts *h)
{
	if (h == NULL) {
		return;
	}
	for (size_t i = 0; i < h->servers->n; i++) {
		resolve_cancel(h->hosts[i].lookup);
	}
	sched_timer_stop(&h->report);
	kv_free(h);
}
