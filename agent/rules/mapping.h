/* mapping.h: turns a source's key into the target's name of it, and back. Pure.
 * Every part of the agent uses it, so that a key always has the same name.
 *
 *   NONE    the same bytes
 *   ENCODE  any bytes into a ZooKeeper path (`escape: percent`)
 *   DECODE  out of a ZooKeeper path; the inverse of ENCODE
 *
 * ENCODE writes a byte as %XX (upper case) if a znode's name cannot hold it:
 * NUL, control bytes, bytes that are not UTF-8, characters that ZooKeeper
 * refuses, and '%' itself. An empty segment becomes "%", "." becomes "%2E" and
 * ".." becomes "%2E%2E". If the first segment is "zookeeper", its first byte is
 * escaped.
 *
 * DECODE accepts only names that ENCODE would have written. Others are
 * KV_INVALID_KEY, so that no two names stand for one key. */
#ifndef KV_MAPPING_H
#define KV_MAPPING_H

#include "store/base/slice.h"
#include "store/base/status.h"

enum mapping_mode { MAPPING_NONE, MAPPING_ENCODE, MAPPING_DECODE };

/* Which mapping does `escape: percent` mean between two stores? A store "is a
 * path" if its keys are paths of nodes (ZooKeeper). NONE if both or neither
 * are, or without the option. */
enum mapping_mode mapping_choose(bool percent, bool source_is_path,
				 bool target_is_path);

/* Sets *out to the target's name: in the arena, or `key` itself for NONE.
 * KV_INVALID_KEY: the key has no name there. */
int mapping_to_target(enum mapping_mode mode, struct slice key,
		      struct arena *arena, struct slice *out,
		      struct kv_err *err) KV_MUSTCHECK;

/* Makes a name for a source key that has none at the target, to be used in
 * batches and tables beside real names. It begins with a 0 byte, which no real
 * key does. */
struct slice mapping_nameless(struct arena *arena,
			      struct slice key) KV_MUSTCHECK;
static inline bool mapping_is_nameless(struct slice key)
{
	return key.n > 0 && key.p[0] == 0;
}

/* The inverse of mapping_to_target. KV_INVALID_KEY: no source key has this
 * name. */
int mapping_to_source(enum mapping_mode mode, struct slice key,
		      struct arena *arena, struct slice *out,
		      struct kv_err *err) KV_MUSTCHECK;

/* Has the key the same name under every mapping? */
bool mapping_keeps(struct slice key);

#endif /* KV_MAPPING_H */
