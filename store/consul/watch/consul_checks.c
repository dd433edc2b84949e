/* consul_checks.c: the second half of a round of a watch: checks the keys that
 * may have changed, and makes the plan of those that have. See consul_watch.h.
 *
 *   marked and gone names --> [values ahead] --> checks, a chunk at a time
 *       --> [indexes of deletes] --> plan
 *
 * When only a few keys with small values have to be checked, their values are
 * read instead. That saves a round trip of the line, as a changed value would
 * be read next. */
#include <stdlib.h>

#include "store/consul/watch/consul_watch.h"
#include "store/internal/garbled.h"

/* Up to so many keys are checked at a time. */
#define CHUNK 8192
/* After a chunk in which nearly all known keys had changed, so many times as
 * many are read ahead. */
#define GUESS 4
/* Up to so many keys, with so many bytes of values, are read instead of
 * checked. */
#define READ_KEYS 128
#define READ_BYTES ((size_t)32 * 1024)
/* In a smaller tree, it is nothing unusual that all keys change at once. */
#define REWRITE_KEYS 10

static void check_next(struct consul_watch *cw);

/* ---- the plan ------------------------------------------------------------ */

static bool add_row(struct consul_watch *cw, uint64_t index, size_t pos,
		    enum row_kind kind)
{
	if (cw->plan_n == cw->plan_cap &&
	    !kv_grow((void **)&cw->plan, &cw->plan_cap, cw->plan_n + 1,
		     sizeof *cw->plan)) {
		return false;
	}
	cw->plan[cw->plan_n++] = (struct plan_row){
	    .index = index, .pos = (uint32_t)pos, .kind = kind};
	return true;
}

static int by_index(const void *a, const void *b, void *ctx)
{
	const struct plan_row *x = a, *y = b;

	if (x->index != y->index) {
		return x->index < y->index ? -1 : 1;
	}
	return slice_cmp(plan_key(ctx, x), plan_key(ctx, y));
}

void delete_probe_done(struct consul_watch *cw)
{
	uint64_t now = sched_now(cw->c->st->sched);

	if (cw->plan_n > 1) {
		qsort_r(cw->plan, cw->plan_n, sizeof *cw->plan, by_index, cw);
	}
	if (cw->plan_n == 0 && cw->list_index > cw->found_to) {
		cw->unexplained_ms = now;
	}
	cw->found_to = cw->round_index;
	cw->has_indexes = false;
	cw->mostly_changed = cw->plan_n > cw->known.n / 2;
	cw->took_ms = now - cw->began_ms;
	cw->got_bytes = cw->c->http->bytes - cw->began_bytes;
	cw->ended_ms = now;
	watch_planned(cw);
}

/* ---- checks -------------------------------------------------------------- */

/* See store_batch.rewritten. */
static bool is_rewritten(const struct consul_watch *cw)
{
	uint64_t changed = 0, gone = cw->gone_n;

	for (size_t i = 0; i < cw->fresh.n; i++) {
		if ((cw->todo[i] & TODO_CREATED) != 0 ||
		    cw->fresh.names[i].index == NAME_HIDDEN) {
			continue;
		}
		if ((cw->todo[i] & TODO_CHANGED) != 0) {
			changed++;
		} else if ((cw->todo[i] & TODO_VANISHED) != 0) {
			gone++;
		} else {
			return false;
		}
	}
	/* A queue may have more new jobs than the snapshot has keys. */
	if (changed >= REWRITE_KEYS) {
		return true;
	}
	return changed + gone >= REWRITE_KEYS && changed > gone;
}

/* All keys are checked: the names of this round become the known ones. */
static void end_checks(struct consul_watch *cw)
{
	cw->announce_rewrite = is_rewritten(cw);
	if (!cw->has_values) {
		kv_free(cw->items);
		cw->items = NULL;
	}
	kv_free(cw->todo);
	cw->todo = NULL;
	names_free(&cw->known);
	cw->known = cw->fresh;
	cw->fresh = (struct consul_names){0};
	cw->announce_gone = cw->gone_n > 0;
	if (cw->gone_n > 0 && cw->round_index == cw->found_to) {
		watch_fail_lost(cw,
				"keys are gone, and the index did not change",
				plan_key(cw, &cw->plan[0]));
		return;
	}
	delete_probe_start(cw);
}

/* Would the caller's list have this key, if it had existed then? */
static bool would_be_listed(const struct consul_watch *cw, struct slice name)
{
	struct store_known *known = cw->w->known;
	struct arena arena = {0};
	bool listed = known->complete;

	if (listed && known->omits != NULL) {
		struct slice key = consul_relative(cw->c, &arena, name);

		listed = key.p != NULL && !known->omits(known, key);
	}
	arena_free(&arena);
	return listed;
}

