/* record_code.c: the format of bases, segments and notes. Numbers take 7
 * bits a byte, the lowest first. Bytes and lists follow their length. A key
 * is stored as the length of what it shares with the key before it, and the
 * rest. */
#include "state/record/record_code.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "state/ledger/stored_row.h"

#define SHARED_MAX 255

static bool reads(const struct coder *c)
{
	return c->arena != NULL;
}

static void put(struct coder *c, const void *p, size_t n)
{
	if (c->out.n + n > c->cap) {
		mem_grow((void **)&c->out.p, &c->cap, c->out.n + n, 1);
	}
	pack_bytes(&c->out, p, n);
}

/* Writes `value`, or returns what it reads instead: at most `most`. */
static uint64_t number(struct coder *c, uint64_t value, uint64_t most)
{
	uint8_t bytes[10];
	uint64_t v = value;
	size_t n = 0;

	if (!reads(c)) {
		for (; v > 0x7f; v >>= 7) {
			bytes[n++] = (uint8_t)(v | 0x80);
		}
		bytes[n++] = (uint8_t)v;
		put(c, bytes, n);
		return value;
	}
	for (v = 0; n < sizeof bytes; n++) {
		struct slice byte = unpack_bytes(&c->in, 1);

		if (byte.n == 0) {
			break;
		}
		v |= (uint64_t)(byte.p[0] & 0x7f) << (7 * n);
		if (byte.p[0] < 0x80) {
			c->in.bad = v > most;
			return c->in.bad ? 0 : v;
		}
	}
	c->in.bad = true;
	return 0;
}

/* What is written may belong to another thread, so only reading assigns. */
#define CODE(c, member, most)                                                 \
	(reads(c) ? (void)((member) = (__typeof__(member))number(c, 0, most)) \
		  : (void)number(c, (uint64_t)(member), most))

static void code_u64(struct coder *c, uint64_t *v)
{
	CODE(c, *v, UINT64_MAX);
}

static void code_bool(struct coder *c, bool *v)
{
	CODE(c, *v, 1);
}

static struct slice bytes_of(struct coder *c, struct slice s)
{
	size_t n = (size_t)number(c, s.n, c->in.n);

	if (reads(c)) {
		return unpack_bytes(&c->in, n);
	}
	put(c, s.p, n);
	return s;
}

static void code_key(struct coder *c, struct slice *key)
{
	size_t most = KV_MIN(c->key.n, SHARED_MAX);
	size_t n = 0;
	struct slice rest = *key;

	while (n < most && n < key->n && key->p[n] == c->key.p[n]) {
		n++;
	}
	if (n > 0) {
		rest = slice_of(key->p + n, key->n - n);
	}
	n = (size_t)number(c, n, most);
	rest = bytes_of(c, rest);
	if (reads(c)) {
		struct pack b = {.p = arena_alloc(c->arena, n + rest.n + 1)};

		pack_bytes(&b, c->key.p, n);
		pack_bytes(&b, rest.p, rest.n);
		*key = slice_of(b.p, b.n);
	}
	c->key = *key;
}

static const char *text_of(struct coder *c, struct slice s)
{
	struct pack b = {.p = arena_alloc(c->arena, s.n + 1)};

	pack_bytes(&b, s.p, s.n);
	b.p[b.n] = '\0';
	return (const char *)b.p;
}

static void code_text(struct coder *c, const char **text)
{
	struct slice s = bytes_of(c, slice_str(*text));

	if (reads(c)) {
		*text = text_of(c, s);
	}
}

static void code_chars(struct coder *c, char *chars, size_t cap)
{
	const char *text = chars;

	code_text(c, &text);
	if (reads(c)) {
		(void)snprintf(chars, cap, "%s", text);
	}
}

/* ---- texts with a code
 *
 * The code follows the text's NUL, where an older kvmirror does not look. A
 * text without one is classified by how it begins, as in schema step 13. These
 * tables therefore stay as they are when a message is reworded. */

static const char *const old_causes[STATE_CAUSES] = {
    [STATE_CAUSE_SOURCE_HIDDEN] = "the source does not let it be read",
    [STATE_CAUSE_TARGET_HIDDEN] = "the target does not let it be read",
    [STATE_CAUSE_NO_ROOM] = "no room at the target",
    [STATE_CAUSE_NO_RIGHT] = "no right to write it at the target",
    [STATE_CAUSE_UNSAVED] = "the target's value cannot be saved",
};

_Static_assert(KV_TAG_SOURCE == 1 && KV_TAG_TARGET == 2, "they are saved");

static const char *const old_sides[] = {
    [KV_TAG_SOURCE] = "source: ",
    [KV_TAG_TARGET] = "target: ",
};

