/* other_files.h: recognizes backups that `file:` cannot read, so that the error
 * can say what to do with them. */
#ifndef KV_OTHER_FILES_H
#define KV_OTHER_FILES_H

#include "store/base/slice.h"
#include "store/base/status.h"

#define RESCUE_PAGE "the manual's page reference/snapshots.md"

/* These fail with KV_BROKEN and KV_TAG_DOCUMENT, or return KV_OK. */

/* `text` is the file, or at least its first OTHER_HEAD_SIZE bytes. */
#define OTHER_HEAD_SIZE 512
int other_refuse_text(const char *path, struct slice text,
		      struct kv_err *err) KV_MUSTCHECK;
/* Reads only the start of a regular file, which may be too large to load. */
int other_refuse_file(const char *path, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_OTHER_FILES_H */
