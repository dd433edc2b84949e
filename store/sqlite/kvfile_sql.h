/* kvfile_sql.h: what the files behind kvfile.h share. Functions without `err`
 * return SQLite's codes. */
#ifndef KV_SQLITE_KVFILE_SQL_H
#define KV_SQLITE_KVFILE_SQL_H

#include "store/sqlite/kvfile.h"

/* ---- kvfile_sql.c -------------------------------------------------------- */

bool kvfile_is_canceled(const struct kvfile *f);
/* Runs a statement without parameters. *out: the number that it returns. */
int kvfile_run(struct kvfile *f, enum kvfile_stmt which, int64_t *out);

/* These cursors ignore a parameter that the statement does not use. */
struct query query_open(struct kvfile *f, const char *sql);
struct query query_of(struct kvfile *f, enum kvfile_stmt which);
/* Binds as kvfile_bind_text() does. */
void query_bind_text(struct query *q, int at, struct slice bytes);
/* Like query_next(), but rewinds the query after its last row. */
bool query_step(struct query *q);
/* Like query_step(), but a missing row means that the file is corrupt. */
bool query_need_row(struct query *q);
/* A column's bytes, in the arena. */
struct slice query_copy(struct query *q, int col, struct arena *a);
/* The parent in these first columns. It is valid until the next step. */
#define KVFILE_PARENT "key, attrs, counter, directory, optional"
struct store_parent query_parent(const struct query *q);
/* Runs a statement that returns no rows, and closes it. */
int query_finish(struct query *q) KV_MUSTCHECK;

/* ---- kvfile_open.c ------------------------------------------------------- */

bool kvfile_is_at_path(const struct kvfile *f);
/* Makes sure that the open file is the one at the path. */
int kvfile_be_open(struct kvfile *f, bool create,
		   struct kv_err *err) KV_MUSTCHECK;
/* Checks the schema, sets f->has, and prepares the statements. */
int kvfile_load_schema(struct kvfile *f, struct kv_err *err) KV_MUSTCHECK;
/* Adds a part of the schema in a write transaction, unless the file has it. */
int kvfile_add_part(struct kvfile *f, enum schema_part part) KV_MUSTCHECK;

/* ---- kvfile.c ------------------------------------------------------------ */

/* The core of kvfile_begin(), for a file that is open: begins a transaction,
 * checks the schema, and reads `head`. */
int kvfile_begin_bare(struct kvfile *f, enum kvfile_mode mode,
		      struct kvfile_head *head,
		      struct kv_err *err) KV_MUSTCHECK;

/* ---- kvfile_insert.c ----------------------------------------------------- */

/* Does KVFILE_RUN operations with one statement, if they all create keys and
 * the file has none between them. `keys` are their stored keys. *done: false if
 * nothing was written, and the caller must do them one by one. */
int kvfile_insert_run(struct kvfile *f, struct store_op *ops,
		      const struct slice *keys, bool *done) KV_MUSTCHECK;

/* ---- kvfile_options.c ---------------------------------------------------- */

/* Writes `history` and `attributes` into the open file, once, if this store may
 * create it or has written keys. The target of a dry run only logs what they
 * would remove. Call it outside a transaction. */
int kvfile_apply_options(struct kvfile *f, struct kv_err *err) KV_MUSTCHECK;

/* ---- kvfile_wal.c -------------------------------------------------------- */

/* Replaces SQLite's automatic checkpoints with kvfile_checkpoint(). */
void kvfile_guard_checkpoints(struct kvfile *f);
/* The checkpoint before the file is closed. It waits briefly for others. */
int kvfile_last_checkpoint(struct kvfile *f);

/* ---- kvfile_attrs.c ------------------------------------------------------ */

/* Reads the attrs that f->kept asks for into the arena. The columns of `row`
 * are a stored key, its revision and its value. */
int kvfile_get_attrs(struct kvfile *f, sqlite3_stmt *row, struct arena *a,
		     struct slice *out) KV_MUSTCHECK;
/* The same with only the ACL of a znode. The row needs no value. */
int kvfile_get_acl(struct kvfile *f, sqlite3_stmt *row, struct arena *a,
		   struct slice *out) KV_MUSTCHECK;
/* Was the row saved from a znode with null data? It needs no value. */
int kvfile_was_null(struct kvfile *f, sqlite3_stmt *row,
		    bool *was_null) KV_MUSTCHECK;
/* Saves the attrs of a put that was just done. */
int kvfile_put_attrs(struct kvfile *f, struct slice key,
		     const struct store_op *op) KV_MUSTCHECK;
/* The oldest revision that can be read, or a huge one without a history. */
int kvfile_oldest(struct kvfile *f, uint64_t *revision) KV_MUSTCHECK;
/* Removes the attrs that no revision needs any more. */
int kvfile_prune_attrs(struct kvfile *f) KV_MUSTCHECK;

/* ---- kvfile_leases.c ----------------------------------------------------- */

/* The columns of `row` are a stored key and its revision. */
int kvfile_get_lease(struct kvfile *f, sqlite3_stmt *row, bool *leased,
		     struct key_lease *lease) KV_MUSTCHECK;
/* Saves the lease of a put that was just done, if it has one. */
int kvfile_put_lease(struct kvfile *f, struct slice key,
		     const struct store_op *op) KV_MUSTCHECK;
/* Removes the leases of versions that can no longer be read. */
int kvfile_prune_leases(struct kvfile *f) KV_MUSTCHECK;

/* ---- kvfile_span.c ------------------------------------------------------- */

/* What the history covers. */
struct kvfile_span {
	struct store_moment oldest; /* the oldest moment that can be read */
	uint64_t newest_ms;	    /* the time of the last write */
	uint64_t keep_ms;	    /* the option `history` */
};

/* Fails if the file keeps no history. */
int kvfile_read_span(struct kvfile *f, struct kvfile_span *span,
		     struct kv_err *err) KV_MUSTCHECK;
/* Sets err to name the oldest moment, and returns `status`. That is
 * KV_BAD_ARGUMENT if the user has asked for an older one, and KV_HISTORY_LOST
 * if the history was pruned during a read. */
int kvfile_fail_too_old(const struct kvfile *f, const struct kvfile_span *span,
			int status, struct kv_err *err);
/* Finds the write that made `revision`: its first revision, and its time. */
int kvfile_find_write(struct kvfile *f, uint64_t revision,
		      struct store_moment *write) KV_MUSTCHECK;

/* ---- kvfile_times.c ------------------------------------------------------ */

/* The view's revision was chosen by its time. KV_BAD_ARGUMENT: the clock has
 * jumped, so that the choice may be wrong. */
int kvfile_check_time(struct kvfile *f, uint64_t newest,
		      struct kv_err *err) KV_MUSTCHECK;
/* Logs what the option `history` removes, or would remove, from the file. */
int kvfile_tell_shortening(struct kvfile *f, uint64_t newest,
			   bool is_real) KV_MUSTCHECK;

#endif /* KV_SQLITE_KVFILE_SQL_H */
