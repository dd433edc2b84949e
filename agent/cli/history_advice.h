/* history_advice.h: the patterns and commands that `store history` prints. */
#ifndef KV_HISTORY_ADVICE_H
#define KV_HISTORY_ADVICE_H

#include "store/backup.h"

/* A printable pattern for --include that matches all keys that begin with these
 * bytes. Returns a new string. */
char *history_pattern(struct slice begin) KV_MUSTCHECK;

/* The parts of a restore command that are the same for a whole history. */
struct history_advice {
	char *view;   /* the file's URI, up to and including "at=" */
	char *target; /* the backup's source, quoted, with options; or TARGET */
};

void history_advice_init(struct history_advice *a, const struct store *file);
/* The command that brings back the keys that match and are missing, and leaves
 * all others alone. Returns a new string. */
char *history_advice_command(const struct history_advice *a,
			     const char *pattern,
			     uint64_t revision) KV_MUSTCHECK;
void history_advice_free(struct history_advice *a);

#endif /* KV_HISTORY_ADVICE_H */
