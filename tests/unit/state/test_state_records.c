/* test_state_records.c: a file that replays a route's records has the same rows
 * as the file that recorded them. */
#include "state/record/records.h"
#include "tests/unit/state/test_state_world.h"

#define KEYS 12
#define SEGMENTS_MAX 250

static uint64_t seed;

static uint64_t pick(uint64_t n)
{
	seed = seed * 6364136223846793005U + 1442695040888963407U;
	return (seed >> 33) % n;
}

/* ---- comparing two files */

static int add_row(void *picture, int n, char **values, char **names)
{
	(void)names;
	for (int i = 0; i < n; i++) {
		say(picture, "%s|", values[i]);
	}
	say(picture, "\n");
	return 0;
}

/* All that a journal carries, without numbers that are the file's own. */
static char *rows_of(const struct world *w)
{
	static const char sql[] =
	    "SELECT name, stores, filters, former_filters FROM route;"
	    "SELECT source_identity, target_identity, checkpoint,"
	    " owned, gone, yielded, stale, overridden, claims, revived,"
	    " quarantine, foreign_keys, last_conflict, held, hold, too_large,"
	    " bad_name, unreadable, denied, left_alone FROM progress;"
	    "SELECT hex(key), kind, source_index, version_a, version_b,"
	    " hex(hash), leased FROM ledger;"
	    "SELECT coalesce(group_concat(hex(rows), ''), '') FROM intent;"
	    "SELECT seq, hex(key), wall_ms, hex(source_hash), hex(target_hash),"
	    " source_index, decision FROM conflict;"
	    "SELECT seq, hex(key), wall_ms, source_index, why, kind FROM "
	    "deleted;"
	    "SELECT hex(key), reason, source_index, wall_ms, stale, class, "
	    "cause"
	    " FROM quarantine;"
	    "SELECT 'foreign', hex(key) FROM foreign_key;"
	    "SELECT hex(key), source_index, wall_ms, is_foreign, released"
	    " FROM held;"
	    "SELECT 'before', hex(key), released FROM held_before;"
	    "SELECT name, paused_ms, until_ms, reconcile_ms, release_ms,"
	    " verify_ms, serial FROM orders"
	    " WHERE paused_ms + verify_ms > 0;"
	    "SELECT began_ms, hex(place), keys, missing, extra, changed, "
	    "outdated"
	    " FROM verify WHERE began_ms > 0;"
	    "SELECT hex(key), kind, wall_ms FROM difference;"
	    "SELECT phase, seen, held, lag_ms, left_out, left_out_text FROM "
	    "live"
	    " WHERE phase <> '';";
	struct picture p = {0};
	sqlite3 *db;

	say(&p, "%s", "");
	assert_int_equal(sqlite3_open(w->path, &db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, sql, add_row, &p, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
	return p.text;
}

static void expect_same(const struct world *a, const struct world *b)
{
	char *x = rows_of(a), *y = rows_of(b);

	assert_string_equal(x, y);
	free(x);
	free(y);
}

/* ---- random changes */

static struct slice some_key(struct world *w)
{
	char key[400];
	size_t n = pick(8) == 0 ? 300 : 4; /* longer than keys may share */

	memset(key, 0, n);
	key[0] = '/';
	key[n] = (char)('a' + pick(KEYS));
	return slice_dup(&w->arena, slice_of(key, n + 1));
}

static void some_commit(struct world *w)
{
	struct slice key = some_key(w), other = some_key(w);
	uint64_t n = pick(1000) + 1;
	struct kv_hash hash = kv_hash(slice_of(&n, sizeof n));
	struct state_row rows[] = {
	    {.key = key,
	     .kind = (enum state_row_kind)pick(STATE_ROW_KINDS),
	     .source_index = n,
	     .version_a = UINT64_MAX,
	     .version_b = n,
	     .hash = hash,
	     .leased = n & 1},
	    world_row("/z", STATE_ROW_OWNED, n)};
	struct state_conflict conflict = {key,	n,    n & 1, true,
					  hash, hash, n,     "won"};
	struct state_deleted deleted = {
	    key,
	    n,
	    n,
	    "reported",
	    (enum state_deletion)(n % STATE_DELETIONS),
	    {n, n + 1, hash}};
	struct state_quarantined q = {key,
				      "why",
				      (enum state_cause)(n % STATE_CAUSES),
				      (enum state_class)pick(5),
				      n,
				      n,
				      n & 1};
	struct state_held held = {key, n, n, n & 1, false};
	struct state_checkpoint cp = {.index = n,
				      .complete = pick(4) > 0,
				      .source.identity = "one",
				      .fuse.older = {[2] = n},
				      .hold.cause = n % 3,
				      .counters.puts = n};
	int64_t id = (int64_t)pick(8) + 1;
	struct state_commit c = {.route = w->route,
				 .rows = rows,
				 .n_rows = pick(2) + 1,
				 .close_intents = &id,
				 .n_close_intents = 1,
				 .conflicts = &conflict,
				 .n_conflicts = pick(2),
				 .deleted = &deleted,
				 .n_deleted = pick(2),
				 .quarantine = &q,
				 .n_quarantine = pick(2),
				 .unquarantine = &other,
				 .n_unquarantine = pick(2),
				 .foreign = &key,
				 .n_foreign = pick(2),
				 .unforeign = &other,
				 .n_unforeign = pick(2),
				 .hold = &held,
				 .n_hold = pick(2),
				 .unhold = &other,
				 .n_unhold = pick(2),
				 .clear_held = pick(12) == 0,
				 .end_held = pick(12) == 0,
				 .clear_foreign = pick(20) == 0,
				 .clear_quarantine = pick(20) == 0,
				 .purge_tombstones = pick(2) * n,
				 .checkpoint = &cp};

	OK(w, state_commit(w->st, &c, &w->err));
}

/* The second commit is refused, so the first one must not be recorded. */
static void failed_group(struct world *w)
{
	struct state_row bad = world_row("/bad", STATE_ROW_OWNED, UINT64_MAX);
	struct state_commit c = {.route = w->route, .rows = &bad, .n_rows = 1};

	state_group_begin(w->st);
	some_commit(w);
	FAILS(w, KV_BAD_ARGUMENT, state_commit(w->st, &c, &w->err));
	FAILS(w, KV_CANCELED, state_group_end(w->st, &w->err));
}

static void some_release(struct world *w)
{
	struct state_summary *s;
	struct state_orders o;

	OK(w, state_summary_of(w->st, "main", &w->arena, &s, &w->err));
	if (s->hold != 0 && pick(4) > 0) {
		/* A delete that joins later must also keep waiting at a
		 * standby. */
		struct state_held later = {.key = some_key(w), .wall_ms = 7};
		struct state_commit c = {
		    .route = w->route, .hold = &later, .n_hold = pick(2)};

		if (c.n_hold > 0) {
			OK(w, state_held_keep(w->st, w->route, "main", &o,
					      &w->err));
			OK(w, state_commit(w->st, &c, &w->err));
		}
		OK(w, state_held_release(w->st, w->route, "main", s->hold, 5,
					 &o, &w->err));
	} else {
		OK(w, state_held_keep(w->st, w->route, "main", &o, &w->err));
	}
}

static void some_verify(struct world *w)
{
	struct state_difference d = {some_key(w),
				     (enum state_difference_kind)pick(3), 9};
	struct state_verified part = {.upto = d.key, .found = &d, .n = pick(2)};
	struct state_verify v;

	OK(w, state_verify_load(w->st, w->route, &w->arena, &v, &w->err));
	v.began_ms = 4;
	v.is_outdated = pick(2);
	v.place = d.key;
	OK(w, state_verify_save(w->st, w->route, pick(4) > 0 ? &part : NULL, &v,
				&w->err));
}

static void some_change(struct world *w)
{
	static uint64_t serial = 10;
	struct state_intent in = {
	    .key = some_key(w), .is_delete = pick(2), .source_index = 3};
	struct state_orders o = {
	    .paused_ms = pick(3), .verify_ms = pick(2), .serial = ++serial};
	struct state_live live = {.phase = "HELD",
				  .held = "many",
				  .seen = pick(9),
				  .left_out = pick(3),
				  .left_out_text = "names"};
	uint64_t what = pick(40);
	int64_t id;

	if (what == 0) {
		(void)world_route(w, pick(4) == 0 ? "c>d" : "a>b",
				  pick(2) ? "" : "-/x");
	} else if (what < 3) {
		failed_group(w);
	} else if (what < 8) {
		some_release(w);
	} else if (what < 11) {
		some_verify(w);
	} else if (what < 13) {
		OK(w, state_begin(w->st, w->route, NULL, 0, NULL, &in, 1, 0,
				  &id, &w->err));
	} else if (what < 15) {
		OK(w, state_orders_save(w->st, "main", &o, &w->err));
		OK(w, state_live_save(w->st, w->route, &live, &w->err));
	} else {
		some_commit(w);
	}
}

/* ---- tests */

static struct state_found take(struct world *w, struct state_recorder *r,
			       enum state_take what)
{
	struct state_segment s;
	struct slice copy;

	OK(w, state_record_take(w->st, r, what, 1000, &s, &w->err));
	copy = slice_dup(&w->arena, slice_of(s.p, s.n));
	kv_free(s.p);
	return (struct state_found){.bytes = copy,
				    .format = STATE_RECORD_FORMAT};
}

static int replay(struct world *w, const struct state_found *segments, size_t n)
{
	struct state_replay r = {
	    .name = "main", .segments = segments, .n_segments = n};

	return state_replay(w->st, &r, &w->err);
}

static void a_replay_makes_the_same_rows(void **state)
{
	struct state_found all[SEGMENTS_MAX];
	struct world leader, tail, late;
	struct state_recorder *r;
	size_t n = 0;

	(void)state;
	seed = 1;
	world_begin(&leader);
	world_begin(&tail);
	world_begin(&late);
	OK(&leader, state_record(leader.st, "main", false, &r, &leader.err));
	while (n < SEGMENTS_MAX) {
		some_commit(&leader);
		for (uint64_t i = pick(4); i > 0; i--) {
			some_change(&leader);
		}
		all[n] = take(&leader, r,
			      pick(8) == 0 ? STATE_TAKE_BASE : STATE_TAKE_ALL);
		OK(&tail, replay(&tail, &all[n++], 1));
		expect_same(&leader, &tail);
	}
	OK(&late, replay(&late, all, n));
	expect_same(&leader, &late);
	state_record_stop(leader.st, r);
	world_tear_down(&leader);
	world_tear_down(&tail);
	world_tear_down(&late);
}

static void a_moved_position_is_no_news(void **state)
{
	struct state_checkpoint cp = {.index = 1};
	struct state_commit c = {.checkpoint = &cp};
	struct state_recorder *r;
	struct world w;

	(void)state;
	world_begin(&w);
	c.route = w.route;
	OK(&w, state_record(w.st, "main", false, &r, &w.err));
	assert_true(take(&w, r, STATE_TAKE_NEWS).bytes.n > 0);
	assert_int_equal(take(&w, r, STATE_TAKE_ALL).bytes.n, 0);
	OK(&w, state_commit(w.st, &c, &w.err));
	assert_int_equal(take(&w, r, STATE_TAKE_NEWS).bytes.n, 0);
	assert_true(take(&w, r, STATE_TAKE_ALL).bytes.n > 0);
	cp.complete = true;
	OK(&w, state_commit(w.st, &c, &w.err));
	assert_true(take(&w, r, STATE_TAKE_NEWS).bytes.n > 0);
	state_record_stop(w.st, r);
	world_tear_down(&w);
}

static bool is_news(struct state_commit c)
{
	struct state_recorder *r;
	struct world w;
	bool is_taken;

	world_begin(&w);
	c.route = w.route;
	/* The second commit leaves the sizes of the lists as they are. */
	OK(&w, state_commit(w.st, &c, &w.err));
	OK(&w, state_record(w.st, "main", false, &r, &w.err));
	assert_true(take(&w, r, STATE_TAKE_NEWS).bytes.n > 0);
	OK(&w, state_commit(w.st, &c, &w.err));
	is_taken = take(&w, r, STATE_TAKE_NEWS).bytes.n > 0;
	state_record_stop(w.st, r);
	world_tear_down(&w);
	return is_taken;
}

static void what_no_note_tells_is_news(void **state KV_UNUSED)
{
	struct state_row row = world_row("/a", STATE_ROW_OWNED, 1);
	struct state_conflict conflict = {.key = row.key, .decision = "won"};
	struct state_quarantined refused = {.key = row.key, .reason = "why"};
	struct state_held held = {.key = row.key};
	const struct state_commit news[] = {
	    {.rows = &row, .n_rows = 1},
	    {.conflicts = &conflict, .n_conflicts = 1},
	    {.quarantine = &refused, .n_quarantine = 1},
	    {.foreign = &row.key, .n_foreign = 1},
	    {.hold = &held, .n_hold = 1},
	    {.clear_foreign = true}};

	for (size_t i = 0; i < KV_COUNT(news); i++) {
		assert_true(is_news(news[i]));
	}
	assert_false(is_news((struct state_commit){
	    .rows = &row, .n_rows = 1, .rows_are_noted = true}));
}

/* Its note is covered, so nothing else tells that the write was done. */
static void the_end_of_a_taken_intent_is_taken(void **state KV_UNUSED)
{
	struct state_intent intent = {.key = slice_str("/a")};
	int64_t id;
	struct state_commit c = {.close_intents = &id, .n_close_intents = 1};
	struct state_recorder *r;
	struct world w;

	world_begin(&w);
	c.route = w.route;
	OK(&w, state_record(w.st, "main", false, &r, &w.err));
	OK(&w, state_begin(w.st, w.route, NULL, 0, NULL, &intent, 1, 1, &id,
			   &w.err));
	assert_true(take(&w, r, STATE_TAKE_NEWS).bytes.n > 0);
	assert_int_equal(take(&w, r, STATE_TAKE_NEWS).bytes.n, 0);
	OK(&w, state_commit(w.st, &c, &w.err));
	assert_true(take(&w, r, STATE_TAKE_NEWS).bytes.n > 0);
	assert_int_equal(take(&w, r, STATE_TAKE_NEWS).bytes.n, 0);
	state_record_stop(w.st, r);
	world_tear_down(&w);
}

/* Replays a complete checkpoint into the leader's own file, and returns the
 * lease that it has afterwards. `newer` is saved after the last segment. */
static struct state_lease lease_after_replay(const struct state_lease *newer)
{
	struct state_lease lease = {"first", 5000};
	struct state_checkpoint cp = {.index = 1, .complete = true};
	struct state_commit c = {.checkpoint = &cp};
	struct state_found base;
	struct state_replay in = {.name = "main",
				  .segments = &base,
				  .n_segments = 1,
				  .keeps_lease = true};
	struct state_summary *s;
	struct state_recorder *r;
	struct world w;

	world_begin(&w);
	c.route = w.route;
	OK(&w, state_record(w.st, "main", false, &r, &w.err));
	OK(&w, state_lease_save(w.st, w.route, &lease, &w.err));
	OK(&w, state_commit(w.st, &c, &w.err));
	base = take(&w, r, STATE_TAKE_BASE);
	if (newer != NULL) {
		OK(&w, state_lease_save(w.st, w.route, newer, &w.err));
	}
	state_record_stop(w.st, r);
	OK(&w, state_replay(w.st, &in, &w.err));
	OK(&w, state_summary_of(w.st, "main", &w.arena, &s, &w.err));
	assert_true(s->checkpoint.complete);
	OK(&w, state_lease_load(w.st, s->route, &lease, &w.err));
	world_tear_down(&w);
	return lease;
}

/* With a newer one, the route would resume although no key is attached to it.
 */
static void the_journal_s_lease_replaces_a_newer_one(void **state)
{
	struct state_lease kept = lease_after_replay(NULL);
	struct state_lease replaced =
	    lease_after_replay(&(struct state_lease){"second", 5000});

	(void)state;
	assert_string_equal(kept.id, "first");
	assert_string_equal(replaced.id, "first");
}

static void damaged_bytes_change_nothing_or_are_understood(void **state)
{
	struct state_recorder *r;
	struct state_found base;
	struct world w, copy;
	unsigned refused = 0;

	(void)state;
	seed = 2;
	world_begin(&w);
	world_begin(&copy);
	for (int i = 0; i < 30; i++) {
		some_change(&w);
	}
	OK(&w, state_record(w.st, "main", false, &r, &w.err));
	base = take(&w, r, STATE_TAKE_BASE);
	OK(&copy, replay(&copy, &base, 1));
	for (int i = 0; i < 400; i++) {
		size_t n = i % 4 == 0 ? pick(base.bytes.n) + 1 : base.bytes.n;
		uint8_t *p = kv_memdup(base.bytes.p, n);
		struct state_found damaged = {.bytes = slice_of(p, n),
					      .format = base.format};

		p[pick(n)] ^= (uint8_t)(pick(255) + 1);
		if (replay(&copy, &damaged, 1) == KV_OK) {
			OK(&copy, replay(&copy, &base, 1));
		} else {
			assert_int_equal(copy.err.status, KV_BROKEN);
			expect_same(&w, &copy);
			refused++;
		}
		kv_free(p);
	}
	assert_true(refused >= 100);
	state_record_stop(w.st, r);
	world_tear_down(&w);
	world_tear_down(&copy);
}

/* Users' targets have such bytes: never change them. */
static void version_1_stays_readable(void **state)
{
	static const char base[] =
	    "\0\003a>b\0\001\001\0\004/a/k\004\254\002\007\010\020\001\002"
	    "\003\0\0\0\0\0\0\0\0\0\0\0\0\0\001\0\0\0\0\0\0\0\0\0\0\0\0\0\001"
	    "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\002\001\001\0\0\0\0\0\0\0\0\0\0\0\0"
	    "\0\0\001\0\001\0\004/a/k\013\001\0\020\001\002\003\0\0\0\0\0\0\0"
	    "\0\0\0\0\0\0\0\014\003won\001\003\001f\015\016\004told\001\003"
	    "\001k\005large\001\017\020\001\0\001\003\001f\0\0\0\001\0\0\0\0"
	    "\001\0\0\0\0\0\0\0\0\0\0\0\0\0\0\002\001\001\0\0\0\0\0\0\0\001\0"
	    "\004/a/k\021\022\0\0\0\0\0\0\0\003\001\0\0\0\0\001\0\004/a/k\001"
	    " \041\0\0\0\0\0\0\0\0\0\004\350\007\023\001\001\0\001s\001t\024"
	    "\025\026\027\0\0\0\0\0\0dputs=\062\064 deletes=\060 adopted=\060"
	    " conflicts=\060 splits=\060 torn=\060 unknown=\060 reconciles="
	    "\060 released=\060 repaired=\060\031\032\033\034\035\343\273\315"
	    "\007\004HELD\036\0\004many\0\0\037\0";
	static const char note[] = "\x01\x00\x02/n\x09\x00\x01\x00\x00\x00";
	struct state_found segment = {.bytes = slice_of(base, sizeof base - 1),
				      .format = 1};
	struct state_found notes = {.bytes = slice_of(note, sizeof note - 1),
				    .format = 1};
	struct state_replay r = {.name = "main",
				 .segments = &segment,
				 .n_segments = 1,
				 .notes = &notes,
				 .n_notes = 1,
				 .settles = true};
	struct world w;
	char *rows;

	(void)state;
	world_begin(&w);
	OK(&w, state_replay(w.st, &r, &w.err));
	rows = rows_of(&w);
	assert_string_equal(
	    rows, "main|a>b|||\n"
		  "s|t|{\"index\":19,\"complete\":true,\"exact\":true,"
		  "\"source_index\":20,\"target_index\":21,\"puts\":24,"
		  "\"fuse_since_ms\":22,\"fuse_0\":23,\"peak_0\":24,"
		  "\"hold_cause\":2,\"logged_serial\":14}"
		  "|0|0|0|1|0|0|0|1|1|1|1|15949283|1|0|0|0|0|\n"
		  "2F612F6B|4|300|7|8|01020300000000000000000000000000|1|\n"
		  "090000000000000001000000000000000000000000000000000000000200"
		  "00002F6E|\n"
		  "1|2F612F6B|11|01020300000000000000000000000000||12|won|\n"
		  "1|2F612F66|13|14|told|0|\n"
		  "2F612F6B|large|15|16|1|1|0|\n"
		  "foreign|2F612F66|\n"
		  "2F612F6B|17|18|0|0|\n"
		  "main|25|26|27|28|29|25|\n"
		  "33||0|0|1|0|0|\n"
		  "2F612F6B|1|32|\n"
		  "HELD|30|many|31|0||\n");
	free(rows);
	world_tear_down(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_replay_makes_the_same_rows),
	    cmocka_unit_test(a_moved_position_is_no_news),
	    cmocka_unit_test(what_no_note_tells_is_news),
	    cmocka_unit_test(the_end_of_a_taken_intent_is_taken),
	    cmocka_unit_test(the_journal_s_lease_replaces_a_newer_one),
	    cmocka_unit_test(damaged_bytes_change_nothing_or_are_understood),
	    cmocka_unit_test(version_1_stays_readable),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
