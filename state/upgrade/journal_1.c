/* journal_1.c: reads the records of format 1. */
#include <stdio.h>
#include <stdlib.h>

#include "state/upgrade/convert.h"
#include "state/upgrade/upgrade.h"

/* ---- texts with a code
 *
 * The code follows the text's NUL. Early versions wrote none, and their texts
 * are classified by how they begin, as in schema step 13. */

static const char *const causes[] = {
    [STATE_CAUSE_SOURCE_HIDDEN] = "the source does not let it be read",
    [STATE_CAUSE_TARGET_HIDDEN] = "the target does not let it be read",
    [STATE_CAUSE_NO_ROOM] = "no room at the target",
    [STATE_CAUSE_NO_RIGHT] = "no right to write it at the target",
    [STATE_CAUSE_UNSAVED] = "the target's value cannot be saved",
};

static const char *const sides[] = {
    [KV_TAG_SOURCE] = "source: ",
    [KV_TAG_TARGET] = "target: ",
};

static unsigned read_coded(struct coder *c, const char **text,
			   const char *const *beginnings, size_t n_codes)
{
	struct slice s = code_bytes(c, slice_of(NULL, 0));
	size_t at;

	*text = coder_text(c, s);
	at = strlen(*text) + 1;
	if (at < s.n) {
		return s.p[at] < n_codes ? s.p[at] : 0;
	}
	for (unsigned code = 1; code < n_codes; code++) {
		if (slice_starts(s, slice_str(beginnings[code]))) {
			return code;
		}
	}
	return 0;
}

/* ---- commits */

static void read_row(struct coder *c, void *element)
{
	struct state_row *x = element;

	code_key(c, &x->key);
	CODE(c, x->kind, STATE_ROW_LEFT);
	CODE(c, x->source_index, INT64_MAX);
	code_u64(c, &x->version_a);
	code_u64(c, &x->version_b);
	code_hash(c, &x->hash);
	code_bool(c, &x->leased);
	convert_row(x);
}

static void read_deleted(struct coder *c, void *element)
{
	struct state_deleted *x = element;

	code_key(c, &x->key);
	code_u64(c, &x->wall_ms);
	code_u64(c, &x->source_index);
	code_text(c, &x->why);
	x->kind = convert_deletion(x->why);
	x->copy = (struct state_removed){};
}

static void read_quarantined(struct coder *c, void *element)
{
	struct state_quarantined *x = element;

	code_key(c, &x->key);
	x->cause = (enum state_cause)read_coded(c, &x->reason, causes,
						KV_COUNT(causes));
	if (strcmp(x->reason, OLD_CONTESTED_REASON) == 0) {
		x->cause = STATE_CAUSE_CONTESTED;
	}
	CODE(c, x->class, STATE_CLASSES - 1);
	code_u64(c, &x->source_index);
	code_u64(c, &x->wall_ms);
	code_bool(c, &x->stale);
}

/* ---- heads */

/* The counters may begin with "pause=SERIAL lease:ID=TTL ". */
static void read_words(const char *text, struct record_head *h)
{
	static const char pause[] = "pause=", lease[] = "lease:";
	char *end;
	size_t n;

	if (strncmp(text, pause, strlen(pause)) == 0) {
		h->orders.serial = strtoull(text + strlen(pause), &end, 10);
		text = end + strspn(end, " ");
	}
	if (strncmp(text, lease, strlen(lease)) != 0) {
		return;
	}
	text += strlen(lease);
	n = strcspn(text, "=");
	if (text[n] == '=' && n < sizeof h->lease.id) {
		memcpy(h->lease.id, text, n);
		h->lease.ttl_ms = strtoull(text + n + 1, NULL, 10);
	}
}

static void read_checkpoint(struct coder *c, struct state_checkpoint *cp,
			    struct old_checkpoint *old)
{
	code_u64(c, &cp->index);
	code_bool(c, &cp->complete);
	code_bool(c, &cp->exact);
	code_bool(c, &old->owners);
	code_text(c, &old->source);
	code_text(c, &old->target);
	code_u64(c, &cp->source_index);
	code_u64(c, &cp->target_index);
	code_u64(c, &cp->fuse.since_ms);
	code_u64(c, &cp->fuse.deletes);
	for (size_t i = 0; i < STATE_FUSE_OLDER; i++) {
		code_u64(c, &cp->fuse.older[i]);
	}
	code_text(c, &old->counters);
}

