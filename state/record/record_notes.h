/* record_notes.h: what a replay makes of the notes that no segment covers. */
#ifndef KV_STATE_RECORD_NOTES_H
#define KV_STATE_RECORD_NOTES_H

#include "state/record/record_code.h"

/* Returns KV_BROKEN. */
int record_fail_unknown(const struct state_replay *in, struct kv_err *err);

/* Plays in->notes. The commits that settle notes are also written to `settled`,
 * as entries of a segment. */
int notes_play(struct state *st, int64_t route, const struct state_replay *in,
	       struct coder *settled, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_RECORD_NOTES_H */
