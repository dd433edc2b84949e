/* place_zk.c: a ZooKeeper server, read and written through libzookeeper; see
 * place.h.
 *
 *   zk_server --zk_hand--> multi, walk
 *            \--its transaction log--> zk_log, read by replay
 *
 * A znode with data is a key, and so is a leaf that holds null: its value is
 * empty.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/fixtures/zk_hand.h"
#include "tests/fixtures/zk_log.h"
#include "tests/lib/integration/place_impl.h"

enum { NULLS_MAX = 1024 };

struct place_zoo {
	struct zk_server *server;
	zhandle_t *hand; /* NULL: the server is down */
};

static const char *zoo_missing(void)
{
	return place_is_next() ? zk_server_next_missing()
			       : zk_server_missing(false);
}

static void open_hand(struct place *p)
{
	struct place_zoo *z = p->own;

	z->hand = zk_hand_open(zk_server_endpoints(z->server), PLACE_WRITE_MS);
}

static void close_hand(struct place *p)
{
	struct place_zoo *z = p->own;

	if (z->hand != NULL) {
		zk_hand_close(z->hand);
		z->hand = NULL;
	}
}

static void zoo_start(struct place *p, const char *tag, bool killed)
{
	struct zk_options o = {
	    .nodes = 1, .tick_ms = 500, .next = place_is_next()};
	struct place_zoo *z = calloc(1, sizeof *z);

	(void)tag;
	(void)killed; /* a process that is killed loses nothing: no fsync */
	if (z == NULL) {
		abort();
	}
	p->own = z;
	z->server = zk_server_start(&o);
	open_hand(p);
}

static void zoo_end(struct place *p)
{
	close_hand(p);
	zk_server_free(place_zk(p));
}

/* With KVTEST_ZK_LIST, the URI is a list of two names of the server. */
static void zoo_uri(const struct place *p, const char *prefix,
		    char buf[PLACE_URI_MAX])
{
	const struct place_zoo *z = p->own;
	const char *address = zk_server_endpoints(z->server);

	if (getenv("KVTEST_ZK_LIST") == NULL) {
		(void)snprintf(buf, PLACE_URI_MAX, "zk://%s%s", address,
			       prefix);
	} else {
		(void)snprintf(buf, PLACE_URI_MAX, "zk://%s,localhost%s%s",
			       address, strchr(address, ':'), prefix);
	}
}

/* ---- reading and writing --------------------------------------------------*/

static void zoo_write(struct place *p, const struct place_op *ops, size_t n)
{
	struct place_zoo *z = p->own;
	struct zk_hand_op all[PLACE_OPS_MAX];

	for (size_t i = 0; i < n; i++) {
		all[i] =
		    (struct zk_hand_op){ops[i].key, ops[i].value, ops[i].n};
	}
	zk_hand_write(z->hand, all, n);
}

static void zoo_clear(struct place *p, const char *prefix)
{
	zk_hand_delete_below(((struct place_zoo *)p->own)->hand, prefix);
}

static char *zoo_get_key(struct place *p, const char *key, size_t *n)
{
	struct place_zoo *z = p->own;
	struct Stat st;
	int length;
	char *data = zk_hand_get(z->hand, key, &length);

	if (data != NULL && length < 0 && zk_hand_stat(z->hand, key, &st) &&
	    st.numChildren > 0) {
		free(data); /* only a parent */
		return NULL;
	}
	*n = length < 0 ? 0 : (size_t)length;
	return data;
}

struct walk {
	size_t cut;
	place_each_fn each;
	void *ctx;
};

static void walk_one(void *ctx, const char *path, const char *data, int n,
		     const struct Stat *st)
{
	struct walk *w = ctx;

	if (path[w->cut] == '/' && (n >= 0 || st->numChildren == 0)) {
		w->each(w->ctx, path + w->cut, data, n < 0 ? 0 : (size_t)n);
	}
}

static void zoo_each(struct place *p, const char *prefix, place_each_fn each,
		     void *ctx)
{
	struct place_zoo *z = p->own;
	struct walk w = {strlen(prefix), each, ctx};

	zk_hand_walk(z->hand, prefix, walk_one, &w);
}

