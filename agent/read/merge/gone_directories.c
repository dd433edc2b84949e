/* gone_directories.c: counts the directories that go with their children. */
#include "agent/read/merge/gone_directories.h"

static bool starts_with(struct slice key, const struct gone_candidate *c)
{
	struct kv_hash start;

	if (key.n <= c->length) {
		return false;
	}
	start = kv_hash(slice_of(key.p, c->length));
	return kv_hash_eq(&start, &c->name);
}

void gone_directories_add(struct gone_directories *g, struct slice key,
			  bool has_null_data)
{
	size_t kept = 0;

	for (size_t i = 0; i < g->n_candidates; i++) {
		struct gone_candidate c = g->candidates[i];

		if (!starts_with(key, &c)) {
			break;
		}
		if (key.p[c.length] == '/') {
			g->n++;
		} else {
			g->candidates[kept++] = c;
		}
	}
	if (has_null_data && kept < GONE_CANDIDATES) {
		g->candidates[kept++] = (struct gone_candidate){
		    .length = key.n, .name = kv_hash(key)};
	}
	g->n_candidates = kept;
}
