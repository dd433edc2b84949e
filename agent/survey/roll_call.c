/* roll_call.c: reads each server of a URI until it answers; see roll_call.h.
 */
#include "agent/survey/roll_call.h"

#define PAUSE_MS 500
#define ROUNDS 9
/* A TCP balancer chooses a member for each connection. So after this many
 * rounds, the reads of a single address get another one. */
#define ROUNDS_PER_STORE 3
/* A read is canceled after so many rounds. Only then does it report that it was
 * waiting for a rate limit. */
#define PATIENCE 6
/* Connection set 0 has the reads that the callers wait for. The roll calls of
 * many routes would crowd them out, and a distant store would seem dead. */
#define FIRST_SET 1

struct listed_server {
	struct roll_call *call;
	const char *sign_of_life;			 /* or NULL */
	struct store *stores[ROUNDS / ROUNDS_PER_STORE]; /* NULL: not open */
	struct store_scan reads[ROUNDS];
};

struct roll_call {
	const struct store_registry *registry;
	struct sched *sched;
	const struct uri *uri;
	struct roster *roster; /* or NULL */
	struct sched_timer timer;
	unsigned round;
	unsigned users; /* the caller, and each read that is under way */
	struct listed_server servers[];
};

static void release(struct roll_call *c)
{
	if (--c->users == 0) {
		kv_free(c);
	}
}

static void read_cb(struct store_scan *read)
{
	struct listed_server *s = read->data;

	if (read->err.status == KV_OK) {
		s->sign_of_life = "only some of its servers are down";
	} else if (kv_err_has(&read->err, KV_TAG_CLIENT_REFUSED)) {
		s->sign_of_life =
		    "it refuses our requests, or limits their rate";
	}
	store_page_free(read->page);
	release(s->call);
}

/* The store for this round, or NULL if it cannot be opened. */
static struct store *store_for(struct roll_call *c, size_t i)
{
	unsigned set =
	    c->uri->n_endpoints == 1 ? c->round / ROUNDS_PER_STORE : 0;
	struct store **st = &c->servers[i].stores[set];
	struct kv_err err = {0};

	if (*st == NULL &&
	    store_open_member_in(c->registry, FIRST_SET + set, c->sched,
				 c->uri->text, i, st, &err) != KV_OK) {
		return NULL;
	}
	return *st;
}

static void close_stores(struct listed_server *s)
{
	for (size_t i = 0; i < KV_COUNT(s->stores); i++) {
		if (s->stores[i] != NULL) {
			store_close(s->stores[i], NULL, NULL);
		}
	}
}

static void read_server(struct roll_call *c, size_t i)
{
	struct listed_server *s = &c->servers[i];
	struct store_scan *read = &s->reads[c->round];
	struct store *st = store_for(c, i);

	s->call = c;
	if (c->round >= PATIENCE) {
		store_cancel(&s->reads[c->round - PATIENCE].req);
	}
	*read = (struct store_scan){.names_only = true,
				    .origin_only = true,
				    .limit = 1,
				    .cb = read_cb,
				    .data = s};
	if (st != NULL && store_scan(st, read) == KV_OK) {
		c->users++;
	}
}

static void run_round(struct sched_timer *t)
{
	struct roll_call *c = kv_container_of(t, struct roll_call, timer);

	for (size_t i = 0; i < c->uri->n_endpoints; i++) {
		if (c->servers[i].sign_of_life == NULL) {
			read_server(c, i);
		}
	}
	if (++c->round < ROUNDS) {
		sched_timer_start(c->sched, t, PAUSE_MS);
	}
}

struct roll_call *roll_call_start(const struct store_registry *registry,
				  struct sched *sched, const struct uri *uri)
{
	struct roll_call *c =
	    kv_calloc(1, sizeof *c + uri->n_endpoints * sizeof *c->servers);

	c->registry = registry;
	c->sched = sched;
	c->uri = uri;
	c->users = 1;
	c->timer.fire = run_round;
	c->roster = store_roster_of(registry, sched, uri);
	sched_timer_start(sched, &c->timer, PAUSE_MS);
	return c;
}

const char *roll_call_end(struct roll_call *c)
{
	const char *sign_of_life = "";

	sched_timer_stop(&c->timer);
	for (size_t i = 0; i < c->uri->n_endpoints; i++) {
		struct listed_server *s = &c->servers[i];

		/* A stray may have answered before it was found out. */
		if (s->sign_of_life != NULL &&
		    roster_standing(c->roster, i) != ROSTER_SHUNNED) {
			sign_of_life = s->sign_of_life;
		}
		close_stores(s);
	}
	roster_drop(c->roster);
	release(c);
	return sign_of_life;
}
