/* backup_flags.c: chooses the attributes that a mirror copies between a server
 * and a file. */
#include "store/calls/store_impl.h"
#include "store/internal/backup.h"

/* Does the URI name the option with this value, even if that is the default? */
static bool says(const struct store *st, const char *name, const char *value)
{
	const char *given = uri_option(st->uri, name);
	char *text = NULL;
	bool is_equal = given != NULL &&
			option_resolve(name, given, &text, NULL) == KV_OK &&
			strcmp(text, value) == 0;

	kv_free(text);
	return is_equal;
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
	if (says(server, "acls", "copy")) {
		return STORE_KEPT_ACLS;
	}
	return kept_by_default(server);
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
	enum store_kept wanted = kept_by_default(server);
	enum store_kept kept = STORE_KEPT_NONE;

	if (wanted == STORE_KEPT_ZNODES && !says(server, "acls", "open")) {
		wanted = STORE_KEPT_ACLS;
	}
	for (size_t i = 0; i < peek->n_manifests; i++) {
		kept =
		    KV_MAX(kept, common_part(wanted, peek->manifests[i].kept));
	}
	return kept;
}

enum direction { TO_FILE, FOLLOWS_FILE, RESTORES_FILE };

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
	if (direction == TO_FILE || peek->n_manifests == 0) {
		return kept_by_backup(server);
	}
	return kept_by_manifests(server, peek);
}

struct end {
	struct store *st;
	unsigned flags;
};

static int set_flags(struct end *server, struct end *file,
		     enum direction direction, struct kv_err *err)
{
	static const unsigned keeps[] = {[STORE_KEPT_FLAGS] = STORE_KEEPS_FLAGS,
					 [STORE_KEPT_ZNODES] =
					     STORE_KEEPS_ZNODES,
					 [STORE_KEPT_ACLS] = STORE_KEEPS_ACLS};
	struct store_peek peek = {0};
	enum store_kept kept;
	bool sets_all;
	int rv;

	if (kept_by_default(server->st) == STORE_KEPT_NONE) {
		return KV_OK;
	}
	rv = store_peek(file->st, &peek, err);
	kept = choose(server->st, &peek, direction);
	store_peek_free(&peek);
	if (kept != STORE_KEPT_NONE) {
		file->flags = STORE_ATTRS | keeps[kept];
		server->flags = file->flags;
	}
	sets_all = kept == STORE_KEPT_FLAGS || kept == STORE_KEPT_ACLS ||
		   says(server->st, "acls", "open");
	if (direction == RESTORES_FILE && !sets_all) {
		server->flags |= STORE_LEAVES_ATTRS;
	}
	return rv;
}

int store_backup_flags(const struct store_registry *r, const char *source,
		       const char *target, bool is_once, unsigned *source_flags,
		       unsigned *target_flags, struct kv_err *err)
{
	struct end from = {0}, to = {0};
	/* store_open() will say what is wrong with a URI. */
	bool are_valid = store_name(r, source, &from.st, NULL) == KV_OK &&
			 store_name(r, target, &to.st, NULL) == KV_OK;
	int rv = KV_OK;

	if (are_valid && share_flags(from.st, to.st)) {
		from.flags = to.flags = STORE_ATTRS;
	}
	if (are_valid && store_keeps_backups(to.st)) {
		rv = set_flags(&from, &to, TO_FILE, err);
		to.flags |= STORE_AS_TARGET;
	}
	if (are_valid && rv == KV_OK && store_keeps_backups(from.st)) {
		rv = set_flags(&to, &from,
			       is_once ? RESTORES_FILE : FOLLOWS_FILE, err);
	}
	*source_flags |= from.flags | STORE_AS_SOURCE;
	*target_flags |= to.flags;
	store_forget(from.st);
	store_forget(to.st);
	return rv;
}
