/* kvfile_manifest.c: saves what a backup covers, for STORE_SAVE_MANIFEST and
 * STORE_RAISE_COUNTERS (see store/internal/backup.h). It changes no key, so it
 * uses no revision and prunes no history. schema_backup.c explains the tables.
 */
#include "store/sqlite/kvfile_sql.h"

struct saving {
	struct kvfile *f;
	const struct store_backup *req;
	struct slice tree;
	uint64_t newest, oldest; /* revisions */
	uint64_t listed; /* the last list was saved at this one or later */
};

/* In all statements, ?1 is the tree, ?2 the newest revision, ?3 the oldest. */
static struct query open_on_tree(const struct saving *s, const char *sql)
{
	struct query q = query_open(s->f, sql);

	query_bind_bytes(&q, 1, s->tree);
	query_bind_uint(&q, 2, s->newest);
	query_bind_uint(&q, 3, s->oldest);
	return q;
}

static int close_both(struct query *a, struct query *b)
{
	int first = query_close(a);
	int second = query_close(b);

	return first != SQLITE_OK ? first : second;
}

#define KEYS_BELOW(dir)                                                     \
	"SELECT 1 FROM kv k INDEXED BY kv_bytes WHERE " KVFILE_BYTES        \
	" >= CAST(" dir " || '/' AS BLOB) AND " KVFILE_BYTES " < CAST(" dir \
	" || '0' AS BLOB)"

/* ---- the manifest -------------------------------------------------------- */

static int run_on_manifest(const struct saving *s, const char *sql)
{
	const struct store_manifest *r = &s->req->manifest;
	struct query q = open_on_tree(s, sql);

	query_bind_bytes(&q, 4, r->route);
	query_bind_bytes(&q, 5, r->settings);
	query_bind_uint(&q, 6, r->kept);
	query_bind_uint(&q, 7, r->followed_ms);
	query_bind_uint(&q, 8, r->uncopied);
	query_bind_uint(&q, 9, s->req->continues);
	return query_finish(&q);
}

/* After a break, the route's last row must keep its time: a view from before
 * the break lacks what the source did meanwhile. The last row with certain
 * settings is never pruned, as keys of that time may remain. */
static int save_manifest(const struct saving *s)
{
	static const char extend[] =
	    "UPDATE kv_backups SET followed_ms = iif(?7 = 0, followed_ms, ?7) "
	    "WHERE id = (SELECT max(id) FROM kv_backups WHERE tree = ?1 AND "
	    "route = ?4) "
	    "AND settings = ?5 AND kept = ?6 AND uncopied = ?8 "
	    "AND (?9 OR ?7 = 0 OR followed_ms = 0)";
	static const char add[] =
	    "INSERT INTO kv_backups VALUES(NULL, ?1, ?4, ?2, ?5, ?6, ?7, ?8)";
	static const char prune[] =
	    "DELETE FROM kv_backups WHERE tree = ?1 AND route = ?4 AND "
	    "(id < (SELECT max(id) FROM kv_backups WHERE tree = ?1 AND route = "
	    "?4 AND since <= ?3 AND followed_ms > 0) "
	    "OR since = ?2 AND ?7 > 0 AND id < last_insert_rowid()) "
	    "AND id NOT IN (SELECT max(id) FROM kv_backups "
	    "GROUP BY tree, settings, kept)";
	int rc = kvfile_add_part(s->f, SCHEMA_MANIFESTS);

	if (rc == SQLITE_OK) {
		rc = run_on_manifest(s, extend);
	}
	if (rc != SQLITE_OK || sqlite3_changes(s->f->h) > 0) {
		return rc;
	}
	rc = run_on_manifest(s, add);
	return rc == SQLITE_OK ? run_on_manifest(s, prune) : rc;
}

/* ---- parents ------------------------------------------------------------- */

#define PRESENT "until IS NULL AND tree = ?1"
#define IS_LOST "(ifnull(until_ms, 0) + 86400000 > " SCHEMA_NOW ")"

static int read_parents(const struct saving *s, struct store_parents *saved)
{
	struct query q =
	    open_on_tree(s, "SELECT " KVFILE_PARENT ", " IS_LOST
			    " FROM kv_parents WHERE " PRESENT " ORDER BY key");

	while (query_step(&q)) {
		struct store_parent parent = query_parent(&q);

		parent.is_lost = query_uint(&q, 5) != 0;
		if (!store_parents_add(saved, parent)) {
			q.rc = SQLITE_NOMEM;
		}
	}
	return query_close(&q);
}

