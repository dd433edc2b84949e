/* progress.c: a route's checkpoint, the counts of its rows, and what `status`
 * shows of them.
 *
 * The counters are saved as one text, "puts=1 deletes=2 ...", and read by their
 * names. So counters can be added or removed without another schema. The
 * source's run, the hold, the replaced values, the doubt and the dropped
 * attributes follow them; a version that does not know these ignores them. The
 * text ends with "example KEY", where every version stops reading numbers. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "state/state_int.h"
#include "state/summary.h"

/* ---- the counters as text */

#define EXAMPLE "example "
#define PEAK "peak_" /* and a place in fuse_peaks */

/* The members of struct state_hold. Each is saved as hold_NAME unless it is 0.
 */
/* clang-format off */
#define HOLD_MAP(X) \
	X(known) X(reconciling) X(keys) X(replaced) X(cause) \
	X(needs_count) X(needs_percent) X(began_ms) X(saved)
/* clang-format on */
#define HOLD_NUMBERS (sizeof(struct state_hold) / sizeof(uint64_t))
/* Likewise, those of struct state_replaced, as replaced_NAME. */
#define REPLACED_MAP(X) \
	X(values)       \
	X(file_ms)      \
	X(file_values)  \
	X(rollback_ms) X(earlier_history) X(rollback_from_ms)
#define REPLACED_NUMBERS (sizeof(struct state_replaced) / sizeof(uint64_t))
/* Likewise, those of struct state_doubt, as doubt_NAME. */
#define DOUBT_MAP(X)        \
	X(known)            \
	X(cause)            \
	X(hold)             \
	X(overwrites)       \
	X(deletes)          \
	X(released)         \
	X(mark)             \
	X(mark_ms)          \
	X(mark_is_record)   \
	X(accepted_mark)    \
	X(accepted_mark_ms) \
	X(source) X(source_index) X(accepted_source) X(forgotten)
#define DOUBT_NUMBERS (sizeof(struct state_doubt) / sizeof(uint64_t))
/* The names of state_checkpoint.former, each with its place. */
#define FORMER_MAP(X)           \
	X(former_source, 0, 0)  \
	X(earlier_source, 0, 1) \
	X(former_target, 1, 0) X(earlier_target, 1, 1)

#define X(name, help) +sizeof(#name) + 22
static_assert(COUNTERS_MAX >
		  1 STATE_COUNTER_MAP(X) +
		      (5 + HOLD_NUMBERS) * (sizeof "hold_needs_percent" + 22) +
		      REPLACED_NUMBERS *
			  (sizeof "replaced_rollback_from_ms" + 22) +
		      DOUBT_NUMBERS * (sizeof "doubt_accepted_mark_ms" + 22) +
		      2 * STATE_FORMER * (sizeof "earlier_source" + 22) +
		      (1 + STATE_FUSE_OLDER) * (sizeof PEAK + 23) +
		      sizeof EXAMPLE + SLICE_PRINT_MAX,
	      "the counters fit");
#undef X

static char *print_peaks(const struct state_checkpoint *cp, char *p)
{
	for (size_t i = 0; i < KV_COUNT(cp->fuse_peaks); i++) {
		if (cp->fuse_peaks[i] != 0) {
			p += sprintf(p, PEAK "%zu=%" PRIu64 " ", i,
				     cp->fuse_peaks[i]);
		}
	}
	return p;
}

static void set_peak(struct state_checkpoint *cp, struct slice name,
		     uint64_t value)
{
	size_t i;

	if (name.n != strlen(PEAK) + 1 ||
	    !slice_starts(name, slice_str(PEAK))) {
		return;
	}
	i = (size_t)name.p[name.n - 1] - '0';
	if (i < KV_COUNT(cp->fuse_peaks)) {
		cp->fuse_peaks[i] = value;
	}
}

