/* Are servers one store, and does an identity change back and forth? */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "agent/rules/identity/agreement.h"
#include "agent/rules/identity/flapping.h"

#define SERVERS 3

/* What a server says both times. A store of 0 does not answer. */
struct steady {
	uint64_t store;
	enum agreement_fit fit;
};

static const struct {
	const char *what;
	struct steady servers[SERVERS];
	enum agreement expected;
	bool is_known;
	const char *strays; /* 'x' for each stray */
} table[] = {
    {"all are down", {{0, FIT_OTHER}}, AGREEMENT_NO_ANSWER, true, "..."},
    {"one is down",
     {{1, FIT_PROVEN}, {0, FIT_OTHER}, {1, FIT_PROVEN}},
     AGREEMENT_ONE_STORE,
     true,
     "..."},
    {"two show a replacement",
     {{2, FIT_OTHER}, {0, FIT_OTHER}, {2, FIT_OTHER}},
     AGREEMENT_ONE_STORE,
     true,
     "..."},
    {"one of three does not",
     {{2, FIT_OTHER}},
     AGREEMENT_ONLY_STRAYS,
     true,
     "x.."},
    {"the known store is outnumbered",
     {{2, FIT_OTHER}, {2, FIT_OTHER}, {1, FIT_POSSIBLE}},
     AGREEMENT_KEEP,
     true,
     "xx."},
    {"a copy was left behind, and the keys have changed since",
     {{2, FIT_PROVEN}, {1, FIT_POSSIBLE}, {1, FIT_POSSIBLE}},
     AGREEMENT_KEEP,
     true,
     "x.."},
    {"only one has a known version",
     {{2, FIT_POSSIBLE}, {1, FIT_PROVEN}},
     AGREEMENT_KEEP,
     true,
     "x.."},
    {"two fit equally well",
     {{1, FIT_PROVEN}, {2, FIT_PROVEN}},
     AGREEMENT_UNDECIDED,
     true,
     ".x."},
    {"none is the known store",
     {{3, FIT_OTHER}, {2, FIT_OTHER}, {2, FIT_OTHER}},
     AGREEMENT_UNDECIDED,
     true,
     "x.."},
    {"a new route does not follow the majority",
     {{1, FIT_POSSIBLE}, {2, FIT_POSSIBLE}, {1, FIT_POSSIBLE}},
     AGREEMENT_UNDECIDED,
     false,
     ".x."},
};

static struct agreement_answer answer(uint64_t key, uint64_t index)
{
	return (struct agreement_answer){.reply = REPLY_GIVEN,
					 .traits = {[TRAIT_KEY] = key},
					 .index = index,
					 .fit = FIT_POSSIBLE};
}

static void steady_answers(void **state KV_UNUSED)
{
	for (size_t row = 0; row < KV_COUNT(table); row++) {
		struct agreement_server servers[SERVERS] = {0};
		char strays[] = "...";
		enum agreement found;

		for (size_t i = 0; i < SERVERS; i++) {
			const struct steady *s = &table[row].servers[i];

			if (s->store != 0) {
				servers[i].first = answer(s->store, 0);
				servers[i].first.fit = s->fit;
			}
			servers[i].second = servers[i].first;
		}
		found = agreement_judge(servers, SERVERS,
					(struct agreement_basis){
					    table[row].is_known, FIT_UNPROVEN});
		for (size_t i = 0; i < SERVERS; i++) {
			strays[i] = servers[i].is_stray ? 'x' : '.';
		}
		if (found != table[row].expected ||
		    strcmp(strays, table[row].strays) != 0) {
			fail_msg("%s: %d, %s", table[row].what, found, strays);
		}
	}
}

static bool are_one_store(struct agreement_answer a1,
			  struct agreement_answer b1,
			  struct agreement_answer a2,
			  struct agreement_answer b2)
{
	struct agreement_server servers[] = {{.first = a1, .second = a2},
					     {.first = b1, .second = b2}};

	assert_true(agreement_needs_second(servers, 2));
	return agreement_judge(servers, 2, (struct agreement_basis){0}) ==
	       AGREEMENT_ONE_STORE;
}

static void answers_of_a_store_that_changes(void **state KV_UNUSED)
{
	assert_true(are_one_store(answer(1, 10), answer(2, 11), answer(2, 11),
				  answer(2, 11)));
	assert_true(are_one_store(answer(1, 10), answer(2, 11), answer(4, 13),
				  answer(3, 12)));
	/* The second index of one is below the first of the other. */
	assert_false(are_one_store(answer(1, 10), answer(1, 20), answer(1, 19),
				   answer(1, 21)));
}

enum { A = 1, B, C, D };

static void former_identity_waits_longer_each_time(void **state KV_UNUSED)
{
	uint64_t former[FLAPPING_FORMER] = {0};
	struct flapping f = {0};

	assert_true(flapping_allows(&f, former, A, B, 0));
	assert_false(flapping_allows(&f, former, B, A, 1000));
	assert_false(flapping_allows(&f, former, B, B, 20000));
	assert_false(flapping_allows(&f, former, B, A, 40000));
	assert_false(flapping_allows(&f, former, B, A, 69999));
	assert_true(flapping_allows(&f, former, B, A, 70000));
	/* The route starts over, with the checkpoint as it was saved. */
	former[0] = A;
	assert_true(flapping_allows(&f, former, B, A, 70001));
	assert_false(flapping_allows(&f, former, A, B, 80000));
	assert_false(flapping_allows(&f, former, A, B, 199999));
	assert_true(flapping_allows(&f, former, A, B, 200000));
}

static void three_stores_in_turn(void **state KV_UNUSED)
{
	uint64_t former[FLAPPING_FORMER] = {0};
	struct flapping f = {0};

	assert_true(flapping_allows(&f, former, A, B, 0));
	assert_true(flapping_allows(&f, former, B, C, 0));
	assert_true(flapping_allows(&f, former, C, 0, 0));
	assert_false(flapping_allows(&f, former, C, A, 0));
	assert_false(flapping_allows(&f, former, C, D, 0));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(steady_answers),
	    cmocka_unit_test(answers_of_a_store_that_changes),
	    cmocka_unit_test(former_identity_waits_longer_each_time),
	    cmocka_unit_test(three_stores_in_turn),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