/* Checks the index `at` of a key that was not known before. Returns why history
 * is lost, or NULL and in *changed whether the key is to be reported. */
static const char *check_created(const struct consul_watch *cw,
				 struct slice name, uint64_t at, bool *changed)
{
	*changed = at > cw->found_to;
	if (*changed) {
		return NULL;
	}
	/* A watch that does not resume has listed the tree itself. */
	if (!cw->has_indexes || cw->w->after == 0) {
		return "a key appeared with an old index";
	}
	/* When the caller does not know all keys, an old one may be missing in
	 * its list. */
	return would_be_listed(cw, name)
		   ? "a key with an old index is missing in "
		     "the list of known keys"
		   : NULL;
}

static const char *check_known(const struct consul_watch *cw, uint64_t was,
			       uint64_t at, bool *changed)
{
	*changed = was == 0 ? at > cw->found_to : at != was;
	if (was != 0 && at < was) {
		return "the index of a key went back";
	}
	if (*changed && at <= cw->found_to) {
		return "a key changed at an index whose changes were all "
		       "reported";
	}
	return NULL;
}

/* The list has a key that cannot be read: its name is garbled or refused, or
 * the token has just lost the right. It is reported once, as a put without a
 * value. False: the watch has failed. */
static bool take_unreadable(struct consul_watch *cw,
			    const struct consul_item *it)
{
	struct consul_name *name = &cw->fresh.names[it->pos];
	bool is_new =
	    name->index != NAME_HIDDEN && cw->round_index > cw->found_to;

	if (it->refused && !is_new) {
		/* A scan may have read it by prefix, so it counts as hidden
		 * only once a round with a new index has reported that. */
		return true;
	}
	name->index = NAME_HIDDEN;
	if (is_new && !add_row(cw, cw->round_index, it->pos, ROW_PUT)) {
		watch_fail_memory(cw);
		return false;
	}
	return true;
}

static void fail_readable_again(struct consul_watch *cw, struct slice key)
{
	watch_fail_lost(
	    cw, "a key that the token could not read can be read again", key);
}

/* Takes the check of a key that the list has. False: the watch has failed. */
static bool take_listed(struct consul_watch *cw, const struct consul_item *it)
{
	struct consul_name *name = &cw->fresh.names[it->pos];
	bool made = (cw->todo[it->pos] & TODO_CREATED) != 0;
	uint64_t existed_at = name->index != 0 ? name->index : cw->found_to;
	const char *lost;
	uint64_t at;
	bool changed;

	if (it->state == ITEM_HIDDEN) {
		return take_unreadable(cw, it);
	}
	if (it->state == ITEM_MISSING) {
		/* The key was deleted after the list was made. */
		name->index = made ? NAME_DEAD : name->index;
		cw->todo[it->pos] |= TODO_VANISHED;
		cw->unsure = true;
		return true;
	}
	if (name->index == NAME_HIDDEN) {
		fail_readable_again(cw, it->key);
		return false;
	}
	/* An index from the caller's list need not be one that the key had. */
	if (!cw->has_indexes && it->index < name->index) {
		watch_fail_went_back(cw, it->key);
		return false;
	}
	lost = made ? check_created(cw, it->key, it->index, &changed)
		    : check_known(cw, name->index, it->index, &changed);
	if (lost != NULL) {
		watch_fail_lost(cw, lost, it->key);
		return false;
	}
	if (name->index == 0) {
		cw->todo[it->pos] |= TODO_FIRST_INDEX;
	}
	name->index = it->index;
	if (!changed) {
		return true;
	}
	cw->todo[it->pos] |= TODO_CHANGED;
	at = it->index;
	if (at > cw->round_index) {
		/* The key changed after the index that this round stands for.
		 * It is reported with this round's index now, and by the next
		 * round with its own. */
		name->index =
		    made && cw->round_index == cw->found_to ? NAME_DEAD : 0;
		cw->unsure = true;
		at = cw->round_index;
	}
	if (at <= cw->found_to) {
		return true;
	}
	if (!add_row(cw, at, it->pos, ROW_PUT)) {
		watch_fail_memory(cw);
		return false;
	}
	cw->plan[cw->plan_n - 1].existed_at = made ? 0 : existed_at;
	return true;
}

bool watch_keep_known(struct consul_watch *cw, struct slice key, uint64_t index)
{
	/* A hidden key is reported once, so no change of it is outstanding. */
	cw->unsure = cw->unsure || index != NAME_HIDDEN;
	return names_add(&cw->kept, key, index);
}

