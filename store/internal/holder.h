/* holder.h: for backends that store a lock as a key below ops->lock_dir. */
#ifndef KV_HOLDER_H
#define KV_HOLDER_H

#include "store/store.h"

/* Call this with store_lock_taken(). The lock stays taken for as long as the
 * key `name` in its directory keeps this index. A client that waits for the
 * lock then polls that key instead of trying again. */
void store_lock_note_holder(struct store_lock_req *req, struct slice name,
			    uint64_t index);

#endif /* KV_HOLDER_H */
