/* test_state_upgrade.c: a file of schema 13 and a journal of format 1 mean the
 * same after their conversion. schema_13.sql has both. */
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include "state/ledger/yielded.h"
#include "state/record/records.h"
#include "state/upgrade/convert.h"
#include "tests/unit/state/test_state_world.h"

#ifndef KVTEST_SCHEMA_13
#define KVTEST_SCHEMA_13 "tests/unit/state/schema_13.sql"
#endif

#define POLICIES \
	"8:conflict=11:source-wins\n6:delete=5:owned\n5:drift=6:repair\n"
#define DEFAULTS POLICIES "6:leases=4:drop\n12:prefix_value=4:auto\n"
#define OUTDATED "8:outdated=3:yes\n"

static const struct route {
	const char *name, *filters, *source, *target, *checkpoint;
} routes[] = {
    {"full",
     POLICIES
     "6:leases=4:keep\n12:prefix_value=4:auto\n7:exclude=5:*.key\n" OUTDATED,
     "etcd 1", "a@b",
     "index=1 complete exact source_index=2 source_run=-1 former_source=49 "
     "earlier_source=50 target_index=3 former_target=51 earlier_target=52 "
     "puts=38 deletes=39 adopted=40 conflicts=41 splits=42 torn=43 unknown=44 "
     "reconciles=45 released=46 repaired=47 fuse_since_ms=4 fuse_0=5 fuse_1=6 "
     "fuse_2=7 fuse_3=8 fuse_4=9 fuse_5=10 fuse_6=11 peak_0=12 peak_1=13 "
     "peak_2=14 peak_3=15 peak_4=16 peak_5=17 peak_6=18 hold_reconciling=1 "
     "hold_keys=19 hold_replaced=1 hold_cause=3 hold_needs_count=20 "
     "hold_needs_percent=21 hold_began_ms=22 hold_saved=23 replaced_values=24 "
     "replaced_file_ms=86400000 replaced_file_is_routine "
     "replaced_file_values=25 replaced_rollback_ms=26 "
     "replaced_rollback_from_ms=27 logged_serial=1 logged_ms=1 "
     "doubt_known=1 doubt_cause=2 doubt_hold=28 "
     "doubt_overwrites=29 doubt_deletes=30 doubt_released=2 doubt_mark=31 "
     "doubt_mark_ms=32 doubt_mark_is_record=1 doubt_accepted_mark=33 "
     "doubt_accepted_mark_ms=34 doubt_forgotten=35 doubt_source=36 "
     "doubt_source_index=37 doubt_accepted_source=1 dropped_counted"},
    /* The doubt of a first copy, between a replaced and a doubted store. */
    {"replaced", DEFAULTS, "consul", "",
     "source_history=2 source_address=43981 target_history=1 doubt_known=1 "
     "doubt_cause=3 doubt_hold=5 doubt_target_lacks=7"},
    {"interrupted", POLICIES "6:leases=4:drop\n12:prefix_value=4:copy\n", "",
     "",
     "index=40 settings_pass replaces_replay has_former_filters widened_at=40 "
     "reconciles=2 replaced_file_ms=86400001"},
    /* It has two keys, and what the first versions left out is missing. */
    {"early", DEFAULTS "7:exclude=5:*.key\n" OUTDATED, "", "",
     "index=9 settings_pass source_history=2 fuse_since_ms=4 fuse_0=1 fuse_2=3 "
     "peak_0=3 peak_2=6 hold_cause=2"},
    {"new", DEFAULTS, "", "", ""},
    {"folder",
     DEFAULTS "7:exclude=2:/x\n11:source_view=10:strip=.txt\n" OUTDATED, "", "",
     ""}};

/* ---- the old file, and its records */

static void make_old_file(struct world *w)
{
	static char sql[32768];
	FILE *f = fopen(KVTEST_SCHEMA_13, "r");

	assert_non_null(f);
	assert_in_range(fread(sql, 1, sizeof sql, f), 1, sizeof sql - 1);
	assert_int_equal(fclose(f), 0);
	world_set_up(w);
	world_sql(w->path, sql);
}

