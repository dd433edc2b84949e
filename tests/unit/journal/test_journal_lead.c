/* test_journal_lead.c: take-overs with a journal or a state file that is
 * damaged, and a leader whose journal cannot be written. There is no route: the
 * test changes the state file itself. `sim --ha` has the crashes and outages.
 */
#include "agent/journal/lead.h"
#include "agent/journal/writer.h"
#include "state/commit.h"
#include "tests/unit/route/test_route_world.h"

#define DIR "/.kvmirror/ha/route"
#define TTL_MS 3000

/* Runs the simulation until the condition holds. */
#define AWAIT(condition)                                     \
	for (unsigned steps = 0; !(condition); steps++) {    \
		if (steps == STEPS_MAX) {                    \
			fail_msg("in vain: %s", #condition); \
		}                                            \
		step(world);                                 \
	}

struct agent {
	struct state *state;
	struct worker *worker;
	struct store *target, *meta;
	struct lead *lead;
};

static struct world *world;
static struct agent agents[3];
static struct agent *const a = &agents[0], *const b = &agents[1],
			   *const c = &agents[2];

/* ---- faults ---- */

static struct faults {
	bool stamp_load, stamp_save, take; /* of the state file */
	size_t most_bytes; /* of a value at the target; 0: any */
	int write;	   /* the target's answer, or KV_OK */
} faults;

typeof(state_stamp_load) __real_state_stamp_load, __wrap_state_stamp_load;
typeof(state_stamp_save) __real_state_stamp_save, __wrap_state_stamp_save;
typeof(state_record_take) __real_state_record_take, __wrap_state_record_take;

int __wrap_state_stamp_load(struct state *st, const char *name,
			    struct state_stamp *s, struct kv_err *err)
{
	if (faults.stamp_load) {
		return kv_fail(err, KV_BROKEN, "cannot load the stamp");
	}
	return __real_state_stamp_load(st, name, s, err);
}

int __wrap_state_stamp_save(struct state *st, const char *name,
			    const struct state_stamp *s, struct kv_err *err)
{
	if (faults.stamp_save) {
		return kv_fail(err, KV_NO_SPACE, "cannot save the stamp");
	}
	return __real_state_stamp_save(st, name, s, err);
}

int __wrap_state_record_take(struct state *st, struct state_recorder *r,
			     enum state_take what, uint64_t wall_ms,
			     struct state_segment *out, struct kv_err *err)
{
	if (faults.take) {
		return kv_fail(err, KV_NO_SPACE, "cannot take a segment");
	}
	return __real_state_record_take(st, r, what, wall_ms, out, err);
}

static int write_or_fail(struct store *st, struct store_write *req)
{
	if (faults.write != KV_OK) {
		return kv_fail(&req->err, faults.write, "cannot write");
	}
	if (IN(1, faults.most_bytes, req->ops[0].value.n)) {
		return kv_fail(&req->err, KV_TOO_LARGE, "too large");
	}
	return fake_store_ops.write(st, req);
}

static unsigned lock_tries;

static int count_lock(struct store *st, struct store_lock_req *req)
{
	lock_tries++;
	return fake_store_ops.lock(st, req);
}

/* ---- an agent ---- */

static void ignore(void *ctx KV_UNUSED)
{
}

static struct store *open_target(void)
{
	struct kv_err err = {0};
	struct store *st;

	assert_int_equal(store_open(&world->registry, &world->sched.base,
				    "fake://target:1", 0, &st, &err),
			 KV_OK);
	return st;
}

/* Opens a lead, with the state file and the target that the agent has. */
static void open_lead(struct agent *x, enum lead_mode mode)
{
	if (x->target == NULL) {
		x->target = open_target();
	}
	x->lead = lead_open(
	    &(struct lead_params){.place = {&world->sched.base, x->worker,
					    x->state, "route", x->meta, DIR},
				  .target = x->target,
				  .me = "me",
				  .ttl_ms = TTL_MS,
				  .mode = mode,
				  .changed = ignore});
}

static void begin(struct agent *x, enum lead_mode mode)
{
	open_lead(x, mode);
	lead_start(x->lead);
}

static void close_lead(struct agent *x)
{
	world->closing = 1;
	lead_close(x->lead, part_closed, world);
	AWAIT(world->closing == 0);
	x->lead = NULL;
}

static void close_store(struct store **st)
{
	world->closing = 1;
	store_close(*st, part_closed, world);
	AWAIT(world->closing == 0);
	*st = NULL;
}

static void end(struct agent *x)
{
	close_lead(x);
	close_store(&x->target);
}

static enum lead_role role_of(const struct agent *x)
{
	return lead_status(x->lead).role;
}

static int error_of(const struct agent *x)
{
	return lead_status(x->lead).error.status;
}

static bool is_behind(struct agent *x)
{
	struct journal_wait wait = {0};
	bool behind = journal_is_behind(lead_journal(x->lead), &wait, NULL);

	journal_leave(&wait);
	return behind;
}

static void take_lead(struct agent *x)
{
	begin(x, LEAD_WAIT);
	AWAIT(role_of(x) == LEAD_LEADER && !is_behind(x));
}

static bool was_loaded(struct agent *x)
{
	return journal_was_loaded(lead_journal(x->lead));
}

static void pass_time(uint64_t ms)
{
	uint64_t until = world->sched.now_ms + ms;

	AWAIT(world->sched.now_ms >= until);
}

/* The agent reports the error, releases the lock, and never leads. */
static void expect_refusal(struct agent *x, int status)
{
	uint64_t until = world->sched.now_ms + 3 * TTL_MS;
	uint64_t token;

	AWAIT(error_of(x) == status && role_of(x) == LEAD_ASKING);
	(void)lead_lock(x->lead, &token);
	assert_int_equal(token, 0);
	AWAIT(role_of(x) == LEAD_LEADER || world->sched.now_ms >= until);
	assert_int_not_equal(role_of(x), LEAD_LEADER);
}

/* ---- its state file ---- */

/* Adds a row to the ledger. With `size`, its key is so much longer. */
static void add_row(struct agent *x, char name, size_t size)
{
	struct state_fingerprint fp = {
	    .name = "route", .stores = "a>b", .filters = ""};
	char key[1024] = "/";
	struct state_row row = {.key = slice_of(key, 2 + size),
				.kind = STATE_ROW_OWNED,
				.source_index = 1,
				.version_a = 1};
	struct state_checkpoint cp = {.index = 1, .complete = true};
	struct state_commit commit = {
	    .rows = &row, .n_rows = 1, .checkpoint = &cp};
	struct kv_err err = {0};
	enum state_match match;

	memset(key + 1, name, 1 + size);
	assert_int_equal(
	    state_route_open(x->state, &fp, &commit.route, &match, &err),
	    KV_OK);
	assert_int_equal(state_commit(x->state, &commit, &err), KV_OK);
}

static void add_segment(struct agent *x, char name, size_t size)
{
	add_row(x, name, size);
	journal_sync(lead_journal(x->lead));
	AWAIT(!is_behind(x));
}

/* The names of the rows, and a '?' if the route has to reconcile. */
static const char *rows_of(struct agent *x)
{
	static char text[16];
	struct arena arena = {0};
	struct kv_err err = {0};
	struct state_summary *route;
	struct state_row *rows;
	size_t n = 0;

	memset(text, 0, sizeof text);
	assert_int_equal(
	    state_summary_of(x->state, "route", &arena, &route, &err), KV_OK);
	if (route != NULL) {
		assert_int_equal(state_ledger_page(x->state, route->route,
						   slice_str(""), 10, &arena,
						   &rows, &n, &err),
				 KV_OK);
		for (size_t i = 0; i < n; i++) {
			text[i] = (char)rows[i].key.p[1];
		}
		text[n] = route->checkpoint.complete ? '\0' : '?';
	}
	arena_free(&arena);
	return text;
}

static struct state_stamp stamp_of(struct agent *x)
{
	struct kv_err err = {0};
	struct state_stamp stamp;

	assert_int_equal(state_stamp_load(x->state, "route", &stamp, &err),
			 KV_OK);
	return stamp;
}

static void set_stamp(struct agent *x, struct state_stamp stamp)
{
	struct kv_err err = {0};

	assert_int_equal(state_stamp_save(x->state, "route", &stamp, &err),
			 KV_OK);
}

/* ---- the journal in the target ---- */

/* The record number `i` of this kind, from 0; NULL: there are not so many. */
static const struct fake_key *record(enum record_kind wanted, size_t i)
{
	const struct fake_world *t = &world->target;
	struct state_position position;
	enum record_kind kind;

	for (size_t k = 0; k < t->n_keys; k++) {
		if (fake_now(t->keys[k])->present &&
		    record_key_parse(DIR, t->keys[k]->key, &kind, &position) &&
		    kind == wanted && i-- == 0) {
			return t->keys[k];
		}
	}
	return NULL;
}

static size_t count(enum record_kind kind)
{
	size_t n = 0;

	while (record(kind, n) != NULL) {
		n++;
	}
	return n;
}

enum harm { REMOVED, GARBLED, UNREADABLE, NEWER };

static void harm(const struct fake_key *k, enum harm how)
{
	struct fake_world *t = &world->target;
	struct slice old = fake_now(k)->value;
	uint8_t *value = region_alloc(&world->region, old.n);

	memcpy(value, old.p, old.n);
	if (how == GARBLED) {
		value[old.n - 1] ^= 1;
	} else if (how == NEWER) {
		value[0] = JOURNAL_VERSION + 1;
	}
	fake_begin(t);
	if (how == REMOVED) {
		fake_delete(t, k->key, FAKE_FOREIGN);
	} else {
		fake_put(t, k->key, slice_of(value, old.n), FAKE_FOREIGN);
	}
	if (how == UNREADABLE) {
		fake_close(t, k->key);
	}
	fake_end(t);
}

/* Puts the note of a write into the target. */
static void add_note(struct agent *x)
{
	struct state_intent intent = {.key = slice_str("/n"),
				      .source_index = 2};
	struct store_write w = {0};
	struct arena arena = {0};

	journal_note(lead_journal(x->lead),
		     state_note(&intent, 1, false, &arena), &arena, &w);
	fake_begin(&world->target);
	fake_put(&world->target, w.note_key, w.note_value, FAKE_AGENT);
	fake_end(&world->target);
	arena_free(&arena);
}

/* The pieces of one segment are those from `first` to before `end`. */
struct span {
	size_t first, end;
};

/* The agent `a` leads, and writes a base with the row a, and two segments with
 * b and c. Returns where the one with b is: it has several pieces. */
static struct span write_abc(void)
{
	struct span span;

	add_row(a, 'a', 0);
	take_lead(a);
	span.first = count(KIND_PIECE);
	add_segment(a, 'b', 900);
	span.end = count(KIND_PIECE);
	add_segment(a, 'c', 0);
	assert_true(span.end - span.first >= 3);
	return span;
}

static int set_up(void **state KV_UNUSED)
{
	static struct store_ops ops;
	struct kv_err err = {0};

	faults = (struct faults){0};
	world = world_init();
	world->target.kind.caps.max_value = 512;
	ops = fake_store_ops;
	ops.write = write_or_fail;
	ops.lock = count_lock;
	store_registry_free(&world->registry);
	assert_int_equal(store_register(&world->registry, &ops, &err), KV_OK);
	for (struct agent *x = agents; x < agents + KV_COUNT(agents); x++) {
		*x = (struct agent){.meta = open_target()};
		x->worker = worker_open(&world->sched.base, "state");
		assert_int_equal(state_open("", STATE_MEMORY, &x->state, &err),
				 KV_OK);
	}
	return 0;
}

static int tear_down(void **state KV_UNUSED)
{
	for (struct agent *x = agents; x < agents + KV_COUNT(agents); x++) {
		if (x->lead != NULL) {
			end(x);
		}
		close_store(&x->meta);
		world->closing = 1;
		worker_close(x->worker, part_closed, world);
		AWAIT(world->closing == 0);
		state_close(x->state);
	}
	world_finish(world);
	return 0;
}

/* ---- damaged journals ---- */

static void keys_that_are_no_records_are_left_alone(void **state KV_UNUSED)
{
	put(&world->target, DIR "/log/a", "theirs", FAKE_FOREIGN);
	(void)write_abc();
	end(a);
	take_lead(b);
	assert_string_equal(rows_of(b), "abc");
	assert_true(has(&world->target, DIR "/log/a", "theirs"));
}

static void a_missing_segment_forces_a_reconcile(void **state KV_UNUSED)
{
	struct span span = write_abc();

	end(a);
	for (size_t i = span.first; i < span.end; i++) {
		harm(record(KIND_PIECE, span.first), REMOVED);
	}
	take_lead(b);
	assert_string_equal(rows_of(b), "ac?");

	/* The new leader has written a base, which ends the gap. */
	add_segment(b, 'd', 0);
	end(b);
	take_lead(c);
	assert_string_equal(rows_of(c), "acd");
}

/* Each round has a world of its own. */
static void a_segment_counts_only_with_all_pieces(void **state)
{
	for (enum harm how = REMOVED; how <= GARBLED; how++) {
		size_t pieces = 1;

		for (size_t i = 0; i < pieces; i++) {
			struct span span;

			(void)set_up(state);
			span = write_abc();
			pieces = span.end - span.first;
			end(a);
			harm(record(KIND_PIECE, span.first + i), how);
			take_lead(b);
			assert_string_equal(rows_of(b), "ac?");
			(void)tear_down(state);
		}
	}
}

/* No later segment shows these gaps. */
static void a_damaged_last_piece_forces_a_reconcile(void **state KV_UNUSED)
{
	(void)write_abc();
	end(a);
	harm(record(KIND_PIECE, count(KIND_PIECE) - 1), GARBLED);
	take_lead(b);
	assert_string_equal(rows_of(b), "ab?");
}

static void a_last_segment_without_its_start_does_too(void **state KV_UNUSED)
{
	size_t first;

	(void)write_abc();
	first = count(KIND_PIECE);
	add_segment(a, 'd', 900);
	end(a);
	harm(record(KIND_PIECE, first), REMOVED);
	take_lead(b);
	assert_string_equal(rows_of(b), "abc?");
}

static void a_damaged_note_forces_a_reconcile(void **state KV_UNUSED)
{
	(void)write_abc();
	add_note(a);
	faults.write = KV_NOT_REACHABLE; /* no segment covers the note */
	end(a);
	faults.write = KV_OK;
	harm(record(KIND_NOTE, 0), GARBLED);
	take_lead(b);
	assert_string_equal(rows_of(b), "abc?");
}

static void an_unreadable_record_prevents_the_lead(void **state KV_UNUSED)
{
	struct span span = write_abc();

	end(a);
	harm(record(KIND_PIECE, span.first), UNREADABLE);
	begin(b, LEAD_WAIT);
	expect_refusal(b, KV_DENIED);
	assert_string_equal(rows_of(b), "");
}

static void a_record_of_a_newer_version_does_too(void **state KV_UNUSED)
{
	struct span span = write_abc();

	end(a);
	harm(record(KIND_PIECE, span.first), NEWER);
	begin(b, LEAD_WAIT);
	expect_refusal(b, KV_BROKEN);
	assert_string_equal(rows_of(b), "");
}

/* ---- journal or state file? ---- */

static void the_last_leader_fills_a_gap(void **state KV_UNUSED)
{
	struct span span = write_abc();
	struct state_stamp stamp;

	end(a);
	harm(record(KIND_PIECE, span.first), REMOVED);
	stamp = stamp_of(a);
	stamp.exact = false; /* as after a crash */
	set_stamp(a, stamp);
	take_lead(a);
	assert_false(was_loaded(a));
	assert_string_equal(rows_of(a), "abc");
}

static void a_standby_does_not_fill_a_gap(void **state KV_UNUSED)
{
	size_t first;

	(void)write_abc();
	begin(b, LEAD_WAIT);
	AWAIT(strcmp(rows_of(b), "abc") == 0);
	end(b);
	first = count(KIND_PIECE);
	add_segment(a, 'd', 0);
	add_segment(a, 'e', 0);
	end(a);
	harm(record(KIND_PIECE, first), REMOVED);
	take_lead(b);
	assert_string_equal(rows_of(b), "abce?");
}

static void an_earlier_leader_does_not_fill_a_gap(void **state KV_UNUSED)
{
	size_t first;

	(void)write_abc();
	end(a);
	take_lead(b);
	first = count(KIND_PIECE);
	add_segment(b, 'd', 0);
	add_segment(b, 'e', 0);
	end(b);
	harm(record(KIND_PIECE, first), REMOVED);
	take_lead(a);
	assert_string_equal(rows_of(a), "abce?");
}

static void a_stamp_without_rows_does_not_win(void **state KV_UNUSED)
{
	struct state_stamp stamp;

	(void)write_abc();
	end(a);
	stamp = stamp_of(a);
	stamp.at.seq++;
	set_stamp(b, stamp);
	take_lead(b);
	assert_string_equal(rows_of(b), "abc");
}

static void a_stamp_of_another_journal_does_not_win(void **state KV_UNUSED)
{
	struct state_stamp stamp;

	(void)write_abc();
	end(a);
	stamp = stamp_of(a);
	assert_true(stamp.exact);
	stamp.journal++;
	add_row(b, 'x', 0);
	set_stamp(b, stamp);
	take_lead(b);
	assert_string_equal(rows_of(b), "abc");
}

static void a_new_ledger_replaces_leader_and_journal(void **state KV_UNUSED)
{
	(void)write_abc();
	add_row(b, 'x', 0);
	begin(b, LEAD_REPLACE);
	AWAIT(role_of(b) == LEAD_LEADER && !is_behind(b));
	AWAIT(role_of(a) == LEAD_LOST);
	end(b);
	take_lead(c);
	assert_string_equal(rows_of(c), "x");
}

/* ---- the lead ---- */

static void a_lead_waits_for_its_start(void **state KV_UNUSED)
{
	open_lead(a, LEAD_WAIT);
	lead_seize(a->lead);
	pass_time(TTL_MS);
	assert_int_equal(role_of(a), LEAD_ASKING);
	assert_int_equal(world->target.n_keys, 0);
}

static void an_unreadable_stamp_prevents_the_lead(void **state KV_UNUSED)
{
	faults.stamp_load = true;
	begin(a, LEAD_WAIT);
	expect_refusal(a, KV_BROKEN);
}

static void a_target_without_the_fence_does_too(void **state KV_UNUSED)
{
	(void)write_abc();
	close_lead(a); /* the target keeps the fence of that term */
	begin(a, LEAD_WAIT);
	expect_refusal(a, KV_BAD_ARGUMENT);
}

static void ha_ends_although_the_journal_must_stay(void **state KV_UNUSED)
{
	(void)write_abc();
	end(a);
	faults.write = KV_NOT_REACHABLE; /* this may pass */
	begin(b, LEAD_END);
	pass_time(3 * TTL_MS);
	assert_int_equal(role_of(b), LEAD_LOADING);
	assert_int_not_equal(stamp_of(b).journal, 0);
	faults.write = KV_DENIED;
	AWAIT(role_of(b) == LEAD_OFF);
	assert_string_equal(rows_of(b), "abc");
	assert_int_equal(stamp_of(b).journal, 0);
}

static void ha_does_not_end_while_the_stamp_stays(void **state KV_UNUSED)
{
	(void)write_abc();
	end(a);
	faults.stamp_save = true;
	begin(a, LEAD_END);
	AWAIT(error_of(a) == KV_NO_SPACE && role_of(a) == LEAD_ASKING);
	faults.stamp_save = false;
	AWAIT(role_of(a) == LEAD_OFF);
	assert_int_equal(stamp_of(a).journal, 0);
}

/* ---- the writer ---- */

static void the_route_waits_while_the_state_file_fails(void **state KV_UNUSED)
{
	bool *const fails[] = {&faults.take, &faults.stamp_save};

	(void)write_abc();
	for (size_t i = 0; i < KV_COUNT(fails); i++) {
		*fails[i] = true;
		add_row(a, (char)('d' + i), 0);
		journal_sync(lead_journal(a->lead));
		pass_time(TTL_MS);
		assert_int_equal(error_of(a), KV_NO_SPACE);
		assert_true(is_behind(a));
		*fails[i] = false;
		AWAIT(!is_behind(a));
		assert_int_equal(error_of(a), KV_OK);
	}
	end(a);
	take_lead(b);
	assert_string_equal(rows_of(b), "abcde");
}

static void a_base_that_fails_is_taken_again(void **state KV_UNUSED)
{
	struct span span = write_abc();

	faults.take = true;
	harm(record(KIND_PIECE, span.first), REMOVED);
	AWAIT(is_behind(a));
	pass_time(TTL_MS);
	faults.take = false;
	AWAIT(!is_behind(a));
	end(a);
	take_lead(b);
	assert_string_equal(rows_of(b), "abc");
}

static void only_covered_notes_are_swept(void **state KV_UNUSED)
{
	(void)write_abc();
	for (int i = 0; i < 256; i++) {
		add_note(a);
	}
	add_segment(a, 'd', 0);
	faults.take = true; /* no segment covers the next note */
	add_note(a);
	pass_time(TTL_MS);
	assert_int_equal(count(KIND_NOTE), 1);
	faults.take = false;
	end(a);
	take_lead(b);
	assert_string_equal(rows_of(b), "abcd");
}

static void a_route_name_stays_in_its_directory(void **state KV_UNUSED)
{
	char *dots = journal_dir(NULL, "../\xc3\xa4/a-1", a->meta);
	char *plain = journal_dir(NULL, "______a-1", a->meta);
	const char *start = "/.kvmirror/ha/______a-1-";

	assert_memory_equal(dots, start, strlen(start));
	assert_memory_equal(plain, start, strlen(start));
	assert_string_not_equal(dots, plain);
	kv_free(dots);
	kv_free(plain);
}

/* The store's limits allow more than the server does. */
static void a_piece_that_is_too_large_is_split(void **state KV_UNUSED)
{
	faults.most_bytes = 600;
	world->target.kind.caps.max_value = 4096;
	close_store(&a->meta);
	a->meta = open_target();
	add_row(a, 'a', 1000);
	add_row(a, 'b', 1000);
	take_lead(a);
	add_segment(a, 'c', 1000);
	end(a);
	take_lead(b);
	assert_string_equal(rows_of(b), "abc");
}

/* Counts the writes, each of one key, between two bases of a large ledger. */
static void a_base_is_paid_for_at_any_size(void **state KV_UNUSED)
{
	struct journal_place place = {.sched = &world->sched.base,
				      .store = a->meta};

	for (uint64_t rows = 100000; rows <= 1000000; rows *= 10) {
		struct state_segment segment = {.rows = rows};
		struct journal j = {.place = &place};
		uint64_t writes = 0;

		journal_pace_segment(&j, &segment);
		while (journal_what_to_take(&j) != STATE_TAKE_BASE) {
			writes++;
			journal_pace_write(&j);
			if (journal_what_to_take(&j) == STATE_TAKE_ROUTINE) {
				journal_pace_segment(&j, &segment);
				j.tip.pieces++;
			}
		}
		assert_true(writes >= 2 * rows);
	}
}

/* ---- idle routes ---- */

static uint64_t scans_in_a_minute(void)
{
	uint64_t before;

	pass_time(2 * (uint64_t)TTL_MS);
	before = world->target.counts->scans;
	pass_time(60000);
	return world->target.counts->scans - before;
}

static void standbys_of_a_store_share_their_reads(void **state KV_UNUSED)
{
	struct store *own = c->meta;
	uint64_t alone;

	world->sched.hurry = 0; /* a jump of the clock can split a round */
	add_row(a, 'a', 0);
	take_lead(a);
	begin(b, LEAD_WAIT);
	alone = scans_in_a_minute();
	pass_time(123);
	c->meta = b->meta;
	begin(c, LEAD_WAIT);
	c->meta = own;
	pass_time(TTL_MS);
	lock_tries = 0;
	/* The minute may have one more poll of each store. */
	assert_in_range(scans_in_a_minute(), 1, alone + 2);
	assert_int_equal(lock_tries, 0);
	end(c);
}

static int stall_watches(struct fake_world *w KV_UNUSED,
			 enum fake_access access, struct slice key KV_UNUSED)
{
	return access == FAKE_WATCHES ? FAKE_STALLS : KV_OK;
}

static void a_standby_with_a_silent_watch_takes_over(void **state KV_UNUSED)
{
	world->target.screen = stall_watches;
	add_row(a, 'a', 0);
	take_lead(a);
	begin(b, LEAD_WAIT);
	pass_time(15000);
	end(a);
	pass_time(11000);
	assert_int_equal(role_of(b), LEAD_LEADER);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(keys_that_are_no_records_are_left_alone),
	    TEST(a_missing_segment_forces_a_reconcile),
	    cmocka_unit_test(a_segment_counts_only_with_all_pieces),
	    TEST(a_damaged_last_piece_forces_a_reconcile),
	    TEST(a_last_segment_without_its_start_does_too),
	    TEST(a_damaged_note_forces_a_reconcile),
	    TEST(an_unreadable_record_prevents_the_lead),
	    TEST(a_record_of_a_newer_version_does_too),
	    TEST(the_last_leader_fills_a_gap),
	    TEST(a_standby_does_not_fill_a_gap),
	    TEST(an_earlier_leader_does_not_fill_a_gap),
	    TEST(a_stamp_without_rows_does_not_win),
	    TEST(a_stamp_of_another_journal_does_not_win),
	    TEST(a_new_ledger_replaces_leader_and_journal),
	    TEST(a_lead_waits_for_its_start),
	    TEST(an_unreadable_stamp_prevents_the_lead),
	    TEST(a_target_without_the_fence_does_too),
	    TEST(ha_ends_although_the_journal_must_stay),
	    TEST(ha_does_not_end_while_the_stamp_stays),
	    TEST(the_route_waits_while_the_state_file_fails),
	    TEST(a_base_that_fails_is_taken_again),
	    TEST(a_piece_that_is_too_large_is_split),
	    TEST(a_base_is_paid_for_at_any_size),
	    TEST(standbys_of_a_store_share_their_reads),
	    TEST(a_standby_with_a_silent_watch_takes_over),
	    TEST(only_covered_notes_are_swept),
	    TEST(a_route_name_stays_in_its_directory),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
