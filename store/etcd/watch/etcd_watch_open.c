/* etcd_watch_open.c: opens a watch, from the phase HEAD to LIVE. etcd_watch.h
 * describes the phases. If a server fails on the way, the next one is tried,
 * until all have failed.
 */
#include "store/etcd/watch/etcd_watch.h"

/* A larger response is decoded in pieces, which are treated as fragments. The
 * server is never asked for fragments: it measures a fragment again after each
 * event that it adds, which takes 20 CPU seconds for 100,000 deletes. */
#define WHOLE_MAX ((size_t)8 * 1024 * 1024)
#define PIECE_BYTES ((size_t)256 * 1024)

static void join_line(struct etcd_watch *ew);

void etcd_watch_try_elsewhere(struct etcd_watch *ew, const struct kv_err *why)
{
	struct kv_err err;

	etcd_client_note(ew->e->client, ew->endpoint, why);
	etcd_watch_hang_up(ew);
	ew->endpoint++;
	if (ew->attempts > 0) {
		ew->attempts--;
	}
	if (ew->attempts > 0) {
		ew->phase = WATCH_DIALING;
		join_line(ew);
		return;
	}
	(void)etcd_client_unreachable(ew->e->client, &err);
	etcd_watch_fail(ew, &err);
}

static uint8_t *pack_create(struct etcd_watch *ew, size_t *n)
{
	Etcdserverpb__WatchRequest m = ETCDSERVERPB__WATCH_REQUEST__INIT;
	Etcdserverpb__WatchCreateRequest c =
	    ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
	struct slice end = ew->range.end;

	if (ew->is_proxied && !etcd_proxy_range_end(ew, &end)) {
		return NULL;
	}
	c.watch_id = ETCD_WATCH_ID;
	c.key = etcd_bytes(ew->range.start);
	c.range_end = etcd_bytes(end);
	c.start_revision = (int64_t)(ew->events.here + 1);
	c.progress_notify = 1;
	m.request_union_case =
	    ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
	m.create_request = &c;
	return etcd_pack(&m.base, n);
}

static void create_watch(struct etcd_watch *ew)
{
	struct grpc_call *s = &ew->stream;

	kv_free(ew->barrier); /* its stream has ended */
	ew->barrier = NULL;
	ew->barriers = 0;
	ew->recheck.is_in_response = false;
	ew->is_proxied = ew->e->client->is_proxy;
	kv_free(ew->create);
	ew->create = pack_create(ew, &ew->create_n);
	memset(s, 0, sizeof *s);
	s->path = "/etcdserverpb.Watch/Watch";
	s->token = ew->e->client->token;
	s->needs_leader = true;
	s->stream = true;
	s->piece = PIECE_BYTES;
	/* For a listing of the history, large responses are normal. */
	s->whole = ew->e->history != NULL ? 0 : WHOLE_MAX;
	s->max_message = ETCD_MAX_PAIR;
	s->out = ew->create;
	s->out_n = ew->create_n;
	s->message = etcd_watch_message_cb;
	s->done = etcd_watch_done_cb;
	s->received = etcd_window_received_cb;
	ew->token_gen = ew->e->client->token_gen;
	ew->lacks_token = etcd_client_lacks_token(ew->e->client);
	ew->phase = WATCH_CREATING;
	if (ew->create == NULL ||
	    grpc_start(etcd_line_grpc(&ew->rider), s) != KV_OK) {
		etcd_watch_no_memory(ew);
	}
}

void etcd_watch_recreate(struct etcd_watch *ew)
{
	struct etcd_client *c = ew->e->client;
	struct kv_err err;

	grpc_cancel(&ew->stream);
	if (!grpc_is_usable(etcd_line_grpc(&ew->rider))) {
		(void)kv_fail(
		    &err, KV_NOT_REACHABLE,
		    "etcd: the watch was lost: its connection is closing");
		etcd_watch_fail(ew, &err);
		return;
	}
	sched_timer_start(c->sched, &ew->opening, c->servers.timeout_ms);
	create_watch(ew);
}

