/* undelete_file.c: writes one value of each key from the log to a saved file,
 * under the name that the key has at the primary. That is the first value that
 * was deleted or, if none was, the first that was replaced. */
#include "agent/cli/undelete/undelete.h"
#include "agent/context/text/scheme.h"
#include "agent/process/loop.h"
#include "agent/write/replaced/saving.h"
#include "store/internal/acls.h"

struct export {
	struct undelete *u;
	struct loop loop;
	struct store *file;
	enum store_kept kept;

	/* The next write. */
	struct arena arena;
	struct saved_pair *pairs;
	size_t n;
	uint64_t bytes;
	struct saving saving;
	bool is_saved;
};

static void saved_cb(struct saving *s)
{
	kv_container_of(s, struct export, saving)->is_saved = true;
}

static int flush(struct export *e, struct kv_err *err)
{
	if (e->n == 0) {
		return KV_OK;
	}
	e->is_saved = false;
	e->saving = (struct saving){.file = e->file,
				    .aside = "",
				    .pairs = e->pairs,
				    .n = e->n,
				    .cb = saved_cb};
	saving_start(&e->saving);
	while (!e->is_saved) {
		loop_turn(&e->loop);
	}
	e->n = e->bytes = 0;
	arena_reset(&e->arena);
	*err = e->saving.err;
	return err->status;
}

/* ZooKeeper creates them along with the key. */
static void note_parents(struct undelete *u, struct slice key)
{
	while (key.n > 1) {
		if (key.p[--key.n] == '/') {
			(void)key_table_add(&u->parents, key);
		}
	}
}

static void add_pair(struct export *e, struct slice key,
		     const struct deleted_value *v)
{
	struct saved_pair *pair = &e->pairs[e->n++];

	*pair = (struct saved_pair){.key = slice_dup(&e->arena, key),
				    .value = slice_dup(&e->arena, v->value),
				    .leased = v->leased,
				    .lease = v->lease};
	if (e->kept != STORE_KEPT_NONE) {
		pair->attrs = slice_dup(&e->arena, v->attrs);
	}
	e->bytes += saving_bytes(pair, 1);
	e->u->found++;
	if (scheme_is_zookeeper(e->u->primary)) {
		note_parents(e->u, key);
	}
}

/* Without its Flags, such a key would make the lock fail for good. Its next
 * holder creates it. */
static bool is_broken_lock(const struct undelete *u, struct slice key)
{
	return u->lacks_flags &&
	       (slice_ends(key, "/.lock") || slice_ends(key, "/core/lock"));
}

static int take_value(void *ctx, const struct deleted_value *v,
		      bool is_of_reverse, struct kv_err *err)
{
	struct export *e = ctx;
	bool has_primary_name = is_of_reverse == e->u->is_target_primary;
	uint64_t bytes = v->key.n + v->value.n + v->attrs.n;
	struct kv_err ignored = {0};
	struct slice key;

	if (e->n == SAVING_KEYS || e->bytes + bytes > SAVING_BYTES) {
		if (flush(e, err) != KV_OK) {
			return err->status;
		}
	}
	if (mapping_to_target(has_primary_name ? MAPPING_NONE : e->u->mapping,
			      v->key, &e->arena, &key, &ignored) != KV_OK) {
		e->u->nameless++;
	} else if (!key_table_has(&e->u->keys, key)) {
		(void)key_table_add(&e->u->keys, key);
		if (!is_broken_lock(e->u, key)) {
			add_pair(e, key, v);
		}
	}
	return KV_OK;
}

static int fill_file(struct export *e, const struct deleted_query *q,
		     struct kv_err *err)
{
	const struct undelete *u = e->u;
	int status = saving_open_as(u->cli->registry, e->loop.sched, e->kept,
				    u->file, &e->file, err);

	if (status != KV_OK) {
		return status;
	}
	e->pairs = kv_calloc(SAVING_KEYS, sizeof *e->pairs);
	status = deleted_log_read(u->log, q, true, take_value, e, err);
	if (status == KV_OK) {
		status = deleted_log_read(u->log, q, false, take_value, e, err);
	}
	if (status == KV_OK) {
		status = flush(e, err);
	}
	store_close(e->file, NULL, NULL);
	kv_free(e->pairs);
	arena_free(&e->arena);
	return status;
}

static bool is_protected_zookeeper(const struct undelete *u)
{
	struct store *primary = NULL;
	bool is_protected =
	    scheme_is_zookeeper(u->primary) &&
	    store_name(u->cli->registry, u->primary, &primary, NULL) == KV_OK &&
	    store_must_guess_acls(primary);

	store_forget(primary);
	return is_protected;
}

int undelete_write_file(struct undelete *u, struct kv_err *err)
{
	struct deleted_query q = {.route = u->route,
				  .reverse = u->reverse,
				  .tree = slice_str(u->tree),
				  .since_ms = u->since_ms};
	struct export e = {.u = u};
	unsigned kept = STORE_KEPT_NONE;
	int status = deleted_log_common_kept(u->log, &q, &kept, err);

	if (status == KV_OK) {
		status = loop_open(&e.loop, err);
	}
	if (status != KV_OK) {
		return status;
	}
	e.kept = (enum store_kept)kept;
	u->lacks_flags =
	    scheme_is_consul(u->primary) && kept != STORE_KEPT_FLAGS;
	u->lacks_acls = kept != STORE_KEPT_ACLS && is_protected_zookeeper(u);
	status = fill_file(&e, &q, err);
	loop_close(&e.loop);
	return status;
}
