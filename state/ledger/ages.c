/* ages.c: picks rows of different ages from the ledger. The ages are divided
 * into classes that get wider with the age, and each class gives its newest
 * row. */
#include "state/state_int.h"

#define CLASSES_A_DOUBLING ((size_t)4)
#define CLASSES (64 * CLASSES_A_DOUBLING)

struct pick {
	uint64_t index; /* 0: the class has no row */
	void *key;
	size_t n, cap;
};

static size_t class_of(uint64_t age)
{
	size_t doublings = 0;

	while (age >= 2 * CLASSES_A_DOUBLING) {
		age /= 2;
		doublings++;
	}
	return doublings * CLASSES_A_DOUBLING + age;
}

static int pick_keys(struct state *st, int64_t route, uint64_t newest,
		     struct pick picks[CLASSES], struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_LEDGER_INDEXES);

	sql_int(&q, route);
	while (sql_next(&q)) {
		uint64_t index = sql_get_u64(&q);
		struct pick *p =
		    &picks[class_of(newest - KV_MIN(index, newest))];
		struct slice key = sql_get_blob(&q);

		if (index > p->index && key.n > 0) {
			mem_grow(&p->key, &p->cap, key.n, 1);
			memcpy(p->key, key.p, key.n);
			p->n = key.n;
			p->index = index;
		}
	}
	return sql_close(&q, err);
}

int state_ledger_ages(struct state *st, int64_t route, uint64_t newest,
		      struct arena *arena, struct state_row **rows,
		      size_t *found, struct kv_err *err)
{
	struct pick picks[CLASSES] = {{0}};
	struct slice keys[CLASSES];
	int status = tx_begin(st, SQL_BEGIN_READ, err);

	*rows = NULL;
	*found = 0;
	if (status != KV_OK) {
		return status;
	}
	status = pick_keys(st, route, newest, picks, err);
	for (size_t i = 0; i < CLASSES; i++) {
		if (status == KV_OK && picks[i].index != 0) {
			keys[(*found)++] = slice_dup(
			    arena, slice_of(picks[i].key, picks[i].n));
		}
		kv_free(picks[i].key);
	}
	if (*found > 0) {
		*rows = arena_alloc(arena, *found * sizeof **rows);
		status = ledger_read(st, route, keys, *found, *rows, err);
	}
	return tx_end(st, status, err);
}
