/* nesting.h: refuses an export, a snapshot or a backup whose keys would land
 * below their own prefix.
 *
 * An export of /app has the key /app/x. If only the target's URI has the prefix
 * /app, that key becomes /app/app/x. A source whose `prefix` option ends in a
 * slash, such as prefix=/, nests on purpose. */
#ifndef KV_NESTING_H
#define KV_NESTING_H

#include "conf/conf.h"
#include "store/internal/export.h"

/* KV_BAD_ARGUMENT: the text has the URI that the source should have. `root` is
 * the prefix that the names have lost, as in a backup of /app that has the key
 * /x; or "". */
int nesting_check(const struct export_keys *keys, const char *root,
		  const struct uri *target, struct kv_err *err) KV_MUSTCHECK;

/* That error, for the keys that `option` selects. `more` has other
 * arguments for the command, each after a space. */
int nesting_refuse(const struct uri *source, const struct uri *target,
		   const char *option, const char *more,
		   struct kv_err *err) KV_MUSTCHECK;

/* A file's format is known only when it is read, and may change. So its store
 * makes the check, and then cannot serve a route with another target. */
bool nesting_guard_applies(const struct conf_route *conf,
			   const struct store *source);
/* Does nothing unless it applies. Call it before the first request. */
void nesting_guard(const struct conf_route *conf, struct store *source);

#endif /* KV_NESTING_H */
