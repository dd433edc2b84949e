/* replaced.h: saves the values that a route is about to overwrite or delete,
 * unless they are superseded (agent/rules/superseded.h). They go to SQLite
 * stores beside the state file (state/saved_files.h), under the target's names
 * for them.
 *
 *   requests of the applies --> is there room? --> one saving for all --> done
 *
 * A file is open only while values come. Routine saves go to the log of deleted
 * values instead (to_log.h).
 */
#ifndef KV_REPLACED_H
#define KV_REPLACED_H

#include "agent/write/replaced/saving.h"
#include "conf/conf.h"
#include "state/deleted_log/deleted_log.h"

struct replaced;
struct route_env;

/* No route copies keys below this prefix, so the command that restores a file
 * leaves them out. */
#define REPLACED_EARLIER CONF_META_DEFAULT "/earlier"

#define REPLACED_NO_HOME "neither XDG_STATE_HOME nor HOME is set"

/* Where a route saves values. */
struct replaced_place {
	const struct store_registry *registry; /* NULL: it saves none */
	/* The files are named after this state file, which need not exist.
	 * NULL: there is no directory for them. */
	const char *state;
	struct deleted_log *log;   /* NULL without `state`; for the worker */
	bool is_in_default_folder; /* so XDG_STATE_HOME chooses it */
};

/* What shares a file. */
enum replaced_occasion {
	REPLACED_PASS,	   /* a comparison, or all that a one-shot does */
	REPLACED_RELEASE,  /* held deletes that are carried out */
	REPLACED_RETURNED, /* keys that return to the source during one hold */
	REPLACED_STREAM,   /* single keys, within an hour */
	REPLACED_ROUTINE,  /* SAVE_ROUTINE: no file, and it never fails */
	REPLACED_OCCASIONS
};

struct replaced_request {
	enum replaced_occasion occasion;
	/* Borrowed, and within the limits of saving.h. */
	const struct saved_pair *pairs;
	size_t n;
	/* How many of them need no warning, because a later route of a shared
	 * target has the value in its source. */
	size_t overrides;
	bool syncs; /* the log, too, has to wait for the disk */
	/* Called once, later. Unless `err` is set, the values may be destroyed.
	 */
	void (*done)(struct replaced_request *q);
	struct kv_err err;
	struct list link; /* private */
};

/* NULL: `place` has no registry. Both arguments are borrowed. */
struct replaced *replaced_open(struct route_env *env,
			       const struct replaced_place *place);
/* No request may be under way. NULL is allowed. */
void replaced_close(struct replaced *r);

/* Does the route save values at present? False for NULL. */
bool replaced_is_on(const struct replaced *r);
void replaced_save(struct replaced *r, struct replaced_request *q);
/* The next values of this occasion get a new file. NULL is allowed. */
void replaced_end(struct replaced *r, enum replaced_occasion occasion);
/* Why the last values could not be saved, and what to do. NULL: they could, or
 * `r` is NULL. */
const char *replaced_trouble(const struct replaced *r);

/* The route's argument for saved_file_is_forgotten(). */
uint64_t replaced_forgotten(const struct route_env *env);

#endif /* KV_REPLACED_H */
