/* undelete_lack.c: finds out which deleted keys the log may lack. */
#include "agent/cli/undelete/undelete.h"
#include "agent/context/named.h"
#include "agent/process/loop.h"
#include "agent/route/identity/fingerprint.h"
#include "state/lists.h"

#define PAGE_ROWS 4096

static bool is_in_tree(struct slice tree, struct slice key)
{
	return slice_starts(key, tree) &&
	       (key.n == tree.n || key.p[tree.n] == '/');
}

/* Sets *key to the primary's name of a copy. False: it is outside the tree, or
 * the log has given a value for it. */
static bool is_wanted(const struct undelete *u, enum mapping_mode mapping,
		      struct slice copy, struct arena *arena, struct slice *key)
{
	struct kv_err ignored = {};

	return mapping_to_target(mapping, copy, arena, key, &ignored) ==
		   KV_OK &&
	       is_in_tree(slice_str(u->tree), *key) &&
	       !key_table_has(&u->keys, *key) &&
	       !key_table_has(&u->parents, *key);
}

static void add_key(struct undelete *u, json_t *list, struct slice key)
{
	json_t *entry = json_object();

	(void)key_table_add(&u->keys, key);
	json_add_key(entry, "key", key);
	(void)json_array_append_new(list, entry);
}

/* ---- deletes that the route has copied ---- */

/* The state file lists the latest deletes, also those of young and leased keys.
 */
static int note_unkept_keys(struct undelete *u, struct report_file *f,
			    const struct state_summary *saved,
			    struct kv_err *err)
{
	bool is_reverse = strcmp(saved->name, u->route) != 0;
	enum mapping_mode mapping =
	    is_reverse == u->is_target_primary ? u->mapping : MAPPING_NONE;
	struct state_deleted *deletes = NULL;
	struct slice key;
	size_t n = 0;
	int status = state_deleted_all(f->state, saved->route, &f->arena,
				       &deletes, &n, err);

	for (size_t i = 0; status == KV_OK && i < n; i++) {
		if (deletes[i].wall_ms >= u->since_ms &&
		    is_wanted(u, mapping, deletes[i].key, &f->arena, &key)) {
			add_key(u, u->not_kept, key);
		}
	}
	return status;
}

static int note_lack(struct undelete *u, struct report_file *f,
		     const char *name, struct kv_err *err)
{
	const struct state_summary *saved = undelete_saved_route(f, name);
	struct state_logged last = {};
	uint64_t ms = 0;
	int status;

	if (saved != NULL) {
		last = saved->checkpoint.replaced.logged;
	}
	status = deleted_log_lacks_until(u->log, name, last, &ms, err);
	u->lacks_until_ms = KV_MAX(u->lacks_until_ms, ms);
	if (status == KV_OK && saved != NULL) {
		status = note_unkept_keys(u, f, saved, err);
	}
	return status;
}

/* ---- keys whose copies the route has not deleted ---- */

struct search {
	struct undelete *u;
	struct report_file *file;
	struct loop loop;
	struct store *primary; /* opened when it is first needed */
	struct arena arena;    /* for one page of the ledger */
};

/* A running route has caught up, so only its stale copies can have outlived
 * their originals. */
static bool may_have_outlived(const struct search *s,
			      const struct state_row *row)
{
	return !row->leased && (s->file->in_use ? state_row_is_stale(row)
						: state_row_is_ours(row));
}

static void read_cb(struct named *read KV_UNUSED)
{
}

static int note_missing(struct search *s, struct named *read,
			struct kv_err *err)
{
	if (s->primary == NULL &&
	    store_open(s->u->cli->registry, s->loop.sched, s->u->primary, 0,
		       &s->primary, err) != KV_OK) {
		return err->status;
	}
	read->store = s->primary;
	named_start(read);
	while (named_is_busy(read)) {
		loop_turn(&s->loop);
	}
	for (size_t i = 0; read->page != NULL && i < read->n_keys; i++) {
		if (named_find(read, read->keys[i]) == NULL) {
			add_key(s->u, s->u->only_copied, read->keys[i]);
		}
	}
	*err = read->err;
	return err->status;
}

static int check_rows(struct search *s, const struct state_row *rows, size_t n,
		      struct kv_err *err)
{
	struct named read = {.names_only = true, .cb = read_cb};
	struct slice key;
	int status = KV_OK;

	for (size_t i = 0; i < n; i++) {
		if (may_have_outlived(s, &rows[i]) &&
		    is_wanted(s->u, s->u->mapping, rows[i].key, &s->arena,
			      &key)) {
			named_add(&read, key);
		}
	}
	if (read.n_keys > 0) {
		status = note_missing(s, &read, err);
	}
	named_free(&read);
	return status;
}

/* Reads the rows whose keys begin like the tree's name at the other store. */
static int search_ledger(struct search *s, int64_t route, struct kv_err *err)
{
	struct arena *lasting = &s->file->arena;
	struct slice tree = slice_str(s->u->tree), after;
	struct state_row *rows = NULL;
	size_t n = 0;

	if (tree.n > 0 && mapping_to_source(s->u->mapping, tree, lasting, &tree,
					    err) != KV_OK) {
		return KV_OK; /* then no copy is in it */
	}
	after = slice_of(tree.p, tree.n - KV_MIN(tree.n, 1U));
	do {
		arena_reset(&s->arena);
		if (state_ledger_page(s->file->state, route, after, PAGE_ROWS,
				      &s->arena, &rows, &n, err) != KV_OK ||
		    check_rows(s, rows, n, err) != KV_OK) {
			return err->status;
		}
		if (n > 0) {
			after = slice_dup(lasting, rows[n - 1].key);
		}
	} while (n == PAGE_ROWS &&
		 (slice_cmp(after, tree) < 0 || slice_starts(after, tree)));
	return KV_OK;
}

static void note_only_copied(struct undelete *u, struct report_file *f,
			     const struct state_summary *saved)
{
	struct search s = {.u = u, .file = f};
	struct kv_err err = {};

	u->never_deletes = fingerprint_never_deletes(saved->filters);
	if (loop_open(&s.loop, &err) != KV_OK) {
		u->pending = kv_strdup(err.text);
		return;
	}
	if (search_ledger(&s, saved->route, &err) != KV_OK) {
		u->pending = kv_asprintf("the primary could not be checked: %s",
					 err.text);
	}
	if (s.primary != NULL) {
		store_close(s.primary, NULL, NULL);
	}
	loop_close(&s.loop);
	arena_free(&s.arena);
}

/* Reads the state file again, because the route has moved on. */
int undelete_find_lack(struct undelete *u, struct kv_err *err)
{
	const struct state_summary *copying = NULL;
	struct report_file f;
	int status = report_file_open(&f, u->cli->registry, u->state_path, err);

	if (status != KV_OK) {
		return status;
	}
	if (u->copying != NULL && u->pending == NULL) {
		copying = undelete_saved_route(&f, u->copying);
	}
	if (copying != NULL) {
		note_only_copied(u, &f, copying);
	}
	status = note_lack(u, &f, u->route, err);
	if (status == KV_OK && u->reverse != NULL) {
		status = note_lack(u, &f, u->reverse, err);
	}
	report_file_close(&f);
	return status;
}
