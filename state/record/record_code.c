/* record_code.c: the format of bases, segments and notes. */
#include "state/record/record_code.h"

/* ---- elements of lists */

static void each_key(struct coder *c, void *key)
{
	code_key(c, key);
}

static void each_row(struct coder *c, void *element)
{
	struct state_row *x = element;
	bool has_acl = state_acl_is_set(x->acl);

	code_key(c, &x->key);
	CODE(c, x->kind, STATE_ROW_KINDS - 1);
	CODE(c, x->source_index, INT64_MAX);
	code_u64(c, &x->version_a);
	code_u64(c, &x->version_b);
	code_hash(c, &x->hash);
	code_bool(c, &x->leased);
	if (x->leased) {
		CODE(c, x->lease.id, INT64_MAX);
		CODE(c, x->lease.ttl_s, UINT32_MAX);
	}
	if (x->kind == STATE_ROW_REVIVED) {
		code_u64(c, &x->revived_index);
	}
	code_bool(c, &has_acl);
	if (has_acl) {
		code_u64(c, &x->acl.hash);
		code_u64(c, &x->acl.source);
		code_u64(c, &x->acl.target);
	}
}

static void each_intent(struct coder *c, void *element)
{
	struct state_intent *x = element;

	code_key(c, &x->key);
	code_u64(c, &x->source_index);
	code_hash(c, &x->hash);
	code_bool(c, &x->is_delete);
	code_bool(c, &x->versioned);
	code_bool(c, &x->leased);
	code_bool(c, &x->to_reread);
}

static void each_conflict(struct coder *c, void *element)
{
	struct state_conflict *x = element;

	code_key(c, &x->key);
	code_u64(c, &x->wall_ms);
	code_bool(c, &x->has_source);
	code_bool(c, &x->has_target);
	code_hash(c, &x->source_hash);
	code_hash(c, &x->target_hash);
	code_u64(c, &x->source_index);
	code_text(c, &x->decision);
}

static void each_deleted(struct coder *c, void *element)
{
	struct state_deleted *x = element;

	code_key(c, &x->key);
	code_u64(c, &x->wall_ms);
	code_u64(c, &x->source_index);
	code_text(c, &x->why);
	CODE(c, x->kind, STATE_DELETIONS - 1);
	code_u64(c, &x->copy.version_a);
	code_u64(c, &x->copy.version_b);
	code_hash(c, &x->copy.hash);
}

static void each_quarantined(struct coder *c, void *element)
{
	struct state_quarantined *x = element;

	code_key(c, &x->key);
	code_text(c, &x->reason);
	CODE(c, x->cause, STATE_CAUSES - 1);
	CODE(c, x->class, STATE_CLASSES - 1);
	code_u64(c, &x->source_index);
	code_u64(c, &x->wall_ms);
	code_bool(c, &x->stale);
}

static void each_held(struct coder *c, void *element)
{
	struct state_held *x = element;

	code_key(c, &x->key);
	code_u64(c, &x->source_index);
	code_u64(c, &x->wall_ms);
	code_bool(c, &x->foreign);
}

static void each_difference(struct coder *c, void *element)
{
	struct state_difference *x = element;

	code_key(c, &x->key);
	CODE(c, x->kind, STATE_DIFFERENCES - 1);
	code_u64(c, &x->wall_ms);
}

/* ---- entries */

void code_intents(struct coder *c, struct state_intent **intents, size_t *n)
{
	LIST(c, *intents, *n, each_intent);
}

void code_commit(struct coder *c, struct state_commit *x, code_element *row,
		 code_element *deleted, code_element *quarantined)
{
	LIST(c, x->rows, x->n_rows, row);
	LIST(c, x->conflicts, x->n_conflicts, each_conflict);
	LIST(c, x->deleted, x->n_deleted, deleted);
	LIST(c, x->quarantine, x->n_quarantine, quarantined);
	LIST(c, x->unquarantine, x->n_unquarantine, each_key);
	LIST(c, x->foreign, x->n_foreign, each_key);
	LIST(c, x->unforeign, x->n_unforeign, each_key);
	LIST(c, x->hold, x->n_hold, each_held);
	LIST(c, x->unhold, x->n_unhold, each_key);
	code_bool(c, &x->clear_held);
	code_bool(c, &x->end_held);
	code_bool(c, &x->clear_foreign);
	code_bool(c, &x->clear_quarantine);
	code_u64(c, &x->purge_tombstones);
}

