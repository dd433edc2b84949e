/* duo_order.c: which user had seen what, and what must not happen to it.
 *
 * Each revision of a key counts, for each side, the changes of that side's
 * users that it stands on: a user's change adds one to what he replaced. A
 * write of kvmirror at one side carries what some revision of the other side
 * stands on. From that follows which of two values is the newer one, or that
 * neither is: both sides changed.
 *
 *   what the write replaces      the write
 *   stands on less, or the same  fine
 *   stands on more               an older change won
 *   neither                      both changed: `prefer` names who wins
 *
 * Where kvmirror got no answer to a write, or was killed before it saved that,
 * it cannot know that what came after was put on top of it. So what counts is
 * what it knows: by a row that it saved, and while there are no faults by all
 * that it did.
 */
#include <stdlib.h>

#include "duo.h"

#define KEY(k) (int)(k)->name.n, (const char *)(k)->name.p

static struct duo_rev *last(struct duo_history *h)
{
	return &h->revs[h->n - 1];
}

/* An entry for each revision that the world has of the key. */
static struct duo_history *history(struct duo *d, struct duo_key *k,
				   size_t side)
{
	const struct fake_key *fk = fake_find(&d->worlds[side], k->name);
	struct duo_history *h = &k->history[side];
	size_t n = fk == NULL ? 1 : fk->n;

	while (h->n < n) {
		region_grow(d->region, (void **)&h->revs, &h->cap, h->n + 1,
			    sizeof *h->revs);
		h->revs[h->n] = h->n == 0 ? (struct duo_rev){.clock = {0}}
					  : h->revs[h->n - 1];
		h->revs[h->n].by_us = false;
		h->revs[h->n].ghost = false;
		h->revs[h->n].from = SIZE_MAX;
		h->n++;
	}
	return h;
}

static void merge(unsigned to[2], const unsigned from[2])
{
	to[0] = KV_MAX(to[0], from[0]);
	to[1] = KV_MAX(to[1], from[1]);
}

/* Does it stand on all of the other? */
static bool covers(const unsigned a[2], const unsigned b[2])
{
	return a[0] >= b[0] && a[1] >= b[1];
}

static bool is_newer(const unsigned a[2], const unsigned b[2])
{
	return covers(a, b) && !covers(b, a);
}

void duo_order_user(struct duo *d, size_t side, struct duo_key *k)
{
	struct duo_history *h = history(d, k, side);

	k->count[side]++;
	k->writes_allowed++;
	last(h)->clock[side] = k->count[side];
	last(h)->known[side] = k->count[side];
}

/* kvmirror knows that two revisions are one, so what stands on one of them
 * stands on both. */
static void join(struct duo *d, struct duo_key *k, const size_t at[2])
{
	unsigned clock[2] = {0, 0};
	unsigned known[2] = {0, 0};

	for (size_t i = 0; i < 2; i++) {
		struct duo_rev *r = &history(d, k, i)->revs[at[i]];

		merge(clock, r->clock);
		merge(known, r->known);
	}
	for (size_t i = 0; i < 2; i++) {
		struct duo_history *h = &k->history[i];

		for (size_t n = at[i]; n < h->n; n++) {
			merge(h->revs[n].clock, clock);
			merge(h->revs[n].known, known);
		}
	}
}

/* The revision of the other side that a write carried: of those with its value
 * the oldest that is no older than what the write replaces (its row says later
 * which one it was). */
static size_t find_carried(struct duo *d, struct duo_key *k, size_t from,
			   struct duo_value v, const struct duo_rev *over)
{
	const struct fake_key *fk = fake_find(&d->worlds[from], k->name);
	struct duo_history *h = history(d, k, from);
	size_t best = SIZE_MAX;

	for (size_t n = 0; fk != NULL && n < fk->n; n++) {
		struct duo_value had = {fk->revs[n].present, fk->revs[n].value};

		if (!duo_same(had, v)) {
			continue;
		}
		if (!is_newer(over->known, h->revs[n].known)) {
			return n;
		}
		best = n;
	}
	return best;
}

/* The newest revision with the value of that one: of equal values nobody knows
 * which was carried. */
static size_t newest_alike(const struct fake_key *fk, size_t n)
{
	struct duo_value v = {fk->revs[n].present, fk->revs[n].value};
	size_t i = fk->n - 1;

	while (i > n && !duo_same(v, (struct duo_value){fk->revs[i].present,
							fk->revs[i].value})) {
		i--;
	}
	return i;
}

/* Had the other side that value, too, between what both had last and what is
 * carried? Where an answer was lost, kvmirror takes it for what it wrote; and
 * what it did write there, and had not saved when it was killed, both had: who
 * came back to that since does not show. */
