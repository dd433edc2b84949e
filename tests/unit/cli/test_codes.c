/* test_codes.c: errors and quarantine rows carry codes, which do not depend on
 * their texts. Only what an older version has saved is classified by its text.
 */
#include "agent/cli/errors.h"
#include "agent/context/counts.h"
#include "state/record/record_code.h"
#include "tests/unit/state/test_state_world.h"

/* By enum state_cause, as b13fbb8c and its successors wrote them. */
static const char *const old_reasons[STATE_CAUSES] = {
    "key /no room at the target: its value is too large",
    "the source does not let it be read, nor what may be below it",
    "the target does not let it be read",
    "no room at the target: quota",
    "no right to write it at the target: denied",
    "the target's value cannot be saved: the disk is full",
};

static void a_path_does_not_classify_an_error(void **state KV_UNUSED)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_DENIED, "source: certificates.db");
	assert_string_equal(count_side_name(&err), "agent");
	blame_store(&err, COUNT_TARGET);
	(void)kv_wrap(&err, "route app");
	cli_advise(&err);
	assert_non_null(strstr(err.text, "check the credentials"));
	assert_string_equal(count_side_name(&err), "target");
	(void)kv_fail(&err, KV_DENIED, "another error");
	assert_int_equal(err.tags, 0);
}

static enum state_cause cause_in_file(struct world *w, const char *key)
{
	struct state_quarantined *row;

	OK(w, state_quarantine_get(w->st, w->route, slice_str(key), &w->arena,
				   &row, &w->err));
	assert_non_null(row);
	return row->cause;
}

static void schema_12_is_classified(void **state KV_UNUSED)
{
	struct state_live live = {.error = "target: down",
				  .error_side = KV_TAG_SOURCE};
	struct world w;

	world_begin(&w);
	for (size_t i = 0; i < STATE_CAUSES; i++) {
		struct state_quarantined q = {.key = slice_str(old_reasons[i]),
					      .reason = old_reasons[i],
					      .cause = STATE_CAUSE_NO_ROOM};
		struct state_commit c = {
		    .route = w.route, .quarantine = &q, .n_quarantine = 1};

		OK(&w, state_commit(w.st, &c, &w.err));
		assert_int_equal(cause_in_file(&w, q.reason), q.cause);
	}
	OK(&w, state_live_save(w.st, w.route, &live, &w.err));
	OK(&w, state_live_load(w.st, w.route, &live, &w.err));
	assert_int_equal(live.error_side, KV_TAG_SOURCE);
	world_close(&w);
	world_sql(w.path, "ALTER TABLE quarantine DROP COLUMN cause;"
			  "ALTER TABLE live DROP COLUMN side;"
			  "PRAGMA user_version = 12");
	world_open(&w);
	for (size_t i = 0; i < STATE_CAUSES; i++) {
		assert_int_equal(cause_in_file(&w, old_reasons[i]), i);
	}
	OK(&w, state_live_load(w.st, w.route, &live, &w.err));
	assert_int_equal(live.error_side, KV_TAG_TARGET);
	world_tear_down(&w);
}

static void expect_in_record(const struct pack *record, const char *reason,
			     size_t cause)
{
	struct arena arena;
	struct coder reader = {.arena = &arena,
			       .in = {.p = record->p, .n = record->n}};
	struct record_entry e;

	memset(&e, 0, sizeof e);
	arena_init(&arena);
	code_entry(&reader, &e);
	assert_false(reader.in.bad);
	assert_string_equal(e.commit.quarantine[0].reason, reason);
	assert_int_equal(e.commit.quarantine[0].cause, cause);
	arena_free(&arena);
}

/* Makes it the record of an older agent: without the two bytes after `text`. */
static void remove_code(struct pack *record, const char *text)
{
	uint8_t *at = memmem(record->p, record->n, text, strlen(text));

	assert_non_null(at);
	at[-1] = (uint8_t)strlen(text);
	at += strlen(text);
	record->n -= 2;
	memmove(at, at + 2, record->n - (size_t)(at - record->p));
}

static void an_older_journal_is_classified(void **state KV_UNUSED)
{
	for (size_t i = 0; i < STATE_CAUSES; i++) {
		struct state_quarantined q = {
		    .key = slice_str("/a"),
		    .reason = old_reasons[i],
		    .cause = (enum state_cause)((i + 1) % STATE_CAUSES)};
		struct record_entry e = {
		    .kind = RECORD_COMMIT,
		    .commit = {.quarantine = &q, .n_quarantine = 1}};
		struct coder writer = {0};

		code_entry(&writer, &e);
		expect_in_record(&writer.out, q.reason, q.cause);
		remove_code(&writer.out, q.reason);
		expect_in_record(&writer.out, q.reason, i);
		kv_free(writer.out.p);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_path_does_not_classify_an_error),
	    cmocka_unit_test(schema_12_is_classified),
	    cmocka_unit_test(an_older_journal_is_classified),
	};

	return cmocka_run_group_tests_name("codes", tests, NULL, NULL);
}
