/* excuse.h: counts the cases that a check accepts although they look wrong. */
#ifndef EXCUSE_H
#define EXCUSE_H

#include <stdint.h>

static inline bool count_excuse(uint64_t *counter, bool applies)
{
	if (applies) {
		(*counter)++;
	}
	return applies;
}

/* Returns `applies`, and counts it in counts->excused_REASON. Ask only when the
 * check would otherwise fail, and stop at the first excuse that applies. */
#define EXCUSED(counts, reason, applies) \
	count_excuse(&(counts)->excused_##reason, applies)

#endif /* EXCUSE_H */
