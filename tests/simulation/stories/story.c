/* story.c: the site of a story, its operator and its applications. */
#include "story.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/report/json.h"
#include "store/base/log.h"

#define SEED 1
#define PATIENCE_MS (600 * SECONDS)
#define STEPS_MAX 1000000 /* ends a busy loop, in which no time passes */
#define TEXT_MAX 64

struct fake_world *east, *west, *disk, *deleted;
struct machine *host_a, *host_b;

static bool is_traced;

static struct {
	struct site site;
	struct fake_counts counts;
	struct process *agents[SITE_MACHINES];
	const char *awaited_point;
	unsigned probes; /* that mirrors_from has written */
} story;

/* ---- the site ---- */

static bool reached(void *ctx KV_UNUSED, const char *point)
{
	if (story.awaited_point != NULL &&
	    strcmp(point, story.awaited_point) == 0) {
		trace("%s is reached", point);
		story.awaited_point = NULL;
	}
	return false;
}

/* `--freeze hang` never ends. */
static bool freeze(void *ctx KV_UNUSED, const char *command)
{
	return strcmp(command, "hang") != 0;
}

void story_take_arguments(int argc, char **argv)
{
	is_traced = argc > 1;
	if (is_traced) {
		cmocka_set_test_filter(argv[1]);
	} else {
		cmocka_set_test_filter(getenv("KVTEST_ONLY"));
		cmocka_set_skip_filter(getenv("KVTEST_EXCEPT"));
	}
}

int story_open(void **state KV_UNUSED)
{
	struct site *s = &story.site;

	memset(&story, 0, sizeof story);
	faults_reset();
	trace_begin(is_traced ? stdout : NULL);
	log_set_level(is_traced ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR);
	log_set_sink(trace_log, NULL);
	s->reached = reached;
	s->freeze = freeze;
	site_open(s, SEED, &story.counts);
	east = &s->worlds[SITE_EAST];
	west = &s->worlds[SITE_WEST];
	disk = &s->worlds[SITE_DISK];
	deleted = &s->worlds[SITE_LOG];
	host_a = &s->machines[0];
	host_b = &s->machines[1];
	return 0;
}

int story_close(void **state KV_UNUSED)
{
	site_close(&story.site);
	return 0;
}

/* ---- waiting ---- */

uint64_t story_now(void)
{
	return site_now(&story.site);
}

static void step_until(uint64_t limit_ms)
{
	site_step(&story.site, limit_ms);
	if (run_failed()) {
		fail_msg("%s", run_failure());
	}
	if (story.site.clock.steps > STEPS_MAX) {
		fail_msg("a process is in a busy loop");
	}
}

void story_step(uint64_t since_ms, const char *awaited)
{
	if (story_now() >= since_ms + PATIENCE_MS) {
		fail_msg("waited in vain for %s", awaited);
	}
	step_until(since_ms + PATIENCE_MS);
}

void pass_time(uint64_t ms)
{
	uint64_t until_ms = story_now() + ms;

	while (story_now() < until_ms) {
		step_until(until_ms);
	}
}

void await_point(const char *point)
{
	uint64_t since_ms = story_now();

	story.awaited_point = point;
	while (story.awaited_point != NULL) {
		story_step(since_ms, point);
	}
}

/* ---- the operator ---- */

struct process *start(struct machine *m, const char *command)
{
	return site_spawn(m, "%s", command);
}

void ends(struct process *p, int code, const char *text)
{
	AWAIT(process_has_ended(p));
	if (p->code != code || strstr(p->output, text) == NULL) {
		fail_msg("`%s` should exit with %d and print \"%s\", but exits "
			 "with %d:\n%s",
			 p->argv[1], code, text, p->code, p->output);
	}
}

void run(struct machine *m, const char *command, int code, const char *text)
{
	ends(start(m, command), code, text);
}

struct process *agent_on(const struct machine *m)
{
	return story.agents[m - story.site.machines];
}