/* The first column of the statement's first row. */
static struct slice select_one(struct world *w, const char *sql,
			       const char *arg)
{
	struct slice value;
	sqlite3_stmt *q;
	const void *p;
	sqlite3 *db;

	assert_int_equal(sqlite3_open(w->path, &db), SQLITE_OK);
	assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &q, NULL), SQLITE_OK);
	(void)sqlite3_bind_text(q, 1, arg, -1, SQLITE_STATIC);
	assert_int_equal(sqlite3_step(q), SQLITE_ROW);
	p = sqlite3_column_blob(q, 0);
	value = slice_dup(&w->arena,
			  slice_of(p, (size_t)sqlite3_column_bytes(q, 0)));
	assert_int_equal(sqlite3_finalize(q), SQLITE_OK);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
	return value;
}

static bool has_schema(struct world *w, const char *version)
{
	return slice_eq(select_one(w, "PRAGMA user_version", ""),
			slice_str(version));
}

static struct state_found old_record(struct world *old, const char *name)
{
	return (struct state_found){
	    .bytes = select_one(old, "SELECT bytes FROM record WHERE name = ?",
				name),
	    .format = 1};
}

static void replay(struct world *w, struct state_found base,
		   struct state_replay in)
{
	uint64_t dropped_keys;

	in.segments = &base;
	in.n_segments = 1;
	in.dropped_keys = &dropped_keys;
	OK(w, state_replay(w->st, &in, &w->err));
}

/* ---- what they mean */

static struct state_summary *summary(struct world *w, const char *name)
{
	struct state_summary *s;

	OK(w, state_summary_of(w->st, name, &w->arena, &s, &w->err));
	assert_non_null(s);
	w->route = s->route;
	return s;
}

/* Compares the JSON without its punctuation, and without ":true". */
static void check_checkpoint(const struct state_checkpoint *cp,
			     const char *expected)
{
	char json[CHECKPOINT_JSON_MAX], words[CHECKPOINT_JSON_MAX], *to = words;

	(void)checkpoint_print(cp, json);
	for (const char *p = json; *p != '\0'; p++) {
		if (strncmp(p, ":true", 5) == 0) {
			p += 4;
		} else if (*p == ':' || *p == ',') {
			*to++ = *p == ':' ? '=' : ' ';
		} else if (strchr("{}\"", *p) == NULL) {
			*to++ = *p;
		}
	}
	*to = '\0';
	assert_string_equal(words, expected);
}

static void check_rows(struct world *w)
{
	const struct state_row expected[] = {
	    {slice_str("/c"), STATE_ROW_CLAIM, .leased = true},
	    {slice_str("/k"), STATE_ROW_OWNED, .source_index = 5,
	     .version_a = 6, .version_b = 7},
	    {slice_str("/o"), STATE_ROW_OVERRIDDEN, .source_index = 7},
	    {slice_str("/r"), STATE_ROW_REVIVED, .revived_index = 9},
	    {slice_str("/s"), STATE_ROW_STALE, .version_a = 3},
	    {slice_str("/y"), STATE_ROW_YIELDED, .source_index = 7}};
	struct state_list_counts counts;
	struct state_row *rows;
	size_t n;

	OK(w, state_ledger_page(w->st, w->route, slice_str(""), 10, &w->arena,
				&rows, &n, &w->err));
	assert_int_equal(n, KV_COUNT(expected));
	for (size_t i = 0; i < n; i++) {
		assert_true(world_row_eq(&rows[i], &expected[i]));
	}
	OK(w, state_count_lists(w->st, w->route, &counts, &w->err));
	assert_int_equal(counts.keys, 6);
	assert_int_equal(counts.overridden, 1);
	assert_int_equal(counts.yielded, 2);
	assert_int_equal(counts.stale, 3);
	assert_int_equal(counts.held, 1);
	OK(w, state_yielded_page(w->st, w->route, slice_str(""), 10, &w->arena,
				 &rows, &n, &w->err));
	assert_int_equal(n, 2);
}

static enum state_cause cause_of(struct world *w, const char *key)
{
	struct state_quarantined *row;

