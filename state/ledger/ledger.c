/* ledger.c: the rows of the ledger. Each row has a checksum of its route, its
 * key and its content, which is checked whenever the row is read. */
#include "state/state_int.h"

/* Indexes are saved as SQLite's signed numbers: a larger one would count as
 * negative in a comparison. No backend has such indexes. */
#define INDEX_MAX ((uint64_t)INT64_MAX)

#define ROW_LEASED ((uint64_t)256)

#define ACL_BYTES (3 * sizeof(uint64_t))

/* Most rows have no ACL, which takes no bytes. */
static void pack_acl(struct pack *b, struct state_acl acl)
{
	if (state_acl_is_set(acl)) {
		pack_u64(b, acl.hash);
		pack_u64(b, acl.source);
		pack_u64(b, acl.target);
	}
}

static struct state_acl unpack_acl(struct slice bytes)
{
	struct unpack b = {.p = bytes.p, .n = bytes.n};
	struct state_acl acl = {0};

	if (bytes.n > 0) {
		acl.hash = unpack_u64(&b);
		acl.source = unpack_u64(&b);
		acl.target = unpack_u64(&b);
	}
	return acl;
}

static int64_t row_sum(int64_t route, const struct state_row *r)
{
	uint8_t bytes[88 + ACL_BYTES];
	struct pack b = {.p = bytes};

	pack_u64(&b, (uint64_t)route);
	pack_u64(&b, sum_part(r->key));
	pack_u64(&b, (uint64_t)r->kind | (r->leased ? ROW_LEASED : 0));
	pack_u64(&b, r->source_index);
	pack_u64(&b, r->version_a);
	pack_u64(&b, r->version_b);
	pack_bytes(&b, r->hash.b, sizeof r->hash.b);
	if (r->kind == STATE_ROW_REVIVED) {
		pack_u64(&b, r->revived_index);
	}
	pack_acl(&b, r->acl);
	if (r->lease.id != 0 || r->lease.ttl_s != 0) {
		pack_u64(&b, r->lease.id);
		pack_u64(&b, r->lease.ttl_s);
	}
	return sum_of(slice_of(b.p, b.n));
}

/* ---- reading */

/* Reads the columns of a row whose key is set already. */
static void row_read(struct sql *q, int64_t route, struct state_row *row)
{
	int64_t kind = sql_get_int(q);
	struct slice hash;
	int64_t sum;

	row->source_index = sql_get_u64(q);
	row->version_a = sql_get_u64(q);
	row->version_b = sql_get_u64(q);
	hash = sql_get_blob(q);
	if (!IN(STATE_ROW_OWNED, kind, STATE_ROW_KINDS - 1) ||
	    hash.n != sizeof row->hash.b) {
		sql_stop(q, KV_BROKEN, "a ledger row is invalid");
		return;
	}
	row->kind = (enum state_row_kind)kind;
	memcpy(row->hash.b, hash.p, sizeof row->hash.b);
	sum = sql_get_int(q);
	row->leased = sql_get_int(q) != 0;
	row->acl = unpack_acl(sql_get_blob(q));
	row->lease = sql_get_lease(q);
	row->revived_index = kind == STATE_ROW_REVIVED ? sql_get_u64(q) : 0;
	if (sum != row_sum(route, row)) {
		sql_stop(q, KV_BROKEN, "a ledger row has a wrong checksum");
	}
}

int ledger_read(struct state *st, int64_t route, const struct slice *keys,
		size_t n, struct state_row *rows, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_LEDGER_GET);

	for (size_t i = 0; i < n; i++) {
		memset(&rows[i], 0, sizeof rows[i]);
		rows[i].key = keys[i];
		sql_int(&q, route);
		sql_blob(&q, keys[i]);
		if (sql_next(&q)) {
			row_read(&q, route, &rows[i]);
		}
		sql_again(&q);
	}
	return sql_close(&q, err);
}

