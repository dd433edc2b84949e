/* dir.h: the backend `dir:PATH`, a folder with one file for each key.
 *
 *   dir.c     the table, options and requests; scans and watches are relist.h's
 *   place     where the folder is
 *   names     the file name of a key
 *   folder    opens what is in the folder, and nothing else
 *   read      reads one key
 *   list      lists all keys
 *   write     puts and deletes
 *   notice    finds out that something may have changed
 */
#ifndef KV_DIR_H
#define KV_DIR_H

#include "store/store_ops.h"

extern const struct store_ops store_dir_ops;

#endif /* KV_DIR_H */
