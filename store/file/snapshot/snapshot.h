/* snapshot.h: what `file:` becomes if its file is etcd's database: a view of
 * one revision (history.h).
 *
 *   bolt.c         pages and trees
 *   record.c       one change
 *   database.c     checks the file, and walks through its changes
 *   index.c        where each key's value is
 *   contents.c     loads the index; scan.c and history.c make the answers
 *   snapshot.c     the functions of the table, which run those on a worker
 *   other_files.c  backups that cannot be read */
#ifndef KV_SNAPSHOT_H
#define KV_SNAPSHOT_H

#include "store/internal/past.h"

#define SNAPSHOT_WATCH_SIZE sizeof(struct past_watch)

bool snapshot_is_file(const char *path);

/* Replaces st->impl, which must own nothing. */
int snapshot_open(struct store *st, struct kv_err *err) KV_MUSTCHECK;

/* The members of struct store_ops. */
int snapshot_scan(struct store *st, struct store_scan *req);
int snapshot_history(struct store *st, struct store_history *req);
int snapshot_changes(struct store_watch *w, struct store_next *req);
void snapshot_wanted(struct store_watch *w);
bool snapshot_confirm(struct store_watch *w);
void snapshot_unwatch(struct store_watch *w);
bool snapshot_is_loading(const struct store *st, unsigned *percent);
void snapshot_cancel(struct store *st, struct store_req *req);
void snapshot_close(struct store *st);

#endif /* KV_SNAPSHOT_H */
