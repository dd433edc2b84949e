/* test_superseded.c: which values may be destroyed without being saved. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/rules/superseded.h"

/* The route has copied "old", and the source has changed the key since. */
struct key {
	struct superseded_route route;
	struct state_row row;
	struct reconcile_in in;
	struct reconcile_out out;
};

static void set_up(struct key *k)
{
	struct kv_hash old = kv_hash(slice_str("old"));

	*k = (struct key){
	    .row = {.kind = STATE_ROW_OWNED,
		    .source_index = 5,
		    .version_a = 3,
		    .hash = old},
	    .in.target = {.present = true, .version = {3, 0}, .hash = old},
	    .out.verdict = RECONCILE_PUT};
	k->in.row = &k->row;
}

static bool is_superseded(const struct key *k)
{
	return superseded(k->route, &k->in, &k->out);
}

static void only_the_routes_own_value_is(void **state KV_UNUSED)
{
	struct key k;

	set_up(&k);
	assert_true(is_superseded(&k));
	k.out.conflict = true;
	assert_false(is_superseded(&k));

	set_up(&k);
	k.in.target.hash = kv_hash(slice_str("theirs"));
	assert_false(is_superseded(&k));

	set_up(&k);
	k.in.row = NULL;
	assert_false(is_superseded(&k));
}

static void a_row_proves_it_only_if_it_is_current(void **state KV_UNUSED)
{
	struct key k;

	set_up(&k);
	for (k.row.kind = STATE_ROW_NONE; k.row.kind <= STATE_ROW_REVIVED;
	     k.row.kind++) {
		bool is_owned = k.row.kind == STATE_ROW_OWNED;

		k.route.never_deletes = false;
		assert_int_equal(is_superseded(&k), is_owned);
		k.route.never_deletes = true;
		assert_int_equal(is_superseded(&k),
				 is_owned || k.row.kind == STATE_ROW_STALE);
	}
}

static void another_history_supersedes_nothing(void **state KV_UNUSED)
{
	struct key k;

	set_up(&k);
	k.in.source_history = HISTORY_DOUBTED;
	assert_false(is_superseded(&k));

	/* That reconcile has ended, and the delete comes later. */
	set_up(&k);
	k.row.source_index = 0;
	assert_false(is_superseded(&k));

	set_up(&k);
	k.in.target_history = HISTORY_REPLACED;
	assert_true(is_superseded(&k));
	k.in.pair = PAIR_SOURCE_WINS;
	assert_false(is_superseded(&k));
}

static void a_folder_never_goes_back(void **state KV_UNUSED)
{
	struct key k;

	set_up(&k);
	k.route.has_no_history = true;
	k.in.source_history = HISTORY_DOUBTED;
	k.row.source_index = 0;
	assert_true(is_superseded(&k));
	k.row.kind = STATE_ROW_STALE; /* its delete was held */
	assert_false(is_superseded(&k));
}

static void an_unanswered_write_is_the_routes_own(void **state KV_UNUSED)
{
	struct state_intent intent = {.source_index = 6,
				      .hash = kv_hash(slice_str("sent"))};
	struct key k;

	set_up(&k);
	k.in.intents = &intent;
	k.in.n_intents = 1;
	k.in.target.hash = intent.hash;
	k.in.source.index = 5; /* the source went back */
	assert_false(is_superseded(&k));
	k.in.source.index = 7;
	assert_true(is_superseded(&k));
	k.in.is_settings_pass = true; /* the key may have been excluded since */
	assert_false(is_superseded(&k));
	k.in.is_settings_pass = false;
	intent.source_index = 0;
	assert_false(is_superseded(&k));
}

static void a_leased_key_is_known_by_its_version(void **state KV_UNUSED)
{
	struct key k;

	set_up(&k);
	k.row.leased = true;
	k.in.target.hash = kv_hash(slice_str("read without its lease"));
	assert_true(is_superseded(&k));
	k.in.target_history = HISTORY_REPLACED;
	assert_false(is_superseded(&k));
}

static void another_routes_value_is_once_given_up(void **state KV_UNUSED)
{
	struct key k;

	set_up(&k);
	k.in.share = SHARE_THEIRS; /* although our row names an equal value */
	assert_false(is_superseded(&k));
	k.in.target.hash = kv_hash(slice_str("theirs"));
	k.in.share = SHARE_GIVEN_UP;
	assert_true(is_superseded(&k));
}

static void an_equal_intent_supersedes_no_held_value(void **state KV_UNUSED)
{
	struct key k;
	struct state_intent intent = {.source_index = 6};

	set_up(&k);
	intent.hash = k.row.hash;
	k.row.kind = STATE_ROW_STALE;
	k.in.source = (struct reconcile_side){.present = true, .index = 7};
	k.in.intents = &intent;
	k.in.n_intents = 1;
	assert_false(is_superseded(&k));
}

static void only_a_later_change_supersedes(void **state KV_UNUSED)
{
	struct key k;

	set_up(&k);
	k.in.source = (struct reconcile_side){.present = true, .index = 5};
	assert_false(is_superseded(&k));
	k.in.source.index++;
	assert_true(is_superseded(&k));
}

static enum save_need need_of(const struct key *k, bool may_be_lost)
{
	return superseded_save_need(k->route, &k->in, &k->out, may_be_lost);
}

