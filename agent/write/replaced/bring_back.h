/* bring_back.h: the commands that bring back saved values.
 *
 * A route makes its target equal to its source, so values stay only if they are
 * written to the source. They go to the target if nothing will replace them
 * there, or if the source is not for kvmirror to write. */
#ifndef KV_BRING_BACK_H
#define KV_BRING_BACK_H

#include "agent/context/counts.h"
#include "conf/conf.h"
#include "store/store.h"

/* The route that has saved the values. */
struct bring_back {
	const char *source, *target; /* URIs */
	bool source_is_folder;
	bool escapes;		/* escape: percent */
	bool is_once;		/* a `sync` without --follow */
	bool source_went_back;	/* that is why the values were saved */
	bool target_is_primary; /* the route has switched since */
	/* The file is copied in steps, so the ledger of one would make the next
	 * skip keys. */
	bool is_stateless;
};

enum bring_back_way {
	BRING_BACK_TO_SOURCE,
	BRING_BACK_TO_TARGET,
	BRING_BACK_TO_PAUSED_TARGET /* they stay until the route runs again */
};

/* Fills in what the settings say. The result borrows from them. */
struct bring_back bring_back_of(const struct store_registry *registry,
				const struct conf_route *conf);
/* The same for a route whose source is open. */
struct bring_back bring_back_of_open(const struct store *source,
				     const struct conf_route *conf);
enum bring_back_way bring_back_way(const struct bring_back *b);
/* "source" or "target" */
const char *bring_back_overwrites(enum bring_back_way way);
/* The URI of the store that gets the values, for kv_free. */
char *bring_back_uri(const struct bring_back *b,
		     enum bring_back_way way) KV_MUSTCHECK;
/* The `kvmirror sync` command, for kv_free. */
char *bring_back_command(const struct bring_back *b, enum bring_back_way way,
			 const char *file) KV_MUSTCHECK;
/* The command that shows the file's values, for kv_free. */
char *bring_back_show(const char *file) KV_MUSTCHECK;
/* The command that shows the file's earlier values, which `sync` leaves out.
 * For kv_free; NULL if it has none. It reads the file. */
char *bring_back_show_earlier(const char *file) KV_MUSTCHECK;

/* The `kvmirror undelete` command, for kv_free. It names a route, or with
 * `target` two URIs. The tree "" is the root. */
char *bring_back_undelete(const char *route_or_source, const char *target,
			  const char *tree, uint64_t since_ms,
			  const char *options) KV_MUSTCHECK;
/* The same for a route's latest deletes. */
char *bring_back_deletes(const struct conf_route *conf,
			 const struct latest_deletes *d) KV_MUSTCHECK;

/* For mapping_choose(): are the keys of `source` paths of znodes? A saved file
 * has the names of its route's target, so `--escape percent` says that they are
 * of the other kind than those of the store that gets them back. */
bool bring_back_reads_paths(const struct store *source,
			    const struct store *target);

#endif /* KV_BRING_BACK_H */