void counters_print(const struct state_checkpoint *cp, char text[COUNTERS_MAX])
{
	const struct state_dropped *d = &cp->dropped;
	char *p = text;

#define X(name, help) p += sprintf(p, #name "=%" PRIu64 " ", cp->counters.name);
	STATE_COUNTER_MAP(X)
#undef X
	if (cp->source_run != 0) {
		p += sprintf(p, "source_run=%" PRIu64 " ", cp->source_run);
	}
#define X(name)                                                                \
	if (cp->hold.name != 0) {                                              \
		p += sprintf(p, "hold_" #name "=%" PRIu64 " ", cp->hold.name); \
	}
	HOLD_MAP(X)
#undef X
#define X(name)                                                    \
	if (cp->replaced.name != 0) {                              \
		p += sprintf(p, "replaced_" #name "=%" PRIu64 " ", \
			     cp->replaced.name);                   \
	}
	REPLACED_MAP(X)
#undef X
#define X(name)                                                 \
	if (cp->doubt.name != 0) {                              \
		p += sprintf(p, "doubt_" #name "=%" PRIu64 " ", \
			     cp->doubt.name);                   \
	}
	DOUBT_MAP(X)
#undef X
#define X(name, side, age)                                                     \
	if (cp->former[side][age] != 0) {                                      \
		p += sprintf(p, #name "=%" PRIu64 " ", cp->former[side][age]); \
	}
	FORMER_MAP(X)
#undef X
	p = print_peaks(cp, p);
	if (cp->is_settings_pass && !cp->complete) {
		p += sprintf(p, "keeps_drift=1 ");
	}
	if (d->counted) {
		p += sprintf(p, "dropped=%" PRIu64 " ", d->n);
	}
	if (d->n > 0) {
		p += sprintf(p,
			     "dropped_more=%d dropped_attr=%" PRIu64 " " EXAMPLE
			     "%s ",
			     d->at_least, d->attr, d->key);
	}
	p[p > text ? -1 : 0] = '\0';
}

static void counter_set(struct state_checkpoint *cp, const char *name, size_t n,
			uint64_t value)
{
	struct slice given = slice_of(name, n);

	if (slice_eq(given, slice_str("source_run"))) {
		cp->source_run = value;
	} else if (slice_eq(given, slice_str("keeps_drift"))) {
		cp->is_settings_pass = value != 0;
	} else if (slice_eq(given, slice_str("dropped"))) {
		cp->dropped.counted = true;
		cp->dropped.n = value;
	} else if (slice_eq(given, slice_str("dropped_more"))) {
		cp->dropped.at_least = value != 0;
	} else if (slice_eq(given, slice_str("dropped_attr"))) {
		cp->dropped.attr = value;
	}
	set_peak(cp, given, value);

#define X(member, help)                            \
	if (slice_eq(given, slice_str(#member))) { \
		cp->counters.member = value;       \
		return;                            \
	}
	STATE_COUNTER_MAP(X)
#undef X
#define X(member)                                          \
	if (slice_eq(given, slice_str("hold_" #member))) { \
		cp->hold.member = value;                   \
	}
	HOLD_MAP(X)
#undef X
#define X(member)                                              \
	if (slice_eq(given, slice_str("replaced_" #member))) { \
		cp->replaced.member = value;                   \
	}
	REPLACED_MAP(X)
#undef X
#define X(member)                                           \
	if (slice_eq(given, slice_str("doubt_" #member))) { \
		cp->doubt.member = value;                   \
	}
	DOUBT_MAP(X)
#undef X
#define X(name, side, age)                       \
	if (slice_eq(given, slice_str(#name))) { \
		cp->former[side][age] = value;   \
	}
	FORMER_MAP(X)
#undef X
}

void counters_parse(const char *text, struct state_checkpoint *cp)
{
	while (*text != '\0') {
		size_t n = strcspn(text, "= ");
		char *end;

		if (strncmp(text, EXAMPLE, strlen(EXAMPLE)) == 0) {
			(void)snprintf(cp->dropped.key, sizeof cp->dropped.key,
				       "%s", text + strlen(EXAMPLE));
		}
		if (text[n] != '=') {
			return;
		}
		counter_set(cp, text, n, strtoull(text + n + 1, &end, 10));
		text = end + (*end == ' ' ? 1 : 0);
	}
}

/* ---- the checkpoint */

static uint64_t sum_text(const char *text)
{
	return sum_part(slice_str(text));
}

/* How `complete`, `exact` and `owners` are saved: 0 for an incomplete
 * checkpoint; else 1, and 1 more when it is exact, and 2 more with `owners`. */
static uint64_t complete_pack(const struct state_checkpoint *cp)
{
	return cp->complete ? 1U + cp->exact + 2U * cp->owners : 0;
}

static void complete_unpack(int64_t number, struct state_checkpoint *cp)
{
	cp->complete = number != 0;
	cp->exact = number == 2 || number == 4;
	cp->owners = number > 2;
}

#define FUSE_BYTES (8 * STATE_FUSE_OLDER)

/* The earlier periods of the fuse; no bytes when all are 0. */
static struct slice fuse_pack(const struct state_checkpoint *cp,
			      uint8_t bytes[FUSE_BYTES])
{
	struct pack b = {.p = bytes};
	uint64_t all = 0;

	for (size_t i = 0; i < STATE_FUSE_OLDER; i++) {
		pack_u64(&b, cp->fuse_older[i]);
		all |= cp->fuse_older[i];
	}
	return slice_of(bytes, all == 0 ? 0 : b.n);
}

static void fuse_unpack(struct slice bytes, struct state_checkpoint *cp)
{
	struct unpack b = {.p = bytes.p, .n = bytes.n};

	for (size_t i = 0; i < STATE_FUSE_OLDER && b.n > 0; i++) {
		cp->fuse_older[i] = unpack_u64(&b);
	}
}

/* What later schemas have added counts for the checksum only when it is not 0.
 * So the rows of older files stay valid. */
static int64_t checkpoint_sum(int64_t route, const struct state_checkpoint *cp,
			      const char *counters)
{
	uint8_t older[FUSE_BYTES];
	uint8_t bytes[88];
	struct pack b = {.p = bytes};
	struct slice fuse = fuse_pack(cp, older);

	pack_u64(&b, (uint64_t)route);
	pack_u64(&b, cp->index);
	pack_u64(&b, complete_pack(cp));
	pack_u64(&b, sum_text(cp->source_identity));
	pack_u64(&b, sum_text(cp->target_identity));
	pack_u64(&b, cp->source_index);
	pack_u64(&b, cp->target_index);
	pack_u64(&b, sum_text(counters));
	if (cp->fuse_since_ms != 0 || cp->fuse_deletes != 0) {
		pack_u64(&b, cp->fuse_since_ms);
		pack_u64(&b, cp->fuse_deletes);
	}
	if (fuse.n > 0) {
		pack_u64(&b, sum_part(fuse));
	}
	return sum_of(slice_of(b.p, b.n));
}

static void checkpoint_read(struct sql *q, int64_t route,
			    struct state_checkpoint *cp)
{
	char counters[4 * COUNTERS_MAX];
	bool saved = sql_get_int(q) != 0;
	int64_t sum;

	cp->index = sql_get_u64(q);
	complete_unpack(sql_get_int(q), cp);
	sql_get_text(q, cp->source_identity, sizeof cp->source_identity);
	sql_get_text(q, cp->target_identity, sizeof cp->target_identity);
	cp->source_index = sql_get_u64(q);
	cp->target_index = sql_get_u64(q);
	sql_get_text(q, counters, sizeof counters);
	sum = sql_get_int(q);
	cp->fuse_since_ms = sql_get_u64(q);
	cp->fuse_deletes = sql_get_u64(q);
	fuse_unpack(sql_get_blob(q), cp);
	if (!saved && sum == 0) {
		memset(cp, 0, sizeof *cp);
	} else if (!saved || sum != checkpoint_sum(route, cp, counters)) {
		sql_stop(q, KV_BROKEN, "a route's checkpoint");
	}
	counters_parse(counters, cp);
}

static void no_route(struct sql *q)
{
	sql_stop(q, KV_BROKEN, "a route without progress");
}

int state_checkpoint_load(struct state *st, int64_t route,
			  struct state_checkpoint *cp, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_CHECKPOINT_LOAD);

	memset(cp, 0, sizeof *cp);
	sql_int(&q, route);
	if (sql_next(&q)) {
		checkpoint_read(&q, route, cp);
	} else if (q.query.at_end) {
		no_route(&q);
	}
	return sql_close(&q, err);
}

int checkpoint_save(struct state *st, int64_t route,
		    const struct state_checkpoint *cp, struct kv_err *err)
{
	char counters[COUNTERS_MAX];
	uint8_t older[FUSE_BYTES];
	struct sql q = sql_open(st, SQL_CHECKPOINT_SAVE);

	PRE(memchr(cp->source_identity, 0, sizeof cp->source_identity));
	PRE(memchr(cp->target_identity, 0, sizeof cp->target_identity));
	counters_print(cp, counters);
	sql_u64(&q, cp->index);
	sql_u64(&q, complete_pack(cp));
	sql_text(&q, cp->source_identity);
	sql_text(&q, cp->target_identity);
	sql_u64(&q, cp->source_index);
	sql_u64(&q, cp->target_index);
	sql_text(&q, counters);
	sql_int(&q, checkpoint_sum(route, cp, counters));
	sql_u64(&q, cp->fuse_since_ms);
	sql_u64(&q, cp->fuse_deletes);
	sql_blob(&q, fuse_pack(cp, older));
	sql_int(&q, route);
	if (sql_run(&q) == 0) {
		no_route(&q);
	}
	return sql_close(&q, err);
}

/* ---- counts */

/* The counts as an array of numbers, in the order of their columns. */
enum {
	TALLY_FIRST = STATE_ROW_STALE + 3,
	TALLY_COLUMNS = TALLY_FIRST + 2 + STATE_CLASSES - 1 + 1
};

static void tally_numbers(struct tally *t, int64_t *numbers[TALLY_COLUMNS])
{
	size_t n = 0;

	for (int k = STATE_ROW_OWNED; k <= STATE_ROW_STALE; k++) {
		numbers[n++] = &t->rows[k];
	}
	numbers[n++] = &t->quarantine;
	numbers[n++] = &t->foreign;
	numbers[n++] = &t->last_conflict;
	numbers[n++] = &t->held;
	numbers[n++] = &t->hold;
	for (int c = STATE_CLASS_OTHER + 1; c < STATE_CLASSES; c++) {
		numbers[n++] = &t->classes[c];
	}
	numbers[n++] = &t->rows[STATE_ROW_LEFT];
	POST(n == TALLY_COLUMNS);
}

/* The counts have a checksum, as the fuse of inferred deletes relies on them.
 * Those behind the first TALLY_FIRST columns were added by later schemas. At
 * the end, columns that are 0 do not count, so that the rows of older files
 * stay valid. */
static int64_t tally_sum(int64_t route, int64_t *const numbers[TALLY_COLUMNS])
{
	uint8_t bytes[8 + 8 * TALLY_COLUMNS];
	struct pack b = {.p = bytes};
	size_t n = TALLY_COLUMNS;

	while (n > TALLY_FIRST && *numbers[n - 1] == 0) {
		n--;
	}
	pack_u64(&b, (uint64_t)route);
	for (size_t i = 0; i < n; i++) {
		pack_u64(&b, (uint64_t)*numbers[i]);
	}
	return sum_of(slice_of(b.p, b.n));
}

int progress_add(struct state *st, int64_t route, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_PROGRESS_ADD);
	struct tally zero = {0};
	int64_t *numbers[TALLY_COLUMNS];

	tally_numbers(&zero, numbers);
	sql_int(&q, route);
	sql_int(&q, tally_sum(route, numbers));
	(void)sql_run(&q);
	return sql_close(&q, err);
}

int tally_get(struct state *st, int64_t route, struct tally *t,
	      struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_TALLY_GET);
	int64_t *numbers[TALLY_COLUMNS];

	memset(t, 0, sizeof *t);
	tally_numbers(t, numbers);
	sql_int(&q, route);
	if (sql_next(&q)) {
		for (size_t i = 0; i < TALLY_COLUMNS; i++) {
			*numbers[i] = sql_get_int(&q);
		}
		if (sql_get_int(&q) != tally_sum(route, numbers)) {
			sql_stop(&q, KV_BROKEN, "a route's counts");
		}
	} else if (q.query.at_end) {
		no_route(&q);
	}
	return sql_close(&q, err);
}

static int tally_set(struct state *st, int64_t route,
		     int64_t *const numbers[TALLY_COLUMNS], struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_TALLY_SET);

	for (size_t i = 0; i < TALLY_COLUMNS; i++) {
		sql_int(&q, *numbers[i]);
	}
	sql_int(&q, tally_sum(route, numbers));
	sql_int(&q, route);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

int tally_add(struct state *st, int64_t route, struct tally *t,
	      struct kv_err *err)
{
	struct tally now;
	int64_t *more[TALLY_COLUMNS];
	int64_t *sums[TALLY_COLUMNS];
	int64_t any = 0;
	int status;

	tally_numbers(t, more);
	tally_numbers(&now, sums);
	for (size_t i = 0; i < TALLY_COLUMNS; i++) {
		any |= *more[i];
	}
	if (any == 0) {
		return KV_OK;
	}
	status = tally_get(st, route, &now, err);
	for (size_t i = 0; i < TALLY_COLUMNS; i++) {
		*sums[i] += *more[i];
	}
	return status == KV_OK ? tally_set(st, route, sums, err) : status;
}

static uint64_t count_of(int64_t n)
{
	return n < 0 ? 0 : (uint64_t)n;
}

uint64_t hold_id(const struct tally *t)
{
	return count_of(t->hold) + 1;
}

static uint64_t keys_of(const struct tally *t)
{
	return count_of(t->rows[STATE_ROW_OWNED] + t->rows[STATE_ROW_YIELDED] +
			t->rows[STATE_ROW_STALE]);
}

int state_ledger_count(struct state *st, int64_t route, uint64_t *n,
		       struct kv_err *err)
{
	struct tally t;
	int status = tally_get(st, route, &t, err);

	*n = keys_of(&t);
	return status;
}

int state_count_lists(struct state *st, int64_t route,
		      struct state_list_counts *counts, struct kv_err *err)
{
	struct tally t;
	int status = tally_get(st, route, &t, err);

	counts->quarantine = count_of(t.quarantine);
	counts->classes[STATE_CLASS_OTHER] = counts->quarantine;
	for (int c = STATE_CLASS_OTHER + 1; c < STATE_CLASSES; c++) {
		counts->classes[c] = count_of(t.classes[c]);
		counts->classes[STATE_CLASS_OTHER] -= KV_MIN(
		    counts->classes[c], counts->classes[STATE_CLASS_OTHER]);
	}
	counts->foreign = count_of(t.foreign);
	counts->yielded = count_of(t.rows[STATE_ROW_YIELDED]);
	counts->left = count_of(t.rows[STATE_ROW_LEFT]);
	counts->held = count_of(t.held);
	counts->hold = t.held > 0 ? hold_id(&t) : 0;
	counts->keys = keys_of(&t);
	counts->overridden = 0;
	if (status == KV_OK && counts->yielded > 0) {
		status = overridden_count(st, route, &counts->overridden, err);
	}
	return status;
}

int state_details(struct state *st, int64_t route, struct state_details *out,
		  struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_DETAILS);

	*out = (struct state_details){0};
	sql_int(&q, route);
	if (sql_next(&q)) {
		out->intents = count_of(sql_get_int(&q));
		out->leased = count_of(sql_get_int(&q));
	}
	return sql_close(&q, err);
}

/* ---- what `status` shows */

static int live_save(struct state *st, int64_t route,
		     const struct state_live *live, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_LIVE_SAVE);

	sql_int(&q, route);
	sql_text(&q, live->phase);
	sql_u64(&q, live->seen);
	sql_u64(&q, live->applied);
	sql_text(&q, live->held);
	sql_text(&q, live->error);
	sql_u64(&q, live->wall_ms);
	sql_u64(&q, live->lag_ms);
	sql_int(&q, live->error_side);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

int state_live_save(struct state *st, int64_t route,
		    const struct state_live *live, struct kv_err *err)
{
	int status = state_check_place(st, err);

	if (status == KV_OK) {
		status = live_save(st, route, live, err);
	}
	place_show_trouble(st, status);
	return status;
}

int state_live_forget(struct state *st, struct kv_err *err)
{
	return sql_exec(st,
			"DELETE FROM live WHERE route < 0;"
			"UPDATE live SET phase = '', seen = 0, applied = 0,"
			" held = '', error = '' WHERE route NOT IN (SELECT id"
			" FROM route JOIN stamp USING(name) WHERE exact);",
			err);
}

static void live_read(struct sql *q, struct state_live *live)
{
	sql_get_text(q, live->phase, sizeof live->phase);
	live->seen = sql_get_u64(q);
	live->applied = sql_get_u64(q);
	sql_get_text(q, live->held, sizeof live->held);
	sql_get_text(q, live->error, sizeof live->error);
	live->wall_ms = sql_get_u64(q);
	live->lag_ms = sql_get_u64(q);
	live->error_side = (unsigned)sql_get_int(q) & STATE_SIDES;
}

int64_t state_live_number(const char *name)
{
	return (int64_t)(sum_part(slice_str(name)) | (uint64_t)1 << 63);
}

int state_live_load(struct state *st, int64_t route, struct state_live *live,
		    struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_LIVE_LOAD);

	memset(live, 0, sizeof *live);
	sql_int(&q, route);
	if (sql_next(&q)) {
		live_read(&q, live);
	}
	return sql_close(&q, err);
}

static void summary_read(struct sql *q, struct arena *arena, void *row)
{
	struct state_summary *s = row;
	struct tally t = {0};

	s->route = sql_get_int(q);
	s->name = sql_get_string(q, arena);
	s->stores = sql_get_string(q, arena);
	s->filters = sql_get_string(q, arena);
	s->keys = count_of(sql_get_int(q));
	s->quarantine = count_of(sql_get_int(q));
	s->foreign = count_of(sql_get_int(q));
	s->held = count_of(sql_get_int(q));
	t.hold = sql_get_int(q);
	s->hold = hold_id(&t);
	s->intents = count_of(sql_get_int(q));
	s->leased = count_of(sql_get_int(q));
	live_read(q, &s->live);
}

/* Reads what has a table of its own. */
static int summary_complete(struct state *st, struct state_summary *s,
			    struct kv_err *err)
{
	int status = state_checkpoint_load(st, s->route, &s->checkpoint, err);

	if (s->checkpoint.doubt.hold != 0) {
		s->hold = s->checkpoint.doubt.hold;
	} else if (s->held == 0 || !s->checkpoint.complete) {
		s->hold = 0;
	}
	return status == KV_OK ? state_orders_load(st, s->name, &s->orders, err)
			       : status;
}

/* `name` NULL: all routes. */
static int summaries(struct state *st, const char *name, struct arena *arena,
		     struct state_summary **routes, size_t *n,
		     struct kv_err *err)
{
	struct sql q = sql_open(st, name == NULL ? SQL_SUMMARIES : SQL_SUMMARY);
	int status;

	if (name != NULL) {
		sql_text(&q, name);
	}
	status = sql_rows(&q, arena, sizeof **routes, summary_read,
			  (void **)routes, n, err);
	for (size_t i = 0; status == KV_OK && i < *n; i++) {
		status = summary_complete(st, &(*routes)[i], err);
	}
	return status;
}

int state_summaries(struct state *st, struct arena *arena,
		    struct state_summary **routes, size_t *n,
		    struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);

	*routes = NULL;
	*n = 0;
	if (status != KV_OK) {
		return status;
	}
	return tx_end(st, summaries(st, NULL, arena, routes, n, err), err);
}

int state_summary_of(struct state *st, const char *name, struct arena *arena,
		     struct state_summary **route, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);
	size_t n = 0;

	*route = NULL;
	if (status != KV_OK) {
		return status;
	}
	return tx_end(st, summaries(st, name, arena, route, &n, err), err);
}
