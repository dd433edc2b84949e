/* consul_admit.c: decides when a call may be sent, so that the client stays
 * within the server's limits on connections and on requests per second. See
 * "Waiting calls" and "Rate limits" in consul_http.h.
 *
 *   admit_call --> [a waiting call: queued until it has a place]
 *              --> [after a refusal: paced] --> http_send
 *                        ^--- admit_refused <------'
 */
#include "store/base/log.h"
#include "store/consul/client/consul_loop.h"

/* ---- waiting calls ------------------------------------------------------- */

/* The longest that a server keeps a call that waits `ms`: it adds up to a
 * sixteenth, and the request needs time to get there. */
#define KEPT_MS(ms) ((ms) + (ms) / 16 + 250)

/* The limits depend on the client's age, because the server may still keep the
 * calls of the process before this one: at first up to HTTP_WAITS_MAX short
 * ones, then up to HTTP_WAITS_LONG long ones. A process that ends early leaves
 * few long ones behind. */
static const struct stage {
	uint64_t until_ms;
	unsigned waits;	     /* calls that may wait at a time */
	unsigned long_waits; /* from this number on, waits are short */
} stages[] = {
    {KEPT_MS(HTTP_WAIT_SHORT_MS), 16, 0},
    {KEPT_MS(HTTP_WAIT_LONG_MS), 90, 16},
    {UINT64_MAX, HTTP_WAITS_MAX, HTTP_WAITS_LONG},
};

static const struct stage *stage_of(const struct http_client *c)
{
	const struct stage *s = stages;

	while (sched_now(c->sched) - c->opened_ms >= s->until_ms) {
		s++;
	}
	return s;
}

/* How many abandoned calls the server may still keep `ms` from now. */
static unsigned abandoned(const struct http_client *c, uint64_t ms)
{
	uint64_t then = sched_now(c->sched) + ms;
	unsigned n = 0;

	for (size_t i = 0; i < HTTP_WAITS_MAX; i++) {
		n += c->abandoned_until_ms[i] > then ? 1 : 0;
	}
	return n;
}

unsigned admit_waits(const struct http_client *c)
{
	return c->waits + abandoned(c, 0);
}

/* A long wait needs a second place in reserve, because the server keeps it even
 * if it is abandoned and replaced. A short one does not, so it counts half. */
uint64_t http_wait_ms(const struct http_client *c, uint64_t most)
{
	unsigned n = c->waits - c->short_waits / 2 + c->n_queued +
		     abandoned(c, KEPT_MS(HTTP_WAIT_SHORT_MS));

	return n < stage_of(c)->long_waits
		   ? most
		   : KV_MIN(most, (uint64_t)HTTP_WAIT_SHORT_MS);
}

void admit_abandon(const struct http_call *call)
{
	uint64_t *all = call->client->abandoned_until_ms;
	uint64_t *oldest = all;

	for (size_t i = 1; i < HTTP_WAITS_MAX; i++) {
		oldest = all[i] < *oldest ? &all[i] : oldest;
	}
	*oldest = call->moved_ms + KEPT_MS(call->wait_ms);
}

/* ---- rate limits --------------------------------------------------------- */

/* A refusal makes the gap between two calls a quarter longer, and an answer
 * shortens it by a 16th. That settles at the server's rate, and does not stall
 * where other clients cause a refusal now and then. After CALM_MS without a
 * refusal, an answer shortens it by a quarter. */
#define GAP_FIRST_US ((uint64_t)5000)
#define GAP_MOST_US ((uint64_t)500 * 1000)
#define GAP_LEAST_US 200
#define CALM_MS 3000
/* After this long without a refusal, the next one is logged again. */
#define WARN_AGAIN_MS ((uint64_t)60 * 60 * 1000)

static struct http_pace *pace_of(const struct http_call *call)
{
	return &call->client->paces[call->mutates ? 1 : 0];
}

static void slow_down(const struct http_call *call)
{
	struct http_client *c = call->client;
	struct http_pace *p = pace_of(call);
	uint64_t now = sched_now(c->sched);

	if (c->refused_ms == 0 || now - c->refused_ms > WARN_AGAIN_MS) {
		LOG_WARN(
		    "consul: the server limits the rate of requests; "
		    "slowing down and repeating the refused ones. For more "
		    "speed, raise its rpc_rate or request_limits",
		    LOG_S("server", c->bases[c->cur]));
	}
	c->refused_ms = now;
	/* Calls that were under way together count as one refusal. */
	if (p->gap_us == 0 || call->sent_ms > p->slowed_ms) {
		p->gap_us = KV_MIN(KV_MAX(p->gap_us / 4 * 5, GAP_FIRST_US),
				   GAP_MOST_US);
		p->slowed_ms = now;
		p->next_us = now * 1000 + p->gap_us;
	}
}

bool http_is_being_limited(const struct http_client *c)
{
	return c->refused_ms != 0 &&
	       sched_now(c->sched) - c->refused_ms < CALM_MS;
}

void http_speed_up(const struct http_call *call)
{
	struct http_pace *p = pace_of(call);

	p->served_ms = sched_now(call->client->sched);
	p->gap_us -=
	    p->gap_us / (p->served_ms - p->slowed_ms > CALM_MS ? 4 : 16);
	if (p->gap_us < GAP_LEAST_US) {
		p->gap_us = 0;
	}
}

