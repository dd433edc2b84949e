/* duo_revived.c: deleted keys that a restore brings back must not reach the
 * intact store.
 *
 *   restored store    such a key
 *   not preferred     is never copied, and is deleted only after a release
 *   preferred         under `rollback: hold`, is not copied until the doubt has
 *                     ended
 *
 * Both rules end when a user changes the key. */
#include "duo.h"

#define KEY(k) (int)(k)->name.n, (const char *)(k)->name.p

/* Has kvmirror copied the last change of the key with this delete? */
static bool is_last_change(const struct duo *d, size_t route,
			   const struct state_deleted *deleted)
{
	const struct fake_key *from =
	    fake_find(&d->worlds[route], deleted->key);
	const struct fake_key *to =
	    fake_find(&d->worlds[1 - route], deleted->key);

	if (from == NULL || to == NULL || fake_now(from)->present ||
	    fake_now(to)->present) {
		return false;
	}
	return fake_now(from)->index <= deleted->source_index &&
	       fake_now(to)->writer != FAKE_OWNER;
}

void duo_revived_saved(struct duo *d, size_t route,
		       const struct state_commit *c)
{
	bool accepts_restore = route == duo_preferred(d) &&
			       c->checkpoint != NULL &&
			       c->checkpoint->doubt.accepted_source != 0;

	for (size_t i = 0; i < c->n_deleted; i++) {
		if (is_last_change(d, route, &c->deleted[i])) {
			duo_find(d, c->deleted[i].key)->fate = DUO_DELETED;
		}
	}
	for (size_t i = 0; accepts_restore && i < d->n_keys; i++) {
		if (d->keys[i].fate == DUO_DOUBTED) {
			d->keys[i].fate = DUO_ORDINARY;
		}
	}
}

void duo_revived_restored(struct duo *d, size_t side)
{
	for (struct duo_key *k = d->keys; k < d->keys + d->n_keys; k++) {
		if (k->fate == DUO_ORDINARY ||
		    !duo_now(&d->worlds[side], k->name).present) {
			continue;
		}
		if (duo_now(&d->worlds[1 - side], k->name).present) {
			k->fate = DUO_ORDINARY; /* neither store is intact */
		} else if (side == duo_preferred(d)) {
			k->fate = d->plan.holds ? DUO_DOUBTED : DUO_ORDINARY;
			d->counts->revived_at_preferred++;
		} else if (k->fate != DUO_RELEASED) {
			k->fate = DUO_WAITING;
			d->counts->revived_at_other++;
		}
	}
}

void duo_revived_released(struct duo *d)
{
	for (size_t i = 0; i < d->n_keys; i++) {
		if (d->keys[i].fate == DUO_WAITING) {
			d->keys[i].fate = DUO_RELEASED;
		}
	}
}

void duo_revived_wrote(struct duo *d, size_t side, struct duo_key *k)
{
	if (!duo_now(&d->worlds[side], k->name).present) {
		if (k->fate == DUO_WAITING) {
			run_fail("%.*s was deleted without a release", KEY(k));
		}
	} else if (k->fate == DUO_ORDINARY || k->fate == DUO_DELETED) {
		k->fate = DUO_ORDINARY;
	} else {
		run_fail("%.*s was deleted, and has come back to the %s",
			 KEY(k), d->worlds[side].name);
	}
}
