/* zk_played_int.h: a played server, as its files see it: zk_played.c
 * connections, sessions, requests; zk_played_tree.c znodes and the watches on
 * them.
 */
#ifndef KV_TEST_ZK_PLAYED_INT_H
#define KV_TEST_ZK_PLAYED_INT_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "tests/lib/zk_played.h"

struct peer;

enum played_kind {
	PLAYED_ON_DATA,
	PLAYED_ON_KIDS,
	PLAYED_ON_ALL /* recursive: stays when it fires */
};

struct played_watch {
	struct played_watch *next;
	struct peer *peer;
	enum played_kind kind;
	char path[];
};

/* ---- bytes that are sent ------------------------------------------------- */

struct played_bytes {
	uint8_t *p;
	size_t n;
	size_t cap;
};

static inline void put_raw(struct played_bytes *o, const void *p, size_t n)
{
	if (o->n + n > o->cap) {
		o->cap = 2 * (o->n + n);
		o->p = realloc(o->p, o->cap);
		assert_non_null(o->p);
	}
	if (n > 0) {
		memcpy(o->p + o->n, p, n);
	}
	o->n += n;
}

static inline void put_int(struct played_bytes *o, int32_t v)
{
	uint32_t be = htonl((uint32_t)v);

	put_raw(o, &be, 4);
}

static inline void put_long(struct played_bytes *o, int64_t v)
{
	put_int(o, (int32_t)(v >> 32));
	put_int(o, (int32_t)(v & 0xffffffff));
}

static inline void put_bool(struct played_bytes *o, bool v)
{
	put_raw(o, v ? "\1" : "", 1);
}

static inline void put_bytes(struct played_bytes *o, const void *p, size_t n)
{
	put_int(o, (int32_t)n);
	put_raw(o, p, n);
}

static inline void put_stat(struct played_bytes *o, const struct zk_stat *s)
{
	put_long(o, s->czxid);
	put_long(o, s->mzxid);
	put_long(o, s->ctime);
	put_long(o, s->mtime);
	put_int(o, s->version);
	put_int(o, s->cversion);
	put_int(o, s->aversion);
	put_long(o, s->ephemeral_owner);
	put_int(o, s->data_length);
	put_int(o, s->num_children);
	put_long(o, s->pzxid);
}

static inline void put_multi_header(struct played_bytes *o, int op, bool end,
				    int error)
{
	put_int(o, op);
	put_bool(o, end);
	put_int(o, error);
}

/* ---- the files ----------------------------------------------------------- */

/* zk_played.c: an event goes to a connection. */
void played_tell(struct peer *peer, enum zk_event_type type, const char *path);

/* zk_played_read.c: what is no write. The body goes to `o`; an enum zk_error.
 */
int played_answer(struct played *p, int op, struct jute_in *in,
		  struct played_bytes *o, struct peer *peer);

/* zk_played_tree.c */

char *played_text(struct slice s); /* with a zero byte behind it */

/* Once, however often it is asked for. */
void played_watch(struct played *p, struct peer *peer, enum played_kind kind,
		  const char *path);
/* path NULL: all of that connection. */
void played_unwatch(struct played *p, const struct peer *peer,
		    const char *path);

struct played_node *played_parent(struct played *p, const char *path);
void played_set_data(struct played_node *n, struct slice data, bool null);
/* Each returns an enum zk_error. */
int played_make(struct played *p, const char *path, struct slice data,
		bool null, int64_t owner);
int played_remove(struct played *p, const char *path, int32_t version);
int played_set(struct played *p, const char *path, struct slice data, bool null,
	       int32_t version, struct zk_stat *stat);
int played_check(struct played *p, const char *path, int32_t version);

struct played_node *played_copy_nodes(const struct played_node *from);
void played_free_nodes(struct played_node *n);

#endif /* KV_TEST_ZK_PLAYED_INT_H */
