/* probe.h: asks one server the question of a reference.
 *
 *   probe_start --> store_scan --> store_identify --> done
 */
#ifndef KV_SURVEY_PROBE_H
#define KV_SURVEY_PROBE_H

#include "agent/survey/reference.h"

struct probe;

/* Asks a store of store_open_member(). Later `answer` is filled in, and `done`
 * is called; the probe is gone then. Until then, the arguments are borrowed.
 * NULL: it has failed at once, as `answer` and `err` say. */
struct probe *probe_start(struct store *member, const struct reference *ref,
			  struct agreement_answer *answer, struct kv_err *err,
			  void (*done)(void *ctx), void *ctx);
/* Ends a probe without `done`. It borrows nothing any more. */
void probe_abandon(struct probe *p);

#endif /* KV_SURVEY_PROBE_H */