static void read_head(struct coder *c, struct record_head *x,
		      struct old_checkpoint *old)
{
	const char *error;

	code_u64(c, &x->wall_ms);
	read_checkpoint(c, &x->cp, old);
	read_words(old->counters, x);
	code_u64(c, &x->orders.paused_ms);
	code_u64(c, &x->orders.until_ms);
	code_u64(c, &x->orders.reconcile_ms);
	code_u64(c, &x->orders.release_ms);
	code_u64(c, &x->orders.verify_ms);
	CODE(c, x->hold, INT64_MAX / 2);
	code_chars(c, x->live.phase, sizeof x->live.phase);
	code_u64(c, &x->live.seen);
	code_u64(c, &x->live.applied);
	code_chars(c, x->live.held, sizeof x->live.held);
	x->live.error_side = read_coded(c, &error, sides, KV_COUNT(sides));
	(void)snprintf(x->live.error, sizeof x->live.error, "%s", error);
	code_u64(c, &x->live.wall_ms);
	code_u64(c, &x->live.lag_ms);
	code_intents(c, &x->intents, &x->n_intents);
}

/* Early versions wrote no serial. If such a journal has had the file's pause
 * and lacks it now, somebody has ended it, so the file's must not win. */
static int add_serial(struct state *st, const struct state_replay *in,
		      struct state_orders *o, struct kv_err *err)
{
	struct state_orders own;
	struct state_stamp stamp;

	if (state_orders_load(st, in->name, &own, err) != KV_OK ||
	    state_stamp_load(st, in->name, &stamp, err) != KV_OK) {
		return err->status;
	}
	if (o->serial == 0 && !stamp.unshared_pause && !in->is_unrelated) {
		o->serial = own.serial;
	}
	o->serial = KV_MAX(o->serial, o->paused_ms);
	return KV_OK;
}

/* ---- entries and notes */

static void read_verify(struct coder *c, struct record_verify *x)
{
	struct state_verify *v = &x->saved;
	uint64_t tried_ms = 0;

	code_verified(c, x);
	code_u64(c, &tried_ms);
	code_u64(c, &v->ended_ms);
	code_u64(c, &v->ended_keys);
	for (size_t i = 0; i <= STATE_CHANGED; i++) {
		code_u64(c, &v->n[i]);
	}
	v->is_outdated = v->ended_ms != 0 && tried_ms != v->ended_ms;
}

int upgrade_entry(struct state *st, const struct state_replay *in,
		  struct coder *c, struct record_entry *e, struct kv_err *err)
{
	struct old_checkpoint old = {0};

	PRE(coder_reads(c));
	c->key = slice_of(NULL, 0);
	CODE(c, e->kind, RECORD_HEAD);
	switch (e->kind) {
	case RECORD_ROUTE:
		code_text(c, &e->route.stores);
		code_text(c, &e->route.filters);
		e->route.filters = convert_filters(e->route.stores,
						   e->route.filters, c->arena);
		e->route.former_filters = "";
		break;
	case RECORD_COMMIT:
		code_commit(c, &e->commit, read_row, read_deleted,
			    read_quarantined);
		break;
	case RECORD_RELEASE:
		code_bool(c, &e->released);
		break;
	case RECORD_VERIFY:
		read_verify(c, &e->verify);
		break;
	case RECORD_HEAD:
		read_head(c, &e->head, &old);
		if (add_serial(st, in, &e->head.orders, err) != KV_OK) {
			return err->status;
		}
		return convert_checkpoint(st, in->name, &old, &e->head.cp, err);
	}
	return KV_OK;
}

/* A note was a list of intents. If it was conclusive, its length ended with a
 * redundant byte of zero bits. */
void upgrade_note(struct coder *c, struct record_note *x)
{
	size_t last = 0;

	while (last < c->in.n && c->in.p[last] >= 0x80) {
		last++;
	}
	x->is_conclusive = last > 0 && last < c->in.n && c->in.p[last] == 0;
	code_intents(c, &x->intents, &x->n);
}
