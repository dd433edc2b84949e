/* lists.c: the lists of a route: past conflicts, and the present
 * quarantined keys, foreign keys and deletes that wait for a person. This is
 * how a commit changes them; list_pages.c reads them. */
#include "state/state_int.h"

static void bind_hash(struct sql *q, bool has, const struct kv_hash *hash)
{
	if (has) {
		sql_blob(q, slice_of(hash->b, sizeof hash->b));
	} else {
		sql_null(q);
	}
}

static int append(struct state *st, const struct state_commit *c, int64_t last,
		  struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_CONFLICT_ADD);

	for (size_t i = 0; i < c->n_conflicts; i++) {
		const struct state_conflict *x = &c->conflicts[i];

		sql_int(&q, c->route);
		sql_int(&q, ++last);
		sql_blob(&q, x->key);
		sql_u64(&q, x->wall_ms);
		bind_hash(&q, x->has_source, &x->source_hash);
		bind_hash(&q, x->has_target, &x->target_hash);
		sql_u64(&q, x->source_index);
		sql_text(&q, x->decision == NULL ? "" : x->decision);
		(void)sql_run(&q);
		sql_again(&q);
	}
	return sql_close(&q, err);
}

/* The numbers have no gaps. So the oldest one to keep is known without
 * counting. */
int conflicts_add(struct state *st, const struct state_commit *c,
		  struct row_tally *t, struct kv_err *err)
{
	struct row_tally now;
	struct sql q;
	int status;

	if (c->n_conflicts == 0) {
		return KV_OK;
	}
	status = tally_get(st, c->route, &now, err);
	if (status == KV_OK) {
		status = append(st, c, now.last_conflict, err);
	}
	if (status != KV_OK) {
		return status;
	}
	t->last_conflict += (int64_t)c->n_conflicts;
	q = sql_open(st, SQL_CONFLICT_TRIM);
	sql_int(&q, c->route);
	sql_int(&q, now.last_conflict + (int64_t)c->n_conflicts -
			STATE_CONFLICTS_MAX);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

/* Counts a quarantined key: `n` is 1 or -1. */
static void count_class(struct row_tally *t, int64_t class, int n)
{
	t->quarantine += n;
	if (class > STATE_CLASS_OTHER && class < STATE_CLASSES) {
		t->classes[class] += n;
	}
}

/* Is the key quarantined? Then it no longer counts. */
static bool uncount(struct sql *q, int64_t route, struct slice key,
		    struct row_tally *t)
{
	bool found;

	sql_int(q, route);
	sql_blob(q, key);
	found = sql_next(q);
	if (found) {
		count_class(t, sql_get_int(q), -1);
	}
	sql_again(q);
	return found;
}

static void put_quarantined(struct sql *q, int64_t route,
			    const struct state_quarantined *x,
			    struct row_tally *t)
{
	sql_text(q, x->reason == NULL ? "" : x->reason);
	sql_u64(q, x->source_index);
	sql_u64(q, x->wall_ms);
	sql_int(q, x->stale ? 1 : 0);
	sql_int(q, x->class);
	sql_int(q, x->cause);
	sql_int(q, route);
	sql_blob(q, x->key);
	(void)sql_run(q);
	sql_again(q);
	count_class(t, x->class, 1);
}

static int close_both(struct sql *a, struct sql *b, struct kv_err *err)
{
	int status = sql_close(a, err);
	int other = sql_close(b, status == KV_OK ? err : NULL);

	return status != KV_OK ? status : other;
}

static int quarantine_put(struct state *st, const struct state_commit *c,
			  struct row_tally *t, struct kv_err *err)
{
	struct sql old;
	struct sql put;

	if (c->n_quarantine == 0) {
		return KV_OK;
	}
	old = sql_open(st, SQL_QUARANTINE_CLASS);
	put = sql_open(st, SQL_QUARANTINE_PUT);
	for (size_t i = 0; i < c->n_quarantine && sql_is_ok(&old); i++) {
		(void)uncount(&old, c->route, c->quarantine[i].key, t);
		put_quarantined(&put, c->route, &c->quarantine[i], t);
	}
	return close_both(&old, &put, err);
}

static int quarantine_remove(struct state *st, const struct state_commit *c,
			     struct row_tally *t, struct kv_err *err)
{
	struct sql old;
	struct sql drop;

