/* coverage.h: which keys of its source a backup was meant to have. A key that
 * it has left out is not known to have been absent, so a restore must not
 * delete it.
 *
 * The route's settings are in store_manifest.settings, each as NAME=VALUE and a
 * NUL. A name can repeat, and unknown names are ignored.
 */
#ifndef KV_COVERAGE_H
#define KV_COVERAGE_H

#include "conf/conf.h"
#include "store/internal/backup.h"

/* How the file differs from the route's source. */
enum coverage_flaw {
	COVERAGE_WHOLE,
	COVERAGE_FOREIGN, /* it has keys that the source lacks */
	COVERAGE_COPYING  /* the first copy has not ended */
};

/* The settings of a route for its manifest, in the arena. `source_uri` names
 * its source from any directory. */
struct slice coverage_settings(const struct conf_route *conf,
			       const struct uri *source, const char *source_uri,
			       enum coverage_flaw flaw, struct arena *arena);
/* The first value of a setting; "" if there is none. */
const char *coverage_setting(const struct store_manifest *manifest,
			     const char *name);
/* ZooKeeper's option `data`; "" if it leaves nothing out. */
const char *coverage_data_option(const struct uri *u);

/* Has a later route taken over the keys of an earlier one, as after a rename?
 */
bool coverage_replaces(const struct store_manifest *later,
		       const struct store_manifest *earlier);

/* The backups in a tree of a file. */
struct coverage {
	struct slice prefix; /* of that tree */
	const struct store_manifest *manifests;
	size_t n;
};

/* Has the route that copied this key last kept these attributes? The manifests
 * must be ordered from the newest to the oldest. */
bool coverage_has_kept(const struct coverage *c, struct slice key,
		       enum store_kept kept);
/* Would one of the backups have copied this key of the tree? Without a
 * manifest, nothing is known to be left out. */
bool coverage_has(const struct coverage *c, struct slice key);

#endif /* KV_COVERAGE_H */
