/* upgrade.h: converts what kvmirror stored up to 1.1: state files of schema 13,
 * and records of format 1. No other code knows these formats. */
#ifndef KV_STATE_UPGRADE_H
#define KV_STATE_UPGRADE_H

#include "state/record/record_code.h"

/* Converts a file that has taken all schema steps, in their transaction. A row
 * that was damaged before stays so. */
int upgrade_file(struct state *st, struct kv_err *err) KV_MUSTCHECK;

/* Like code_entry() and code_note() when they read. The entries before this one
 * must have been played, because a head is converted with the route's rows. */
int upgrade_entry(struct state *st, const struct state_replay *in,
		  struct coder *c, struct record_entry *e,
		  struct kv_err *err) KV_MUSTCHECK;
void upgrade_note(struct coder *c, struct record_note *x);

#endif /* KV_STATE_UPGRADE_H */