	if (c->n_unquarantine == 0) {
		return KV_OK;
	}
	old = sql_open(st, SQL_QUARANTINE_CLASS);
	drop = sql_open(st, SQL_QUARANTINE_REMOVE);
	for (size_t i = 0; i < c->n_unquarantine && sql_is_ok(&old); i++) {
		if (uncount(&old, c->route, c->unquarantine[i], t)) {
			sql_int(&drop, c->route);
			sql_blob(&drop, c->unquarantine[i]);
			(void)sql_run(&drop);
			sql_again(&drop);
		}
	}
	return close_both(&old, &drop, err);
}

/* Runs a statement with the parameters (route, key) for each key. *changed: how
 * many rows that changed. */
static int each_key(struct state *st, enum sql_id id, int64_t route,
		    const struct slice *keys, size_t n, int64_t *changed,
		    struct kv_err *err)
{
	struct sql q;

	*changed = 0;
	if (n == 0) {
		return KV_OK;
	}
	q = sql_open(st, id);
	for (size_t i = 0; i < n; i++) {
		sql_int(&q, route);
		sql_blob(&q, keys[i]);
		*changed += sql_run(&q);
		sql_again(&q);
	}
	return sql_close(&q, err);
}

/* Empties a list. *gone: how many rows it had. */
static int list_clear(struct state *st, enum sql_id id, int64_t route,
		      int64_t *gone, struct kv_err *err)
{
	struct sql q = sql_open(st, id);

	sql_int(&q, route);
	*gone = sql_run(&q);
	return sql_close(&q, err);
}

static int quarantine_clear(struct state *st, int64_t route,
			    struct row_tally *t, struct kv_err *err)
{
	struct row_tally now;
	int64_t gone = 0;
	int status = tally_get(st, route, &now, err);

	if (status == KV_OK) {
		status =
		    list_clear(st, SQL_QUARANTINE_CLEAR, route, &gone, err);
	}
	t->quarantine -= gone;
	static_assert(STATE_CLASS_PARENT == 6, "SQL_QUARANTINE_CLEAR has it");
	for (int c = 0; c < STATE_CLASSES; c++) {
		t->classes[c] -= c == STATE_CLASS_PARENT ? 0 : now.classes[c];
	}
	return status;
}

int quarantine_change(struct state *st, const struct state_commit *c,
		      struct row_tally *t, struct kv_err *err)
{
	int status = KV_OK;

	if (c->clear_quarantine) {
		status = quarantine_clear(st, c->route, t, err);
	}
	if (status == KV_OK) {
		status = quarantine_put(st, c, t, err);
	}
	return status == KV_OK ? quarantine_remove(st, c, t, err) : status;
}

int foreign_change(struct state *st, const struct state_commit *c,
		   struct row_tally *t, struct kv_err *err)
{
	int64_t cleared = 0;
	int64_t come = 0;
	int64_t gone = 0;
	int status = KV_OK;

