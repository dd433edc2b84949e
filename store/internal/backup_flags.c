/* backup_flags.c: chooses the attributes that a mirror copies between a server
 * and a file, and whether it copies ACLs between two servers. */
#include "store/calls/store_impl.h"
#include "store/internal/acls.h"
#include "store/internal/backup.h"

/* Has the user chosen the ACLs of this store's new znodes in another way? */
static bool declines_acls(const struct store *st)
{
	return store_says(st, "acls", "open") ||
	       (store_inherits_acls(st) && !store_says(st, "acls", "copy"));
}

static enum store_kept kept_by_default(const struct store *st)
{
	return st->has_flags ? STORE_KEPT_FLAGS
			     : (enum store_kept)st->ops->kept;
}

/* Is one an export with Flags, and the other Consul or such an export? */
static bool share_flags(const struct store *a, const struct store *b)
{
	return (a->has_flags || b->has_flags) &&
	       kept_by_default(a) == kept_by_default(b);
}

static enum store_kept kept_by_backup(const struct store *server)
{
	enum store_kept kept = kept_by_default(server);

	return kept == STORE_KEPT_ZNODES && !store_says(server, "acls", "open")
		   ? STORE_KEPT_ACLS
		   : kept;
}

static enum store_kept common_part(enum store_kept a, enum store_kept b)
{
	if (a == b) {
		return a;
	}
	if (store_kept_has_parents(a) && store_kept_has_parents(b)) {
		return STORE_KEPT_ZNODES;
	}
	return STORE_KEPT_NONE;
}

/* The most that any route has kept. A restore has to check that it copies no
 * keys of other routes. */
static enum store_kept kept_by_manifests(const struct store *server,
					 const struct store_peek *peek)
{
	enum store_kept wanted = declines_acls(server) ? kept_by_default(server)
						       : kept_by_backup(server);
	enum store_kept kept = STORE_KEPT_NONE;

	for (size_t i = 0; i < peek->n_manifests; i++) {
		kept =
		    KV_MAX(kept, common_part(wanted, peek->manifests[i].kept));
	}
	return kept;
}

/* The first two write to the file. Only the first has a route in the other
 * direction, which must agree. */
enum direction { FEEDS_FILE, BACKS_UP, FOLLOWS_FILE, RESTORES_FILE };

/* Without the ACLs, a restore would open protected znodes. So they go also into
 * a file that has not asked for attributes. */
static bool needs_acls(const struct store *server, const struct store *file)
{
	return kept_by_backup(server) == STORE_KEPT_ACLS &&
	       store_has_login(server) &&
	       !store_says(file, "attributes", "drop");
}

static enum store_kept choose(const struct store *server,
			      const struct store_peek *peek,
			      enum direction direction)
{
	if (!peek->accepts_attrs) {
		return STORE_KEPT_NONE;
	}
	/* A release that keeps no attributes may have written to a file that
	 * has none yet. */
	if (direction == RESTORES_FILE &&
	    (!peek->has_attrs || peek->n_manifests == 0)) {
		return STORE_KEPT_NONE;
	}
	/* The two routes of a pair must agree from the start. */
	if (direction == FEEDS_FILE || direction == BACKS_UP ||
	    peek->n_manifests == 0) {
		return kept_by_backup(server);
	}
	return kept_by_manifests(server, peek);
}

unsigned store_flags_to_keep(enum store_kept kept)
{
	static const unsigned keeps[] = {[STORE_KEPT_FLAGS] = STORE_KEEPS_FLAGS,
					 [STORE_KEPT_ZNODES] =
					     STORE_KEEPS_ZNODES,
					 [STORE_KEPT_ACLS] = STORE_KEEPS_ACLS};

	return kept == STORE_KEPT_NONE ? 0 : STORE_ATTRS | keeps[kept];
}

struct end {
	struct store *st;
	unsigned flags;
};

static int set_flags(struct end *server, struct end *file,
		     enum direction direction, struct kv_err *err)
{
	struct store_peek peek = {0};
	enum store_kept kept;
	bool sets_all;
	int rv;

	if (kept_by_default(server->st) == STORE_KEPT_NONE) {
		return KV_OK;
	}
	rv = store_peek(file->st, &peek, err);
	if (direction == BACKS_UP && needs_acls(server->st, file->st)) {
		peek.accepts_attrs = true;
	}
	kept = choose(server->st, &peek, direction);
	store_peek_free(&peek);
	server->flags = file->flags = store_flags_to_keep(kept);
	sets_all = kept == STORE_KEPT_FLAGS || kept == STORE_KEPT_ACLS ||
		   store_says(server->st, "acls", "open");
	if (direction == RESTORES_FILE && !sets_all) {
		server->flags |= STORE_LEAVES_ATTRS;
	}
	return rv;
}

/* Between two ZooKeepers. On the way back, a primary whose ACLs are inherited
 * has none to copy, and one whose ACLs are open must not open the old store. */
static void choose_acls(struct end *from, struct end *to, bool is_way_back)
{
	bool is_chosen = store_says(from->st, "acls", "copy") ||
			 store_says(to->st, "acls", "copy");
	bool is_declined =
	    declines_acls(to->st) || (is_way_back && declines_acls(from->st));

	if (store_says(from->st, "acls", "open")) {
		to->flags = is_way_back ? 0 : STORE_OPENS_ACLS;
	} else if (is_chosen || !is_declined) {
		from->flags = to->flags = STORE_COPIES_ACLS;
	}
}

int store_backup_flags(const struct store_registry *r, const char *source,
		       const char *target, bool is_once, unsigned *source_flags,
		       unsigned *target_flags, struct kv_err *err)
{
	struct end from = {0}, to = {0};
	/* store_open() will say what is wrong with a URI. */
	bool are_valid = store_name(r, source, &from.st, NULL) == KV_OK &&
			 store_name(r, target, &to.st, NULL) == KV_OK;
	bool is_read_back =
	    (*target_flags & (STORE_WAY_BACK | STORE_READ_BACK)) != 0;
	int rv = KV_OK;

	if (are_valid && share_flags(from.st, to.st)) {
		from.flags = to.flags = STORE_ATTRS;
	}
	if (are_valid && store_has_counters(to.st, from.st)) {
		choose_acls(&from, &to, (*target_flags & STORE_WAY_BACK) != 0);
	}
	if (are_valid && store_keeps_backups(to.st)) {
		rv = set_flags(&from, &to, is_read_back ? FEEDS_FILE : BACKS_UP,
			       err);
		to.flags |= STORE_AS_TARGET;
	}
	if (are_valid && rv == KV_OK && store_keeps_backups(from.st)) {
		rv = set_flags(&to, &from,
			       is_once ? RESTORES_FILE : FOLLOWS_FILE, err);
	}
	/* The values that a mirror replaces are saved with their ACLs. */
	if (are_valid && store_has_counters(to.st, to.st)) {
		to.flags |= STORE_SHOWS_ACLS;
		if (from.st->has_flags && !declines_acls(to.st)) {
			from.flags |=
			    STORE_SHOWS_ACLS; /* it may be an export */
		}
	}
	*source_flags |= from.flags | STORE_AS_SOURCE;
	*target_flags |= to.flags;
	store_forget(from.st);
	store_forget(to.st);
	return rv;
}
