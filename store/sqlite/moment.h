/* moment.h: the values of the options `at` and `history`. */
#ifndef KV_SQLITE_MOMENT_H
#define KV_SQLITE_MOMENT_H

#include "store/history.h"

/* The end of at=MOMENT.. */
#define MOMENT_ONWARD ".."

/* Removes MOMENT_ONWARD from the end of `at`. False: it is not there. */
bool moment_cut_onward(char *text);

/* Parses `at`: a time in RFC 3339, a duration before now_ms, or rN. Sets
 * out->revision if *by_revision, else out->time_ms. KV_BAD_ARGUMENT. */
int moment_parse(const char *text, uint64_t now_ms, struct store_moment *out,
		 bool *by_revision, struct kv_err *err) KV_MUSTCHECK;

/* Parses `history`: a duration, or "off", which gives 0. KV_BAD_ARGUMENT. */
int moment_parse_keep(const char *text, uint64_t *ms,
		      struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_SQLITE_MOMENT_H */
