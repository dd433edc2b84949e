/* contest.c: writes contested keys again when their other writer pauses. */
#include "agent/upkeep/retry/contest.h"

#include "agent/write/reread.h"

/* Between two looks. With more than 1,000 keys, it is a millisecond for each.
 */
#define PAUSE_MS 1000
/* A key that keeps changing is tried at the 4th and 16th look, and then at
 * every 64th. */
#define TRY_FACTOR 4
#define TRY_EVERY 64
/* A round's first batch has a few keys, or that share of all. */
#define FEW_KEYS 4
#define FIRST_SHARE 16

static const struct slice_map *keys_of(const struct contest_retries *c)
{
	return &c->u->env->contested.keys;
}

/* A key that the source cannot have is listed under the target's name. */
static struct slice target_name(const struct contest_retries *c,
				struct slice listed, struct arena *arena)
{
	struct slice key;

	if (mapping_to_target(c->u->env->mapping, listed, arena, &key, NULL) !=
	    KV_OK) {
		key = listed;
	}
	return slice_dup(arena, key);
}

/* ---- looking at the target ---- */

static bool is_time_to_try(uint64_t looks)
{
	for (uint64_t n = TRY_FACTOR; n < TRY_EVERY; n *= TRY_FACTOR) {
		if (looks == n) {
			return true;
		}
	}
	return looks % TRY_EVERY == 0;
}

/* `pair` NULL: the target lacks the key. */
static void note_look(struct contested_key *k, const struct store_pair *pair)
{
	struct store_version version =
	    pair != NULL ? pair->version : (struct store_version){0, 0};
	bool has_paused = k->looks > 0 && store_version_eq(k->seen, version);

	k->looks++;
	k->seen = version;
	k->is_due = has_paused || is_time_to_try(k->looks);
}

/* After an error, the next round looks again. Other parts report a target that
 * does not answer. */
static void read_cb(struct named *read)
{
	struct contest_retries *c = read->data;
	const struct slice_map *keys = keys_of(c);
	bool has_answer = scope_end(&c->reading) && read->page != NULL;

	for (size_t i = 0; has_answer && i < keys->n; i++) {
		struct slice key =
		    target_name(c, keys->items[i]->key, &c->arena);

		if (named_has(read, key)) {
			note_look(keys->items[i]->value, named_find(read, key));
		}
	}
	named_free(read);
	arena_free(&c->arena);
}

static void cancel_read(void *read)
{
	named_cancel(read);
}

static void look(struct contest_retries *c)
{
	const struct slice_map *keys = keys_of(c);

	c->stage = CONTEST_LOOKS;
	c->read = (struct named){.store = c->u->env->target,
				 .names_only = true,
				 .cb = read_cb,
				 .data = c};
	for (size_t i = 0; i < keys->n; i++) {
		named_add(&c->read,
			  target_name(c, keys->items[i]->key, &c->arena));
	}
	scope_begin(c->u->run, &c->reading, cancel_read, &c->read);
	named_start(&c->read);
}

/* ---- rounds ---- */

static void wake(void *ctx)
{
	scope_wake(((struct contest_retries *)ctx)->u->run);
}

static void try_all(struct contest_retries *c)
{
	const struct slice_map *keys = keys_of(c);

	c->stage = CONTEST_TRIES_ALL;
	c->began_ms = sched_now(c->u->env->sched);
	for (size_t i = 0; i < keys->n; i++) {
		struct contested_key *k = keys->items[i]->value;

		k->is_due = true;
	}
	wake(c);
}

/* A key that loses fails the write of its whole batch. So unless a command is
 * waiting, batches grow only while all of their keys succeed. */
static size_t next_batch_size(const struct contest_retries *c)
{
	size_t most = c->u->env->pace.batch_ops;
	size_t first = KV_MAX(keys_of(c)->n / FIRST_SHARE, (size_t)FEW_KEYS);

	if (c->stage == CONTEST_TRIES_ALL) {
		return most;
	}
	if (c->handed != 0 && keys_of(c)->n + c->n_handed <= c->n_before) {
		return KV_MIN(4 * c->n_handed, most);
	}
	return KV_MIN(first, most);
}

/* The stream gets one batch at a time, so that the source's changes go between
 * them. False: no key is due. */
static bool hand_over_due(struct contest_retries *c)
{
	struct route_env *env = c->u->env;
	const struct slice_map *keys = keys_of(c);
	struct batch *b = batch_new(sched_now(env->sched));
	size_t size = next_batch_size(c);

	for (size_t i = 0; i < keys->n && b->n < size; i++) {
		struct slice source_key = keys->items[i]->key;
		struct contested_key *k = keys->items[i]->value;

		if (k->is_due) {
			k->is_due = false;
			reread_add(b, target_name(c, source_key, &b->arena),
				   source_key, 0);
		}
	}
	if (b->n == 0) {
		batch_free(b);
		return false;
	}
	c->n_handed = b->n;
	c->n_before = keys->n;
	c->handed = reread_hand_over(env, b);
	return true;
}

static void end_round(struct contest_retries *c)
{
	if (c->stage == CONTEST_TRIES_ALL) {
		c->tried_ms = c->began_ms;
	}
	c->stage = CONTEST_RESTS;
	c->handed = 0;
	scope_timer_start(c->u->run, &c->timer,
			  KV_MAX(keys_of(c)->n, (size_t)PAUSE_MS), wake, c);
}

static bool is_waiting(const struct contest_retries *c)
{
	return c->u->trouble || scope_is_pending(&c->reading) ||
	       !upkeep_is_reread(c->u, c->handed);
}

void contest_step(struct contest_retries *c)
{
	if (!upkeep_may_work(c->u) || is_waiting(c)) {
		return;
	}
	if (c->stage == CONTEST_LOOKS && c->wanted_ms > c->tried_ms) {
		end_round(c); /* the next one tries its keys, too */
	}
	if (c->stage != CONTEST_RESTS) {
		if (hand_over_due(c)) {
			return;
		}
		end_round(c);
	}
	if (keys_of(c)->n == 0) {
		return;
	}
	if (c->wanted_ms > c->tried_ms) {
		try_all(c);
	} else if (!scope_timer_running(&c->timer)) {
		look(c);
	}
}

void contest_follow(struct contest_retries *c)
{
	c->stage = CONTEST_RESTS;
	c->handed = 0;
	if (keys_of(c)->n > 0) {
		/* The source's changes go before the first look. */
		end_round(c);
	}
}

bool contest_has_tried(struct contest_retries *c, uint64_t since_ms)
{
	if (keys_of(c)->n == 0 || c->tried_ms >= since_ms) {
		return true;
	}
	c->wanted_ms = KV_MAX(c->wanted_ms, since_ms);
	wake(c);
	return false;
}
