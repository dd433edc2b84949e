/* file.h: the backend `file:`, a source whose keys are in one document.
 *
 *   reader.c   waits until the file is complete, and reads its text
 *   keys.c     parses the text, and maps the document's names to keys
 *   file.c     the table; relist.h makes scans and watches from the keys
 *   snapshot/  what the store becomes if the file is etcd's database
 *
 * A key's version is a hash of its content, so a new file changes only the keys
 * that differ. While the file is invalid, missing or being written, every read
 * fails with KV_BROKEN and KV_TAG_DOCUMENT. */
#ifndef KV_FILE_H
#define KV_FILE_H

#include "store/store_ops.h"

extern const struct store_ops store_file_ops;

#endif /* KV_FILE_H */
