/* check.h: checks a configuration with all its routes without opening a store.
 * The agent would refuse at its start what this refuses. */
#ifndef KV_CHECK_H
#define KV_CHECK_H

#include "conf/conf.h"
#include "store/store.h"

/* Checks each route by itself (route_check), and all of them together.
 * Adds to `all` what is wrong: a route, routes that form a ring, or the two
 * routes of a pair that contradict each other. *shared (free it with kv_free)
 * gets one line for each group of routes that write the same keys; "" if there
 * are none, NULL on failure. */
int check_routes(const struct store_registry *registry, const struct conf *conf,
		 struct conf_mistakes *all, char **shared,
		 struct kv_err *err) KV_MUSTCHECK;

/* Sets *out to a new array with an entry for each route of the file at `path`:
 * the other route of its pair, or NULL. Fails if routes form any other ring. */
int check_find_partners(const struct store_registry *registry,
			const struct conf *conf, const char *path,
			const struct conf_route ***out,
			struct kv_err *err) KV_MUSTCHECK;

/* Gives the value at each prefix to one route (prefix_owner.h). Another gets an
 * `exclude`, or `prefix_value: skip`. Mistakes are left to be reported later.
 */
void check_assign_prefix_values(const struct store_registry *registry,
				struct conf *conf);

/* Refuses the routes that cannot run with `ha`, if the file at `path` has it.
 * Call it before ways back are added. `all` is as for conf_mistake. */
int check_ha(const struct store_registry *registry, const struct conf *conf,
	     const char *path, struct conf_mistakes *all,
	     struct kv_err *err) KV_MUSTCHECK;

/* Refuses a route whose state file (NULL: none), or whose SQLite file, is in
 * the folder at one of its ends. */
int check_outside_folders(const char *state, const struct conf_route *route,
			  const struct store *source,
			  const struct store *target,
			  struct kv_err *err) KV_MUSTCHECK;
/* The same for routes that are not open, before the state file is created. URIs
 * that are not valid are left to be reported later. */
int check_state_outside(const struct store_registry *registry,
			const char *state, const struct conf_route *routes,
			size_t n, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_CHECK_H */
