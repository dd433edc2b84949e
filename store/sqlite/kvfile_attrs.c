/* kvfile_attrs.c: reads and writes the attrs of keys. A write without attrs, by
 * SQL or by another route, leaves those of the key as they are.
 *
 * The file has the bytes that the server's backend makes, so these are part of
 * its format. Consul's are the Flags, in 8 bytes with the highest first. A
 * znode's are 4 such bytes of ZNODE_ bits, then its ACL as the server sends it.
 */
#include "store/sqlite/kvfile_sql.h"

#include "store/internal/znode_acl.h"

enum { ZNODE_NULL = 1, ZNODE_ACL = 2 };
#define ZNODE_HEAD 4

/* Leaves out an ACL that is not wanted, and null if a person has given the key
 * a value. Returns the new length. */
static size_t trim_znode(uint8_t *attrs, size_t n, bool with_acl,
			 bool has_value)
{
	uint8_t *bits = &attrs[ZNODE_HEAD - 1];

	if (has_value) {
		*bits &= (uint8_t)~ZNODE_NULL;
	}
	if (!with_acl) {
		*bits &= (uint8_t)~ZNODE_ACL;
		n = ZNODE_HEAD;
	}
	return *bits == 0 ? 0 : n;
}

static enum store_kept kind_of(enum store_kept kept)
{
	return kept == STORE_KEPT_ACLS ? STORE_KEPT_ZNODES : kept;
}

static int read_attrs(struct kvfile *f, sqlite3_stmt *row, enum store_kept kept,
		      bool has_value, struct arena *a, struct slice *out)
{
	struct query q = query_of(f, KVFILE_ATTRS);

	if (kept == STORE_KEPT_NONE || !f->has[SCHEMA_ATTRS]) {
		return SQLITE_OK;
	}
	query_bind_bytes(&q, 1, stmt_column(row, 0));
	query_bind_uint(&q, 2, (uint64_t)sqlite3_column_int64(row, 1));
	if (query_step(&q) && query_uint(&q, 0) == kind_of(kept)) {
		*out = query_copy(&q, 1, a);
	}
	if (kind_of(kept) == STORE_KEPT_ZNODES && out->n >= ZNODE_HEAD) {
		out->n = trim_znode((uint8_t *)(uintptr_t)out->p, out->n,
				    kept == STORE_KEPT_ACLS, has_value);
	}
	return query_close(&q);
}

int kvfile_get_attrs(struct kvfile *f, sqlite3_stmt *row, struct arena *a,
		     struct slice *out)
{
	bool has_value =
	    store_kept_has_parents(f->kept) && sqlite3_column_bytes(row, 2) > 0;

	return read_attrs(f, row, f->kept, has_value, a, out);
}

int kvfile_get_acl(struct kvfile *f, sqlite3_stmt *row, struct arena *a,
		   struct slice *out)
{
	return read_attrs(f, row, STORE_KEPT_ACLS, true, a, out);
}

int kvfile_was_null(struct kvfile *f, sqlite3_stmt *row, bool *was_null)
{
	struct arena scratch = {0};
	struct slice attrs = {0};
	int rc = read_attrs(f, row, STORE_KEPT_ZNODES, false, &scratch, &attrs);

	*was_null = attrs.n >= ZNODE_HEAD &&
		    (attrs.p[ZNODE_HEAD - 1] & ZNODE_NULL) != 0;
	arena_free(&scratch);
	return rc;
}

static int change_attrs(struct kvfile *f, enum kvfile_stmt which,
			struct slice key, const struct store_op *op)
{
	struct query q = query_of(f, which);

	query_bind_bytes(&q, 1, key);
	query_bind_uint(&q, 2, op->index);
	query_bind_uint(&q, 3, kind_of(f->kept));
	query_bind_bytes(&q, 4, op->attrs);
	return query_finish(&q);
}

/* Gives the put the ACL that the key had just before it. */
static int keep_acl(struct kvfile *f, struct slice key, struct store_op *put,
		    struct arena *a)
{
	struct query q = query_of(f, KVFILE_ATTRS);

	query_bind_bytes(&q, 1, key);
	query_bind_uint(&q, 2, put->expect.a);
	put->attrs = znode_acl_remove(put->attrs);
	if (query_step(&q) && query_uint(&q, 0) == STORE_KEPT_ZNODES) {
		put->attrs =
		    znode_acl_replace(a, put->attrs, query_copy(&q, 1, a));
	}
	if (put->attrs.n > 0 && put->attrs.p == NULL) {
		q.rc = SQLITE_NOMEM;
	}
	return query_close(&q);
}

static int replace_attrs(struct kvfile *f, struct slice key,
			 const struct store_op *op)
{
	int rc = SQLITE_OK;

	if (f->kept != STORE_KEPT_NONE && f->has[SCHEMA_ATTRS]) {
		rc = change_attrs(f, KVFILE_END_ATTRS, key, op);
	}
	if (rc != SQLITE_OK || op->attrs.n == 0) {
		return rc;
	}
	rc = kvfile_add_part(f, SCHEMA_ATTRS);
	return rc == SQLITE_OK ? change_attrs(f, KVFILE_ADD_ATTRS, key, op)
			       : rc;
}

int kvfile_put_attrs(struct kvfile *f, struct slice key,
		     const struct store_op *op)
{
	struct store_op put = *op;
	struct arena scratch = {0};
	int rc = SQLITE_OK;

	if (op->keeps_acl && f->has[SCHEMA_ATTRS]) {
		rc = keep_acl(f, key, &put, &scratch);
	}
	if (rc == SQLITE_OK) {
		rc = replace_attrs(f, key, &put);
	}
	arena_free(&scratch);
	return rc;
}

int kvfile_oldest(struct kvfile *f, uint64_t *revision)
{
	int64_t oldest = INT64_MAX;
	int rc = f->has[SCHEMA_HISTORY] ? kvfile_run(f, KVFILE_SPAN, &oldest)
					: SQLITE_OK;

	*revision = (uint64_t)oldest;
	return rc;
}

int kvfile_prune_attrs(struct kvfile *f)
{
	struct query q = query_of(f, KVFILE_PRUNE_ATTRS);
	uint64_t oldest = 0;

	if (!f->has[SCHEMA_ATTRS]) {
		return SQLITE_OK;
	}
	q.rc = kvfile_oldest(f, &oldest);
	query_bind_uint(&q, 1, oldest);
	return query_finish(&q);
}