static bool looks_carried(const struct duo *d, const struct duo_key *k,
			  size_t from, size_t carried,
			  const struct duo_rev *over, struct duo_value was)
{
	const struct duo_rev *revs = k->history[from].revs;
	const struct fake_key *fk = fake_find(&d->worlds[from], k->name);

	if (d->strict || fk == NULL) {
		return false;
	}
	for (size_t n = newest_alike(fk, carried); n > 0; n--) {
		struct duo_value had = {fk->revs[n].present, fk->revs[n].value};

		if (duo_same(had, was) &&
		    (revs[n].clock[from] > over->known[from] ||
		     (revs[n].by_us && n > k->base_at[from]))) {
			return true;
		}
	}
	return false;
}

/* May kvmirror be wrong about which value is the newer one? */
static bool may_misjudge(struct duo *d, const struct duo_key *k, size_t to,
			 size_t from, const struct duo_rev *over,
			 struct duo_value was)
{
	return EXCUSED(d->counts, order_late_write, d->worlds[to].late) ||
	       EXCUSED(d->counts, order_over_ghost, over->ghost) ||
	       EXCUSED(d->counts, order_looks_copied,
		       looks_carried(d, k, 1 - to, from, over, was)) ||
	       EXCUSED(d->counts, order_state_lost, duo_past_is_lost(d, k));
}

/* Revision `from` of the other side has replaced `over`, whose value was `was`.
 */
static void judge(struct duo *d, const struct duo_key *k, size_t to,
		  size_t from, const struct duo_rev *over, struct duo_value was)
{
	const struct duo_rev *carried = &k->history[1 - to].revs[from];

	if (is_newer(over->known, carried->known)) {
		if (!may_misjudge(d, k, to, from, over, was)) {
			run_fail("%.*s: an older change won at the %s", KEY(k),
				 d->worlds[to].name);
		}
	} else if (!covers(carried->known, over->known)) {
		d->counts->clashes++;
		if (d->plan.prefer_left != (to == 1) &&
		    !EXCUSED(d->counts, order_changed_back,
			     duo_same(was, k->base)) &&
		    !may_misjudge(d, k, to, from, over, was)) {
			run_fail("%.*s: both sides had changed it, and the one "
				 "that is not preferred won at the %s",
				 KEY(k), d->worlds[to].name);
		}
	} else if (is_newer(over->clock, carried->clock)) {
		d->counts->excused_order_lost_answer++;
	}
}

/* The revision that kvmirror is about to replace. One of its own it recognizes,
 * as it noted what it was about to write: it stands on no more than what it was
 * made from. */
static struct duo_rev replaced(const struct duo_key *k, size_t side, size_t n)
{
	struct duo_rev r = k->history[side].revs[n];

	if (r.by_us && r.from != SIZE_MAX) {
		memcpy(r.known, k->history[1 - side].revs[r.from].known,
		       sizeof r.known);
	}
	return r;
}

/* The first revision of the key in the present era of that side; 0: none. */
static size_t restored(const struct fake_key *fk)
{
	size_t n = fk == NULL ? 0 : fk->n - 1;

	while (n > 0 && !fk->revs[n].start) {
		n--;
	}
	return n;
}

/* The revision that the backup of that world had, which revision `start` has
 * brought back. */
static size_t in_backup(const struct fake_world *w, const struct fake_key *fk,
			size_t start)
{
	size_t n = start - 1;

	while (!fk->revs[n].start && fk->revs[n].index > w->born) {
		n--;
	}
	return n;
}

/* One side lost what it had last, which was the same as on the other side: did
 * the older value win there although that side is preferred? */
static bool is_backup_over_newer(const struct duo *d, const struct duo_key *k,
				 size_t side, const struct duo_rev *over,
				 struct duo_value was)
{
	const struct fake_world *from = &d->worlds[1 - side];
	const struct fake_key *fk = fake_find(from, k->name);
	size_t start = restored(fk);
	struct duo_value lost;

	if (start == 0 || d->plan.prefer_left != (side == 0)) {
		return false;
	}
	/* A user may have written an earlier value again. The other side's copy
	 * of that value is then older than the backup. */
	if (is_newer(
		k->history[1 - side].revs[in_backup(from, fk, start)].clock,
		over->clock)) {
		return false;
	}
	lost = (struct duo_value){fk->revs[start - 1].present,
				  fk->revs[start - 1].value};
	/* Nobody has written it there since. */
	return fk->n - 1 == start && was.present && duo_same(was, lost) &&
	       !duo_same(duo_now(from, k->name), lost);
}