int state_ledger_get(struct state *st, int64_t route, const struct slice *keys,
		     size_t n, struct state_row *rows, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);

	if (status != KV_OK) {
		return status;
	}
	return tx_end(st, ledger_read(st, route, keys, n, rows, err), err);
}

void ledger_rows(struct sql *q, int64_t route, struct arena *arena,
		 struct state_row **rows, size_t *n)
{
	size_t cap = 0;

	while (sql_next(q)) {
		struct state_row *r =
		    arena_room(arena, (void **)rows, &cap, *n, sizeof *r);

		q->column = LEDGER_KEY_COLUMN;
		r->key = slice_dup(arena, sql_get_blob(q));
		q->column = 0;
		row_read(q, route, r);
		*n += q->status == KV_OK ? 1 : 0;
	}
}

static int ledger_page(struct state *st, int64_t route, struct slice after,
		       size_t limit, struct arena *arena,
		       struct state_row **rows, size_t *n, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_LEDGER_PAGE);
	int status;

	sql_int(&q, route);
	sql_blob(&q, after);
	sql_int(&q, (int64_t)KV_MIN(limit, (size_t)INT64_MAX));
	ledger_rows(&q, route, arena, rows, n);
	status = sql_close(&q, err);
	if (status != KV_OK) {
		return status;
	}
	return walk_page(st, route, after, *rows, *n, *n < limit, err);
}

int state_ledger_page(struct state *st, int64_t route, struct slice after,
		      size_t limit, struct arena *arena,
		      struct state_row **rows, size_t *n, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);

	*rows = NULL;
	*n = 0;
	if (status != KV_OK) {
		return status;
	}
	return tx_end(
	    st, ledger_page(st, route, after, limit, arena, rows, n, err), err);
}

/* Appends the rows of one end to `rows`, which has room for them. */
static int read_end(struct sql q, int64_t route, size_t n, struct arena *arena,
		    struct state_row *rows, size_t *found, struct kv_err *err)
{
	struct state_row *read = NULL;
	size_t n_read = 0;

	sql_int(&q, route);
	sql_int(&q, (int64_t)n);
	ledger_rows(&q, route, arena, &read, &n_read);
	for (size_t i = 0; i < n_read; i++) {
		rows[(*found)++] = read[i];
	}
	return sql_close(&q, err);
}

int state_ledger_ends(struct state *st, int64_t route, size_t n,
		      struct arena *arena, struct state_row **rows,
		      size_t *found, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);

	*rows = arena_alloc(arena, 2 * n * sizeof **rows);
	*found = 0;
	if (status != KV_OK) {
		return status;
	}
	status = read_end(sql_open(st, SQL_LEDGER_FIRST), route, n, arena,
			  *rows, found, err);
	if (status == KV_OK) {
		status = read_end(sql_open(st, SQL_LEDGER_LAST), route, n,
				  arena, *rows, found, err);
	}
	return tx_end(st, status, err);
}

/* ---- writing */

static void bind_row(struct sql *q, int64_t route, const struct state_row *r)
{
	uint8_t bytes[ACL_BYTES];
	struct pack acl = {.p = bytes};

	pack_acl(&acl, r->acl);
	sql_u64(q, r->source_index);
	sql_u64(q, r->version_a);
	sql_u64(q, r->version_b);
	sql_blob(q, slice_of(r->hash.b, sizeof r->hash.b));
	sql_int(q, row_sum(route, r));
	sql_int(q, r->leased ? 1 : 0);
	sql_blob_copy(q, slice_of(acl.p, acl.n));
	sql_lease(q, r->lease);
	sql_u64(q, r->revived_index);
	sql_int(q, route);
	sql_blob(q, r->key);
	sql_int(q, r->kind);
}

/* The statements that put and remove rows, and what counts these. */
struct putter {
	struct sql update, kind, put, drop, add, any, run;
	/* the last row was a new one: the next is probably, too */
	bool add_first;
	/* no row was found yet where LEDGER_RUN new ones were to go */
	bool add_runs;
	int64_t route;
	struct row_tally *tally;
	struct ledger_walk *walk;
};

