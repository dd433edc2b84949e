/* filter_log.c: logs the warnings of a scan or a watch about a route's filters.
 */
#include "agent/read/filter_log.h"

#include "agent/context/text/topic.h"
#include "agent/read/change.h"
#include "agent/read/forecast.h"
#include "agent/write/apply/decision_log.h"
#include "store/base/log.h"
#include "store/internal/backup.h"
#include "store/internal/page_nodes.h"
#include "store/internal/unreadable.h"

void filter_log_begin(struct filter_log *l, const struct route_env *env,
		      bool has_new_filters)
{
	/* In such a restore, a pattern may name a directory. */
	bool restores_znodes = env->disk.covered != NULL &&
			       store_kept_has_parents(store_kept(env->source));

	if (env->adopt == NULL && !env->conf->way_back) {
		pattern_use_init(&l->patterns, env->conf);
		l->source = env->source;
		l->names_omissions = env->lists.keys == 0 || has_new_filters;
		l->names_unmatched = l->names_omissions && !restores_znodes;
	}
}

bool filter_log_has_unlisted(const struct filter_log *l)
{
	return l->n_unlisted > 0 || l->has_more_unlisted;
}

static void add_unlisted(struct filter_log *l, const struct conf_route *conf,
			 struct slice key)
{
	char name[SLICE_PRINT_MAX];

	if (!filter_log_has_unlisted(l)) {
		LOG_WARN("an unreadable key may hide included keys; "
			 "make it readable, or exclude it",
			 LOG_S("route", conf->name),
			 LOG_S("example", slice_print(key, name, sizeof name)));
	}
	for (size_t i = 0; i < l->n_unlisted; i++) {
		if (slice_eq(l->unlisted[i], key)) {
			return;
		}
	}
	if (l->n_unlisted == FILTER_LOG_UNLISTED) {
		l->has_more_unlisted = true;
		return;
	}
	l->unlisted[l->n_unlisted++] = slice_of(kv_memdup(key.p, key.n), key.n);
}

bool filter_log_find_unlisted(struct filter_log *l,
			      const struct conf_route *conf,
			      const struct store_page *page)
{
	bool has_found = false;

	for (const struct store_node *node = page->nodes; node != NULL;
	     node = node->next) {
		if (forecast_is_unlisted(conf, node)) {
			add_unlisted(l, conf, node->key);
			has_found = true;
		}
	}
	return has_found;
}

void filter_log_drop_unlisted(struct filter_log *l, size_t at)
{
	kv_free((void *)(uintptr_t)l->unlisted[at].p);
	l->unlisted[at] = l->unlisted[--l->n_unlisted];
}

void filter_log_clear_unlisted(struct filter_log *l)
{
	while (l->n_unlisted > 0) {
		filter_log_drop_unlisted(l, 0);
	}
	l->has_more_unlisted = false;
}

void filter_log_page(struct filter_log *l, const struct store_page *page)
{
	if (l->patterns.n == 0) {
		return;
	}
	for (size_t i = 0; i < page->n; i++) {
		pattern_use_add(&l->patterns, page->pairs[i].key,
				page->pairs[i].value);
		if (l->gets_only_names || page->pairs[i].bare) {
			pattern_use_note_unread(&l->patterns,
						page->pairs[i].key);
		}
	}
	(void)filter_log_find_unlisted(l, l->patterns.conf, page);
}

void filter_log_hiding(struct route_env *env)
{
	const char *why = store_why_hiding(env->source);

	if (why != NULL && !env->logged.hiding) {
		LOG_WARN("the source hides keys",
			 LOG_S("route", env->conf->name), LOG_S("reason", why));
	}
	env->logged.hiding = why != NULL;
}