static void run_on_parent(struct query *q, const struct store_parent *p)
{
	query_bind_bytes(q, 4, p->key);
	query_bind_uint(q, 5, p->counter);
	query_bind_uint(q, 6, p->is_directory);
	query_bind_uint(q, 7, p->is_optional);
	query_bind_bytes(q, 8, p->attrs);
	(void)query_step(q);
}

/* A counter is raised in its row, so that a busy lock does not fill the file.
 * Views get the higher number, which does no harm. */
static bool keeps_row(const struct store_parent *saved,
		      const struct store_parent *now)
{
	return now->counter >= saved->counter &&
	       now->is_directory == saved->is_directory &&
	       now->is_optional == saved->is_optional &&
	       slice_eq(now->attrs, saved->attrs);
}

/* Could it be the saved parent, as an unfinished restore leaves it? */
static bool is_less(const struct store_parent *now,
		    const struct store_parent *saved)
{
	if (now == NULL || now->counter < saved->counter) {
		return true;
	}
	return now->attrs.n == 0 && saved->attrs.n > 0;
}

static int note_lost_parents(const struct saving *s,
			     struct store_parents *saved)
{
	struct query q = open_on_tree(
	    s, "UPDATE kv_parents SET until_ms = iif(?9, " SCHEMA_NOW
	       ", NULL) WHERE " PRESENT " AND key = ?4");

	for (size_t i = 0; i < saved->n; i++) {
		struct store_parent *old = &saved->items[i];
		bool lacks =
		    is_less(store_parents_find(s->req->parents, old->key), old);
		bool is_back = old->is_lost && !lacks;

		if (is_back || (lacks && s->req->doubts_source)) {
			old->is_lost = lacks;
			query_bind_uint(&q, 9, lacks);
			run_on_parent(&q, old);
		}
	}
	return query_close(&q);
}

/* Keys outside of the filters stay in the file, and so do such parents. */
static bool has_ended(const struct store_backup *req,
		      const struct store_parent *saved)
{
	const struct store_parent *now =
	    store_parents_find(req->parents, saved->key);
	bool is_ours = saved->key.n == 1 || saved->is_optional ||
		       req->carries(req->ctx, saved->key);

	if (now == NULL) {
		return is_ours && !req->only_adds;
	}
	return is_ours && !saved->is_lost && !keeps_row(saved, now);
}

#define END_PARENT                                                 \
	"UPDATE kv_parents SET until = ?2, until_ms = " SCHEMA_NOW \
	", counter = max(counter, ?5) WHERE " PRESENT " AND key = ?4"

#define IS_KEY                                                               \
	"EXISTS (SELECT 1 FROM kv k INDEXED BY kv_bytes WHERE " KVFILE_BYTES \
	" = CAST(?1 || ?4 AS BLOB))"

/* A parent that the source lacks stays while the file has keys below it. It may
 * have become unreadable, or the route has not deleted those keys. A lost one
 * also stays if it has come back as a key. */
#define END_MISSING_PARENT                         \
	END_PARENT " AND NOT EXISTS (" KEYS_BELOW( \
	    "?1 || rtrim(?4, '/')") ")"            \
				    " AND NOT (" IS_LOST " AND " IS_KEY ")"

static int end_parents(const struct saving *s,
		       const struct store_parents *saved)
{
	struct query changed = open_on_tree(s, END_PARENT);
	struct query missing = open_on_tree(s, END_MISSING_PARENT);

	for (size_t i = 0;
	     i < saved->n && changed.rc == SQLITE_OK && missing.rc == SQLITE_OK;
	     i++) {
		const struct store_parent *old = &saved->items[i];
		const struct store_parent *now =
		    store_parents_find(s->req->parents, old->key);

		if (!has_ended(s->req, old)) {
			continue;
		}
		if (now == NULL) {
			run_on_parent(&missing, old);
		} else {
			run_on_parent(&changed, now);
		}
	}
	return close_both(&changed, &missing);
}

/* A null leaf is a directory from the moment that its key is deleted, if that
 * was after ?9. */
#define ADD_PARENT                                                   \
	"INSERT INTO kv_parents VALUES(NULL, ?1, ?4, "               \
	"coalesce((SELECT revision FROM kv_log WHERE ?6 AND gone "   \
	"AND revision > ?9 AND key = CAST(?1 || ?4 AS BLOB)), ?2), " \
	"NULL, NULL, ?5, ?6, ?7, ?8)"
