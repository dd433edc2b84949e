/* etcd_pulse.c: asks the proxy for the cluster's status; see etcd_pulse.h. */
#include "store/etcd/watch/etcd_pulse.h"

/* The proxy waits at least 800 ms before it tries a member again. */
#define PAUSE_MS 500
/* The proxy sends each call to the next member, and one bad member is no
 * outage. So this many calls in a row must fail. */
#define MISSES_MAX 8
#define GRPC_UNAVAILABLE 14

/* The text names no proxy, because etcd before 3.4 is taken for one, too. */
static void end_connections(struct etcd_pulse *p, const char *why)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_NOT_REACHABLE, "the cluster %s", why);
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
		p->newest = KV_MAX(p->newest, m->header->revision);
		if (m->leader != 0) {
			p->misses = 0;
		}
	}
	arena_free(&arena);
	kv_free(bytes);
}

static void done_cb(struct grpc_call *call)
{
	struct etcd_pulse *p = kv_container_of(call, struct etcd_pulse, call);

	if (call->end == GRPC_END_STATUS && call->code == GRPC_UNAVAILABLE) {
		end_connections(p, "is not reachable");
		return;
	}
	if (call->code != 0 &&
	    etcd_fault_find(call->code, call->text, false).remedy !=
		ETCD_REMEDY_ROTATE) {
		p->misses = 0; /* for example, the user may not ask */
	}
	sched_timer_start(p->client->sched, &p->timer, PAUSE_MS);
}

static bool start_call(struct etcd_pulse *p)
{
	static const uint8_t empty[GRPC_PREFIX];

	p->misses++;
	p->due = p->newest;
	p->revision_at_call = p->known.revision;
	p->call = (struct grpc_call){.path = "/etcdserverpb.Maintenance/Status",
				     .token = p->client->token,
				     .out = empty,
				     .out_n = sizeof empty,
				     .message = message_cb,
				     .done = done_cb};
	return grpc_is_usable(p->g) && grpc_start(p->g, &p->call) == KV_OK;
}

/* Most calls are given up early. The last one gets the whole time-out, in case
 * the link is only slow. There, its answer may also wait behind events. */
static bool may_still_be_answered(const struct etcd_pulse *p)
{
	uint64_t silent_ms = sched_now(p->client->sched) - grpc_any_moved(p->g);
	uint64_t patience_ms = p->misses == MISSES_MAX
				   ? p->client->servers.timeout_ms
				   : 2 * PAUSE_MS;

	return grpc_call_is_open(&p->call) && silent_ms < patience_ms;
}

static void timer_cb(struct sched_timer *t)
{
	struct etcd_pulse *p = kv_container_of(t, struct etcd_pulse, timer);

	sched_timer_start(p->client->sched, t, PAUSE_MS);
	if (may_still_be_answered(p)) {
		return;
	}
	grpc_cancel(&p->call);
	if (p->misses == MISSES_MAX) {
		end_connections(p, "is silent, or has no leader");
	} else if (!start_call(p)) {
		end_connections(p, "cannot be checked on this connection");
	}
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