/* May an unreadable key that is not included hide keys that are? */
static bool may_hide_included(const struct filter_log *l,
			      const struct route_env *env)
{
	const struct slice_map *hiding;

	if (env->conf->n_include == 0) {
		return false;
	}
	hiding = store_hiding_keys(env->source);
	if (hiding == NULL) {
		return filter_log_has_unlisted(l);
	}
	for (size_t i = 0; i < hiding->n; i++) {
		struct store_node node = {.key = hiding->items[i]->key,
					  .is_closed = true};

		if (forecast_is_unlisted(env->conf, &node)) {
			return true;
		}
	}
	return false;
}

const char *filter_log_unlisted(const struct filter_log *l,
				const struct route_env *env)
{
	if (forecast_hides_wanted_keys(env->conf, env->source)) {
		return store_why_hiding(env->source);
	}
	if (may_hide_included(l, env)) {
		return "an unreadable key may hide included keys; the log "
		       "names it";
	}
	return NULL;
}

void filter_log_released(struct filter_log *l, struct slice key)
{
	char name[SLICE_PRINT_MAX];

	if (!l->has_released && l->patterns.n > 0) {
		l->has_released = true;
		LOG_WARN("copies of keys that the filters now leave out stay "
			 "at the target",
			 LOG_S("route", l->patterns.conf->name),
			 LOG_S("example", slice_print(key, name, sizeof name)));
	}
}

void filter_log_skipped_keys(const struct route_env *env,
			     const struct store_page *page)
{
	if (!log_is_on(LOG_LEVEL_DEBUG)) {
		return;
	}
	for (size_t i = 0; i < page->n; i++) {
		if (!filter_notices(env->conf, page->pairs[i].key)) {
			decision_log_filtered(env, page->pairs[i].key);
		}
	}
}

void filter_log_skipped_changes(const struct route_env *env,
				const struct store_batch *batch)
{
	if (!log_is_on(LOG_LEVEL_DEBUG)) {
		return;
	}
	for (size_t i = 0; i < batch->n; i++) {
		const struct store_change *c = &batch->changes[i];

		if (c->action != STORE_GET &&
		    !change_passes(env->conf, env->source, c)) {
			decision_log_filtered(env, c->key);
		}
	}
}

static bool names_flaw(const struct filter_log *l, const struct pattern *p)
{
	enum pattern_flaw flaw = pattern_flaw_of(p);

	if (flaw == PATTERN_OMITS_BELOW && pattern_names_empty_folder(p)) {
		return true;
	}
	if (flaw == PATTERN_OMITS_BELOW && pattern_names_one_level(p) &&
	    (topic_muted() & TOPIC_DOUBTFUL_PATTERN) != 0) {
		return false;
	}
	if (flaw == PATTERN_OMITS_BELOW || flaw == PATTERN_OMITS_TOP) {
		return l->names_omissions;
	}
	return flaw == PATTERN_UNMATCHED && l->names_unmatched;
}

static void count_excluded_files(struct filter_log *l)
{
	struct finding excluded = {0}, ignored = {0};

	excluded_files_count(l->source, &l->patterns, &excluded, &ignored);
	if (ignored.n > 0 && l->names_omissions) {
		LOG_WARN("files that git ignores are not copied; add "
			 "ignored=copy to the source's URI if you need them",
			 LOG_S("route", l->patterns.conf->name),
			 LOG_S("example", ignored.example));
	}
}

void filter_log_end(struct filter_log *l)
{
	if (l->source != NULL) {
		count_excluded_files(l);
	}
	for (size_t i = 0; i < l->patterns.n; i++) {
		const struct pattern *p = &l->patterns.patterns[i];
		char text[KV_ERR_TEXT_MAX];

		if (names_flaw(l, p)) {
			LOG_WARN("check this pattern",
				 LOG_S("route", l->patterns.conf->name),
				 LOG_S("reason", pattern_warning(p, text)));
		}
	}
	pattern_use_free(&l->patterns);
}

void filter_log_clear(struct filter_log *l)
{
	pattern_use_free(&l->patterns);
	filter_log_clear_unlisted(l);
	*l = (struct filter_log){0};
}