static void write_coded(struct coder *c, const char *text, unsigned code)
{
	struct slice s = slice_str(text);
	const uint8_t tail[] = {0, (uint8_t)code};
	size_t n_tail = s.n == 0 && code == 0 ? 0 : sizeof tail;

	(void)number(c, s.n + n_tail, 0);
	put(c, s.p, s.n);
	put(c, tail, n_tail);
}

/* Returns the code, or 0 for one that only a newer kvmirror knows. */
static unsigned read_coded(struct coder *c, const char **text,
			   const char *const *old, size_t n_codes)
{
	struct slice s = bytes_of(c, slice_of(NULL, 0));
	size_t at;

	*text = text_of(c, s);
	at = strlen(*text) + 1;
	if (at < s.n) {
		return s.p[at] < n_codes ? s.p[at] : 0;
	}
	for (unsigned code = 1; code < n_codes; code++) {
		if (old[code] != NULL &&
		    slice_starts(s, slice_str(old[code]))) {
			return code;
		}
	}
	return 0;
}

static void code_reason(struct coder *c, struct state_quarantined *x)
{
	if (reads(c)) {
		x->cause = (enum state_cause)read_coded(
		    c, &x->reason, old_causes, KV_COUNT(old_causes));
	} else {
		write_coded(c, x->reason, x->cause);
	}
}

static void code_error(struct coder *c, struct state_live *x)
{
	const char *text;

	if (reads(c)) {
		x->error_side =
		    read_coded(c, &text, old_sides, KV_COUNT(old_sides));
		(void)snprintf(x->error, sizeof x->error, "%s", text);
	} else {
		write_coded(c, x->error, x->error_side);
	}
}

/* ---- hashes and lists */

/* A hash of zeros takes one byte. */
static void code_hash(struct coder *c, struct kv_hash *hash)
{
	static const struct kv_hash none;
	struct slice s = bytes_of(
	    c, slice_of(hash->b, kv_hash_eq(hash, &none) ? 0 : sizeof hash->b));

	if (reads(c) && s.n == sizeof hash->b) {
		memcpy(hash->b, s.p, s.n);
	} else if (reads(c) && s.n > 0) {
		c->in.bad = true;
	}
}

/* `list` points to the pointer to the elements. */
static void code_list(struct coder *c, void *list, size_t *n, size_t size,
		      void (*each)(struct coder *c, void *element))
{
	size_t count = (size_t)number(c, *n, c->in.n);
	uint8_t *p;

	if (reads(c) && count > 0) {
		p = memset(arena_alloc(c->arena, count * size), 0,
			   count * size);
		memcpy(list, &p, sizeof p);
		*n = count;
	}
	memcpy(&p, list, sizeof p);
	for (size_t i = 0; i < count && !c->in.bad; i++) {
		each(c, p + i * size);
	}
}

#define LIST(c, list, n, each) code_list(c, &(list), &(n), sizeof *(list), each)

/* ---- elements of lists */

static void each_key(struct coder *c, void *key)
{
	code_key(c, key);
}

