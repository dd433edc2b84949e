/* kvfile_peek.c: reads what a file says about its backups, for store_peek()
 * (see store/internal/backup.h). schema_backup.c explains the tables. */
#include <errno.h>
#include <sys/stat.h>

#include "store/sqlite/kvfile_sql.h"

struct peeking {
	struct kvfile *f;
	struct store_peek *peek;
	struct slice prefix;
	uint64_t revision;
	uint64_t earliest; /* the same, or the MOMENT of at=MOMENT.. */
};

static struct store_manifest copy_manifest(struct query *q, struct arena *arena)
{
	return (struct store_manifest){.tree = query_copy(q, 0, arena),
				       .settings = query_copy(q, 1, arena),
				       .kept =
					   (enum store_kept)query_uint(q, 2),
				       .uncopied = query_uint(q, 3),
				       .followed_ms = query_uint(q, 4)};
}

/* Trees come in ascending order, so those above the prefix come first, and the
 * nearest of them last. */
static void add_manifest(const struct peeking *p, struct query *q)
{
	struct store_peek *peek = p->peek;
	struct slice tree = stmt_column(q->s, 0);
	bool is_above = slice_within(p->prefix, tree);

	if (!is_above && !slice_within(tree, p->prefix)) {
		return;
	}
	if (is_above && peek->n_manifests > 0 &&
	    !slice_eq(peek->manifests[0].tree, tree)) {
		peek->n_manifests = 0;
	}
	if (!kv_grow((void **)&peek->manifests, &peek->cap_manifests,
		     peek->n_manifests + 1, sizeof *peek->manifests)) {
		q->rc = SQLITE_NOMEM;
		return;
	}
	peek->manifests[peek->n_manifests++] = copy_manifest(q, &peek->arena);
}

/* The least that the route of manifest b has kept since revision ?2. A key that
 * was deleted before the route began to keep ACLs must not look open. */
#define LEAST_KEPT                                                        \
	"(SELECT min(kept) FROM kv_backups WHERE tree = b.tree "          \
	"AND route = b.route AND id <= b.id AND id >= "                   \
	"(SELECT ifnull(max(id), 0) FROM kv_backups WHERE tree = b.tree " \
	"AND route = b.route AND since <= ?2))"

/* A view from before a tree's first manifest gets only its settings: they are
 * the best guess at what the file has left out. */
static int read_manifests(const struct peeking *p)
{
	struct query q = query_open(
	    p->f,
	    "SELECT tree, settings, iif(since <= ?1, " LEAST_KEPT
	    ", 0), uncopied, "
	    "(SELECT followed_ms FROM kv_backups "
	    "WHERE tree = b.tree AND route = b.route AND since <= ?1 "
	    "AND followed_ms > 0 ORDER BY id DESC) "
	    "FROM kv_backups b WHERE id IN (SELECT max(id) FROM kv_backups "
	    "WHERE since <= ?1 GROUP BY tree, route UNION ALL "
	    "SELECT min(id) FROM kv_backups GROUP BY tree "
	    "HAVING min(since) > ?1) ORDER BY tree, id");

	query_bind_uint(&q, 1, p->revision);
	query_bind_uint(&q, 2, p->earliest);
	while (query_step(&q)) {
		add_manifest(p, &q);
	}
	return query_close(&q);
}

static int read_former_manifests(const struct peeking *p)
{
	struct store_peek *peek = p->peek;
	struct query q = query_open(
	    p->f, "SELECT tree, settings, kept, 0, 0 FROM kv_backups "
		  "WHERE since <= ?1 GROUP BY tree, settings, kept "
		  "ORDER BY max(id) DESC");

	query_bind_uint(&q, 1, p->revision);
	while (query_step(&q)) {
		if (kv_grow((void **)&peek->former, &peek->cap_former,
			    peek->n_former + 1, sizeof *peek->former)) {
			peek->former[peek->n_former++] =
			    copy_manifest(&q, &peek->arena);
		} else {
			q.rc = SQLITE_NOMEM;
		}
	}
	return query_close(&q);
}