	OK(w, state_quarantine_get(w->st, w->route, slice_str(key), &w->arena,
				   &row, &w->err));
	assert_non_null(row);
	return row->cause;
}

static void check_deletes(struct world *w)
{
	struct state_deleted *rows;
	size_t n;

	OK(w,
	   state_deleted_all(w->st, w->route, &w->arena, &rows, &n, &w->err));
	assert_int_equal(n, 3);
	assert_int_equal(rows[0].kind, STATE_DELETION_REPORTED);
	assert_int_equal(rows[1].kind, STATE_DELETION_INFERRED);
	assert_int_equal(rows[2].kind, STATE_DELETION_OF_COPY);
}

static bool is_outdated(struct world *w, const char *name)
{
	struct state_verify v;

	OK(w, state_verify_load(w->st, summary(w, name)->route, &w->arena, &v,
				&w->err));
	return v.is_outdated;
}

static void check_full_route(struct world *w)
{
	const struct state_summary *s = summary(w, "full");
	struct state_lease lease;

	check_rows(w);
	check_deletes(w);
	assert_int_equal(s->keys, 6);
	assert_int_equal(cause_of(w, "/busy"), STATE_CAUSE_CONTESTED);
	assert_int_equal(cause_of(w, "/full"), STATE_CAUSE_NO_ROOM);
	assert_int_equal(s->orders.paused_ms, 500);
	assert_int_equal(s->orders.until_ms, 9000);
	assert_int_equal(s->orders.serial, 502);
	assert_int_equal(s->live.error_side, KV_TAG_TARGET);
	OK(w, state_lease_load(w->st, s->route, &lease, &w->err));
	assert_string_equal(lease.id, "1f");
	assert_int_equal(lease.ttl_ms, 5000);
	assert_true(is_outdated(w, "full"));
}

static void check_routes(struct world *w)
{
	for (const struct route *r = routes; r < routes + KV_COUNT(routes);
	     r++) {
		const struct state_summary *s = summary(w, r->name);

		assert_string_equal(s->filters, r->filters);
		assert_string_equal(s->checkpoint.source.identity, r->source);
		assert_string_equal(s->checkpoint.target.identity, r->target);
		check_checkpoint(&s->checkpoint, r->checkpoint);
	}
	check_full_route(w);
	assert_false(is_outdated(w, "replaced"));
	assert_int_equal(summary(w, "early")->orders.serial, 600);
	assert_string_equal(summary(w, "interrupted")->former_filters,
			    "7:filters=16:7:exclude=3:/**\n\n");
}

/* With what a journal does not have. */
static void check_file(struct world *w)
{
	struct state_cut *cuts;
	size_t n;

	check_routes(w);
	assert_int_equal(summary(w, "full")->live.left_out, 2);
	assert_string_equal(summary(w, "full")->live.left_out_text, "2 names");
	OK(w, state_cuts_load(w->st, &w->arena, &cuts, &n, &w->err));
	assert_int_equal(n, 2);
	assert_string_equal(cuts[0].stores, summary(w, "early")->stores);
	assert_false(state_cut_is_former(&cuts[0]));
	assert_string_equal(cuts[1].stores, "old");
	assert_string_equal(cuts[1].former_of, "full");
	assert_true(cuts[1].waiting);
}

/* ---- the file */

static void a_file_is_converted_once(void **state KV_UNUSED)
{
	struct world w;

	make_old_file(&w);
	OK(&w, state_open(w.path, STATE_READ, &w.st, &w.err));
	check_file(&w);
	world_close(&w);
	assert_true(has_schema(&w, "13"));
	for (int i = 0; i < 2; i++) {
		world_reopen(&w);
		check_file(&w);
		assert_true(has_schema(&w, "14"));
	}
	world_tear_down(&w);
}

static void exit_at_once(int signal KV_UNUSED)
{
	_exit(2);
}

/* Opens the file in a process that may write only so far into any file. Returns
 * 0 if that has worked, 1 if it has failed, and 2 if the process was killed. */
