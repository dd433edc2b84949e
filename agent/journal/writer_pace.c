/* writer_pace.c: decides when a leader copies its state to the target, and in
 * pieces of what size.
 *
 * The copy is the journal. It consists of a base, which has the whole state,
 * and of segments, which have the changes since then. Both are written in
 * pieces, one key for each.
 *
 * A segment after every change would fill an etcd five times as fast as the
 * data does, so most changes share a segment. Each write of the route earns one
 * credit, and a segment is written when there are enough credits for it.
 * "News" does not wait: a change such as a pause or an error, which a new
 * leader could not rebuild from the route's writes. README.md has all rules
 * under "When a segment is written". */
#include "agent/journal/writer.h"

#include "store/internal/packing.h"

/* The credits that a segment costs, unless the state is large. A higher number
 * loads the target less, but leaves more writes for a new leader to replay. */
#define WRITES_PER_SEGMENT_MIN 32
/* A route can save the credits for this many segments, and a new leader begins
 * with them. These segments are written without waiting for more writes, so the
 * number limits how many small ones follow a burst. */
#define CREDIT_SEGMENTS_MAX 4
/* This long after news, any change gets a segment without credits. The
 * checkpoint may still move just after news, such as the end of a full
 * comparison, and an idle route would otherwise not write it for an hour. */
#define AFTER_NEWS_MS 1000

/* Larger pieces would need fewer writes. This size is well below what etcd,
 * Consul and ZooKeeper accept by default. */
#define PIECE_BYTES_MAX ((size_t)128 * 1024)
/* Room for the rest of a piece's write: its key and header, and the key `head`,
 * which may be written with it. */
#define PIECE_WRITE_ROOM ((size_t)4096)
/* Halving stops here. If a server refuses even such a piece, its size is not
 * the reason. */
#define PIECE_BYTES_MIN ((size_t)256)
/* After this many pieces, a new base replaces them. All pieces are in one
 * directory, and ZooKeeper lists at most 1 MB of names. These take 300 KB,
 * which leaves room for the journal's other keys. */
#define PIECES_MAX 10000
/* A guess, to estimate the size of the next base. If it is too low, a growing
 * state is rewritten too often. If it is too high, old segments stay longer. */
#define BASE_BYTES_PER_ROW 48

/* ---- pieces ---- */

size_t journal_piece_bytes(const struct journal *j)
{
	const struct store_caps *caps = store_capabilities(j->place->store);
	size_t most = PIECE_BYTES_MAX;

	if (j->pace.piece_bytes != 0) {
		most = j->pace.piece_bytes;
	}
	if (store_capabilities(j->place->store)->retains_writes) {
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

/* A large state makes segments rarer, because every PIECES_MAX of them cause a
 * new base. By then, the route has written twice as many keys as that base has
 * rows, so the bases stay cheap compared with the data. */
static uint64_t writes_per_segment(const struct journal *j)
{
	return KV_MAX(WRITES_PER_SEGMENT_MIN, 2 * j->pace.rows / PIECES_MAX);
}

void journal_pace_open(struct journal *j)
{
	j->pace.credit = CREDIT_SEGMENTS_MAX * writes_per_segment(j);
}

void journal_pace_write(struct journal *j)
{
	if (j->pace.credit < CREDIT_SEGMENTS_MAX * writes_per_segment(j)) {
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
		pace->credit -= KV_MIN(pace->credit, writes_per_segment(j));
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

/* Changes outside the route's prefix advance its checkpoint too, but earn no
 * credits. A new leader can resume only if the journal's checkpoint is at most
 * resume_max behind the source, and must otherwise compare all keys. Writing
 * the checkpoint at half of that distance leaves the other half as a margin. */
static bool is_position_outdated(const struct journal_pace *pace)
{
	return pace->resume_max > 0 &&
	       pace->position > pace->written_position + pace->resume_max / 2;
}

/* Is the journal twice as large as a new base would be, or has it too many
 * pieces? The size of one piece is added, so that a tiny state is not rewritten
 * after every few segments. */
static bool is_worth_a_new_base(const struct journal *j)
{
	uint64_t base =
	    KV_MAX(j->tip.base_bytes, j->pace.rows * BASE_BYTES_PER_ROW);
	size_t piece = journal_piece_bytes(j);

	return j->tip.bytes > 2 * (base + piece) ||
	       j->tip.pieces > PIECES_MAX + base / piece;
}

/* A base takes long to write. While the route waits for a segment, a base is
 * therefore begun only if the journal cannot do without one. */
enum state_take journal_what_to_take(const struct journal *j)
{
	if (j->needs_base) {
		return STATE_TAKE_BASE;
	}
	if (journal_is_awaited(j)) {
		return STATE_TAKE_ALL;
	}
	if (is_worth_a_new_base(j)) {
		return STATE_TAKE_BASE;
	}
	if (sched_now(j->place->sched) >= j->pace.all_after_ms ||
	    is_position_outdated(&j->pace)) {
		return STATE_TAKE_ALL;
	}
	if (j->pace.credit >= writes_per_segment(j)) {
		return STATE_TAKE_ROUTINE;
	}
	return STATE_TAKE_NEWS;
}
