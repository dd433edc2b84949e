/* test_card.c: the cards that agents with `ha` keep in the target. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/team/card.h"
#include "store/base/mem.h"

/* Version 1, which every later version must read. */
#define LIST "2\na 1 5 6 0 9 0\na 2 5 6 7 9 1f\nb 1 5 6 7 8 20\n"
#define FRONT_WITH(version, edition, states)                            \
	"{\"version\":" version ",\"agent\":\"00000000000000a1\","      \
	"\"name\":\"node1/7\",\"priority\":-3,\"edition\":" edition "," \
	"\"states\":\"" states "\",\"offers\":{\"00000000000000b2\":[1]}}"
#define FRONT FRONT_WITH("1", "2", "rLo")

static struct card parse(const char *front, enum card_fit fit)
{
	struct card c = {0};

	assert_true(card_parse_list(&c, slice_str(LIST), 0x33));
	assert_int_equal(card_parse_front(&c, slice_str(front)), fit);
	return c;
}

static void assert_text(char *text, const char *expected)
{
	assert_string_equal(text, expected);
	kv_free(text);
}

static void version_1_is_read_and_written(void **state KV_UNUSED)
{
	struct card c = parse(FRONT, CARD_FITS);

	assert_int_equal(c.agent, 0xa1);
	assert_int_equal(c.priority, -3);
	assert_int_equal(c.entries[0].since, 0x33);
	assert_int_equal(c.entries[1].since, 0x1f);
	assert_int_equal(c.entries[1].state, CARD_LEADS);
	assert_int_equal(c.entries[1].offered_to, 0xb2);
	assert_ptr_equal(
	    card_find(&c, &(struct card_entry){.tree = 0xa, .name = 2}),
	    &c.entries[1]);
	assert_null(
	    card_find(&c, &(struct card_entry){.tree = 0xb, .name = 2}));
	assert_text(card_print_front(&c), FRONT);
	c.entries[0].since = 0;
	assert_text(card_print_list(&c), LIST);
	card_clear(&c);
}

static void a_front_must_fit_its_list(void **state KV_UNUSED)
{
	struct card cards[] = {
	    parse(FRONT_WITH("1", "3", "rLo"), CARD_HAS_OTHER_LIST),
	    parse(FRONT_WITH("2", "2", "rLo"), CARD_UNREADABLE),
	    parse(FRONT_WITH("1", "2", "rL"), CARD_UNREADABLE),
	    parse(FRONT_WITH("1", "2", "rLZ"), CARD_FITS)};

	assert_int_equal(cards[3].entries[2].state, CARD_UNFIT);
	for (size_t i = 0; i < KV_COUNT(cards); i++) {
		card_clear(&cards[i]);
	}
}

static void only_identities_tell_sources_apart(void **state KV_UNUSED)
{
	const struct card_entry a = {
	    .tree = 1, .name = 1, .source = 1, .address = 1, .identity = 1};
	struct card_entry b = a;

	assert_false(card_are_twins(&a, &b));
	b.name = 2;
	b.identity = 2; /* the store was replaced */
	assert_true(card_are_twins(&a, &b));
	b.address = 2;
	assert_false(card_are_twins(&a, &b));
	b.identity = 0;
	assert_true(card_are_twins(&a, &b));
	b.identity = 1;
	assert_true(card_are_twins(&a, &b));
	b.source = 2;
	assert_false(card_are_twins(&a, &b));
}

/* Returns a copy of the exact size, for the sanitizer. */
static struct slice damaged(const char *text, uint64_t *seed)
{
	size_t n = strlen(text);
	uint8_t *copy;

	*seed = *seed * 6364136223846793005ULL + 1442695040888963407ULL;
	if (*seed >> 62 == 0) {
		n = 1 + (*seed >> 8) % n;
	}
	copy = kv_malloc(n);
	memcpy(copy, text, n);
	copy[(*seed >> 20) % n] = (uint8_t)(*seed >> 40) % 128;
	return slice_of(copy, n);
}

static void damaged_cards_are_refused_or_usable(void **state KV_UNUSED)
{
	uint64_t seed = 1;
	unsigned usable = 0;

	for (unsigned i = 0; i < 20000; i++) {
		struct slice text = damaged(i % 2 == 0 ? LIST : FRONT, &seed);
		struct card c = {0};

		if (card_parse_list(&c, i % 2 == 0 ? text : slice_str(LIST),
				    1) &&
		    card_parse_front(&c, i % 2 == 0 ? slice_str(FRONT)
						    : text) == CARD_FITS) {
			usable++;
			assert_null(strpbrk(c.name, " \n\033\177"));
		}
		for (size_t k = 0; k < c.n; k++) {
			assert_ptr_equal(card_find(&c, &c.entries[k]),
					 &c.entries[k]);
		}
		card_clear(&c);
		kv_free((void *)(uintptr_t)text.p);
	}
	assert_in_range(usable, 100, 10000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(version_1_is_read_and_written),
	    cmocka_unit_test(a_front_must_fit_its_list),
	    cmocka_unit_test(only_identities_tell_sources_apart),
	    cmocka_unit_test(damaged_cards_are_refused_or_usable),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
