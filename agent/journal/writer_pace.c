/* writer_pace.c: decides what a segment is worth, so that the journal costs the
 * target a bounded share of what the route's own writes cost. README.md has the
 * rules under "When a segment is written". */
#include "agent/journal/writer.h"

#include "store/internal/packing.h"

/* So many writes of the route pay for a segment, at least. */
#define PRICE_MIN 32
/* Writes that are saved up pay for at most so many segments. */
#define SAVED_SEGMENTS_MAX 4
/* The position settles this long after news, such as the end of a reconcile. */
#define AFTER_NEWS_MS 1000
#define PIECE_BYTES_MAX ((size_t)128 * 1024)
/* For the rest of a piece's write: its key and header, and the journal's head.
 */
#define PIECE_WRITE_ROOM ((size_t)4096)
#define PIECE_BYTES_MIN ((size_t)256)
#define ROW_BYTES 48 /* of a base, for each row, as a guess */
/* ZooKeeper lists at most 1 MB of names in one directory. */
#define PIECES_MAX 10000

/* ---- pieces ---- */

size_t journal_piece_bytes(const struct journal *j)
{
	const struct store_caps *caps = store_capabilities(j->place->store);
	size_t most = PIECE_BYTES_MAX;

	if (j->pace.piece_bytes != 0) {
		most = j->pace.piece_bytes;
	}
	if (store_retains_writes(j->place->store)) {
		most = KV_MIN(most, STORE_PACKED_BYTES - PIECE_WRITE_ROOM);
	}
	if (caps->max_bytes != 0) {
		most = KV_MIN(most, caps->max_bytes / 2);
	}
	if (caps->max_value > PIECE_FIXED) {
		most = KV_MIN(most, caps->max_value - PIECE_FIXED);
	}
	return most;
}

bool journal_halve_piece(struct journal *j)
{
	struct piece *p = &j->piece;
	size_t rest = p->bytes.n / 2;

	if (p->bytes.n < 2 * PIECE_BYTES_MIN) {
		return false;
	}
	p->bytes.n -= rest;
	p->tip.bytes -= rest;
	p->last = false;
	j->pace.piece_bytes = p->bytes.n;
	return true;
}

/* ---- segments ---- */

/* PIECES_MAX segments call for a base. At this price, the route has written
 * twice as many keys by then as that base has rows. */
static uint64_t price_of_segment(const struct journal *j)
{
	return KV_MAX(PRICE_MIN, 2 * j->pace.rows / PIECES_MAX);
}

void journal_pace_open(struct journal *j)
{
	j->pace.credit = SAVED_SEGMENTS_MAX * price_of_segment(j);
}

void journal_pace_write(struct journal *j)
{
	if (j->pace.credit < SAVED_SEGMENTS_MAX * price_of_segment(j)) {
		j->pace.credit++;
	}
}

void journal_pace_segment(struct journal *j, const struct state_segment *s)
{
	struct journal_pace *pace = &j->pace;
	uint64_t now_ms = sched_now(j->place->sched);

	if (s->news) {
		pace->all_after_ms = now_ms + AFTER_NEWS_MS;
	} else {
		pace->all_after_ms = now_ms + JOURNAL_SEGMENT_LATEST_MS;
		pace->credit -= KV_MIN(pace->credit, price_of_segment(j));
	}
	pace->rows = s->rows;
	pace->written_position = j->job.position;
}

void journal_note_position(struct journal *j, uint64_t index,
			   uint64_t resume_max)
{
	if (j != NULL) {
		j->pace.position = index;
		j->pace.resume_max = resume_max;
	}
}

/* Other trees of a busy source move the position of a route that writes
 * nothing. Would a new leader soon have to compare instead of resuming? */
static bool is_position_outdated(const struct journal_pace *pace)
{
	return pace->resume_max > 0 &&
	       pace->position > pace->written_position + pace->resume_max / 2;
}

/* Has the journal grown to twice of what a base would need? */
static bool is_overgrown(const struct journal *j)
{
	uint64_t base = KV_MAX(j->tip.base_bytes, j->pace.rows * ROW_BYTES);
	size_t piece = journal_piece_bytes(j);

	return j->tip.bytes > 2 * (base + piece) ||
	       j->tip.pieces > PIECES_MAX + base / piece;
}

/* A base takes long, so it is not begun while the route waits. */
enum state_take journal_what_to_take(const struct journal *j)
{
	if (j->needs_base) {
		return STATE_TAKE_BASE;
	}
	if (journal_is_awaited(j)) {
		return STATE_TAKE_ALL;
	}
	if (is_overgrown(j)) {
		return STATE_TAKE_BASE;
	}
	if (sched_now(j->place->sched) >= j->pace.all_after_ms ||
	    is_position_outdated(&j->pace)) {
		return STATE_TAKE_ALL;
	}
	if (j->pace.credit >= price_of_segment(j)) {
		return STATE_TAKE_ROUTINE;
	}
	return STATE_TAKE_NEWS;
}
