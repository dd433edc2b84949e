/* transactions.c: a client that makes transactions, and their check. */
#include "transactions.h"

#include <stdio.h>

#include "trace.h"

/* NULL: the store lacks the key at that index. */
static const struct slice *value_at(const struct fake_world *w,
				    struct slice name, uint64_t index)
{
	const struct fake_key *key = fake_find(w, name);
	const struct fake_rev *rev =
	    key == NULL ? NULL : fake_at(w, key, index);

	return rev != NULL && rev->present ? &rev->value : NULL;
}

static void put_new_value(struct fake_world *w, struct slice name)
{
	char text[32];

	(void)snprintf(text, sizeof text, "t%llu",
		       (unsigned long long)w->index);
	fake_put(w, name, slice_str(text), FAKE_OWNER);
}

/* Deletes the key, repeats its value, or gives it a new one. */
static void change_somehow(struct transactions *t,
			   const struct transaction_key *key)
{
	struct fake_world *w = t->source;
	const struct slice *old = value_at(w, key->name, w->index);
	bool may_delete =
	    !t->only_puts && (t->hands_over || key->fallback.n == 0);

	if (old != NULL && may_delete && sim_chance(t->rand, 1, 2)) {
		fake_delete(w, key->name, FAKE_OWNER);
	} else if (old != NULL && sim_chance(t->rand, 1, 3)) {
		fake_put(w, key->name, *old, FAKE_OWNER);
	} else {
		put_new_value(w, key->name);
	}
}

void transactions_make_one(struct transactions *t)
{
	size_t first = (size_t)sim_below(t->rand, t->n_keys);
	size_t n = (size_t)sim_range(t->rand, 2, t->most);
	struct fake_world *w = t->source;

	fake_begin(w);
	for (size_t i = 0; i < n; i++) {
		const struct transaction_key *key =
		    &t->keys[(first + i) % t->n_keys];

		if (i == 0) {
			put_new_value(w, key->name);
		} else {
			change_somehow(t, key);
		}
		trace("%s %llu: a transaction %s %.*s", w->name,
		      (unsigned long long)w->index,
		      value_at(w, key->name, w->index) ? "puts" : "deletes",
		      (int)key->name.n, (const char *)key->name.p);
		if (t->changed != NULL) {
			t->changed(w, key->name);
		}
	}
	fake_end(w);
}

static bool shows_key(const struct transactions *t,
		      const struct transaction_key *key, uint64_t index)
{
	const struct slice *value = value_at(t->source, key->name, index);
	const struct slice *copy =
	    value_at(t->target, key->name, t->target->index);

	if (value == NULL && t->never_deletes) {
		return true;
	}
	if (value == NULL && key->fallback.n > 0) {
		value = &key->fallback;
	}
	if (value == NULL || copy == NULL) {
		return value == copy;
	}
	return slice_eq(*value, *copy);
}

static bool shows_index(const struct transactions *t, uint64_t index)
{
	for (size_t i = 0; i < t->n_keys; i++) {
		if (!shows_key(t, &t->keys[i], index)) {
			return false;
		}
	}
	return true;
}

bool transactions_are_whole(struct transactions *t)
{
	if (t->shown == 0) {
		return true;
	}
	for (uint64_t index = t->shown; index <= t->source->index; index++) {
		if (shows_index(t, index)) {
			t->shown = index;
			return true;
		}
	}
	return false;
}
