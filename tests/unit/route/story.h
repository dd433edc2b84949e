/* story.h: the stores and the route of the story that is being played. */
#ifndef KV_TEST_STORY_H
#define KV_TEST_STORY_H

#include "tests/simulation/lab.h"
#include "tests/unit/route/script.h"
#include "tests/unit/route/test_route_world.h"

/* One run of a story. It has either a world or a lab. */
static struct {
	struct world *world;
	struct lab *lab;
	bool lab_finished;
	uint64_t run, runs; /* see do_vary() */
	struct fake_world *in_transaction;
	struct route_command command;
	unsigned commands, answers;
	char log[65536];
	bool is_log_full;
} story;

/* The address of a member that the world and the lab both have. */
#define PART(member) \
	(story.lab != NULL ? &story.lab->member : &story.world->member)

static struct world *the_world(void)
{
	if (story.world == NULL) {
		script_fail("this does not work after 'lab'");
	}
	return story.world;
}

static struct route *the_route(void)
{
	struct route *route = *PART(route);

	if (route == NULL) {
		script_fail("the route is not running");
	}
	return route;
}

static void one_step(void)
{
	if (story.lab != NULL) {
		lab_step(story.lab);
	} else {
		step(story.world);
	}
}

#endif /* KV_TEST_STORY_H */