void duo_order_wrote(struct duo *d, size_t side, struct duo_key *k)
{
	const struct fake_key *fk = fake_find(&d->worlds[side], k->name);
	struct duo_history *h = history(d, k, side);
	struct duo_rev over = replaced(k, side, h->n - 2);
	struct duo_value was = {fk->revs[fk->n - 2].present,
				fk->revs[fk->n - 2].value};
	size_t from = find_carried(d, k, 1 - side,
				   duo_now(&d->worlds[side], k->name), &over);
	struct duo_rev carried;

	last(h)->by_us = true;
	if (is_backup_over_newer(d, k, side, &over, was) &&
	    !EXCUSED(d->counts, backup_at_both, d->was_restored[side]) &&
	    !EXCUSED(d->counts, backup_late_write, d->worlds[side].late) &&
	    !EXCUSED(d->counts, backup_older_state, k->has_older_rows)) {
		run_fail("%.*s: a restored backup won at the %s", KEY(k),
			 d->worlds[side].name);
	}
	if (from == SIZE_MAX) {
		run_fail("%.*s: the %s never had what was written", KEY(k),
			 d->worlds[1 - side].name);
		return;
	}
	carried = k->history[1 - side].revs[from];
	if (d->worlds[side].late && is_newer(over.clock, carried.clock)) {
		/* It came too late to be held back, and is like a user's; but
		 * kvmirror may still know it for its own, and not what it
		 * covered. */
		d->counts->excused_ghost++;
		last(h)->ghost = true;
		duo_order_user(d, side, k);
		if (!d->strict) {
			k->writes_allowed++; /* one for it, one for its copy */
		}
		return;
	}
	judge(d, k, side, from, &over, was);
	merge(last(h)->clock, carried.clock);
	last(h)->from = from;
	if (d->strict) {
		size_t at[2];

		at[side] = h->n - 1;
		at[1 - side] = from;
		join(d, k, at);
	}
}

/* The number of the newest revision that is of that index, or absent as of it;
 * SIZE_MAX: none. */
static size_t rev_at(const struct duo *d, const struct duo_key *k, size_t side,
		     uint64_t index, bool present)
{
	const struct fake_key *fk = fake_find(&d->worlds[side], k->name);

	for (size_t n = fk == NULL ? 0 : fk->n; n-- > 0;) {
		const struct fake_rev *r = &fk->revs[n];

		if (r->index <= index) {
			return r->present == present &&
				       (!present || r->index == index)
				   ? n
				   : SIZE_MAX;
		}
	}
	return fk == NULL && !present ? 0 : SIZE_MAX;
}

static size_t rev_of(const struct duo *d, const struct duo_key *k, size_t side,
		     const struct state_row *row)
{
	const struct fake_key *fk = fake_find(&d->worlds[side], k->name);

	for (size_t n = fk == NULL ? 0 : fk->n; n-- > 0;) {
		const struct fake_rev *r = &fk->revs[n];

		if (r->present && r->version.a == row->version_a &&
		    r->version.b == row->version_b) {
			return n;
		}
	}
	return SIZE_MAX;
}

/* What the rows say that both have. */
static void note_base(struct duo *d, struct duo_key *k, bool gone,
		      const size_t at[2])
{
	for (size_t i = 0; i < 2; i++) {
		k->base_at[i] = at[i] != SIZE_MAX ? at[i] : k->base_at[i];
	}
	if (gone) {
		k->base = (struct duo_value){false, slice_of(NULL, 0)};
		return;
	}
	for (size_t i = 0; i < 2; i++) {
		const struct fake_key *fk = fake_find(&d->worlds[i], k->name);

		if (at[i] != SIZE_MAX) {
			k->base =
			    (struct duo_value){true, fk->revs[at[i]].value};
		}
	}
}

void duo_order_saved(struct duo *d, size_t route, struct duo_key *k,
		     const struct state_row *row,
		     const struct state_row *reverse)
{
	size_t to = 1 - route;
	size_t at[2] = {SIZE_MAX, SIZE_MAX};
	bool gone = row->kind == STATE_ROW_GONE || row->kind == STATE_ROW_NONE;

	if (row->kind == STATE_ROW_OWNED) {
		at[route] = rev_at(d, k, route, row->source_index, true);
		at[to] = rev_of(d, k, to, row);
	} else if (gone && reverse != NULL) {
		at[route] = rev_at(d, k, route, row->source_index, false);
		at[to] = rev_at(d, k, to, reverse->source_index, false);
	}
	note_base(d, k, gone, at);
	if (at[0] != SIZE_MAX && at[1] != SIZE_MAX) {
		join(d, k, at);
		if (at[0] == k->history[0].n - 1 &&
		    at[1] == k->history[1].n - 1) {
			k->has_older_rows = false;
		}
	}
}

void duo_order_compared(struct duo *d, struct duo_key *k)
{
	size_t at[2] = {history(d, k, 0)->n - 1, history(d, k, 1)->n - 1};

	join(d, k, at);
}
