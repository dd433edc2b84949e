/* filter_log.h: warns when a route's filters do not do what they seem to, as
 * far as a scan shows that. A dry run has findings instead
 * (forecast.h). */
#ifndef KV_FILTER_LOG_H
#define KV_FILTER_LOG_H

#include "agent/context/env.h"
#include "agent/rules/pattern_use.h"

#define FILTER_LOG_UNLISTED 16

/* A zero-filled one logs nothing. */
struct filter_log {
	struct pattern_use patterns;
	const struct store *source;
	bool gets_only_names; /* the scan sets it */
	bool names_omissions;
	bool names_unmatched;
	/* Znodes of forecast_is_unlisted(). Each key is allocated. */
	struct slice unlisted[FILTER_LOG_UNLISTED];
	size_t n_unlisted;
	bool has_more_unlisted; /* than fit */
	bool has_released;
};

/* Patterns that match no key, or only part of a tree, are named at a first
 * copy, and with new filters. */
void filter_log_begin(struct filter_log *l, const struct route_env *env,
		      bool has_new_filters);
void filter_log_page(struct filter_log *l, const struct store_page *page);
/* Has the page a znode of forecast_is_unlisted()? Notes them, and
 * warns of the first one. It needs no filter_log_begin(). */
bool filter_log_find_unlisted(struct filter_log *l,
			      const struct conf_route *conf,
			      const struct store_page *page);
bool filter_log_has_unlisted(const struct filter_log *l);
/* Forgets unlisted[at]. The last one takes its place. */
void filter_log_drop_unlisted(struct filter_log *l, size_t at);
void filter_log_clear_unlisted(struct filter_log *l);
/* The target has the copy of a key that the filters now leave out. */
void filter_log_released(struct filter_log *l, struct slice key);
/* Warns when the source begins to hide keys: see store_why_hiding(). Call it
 * with each page and batch of the source. */
void filter_log_hiding(struct route_env *env);
/* Why the route may lack keys whose names it does not know, or NULL. The text
 * is static. */
const char *filter_log_unlisted(const struct filter_log *l,
				const struct route_env *env);
/* At `debug`, these two log each key that the filters leave out. */
void filter_log_skipped_keys(const struct route_env *env,
			     const struct store_page *page);
void filter_log_skipped_changes(const struct route_env *env,
				const struct store_batch *batch);
void filter_log_end(struct filter_log *l);
void filter_log_clear(struct filter_log *l);

#endif /* KV_FILTER_LOG_H */