static bool zoo_any(struct place *p, const char *prefix)
{
	struct place_zoo *z = p->own;
	struct Stat st;

	return zk_hand_stat(z->hand, prefix, &st) && st.numChildren > 0;
}

/* ---- the capture ----------------------------------------------------------*/

/* Reads the log for one prefix. Znodes that hold null are only parents: what
 * they are is kept, so that their deletes are told from those of keys. */
struct reading {
	const char *prefix;
	size_t cut;
	place_each_fn each;
	void *ctx;
	char *nulls[NULLS_MAX];
	size_t n_nulls;
};

static char **find_null(struct reading *r, const char *path)
{
	for (size_t i = 0; i < r->n_nulls; i++) {
		if (strcmp(r->nulls[i], path) == 0) {
			return &r->nulls[i];
		}
	}
	return NULL;
}

static void drop_null(struct reading *r, char **null)
{
	free(*null);
	*null = r->nulls[--r->n_nulls];
}

static void see_entry(void *ctx, const struct zk_log_entry *e)
{
	struct reading *r = ctx;
	char **null;

	if (strncmp(e->path, r->prefix, r->cut) != 0 ||
	    e->path[r->cut] != '/') {
		return;
	}
	null = find_null(r, e->path);
	if (e->kind == ZK_LOG_CREATE && e->data == NULL) {
		PRE(r->n_nulls < NULLS_MAX);
		r->nulls[r->n_nulls++] = strdup(e->path);
	} else if (e->kind == ZK_LOG_DELETE && null != NULL) {
		drop_null(r, null);
	} else if (e->kind == ZK_LOG_SET && e->data == NULL && null != NULL) {
		return; /* null as before */
	} else if (e->kind == ZK_LOG_SET && e->data == NULL) {
		PRE(r->n_nulls < NULLS_MAX);
		r->nulls[r->n_nulls++] = strdup(e->path);
		r->each(r->ctx, e->path + r->cut, NULL, 0);
	} else {
		if (null != NULL) {
			drop_null(r, null);
		}
		r->each(r->ctx, e->path + r->cut, e->data, e->n);
	}
}

static void zoo_replay(struct place *p, place_each_fn each, void *ctx)
{
	struct reading r = {.prefix = p->prefix,
			    .cut = strlen(p->prefix),
			    .each = each,
			    .ctx = ctx};

	(void)zk_log_read(zk_server_dir(place_zk(p)), 0, 0, see_entry, &r);
	while (r.n_nulls > 0) {
		free(r.nulls[--r.n_nulls]);
	}
}

/* ---- its life -------------------------------------------------------------*/

static void zoo_kill(struct place *p)
{
	close_hand(p);
	zk_server_kill(place_zk(p), 0);
}

static void zoo_restart(struct place *p)
{
	zk_server_restart(place_zk(p), 0);
	open_hand(p);
}

static void zoo_freeze(struct place *p)
{
	zk_server_freeze(place_zk(p), 0);
}

static void zoo_thaw(struct place *p)
{
	zk_server_thaw(place_zk(p), 0);
}

static void zoo_wipe(struct place *p)
{
	close_hand(p);
	zk_server_wipe(place_zk(p));
	open_hand(p);
}

static void zoo_backup(struct place *p)
{
	zk_server_backup(place_zk(p));
}

static void zoo_restore(struct place *p)
{
	close_hand(p);
	zk_server_restore(place_zk(p));
	open_hand(p);
}

struct zk_server *place_zk(struct place *p)
{
	return p->kind == PLACE_ZK ? ((struct place_zoo *)p->own)->server
				   : NULL;
}

const struct place_ops place_zk_ops = {
    .name = "zk",
    .has_server = true,
    .missing = zoo_missing,
    .start = zoo_start,
    .end = zoo_end,
    .uri = zoo_uri,
    .write = zoo_write,
    .clear = zoo_clear,
    .get = zoo_get_key,
    .each = zoo_each,
    .any = zoo_any,
    .replay = zoo_replay,
    .kill = zoo_kill,
    .restart = zoo_restart,
    .freeze = zoo_freeze,
    .thaw = zoo_thaw,
    .wipe = zoo_wipe,
    .backup = zoo_backup,
    .restore = zoo_restore,
};
