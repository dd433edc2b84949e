/* database.c: checks and reads etcd's database file; see database.h. */
#include "store/file/snapshot/database.h"

#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <sys/file.h>

#include "store/file/snapshot/other_files.h"

/* `etcdctl snapshot save` appends a SHA-256 to whole pages. */
#define CHECKSUM_SIZE 32
#define SECTOR_SIZE 512
#define CHUNK_SIZE ((size_t)1 << 20)

static int check_canceled(const struct database *d, struct kv_err *err)
{
	return d->is_canceled != NULL && atomic_load(d->is_canceled)
		   ? kv_fail(err, KV_CANCELED, "canceled")
		   : KV_OK;
}

/* A file with a checksum is read twice. */
static void count_read(struct database *d, size_t bytes)
{
	bytes /= d->has_checksum ? 2 : 1;
	atomic_fetch_add_explicit(&d->bytes_read, bytes, memory_order_relaxed);
}

int database_check_unchanged(const struct database *d, struct kv_err *err)
{
	struct stat now;

	if (fstat(d->bolt.fd, &now) == 0 && now.st_size == d->seen.st_size &&
	    now.st_mtim.tv_sec == d->seen.st_mtim.tv_sec &&
	    now.st_mtim.tv_nsec == d->seen.st_mtim.tv_nsec) {
		return KV_OK;
	}
	return kv_fail(err, KV_BROKEN,
		       "the file changed while it was read; let its writer "
		       "finish, and try again");
}

/* ---- the checksum -------------------------------------------------------- */

static int hash_file(struct database *d, uint64_t size, EVP_MD_CTX *hash,
		     uint8_t *chunk, struct kv_err *err)
{
	for (uint64_t at = 0; at < size; at += CHUNK_SIZE) {
		size_t n = (size_t)KV_MIN(size - at, CHUNK_SIZE);

		if (check_canceled(d, err) != KV_OK ||
		    bolt_read(&d->bolt, at, chunk, n, err) != KV_OK) {
			return err->status;
		}
		(void)EVP_DigestUpdate(hash, chunk, n);
		count_read(d, n);
	}
	return KV_OK;
}

static int verify_checksum(struct database *d, uint64_t size,
			   struct kv_err *err)
{
	uint8_t stated[CHECKSUM_SIZE], found[EVP_MAX_MD_SIZE];
	uint8_t *chunk = kv_malloc(CHUNK_SIZE);
	EVP_MD_CTX *hash = EVP_MD_CTX_new();
	int rv;

	if (chunk == NULL || hash == NULL ||
	    EVP_DigestInit_ex(hash, EVP_sha256(), NULL) != 1) {
		rv = kv_fail(err, KV_NO_MEMORY, "no memory for a checksum");
	} else {
		rv = hash_file(d, size, hash, chunk, err);
	}
	if (rv == KV_OK) {
		rv = bolt_read(&d->bolt, size, stated, sizeof stated, err);
	}
	if (rv == KV_OK && (EVP_DigestFinal_ex(hash, found, NULL) != 1 ||
			    memcmp(found, stated, sizeof stated) != 0)) {
		rv = bolt_damaged(err, "its checksum is wrong");
	}
	EVP_MD_CTX_free(hash);
	kv_free(chunk);
	return rv;
}

/* ---- the buckets --------------------------------------------------------- */

struct survey {
	struct database *d;
	bool has_changes, has_meta;
	/* All buckets together have no more bytes than the file. */
	uint64_t bytes_left;
};

static int see_item(void *ctx, const struct bolt_item *item, struct kv_err *err)
{
	struct survey *s = ctx;
	size_t bytes = item->key.n + item->value.n;

	if (bytes > s->bytes_left) {
		return bolt_damaged(err, "its buckets overlap");
	}
	s->bytes_left -= bytes;
	return check_canceled(s->d, err);
}

/* A member that restarts finishes a compaction that was only scheduled. */
static int see_meta(void *ctx, const struct bolt_item *item, struct kv_err *err)
{
	struct survey *s = ctx;
	struct record_place place;

	if (slice_eq(item->key, slice_str("scheduledCompactRev")) ||
	    slice_eq(item->key, slice_str("finishedCompactRev"))) {
		if (!place_parse(item->value, &place)) {
			return bolt_damaged(err,
					    "its last compaction is unknown");
		}
		s->d->compacted = KV_MAX(s->d->compacted, place.revision);
	}
	return see_item(s, item, err);
}

static int see_bucket(void *ctx, const struct bolt_item *item,
		      struct kv_err *err)
{
	struct survey *s = ctx;
	bool is_meta = slice_eq(item->key, slice_str("meta"));
	struct bolt_bucket bucket;

	if (!item->is_bucket) {
		return bolt_damaged(err,
				    "its root has an item that is no bucket");
	}
	if (bolt_bucket_of(item, &bucket, err) != KV_OK) {
		return err->status;
	}
	if (slice_eq(item->key, slice_str("key"))) {
		s->has_changes = true;
		s->d->changes = bucket;
		return KV_OK;
	}
	s->has_meta = s->has_meta || is_meta;
	return bolt_walk(&s->d->bolt, &bucket, (struct slice){0},
			 is_meta ? see_meta : see_item, s, err);
}

