/* restore_place.h: refuses a restore that would put a backup below the place
 * that it came from.
 *
 * A backup of /app with `prefix=/app` in the file's URI has the key /app/x. A
 * restore to /app that leaves that option out would write /app/app/x. */
#ifndef KV_UPKEEP_RESTORE_PLACE_H
#define KV_UPKEEP_RESTORE_PLACE_H

#include "store/internal/backup.h"

/* KV_BAD_ARGUMENT: the text says what to add to the command. */
int restore_check_place(const struct store_peek *peek, const struct uri *file,
			const struct uri *target,
			struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_UPKEEP_RESTORE_PLACE_H */
