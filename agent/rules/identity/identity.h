/* identity.h: does a store still have the history that we know? The answer
 * comes from two identities of it (store_origin): the one that was saved, and
 * the one that the store reports now. Pure.
 *
 *   saved \ reported   ""       the same   another one
 *   ""                 same     -          same: it has become known
 *   "?", "??"          other    -          other
 *   any other          doubt    same       other
 *
 * A store reports "" while it holds nothing by which its history could be told
 * from another. If it had an identity before, its content is gone: everything
 * was deleted, or the store was wiped.
 *
 * No store reports "?" or "??". They are saved while the ledger still has rows
 * of an old history, and make the next start reconcile again. "??" means that
 * the history was only in doubt. */
#ifndef KV_IDENTITY_H
#define KV_IDENTITY_H

#include "store/store.h"

#define IDENTITY_UNSURE "?"
#define IDENTITY_DOUBTED "??"

enum identity_verdict { IDENTITY_SAME, IDENTITY_DOUBT, IDENTITY_OTHER };

/* Is it "?" or "??"? */
bool identity_is_unsure(const char *saved);

/* The table above. */
enum identity_verdict identity_judge(const char *saved, const char *reported);

/* Copies the reported identity to `saved` if none was known. True: it did. */
bool identity_learn(char saved[STORE_IDENTITY_MAX], const char *reported);

/* A number that stands for an identity, or for other bytes. It is never 0. */
uint64_t identity_hash(struct slice bytes);

#endif /* KV_IDENTITY_H */
