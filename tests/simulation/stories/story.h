/* story.h: cmocka tests in which an operator types commands on a site
 * (../walk/site.h), and one fault happens at one exact moment.
 *
 * Time passes only inside the functions that wait, so whatever a story does
 * between two of them happens at once.
 *
 *   stories-SUBJECT STORY   runs only that story, and prints its trace
 *
 * KVTEST_ONLY and KVTEST_EXCEPT select stories by a pattern, without a trace.
 */
#ifndef STORY_H
#define STORY_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "../walk/site.h"

#define SECONDS ((uint64_t)1000)
#define MARKS "/.kvmirror/primary"

/* Parts of a configuration. */
#define ROUTE(name, settings)                                   \
	"- {name: " name ", source: 'fake://east:1/" name "', " \
	"target: 'fake://west:1/" name "'" settings "}\n"
#define APP_WITH(settings) "routes:\n" ROUTE("app", ", " settings)
#define APP "routes:\n" ROUTE("app", "")
#define APP_THAT_FOLLOWS APP_WITH("rollback: follow")
#define CFG "routes:\n" ROUTE("cfg", "")
#define APP_AND_CFG APP ROUTE("cfg", "")
#define HA "ha: {ttl: 10s}\n"

/* The source, the target, and the files that a rejoin saves. */
extern struct fake_world *east, *west, *disk;
extern struct fake_world *deleted; /* see SITE_LOG */
extern struct machine *host_a, *host_b;

#define STORY(f) cmocka_unit_test_setup_teardown(f, story_open, story_close)
int story_open(void **state);
int story_close(void **state);
void story_take_arguments(int argc, char **argv);

/* ---- waiting ---- */

/* Fails the story if the condition does not come true. */
#define AWAIT(condition)                                     \
	for (uint64_t since_ms = story_now(); !(condition);) \
	story_step(since_ms, #condition)

uint64_t story_now(void);
void story_step(uint64_t since_ms, const char *awaited);
void pass_time(uint64_t ms);
/* Until a process has passed this point of store/base/point.h. */
void await_point(const char *point);

/* ---- the operator ---- */

/* Puts "1" at the keys a, b and c below /app and /cfg of east, gives both hosts
 * this configuration, and waits until an agent on host_a follows. */
void begin_mirror(const char *conf);
void start_agent(struct machine *m);
void kill_agent(struct machine *m);
struct process *agent_on(const struct machine *m);
/* Gives the running agent another configuration. */
void reload(struct machine *m, const char *conf);

struct process *start(struct machine *m, const char *command);
/* Waits for the command, which must exit with `code` and print `text`. */
void ends(struct process *p, int code, const char *text);
void run(struct machine *m, const char *command, int code, const char *text);
/* The store that `status` names. */
struct fake_world *primary_of(struct machine *m, const char *route);
/* `status` must come to name this store, and a write to it must reach the other
 * one. The route's name is also its prefix. */
void mirrors_from(struct machine *m, const char *route, struct fake_world *w);

/* A part of the output of `status --json`. */
#define PHASE(name) "\"phase\":\"" name "\""

/* ---- the applications ---- */

void put(struct fake_world *w, const char *key, const char *value);
/* Puts "1" at PREFIX00000 and the following keys. */
void put_many(struct fake_world *w, const char *prefix, unsigned n);
void erase(struct fake_world *w, const char *key);
/* NULL: the key is absent. */
bool has(const struct fake_world *w, const char *key, const char *value);
/* The number of keys whose name and value contain these texts. */
size_t count_keys(const struct fake_world *w, const char *in_name,
		  const char *in_value);
/* The number of marks with this `way_back`; "": with any. */
size_t count_marks(const struct fake_world *w, const char *way);

/* ---- story_faults.c ---- */

/* Requests for keys that begin with `prefix` get this answer of
 * fake_world.screen. It replaces the store's previous refusal. */
void refuse(struct fake_world *w, enum fake_access access, const char *prefix,
	    int status);
void stall(struct fake_world *w, enum fake_access access, const char *prefix);
/* How often the present refusal has applied. */
unsigned refusals(const struct fake_world *w);
/* The next write of a mark gets no answer, and meets this fate. Returns when
 * that has happened. */
void lose_mark_write(struct fake_world *w, enum fake_fate fate);
/* Like Consul, the store reports no deletes, so that `max_delete` applies to
 * all of them. Call it before an agent starts. */
void infer_deletes(struct fake_world *w);
void take_down(struct fake_world *w);
/* Ends the store's outage and its refusal. */
void repair(struct fake_world *w);

/* Nothing can be written to the state file. */
void fill_state(struct machine *m);
/* Reading this table of the state file fails. */
void damage_state(struct machine *m, const char *table);
void repair_state(struct machine *m);
/* The host's agent must not be running. */
void lose_state(struct machine *m);

/* For story_open. */
void faults_reset(void);

#endif /* STORY_H */
