/* state_int.h: what the files of state/ share.
 *
 *   state.c         opening, closing        file.c      folder, lock, header
 *   schema.c        tables, migration       place.c     still at its path?
 *   sql.c           statements, errors      dump.c      the file as bytes
 *   routes.c        fingerprints            tally.c     numbers of rows
 *   checkpoint.c    where a route resumes   summary.c   what `status` shows
 *   ledger.c        rows                    newest.c    the newest rows
 *   ledger_check.c  are all rows there?     cache.c     kept between calls
 *   intents.c       the start of a batch    commit.c    its result
 *   lists.c         changes of the lists    deleted.c   the latest deletes
 *   list_pages.c    pages of the lists      cut.c       routes cut over
 *   backlog.c       changes during a scan   sort.c      pairs to be sorted
 *   lease.c         a route's lease         pack.c      numbers in a blob, sums
 *   orders.c        commands that survive a restart
 *   group.c         several jobs in one transaction
 *   shared.c        keys of routes that write the same tree
 *   record_*.c      a route's rows as bytes, and back; stamp.c: up to where
 *   verify.c        comparisons of both stores, and what they found
 */
#ifndef KV_STATE_INT_H
#define KV_STATE_INT_H

#include <sys/types.h>

#include "state/commit.h"
#include "state/sql.h"

/* As STORE_PREFIX_KEY, which this layer does not see. */
#define PREFIX_KEY "."

struct memory;
struct state_stamp;

/* One of the state's files when it was opened. */
struct opened_file {
	char *name;
	dev_t dev;
	ino_t ino;
};
#define PLACE_FILES 4

/* The transaction that the calls of a group share. */
struct group_tx {
	bool on;     /* a group has begun, and not ended */
	bool open;   /* ... and its transaction, too */
	bool failed; /* a call has failed: nothing of the group counts */
	bool begins; /* a write to the target waits for the commit */
};

struct state {
	sqlite3 *db;
	char *path; /* also for messages; "(memory)" when there is no file */
	unsigned flags;
	int lock_fd;	   /* -1: none */
	int shown_trouble; /* the status that place_show_trouble was last called
			      with */
	bool placed; /* `places` is filled in, and does not change any more */
	struct opened_file places[PLACE_FILES];
	int errnum; /* errno of the last call of SQLite */
	bool in_tx;
	bool routes_intact; /* see find_route() */
	bool backlog_ready; /* the temporary table exists */
	bool sort_ready;    /* likewise */
	bool in_begin;	    /* a write to the target waits for this commit */
	struct worker_group group;
	struct group_tx in_group;
	int64_t intent_id; /* the last id given to a batch */
	/* frames in the WAL from which on it is copied into the file */
	int checkpoint_at;
	struct memory **memories; /* one for each route that was used */
	size_t n_memories;
	size_t cap_memories;
	size_t n_recorders;
	struct list recorded; /* recorders with changes of this transaction */
	sqlite3_stmt *stmts[SQL_COUNT]; /* prepared when first used */
};

/* ---- file.c */

enum file_kind {
	FILE_MISSING, /* or empty */
	FILE_OURS,
};

/* The name from which those of the WAL and the lock file are made: for a
 * symbolic link the name of its target, so that a file has one lock whatever it
 * is called. Returns a new string. */
char *file_name(const char *path) KV_MUSTCHECK;
/* Creates the folders of `path` that are missing. */
int file_folder(const char *path, struct kv_err *err) KV_MUSTCHECK;
/* Takes the lock on PATH-lock. It is held until *fd is closed. */
int file_lock(const char *path, int *fd, struct kv_err *err) KV_MUSTCHECK;
/* Checks the first bytes of the file, before SQLite opens it: SQLite might
 * change a file that is not ours. */
int file_look(const char *path, enum file_kind *kind,
	      struct kv_err *err) KV_MUSTCHECK;
/* Moves away the WAL and the journal of a state file that is gone, so that
 * SQLite does not apply them to a new one. */
int file_sweep(const char *path, struct kv_err *err) KV_MUSTCHECK;
/* Are both WAL and its index missing? Then nobody has the file open, and it is
 * complete. */
bool file_is_alone(const char *path);
/* Returns path + suffix as a new string. */
char *file_beside(const char *path, const char *suffix) KV_MUSTCHECK;
/* file_new makes the empty file `fresh`, mode 0600. file_publish syncs it and
 * renames it to `path`. */
int file_new(const char *fresh, struct kv_err *err) KV_MUSTCHECK;
int file_publish(const char *fresh, const char *path,
		 struct kv_err *err) KV_MUSTCHECK;
