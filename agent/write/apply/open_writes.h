/* open_writes.h: writes whose answer was lost. */
#ifndef KV_OPEN_WRITES_H
#define KV_OPEN_WRITES_H

#include "agent/context/env.h"

/* An open put is a put of ours whose answer was lost. It may still reach the
 * target until the target's write_timeout_ms have passed. What it does then
 * depends on its guard:
 *
 *   guard of the put      the key meanwhile          the put, when it lands
 *   the key's version     changed or deleted         fails
 *   the key's version     untouched                  is done; READ waits for it
 *   the key's absence     there                      fails
 *   the key's absence     deleted                    brings the key back
 *
 * The last case would undo a delete. That is why a delete waits until every
 * open put of its key that was guarded by absence has expired; and a key that
 * is found deleted is read again at that time.
 *
 * The end of a lease deletes a key too, so a leased put waits in the same way.
 * On the route's session, it does not wait for an open put that is leased too,
 * because that one fails once the session has ended.
 *
 * After a crash the open intents tell which puts may be open. A `versioned`
 * intent is harmless. So is one that is the only one of its key if the target
 * shows its value: each try saves an intent of its own, so there was no second
 * put. Intents of an older kvmirror do not name their guard and count as
 * guarded by absence. */

/* Call this when the answer to a write is lost: sets env->open.lands_until_ms.
 */
void env_note_write_may_land(struct route_env *env);

/* Notes that an open put, guarded by the key's absence, may land until
 * env->open.lands_until_ms. */
void env_open_put_add(struct route_env *env, struct slice key, bool is_leased);
/* Until when such a put of the key may land; 0: there is none. */
uint64_t env_open_put_until(struct route_env *env, struct slice key);
/* The same for the open puts without a lease. */
uint64_t env_open_unleased_put_until(struct route_env *env, struct slice key);

/* Keeps a batch of intents open until that time. */
void env_open_intent_add(struct route_env *env, int64_t id, uint64_t until_ms);
/* For `until_ms`: they are never due. See unchecked.h. */
#define OPEN_UNTIL_CHECKED UINT64_MAX
/* Forgets all such intents, because somebody else ends them. */
void env_open_intents_disown(struct route_env *env);
/* Fills in at most `most` intents whose time has come, and returns how many.
 * They stay noted until env_open_intents_drop, which the caller calls when the
 * state has closed them. */
size_t env_open_intents_due(const struct route_env *env, int64_t *ids,
			    size_t most);
void env_open_intents_drop(struct route_env *env, const int64_t *ids, size_t n);

/* For a pair. The reverse route writes this route's source. When the answer to
 * such a write is lost, the reverse route reads the key, and calls this with
 * what it found: at `index` the key was there, or `absent`. Older changes of
 * the key must then be ignored: one of them may be that very write, and not
 * somebody's change. */
void env_overtaken_add(struct route_env *env, struct slice source_key,
		       uint64_t index, bool absent);
/* The source has another history: forgets all of them. */
void env_overtaken_clear(struct route_env *env);
/* Is a change of the source key at `index` one of these older changes? */
bool env_is_overtaken(const struct route_env *env, struct slice source_key,
		      uint64_t index, bool is_delete);

#endif /* KV_OPEN_WRITES_H */