bool admit_refused(struct http_call *call)
{
	struct http_client *c = call->client;
	struct http_pace *p = pace_of(call);
	struct list *l;

	slow_down(call);
	call->sent = false;
	if (sched_now(c->sched) - KV_MAX(call->admitted_ms, p->served_ms) <
	    c->servers.timeout_ms) {
		call->code = 0;
		list_push_front(&p->calls, &call->turn);
		sched_post(c->sched, &c->drain);
		return true;
	}
	/* Nothing gets through. The calls behind this one fail with it, instead
	 * of finding that out one by one. */
	call->err.status = http_check(call, false);
	while ((l = list_pop_front(&p->calls)) != NULL) {
		struct http_call *other =
		    kv_container_of(l, struct http_call, turn);

		other->err = call->err;
		http_fail_later(other);
	}
	return false;
}

/* Sends the call, or lets it wait for its turn. Calls for sessions go first,
 * because a late renewal loses locks and leased keys. */
static void pace(struct http_call *call)
{
	struct http_client *c = call->client;
	struct http_pace *p = pace_of(call);

	call->admitted_ms = sched_now(c->sched);
	if (call->wait_ms > 0) {
		call->counted = true;
		c->waits++;
		c->short_waits += call->wait_ms <= HTTP_WAIT_SHORT_MS;
		loop_set_limit(c);
	}
	if (call->need_epoch != 0 && !call->mutates) {
		list_push_back(&c->bound, &call->link);
	}
	if (p->gap_us == 0 && list_empty(&p->calls)) {
		http_send(call);
		return;
	}
	if (slice_starts(slice_of(call->path.p, call->path.n),
			 slice_str("/v1/session/"))) {
		list_push_front(&p->calls, &call->turn);
	} else {
		list_push_back(&p->calls, &call->turn);
	}
	sched_post(c->sched, &c->drain);
}

/* ---- the roster ---------------------------------------------------------- */

/* curl opens connections as it needs them, so the server is chosen once in each
 * epoch. The roster's judge has time limits, so a call that waits needs none.
 */
bool admit_server(struct http_call *call)
{
	struct http_client *c = call->client;

	if (c->chosen_epoch == c->epoch) {
		return true;
	}
	switch (servers_choose(&c->servers, &c->cur)) {
	case SERVERS_CHOSEN:
		c->chosen_epoch = c->epoch;
		return true;
	case SERVERS_WAIT:
		list_push_back(&c->undecided, &call->undecided);
		break;
	case SERVERS_NONE:
		(void)servers_unreachable(&c->servers, "consul", &call->err);
		break;
	}
	return false;
}

void admit_roster_cb(struct sched_task *task)
{
	struct http_client *c =
	    kv_container_of(task, struct http_client, roster.task);
	struct list calls, *l;

	if (c->chosen_epoch == c->epoch &&
	    servers_standing(&c->servers, c->cur) == ROSTER_SHUNNED) {
		http_raise(c);
	}
	list_init(&calls);
	list_splice_back(&calls, &c->undecided);
	while ((l = list_pop_front(&calls)) != NULL) {
		struct http_call *call =
		    kv_container_of(l, struct http_call, undecided);

		http_send(call);
	}
}

/* ---- both ---------------------------------------------------------------- */

/* How often queued calls look for a place that time alone has freed. */
#define QUEUE_POLL_MS 100

void admit_call(struct http_call *call)
{
	struct http_client *c = call->client;

	if (call->wait_ms == 0 ||
	    (c->n_queued == 0 && admit_waits(c) < stage_of(c)->waits)) {
		pace(call);
		return;
	}
	call->queued = true;
	c->n_queued++;
	list_push_back(&c->queued, &call->link);
	sched_post(c->sched, &c->drain);
	if (!c->warned && c->waits + c->n_queued > HTTP_WAITS_MAX) {
		c->warned = true;
		LOG_WARN("consul: there are more watches than connections for "
			 "blocking queries: the watches take turns, and see "
			 "changes a few seconds later",
			 LOG_S("server", c->bases[c->cur]),
			 LOG_U("at_a_time", HTTP_WAITS_MAX));
	}
}

void admit_next(struct http_client *c)
{
	uint64_t now_us = sched_now(c->sched) * 1000;
	uint64_t again_ms = UINT64_MAX;

	while (c->n_queued > 0 && admit_waits(c) < stage_of(c)->waits) {
		struct http_call *call = kv_container_of(
		    list_pop_front(&c->queued), struct http_call, link);

		call->queued = false;
		c->n_queued--;
		pace(call);
	}
	if (c->n_queued > 0) {
		again_ms = QUEUE_POLL_MS;
	}
	for (size_t i = 0; i < KV_COUNT(c->paces); i++) {
		struct http_pace *p = &c->paces[i];

		/* The clock counts milliseconds: one may have several turns. */
		while (!list_empty(&p->calls) && p->next_us < now_us + 1000) {
			p->next_us = KV_MAX(p->next_us, now_us) + p->gap_us;
			http_send(kv_container_of(list_pop_front(&p->calls),
						  struct http_call, turn));
		}
		if (!list_empty(&p->calls)) {
			again_ms =
			    KV_MIN(again_ms, (p->next_us - now_us) / 1000);
		}
	}
	if (again_ms != UINT64_MAX) {
		sched_timer_start(c->sched, &c->admit, again_ms);
	}
}