static void a_save_is_routine_without_a_finding(void **state KV_UNUSED)
{
	struct key k;

	set_up(&k);
	assert_int_equal(need_of(&k, false), SAVE_NOT);
	assert_int_equal(need_of(&k, true), SAVE_ROUTINE);
	k.in.source_history = HISTORY_DOUBTED;
	assert_int_equal(need_of(&k, false), SAVE_ROUTINE);
	k.in.source_history = HISTORY_REPLACED;
	assert_int_equal(need_of(&k, true), SAVE_REQUIRED);

	set_up(&k); /* the key was created again */
	k.in.source = (struct reconcile_side){.present = true, .index = 99};
	assert_int_equal(need_of(&k, false), SAVE_NOT);
	assert_int_equal(need_of(&k, true), SAVE_ROUTINE);

	set_up(&k);
	k.in.source_history = HISTORY_DOUBTED;
	k.out.conflict = true;
	assert_int_equal(need_of(&k, true), SAVE_REQUIRED);
	k.out.conflict = false;
	k.row.kind = STATE_ROW_STALE; /* its delete was held */
	assert_int_equal(need_of(&k, true), SAVE_REQUIRED);
	k.row.source_index = 0;
	assert_int_equal(need_of(&k, true), SAVE_REQUIRED);
	k.route.holds_nothing = true; /* only the scan has made it stale */
	assert_int_equal(need_of(&k, true), SAVE_ROUTINE);
}

static void set_up_put(struct key *k, uint64_t created)
{
	set_up(k);
	k->in.source = (struct reconcile_side){.present = true, .index = 99};
	k->in.source_created = created;
}

/* Its later values were quarantined, and the route holds other deletes. */
static void a_key_that_lived_on_was_not_held(void **state KV_UNUSED)
{
	struct key k;

	set_up_put(&k, 5);
	k.row.kind = STATE_ROW_STALE;
	assert_int_equal(need_of(&k, false), SAVE_ROUTINE);
	k.in.source_created = 6;
	assert_int_equal(need_of(&k, false), SAVE_REQUIRED);
	k.in.source_created = 0;
	assert_int_equal(need_of(&k, false), SAVE_REQUIRED);
	k.in.source_created = k.in.source.index = 4; /* it was restored */
	assert_int_equal(need_of(&k, false), SAVE_REQUIRED);
}

static void a_recreated_key_supersedes_nothing(void **state KV_UNUSED)
{
	struct key k;

	set_up_put(&k, 5);
	assert_int_equal(need_of(&k, false), SAVE_NOT);
	set_up_put(&k, 6);
	assert_int_equal(need_of(&k, false), SAVE_ROUTINE);
	k.in.source.leased = true; /* a default, written under a lock */
	assert_int_equal(need_of(&k, false), SAVE_ROUTINE);

	set_up_put(&k, 0);
	k.row.kind = STATE_ROW_STALE;
	assert_int_equal(need_of(&k, false), SAVE_REQUIRED);
	k.route.never_deletes = true;
	assert_int_equal(need_of(&k, false), SAVE_ROUTINE);
	k.in.source_history = HISTORY_DOUBTED;
	assert_int_equal(need_of(&k, false), SAVE_ROUTINE);
	k.in.source_history = HISTORY_REPLACED;
	assert_int_equal(need_of(&k, false), SAVE_REQUIRED);
}

static void leased_keys_and_files_are_exempt(void **state KV_UNUSED)
{
	struct key k;
	bool *reasons[] = {&k.row.leased, &k.route.has_no_history};

	for (size_t i = 0; i < KV_COUNT(reasons); i++) {
		set_up_put(&k, 6);
		*reasons[i] = true;
		assert_int_equal(need_of(&k, false), SAVE_NOT);
		k.row.kind = STATE_ROW_STALE;
		k.route.never_deletes = true;
		assert_int_equal(need_of(&k, false), SAVE_NOT);
	}
}

static void an_open_put_dates_the_copy(void **state KV_UNUSED)
{
	struct state_intent put = {.source_index = 20,
				   .hash = kv_hash(slice_str("newer"))};
	struct key k;

	set_up_put(&k, 20);
	k.in.target.hash = put.hash;
	k.in.intents = &put;
	k.in.n_intents = 1;
	assert_int_equal(need_of(&k, false), SAVE_NOT);
	k.in.source_created++;
	assert_int_equal(need_of(&k, false), SAVE_ROUTINE);
	k.in.row = NULL;
	assert_int_equal(need_of(&k, false), SAVE_ROUTINE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_the_routes_own_value_is),
	    cmocka_unit_test(a_row_proves_it_only_if_it_is_current),
	    cmocka_unit_test(another_history_supersedes_nothing),
	    cmocka_unit_test(a_folder_never_goes_back),
	    cmocka_unit_test(an_unanswered_write_is_the_routes_own),
	    cmocka_unit_test(a_leased_key_is_known_by_its_version),
	    cmocka_unit_test(another_routes_value_is_once_given_up),
	    cmocka_unit_test(an_equal_intent_supersedes_no_held_value),
	    cmocka_unit_test(only_a_later_change_supersedes),
	    cmocka_unit_test(a_save_is_routine_without_a_finding),
	    cmocka_unit_test(a_key_that_lived_on_was_not_held),
	    cmocka_unit_test(a_recreated_key_supersedes_nothing),
	    cmocka_unit_test(leased_keys_and_files_are_exempt),
	    cmocka_unit_test(an_open_put_dates_the_copy),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
