/* room.c: tries keys again that a route has left out. */
#include "agent/upkeep/retry/room.h"

#include "agent/write/reread.h"

#define ROOM_FIRST_MS 10000
#define ROOM_LAST_MS 50000
#define ALL_FIRST_MS ((uint64_t)3600 * 1000)
#define ALL_LAST_MS (24 * ALL_FIRST_MS)
#define PAGE_ROWS 1024

/* Finds keys after `after` that the target had no room for. */
static int find_keys(struct room *m, struct slice after)
{
	const struct route_env *env = m->u->env;
	struct state_quarantined *rows;
	struct arena pages[2] = {{0}};
	size_t n = PAGE_ROWS;
	int rv = KV_OK;

	for (int turn = 0; rv == KV_OK && n == PAGE_ROWS && m->n < ROOM_KEYS;
	     turn = 1 - turn) {
		arena_reset(&pages[turn]); /* `after` is in the other arena */
		rv = state_quarantine_page(env->state, env->route, after,
					   PAGE_ROWS, &pages[turn], &rows, &n,
					   &m->err);
		for (size_t i = 0; rv == KV_OK && i < n && m->n < ROOM_KEYS;
		     i++) {
			after = rows[i].key;
			if (env_is_no_room(rows[i].cause)) {
				m->keys[m->n++] = slice_dup(&m->arena, after);
			}
		}
	}
	arena_free(&pages[0]);
	arena_free(&pages[1]);
	return rv;
}

/* Chooses the keys after those of the last time, then from the start again. One
 * key may still be refused when others would pass. */
static void find_work(void *ctx)
{
	struct room *m = ctx;
	int rv;

	kv_err_clear(&m->err);
	arena_reset(&m->arena);
	m->n = 0;
	rv = find_keys(m, m->last);
	if (rv == KV_OK && m->n == 0 && m->last.n > 0) {
		rv = find_keys(m, slice_str(""));
	}
	kv_free((void *)(uintptr_t)m->last.p);
	m->last = slice_of(NULL, 0);
	if (rv == KV_OK && m->n > 0) {
		struct slice key = m->keys[m->n - 1];

		m->last = slice_of(kv_memdup(key.p, key.n), key.n);
	}
	m->err.status = rv;
}

static void find(void *ctx);

static void start_timer(struct room *m)
{
	scope_timer_start(m->u->run, &m->timer, m->delay_ms, find, m);
}

static void try_keys(struct room *m)
{
	struct route_env *env = m->u->env;
	struct batch *b = batch_new(sched_now(env->sched));
	struct slice key;

	for (size_t i = 0; i < m->n; i++) {
		if (mapping_to_target(env->mapping, m->keys[i], &b->arena, &key,
				      NULL) == KV_OK) {
			reread_add(b, key, m->keys[i], 0);
		}
	}
	m->tried = true;
	m->refused = env->counts.no_room;
	m->quarantined = env->lists.quarantine;
	m->handed = reread_hand_over(env, b);
	m->delay_ms = KV_MIN(m->delay_ms * 2, ROOM_LAST_MS);
}

/* A full session gains a little room with every delete, which must not start
 * one comparison after another. Its keys are tried in turn while that works. */
static bool refills_session(const struct room *m)
{
	const struct route_env *env = m->u->env;

	return env->session.has_refused &&
	       env->lists.quarantine < m->quarantined;
}

static void find_done(void *ctx)
{
	struct room *m = ctx;

	if (!upkeep_may_work(m->u) || m->err.status != KV_OK) {
		start_timer(m); /* the next save reports an error */
	} else if (m->n == 0) {
		m->tried = false; /* room_step() starts the timer again */
		m->is_first_try = false;
		m->refused = m->u->env->counts.no_room;
	} else if (m->tried && !refills_session(m)) {
		upkeep_want(m->u)->reconcile =
		    "a refused key could be written, so all are tried again";
	} else {
		try_keys(m);
	}
}

static void find(void *ctx)
{
	struct room *m = ctx;
	struct upkeep *u = m->u;

	/* A parked key would not be tried, and so pass for written. */
	if (!upkeep_may_work(u) || u->trouble ||
	    !apply_is_idle(&u->stream->park)) {
		start_timer(m);
	} else {
		scope_submit(u->run, &m->job, u->env->worker, find_work,
			     find_done, m);
	}
}

static bool has_keys_left_out(const struct route_env *env)
{
	uint64_t with_own_retries =
	    env->lists.classes[STATE_CLASS_UNREADABLE] + env->contested.keys.n;

	return env->lists.quarantine > with_own_retries ||
	       env->lists.yielded > 0;
}

static void retry_all(void *ctx)
{
	struct room *m = ctx;
	struct upkeep *u = m->u;

	if (upkeep_may_work(u) && !u->trouble && has_keys_left_out(u->env)) {
		m->all_delay_ms = KV_MIN(m->all_delay_ms * 2, ALL_LAST_MS);
		upkeep_want(u)->reconcile = "retrying keys that were left out";
	} else {
		m->all_delay_ms = ALL_FIRST_MS;
		scope_timer_start(u->run, &m->all_timer, m->all_delay_ms,
				  retry_all, m);
	}
}

static bool has_refused_keys(const struct route_env *env)
{
	return env->lists.classes[STATE_CLASS_DENIED] > 0 ||
	       lists_lack_room(&env->lists, env->contested.keys.n) > 0;
}

void room_follow(struct room *m, bool has_compared)
{
	m->all_delay_ms = KV_MAX(m->all_delay_ms, ALL_FIRST_MS);
	scope_timer_start(m->u->run, &m->all_timer, m->all_delay_ms, retry_all,
			  m);
	m->delay_ms = ROOM_FIRST_MS;
	m->tried = false;
	m->refused = m->u->env->counts.no_room;
	m->handed = 0;
	m->is_first_try = !has_compared && has_refused_keys(m->u->env);
	if (m->is_first_try) {
		find(m);
	} else if (m->u->env->lists.quarantine > 0) {
		start_timer(m);
	}
}

static void end_try(struct room *m)
{
	m->handed = 0;
	if (m->u->env->counts.no_room == m->refused) {
		find(m); /* are there more? */
		return;
	}
	m->tried = false;
	m->is_first_try = false;
	start_timer(m);
}

void room_step(struct room *m)
{
	if (!upkeep_may_work(m->u) || scope_job_is_pending(&m->job) ||
	    scope_timer_running(&m->timer)) {
		return;
	}
	if (m->handed == 0 && m->u->env->counts.no_room != m->refused) {
		m->delay_ms = ROOM_FIRST_MS;
		start_timer(m);
	} else if (m->handed != 0 && upkeep_is_reread(m->u, m->handed)) {
		end_try(m);
	}
}

bool room_has_tried(const struct room *m)
{
	return !m->is_first_try;
}

void room_clear(struct room *m)
{
	kv_free((void *)(uintptr_t)m->last.p);
	arena_free(&m->arena);
}
