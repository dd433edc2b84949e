/* coder.h: the values that records are made of. Numbers take 7 bits a byte, the
 * lowest first. Bytes and lists follow their length. A key is stored as the
 * length of what it shares with the key before it, and the rest.
 *
 * Each function both writes and reads, so the two directions cannot disagree.
 */
#ifndef KV_STATE_CODER_H
#define KV_STATE_CODER_H

#include "state/state_int.h"

/* Zeroed, it writes. With `arena` it reads `in`, and stops at in.bad. */
struct coder {
	struct pack out; /* for kv_free */
	size_t cap;
	struct arena *arena;
	struct unpack in;
	struct slice key; /* the last one of the entry */
};

static inline bool coder_reads(const struct coder *c)
{
	return c->arena != NULL;
}

/* These write their argument, or return what they read instead. A number above
 * `most` is bad. */
uint64_t code_number(struct coder *c, uint64_t value, uint64_t most);
struct slice code_bytes(struct coder *c, struct slice s);
/* A copy of bytes that were read, with a NUL. */
const char *coder_text(struct coder *c, struct slice s);

/* What is written may belong to another thread, so only reading assigns. */
#define CODE(c, member, most)                                             \
	(coder_reads(c)                                                   \
	     ? (void)((member) = (typeof(member))code_number(c, 0, most)) \
	     : (void)code_number(c, (uint64_t)(member), most))

void code_u64(struct coder *c, uint64_t *v);
void code_bool(struct coder *c, bool *v);
void code_key(struct coder *c, struct slice *key);
void code_text(struct coder *c, const char **text);
void code_chars(struct coder *c, char *chars, size_t cap);
/* A hash of zeros takes one byte. */
void code_hash(struct coder *c, struct kv_hash *hash);

typedef void code_element(struct coder *c, void *element);
/* `list` points to the pointer to the elements. */
void code_list(struct coder *c, void *list, size_t *n, size_t size,
	       code_element *each);
#define LIST(c, list, n, each) code_list(c, &(list), &(n), sizeof *(list), each)

#endif /* KV_STATE_CODER_H */
