/* record_log.h: the inside of a recorder. */
#ifndef KV_STATE_RECORD_LOG_H
#define KV_STATE_RECORD_LOG_H

#include "state/record/record_code.h"

struct state_recorder {
	const char *name;
	int64_t route;	   /* whose changes go into `log`; 0: a base is due */
	struct coder log;  /* the changes that were not taken yet */
	size_t committed;  /* the bytes of `log` that a rollback leaves */
	struct list in_tx; /* in state.recorded */
	bool has_news;	   /* `log` has more than routine */
	bool took_intents; /* the last segment has open ones */
	/* Checksums of what was taken last. */
	uint64_t settings, news, routine, position;
};

/* Drops the log, and records nothing until the next base. */
void record_detach(struct state *st, struct state_recorder *r);

#endif /* KV_STATE_RECORD_LOG_H */
