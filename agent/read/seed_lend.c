/* seed_lend.c: lets the backlog write a key while the pass runs. The two never
 * work on the same key at the same time.
 *
 *   a b c d e f g h     The merge has reported a to e. c waits in a batch.
 *       |   |
 *       c  merge        a, b, d, e   are done: the backlog may write them
 *                       c            has to wait until its batch is saved
 *                       f, g, h      are lent: the backlog may write them, and
 *                                    they are noted in s->lent
 *
 * The pass may have pages with a lent key already, which are out of date after
 * that write. So when the merge comes to such a key, both stores are read again
 * (seed_key.c). That read waits while the backlog has the key in a batch.
 */
#include "agent/read/seed_int.h"

/* The most keys that are lent in one pass. Changes of other keys wait until the
 * merge has passed them. */
#define SEED_LENT_MAX 32768

static bool has_key(const struct batch *b, struct slice key)
{
	return b != NULL && batch_find(b, key) != NULL;
}

/* Does the pass have unsaved work on the key? */
static bool is_under_way(const struct seed *s, struct slice key)
{
	bool found = has_key(s->writes, key) || has_key(s->rows, key) ||
		     has_key(s->reads, key);

	for (const struct list *l = s->sealed.next; !found && l != &s->sealed;
	     l = l->next) {
		found =
		    has_key(kv_container_of(l, const struct batch, link), key);
	}
	for (uint32_t i = 0; !found && i < s->n_window; i++) {
		found = has_key(s->window[i]->batch, key);
	}
	for (size_t i = 0; !found && i < s->put.n; i++) {
		found = slice_eq(s->put.rows[i].key, key);
	}
	return found;
}

static bool merge_goes_on(const struct seed *s)
{
	return !seed_is_idle(s) && s->merge_state != SEED_MERGE_OVER &&
	       s->merge != NULL;
}

struct slice seed_lends_below(const struct seed *s)
{
	/* "0" sorts after all keys, which begin with "/". */
	return merge_goes_on(s) && s->lent.n >= SEED_LENT_MAX
		   ? merge_passed(s->merge)
		   : slice_str("0");
}

bool seed_lend(struct seed *s, struct slice key)
{
	if (s->stopped || s->state == SEED_ABORTING || is_under_way(s, key)) {
		return false;
	}
	if (!merge_goes_on(s) || slice_cmp(key, merge_passed(s->merge)) <= 0 ||
	    seed_has_lent(s, key)) {
		return true;
	}
	/* A name that the target cannot hold could not be read there. */
	if (s->lent.n >= SEED_LENT_MAX ||
	    store_check(s->env->target, key, 0, NULL) != KV_OK) {
		return false;
	}
	(void)key_table_add(&s->lent, key);
	return true;
}

bool seed_has_lent(const struct seed *s, struct slice key)
{
	return s->lent.n > 0 && key_table_has(&s->lent, key);
}

bool seed_waits_for_lent(struct seed *s, const struct batch *b)
{
	for (size_t i = 0; s->lent.n > 0 && i < b->n; i++) {
		if (b->items[i].step == ITEM_READ &&
		    s->is_borrowed(s, b->items[i].key)) {
			return true;
		}
	}
	return false;
}

void seed_given_back(struct seed *s)
{
	if (s->state == SEED_RUNNING && s->lent.n > 0) {
		seed_step_later(s);
	}
}

void seed_flush(struct seed *s)
{
	if (s->state == SEED_RUNNING && !s->stopped) {
		seed_seal(s, &s->writes);
		seed_seal(s, &s->rows);
		seed_seal(s, &s->reads);
		seed_step_later(s);
	}
}