/* The caller has listed this missing key without an index, and nothing has
 * changed since the index to resume after. So there is no delete to report. */
static bool was_gone_before(const struct consul_watch *cw,
			    const struct consul_item *it)
{
	return cw->has_indexes && cw->gone.names[it->pos].index == 0 &&
	       cw->round_index == cw->found_to;
}

/* Does the list lack a key that existed when it was made? */
static bool was_left_out(const struct consul_watch *cw,
			 const struct consul_item *it)
{
	return it->gone && it->state == ITEM_HERE &&
	       it->index <= cw->round_index;
}

static bool take_gone(struct consul_watch *cw, const struct consul_item *it)
{
	bool reported = cw->gone.names[it->pos].index == NAME_HIDDEN;
	bool ok;

	if (it->state == ITEM_MISSING && was_gone_before(cw, it)) {
		return true;
	}
	if (was_left_out(cw, it)) {
		fail_readable_again(cw, it->key);
		return false;
	}
	if (it->state == ITEM_MISSING) {
		cw->gone_n++;
		ok = add_row(cw, cw->round_index, it->pos, ROW_GONE);
	} else if (it->state == ITEM_HIDDEN && cw->one_key) {
		watch_fail_hidden(cw, it->key);
		return false;
	} else if (it->refused) {
		/* No later round could prove its absence either. If the name
		 * were kept, the watch would never be settled. */
		ok = reported ||
		     add_row(cw, cw->round_index, it->pos, ROW_HIDDEN);
	} else if (it->state == ITEM_HIDDEN) {
		ok = watch_keep_known(cw, it->key, NAME_HIDDEN) &&
		     (reported ||
		      add_row(cw, cw->round_index, it->pos, ROW_HIDDEN));
	} else {
		/* The key exists again. The next round reports its change, or
		 * its delete. */
		ok = watch_keep_known(cw, it->key, reported ? NAME_HIDDEN : 0);
	}
	if (!ok) {
		watch_fail_memory(cw);
	}
	return ok;
}

/* How many keys can be checked in one trip of the line. */
static size_t checks_a_trip(const struct consul_watch *cw)
{
	return FETCH_LANES * (size_t)(cw->c->txn_ops - 1);
}

/* Nearly all known keys of the last chunk had changed, and the next `most`
 * probably have, too. Each name is guessed at once at most. */
static void guess_next(struct consul_watch *cw, size_t most)
{
	size_t from = KV_MAX(cw->at_fresh, cw->guessed_to);

	cw->guessed_to = from;
	for (size_t n = 0; cw->guessed_to < cw->fresh.n && n < most;
	     cw->guessed_to++) {
		n += cw->todo[cw->guessed_to] != 0 ? 1 : 0;
	}
	ahead_start(cw, TODO_CHECK, from, cw->guessed_to);
}

/* Does the check show that the token had other rights for the list? */
static bool contradicts_list(const struct consul_watch *cw,
			     const struct consul_item *it)
{
	bool has_bad_name = it->refused || store_is_garbled(it->key);

	if (it->gone) {
		return was_left_out(cw, it);
	}
	return it->state == ITEM_HIDDEN && !has_bad_name;
}

static void on_checked(struct fetch *f)
{
	struct consul_watch *cw =
	    kv_container_of(f, struct consul_watch, fetch);
	size_t known = 0, changed = 0;

	if (f->err.status != KV_OK) {
		watch_fail(cw, &f->err);
		return;
	}
	if (f->epoch != 0 && !watch_same_epoch(cw, f->epoch)) {
		return;
	}
	cw->reads_are_heavy =
	    cw->reads_are_heavy || cw->values.total > 4 * READ_BYTES;
	for (size_t i = 0; i < cw->n_items; i++) {
		const struct consul_item *it = &cw->items[i];

		if (!cw->forced && contradicts_list(cw, it)) {
			watch_round_repeat(cw);
			return;
		}
		if (!(it->gone ? take_gone(cw, it) : take_listed(cw, it))) {
			return;
		}
		if (!it->gone && (cw->todo[it->pos] & TODO_CREATED) == 0) {
			known++;
			changed += it->index > cw->found_to ? 1 : 0;
		}
	}
	if (cw->at_fresh < cw->fresh.n && changed > known / 8 * 7) {
		guess_next(cw, GUESS * changed);
	} else {
		check_next(cw);
	}
}