	if (c->clear_foreign) {
		status =
		    list_clear(st, SQL_FOREIGN_CLEAR, c->route, &cleared, err);
	}
	if (status == KV_OK) {
		status = each_key(st, SQL_FOREIGN_ADD, c->route, c->foreign,
				  c->n_foreign, &come, err);
	}
	if (status == KV_OK) {
		status = each_key(st, SQL_FOREIGN_REMOVE, c->route,
				  c->unforeign, c->n_unforeign, &gone, err);
	}
	t->foreign += come - gone - cleared;
	return status;
}

int foreign_drop(struct state *st, int64_t route, const struct slice *keys,
		 size_t n, struct kv_err *err)
{
	struct row_tally t = {0};
	int64_t gone = 0;
	int status =
	    each_key(st, SQL_FOREIGN_REMOVE, route, keys, n, &gone, err);

	t.foreign = -gone;
	return status == KV_OK ? tally_add(st, route, &t, err) : status;
}

/* By how much a delete that did not wait before raises the id. It is never 0,
 * and depends on the key and the time: after the state file was replaced by an
 * older one, the id of other deletes is another one, too. */
static int64_t hold_step(const struct state_held *h)
{
	uint8_t bytes[16];
	struct pack b = {.p = bytes};

	pack_u64(&b, sum_part(h->key));
	pack_u64(&b, h->wall_ms);
	return 1 + (sum_of(slice_of(b.p, b.n)) & 0xffffff);
}

/* Did the delete wait when the reconcile under way began? */
static bool waited_before(struct sql *q, int64_t route, struct slice key,
			  bool *released)
{
	bool found;

	sql_int(q, route);
	sql_blob(q, key);
	found = sql_next(q);
	*released = found && sql_get_int(q) != 0;
	sql_again(q);
	return found;
}

static int held_add(struct state *st, const struct state_commit *c,
		    struct row_tally *t, struct kv_err *err)
{
	struct sql before;
	struct sql q;
	uint64_t id;
	int status;

	if (c->n_hold == 0) {
		return KV_OK;
	}
	status = joined_begin(st, c->route, &id, err);
	if (status != KV_OK) {
		return status;
	}
	before = sql_open(st, SQL_HELD_BEFORE);
	q = sql_open(st, SQL_HELD_ADD);
	for (size_t i = 0; i < c->n_hold && sql_is_ok(&before); i++) {
		const struct state_held *h = &c->hold[i];
		bool released = false;
		bool known =
		    !h->has_returned &&
		    waited_before(&before, c->route, h->key, &released);

		sql_u64(&q, h->source_index);
		sql_u64(&q, h->wall_ms);
		sql_int(&q, h->foreign ? 1 : 0);
		sql_int(&q, released ? 1 : 0);
		sql_int(&q, c->route);
		sql_blob(&q, h->key);
		if (sql_run(&q) > 0) {
			t->held++;
			if (!known) {
				t->hold += hold_step(h);
				joined_add(st, c->route, id, h->key);
			}
		}
		sql_again(&q);
	}
	return close_both(&before, &q, err);
}

/* Empties the list, but keeps which deletes waited. */
static int held_clear(struct state *st, const struct state_commit *c,
		      struct row_tally *t, struct kv_err *err)
{
	int64_t n = 0;
	int status = list_clear(st, SQL_HELD_KEEP, c->route, &n, err);

	if (status == KV_OK) {
		status = list_clear(st, SQL_HELD_CLEAR, c->route, &n, err);
		t->held -= n;
	}
	return status;
}

int held_change(struct state *st, const struct state_commit *c,
		struct row_tally *t, struct kv_err *err)
{
	int64_t gone = 0;
	int status = KV_OK;

	if (c->clear_held) {
		status = held_clear(st, c, t, err);
	}
	for (size_t i = 0; status == KV_OK && i < c->n_hold; i++) {
		/* Its earlier entry may be a released one. */
		if (c->hold[i].has_returned) {
			status = each_key(st, SQL_HELD_REMOVE, c->route,
					  &c->hold[i].key, 1, &gone, err);
			t->held -= gone;
		}
	}
	if (status == KV_OK) {
		status = held_add(st, c, t, err);
	}
	if (status == KV_OK) {
		status = each_key(st, SQL_HELD_REMOVE, c->route, c->unhold,
				  c->n_unhold, &gone, err);
		t->held -= gone;
	}
	/* If such a key goes missing again, an earlier release does not cover
	 * it. */
	if (status == KV_OK) {
		status = each_key(st, SQL_HELD_BEFORE_REMOVE, c->route,
				  c->unhold, c->n_unhold, &gone, err);
	}
	if (status == KV_OK && c->end_held) {
		status = list_clear(st, SQL_HELD_FORGET, c->route, &gone, err);
	}
	return status;
}
