/* zk_resume.h: finds what changed between the index after which a watch resumes
 * and `base`, the index from which the watch gets events.
 *
 *   known keys, and the names that a walk finds
 *   --> zk_paths: all paths that may have changed
 *   --> zk_diff: SetWatches --> the paths that have changed
 *   --> only these are read, on the watch's connection
 *   --> zk_gather, as one unit
 *
 * The values of unchanged znodes are never read, however old the index is. The
 * paths that were found count against the watch's allowance.
 *
 * The fast way sends SetWatches on an extra connection, and closes that
 * afterwards. The general way needs the watches anyway, and sends it on the
 * watch's own connection. Whatever has changed becomes a todo there, as with
 * any event.
 */
#ifndef KV_ZK_RESUME_H
#define KV_ZK_RESUME_H

#include "store/zookeeper/client/zk_extra_conn.h"
#include "store/zookeeper/tree/zk_walk.h"
#include "store/zookeeper/watch/zk_watch.h"

/* What is known about a path; bits. */
enum {
	ZK_FOUND_KNOWN = 1,    /* it is the path of a known key */
	ZK_FOUND_CHILDREN = 2, /* children were created or deleted */
	ZK_FOUND_PARENT = 4,   /* it is the root, or above a known key */
	ZK_FOUND_OTHER = 8,    /* it is from a listing, or from the walk */
	ZK_FOUND_INDEX = 16 /* with ZK_FOUND_KNOWN: the key's index is known */
};

struct zk_found {
	struct slice path;
	unsigned kinds;
};

/* Paths that the server compares in one SetWatches. */
struct zk_chunk {
	struct zk_resume *r;
	struct zk_call call;
	bool calling;
	struct arena names; /* holds the paths */
	struct zk_found *paths;
	size_t n;
	size_t cap;
	bool sorted; /* `paths` is sorted, and has each path once */
	size_t bytes;
};
/* Chunks that are filled or compared at the same time. */
#define ZK_CHUNKS 4

/* The list of a directory whose children have changed. */
struct zk_listing {
	struct list link;
	uint8_t *names; /* jute strings */
	struct jute_in in;
	size_t left; /* names not yet used */
	size_t dir_n;
	uint8_t dir[];
};

enum zk_resume_phase {
	ZK_RESUME_DIAL,	   /* the extra connection is being made */
	ZK_RESUME_COMPARE, /* SetWatches, chunk by chunk */
	ZK_RESUME_REREAD,  /* the changed znodes are read */
};

struct zk_resume {
	struct zk_watch *zw;
	enum zk_resume_phase phase;
	bool on_watch_conn; /* the general way: no extra connection */

	/* zk_paths.c: the known keys, page by page */
	struct store_page *page;
	size_t pos;
	struct arena after; /* holds `last` */
	struct slice last;  /* the last key of the previous page */
	bool known_end;
	uint64_t known; /* number of known keys so far */
	/* ... the walk, unless the known keys are all keys that there were */
	bool walks;
	struct zk_reader reader;
	struct zk_walk *walk;
	/* ... without a walk: the directories whose children have changed */
	struct list listings;

	/* zk_diff.c */
	bool begun;
	struct zk_extra_conn *extra_conn;  /* NULL: closed */
	size_t watched;			   /* watches on this connection */
	struct zk_chunk chunks[ZK_CHUNKS]; /* used in turn */
	size_t sent;			   /* chunks so far */
	size_t answered;
	uint8_t *prev; /* path of the previous known key */
	size_t prev_n;
	struct arena found_names;
	struct zk_found *found;
	size_t n_found;
	size_t found_cap;
	size_t found_pos; /* during COMPARE: those before it were listed; during
			     REREAD: those before it are being read */

	/* zk_resume.c */
	struct list rereads;
	size_t n_rereads;
};

/* ---- zk_paths.c ---- */

enum zk_next { ZK_NEXT_LATER, ZK_NEXT_PATH, ZK_NEXT_END };

/* Returns ZK_NEXT_PATH with the next path that may have changed. *path is in
 * the arena. *known is the known key at this path, or NULL; it is valid until
 * the next call. Known keys come in ascending order, the other paths in
 * between. ZK_NEXT_LATER: the path is still being read, or the watch has ended.
 */
enum zk_next zk_paths_next(struct zk_resume *r, struct arena *a,
			   struct slice *path, const struct store_pair **known);
/* Adds the children of a directory to the next paths. */
void zk_paths_add(struct zk_resume *r, struct slice dir,
		  const struct zk_reply *list);
void zk_paths_free(struct zk_resume *r);

/* ---- zk_diff.c ---- */

/* The step function of the comparison. True: r->found has all paths that have
 * changed. False: call it again when the watch's step function runs. */
bool zk_diff_step(struct zk_resume *r);
void zk_diff_free(struct zk_resume *r);

/* ---- zk_resume.c ---- */

/* Lists a directory and gives the names to zk_paths_add. False: no memory, and
 * the watch has ended. */
bool zk_resume_list(struct zk_resume *r, struct slice dir);

/* zk_general_open.c: SetWatches is about to set both watches on a path. Notes
 * this in the table, with the known key at the path, or NULL. False: no memory.
 */
bool zk_general_expect(struct zk_watch *zw, struct slice path,
		       const struct store_pair *known);

#endif /* KV_ZK_RESUME_H */
