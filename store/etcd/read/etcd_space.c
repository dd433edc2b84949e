/* etcd_space.c: finds out how full an etcd is, for store_space().
 *
 *   Status --> /metrics, for what that lacks --> Range at the first revision
 *
 * The stores of a client share the result, and only one of them asks at a time.
 */
#include "store/etcd/client/etcd_impl.h"
#include "store/etcd/client/etcd_metrics.h"

/* After a server has not shown its metrics. */
#define RETRY_MS 300000

struct look {
	struct store_space *req;
	struct etcd *e;
	struct etcd_call call;
	struct etcd_metrics metrics;
	bool reads_metrics;
};

static void end_look(struct look *l)
{
	struct etcd_space *shared = &l->e->client->space;

	shared->is_asking = false;
	if (l->req->err.status == KV_OK) {
		shared->use = l->req->use;
		shared->known_ms = sched_now(l->e->client->sched);
	}
	store_done(&l->req->req);
	kv_free(l);
}

static void past_read(struct etcd_call *call)
{
	struct look *l = kv_container_of(call, struct look, call);

	l->req->use.is_uncompacted = call->err.status == KV_OK;
	kv_free(call->reply);
	end_look(l);
}

/* Any compaction makes revision 1 unreadable. The key need not exist. */
static void read_past(struct look *l)
{
	Etcdserverpb__RangeRequest m = ETCDSERVERPB__RANGE_REQUEST__INIT;
	struct arena names = {};
	struct etcd_range range;
	bool is_sent = false;

	if (l->req->use.bytes >= STORE_SPACE_SMALL &&
	    etcd_keys_range(&l->e->keys, &names, slice_of(NULL, 0),
			    slice_of(NULL, 0), &range)) {
		m.key = etcd_bytes(range.start);
		m.revision = 1;
		m.count_only = true;
		is_sent = etcd_call_send(l->e->client, &l->call,
					 "/etcdserverpb.KV/Range", &m.base,
					 false, past_read);
	}
	arena_free(&names);
	if (!is_sent) {
		end_look(l);
	}
}

static void metrics_read(struct etcd_metrics *m)
{
	struct look *l = kv_container_of(m, struct look, metrics);
	struct etcd_space *shared = &l->e->client->space;
	struct store_use *use = &l->req->use;

	l->reads_metrics = false;
	if (l->req->err.status != KV_OK) {
		end_look(l);
		return;
	}
	if (m->quota != 0 || shared->metrics_epoch != l->e->client->epoch) {
		shared->quota = m->quota;
	}
	shared->metrics_epoch = l->e->client->epoch;
	shared->metrics_ms = sched_now(l->e->client->sched);
	use->quota = shared->quota;
	if (use->bytes == 0) {
		use->bytes = m->bytes;
		use->file_bytes = m->file_bytes;
	}
	read_past(l);
}

/* A quota changes only with a restart, which ends the connection. */
static void complete_status(struct look *l)
{
	const struct etcd_client *c = l->e->client;
	struct store_use *use = &l->req->use;
	bool has_asked = c->space.metrics_epoch == c->epoch;
	bool has_failed = has_asked && c->space.quota == 0 &&
			  sched_now(c->sched) - c->space.metrics_ms < RETRY_MS;
	bool needs_metrics;

	if (use->quota == 0 && has_asked) {
		use->quota = c->space.quota;
	}
	needs_metrics = use->bytes == 0 ||
			(use->quota == 0 && use->bytes >= STORE_SPACE_SMALL);
	if (needs_metrics && !has_failed) {
		l->metrics.done = metrics_read;
		l->reads_metrics = etcd_metrics_start(&l->metrics, c);
	}
	if (!l->reads_metrics) {
		read_past(l);
	}
}

static void status_read(struct etcd_call *call)
{
	struct look *l = kv_container_of(call, struct look, call);
	Etcdserverpb__StatusResponse *m = NULL;
	struct store_use *use = &l->req->use;
	struct arena arena = {};
	int status =
	    etcd_reply(call, &etcdserverpb__status_response__descriptor, &arena,
		       &m, &l->req->err);

	if (status == KV_OK) {
		/* Free pages of the file are used again before it grows. */
		use->bytes = (uint64_t)KV_MAX(m->db_size_in_use, 0);
		use->file_bytes = (uint64_t)KV_MAX(m->db_size, 0);
		use->quota = (uint64_t)KV_MAX(m->db_size_quota, 0);
	}
	arena_free(&arena);
	kv_free(call->reply);
	if (status == KV_DENIED) {
		l->e->client->space.denied_epoch = call->epoch;
		kv_err_clear(&l->req->err);
	} else if (status != KV_OK) {
		end_look(l);
		return;
	}
	complete_status(l);
}

static bool has_recent_answer(const struct etcd_client *c, uint64_t max_age_ms)
{
	return c->space.known_ms != 0 &&
	       sched_now(c->sched) - c->space.known_ms < max_age_ms;
}

int etcd_space(struct store *st, struct store_space *req)
{
	Etcdserverpb__StatusRequest m = ETCDSERVERPB__STATUS_REQUEST__INIT;
	struct etcd *e = etcd_of(st);
	struct etcd_client *c = e->client;
	struct look *l;

	req->req.impl = NULL;
	if (c->space.is_asking || has_recent_answer(c, req->max_age_ms)) {
		req->use = c->space.use;
		store_done(&req->req);
		return KV_OK;
	}
	l = kv_calloc(1, sizeof *l);
	if (l == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY, "etcd: no memory");
	}
	*l = (struct look){.req = req, .e = e};
	req->req.impl = l;
	req->use = (struct store_use){};
	c->space.is_asking = true;
	/* The server would log each denial. */
	if ((c->epoch != 0 && c->space.denied_epoch == c->epoch) ||
	    !etcd_call_send(c, &l->call, "/etcdserverpb.Maintenance/Status",
			    &m.base, false, status_read)) {
		complete_status(l);
	}
	return KV_OK;
}

void etcd_space_cancel(struct store_req *req)
{
	struct look *l = req->impl;

	(void)kv_fail(&l->req->err, KV_CANCELED, "etcd: read canceled");
	if (l->reads_metrics) {
		etcd_metrics_cancel(&l->metrics);
	} else {
		etcd_call_cancel(&l->call);
		end_look(l);
	}
}