/* Counts that a row changed its kind. STATE_ROW_NONE: there was, or is, no
 * row. */
static void count_row(struct putter *p, struct slice key,
		      enum state_row_kind old, enum state_row_kind now)
{
	if (old != STATE_ROW_NONE) {
		p->tally->rows[old]--;
	}
	if (now != STATE_ROW_NONE) {
		p->tally->rows[now]++;
	}
	if ((old == STATE_ROW_NONE) != (now == STATE_ROW_NONE)) {
		walk_change(p->walk, key, now == STATE_ROW_NONE ? -1 : 1);
	}
}

/* Runs a statement for the row, and returns how many rows it changed. */
static int64_t run_row(struct putter *p, struct sql *q,
		       const struct state_row *r)
{
	int64_t changed;

	bind_row(q, p->route, r);
	changed = sql_run(q);
	sql_again(q);
	return changed;
}

/* Returns the kind of the saved row. STATE_ROW_NONE: there is none, or it could
 * not be read. */
static enum state_row_kind old_kind(struct putter *p, struct slice key)
{
	int64_t kind = STATE_ROW_NONE;

	sql_int(&p->kind, p->route);
	sql_blob(&p->kind, key);
	if (sql_next(&p->kind)) {
		kind = sql_get_int(&p->kind);
		if (!IN(STATE_ROW_OWNED, kind, STATE_ROW_KINDS - 1)) {
			sql_stop(&p->kind, KV_BROKEN,
				 "a ledger row is invalid");
			kind = STATE_ROW_NONE;
		}
	}
	sql_again(&p->kind);
	return (enum state_row_kind)kind;
}

/* One statement is enough in the two common cases: the saved row has the same
 * kind, or all rows of the batch are new. */
static void put_row(struct putter *p, const struct state_row *r)
{
	enum state_row_kind old;

	if (p->add_first) {
		if (run_row(p, &p->add, r) > 0) {
			count_row(p, r->key, STATE_ROW_NONE, r->kind);
			return;
		}
		p->add_first = false;
	}
	if (!sql_is_ok(&p->add) || run_row(p, &p->update, r) > 0 ||
	    !sql_is_ok(&p->update)) {
		return;
	}
	old = old_kind(p, r->key);
	if (!sql_is_ok(&p->kind)) {
		return;
	}
	p->add_first = old == STATE_ROW_NONE;
	(void)run_row(p, &p->put, r);
	count_row(p, r->key, old, r->kind);
}

/* Are these LEDGER_RUN rows to be put, in the order of their keys? */
static bool is_run(const struct state_row *rows)
{
	for (size_t i = 0; i < LEDGER_RUN; i++) {
		if (rows[i].kind == STATE_ROW_NONE ||
		    (i > 0 && slice_cmp(rows[i - 1].key, rows[i].key) >= 0)) {
			return false;
		}
	}
	return true;
}

/* Adds LEDGER_RUN rows by one statement, if there is none yet from the first
 * key to the last one. A first copy has thousands of such runs. False: nothing
 * is added. */
static bool add_run(struct putter *p, const struct state_row *rows)
{
	bool any;

	if (!is_run(rows)) {
		return false;
	}
	sql_int(&p->any, p->route);
	sql_blob(&p->any, rows[0].key);
	sql_blob(&p->any, rows[LEDGER_RUN - 1].key);
	any = sql_next(&p->any);
	sql_again(&p->any);
	p->add_runs = !any;
	if (any || !sql_is_ok(&p->any)) {
		return false;
	}
	for (size_t i = 0; i < LEDGER_RUN; i++) {
		bind_row(&p->run, p->route, &rows[i]);
	}
	if (sql_run(&p->run) == LEDGER_RUN) {
		for (size_t i = 0; i < LEDGER_RUN; i++) {
			count_row(p, rows[i].key, STATE_ROW_NONE, rows[i].kind);
		}
	} else {
		sql_stop(&p->run, KV_BROKEN,
			 "the ledger's rows are out of order");
	}
	sql_again(&p->run);
	return true;
}

