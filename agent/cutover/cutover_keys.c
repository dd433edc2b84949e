/* cutover_keys.c: keeps the short lists of keys that reports show. */
#include "agent/cutover/cutover_keys.h"

#include <stdio.h>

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
