/* piece.c: the keys and values of a journal, as README.md describes them. */
#include "agent/journal/piece.h"

#include <ctype.h>
#include <endian.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "conf/conf.h"

#define DIGITS 12
#define NAME_BYTES (2 + 2 * DIGITS)
#define SUM_BYTES 8
#define FRAME_BYTES (1 + SUM_BYTES)
#define NUMBERS 8
enum { FIRST = 1, LAST = 2, BASE = 4 };

/* ---- keys ---- */

/* The name is for people. The hash tells routes apart whose names or trees
 * differ. The store is open one level above the meta prefix. */
char *journal_dir(const char *meta, const char *route,
		  const struct store *target)
{
	char name[41], hex[KV_HASH_HEX_MAX];
	size_t n = 0;
	char *tree = store_tree_prefix(target, &n);
	struct kv_hash parts[] = {kv_hash(slice_str(route)),
				  kv_hash(slice_of(tree, n))};
	struct kv_hash hash = kv_hash(slice_of(parts, sizeof parts));

	kv_free(tree);
	(void)snprintf(name, sizeof name, "%s", route);
	for (char *c = name; *c != '\0'; c++) {
		if (!isascii(*c) || (!isalnum(*c) && *c != '-')) {
			*c = '_';
		}
	}
	return kv_asprintf(
	    "%s/ha/%s-%.12s",
	    strrchr(meta == NULL ? CONF_META_DEFAULT : meta, '/'), name,
	    kv_hash_hex(&hash, hex));
}

struct slice journal_key(const char *dir, const char *name, struct arena *a)
{
	size_t n = strlen(dir) + 1 + strlen(name);
	char *key = arena_alloc(a, n + 1);

	(void)snprintf(key, n + 1, "%s/%s", dir, name);
	return slice_of(key, n);
}

struct slice record_key(const char *dir, enum record_kind kind,
			struct state_position at, struct arena *a)
{
	char name[48];

	(void)snprintf(name, sizeof name, "log/%c%0*" PRIx64 "-%0*" PRIx64,
		       kind, DIGITS, at.term, DIGITS, at.seq);
	return journal_key(dir, name, a);
}

bool record_key_parse(const char *dir, struct slice key, enum record_kind *kind,
		      struct state_position *at)
{
	static const char digits[] = "0123456789abcdef";
	size_t n = strlen(dir) + strlen("/log/");
	char name[NAME_BYTES + 1] = "";

	if (key.n != n + NAME_BYTES ||
	    !slice_starts(slice_of(key.p + strlen(dir), key.n - strlen(dir)),
			  slice_str("/log/"))) {
		return false;
	}
	memcpy(name, key.p + n, NAME_BYTES);
	*kind = name[0] == KIND_PIECE ? KIND_PIECE : KIND_NOTE;
	at->term = strtoull(name + 1, NULL, 16);
	at->seq = strtoull(name + 2 + DIGITS, NULL, 16);
	return name[0] == (char)*kind && name[1 + DIGITS] == '-' &&
	       strspn(name + 1, digits) == DIGITS &&
	       strspn(name + 2 + DIGITS, digits) == DIGITS;
}

/* ---- values: version, checksum, contents ---- */

static struct kv_hash sum_of(struct slice key, struct slice contents)
{
	struct kv_hash parts[] = {kv_hash(key), kv_hash(contents)};

	return kv_hash(slice_of(parts, sizeof parts));
}

static struct slice frame(struct slice key, struct slice head,
			  struct slice body, struct arena *a)
{
	size_t n = head.n + body.n;
	uint8_t *p = arena_alloc(a, FRAME_BYTES + n);
	struct kv_hash sum;

	p[0] = JOURNAL_VERSION;
	if (head.n > 0) {
		memcpy(p + FRAME_BYTES, head.p, head.n);
	}
	memcpy(p + FRAME_BYTES + head.n, body.p, body.n);
	sum = sum_of(key, slice_of(p + FRAME_BYTES, n));
	memcpy(p + 1, sum.b, SUM_BYTES);
	return slice_of(p, FRAME_BYTES + n);
}

struct slice note_value(struct slice note, struct slice key, struct arena *a)
{
	return frame(key, slice_of(NULL, 0), note, a);
}

/* Later versions keep the checksum, so they are not taken for damage. */
enum record_verdict note_parse(const struct store_pair *pair,
			       struct state_found *note)
{
	struct slice v = pair->value;
	struct kv_hash sum;

	if (v.n < FRAME_BYTES) {
		return RECORD_DAMAGED;
	}
	*note = (struct state_found){
	    .bytes = slice_of(v.p + FRAME_BYTES, v.n - FRAME_BYTES),
	    .format = v.p[0],
	    .version_a = pair->version.a,
	    .version_b = pair->version.b};
	sum = sum_of(pair->key, note->bytes);
	if (memcmp(sum.b, v.p + 1, SUM_BYTES) != 0) {
		return RECORD_DAMAGED;
	}
	return note->format > JOURNAL_VERSION ? RECORD_NEWER : RECORD_INTACT;
}

struct slice piece_value(const struct piece *p, struct slice key,
			 struct arena *a)
{
	uint64_t v[NUMBERS] = {(p->first ? FIRST : 0U) | (p->last ? LAST : 0U) |
				   (p->base ? BASE : 0U),
			       p->after.term,
			       p->after.seq,
			       p->tip.journal,
			       p->tip.covered,
			       p->tip.base_bytes,
			       p->tip.bytes,
			       p->tip.pieces};

	for (size_t i = 0; i < NUMBERS; i++) {
		v[i] = htole64(v[i]);
	}
	return frame(key, slice_of(v, sizeof v), p->bytes, a);
}

enum record_verdict piece_parse(const struct store_pair *pair, struct piece *p)
{
	uint64_t v[NUMBERS];
	struct state_found whole = {0};
	enum record_verdict verdict = note_parse(pair, &whole);
	struct slice s = whole.bytes;

	if (verdict != RECORD_INTACT || s.n < sizeof v) {
		return verdict == RECORD_NEWER ? verdict : RECORD_DAMAGED;
	}
	memcpy(v, s.p, sizeof v);
	for (size_t i = 0; i < NUMBERS; i++) {
		v[i] = le64toh(v[i]);
	}
	*p = (struct piece){.first = (v[0] & FIRST) != 0,
			    .last = (v[0] & LAST) != 0,
			    .base = (v[0] & BASE) != 0,
			    .after = {v[1], v[2]},
			    .tip = {.journal = v[3],
				    .covered = v[4],
				    .base_bytes = v[5],
				    .bytes = v[6],
				    .pieces = v[7]},
			    .bytes = slice_of(s.p + sizeof v, s.n - sizeof v),
			    .format = whole.format};
	return RECORD_INTACT;
}
