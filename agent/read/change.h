/* change.h: what a change of the source means for a route. */
#ifndef KV_CHANGE_H
#define KV_CHANGE_H

#include "agent/read/excluded_files.h"
#include "agent/rules/content.h"
#include "agent/rules/filter.h"

/* Is it a change of a key that the route copies or lists? */
static inline bool change_passes(const struct conf_route *conf,
				 const struct store *source,
				 const struct store_change *c)
{
	return c->action != STORE_GET && filter_notices(conf, c->key) &&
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
	content.lease = c->lease;
	content.lacks_acl = c->lacks_acl;
	content.acl_stamp = c->acl_stamp;
	return content;
}

/* The index at which the key of a put was created; 0: not known. If the put is
 * marked as `recreated`, its own index is used: both are later than the key's
 * previous change. */
static inline uint64_t change_put_created(const struct store_change *put)
{
	return put->recreated ? put->index : put->version.b;
}

/* What the change adds to batch_item.created. If a deleted key exists again, it
 * was created later. */
static inline uint64_t change_created(const struct store_change *c)
{
	return c->action == STORE_DELETE ? c->index + 1 : change_put_created(c);
}

#endif /* KV_CHANGE_H */