static void line_up_cb(struct etcd_rider *r)
{
	struct etcd_watch *ew = kv_container_of(r, struct etcd_watch, rider);

	if (ew->phase == WATCH_DIALING) {
		create_watch(ew);
	}
}

static void line_down_cb(struct etcd_rider *r, const struct kv_err *why)
{
	struct etcd_watch *ew = kv_container_of(r, struct etcd_watch, rider);
	struct kv_err err;

	/* A stream on a lost connection has ended the watch already. So usually
	 * the connection could not be opened. */
	if (ew->phase == WATCH_DIALING) {
		etcd_watch_try_elsewhere(ew, why);
		return;
	}
	(void)kv_fail(&err, KV_NOT_REACHABLE, "etcd: the watch was lost: %s",
		      why->text);
	etcd_watch_fail(ew, &err);
}

static void line_knows_cb(struct etcd_rider *r)
{
	etcd_want_maybe_start(kv_container_of(r, struct etcd_watch, rider));
}

/* `etcd grpc-proxy` opens all watches with the token of the first one, until
 * the last has ended. If etcd refuses that token, the proxy says nothing. It
 * may be an expired one of ours, so our other watches must end, too. */
static void blame_shared_login(struct etcd_watch *ew, struct kv_err *err)
{
	struct kv_err cause = *err;

	(void)kv_fail_tagged(
	    err, cause.status, KV_TAG_REMEDY,
	    "%s; if this is `etcd grpc-proxy`, it uses another watcher's "
	    "login: connect to etcd directly",
	    cause.text);
	if (ew->is_proxied) {
		grpc_abort(etcd_line_grpc(&ew->rider), err);
	}
}

static void opening_cb(struct sched_timer *t)
{
	struct etcd_watch *ew = kv_container_of(t, struct etcd_watch, opening);
	const struct net_server *s =
	    etcd_client_server(ew->e->client, ew->endpoint);
	struct kv_err err;

	(void)kv_fail(&err, KV_NOT_REACHABLE,
		      "%s:%s: the watch was not created in time", s->host,
		      s->port);
	if (ew->phase == WATCH_CREATING && ew->e->client->token != NULL) {
		blame_shared_login(ew, &err);
	}
	etcd_client_drop_token(ew->e->client, ew->token_gen);
	etcd_watch_try_elsewhere(ew, &err);
}

static void join_line(struct etcd_watch *ew)
{
	struct etcd_client *c = ew->e->client;
	struct kv_err err;

	PRE(ew->phase == WATCH_DIALING);
	if (etcd_line_join(c, ew->endpoint, &ew->rider, &err) != KV_OK) {
		etcd_watch_try_elsewhere(ew, &err);
		return;
	}
	sched_timer_start(c->sched, &ew->opening, c->servers.timeout_ms);
}

/* Starts a read on the connection for calls. */
static void call_range(struct etcd_watch *ew, Etcdserverpb__RangeRequest *m,
		       void (*done)(struct etcd_call *))
{
	memset(&ew->call, 0, sizeof ew->call);
	ew->call.path = "/etcdserverpb.KV/Range";
	ew->call.frame = etcd_pack(&m->base, &ew->call.frame_n);
	ew->call.max_reply = ew->single ? ETCD_MAX_PAIR : 0;
	ew->call.done = done;
	if (ew->call.frame == NULL) {
		etcd_watch_no_memory(ew);
		return;
	}
	ew->calling = true;
	etcd_call_start(ew->e->client, &ew->call);
}

/* The answer to call_range(). NULL: it was an error, which has ended the watch.
 */
static Etcdserverpb__RangeResponse *take_range(struct etcd_watch *ew,
					       struct arena *arena)
{
	struct etcd_call *c = &ew->call;
	Etcdserverpb__RangeResponse *m = NULL;
	struct kv_err err = c->err;

	ew->calling = false;
	if (etcd_range_reply(c, arena, &m, &err) != KV_OK) {
		m = NULL;
	}
	if (c->err.status == KV_OK) {
		kv_free(c->reply);
	}
	if (err.status != KV_OK) {
		etcd_watch_fail(ew, &err);
		return NULL;
	}
	return m;
}

