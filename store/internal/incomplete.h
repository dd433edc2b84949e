/* incomplete.h: store_close() has no result, but closing an SQLite file writes
 * to it, and fails on a full disk. The program must not report success then. */
#ifndef KV_STORE_INCOMPLETE_H
#define KV_STORE_INCOMPLETE_H

/* For a backend, which logs the file and the reason itself. */
void store_note_incomplete_file(void);
/* Has any store of this process done that? */
bool store_has_left_incomplete_file(void);

#endif /* KV_STORE_INCOMPLETE_H */
