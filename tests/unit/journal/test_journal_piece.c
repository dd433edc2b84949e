/* test_journal_piece.c: the keys and values of a journal's records. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/journal/piece.h"

static const char dir[] = "/.kvmirror/ha/app-1";
static const char key[] = "/.kvmirror/ha/app-1/log/s019b5a3c0000-00000000002a";
/* Users' targets have such bytes: never change them. */
static const char version_1[] =
    "\001\151\212\023\076\114\217\202\370"
    "\005\0\0\0\0\0\0\0\001\0\0\0\0\0\0\0"
    "\002\0\0\0\0\0\0\0\003\0\0\0\0\0\0\0\004\0\0\0\0\0\0\0"
    "\005\0\0\0\0\0\0\0\006\0\0\0\0\0\0\0\007\0\0\0\0\0\0\0rows";

static struct store_pair pair_of(const char *name, const char *value, size_t n)
{
	return (struct store_pair){.key = slice_str(name),
				   .value = slice_of(value, n)};
}

static void version_1_stays_readable(void **state)
{
	struct store_pair pair = pair_of(key, version_1, sizeof version_1 - 1);
	struct arena arena = {0};
	struct state_position at;
	enum record_kind kind;
	struct piece p;

	(void)state;
	assert_true(record_key_parse(dir, pair.key, &kind, &at));
	assert_int_equal(kind, KIND_PIECE);
	assert_int_equal(at.term, 0x019b5a3c0000);
	assert_int_equal(at.seq, 42);
	assert_true(slice_eq(record_key(dir, kind, at, &arena), pair.key));
	assert_int_equal(piece_parse(&pair, &p), RECORD_INTACT);
	assert_true(p.first && p.base && !p.last);
	assert_int_equal(p.after.seq, 2);
	assert_int_equal(p.tip.covered, 4);
	assert_int_equal(p.tip.pieces, 7);
	assert_true(slice_eq(p.bytes, slice_str("rows")));
	assert_int_equal(p.format, 1);
	/* Only the contents have changed since. */
	pair.value = piece_value(&p, pair.key, &arena);
	assert_int_equal(pair.value.n, sizeof version_1 - 1);
	assert_int_equal(pair.value.p[0], 2);
	assert_memory_equal(pair.value.p + 1, version_1 + 1, pair.value.n - 1);
	arena_free(&arena);
}

static void damage_and_newer_versions_are_told_apart(void **state)
{
	char value[sizeof version_1 - 1];
	struct store_pair pair;
	struct piece p;

	(void)state;
	for (size_t i = 0; i < sizeof value; i++) {
		memcpy(value, version_1, sizeof value);
		pair = pair_of(key, value, i);
		assert_int_equal(piece_parse(&pair, &p), RECORD_DAMAGED);
		value[i] += JOURNAL_VERSION;
		pair = pair_of(key, value, sizeof value);
		assert_int_equal(piece_parse(&pair, &p),
				 i == 0 ? RECORD_NEWER : RECORD_DAMAGED);
	}
	pair = pair_of("/moved", version_1, sizeof value);
	assert_int_equal(piece_parse(&pair, &p), RECORD_DAMAGED);
}

static void a_piece_without_its_numbers_is_damaged(void **state)
{
	struct arena arena = {0};
	struct store_pair pair = {.key = slice_str(key)};
	struct piece p;

	(void)state;
	pair.value = note_value(slice_str("short"), pair.key, &arena);
	assert_int_equal(piece_parse(&pair, &p), RECORD_DAMAGED);
	arena_free(&arena);
}

static void other_keys_are_no_records(void **state)
{
	struct state_position at;
	enum record_kind kind;
	char name[sizeof key];

	(void)state;
	for (size_t i = strlen(dir); i < strlen(key); i++) {
		assert_false(
		    record_key_parse(dir, slice_of(key, i), &kind, &at));
		memcpy(name, key, sizeof key);
		name[i] = 'x';
		assert_false(
		    record_key_parse(dir, slice_str(name), &kind, &at));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(version_1_stays_readable),
	    cmocka_unit_test(damage_and_newer_versions_are_told_apart),
	    cmocka_unit_test(a_piece_without_its_numbers_is_damaged),
	    cmocka_unit_test(other_keys_are_no_records),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