#define IS_GONE                                                                \
	"NOT EXISTS (SELECT 1 FROM kv_parents WHERE until IS NULL AND tree = " \
	"p.tree AND key = p.key)"

/* An application, or an interrupted restore, may have created a deleted parent
 * again, with the open ACL and a new counter. So a parent gets its highest
 * counter, and its last ACL that was not open. False: memory is out. */
static bool merge_parent(struct store_parent *into,
			 const struct store_parent *later, struct arena *arena)
{
	into->counter = KV_MAX(into->counter, later->counter);
	into->is_directory = into->is_directory || later->is_directory;
	into->is_optional = into->is_optional && later->is_optional;
	if (later->attrs.n == 0) {
		return true;
	}
	into->attrs = slice_dup(arena, later->attrs);
	return into->attrs.p != NULL;
}

/* Of the rows of one key, the first counts. With at=MOMENT.., all are merged,
 * in the order in which they were saved. */
static void add_parent(const struct peeking *p, struct query *q)
{
	struct store_parents *list = &p->peek->parents;
	struct store_parent parent = query_parent(q);
	struct slice stored = stmt_column(q->s, 5);
	uint64_t since = query_uint(q, 6);
	struct store_parent *first;
	bool has_memory = true;

	if (!slice_within(stored, p->prefix)) {
		return;
	}
	parent.key = slice_str("/");
	if (stored.n > p->prefix.n) {
		parent.key =
		    slice_of(stored.p + p->prefix.n, stored.n - p->prefix.n);
	}
	/* Parents are listed some time after their keys were written. */
	if (since > p->revision) {
		parent.is_optional = true;
	}
	parent.is_gone = query_uint(q, 7) != 0;
	first = store_parents_find(list, parent.key);
	if (first == NULL) {
		has_memory = store_parents_add(list, parent);
	} else if (p->f->view.undoes_deletes) {
		has_memory = merge_parent(first, &parent, &list->arena);
	}
	if (!has_memory) {
		q->rc = SQLITE_NOMEM;
	}
}

/* Parents can change while the revision stays. A view by revision then gets
 * each one as it was last saved there, even if it is gone. A change whose time
 * is in the future has happened. */
static int read_parents(const struct peeking *p)
{
	struct query q = query_open(
	    p->f,
	    "SELECT " KVFILE_PARENT
	    ", CAST(tree || rtrim(key, '/') AS BLOB) AS "
	    "stored, since, " IS_GONE " FROM kv_parents p "
	    "WHERE until IS NULL OR until > ?1 "
	    "OR until = ?1 AND iif(?2 > 0, until_ms > ?2 AND until_ms <= ?4, "
	    "?3 AND since = ?1) "
	    "ORDER BY stored, "
	    "iif(?5, id, since > ?1), iif(?2 = 0 AND since = ?1, -id, id)");

	query_bind_uint(&q, 1, p->earliest);
	query_bind_uint(&q, 2, p->peek->asked_ms);
	query_bind_uint(&q, 3, p->f->view.on);
	query_bind_uint(&q, 4, p->f->view.opened_ms);
	query_bind_uint(&q, 5, p->f->view.undoes_deletes);
	while (query_step(&q)) {
		add_parent(p, &q);
	}
	return query_close(&q);
}

static int show_key(const struct peeking *p, sqlite3_stmt *row,
		    struct arena *scratch)
{
	struct slice key = stmt_column(row, 0), acl = {0};
	int rc;

	if (key.n == 0 || !slice_below(key, p->prefix)) {
		return SQLITE_OK;
	}
	arena_reset(scratch);
	rc = kvfile_get_acl(p->f, row, scratch, &acl);
	if (rc == SQLITE_OK) {
		p->peek->see_key(
		    p->peek->ctx,
		    slice_of(key.p + p->prefix.n, key.n - p->prefix.n), acl);
	}
	return rc;
}