/* Sets err for an errno of the file system, and returns its KV_ code. */
int file_fail(const char *path, const char *what, int errnum,
	      struct kv_err *err);
int file_status(int errnum);

/* ---- place.c */

/* Notes which files are open, for state_check_place. */
int place_note(struct state *st, struct kv_err *err) KV_MUSTCHECK;
void place_free(struct state *st);
/* Shows other processes that the agent cannot save anything, and why. KV_OK: it
 * can. */
void place_show_trouble(struct state *st, int status);

/* ---- group.c */

/* Prepares what state_group() returns. */
void group_init(struct state *st);

/* ---- schema.c */

#define SCHEMA_APPLICATION_ID 0x6b766d73 /* "kvms" */
#define SCHEMA_VERSION 14

/* Creates the tables, or updates older ones, in one transaction. */
int schema_migrate(struct state *st, struct kv_err *err) KV_MUSTCHECK;
/* Reads the file's schema version: SCHEMA_VERSION at most. */
int schema_version(struct state *st, int64_t *version,
		   struct kv_err *err) KV_MUSTCHECK;
/* Checks that the file is a state file whose version is known. */
int state_schema_check(struct state *st, struct kv_err *err) KV_MUSTCHECK;

/* ---- dump.c */

int dump_load(struct state *st, const uint8_t *bytes, size_t n,
	      struct kv_err *err) KV_MUSTCHECK;

/* ---- routes.c */

/* A row of the table `route`. */
struct route_row {
	int64_t id; /* 0: there is none */
	const char *name, *stores, *filters;
	const char *former_filters; /* see state_summary */
};

/* Reads the row of the route with that name into the arena. */
int route_row_load(struct state *st, const char *name, struct arena *arena,
		   struct route_row *row, struct kv_err *err) KV_MUSTCHECK;
/* Saves the texts of an existing row. */
int route_row_save(struct state *st, const struct route_row *row,
		   struct kv_err *err) KV_MUSTCHECK;

/* Removes what routes have left that got other stores, in small transactions.
 */
int routes_sweep(struct state *st, struct kv_err *err) KV_MUSTCHECK;
/* Drops the route of that name, if there is one, inside the caller's
 * transaction. routes_sweep removes the rest of it. */
int routes_forget(struct state *st, const char *name,
		  struct kv_err *err) KV_MUSTCHECK;

/* ---- checkpoint.c */

int checkpoint_save(struct state *st, int64_t route,
		    const struct state_checkpoint *cp,
		    struct kv_err *err) KV_MUSTCHECK;

/* ---- checkpoint_json.c */

/* All of a checkpoint but the identities, as a JSON object in `text`. */
#define CHECKPOINT_JSON_MAX 6144
struct slice checkpoint_print(const struct state_checkpoint *cp,
			      char text[CHECKPOINT_JSON_MAX]);
/* The reverse of that. False: the text is no JSON object. */
bool checkpoint_parse(struct slice text, struct state_checkpoint *cp);
/* Sets the number that has this name in that object, if there is one. */
void checkpoint_set(struct state_checkpoint *cp, struct slice name,
		    uint64_t value);

/* ---- cut.c */

/* Saves or removes one row inside the caller's transaction. */
int cut_save(struct state *st, struct state_cut c,
	     struct kv_err *err) KV_MUSTCHECK;

/* ---- tally.c */

/* Numbers of rows of a route, or differences of them. Each commit updates them.
 */
struct row_tally {
	int64_t rows[STATE_ROW_KINDS];
	int64_t quarantine;
	int64_t foreign;
	int64_t last_conflict; /* the last number given to a conflict */
	int64_t held;
	int64_t hold; /* see held_change; it only grows */
	/* Quarantined keys by their class; STATE_CLASS_OTHER is not saved. */
	int64_t classes[STATE_CLASSES];
};

/* A saved number as a count: 0 if it is negative. */
uint64_t tally_count(int64_t n);
/* The rows that are ours or yielded. */
uint64_t tally_keys(const struct row_tally *t);
/* The id that a person sees of the deletes that wait. */
uint64_t hold_id(const struct row_tally *t);
/* Route 0 is empty: a dry run has that number if the route has never run. */
int tally_get(struct state *st, int64_t route, struct row_tally *t,
	      struct kv_err *err) KV_MUSTCHECK;
/* Adds differences. Writes nothing when all are 0. */
int tally_add(struct state *st, int64_t route, struct row_tally *t,
	      struct kv_err *err) KV_MUSTCHECK;
/* Saves the numbers as they are. */
int tally_set(struct state *st, int64_t route, struct row_tally *t,
	      struct kv_err *err) KV_MUSTCHECK;