static int open_with_room(struct world *w, rlim_t bytes, bool kills)
{
	pid_t child = fork();
	int status;

	if (child == 0) {
		(void)signal(SIGXFSZ, kills ? exit_at_once : SIG_IGN);
		(void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){bytes, bytes});
		_exit(state_open(w->path, 0, &w->st, &w->err) != KV_OK);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static void a_kill_or_a_full_disk_leaves_the_old_file(void **state KV_UNUSED)
{
	for (int kills = 0; kills <= 1; kills++) {
		/* The index of SQLite's log takes 32 KiB, before the log. */
		rlim_t room = 32768;
		struct world w;
		int result;

		make_old_file(&w);
		for (; (result = open_with_room(&w, room, kills)) != 0;
		     room += 3000) {
			assert_int_equal(result, 1 + kills);
			assert_true(has_schema(&w, "13"));
		}
		assert_true(room > 50000);
		world_open(&w);
		check_file(&w);
		world_tear_down(&w);
	}
}

/* What a route does at its start. */
static int start(struct world *w, const char *name)
{
	struct state_list_counts counts;
	struct state_summary *s;
	int status = state_summary_of(w->st, name, &w->arena, &s, &w->err);

	return status == KV_OK
		   ? state_count_lists(w->st, s->route, &counts, &w->err)
		   : status;
}

static void damage_is_not_given_a_new_checksum(void **state KV_UNUSED)
{
	static const char *const damages[] = {
	    "UPDATE route SET filters = '' WHERE id = 1",
	    "UPDATE progress SET position = 99 WHERE route = 1",
	    "UPDATE progress SET counters = '' WHERE route = 1",
	    "UPDATE progress SET fuse_older = x'' WHERE route = 1",
	    "UPDATE progress SET saved = 0 WHERE route = 1",
	    "UPDATE progress SET held = 0 WHERE route = 1",
	    "UPDATE orders SET paused_ms = 0 WHERE name = 'full'"};
	struct state_cut *cuts;
	struct world w;
	size_t n;

	for (size_t i = 0; i < KV_COUNT(damages); i++) {
		make_old_file(&w);
		world_sql(w.path, damages[i]);
		world_open(&w);
		FAILS(&w, KV_BROKEN, start(&w, "full"));
		OK(&w, start(&w, "early"));
		world_tear_down(&w);
	}
	make_old_file(&w);
	world_sql(w.path, "UPDATE cut SET waiting = 0");
	world_open(&w);
	FAILS(&w, KV_BROKEN,
	      state_cuts_load(w.st, &w.arena, &cuts, &n, &w.err));
	world_tear_down(&w);
}

static void a_damaged_ledger_row_stops_only_its_reader(void **state KV_UNUSED)
{
	struct slice damaged = slice_str("/o"), next = slice_str("/r");
	struct state_row row;
	struct world w;

	make_old_file(&w);
	world_sql(w.path,
		  "UPDATE ledger SET source_index = 1 WHERE key = x'2f6f'");
	world_open(&w);
	OK(&w, start(&w, "full"));
	FAILS(&w, KV_BROKEN,
	      state_ledger_get(w.st, 1, &damaged, 1, &row, &w.err));
	OK(&w, state_ledger_get(w.st, 1, &next, 1, &row, &w.err));
	assert_int_equal(row.kind, STATE_ROW_REVIVED);
	world_tear_down(&w);
}

/* The rows of a base kind have kept their checksums, so today's code can make
 * the old rows. The counts of the route are only added to. */
static void a_large_ledger_is_converted_whole(void **state KV_UNUSED)
{
	enum { ROWS = 10000 };
	struct state_list_counts counts;
	struct world maker, w;
	char *sql;

	world_begin(&maker);
	state_group_begin(maker.st);
	for (int i = 0; i < ROWS; i++) {
		char key[32];

		(void)snprintf(key, sizeof key, "/many/%d", i);
		world_put(&maker,
			  &(struct state_row){slice_str(key), STATE_ROW_YIELDED,
					      .version_b = INT64_MAX},
			  1);
	}
	OK(&maker, state_group_end(maker.st, &maker.err));
	world_close(&maker);
	make_old_file(&w);
	sql = kv_asprintf(
	    "ATTACH '%s' AS maker; INSERT INTO ledger SELECT route, key, kind,"
	    " source_index, version_a, version_b, hash, sum, leased FROM "
	    "maker.ledger",
	    maker.path);
	world_sql(w.path, sql);
	world_open(&w);
	OK(&w, state_count_lists(w.st, 1, &counts, &w.err));
	assert_int_equal(counts.overridden, 1 + ROWS);
	kv_free(sql);
	world_tear_down(&maker);
	world_tear_down(&w);
}

static void a_folder_without_such_files_is_not_outdated(void **state KV_UNUSED)
{
	struct arena arena = {0};

	assert_string_equal(
	    convert_filters("6:source=3:dir\n",
			    "7:exclude=5:/x/**\n11:source_view=8:trim=yes\n",
			    &arena),
	    "7:exclude=5:/x/**\n11:source_view=8:trim=yes\n");
	/* Unless its patterns have another meaning today. */
	assert_string_equal(convert_filters("", "7:exclude=2:/x\n", &arena),
			    "7:exclude=2:/x\n" OUTDATED);
	assert_string_equal(convert_filters("", "7:include=2:/x\n", &arena),
			    "7:include=2:/x\n" OUTDATED);
	arena_free(&arena);
}

/* ---- texts of the time before codes */

/* By enum state_cause. */
static const char *const old_reasons[] = {
    "key /no room at the target: its value is too large",
    "the source does not let it be read, nor what may be below it",
    "the target does not let it be read",
    "no room at the target: quota",
    "no right to write it at the target: denied",
    "the target's value cannot be saved: the disk is full",
};

static void schema_11_is_classified(void **state KV_UNUSED)
{
	for (size_t i = 0; i < KV_COUNT(old_reasons); i++) {
		char *sql =
		    sqlite3_mprintf("UPDATE quarantine SET reason = %Q;"
				    "UPDATE live SET error = 'source: down'; "
				    "DELETE FROM orders;"
				    "ALTER TABLE quarantine DROP COLUMN cause;"
				    "ALTER TABLE live DROP COLUMN side;"
				    "ALTER TABLE orders DROP COLUMN serial;"
				    "ALTER TABLE stamp DROP COLUMN unshared;"
				    "DROP TABLE stray; DROP INDEX intent_route;"
				    "PRAGMA user_version = 11",
				    old_reasons[i]);
		struct world w;

		make_old_file(&w);
		world_sql(w.path, sql);
		sqlite3_free(sql);
		world_open(&w);
		assert_int_equal(summary(&w, "full")->live.error_side,
				 KV_TAG_SOURCE);
		assert_int_equal(cause_of(&w, "/full"), i);
		world_tear_down(&w);
	}
}

/* Replaces a text in a record, with the byte for its length. */
static struct state_found with_text(struct world *w, struct state_found record,
				    struct slice was, const char *text)
{
	struct slice all = record.bytes;
	const uint8_t *at = memmem(all.p, all.n, was.p, was.n);
	struct pack b = {.p = arena_alloc(&w->arena, all.n + strlen(text))};

	assert_non_null(at);
	pack_bytes(&b, all.p, (size_t)(at - all.p) - 1);
	b.p[b.n++] = (uint8_t)strlen(text);
	pack_bytes(&b, text, strlen(text));
	pack_bytes(&b, at + was.n, all.n - was.n - (size_t)(at - all.p));
	record.bytes = slice_of(b.p, b.n);
	return record;
}

static void an_early_journal_is_classified(void **state KV_UNUSED)
{
	static const char coded[] = "no room at the target\0\3";
	struct world old, w;

	make_old_file(&old);
	world_begin(&w);
	for (size_t i = 0; i < KV_COUNT(old_reasons); i++) {
		replay(&w,
		       with_text(&w, old_record(&old, "full"),
				 slice_of(coded, sizeof coded - 1),
				 old_reasons[i]),
		       (struct state_replay){.name = "full"});
		(void)summary(&w, "full");
		assert_int_equal(cause_of(&w, "/full"), i);
	}
	world_tear_down(&old);
	world_tear_down(&w);
}

/* ---- the journal */

static void a_journal_is_converted_alike(void **state KV_UNUSED)
{
	struct world old, w;

	make_old_file(&old);
	world_begin(&w);
	for (size_t i = 0; i < KV_COUNT(routes); i++) {
		replay(&w, old_record(&old, routes[i].name),
		       (struct state_replay){.name = routes[i].name});
	}
	check_routes(&w);
	world_tear_down(&old);
	world_tear_down(&w);
}

static void a_note_keeps_whether_it_is_conclusive(void **state KV_UNUSED)
{
	for (unsigned is_conclusive = 0; is_conclusive <= 1; is_conclusive++) {
		struct state_found note;
		struct world old, w;

		make_old_file(&old);
		world_begin(&w);
		note = old_record(&old,
				  is_conclusive ? "conclusive note" : "note");
		replay(&w, old_record(&old, "new"),
		       (struct state_replay){.name = "new",
					     .notes = &note,
					     .n_notes = 1,
					     .settles = true});
		assert_int_equal(summary(&w, "new")->keys, is_conclusive);
		assert_int_equal(summary(&w, "new")->intents,
				 1 - is_conclusive);
		world_tear_down(&old);
		world_tear_down(&w);
	}
}

/* Does the file's pause outlast a journal that has neither a pause nor a
 * serial? */
static bool pause_stays(bool is_unshared, bool is_unrelated)
{
	struct state_orders o = {.paused_ms = 500, .serial = 500};
	struct state_stamp stamp = {.journal = 1,
				    .unshared_pause = is_unshared};
	struct world old, w;

	make_old_file(&old);
	world_begin(&w);
	OK(&w, state_orders_save(w.st, "main", &o, &w.err));
	OK(&w, state_stamp_save(w.st, "main", &stamp, &w.err));
	replay(&w, old_record(&old, "new"),
	       (struct state_replay){.name = "main",
				     .is_unrelated = is_unrelated});
	o = summary(&w, "main")->orders;
	world_tear_down(&old);
	world_tear_down(&w);
	return o.paused_ms != 0;
}

static void
an_early_journal_ends_only_a_pause_that_it_had(void **state KV_UNUSED)
{
	assert_false(pause_stays(false, false));
	assert_true(pause_stays(true, false));
	assert_true(pause_stays(false, true));
}

/* Each record is refused or understood, without a fault of the sanitizers. */
static void a_damaged_record_is_survived(void **state KV_UNUSED)
{
	struct state_found base;
	struct state_replay in = {
	    .name = "main", .segments = &base, .n_segments = 1};
	struct world old, w;
	size_t refused = 0;
	uint8_t *p;

	make_old_file(&old);
	base = old_record(&old, "full");
	base.bytes.p = p = arena_memdup(&old.arena, base.bytes.p, base.bytes.n);
	world_begin(&w);
	for (size_t i = 0; i < base.bytes.n; i += 3) {
		p[i] ^= 0x55;
		if (state_replay(w.st, &in, &w.err) != KV_OK) {
			assert_int_equal(w.err.status, KV_BROKEN);
			refused++;
		}
		p[i] ^= 0x55;
	}
	assert_true(refused > 20);
	world_tear_down(&old);
	world_tear_down(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_file_is_converted_once),
	    cmocka_unit_test(a_kill_or_a_full_disk_leaves_the_old_file),
	    cmocka_unit_test(damage_is_not_given_a_new_checksum),
	    cmocka_unit_test(a_damaged_ledger_row_stops_only_its_reader),
	    cmocka_unit_test(a_large_ledger_is_converted_whole),
	    cmocka_unit_test(a_folder_without_such_files_is_not_outdated),
	    cmocka_unit_test(schema_11_is_classified),
	    cmocka_unit_test(an_early_journal_is_classified),
	    cmocka_unit_test(a_journal_is_converted_alike),
	    cmocka_unit_test(a_note_keeps_whether_it_is_conclusive),
	    cmocka_unit_test(an_early_journal_ends_only_a_pause_that_it_had),
	    cmocka_unit_test(a_damaged_record_is_survived),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
