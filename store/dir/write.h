/* write.h: puts and deletes files. For the worker.
 *
 *   1. Each value goes into a temporary file, and these are synced together.
 *   2. For each operation: check the guard, then rename or unlink.
 *   3. The folders are synced together.
 *
 * So a name always has a whole value, also after a power cut, and nothing is
 * reported as done before it is on disk. Links are neither followed nor
 * replaced. An operation that fails does not stop the others.
 */
#ifndef KV_DIR_WRITE_H
#define KV_DIR_WRITE_H

#include "store/dir/folder.h"
#include "store/store_ops.h"

/* Sets req->err, and the status and version of each operation. */
void write_files(const struct store *st, struct folder *f,
		 struct store_write *req);

#endif /* KV_DIR_WRITE_H */
