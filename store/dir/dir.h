/* dir.h: the backend `dir:PATH`, a folder with one file for each key.
 *
 *   dir.c     the table, options and requests; scans and watches are relist.h's
 *   place     where the folder is
 *   names     the file name of a key
 *   folder    opens what is in the folder, and nothing else
 *   shape     the options that say how files become keys
 *   read      reads one file
 *   expanded  keeps the files that were parsed
 *   excluded  keeps the files that a pattern or git leaves out
 *   ignored   finds out which files git ignores, from a `repository` and git/
 *   busy      waits for git, and for files that are being written
 *   lookup    reads one key
 *   list      lists keys: chooses what to `walk`, and delivers what was `found`
 *   write     puts and deletes
 *   notice    finds out that something has changed, and `events` says where
 */
#ifndef KV_DIR_H
#define KV_DIR_H

#include "store/store_ops.h"

extern const struct store_ops store_dir_ops;

#endif /* KV_DIR_H */
