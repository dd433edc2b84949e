/* walk.h: goes through the folder, or a part of it, and collects the files that
 * give keys. For the worker. */
#ifndef KV_DIR_WALK_H
#define KV_DIR_WALK_H

#include "store/dir/events.h"
#include "store/dir/found.h"

/* The versions of files by their stamps. A version depends on the content, so
 * without this each walk would read every file. */
struct walk_versions {
	struct walk_version *files; /* for kv_free() */
	size_t n, cap;
};

/* Has the latest whole walk read a file with this read_stamp()? */
bool walk_has_read(const struct walk_versions *all, uint64_t stamp);

/* Fill it with zeros, and set the first group of members. */
struct dir_walk {
	const struct store *st;
	struct folder *f;
	struct expanded *expanded;
	struct walk_versions *versions; /* of the latest whole walk */
	struct dir_events *events;	/* NULL unless the folder is watched */
	struct slice_map *links; /* then gets the stored key of each link */
	struct kv_err *err;

	/* The results of all calls so far */
	struct found found;
	bool disturbed; /* a key may have been missed: walk again */
	bool swapped;	/* the keys may be from two versions: likewise */
	bool met_hard_link;

	/* private */
	struct slice
	    scope; /* the stored key at and below which keys are wanted */
	bool is_whole;
	struct walk_versions seen;
	struct timespec began;
	struct arena value;
	struct dir_entry e; /* the one that is being looked at */
	uint8_t key[PATH_MAX + NAME_MAX +
		    1]; /* its stored key, with any extension */
	char shown[PATH_MAX + NAME_MAX + 1]; /* its path, for messages */
};

/* Finds all keys of the store. In a target, this also removes what a crash has
 * left behind. */
int walk_all(struct dir_walk *w) KV_MUSTCHECK;
/* Finds the keys at and below a stored key, without listing the folders above
 * it. */
int walk_part(struct dir_walk *w, struct slice top) KV_MUSTCHECK;

#endif /* KV_DIR_WALK_H */
