/* state_copy.h: the contents of a state file. They are kept outside the agent's
 * memory, and so outlive a crash. Errors fail the run (trace.h). */
#ifndef STATE_COPY_H
#define STATE_COPY_H

#include "state/state.h"

struct state_copy {
	uint8_t *bytes; /* NULL: there is no file */
	size_t n;
};

/* Replaces the copy with what the next process would find in `st`. */
void state_copy_take(struct state_copy *copy, struct state *st);
void state_copy_clear(struct state_copy *copy);

static inline struct slice state_copy_bytes(const struct state_copy *copy)
{
	return slice_of(copy->bytes, copy->n);
}

/* A state in memory with these contents; NULL: the run has failed. */
struct state *state_copy_open(struct slice bytes);

#endif /* STATE_COPY_H */