/* Adds the row for a new route's numbers and checkpoint. Both have to be saved
 * before they can be read. */
int progress_add(struct state *st, int64_t route,
		 struct kv_err *err) KV_MUSTCHECK;
/* Fails a query that has not found the row that progress_add made. */
void progress_fail_missing(struct sql *q);

/* ---- ledger.c */

/* Puts or removes rows, and adds the differences to `t`. */
int ledger_put(struct state *st, int64_t route, const struct state_row *rows,
	       size_t n, struct row_tally *t, struct kv_err *err) KV_MUSTCHECK;
int ledger_purge(struct state *st, int64_t route, uint64_t upto,
		 struct row_tally *t, struct kv_err *err) KV_MUSTCHECK;
/* Reads rows inside the caller's transaction. */
int ledger_read(struct state *st, int64_t route, const struct slice *keys,
		size_t n, struct state_row *rows,
		struct kv_err *err) KV_MUSTCHECK;

/* Reads all rows of a statement whose parameters are bound into the arena. The
 * key's column comes after those of the row. If a row is damaged, it stops the
 * cursor with KV_BROKEN, and (*rows)[*n] has that row's key. */
#define LEDGER_KEY_COLUMN 11
void ledger_rows(struct sql *q, int64_t route, struct arena *arena,
		 struct state_row **rows, size_t *n);

/* ---- newest.c */

#define NEWEST_MAX 32
/* Longer keys are left out, as the list is saved with every commit. */
#define NEWEST_KEY_MAX 512

struct newest_entry {
	uint64_t index;
	uint64_t key_sum;
	struct slice key; /* kv_free */
};

struct newest {
	bool loaded;
	bool changed;
	uint64_t low;
	size_t n;
	struct newest_entry entries[NEWEST_MAX];
};

/* Notes rows that the caller's transaction puts, and saves the list with it. */
int newest_note(struct state *st, int64_t route, const struct state_row *rows,
		size_t n, struct kv_err *err) KV_MUSTCHECK;

/* ---- ledger_check.c */

struct ledger_walk {
	bool going;
	int64_t rows;  /* number of rows up to `last` */
	uint8_t *last; /* the last key of the last page */
	size_t last_n;
};

/* Counts the page that was read behind `after`. `end`: it is the last one;
 * KV_BROKEN when rows are missing. */
int walk_page(struct state *st, int64_t route, struct slice after,
	      const struct state_row *rows, size_t n, bool end,
	      struct kv_err *err) KV_MUSTCHECK;
/* Call it for a row that was added (rows: 1) or removed (-1). */
void walk_change(struct ledger_walk *w, struct slice key, int rows);

/* ---- cache.c */

/* A delete that has joined a hold, see release.c. */
struct joined {
	uint64_t id_before; /* of the hold */
	uint64_t key_hash;
};

struct joined_log {
	struct joined *entries; /* the oldest first */
	size_t n, cap;
};

struct memory {
	int64_t route;
	struct newest newest;
	struct ledger_walk walk;
	struct state_recorder *recorder; /* or NULL; is never forgotten */
	/* Likewise: what the last replay has settled, as entries of a segment.
	 */
	uint8_t *settled; /* from kv_malloc */
	size_t n_settled;
	struct joined_log joined; /* likewise */
};

struct memory *memory_of(struct state *st, int64_t route);
/* Forgets everything. After a rollback the memory would have more than the
 * file. */
void memory_forget(struct state *st);
void memory_free(struct state *st);
void newest_clear(struct newest *l);
void walk_clear(struct ledger_walk *w);

/* ---- intents.c */

/* Ends all intents of these batches. */
int intents_close(struct state *st, int64_t route, const int64_t *ids, size_t n,
		  struct kv_err *err) KV_MUSTCHECK;
/* Ends the intents of c->undone. */
int intents_end_undone(struct state *st, const struct state_commit *c,
		       struct kv_err *err) KV_MUSTCHECK;
/* Ends the intents of the route for which `ends` returns true. `id` is that of
 * their batch, whose other intents stay open. */
typedef bool intent_test(const struct state_intent *in, int64_t id,
			 const void *ctx);
int intents_end_if(struct state *st, int64_t route, intent_test *ends,
		   const void *ctx, uint64_t wall_ms,
		   struct kv_err *err) KV_MUSTCHECK;
/* Saves c->keep_intents as a new batch. */
int intents_keep(struct state *st, const struct state_commit *c,
		 struct kv_err *err);
