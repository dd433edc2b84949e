/* etcd_pulse.c: asks the proxy for the cluster's status; see etcd_pulse.h. */
#include "store/etcd/watch/etcd_pulse.h"

/* The proxy waits at least 800 ms before it tries a member again. */
#define PAUSE_MS 500
#define GRPC_UNAVAILABLE 14

static void end_connections(struct etcd_pulse *p, const char *why)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_NOT_REACHABLE, "the cluster behind the proxy %s",
		      why);
	etcd_client_end_epoch(p->client);
	grpc_abort(p->g, &err);
}

static void note_revision(struct etcd_pulse *p,
			  const Etcdserverpb__ResponseHeader *h)
{
	if (h->member_id == p->known.member_id) {
		p->known.revision = KV_MAX(p->known.revision, h->revision);
	}
}

/* This shows an outage that no call has met, for example while this process
 * stood still. Members are not compared with each other, because one may lag.
 */
static bool may_have_restarted(const struct etcd_pulse *p,
			       const Etcdserverpb__ResponseHeader *h)
{
	if (h->member_id != p->known.member_id) {
		return h->cluster_id != p->known.cluster_id;
	}
	return h->raft_term != p->known.raft_term ||
	       h->revision < p->revision_at_call;
}

static void message_cb(struct grpc_call *call, uint8_t *bytes, size_t n)
{
	struct etcd_pulse *p = kv_container_of(call, struct etcd_pulse, call);
	Etcdserverpb__StatusResponse *m;
	struct arena arena = {0};

	if (etcd_unpack(&etcdserverpb__status_response__descriptor, &arena,
			bytes, n, &m, NULL) == KV_OK &&
	    m->header != NULL) {
		if (may_have_restarted(p, m->header)) {
			end_connections(p,
					"has restarted, or has a new leader");
		}
		note_revision(p, m->header);
	}
	arena_free(&arena);
	kv_free(bytes);
}

/* Any other error, such as a lack of rights, comes from a member. */
static void done_cb(struct grpc_call *call)
{
	struct etcd_pulse *p = kv_container_of(call, struct etcd_pulse, call);

	if (call->end == GRPC_END_STATUS && call->code == GRPC_UNAVAILABLE) {
		end_connections(p, "is not reachable");
	} else {
		sched_timer_start(p->client->sched, &p->timer, PAUSE_MS);
	}
}

static bool start_call(struct etcd_pulse *p)
{
	static const uint8_t empty[GRPC_PREFIX];

	p->revision_at_call = p->known.revision;
	p->call = (struct grpc_call){.path = "/etcdserverpb.Maintenance/Status",
				     .token = p->client->token,
				     .out = empty,
				     .out_n = sizeof empty,
				     .message = message_cb,
				     .done = done_cb};
	return grpc_is_usable(p->g) && grpc_start(p->g, &p->call) == KV_OK;
}

static void timer_cb(struct sched_timer *t)
{
	struct etcd_pulse *p = kv_container_of(t, struct etcd_pulse, timer);
	struct sched *sched = p->client->sched;
	uint64_t patience_ms = p->client->servers.timeout_ms;

	if (grpc_call_is_open(&p->call)) {
		/* On a slow link, the answer may wait behind events. */
		if (sched_now(sched) - grpc_any_moved(p->g) >= patience_ms) {
			end_connections(p, "does not answer");
		}
	} else if (!start_call(p)) {
		end_connections(p, "cannot be checked on this connection");
	}
	sched_timer_start(sched, t, patience_ms);
}

void etcd_pulse_note(struct etcd_pulse *p, struct etcd_client *c,
		     struct grpc *g, const Etcdserverpb__ResponseHeader *h)
{
	if (p->g == NULL) {
		*p = (struct etcd_pulse){
		    .client = c, .g = g, .known = *h, .timer.fire = timer_cb};
		sched_timer_start(c->sched, &p->timer, PAUSE_MS);
	}
	note_revision(p, h);
}

void etcd_pulse_stop(struct etcd_pulse *p)
{
	sched_timer_stop(&p->timer);
	grpc_cancel(&p->call);
}
