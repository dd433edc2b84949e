/* znode_name.h: the characters that a znode's name may have. */
#ifndef KV_ZNODE_NAME_H
#define KV_ZNODE_NAME_H

#include "store/base/base.h"

/* The server checks UTF-16 units and refuses surrogates, so it refuses every
 * character beyond U+FFFF. */
static inline bool znode_name_allows(uint32_t c)
{
	return c > 0x1f && !IN(0x7f, c, 0x9f) && !IN(0xd800, c, 0xf8ff) &&
	       c < 0xfff0;
}

#endif /* KV_ZNODE_NAME_H */