#define RAISE_PARENT                                                      \
	"UPDATE kv_parents SET counter = max(counter, ?5) WHERE " PRESENT \
	" AND key = ?4"

static int put_parents(const struct saving *s,
		       const struct store_parents *saved)
{
	const struct store_parents *list = s->req->parents;
	struct query add = open_on_tree(s, ADD_PARENT);
	struct query raise = open_on_tree(s, RAISE_PARENT);

	for (size_t i = 0;
	     i < list->n && add.rc == SQLITE_OK && raise.rc == SQLITE_OK; i++) {
		const struct store_parent *now = &list->items[i];
		const struct store_parent *old =
		    store_parents_find(saved, now->key);

		if (old == NULL || has_ended(s->req, old)) {
			query_bind_uint(&add, 9,
					old == NULL ? s->listed : s->newest);
			run_on_parent(&add, now);
		} else if (now->counter > old->counter) {
			run_on_parent(&raise, now);
		}
	}
	return close_both(&add, &raise);
}

static int prune_parents(const struct saving *s)
{
	struct query q =
	    open_on_tree(s, "DELETE FROM kv_parents WHERE until < ?3");

	return query_finish(&q);
}

static int find_last_list(struct saving *s)
{
	struct query q =
	    open_on_tree(s, "SELECT until FROM kv_parents WHERE until > 0 AND "
			    "tree = ?1 ORDER BY until DESC");

	s->listed = query_step(&q) ? query_uint(&q, 0) : 0;
	return query_close(&q);
}

static int save_parents(struct saving *s)
{
	struct store_parents saved = {0};
	int rc;

	if (s->req->parents->n == 0 && !s->f->has[SCHEMA_ATTRS]) {
		return SQLITE_OK;
	}
	rc = kvfile_add_part(s->f, SCHEMA_ATTRS);
	if (rc == SQLITE_OK) {
		rc = read_parents(s, &saved);
	}
	if (rc == SQLITE_OK) {
		rc = find_last_list(s);
	}
	if (rc == SQLITE_OK) {
		rc = note_lost_parents(s, &saved);
	}
	if (rc == SQLITE_OK) {
		rc = end_parents(s, &saved);
	}
	if (rc == SQLITE_OK) {
		rc = put_parents(s, &saved);
	}
	store_parents_free(&saved);
	return rc == SQLITE_OK ? prune_parents(s) : rc;
}

/* ---- counters ------------------------------------------------------------ */

/* A watch knows whether a parent has lost a child, but not whether its children
 * are copied. If the file has none of them, the parent is needed too. */
static int find_needed(const struct saving *s, bool *has_needed)
{
	const struct store_parents *list = s->req->parents;
	struct query q = open_on_tree(
	    s, "SELECT NOT EXISTS (" KEYS_BELOW("?1 || rtrim(?4, '/')") ")");

	for (size_t i = 0; i < list->n; i++) {
		struct store_parent *parent = &list->items[i];

		query_bind_bytes(&q, 4, parent->key);
		if (!parent->is_needed && query_step(&q)) {
			parent->is_needed = query_uint(&q, 0) != 0;
			(void)query_step(&q); /* ends the statement */
		}
		*has_needed |= parent->is_needed && !parent->is_deleted;
	}
	return query_close(&q);
}

static int end_deleted_parents(const struct saving *s)
{
	const struct store_parents *list = s->req->parents;
	struct query q = open_on_tree(s, END_MISSING_PARENT " AND NOT " IS_KEY);

	for (size_t i = 0; i < list->n; i++) {
		if (list->items[i].is_deleted) {
			run_on_parent(&q, &list->items[i]);
		}
	}
	return query_close(&q);
}

static int raise_or_add_parents(const struct saving *s)
{
	const struct store_parents *list = s->req->parents;
	struct query add = open_on_tree(s, ADD_PARENT);
	struct query raise = open_on_tree(s, RAISE_PARENT);

	query_bind_uint(&add, 9, s->listed);
	for (size_t i = 0;
	     i < list->n && add.rc == SQLITE_OK && raise.rc == SQLITE_OK; i++) {
		struct store_parent *parent = &list->items[i];

		run_on_parent(&raise, parent);
		if (sqlite3_changes(s->f->h) > 0 || !parent->is_needed ||
		    parent->is_deleted) {
			continue;
		}
		if (parent->hides_acl) {
			parent->is_gone = true; /* a row would call it open */
		} else {
			run_on_parent(&add, parent);
		}
	}
	return close_both(&add, &raise);
}