void code_verified(struct coder *c, struct record_verify *x)
{
	code_bool(c, &x->has_part);
	code_key(c, &x->part.after);
	code_key(c, &x->part.upto);
	LIST(c, x->part.found, x->part.n, each_difference);
	code_u64(c, &x->saved.began_ms);
	code_key(c, &x->saved.place);
	code_u64(c, &x->saved.keys);
}

static void code_verify(struct coder *c, struct record_verify *x)
{
	struct state_verify *v = &x->saved;

	code_verified(c, x);
	code_u64(c, &v->ended_ms);
	code_u64(c, &v->ended_keys);
	code_bool(c, &v->is_outdated);
	code_u64(c, &v->repairs.last_ms);
	code_u64(c, &v->repairs.keys);
	code_u64(c, &v->repairs.n);
	for (size_t i = 0; i < STATE_DIFFERENCES; i++) {
		code_u64(c, &v->n[i]);
	}
}

static void code_checkpoint(struct coder *c, struct state_checkpoint *cp)
{
	char text[CHECKPOINT_JSON_MAX];

	code_chars(c, cp->source.identity, sizeof cp->source.identity);
	code_chars(c, cp->target.identity, sizeof cp->target.identity);
	if (!coder_reads(c)) {
		(void)code_bytes(c, checkpoint_print(cp, text));
	} else if (!checkpoint_parse(code_bytes(c, slice_of(NULL, 0)), cp)) {
		c->in.bad = true;
	}
}

static void code_orders(struct coder *c, struct state_orders *x)
{
	code_u64(c, &x->paused_ms);
	code_u64(c, &x->until_ms);
	code_u64(c, &x->reconcile_ms);
	code_u64(c, &x->release_ms);
	code_u64(c, &x->verify_ms);
	code_u64(c, &x->serial);
}

static void code_live(struct coder *c, struct state_live *x)
{
	code_chars(c, x->phase, sizeof x->phase);
	code_u64(c, &x->seen);
	code_u64(c, &x->applied);
	code_chars(c, x->held, sizeof x->held);
	code_chars(c, x->error, sizeof x->error);
	CODE(c, x->error_side, STATE_SIDES);
	code_u64(c, &x->wall_ms);
	code_u64(c, &x->lag_ms);
	code_u64(c, &x->left_out);
	code_chars(c, x->left_out_text, sizeof x->left_out_text);
}

static void code_head(struct coder *c, struct record_head *x)
{
	code_u64(c, &x->wall_ms);
	code_checkpoint(c, &x->cp);
	code_orders(c, &x->orders);
	code_chars(c, x->lease.id, sizeof x->lease.id);
	code_u64(c, &x->lease.ttl_ms);
	CODE(c, x->hold, INT64_MAX / 2);
	code_live(c, &x->live);
	code_intents(c, &x->intents, &x->n_intents);
}

void code_entry(struct coder *c, struct record_entry *e)
{
	c->key = slice_of(NULL, 0);
	CODE(c, e->kind, RECORD_HEAD);
	switch (e->kind) {
	case RECORD_ROUTE:
		code_text(c, &e->route.stores);
		code_text(c, &e->route.filters);
		code_text(c, &e->route.former_filters);
		break;
	case RECORD_COMMIT:
		code_commit(c, &e->commit, each_row, each_deleted,
			    each_quarantined);
		break;
	case RECORD_RELEASE:
		code_bool(c, &e->released);
		break;
	case RECORD_VERIFY:
		code_verify(c, &e->verify);
		break;
	case RECORD_HEAD:
		code_head(c, &e->head);
		break;
	}
}

/* ---- notes */

void code_note(struct coder *c, struct record_note *x)
{
	code_bool(c, &x->is_conclusive);
	code_intents(c, &x->intents, &x->n);
}

struct slice state_note(const struct state_intent *intents, size_t n,
			bool is_conclusive, struct arena *arena)
{
	/* Writing does not change them. */
	struct record_note note = {
	    is_conclusive, (struct state_intent *)(uintptr_t)intents, n};
	struct coder c = {0};
	struct slice bytes;

	code_note(&c, &note);
	bytes = slice_dup(arena, slice_of(c.out.p, c.out.n));
	kv_free(c.out.p);
	return bytes;
}
