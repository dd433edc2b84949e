/* restore_place.h: refuses a restore that would put a backup below the place
 * that it came from.
 *
 * A backup of /app with `prefix=/app` in the file's URI has the key /app/x. A
 * restore to /app that leaves that option out would write /app/app/x. So
 * would a restore to /app from a backup of the whole store. See nesting.h. */
#ifndef KV_UPKEEP_RESTORE_PLACE_H
#define KV_UPKEEP_RESTORE_PLACE_H

#include "store/internal/backup.h"

/* KV_BAD_ARGUMENT: the text says what to add to the command. It reads the
 * source if that is a file that can be a backup. A file that it cannot
 * read passes: the caller reports that when it reads the keys. */
int restore_check_place(const struct store *source, const struct store *target,
			struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_UPKEEP_RESTORE_PLACE_H */