/* Makes the first batch. If the watch is for one key, it has the present pair.
 */
static int make_init(struct etcd_watch *ew,
		     const Etcdserverpb__RangeResponse *m)
{
	struct store_batch *b = store_batch_new();
	struct store_change *c;
	size_t cap = 0;

	if (b == NULL) {
		return KV_NO_MEMORY;
	}
	ew->init = b;
	b->init = true;
	b->index = ew->events.position;
	if (!ew->single || m->n_kvs == 0) {
		return KV_OK;
	}
	c = store_batch_add(
	    b, &cap, ew->w->key,
	    slice_of(m->kvs[0]->value.data, m->kvs[0]->value.len));
	if (c == NULL) {
		return KV_NO_MEMORY;
	}
	c->action = STORE_GET;
	c->tx_end = true;
	c->index = c->version.a = (uint64_t)m->kvs[0]->mod_revision;
	c->leased = ew->events.leases && m->kvs[0]->lease != 0;
	c->lease.id = c->leased ? (uint64_t)m->kvs[0]->lease : 0;
	c->any_lease = m->kvs[0]->lease != 0;
	return KV_OK;
}

static void checked_cb(struct etcd_call *c)
{
	struct etcd_watch *ew = kv_container_of(c, struct etcd_watch, call);
	Etcdserverpb__RangeResponse *m;
	struct arena arena = {0};

	m = take_range(ew, &arena);
	if (m != NULL) {
		ew->replays_to = (uint64_t)m->header->revision;
	}
	if (m != NULL && ew->lived) {
		ew->phase = WATCH_LIVE; /* again, with a new token */
		etcd_watch_step(ew);
	} else if (m != NULL) {
		etcd_origin(ew->e, m->header, c->epoch, &ew->origin);
		ew->counted = ew->single;
		ew->events.count = m->count;
		if (make_init(ew, m) != KV_OK) {
			store_batch_free(ew->init);
			ew->init = NULL;
			etcd_watch_no_memory(ew);
		} else {
			ew->phase = WATCH_LIVE;
			ew->lived = true;
			etcd_watch_step(ew);
		}
	}
	arena_free(&arena);
}

/* Makes sure that the watch's position was not compacted between HEAD and the
 * creation of the watch. Old servers do not report this, but leave out events.
 * If the position can be read now, it was not compacted then. One key is enough
 * to see this, whether it exists or not. */
void etcd_watch_check(struct etcd_watch *ew)
{
	Etcdserverpb__RangeRequest m = ETCDSERVERPB__RANGE_REQUEST__INIT;

	m.key = etcd_bytes(ew->range.start);
	m.revision = (int64_t)ew->events.here;
	m.keys_only = !ew->single;
	call_range(ew, &m, checked_cb);
}

static void head_cb(struct etcd_call *c)
{
	struct etcd_watch *ew = kv_container_of(c, struct etcd_watch, call);
	Etcdserverpb__RangeResponse *m;
	struct arena arena = {0};

	m = take_range(ew, &arena);
	if (m != NULL) {
		etcd_origin(ew->e, m->header, c->epoch, &ew->origin);
		if (ew->events.position == 0) {
			ew->events.position = ew->events.reported =
			    ew->events.here = ew->origin.index;
		}
		ew->phase = WATCH_DIALING;
		ew->endpoint = ew->e->client->cur;
		ew->attempts = ew->e->client->servers.n;
		join_line(ew);
	}
	arena_free(&arena);
}

void etcd_watch_start(struct etcd_watch *ew)
{
	Etcdserverpb__RangeRequest m = ETCDSERVERPB__RANGE_REQUEST__INIT;

	m.key = etcd_bytes(ew->range.start);
	m.revision = (int64_t)ew->events.position;
	m.keys_only = 1;
	ew->phase = WATCH_HEAD;
	call_range(ew, &m, head_cb);
}

void etcd_watch_open_init(struct etcd_watch *ew)
{
	ew->opening.fire = opening_cb;
	ew->rider.up = line_up_cb;
	ew->rider.down = line_down_cb;
	ew->rider.knows = line_knows_cb;
}
