/* state_copy.c: keeps the contents of a state file across a simulated crash. */
#include "state_copy.h"

#include <stdlib.h>
#include <string.h>

#include "trace.h"

void state_copy_take(struct state_copy *copy, struct state *st)
{
	struct kv_err err = {0};
	uint8_t *bytes;
	size_t n;

	state_copy_clear(copy);
	if (state_dump(st, &bytes, &n, &err) != KV_OK) {
		run_fail("state_dump: %s", err.text);
		return;
	}
	*copy = (struct state_copy){.bytes = malloc(n), .n = n};
	if (copy->bytes == NULL) {
		abort();
	}
	memcpy(copy->bytes, bytes, n);
	kv_free(bytes);
}

struct state *state_copy_open(struct slice bytes)
{
	struct kv_err err = {0};
	struct state *st;

	if (state_from_dump(bytes.p, bytes.n, &st, &err) != KV_OK) {
		run_fail("state_from_dump: %s", err.text);
		return NULL;
	}
	return st;
}

void state_copy_clear(struct state_copy *copy)
{
	free(copy->bytes);
	*copy = (struct state_copy){0};
}
