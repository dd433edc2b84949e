/* change.h: what a change of the source means for a route. */
#ifndef KV_CHANGE_H
#define KV_CHANGE_H

#include "agent/read/excluded_files.h"
#include "agent/rules/content.h"
#include "agent/rules/filter.h"

/* Is it a change of a key that the route copies? */
static inline bool change_passes(const struct conf_route *conf,
				 const struct store *source,
				 const struct store_change *c)
{
	return c->action != STORE_GET && filter_pass(conf, c->key) &&
	       !excluded_files_took(source, c);
}

/* A leased key that the route skips counts as deleted. */
static inline bool change_is_delete(const struct conf_route *conf,
				    const struct store_change *c)
{
	return c->action == STORE_DELETE || filter_skips(conf, c->leased);
}

static inline struct content change_content(const struct conf_route *conf,
					    const struct store_change *c)
{
	struct content content = content_of(c->value, c->attrs);

	if (change_is_delete(conf, c)) {
		return content_none();
	}
	content.unreadable = c->unreadable;
	content.leased = c->leased;
	return content;
}

#endif /* KV_CHANGE_H */
