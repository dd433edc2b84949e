/* unwritten.h: finds out whether git would ignore a file that the folder lacks,
 * such as one that only a CI job renders.
 *
 * Only a target's keys suggest such names, so the loop asks, and not the
 * worker. It has its own view of the repository for that. */
#ifndef KV_DIR_UNWRITTEN_H
#define KV_DIR_UNWRITTEN_H

#include "store/dir/busy.h"
#include "store/dir/ignored.h"

/* All zeros: nothing is ignored. */
struct unwritten {
	struct folder folder;
	struct busy busy; /* waits for nothing */
	struct ignored ignored;
	bool is_current;
};

/* Borrows the path of `f`. */
void unwritten_init(struct unwritten *u, const struct folder *f,
		    struct slice prefix);
void unwritten_free(struct unwritten *u);
/* The patterns are read anew for the next question. */
void unwritten_forget(struct unwritten *u);

/* `name` is a file's stored key, with its extension. True also if git cannot be
 * asked. */
bool unwritten_is_ignored(struct unwritten *u, struct slice name);

#endif /* KV_DIR_UNWRITTEN_H */