static int show_keys(const struct peeking *p)
{
	struct kvfile_range all = {slice_str("/"), slice_str("0")};
	struct arena scratch = {0};
	sqlite3_stmt *row;
	int rc = kvfile_rows(p->f, &all, false);

	while (rc == SQLITE_OK &&
	       (rc = kvfile_next_row(p->f, &row)) == SQLITE_ROW) {
		rc = show_key(p, row, &scratch);
	}
	arena_free(&scratch);
	return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

static uint64_t modified_ms(const char *path)
{
	struct stat sb;

	if (stat(path, &sb) != 0 || sb.st_size == 0) {
		return 0;
	}
	return (uint64_t)sb.st_mtim.tv_sec * 1000 +
	       (uint64_t)sb.st_mtim.tv_nsec / 1000000;
}

static int read_last_write(const struct peeking *p)
{
	const char *file = sqlite3_db_filename(p->f->h, "main");
	struct query q = query_of(p->f, KVFILE_SPAN);

	if (!p->f->has[SCHEMA_HISTORY]) {
		p->peek->written_ms = KV_MAX(
		    modified_ms(file), modified_ms(sqlite3_filename_wal(file)));
		return SQLITE_OK;
	}
	if (query_step(&q)) {
		p->peek->written_ms = query_uint(&q, SPAN_NEWEST_MS);
	}
	return query_close(&q);
}

static int read_all(const struct peeking *p)
{
	const bool *has = p->f->has;
	int rc = read_last_write(p);

	p->peek->has_attrs = has[SCHEMA_ATTRS];
	p->peek->has_history = has[SCHEMA_HISTORY];
	if (p->f->attributes == KVFILE_AS_IT_IS) {
		p->peek->accepts_attrs =
		    has[SCHEMA_ATTRS] || has[SCHEMA_ACCEPTS];
	}
	if (rc == SQLITE_OK && has[SCHEMA_MANIFESTS]) {
		rc = read_manifests(p);
	}
	if (rc == SQLITE_OK && has[SCHEMA_MANIFESTS]) {
		rc = read_former_manifests(p);
	}
	if (rc == SQLITE_OK && has[SCHEMA_ATTRS] && p->peek->with_parents) {
		rc = read_parents(p);
	}
	if (rc == SQLITE_OK && p->peek->see_key != NULL) {
		rc = show_keys(p);
	}
	return rc;
}

int kvfile_peek(struct kvfile *f, const struct store *st,
		struct store_peek *peek, struct kv_err *err)
{
	struct peeking p = {.f = f,
			    .peek = peek,
			    .prefix =
				slice_of(st->uri->prefix, st->uri->prefix_n)};
	struct kvfile_head head;
	struct stat sb;
	int rv, rc;

	peek->accepts_attrs = f->attributes != KVFILE_DROPS;
	if (stat(f->path, &sb) != 0 && errno == ENOENT) {
		return KV_OK;
	}
	rv = kvfile_begin_read(f, KVFILE_READ_ONLY, &head, err);
	if (rv != KV_OK) {
		/* KV_KEY_NOT_FOUND: it has no tables yet. */
		return rv == KV_KEY_NOT_FOUND ? KV_OK : rv;
	}
	p.revision = p.earliest = head.index;
	if (f->view.undoes_deletes) {
		p.earliest = peek->undoes_after = f->view.at.revision;
	}
	peek->revision_ms = f->view.written_ms;
	if (f->view.on && !f->view.by_revision) {
		peek->asked_ms = f->view.at.time_ms;
		peek->asks_for_now = peek->asked_ms == f->view.opened_ms;
	}
	rc = read_all(&p);
	if (rc != SQLITE_OK) {
		rv = kvfile_fail(f, rc, "reading its records", err);
	}
	kvfile_end(f);
	return rv;
}