static void each_row(struct coder *c, void *element)
{
	struct state_row *row = element;
	struct stored_row x = state_row_encode(row);

	code_key(c, &x.key);
	CODE(c, x.kind, STATE_ROW_LEFT);
	CODE(c, x.source_index, INT64_MAX);
	code_u64(c, &x.version_a);
	code_u64(c, &x.version_b);
	code_hash(c, &x.hash);
	code_bool(c, &x.leased);
	if (reads(c)) {
		*row = state_row_decode(&x);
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
}

static void each_quarantined(struct coder *c, void *element)
{
	struct state_quarantined *x = element;

	code_key(c, &x->key);
	code_reason(c, x);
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

static void code_intents(struct coder *c, struct state_intent **intents,
			 size_t *n)
{
	LIST(c, *intents, *n, each_intent);
}

static void code_commit(struct coder *c, struct state_commit *x)
{
	LIST(c, x->rows, x->n_rows, each_row);
	LIST(c, x->conflicts, x->n_conflicts, each_conflict);
	LIST(c, x->deleted, x->n_deleted, each_deleted);
	LIST(c, x->quarantine, x->n_quarantine, each_quarantined);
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

static void code_verify(struct coder *c, struct state_verified *part,
			struct state_verify *v)
{
	code_key(c, &part->after);
	code_key(c, &part->upto);
	LIST(c, part->found, part->n, each_difference);
	code_u64(c, &v->began_ms);
	code_key(c, &v->place);
	code_u64(c, &v->keys);
	code_u64(c, &v->tried_ms);
	code_u64(c, &v->ended_ms);
	code_u64(c, &v->ended_keys);
	for (size_t i = 0; i < STATE_DIFFERENCES; i++) {
		code_u64(c, &v->n[i]);
	}
}

/* The serial of the pause and the lease precede the counters, as
 * "pause=SERIAL lease:ID=TTL ". An older kvmirror skips them like any counter
 * that it does not know. */
#define PAUSE_WORD "pause="
#define LEASE_WORD "lease:"
#define WORDS_MAX (STATE_LEASE_MAX + 64)

static size_t print_words(const struct record_head *h, char text[WORDS_MAX])
{
	int n = 0;

	if (h->orders.serial != 0) {
		n = snprintf(text, WORDS_MAX, PAUSE_WORD "%" PRIu64 " ",
			     h->orders.serial);
	}
	if (h->lease.id[0] != '\0' && strpbrk(h->lease.id, "= ") == NULL) {
		n += snprintf(text + n, WORDS_MAX - (size_t)n,
			      LEASE_WORD "%s=%" PRIu64 " ", h->lease.id,
			      h->lease.ttl_ms);
	}
	return (size_t)n;
}

static void parse_words(const char *text, struct record_head *h)
{
	char *end;
	size_t n;

	if (strncmp(text, PAUSE_WORD, strlen(PAUSE_WORD)) == 0) {
		h->orders.serial =
		    strtoull(text + strlen(PAUSE_WORD), &end, 10);
		text = end + strspn(end, " ");
	}
	if (strncmp(text, LEASE_WORD, strlen(LEASE_WORD)) != 0) {
		return;
	}
	text += strlen(LEASE_WORD);
	n = strcspn(text, "=");
	if (text[n] == '=' && n < sizeof h->lease.id) {
		memcpy(h->lease.id, text, n);
		h->lease.ttl_ms = strtoull(text + n + 1, NULL, 10);
	}
}

/* Counters are stored by name, as in the file, so that more can be added. */
static void code_checkpoint(struct coder *c, struct record_head *h)
{
	struct state_checkpoint *cp = &h->cp;
	char counters[WORDS_MAX + COUNTERS_MAX];
	const char *text = counters;

	code_u64(c, &cp->index);
	code_bool(c, &cp->complete);
	code_bool(c, &cp->exact);
	code_bool(c, &cp->owners);
	code_chars(c, cp->source_identity, sizeof cp->source_identity);
	code_chars(c, cp->target_identity, sizeof cp->target_identity);
	code_u64(c, &cp->source_index);
	code_u64(c, &cp->target_index);
	code_u64(c, &cp->fuse.since_ms);
	code_u64(c, &cp->fuse.deletes);
	for (size_t i = 0; i < STATE_FUSE_OLDER; i++) {
		code_u64(c, &cp->fuse.older[i]);
	}
	counters_print(cp, counters + print_words(h, counters));
	code_text(c, &text);
	if (reads(c)) {
		parse_words(text, h);
		counters_parse(text, cp);
	}
}

static void code_head(struct coder *c, struct record_head *x)
{
	code_u64(c, &x->wall_ms);
	code_checkpoint(c, x);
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
	code_error(c, &x->live);
	code_u64(c, &x->live.wall_ms);
	code_u64(c, &x->live.lag_ms);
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
		break;
	case RECORD_COMMIT:
		code_commit(c, &e->commit);
		break;
	case RECORD_RELEASE:
		code_bool(c, &e->released);
		break;
	case RECORD_VERIFY:
		code_bool(c, &e->verify.has_part);
		code_verify(c, &e->verify.part, &e->verify.saved);
		break;
	case RECORD_HEAD:
		code_head(c, &e->head);
		break;
	}
}

/* ---- notes
 *
 * A note is a list of intents. If it is conclusive, its length ends with a
 * redundant byte of zero bits, which an older kvmirror reads past. */

struct slice state_note(const struct state_intent *intents, size_t n,
			bool is_conclusive, struct arena *arena)
{
	struct coder c = {0};
	struct slice note;

	(void)number(&c, n, 0);
	if (is_conclusive) {
		c.out.p[c.out.n - 1] |= 0x80;
		(void)number(&c, 0, 0);
	}
	for (size_t i = 0; i < n; i++) {
		struct state_intent intent = intents[i];

		each_intent(&c, &intent);
	}
	note = slice_dup(arena, slice_of(c.out.p, c.out.n));
	kv_free(c.out.p);
	return note;
}

static bool has_padded_number(const struct unpack *in)
{
	size_t last = 0;

	while (last < in->n && in->p[last] >= 0x80) {
		last++;
	}
	return last > 0 && last < in->n && in->p[last] == 0;
}

void code_read_note(struct coder *c, struct state_intent **intents, size_t *n)
{
	bool is_conclusive = has_padded_number(&c->in);

	*n = 0;
	code_intents(c, intents, n);
	for (size_t i = 0; i < *n; i++) {
		(*intents)[i].is_done = is_conclusive;
	}
}
