/* share.c: clients that several stores share; see share.h. */
#include "store/base/share.h"

#include <stdio.h>
#include <string.h>

#include "store/base/mem.h"

struct share_table {
	struct list all; /* struct share */
	unsigned holders;
	struct share_table *spare; /* or NULL */
};

struct share_table *share_table_new(void)
{
	struct share_table *t = kv_calloc(1, sizeof *t);

	if (t != NULL) {
		list_init(&t->all);
		t->holders = 1;
	}
	return t;
}

struct share_table *share_table_hold(struct share_table *t)
{
	t->holders++;
	return t;
}

void share_table_drop(struct share_table *t)
{
	PRE(t->holders > 0);
	if (--t->holders == 0) {
		while (list_pop_front(&t->all) != NULL) {
		}
		if (t->spare != NULL) {
			share_table_drop(t->spare);
		}
		kv_free(t);
	}
}

struct share_table *share_table_spare(struct share_table *t)
{
	if (t->spare == NULL) {
		t->spare = share_table_new();
	}
	return t->spare;
}

/* ---- keys ---------------------------------------------------------------- */

static void add_bytes(struct share_key *k, const char *p, size_t n)
{
	char *grown;
	size_t cap = KV_MAX(k->cap * 2, k->n + n);

	if (k->failed) {
		return;
	}
	if (k->n + n > k->cap) {
		/* The key may contain secrets, and realloc() could leave a copy
		 * of them in freed memory. */
		grown = kv_malloc(cap);
		if (grown == NULL) {
			k->failed = true;
			return;
		}
		if (k->n > 0) {
			memcpy(grown, k->p, k->n);
			explicit_bzero(k->p, k->n);
		}
		kv_free(k->p);
		k->p = grown;
		k->cap = cap;
	}
	memcpy(k->p + k->n, p, n);
	k->n += n;
}

void share_key_add(struct share_key *k, const char *part)
{
	/* NULL is stored as "-", a text as "+TEXT" with its NUL. So different
	 * parts never give the same key. */
	if (part == NULL) {
		add_bytes(k, "-", 1);
	} else {
		add_bytes(k, "+", 1);
		add_bytes(k, part, strlen(part) + 1);
	}
}

void share_key_num(struct share_key *k, uint64_t part)
{
	char text[24];

	(void)snprintf(text, sizeof text, "%llu", (unsigned long long)part);
	share_key_add(k, text);
}

void share_key_free(struct share_key *k)
{
	if (k->p != NULL) {
		explicit_bzero(k->p, k->n);
	}
	kv_free(k->p);
	memset(k, 0, sizeof *k);
}

/* ---- clients ------------------------------------------------------------- */

struct share *share_find(struct share_table *t, const struct share_key *k,
			 const void *home)
{
	struct list *l;

	PRE(k->n > 0 && !k->failed);
	for (l = t->all.next; l != &t->all; l = l->next) {
		struct share *s = kv_container_of(l, struct share, link);

		if (s->home == home && s->key_n == k->n &&
		    memcmp(s->key, k->p, k->n) == 0) {
			s->users++;
			return s;
		}
	}
	return NULL;
}

void share_add(struct share_table *t, struct share *s, struct share_key *k,
	       const void *home)
{
	PRE(k->n > 0 && !k->failed && s->users == 0);
	s->key = k->p;
	s->key_n = k->n;
	s->home = home;
	s->users = 1;
	list_init(&s->link);
	list_push_back(&t->all, &s->link);
	memset(k, 0, sizeof *k);
}

bool share_leave(struct share *s)
{
	PRE(s->users > 0);
	if (--s->users > 0) {
		return false;
	}
	list_remove(&s->link);
	explicit_bzero(s->key, s->key_n);
	kv_free(s->key);
	s->key = NULL;
	return true;
}
