/* undelete.h: what the files of `kvmirror undelete` share.
 *
 *   undelete_place.c   finds the route, lets it catch up, and finds the primary
 *   undelete_marks.c   what the stores say about the primary
 *   undelete_file.c    the log --> a file with one value of each key
 *   undelete_lack.c    which deleted keys the log may lack
 *   undelete_copy.c    that file --> the primary, as `sync` brings a saved file
 *                      back, so the same rules apply to ACLs and leases
 *   cmd_undelete.c     the order of these, and the result */
#ifndef KV_CLI_UNDELETE_H
#define KV_CLI_UNDELETE_H

#include "agent/cli/cli.h"
#include "agent/cli/out.h"
#include "agent/context/key_table.h"
#include "agent/report/report.h"
#include "agent/rules/mapping.h"
#include "agent/rules/switch/handover.h"
#include "state/deleted_log/deleted_log.h"

struct undelete {
	const struct cli *cli;
	struct cli_args *args;
	char *tree;	/* "" is the root */
	char *globs[2]; /* for the keys below the tree, and for its own key */
	uint64_t since_ms;

	/* ---- the place */
	char *state_path;
	char *route, *reverse; /* its names in the log */
	const char *copying;   /* the one that runs now, or NULL */
	char *source, *target;
	bool escapes;
	char *primary; /* the URI to write to */
	bool is_target_primary;
	/* From the other store's names to the primary's. */
	enum mapping_mode mapping;
	struct deleted_log *log;
	/* Why the route has yet to log some deletes, or NULL. */
	char *pending;

	/* ---- the file */
	char *file;
	uint64_t found;		  /* keys in it */
	struct key_table keys;	  /* those, and all that were named otherwise */
	struct key_table parents; /* znodes that come back with them */
	/* The log lacks these, which the primary's keys may have had. */
	bool lacks_flags, lacks_acls;
	uint64_t nameless; /* keys that have no name at the primary */

	/* ---- what the log lacks */
	uint64_t lacks_until_ms; /* see deleted_log_lacks_until() */
	json_t *not_kept; /* objects with `key`, from the list of deletes */
	/* Likewise: keys that the primary lacks, and whose copies still exist.
	 */
	json_t *only_copied;
	bool never_deletes;

	/* ---- the copy */
	bool has_copied; /* or has planned that */
	uint64_t created, equal;
	json_t *differing;  /* objects with `key` */
	json_t *not_copied; /* likewise, with `reason`; or NULL */
	json_t *replaced;   /* see report_replaced(); or NULL */
};

/* NULL: the state file has no such route. */
const struct state_summary *undelete_saved_route(const struct report_file *f,
						 const char *name);

struct latest_switch {
	uint64_t generation;
	bool is_target_primary;
	/* Of the tree at that store, by another route. */
	struct handover handover;
};

/* Returns `saved`, unless a store that answers knows of a later switch. */
struct latest_switch undelete_read_marks(const struct undelete *u,
					 const char *meta,
					 struct latest_switch saved);
int undelete_find_place(struct undelete *u, struct kv_err *err) KV_MUSTCHECK;
/* Creates u->file only if the log has a value for it. */
int undelete_write_file(struct undelete *u, struct kv_err *err) KV_MUSTCHECK;
/* Call this afterwards. */
int undelete_find_lack(struct undelete *u, struct kv_err *err) KV_MUSTCHECK;
/* Prints its own errors and warnings, and returns the exit code. */
int undelete_copy(struct undelete *u);

#endif /* KV_CLI_UNDELETE_H */
