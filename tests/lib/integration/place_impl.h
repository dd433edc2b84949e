/* place_impl.h: what a kind of place has to offer: one table each, in
 * place_KIND.c. See place.h for what the calls mean. */
#ifndef KV_TEST_PLACE_IMPL_H
#define KV_TEST_PLACE_IMPL_H

#include <jansson.h>

#include "tests/lib/integration/place.h"

enum { PLACE_OPS_MAX = 128, PLACE_WRITE_MS = 120000 };

struct place {
	enum place_kind kind;
	const struct place_ops *ops;
	char dir[TEMP_PATH_MAX];
	char prefix[64]; /* what is recorded; "": nothing */
	void *own;	 /* of the kind; freed by its end */
};

struct place_ops {
	const char *name;
	bool tells_past;
	bool has_server;
	const char *(*missing)(void);
	void (*start)(struct place *p, const char *tag, bool killed);
	void (*end)(struct place *p);
	void (*uri)(const struct place *p, const char *prefix,
		    char buf[PLACE_URI_MAX]);
	void (*write)(struct place *p, const struct place_op *ops, size_t n);
	void (*clear)(struct place *p, const char *prefix);
	char *(*get)(struct place *p, const char *key, size_t *n);
	void (*each)(struct place *p, const char *prefix, place_each_fn each,
		     void *ctx);
	bool (*any)(struct place *p, const char *prefix);
	void (*capture)(struct place *p); /* NULL: by itself, or not at all */
	void (*replay)(struct place *p, place_each_fn each, void *ctx);
	void (*kill)(struct place *p); /* NULL: no server */
	void (*restart)(struct place *p);
	void (*freeze)(struct place *p);
	void (*thaw)(struct place *p);
	void (*compact)(struct place *p); /* NULL: tells no past */
	void (*wipe)(struct place *p);
	void (*backup)(struct place *p);
	void (*restore)(struct place *p);
};

extern const struct place_ops place_sqlite_ops;
extern const struct place_ops place_etcd_ops;
extern const struct place_ops place_zk_ops;
extern const struct place_ops place_consul_ops;
extern const struct place_ops place_dir_ops;

/* Does the environment's KVTEST_NEXT ask for the servers of Debian 14? */
bool place_is_next(void);

/* Says it and ends the test. */
[[noreturn]] void place_give_up(const char *fmt, ...) KV_PRINTF(1, 2);

/* JSON of servers: a member that holds base64 (missing or null: no bytes), as
 * NUL-terminated bytes to be freed; and bytes as such a member. */
char *place_json_bytes(json_t *object, const char *member, size_t *n);
json_t *place_json_base64(const void *p, size_t n);

#endif /* KV_TEST_PLACE_IMPL_H */