static void add_item(struct consul_watch *cw, const struct consul_names *x,
		     size_t pos, bool gone)
{
	struct consul_item *it = &cw->items[cw->n_items++];

	*it = (struct consul_item){
	    .key = names_at(x, pos), .pos = (uint32_t)pos, .gone = gone};
	if (!gone && (!cw->lists_pairs || small_is_unchanged(cw, pos))) {
		ahead_fill(cw, pos, it);
	}
	if (!gone && (cw->todo[pos] & TODO_CREATED) == 0 &&
	    x->names[pos].index != NAME_HIDDEN) {
		it->expect = x->names[pos].index;
	}
}

/* Can the items be read instead of checked? Not when a key may be gone: only a
 * check proves that. */
static bool is_worth_reading(const struct consul_watch *cw)
{
	size_t size = cw->c->pair_size;

	return !cw->reads_are_heavy && size > 0 && cw->gone.n == 0 &&
	       cw->plan_n == 0 && cw->at_fresh == cw->fresh.n &&
	       cw->ahead.items == NULL && cw->n_items <= READ_KEYS &&
	       cw->n_items * size <= READ_BYTES;
}

/* A chunk fills all lanes for a number of trips. The first one is short, to
 * show soon whether nearly all keys have changed. */
static void check_next(struct consul_watch *cw)
{
	size_t trip = checks_a_trip(cw);
	size_t most = cw->at_fresh == 0 ? trip : CHUNK / trip * trip;

	if (cw->has_values) {
		end_checks(cw); /* these were all */
		return;
	}
	cw->n_items = 0;
	for (; cw->at_fresh < cw->fresh.n && cw->n_items < most;
	     cw->at_fresh++) {
		if (cw->todo[cw->at_fresh] != 0) {
			add_item(cw, &cw->fresh, cw->at_fresh, false);
		}
	}
	for (; cw->at_gone < cw->gone.n && cw->n_items < most; cw->at_gone++) {
		add_item(cw, &cw->gone, cw->at_gone, true);
	}
	if (cw->n_items == 0) {
		end_checks(cw);
		return;
	}
	cw->has_values = is_worth_reading(cw);
	cw->fetch = (struct fetch){
	    .consul = cw->c,
	    .items = cw->items,
	    .n = cw->n_items,
	    .kind = cw->has_values ? FETCH_GET : FETCH_CHECK,
	    .how = CONSUL_CONSISTENT,
	    .leases = cw->has_values && store_tells_leases(cw->c->st),
	    .arena = &cw->values,
	    .done = on_checked};
	fetch_start(&cw->fetch);
}

void ahead_done(struct consul_watch *cw)
{
	check_next(cw);
}

/* About how much memory the checks need, with the values that they may read. */
static size_t bytes_for_checks(const struct consul_watch *cw)
{
	size_t checks = cw->gone.n, created = 0;

	for (size_t i = 0; i < cw->fresh.n; i++) {
		checks += cw->todo[i] != 0 ? 1 : 0;
		created += (cw->todo[i] & TODO_CREATED) != 0 ? 1 : 0;
	}
	if (checks > checks_a_trip(cw)) {
		return checks * WATCH_VALUE_GUESS; /* they may be read ahead */
	}
	return checks * sizeof *cw->items + created * WATCH_VALUE_GUESS;
}

static void start_checks(struct consul_watch *cw)
{
	size_t most = KV_MIN(cw->fresh.n + cw->gone.n, (size_t)CHUNK);
	size_t created = 0;

	kv_free(cw->items);
	cw->items = kv_calloc(KV_MAX(most, 1), sizeof *cw->items);
	if (cw->items == NULL) {
		watch_fail_memory(cw);
		return;
	}
	cw->at_fresh = 0;
	cw->at_gone = 0;
	cw->guessed_to = 0;
	for (size_t i = 0; i < cw->fresh.n; i++) {
		created += (cw->todo[i] & TODO_CREATED) != 0 ? 1 : 0;
	}
	/* With the caller's list, a name may be new only because the caller has
	 * left it out. */
	if (created > checks_a_trip(cw) &&
	    (!cw->has_indexes || cw->w->known->complete)) {
		ahead_start(cw, TODO_CREATED, 0, cw->fresh.n);
	} else {
		check_next(cw);
	}
}

static void check_with_permit(struct store_watch *w)
{
	struct consul_watch *cw = *(struct consul_watch **)w->impl;

	if (cw->next != NULL) {
		/* The wait must not lengthen the pause after the round. */
		cw->began_ms = sched_now(cw->c->st->sched);
		start_checks(cw);
	}
}

void section_probe_done(struct consul_watch *cw)
{
	size_t bytes = cw->ahead.arena.total + bytes_for_checks(cw);

	if (watch_may_hold(cw->w, bytes, check_with_permit)) {
		start_checks(cw);
	}
}
