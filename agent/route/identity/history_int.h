/* history_int.h: the parts of a check of the history (history_check.h).
 *
 *   history_check.c  reads both stores
 *   history_rows.c   chooses the keys
 *   history_judge.c  gives the verdict */
#ifndef KV_HISTORY_INT_H
#define KV_HISTORY_INT_H

#include "agent/route/identity/history_check.h"

enum { SOURCE, TARGET }; /* for history_check.read */

/* The work of history_check.job. */
void history_load_rows(struct worker_job *job);

/* Judges the newest keys as both stores have them now. True: the source's
 * newest key has to be read as of the checkpoint, for the second function. */
bool history_judge_present(struct history_check *c);
void history_judge_past(struct history_check *c);
bool history_version_implies_hash(const struct route_env *env,
				  const struct store *st);

#endif /* KV_HISTORY_INT_H */
