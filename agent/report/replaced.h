/* replaced.h: what a status and the result of a command say about values that
 * were saved before they were replaced. */
#ifndef KV_REPORT_REPLACED_H
#define KV_REPORT_REPLACED_H

#include "agent/report/json.h"
#include "agent/write/replaced/bring_back.h"
#include "state/state.h"

struct report_replaced {
	uint64_t values; /* how many were saved, by any agent */
	const struct state_replaced *known;
	const char *state; /* what the files are named after, or NULL */
	const char *route;
	struct bring_back stores; /* its URIs are NULL if they are not known */
	bool has_ha; /* `known` may describe another agent's file */
	/* For the result of a single pass: when it began. Otherwise 0. */
	uint64_t pass_ms;
};

/* The member `replaced`: the count, and the files on this machine with the
 * commands that bring them back. null: no value was saved. */
json_t *report_replaced(const struct report_replaced *r) KV_MUSTCHECK;

#endif /* KV_REPORT_REPLACED_H */
