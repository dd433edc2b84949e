/* mark_format_int.h: what mark_format.c and mark_parse.c must agree on. */
#ifndef KV_MARK_FORMAT_INT_H
#define KV_MARK_FORMAT_INT_H

#include <jansson.h>

#include "agent/write/marks/mark_format.h"

#define MARK_VERSION 1

/* The member that describes the other tree, by mark_kind. */
static const char *const other_member[] = {"from", "other"};

/* Options that tell apart stores at the same servers. */
static const char *const places[] = {"dc", "namespace", "partition"};

/* Describes one of the route's trees, as in "from". */
json_t *mark_describe(const struct store *tree, const char *identity);
/* The old store under another address, if such a mark names that too; else
 * NULL. */
const struct store *mark_alias_for(const struct marks *m, enum mark_side old,
				   enum mark_kind kind,
				   enum way_back_state way);

#endif /* KV_MARK_FORMAT_INT_H */
