/* diff_out.h: prints what `diff` finds in one route: a line for each key that
 * differs and, on a terminal, the totals. */
#ifndef KV_DIFF_OUT_H
#define KV_DIFF_OUT_H

#include "agent/cli/out.h"
#include "agent/read/diff.h"

struct diff_out {
	struct out *out;
	bool json;
	const char *route; /* its name in the file, or NULL */
	bool names_route;  /* in text, too */
	uint64_t differing, unreadable;
	uint64_t lacking_acls; /* they count in `differing` too */
};

/* Prints the line of one key, and counts it. */
void diff_out_line(struct diff_out *o, const struct diff_entry *e);
/* Prints the totals on standard error, if that is a terminal. */
void diff_out_sum(const struct diff_out *o, uint64_t equal);

#endif /* KV_DIFF_OUT_H */
