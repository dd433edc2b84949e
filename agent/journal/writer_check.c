/* writer_check.c: checks that the target still has the pieces that a leader has
 * written. See journal_check(). */
#include "agent/journal/writer.h"
#include "store/internal/poll.h"

#define CHECK_MAX 128U /* pieces that one check asks for */

static void check_ended(struct store_scan *scan)
{
	struct journal_check *c = scan->data;

	(void)scope_end(&c->work);
}

static void cancel_check(void *ctx)
{
	struct journal_check *c = ctx;

	store_cancel(&c->scan.req);
}

/* A restore takes away the pieces from some point on, and later ones may have
 * been written since. So each piece is asked for, together with the last one
 * that was found before. */
void journal_begin_check(struct journal *j)
{
	struct journal_check *c = &j->check;
	uint32_t most = store_capabilities(j->place->store)->max_ops;
	struct slice *keys;
	size_t n;

	PRE(!c->begun);
	if (c->at.term == 0) {
		c->at = (struct state_position){j->term, 1};
	}
	if (state_position_cmp(c->at, j->base) < 0) {
		c->at = j->base;
	}
	n = KV_MIN(j->tip.end.seq - c->at.seq + 1,
		   IN(1, most, CHECK_MAX) ? most : CHECK_MAX);
	arena_reset(&c->arena);
	keys = arena_alloc(&c->arena, n * sizeof *keys);
	for (size_t i = 0; i < n; i++) {
		struct state_position at = {j->term, c->at.seq + i};

		keys[i] = record_key(j->place->dir, KIND_PIECE, at, &c->arena);
	}
	c->scan = (struct store_scan){.keys = keys,
				      .n_keys = n,
				      .names_only = true,
				      .cb = check_ended,
				      .data = c};
	c->due = false;
	c->begun = true;
	scope_begin(&j->scope, &c->work, cancel_check, c);
	if (store_poll(j->place->store, &c->scan) != KV_OK) {
		check_ended(&c->scan);
	}
}

bool journal_conclude_check(struct journal *j)
{
	struct journal_check *c = &j->check;
	struct store_page *page = c->scan.page;
	/* Pieces before a newer base may have been swept meanwhile. */
	bool is_outdated = state_position_cmp(c->at, j->base) < 0;
	bool is_whole = true;

	c->begun = false;
	if (page != NULL && j->stage == JOURNAL_OPEN && !is_outdated) {
		c->at.seq += c->scan.n_keys - 1;
		is_whole = page->n >= c->scan.n_keys;
	}
	store_page_free(page);
	return is_whole;
}