static int read_buckets(struct database *d, struct kv_err *err)
{
	struct bolt_bucket root = {.root = d->bolt.root};
	struct survey s = {.d = d, .bytes_left = (uint64_t)d->seen.st_size};
	int rv =
	    bolt_walk(&d->bolt, &root, (struct slice){0}, see_bucket, &s, err);

	if (rv == KV_OK && !(s.has_changes && s.has_meta)) {
		return kv_fail(err, KV_BROKEN,
			       "this database is not etcd's; if it is Consul's "
			       "raft.db, see " RESCUE_PAGE);
	}
	return rv;
}

/* ---- opening ------------------------------------------------------------- */

/* etcd locks its file. Our lock ends at once, so that etcd can start. */
static bool is_in_use(int fd)
{
	if (flock(fd, LOCK_SH | LOCK_NB) != 0) {
		return errno == EWOULDBLOCK;
	}
	(void)flock(fd, LOCK_UN);
	return false;
}

int database_open(struct database *d, int fd, struct kv_err *err)
{
	uint64_t size;
	int rv;

	if (fstat(fd, &d->seen) != 0) {
		return kv_fail(err, KV_BROKEN, "cannot read it: %s",
			       strerror(errno));
	}
	size = (uint64_t)d->seen.st_size;
	atomic_store(&d->bytes_read, 0);
	d->has_checksum = size % SECTOR_SIZE == CHECKSUM_SIZE;
	size -= d->has_checksum ? CHECKSUM_SIZE : 0;
	if (size > (uint64_t)DATABASE_MAX_GIB << 30) {
		return kv_fail(
		    err, KV_BROKEN,
		    "the file is larger than %d GiB; restore it to a "
		    "scratch server, as in " RESCUE_PAGE,
		    DATABASE_MAX_GIB);
	}
	if (is_in_use(fd)) {
		return kv_fail(err, KV_BROKEN,
			       "a running server uses the file; read from that "
			       "server, save a snapshot of it, or stop it");
	}
	rv = bolt_open(&d->bolt, fd, size, err);
	if (rv == KV_OK && d->has_checksum) {
		rv = verify_checksum(d, size, err);
	}
	return rv == KV_OK ? read_buckets(d, err) : rv;
}

/* ---- the changes --------------------------------------------------------- */

struct change_walk {
	struct database *d;
	database_visit visit;
	void *ctx;
	bool has_last; /* or else the walk has begun in the middle */
	struct record_place last;
};

/* Since the last compaction, no change may be missing. Only a file without a
 * checksum needs this check. */
static bool leaves_gap(const struct change_walk *w,
		       const struct record_place *place)
{
	const struct record_place *last = &w->last;
	/* The first change of a store has revision 2. */
	uint64_t before = KV_MAX(KV_MAX(last->revision, w->d->compacted), 1);

	if (w->d->has_checksum || !w->has_last ||
	    place->revision <= w->d->compacted) {
		return false;
	}
	if (place->revision == last->revision) {
		return place->number != last->number + 1;
	}
	return place->number != 0 || place->revision != before + 1;
}

static bool is_consistent(const struct change *c)
{
	return c->place.is_delete || c->record.name.n == 0 ||
	       c->record.revision == c->place.revision;
}

static int see_change(void *ctx, const struct bolt_item *item,
		      struct kv_err *err)
{
	struct change_walk *w = ctx;
	struct change c = {.offset = item->offset,
			   .size = (uint32_t)item->value.n};

	if (item->is_bucket || !place_parse(item->key, &c.place) ||
	    !record_parse(item->value, &c.record) || !is_consistent(&c)) {
		return bolt_damaged(err,
				    "the change at byte %" PRIu64 " is invalid",
				    item->offset);
	}
	/* --bump-revision skips revisions, up to its placeholder. */
	if (c.record.name.n > 0 && leaves_gap(w, &c.place)) {
		return bolt_damaged(
		    err, "changes before revision %" PRIu64 " are missing",
		    c.place.revision);
	}
	w->has_last = true;
	w->last = c.place;
	count_read(w->d, item->key.n + item->value.n);
	if (check_canceled(w->d, err) != KV_OK) {
		return err->status;
	}
	return w->visit(w->ctx, &c, err);
}

int database_walk(struct database *d, const struct record_place *after,
		  database_visit visit, void *ctx, struct kv_err *err)
{
	struct change_walk w = {
	    .d = d, .visit = visit, .ctx = ctx, .has_last = after == NULL};
	uint8_t buf[PLACE_SIZE + 1];
	struct slice key = {0};

	if (after != NULL) {
		key = place_just_after(*after, buf);
	}
	return bolt_walk(&d->bolt, &d->changes, key, see_change, &w, err);
}

int database_read(const struct database *d, uint64_t offset, uint8_t *buf,
		  size_t size, struct record *out, struct kv_err *err)
{
	if (bolt_read(&d->bolt, offset, buf, size, err) != KV_OK) {
		return err->status;
	}
	if (!record_parse(slice_of(buf, size), out) || out->revision == 0) {
		return bolt_damaged(
		    err, "the change at byte %" PRIu64 " is invalid", offset);
	}
	return KV_OK;
}
