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
	uint64_t hold_began_ms;	  /* 0: no deletes are held */
	uint64_t forgotten;	  /* see saved_file_is_forgotten() */
	bool has_failed_over;	  /* and the old store has yet to rejoin */
	bool has_ha; /* `known` may describe another agent's file */
	/* For the result of a single pass: when it began. Otherwise 0. */
	uint64_t pass_ms;
};

/* The member `replaced`: the count, and the files on this machine with the
 * commands that bring them back. null: no value was saved. */
json_t *report_replaced(const struct report_replaced *r) KV_MUSTCHECK;

/* After a switch, the agent lacks the checkpoint that says which files have a
 * rehearsal's values. So this command has FILE, for the user to choose. For
 * kv_free; NULL if the route has no files on this machine. */
char *report_command_after_switch(const struct report_replaced *r) KV_MUSTCHECK;

/* The entries of its `bring_back` that have what the source has lost, as a new
 * array. */
json_t *report_files_of_loss(const json_t *replaced) KV_MUSTCHECK;
/* The number of values in such entries. */
uint64_t report_count_values(const json_t *files);

#endif /* KV_REPORT_REPLACED_H */