static void drop_row(struct putter *p, struct slice key)
{
	enum state_row_kind old = old_kind(p, key);

	if (old == STATE_ROW_NONE) {
		return; /* there is none, or it could not be read */
	}
	sql_int(&p->drop, p->route);
	sql_blob(&p->drop, key);
	(void)sql_run(&p->drop);
	sql_again(&p->drop);
	count_row(p, key, old, STATE_ROW_NONE);
}

static bool putter_ok(const struct putter *p)
{
	return sql_is_ok(&p->update) && sql_is_ok(&p->kind) &&
	       sql_is_ok(&p->put) && sql_is_ok(&p->drop) &&
	       sql_is_ok(&p->add) && sql_is_ok(&p->any) && sql_is_ok(&p->run);
}

static int close_both(struct sql *q, int status, struct kv_err *err)
{
	int other = sql_close(q, status == KV_OK ? err : NULL);

	return status != KV_OK ? status : other;
}

static int check_rows(const struct state_row *rows, size_t n,
		      struct kv_err *err)
{
	for (size_t i = 0; i < n; i++) {
		PRE(IN(STATE_ROW_NONE, (int)rows[i].kind, STATE_ROW_REVIVED));
		if (rows[i].source_index > INDEX_MAX) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "an index beyond 63 bits cannot be "
				       "saved");
		}
	}
	return KV_OK;
}

static void putter_open(struct putter *p, struct state *st)
{
	p->update = sql_open(st, SQL_LEDGER_UPDATE);
	p->kind = sql_open(st, SQL_LEDGER_KIND);
	p->put = sql_open(st, SQL_LEDGER_PUT);
	p->drop = sql_open(st, SQL_LEDGER_DROP);
	p->add = sql_open(st, SQL_LEDGER_NEW);
	p->any = sql_open(st, SQL_LEDGER_ANY);
	p->run = sql_open(st, SQL_LEDGER_NEW_RUN);
}

static int putter_close(struct putter *p, struct kv_err *err)
{
	int status = sql_close(&p->update, err);

	status = close_both(&p->kind, status, err);
	status = close_both(&p->put, status, err);
	status = close_both(&p->add, status, err);
	status = close_both(&p->any, status, err);
	status = close_both(&p->run, status, err);
	return close_both(&p->drop, status, err);
}

int ledger_put(struct state *st, int64_t route, const struct state_row *rows,
	       size_t n, struct row_tally *t, struct kv_err *err)
{
	struct putter p = {.route = route, .tally = t, .add_runs = true};
	struct memory *m = memory_of(st, route);
	int status = check_rows(rows, n, err);

	if (status != KV_OK || n == 0) {
		return status;
	}
	p.walk = &m->walk;
	putter_open(&p, st);
	for (size_t i = 0; i < n && putter_ok(&p); i++) {
		if (p.add_runs && n - i >= LEDGER_RUN &&
		    add_run(&p, &rows[i])) {
			i += LEDGER_RUN - 1;
		} else if (rows[i].kind == STATE_ROW_NONE) {
			drop_row(&p, rows[i].key);
		} else {
			put_row(&p, &rows[i]);
		}
	}
	return putter_close(&p, err);
}

int ledger_purge(struct state *st, int64_t route, uint64_t upto,
		 struct row_tally *t, struct kv_err *err)
{
	struct sql q;
	int64_t gone;

	if (upto == 0) {
		return KV_OK;
	}
	q = sql_open(st, SQL_LEDGER_PURGE);
	sql_int(&q, route);
	sql_u64(&q, KV_MIN(upto, INDEX_MAX));
	gone = sql_run(&q);
	if (gone > 0) {
		t->rows[STATE_ROW_GONE] -= gone;
		/* it is not known which keys these were */
		walk_clear(&memory_of(st, route)->walk);
	}
	return sql_close(&q, err);
}