void start_agent(struct machine *m)
{
	story.agents[m - story.site.machines] = start(m, "run");
	AWAIT(agent_on(m)->is_ready);
}

void kill_agent(struct machine *m)
{
	process_kill(agent_on(m));
}

void reload(struct machine *m, const char *conf)
{
	machine_write_conf(m, conf);
	process_signal(agent_on(m), SIGHUP);
	pass_time(1); /* or the next command could overtake the signal */
}

void begin_mirror(const char *conf)
{
	static const char *const keys[] = {"/app/a", "/app/b", "/app/c",
					   "/cfg/a", "/cfg/b", "/cfg/c"};

	for (size_t i = 0; i < KV_COUNT(keys); i++) {
		put(east, keys[i], "1");
	}
	machine_write_conf(host_a, conf);
	machine_write_conf(host_b, conf);
	start_agent(host_a);
	AWAIT(has(west, "/app/c", "1"));
	run(host_a, "wait app", 0, "");
	if (strstr(conf, "name: cfg") != NULL) {
		run(host_a, "wait cfg", 0, "");
	}
}

struct fake_world *primary_of(struct machine *m, const char *route)
{
	struct process *p = start(m, "status --json");
	struct fake_world *primary = NULL;
	json_t *status, *r;
	size_t i;

	AWAIT(process_has_ended(p));
	status = json_loads(p->output, 0, NULL);
	json_array_foreach(json_object_get(status, "routes"), i, r)
	{
		const char *side =
		    json_text_of(json_object_get(r, "primary"), "side");

		if (strcmp(json_text_of(r, "name"), route) == 0) {
			primary = strcmp(side, "target") == 0 ? west : east;
		}
	}
	json_decref(status);
	assert_non_null(primary);
	return primary;
}

void mirrors_from(struct machine *m, const char *route, struct fake_world *w)
{
	char key[TEXT_MAX];

	(void)snprintf(key, sizeof key, "/%s/probe%u", route, ++story.probes);
	put(w, key, "1");
	AWAIT(has(w == east ? west : east, key, "1"));
	assert_string_equal(primary_of(m, route)->name, w->name);
}

/* ---- the applications ---- */

void put(struct fake_world *w, const char *key, const char *value)
{
	trace("%s: put %s %s", w->name, key, value);
	fake_begin(w);
	fake_put(w, slice_str(key), slice_str(value), FAKE_OWNER);
	fake_end(w);
}

void put_many(struct fake_world *w, const char *prefix, unsigned n)
{
	char key[TEXT_MAX];

	fake_begin(w);
	for (unsigned i = 0; i < n; i++) {
		(void)snprintf(key, sizeof key, "%s%05u", prefix, i);
		fake_put(w, slice_str(key), slice_str("1"), FAKE_OWNER);
	}
	fake_end(w);
}

void erase(struct fake_world *w, const char *key)
{
	trace("%s: delete %s", w->name, key);
	fake_begin(w);
	fake_delete(w, slice_str(key), FAKE_OWNER);
	fake_end(w);
}

bool has(const struct fake_world *w, const char *key, const char *value)
{
	const struct fake_key *k = fake_find(w, slice_str(key));

	if (k == NULL || !fake_now(k)->present) {
		return value == NULL;
	}
	return value != NULL && slice_eq(fake_now(k)->value, slice_str(value));
}

static bool contains(struct slice s, const char *text)
{
	return text[0] == '\0' ||
	       (s.n > 0 && memmem(s.p, s.n, text, strlen(text)) != NULL);
}

size_t count_keys(const struct fake_world *w, const char *in_name,
		  const char *in_value)
{
	size_t n = 0;

	for (size_t i = 0; i < w->n_keys; i++) {
		const struct fake_rev *r = fake_now(w->keys[i]);

		if (r->present && contains(w->keys[i]->key, in_name) &&
		    contains(r->value, in_value)) {
			n++;
		}
	}
	return n;
}

size_t count_marks(const struct fake_world *w, const char *way)
{
	return count_keys(w, MARKS, way);
}
