/* cutover_status.c: finds a route's cutover, and keeps the lists of keys in its
 * status. Nothing here starts or ends anything. */
#include <stdio.h>

#include "agent/cutover/cutover_int.h"

const char *cutover_step_name(enum cutover_step step)
{
	static const char *const names[] = {"look", "freeze", "drain", "verify",
					    "switch"};

	PRE((size_t)step < KV_COUNT(names));
	return names[step];
}

const char *cutover_end_name(enum cutover_end end)
{
	static const char *const names[] = {"running", "looked", "done",
					    "aborted", "failed"};

	PRE((size_t)end < KV_COUNT(names));
	return names[end];
}

const char *cutover_kind_name(enum cutover_kind kind)
{
	static const char *const names[] = {"cutover", "failover", "rejoin",
					    "forget"};

	PRE((size_t)kind < KV_COUNT(names));
	return names[kind];
}

uint64_t cutover_now(const struct cutover *c)
{
	return sched_now(agent_sched(c->agent));
}

struct cutover *cutover_next(struct agent *a, const struct cutover *c)
{
	struct list *l = c == NULL ? a->cutovers.next : c->link.next;

	return l == &a->cutovers ? NULL
				 : kv_container_of(l, struct cutover, link);
}

struct cutover *cutover_named(struct agent *a, const char *name)
{
	struct cutover *c = cutover_next(a, NULL);

	while (c != NULL && strcmp(c->name, name) != 0) {
		c = cutover_next(a, c);
	}
	return c;
}

const struct cutover_status *cutover_status(struct agent *a, const char *name)
{
	struct cutover *c = cutover_named(a, name);

	if (c == NULL) {
		return NULL;
	}
	c->asked_ms = cutover_now(c);
	for (struct cutover *o = c->peer; o != c; o = o->peer) {
		o->asked_ms = c->asked_ms;
	}
	return &c->st;
}

const struct cutover_status *cutover_in_progress(struct agent *a,
						 const char *name)
{
	const struct cutover *c = cutover_named(a, name);

	return c != NULL && c->st.end == CUTOVER_RUNS && !c->st.order.dry_run
		   ? &c->st
		   : NULL;
}

/* ---- lists of keys ---- */

void cutover_clear_keys(struct cutover_keys *k)
{
	for (size_t i = 0; i < k->listed; i++) {
		kv_free((void *)k->key[i].p);
	}
	*k = (struct cutover_keys){0};
}

void cutover_add_key(struct cutover_keys *k, struct slice key, const char *kind)
{
	k->n++;
	if (k->listed < CUTOVER_LISTED) {
		k->key[k->listed] = slice_of(kv_memdup(key.p, key.n), key.n);
		k->kind[k->listed++] = kind;
	}
}

void cutover_unlist_key(struct cutover_keys *k, struct slice key)
{
	size_t i = 0;

	while (i < k->listed && !slice_eq(k->key[i], key)) {
		i++;
	}
	if (i < k->listed) {
		kv_free((void *)k->key[i].p);
		for (k->listed--; i < k->listed; i++) {
			k->key[i] = k->key[i + 1];
			k->kind[i] = k->kind[i + 1];
		}
	}
}

const char *cutover_name_keys(const struct cutover_keys *k, char *text,
			      size_t cap)
{
	char key[SLICE_PRINT_MAX];
	size_t used = 0;

	text[0] = '\0';
	for (size_t i = k->listed; i > 0 && k->listed - i < 3 && used < cap;
	     i--) {
		used += (size_t)snprintf(
		    text + used, cap - used, "%s%s", used == 0 ? "" : ", ",
		    slice_print(k->key[i - 1], key, sizeof key));
	}
	return text;
}