static int raise_counters(struct saving *s)
{
	bool has_needed = false;
	int rc = find_needed(s, &has_needed);

	if (rc != SQLITE_OK || (!has_needed && !s->f->has[SCHEMA_ATTRS])) {
		return rc;
	}
	rc = kvfile_add_part(s->f, SCHEMA_ATTRS);
	if (rc == SQLITE_OK) {
		rc = find_last_list(s);
	}
	if (rc == SQLITE_OK) {
		rc = raise_or_add_parents(s);
	}
	return rc == SQLITE_OK ? end_deleted_parents(s) : rc;
}

/* ---- the request --------------------------------------------------------- */

/* The clock may be corrected while no key changes. */
static int note_setback(const struct saving *s)
{
	struct query q = open_on_tree(
	    s,
	    "INSERT OR IGNORE INTO kv_setbacks SELECT ?2 + 1, ms, " SCHEMA_NOW
	    " FROM (SELECT ms FROM kv_times ORDER BY first DESC LIMIT 1) "
	    "WHERE ms - " SCHEMA_SLACK_MS " > " SCHEMA_NOW);

	return query_finish(&q);
}

static int find_any_key(const struct saving *s, bool *found)
{
	struct query q = open_on_tree(
	    s,
	    KEYS_BELOW("?1") " AND CAST(key AS TEXT) NOT GLOB '/.kvmirror/*'");

	*found = query_step(&q);
	return query_close(&q);
}

/* See store_backup.only_if_first. */
static int check_first_copy(const struct saving *s, bool *is_first)
{
	bool has_keys;
	struct query q;
	int rc = find_any_key(s, &has_keys);

	*is_first = !has_keys;
	if (rc != SQLITE_OK || *is_first || !s->f->has[SCHEMA_MANIFESTS]) {
		return rc;
	}
	q = open_on_tree(
	    s, "SELECT 1 FROM kv_backups WHERE kept > ?5 AND ?5 IS NOT "
	       "(SELECT kept FROM kv_backups WHERE tree = ?1 AND route = ?4 "
	       "ORDER BY id DESC)");
	query_bind_bytes(&q, 4, s->req->manifest.route);
	query_bind_uint(&q, 5, s->req->manifest.kept);
	*is_first = query_step(&q);
	return query_close(&q);
}

static int save_all(struct saving *s)
{
	bool is_wanted =
	    !s->req->only_if_has_manifest || s->f->has[SCHEMA_MANIFESTS];
	int rc = SQLITE_OK;

	if (is_wanted && s->req->only_if_first) {
		rc = check_first_copy(s, &is_wanted);
	}
	if (rc != SQLITE_OK || !is_wanted) {
		return rc;
	}
	rc = kvfile_oldest(s->f, &s->oldest);
	if (rc == SQLITE_OK && s->f->has[SCHEMA_HISTORY]) {
		rc = kvfile_add_part(s->f, SCHEMA_JUMPS);
	}
	if (rc == SQLITE_OK && s->f->has[SCHEMA_JUMPS]) {
		rc = note_setback(s);
	}
	if (rc == SQLITE_OK && s->req->parents != NULL) {
		rc = save_parents(s);
	}
	return rc == SQLITE_OK ? save_manifest(s) : rc;
}

int kvfile_save_manifest(struct kvfile *f, const struct store *st,
			 struct store_backup *req)
{
	struct saving s = {.f = f,
			   .req = req,
			   .tree =
			       slice_of(st->uri->prefix, st->uri->prefix_n)};
	struct kvfile_head head;
	int rv = kvfile_begin(f, KVFILE_UPKEEP, &head, &req->err);
	int rc;

	if (rv != KV_OK) {
		return rv;
	}
	if (req->epoch != f->epoch) {
		kvfile_end(f);
		return kv_fail_tagged(&req->err, KV_NOT_REACHABLE,
				      KV_TAG_REMEDY, "%s: " KVFILE_REPLACED,
				      f->path);
	}
	s.newest = head.index;
	rc = req->action == STORE_RAISE_COUNTERS ? raise_counters(&s)
						 : save_all(&s);
	if (rc != SQLITE_OK) {
		rv = kvfile_fail(f, rc, "recording the backup", &req->err);
		kvfile_end(f);
		return rv;
	}
	return kvfile_commit(f, &req->err);
}
