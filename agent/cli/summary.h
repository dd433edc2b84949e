/* summary.h: what a copy has done, or how far it is, as text for people. Each
 * function writes into `buf` and cuts the text to `cap`. */
#ifndef KV_SUMMARY_H
#define KV_SUMMARY_H

#include "agent/route/route.h"

#define SUMMARY_MAX 256

/* "1 key", "12,034 keys". */
char *summary_count(char *buf, size_t cap, uint64_t n, const char *one,
		    const char *many);

/* How far a copy is: "1,200 of about 5,000 keys, 300 keys/s, 1.2 MB, 13 s
 * left". */
void summary_progress(const struct copy_progress *p, char *buf, size_t cap);

/* What a copy has done, as a sentence without its end: "Copied 12,034 keys (3.1
 * MB) in 4 s". */
void summary_copy(const struct copy_result *c, char *buf, size_t cap);

/* What the copy has found besides: "2 keys could not be copied; 1 conflict".
 * "": nothing. Returns the name of the list that `kvmirror status --list` shows
 * of the first of these, or NULL. `quarantine`: also name keys that could not
 * be copied. */
const char *summary_rest(const struct route_status *st, bool quarantine,
			 char *buf, size_t cap);

#endif /* KV_SUMMARY_H */