/* Saves c->rereads as a new batch of the reverse route. */
int intents_add_rereads(struct state *st, const struct state_commit *c,
			struct kv_err *err);
/* Saves the intents as one batch. */
int intents_add(struct state *st, int64_t route,
		const struct state_intent *intents, size_t n, uint64_t wall_ms,
		int64_t *intent_id, struct kv_err *err) KV_MUSTCHECK;

/* ---- orders.c */

/* Saves the orders inside the caller's transaction. */
int orders_save(struct state *st, const char *name,
		const struct state_orders *o, struct kv_err *err) KV_MUSTCHECK;

/* ---- deleted.c */

int deleted_add(struct state *st, const struct state_commit *c,
		struct kv_err *err) KV_MUSTCHECK;

/* ---- list_pages.c */

/* Reads the released deletes, or the others, with SQL_HELD_ALL or
 * SQL_HELD_BEFORE_ALL. */
int held_all(struct state *st, enum sql_id table, int64_t route, bool released,
	     struct arena *arena, struct state_held **rows, size_t *n,
	     struct kv_err *err) KV_MUSTCHECK;

/* ---- release.c */

/* Call the first before a commit adds held deletes, and the second with its
 * `id` for each one that is new. */
int joined_begin(struct state *st, int64_t route, uint64_t *id,
		 struct kv_err *err) KV_MUSTCHECK;
void joined_add(struct state *st, int64_t route, uint64_t id, struct slice key);
/* Marks all held deletes as released, or none. *n: how many have changed. */
int held_set_released(struct state *st, int64_t route, bool released,
		      int64_t *n, struct kv_err *err) KV_MUSTCHECK;

/* ---- stamp.c */

/* Saves the stamp inside the caller's transaction. NULL removes it. */
int stamp_save(struct state *st, const char *name, const struct state_stamp *s,
	       struct kv_err *err) KV_MUSTCHECK;

/* ---- record_log.c: call these inside the transaction of the change */

void record_commit(struct state *st, const struct state_commit *c);
void record_release(struct state *st, int64_t route, bool released);
void record_verify(struct state *st, int64_t route,
		   const struct state_verified *part,
		   const struct state_verify *v);
/* Keeps what the transaction has recorded, or drops it. */
void record_end_tx(struct state *st, bool committed);

/* ---- lists.c */

int conflicts_add(struct state *st, const struct state_commit *c,
		  struct row_tally *t, struct kv_err *err) KV_MUSTCHECK;
int quarantine_change(struct state *st, const struct state_commit *c,
		      struct row_tally *t, struct kv_err *err) KV_MUSTCHECK;
int held_change(struct state *st, const struct state_commit *c,
		struct row_tally *t, struct kv_err *err) KV_MUSTCHECK;
int foreign_change(struct state *st, const struct state_commit *c,
		   struct row_tally *t, struct kv_err *err) KV_MUSTCHECK;

/* Removes keys from the list of another route. */
int foreign_drop(struct state *st, int64_t route, const struct slice *keys,
		 size_t n, struct kv_err *err) KV_MUSTCHECK;

/* ---- shared.c */

/* Carries out c->shared. */
int shared_move_keys(struct state *st, const struct state_commit *c,
		     struct kv_err *err) KV_MUSTCHECK;

/* ---- bytes and sums: pack.c */

/* Appends bytes, and numbers as little endian of fixed width, to a buffer that
 * must be large enough. Only unpack checks its limits, as it reads what was
 * saved. */
struct pack {
	uint8_t *p;
	size_t n;
};
void pack_u32(struct pack *b, uint32_t v);
void pack_u64(struct pack *b, uint64_t v);
void pack_bytes(struct pack *b, const void *p, size_t n);

struct unpack {
	const uint8_t *p;
	size_t n;
	bool bad; /* more was read than there is */
};
uint32_t unpack_u32(struct unpack *b);
uint64_t unpack_u64(struct unpack *b);
struct slice unpack_bytes(struct unpack *b, size_t n);

/* A checksum of 32 bits, as it is saved. SQLite's pages have none. */
int64_t sum_of(struct slice bytes);
/* The same of some numbers, such as the results of sum_part(). */
int64_t sum_of_numbers(const uint64_t *numbers, size_t n);
/* The checksum of a text or a key that is a part of another sum. */
uint64_t sum_part(struct slice bytes);
static inline uint64_t sum_text(const char *text)
{
	return sum_part(slice_str(text));
}

/* Makes room for element number n in an array that grows in the arena, and
 * returns that element, zeroed. */
void *arena_room(struct arena *a, void **items, size_t *cap, size_t n,
		 size_t size);

#endif /* KV_STATE_INT_H */
