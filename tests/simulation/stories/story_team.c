/* story_team.c: starts and stops agents with `ha`, and asks which one leads. */
#include "story_team.h"

#include <signal.h>
#include <stdio.h>

#include "store/base/log.h"

struct machine *host_c(void)
{
	return &host_a->site->machines[2];
}

static const char *output_of(struct machine *m, const char *command)
{
	struct process *p = start(m, command);

	AWAIT(process_has_ended(p));
	return p->output;
}

const char *status_at(struct machine *m)
{
	return output_of(m, "status -v");
}

bool says(struct machine *m, const char *text)
{
	return strstr(status_at(m), text) != NULL;
}

static void await_output(struct machine *m, const char *command,
			 const char *text, uint64_t limit_ms)
{
	uint64_t until_ms = story_now() + limit_ms;

	while (strstr(output_of(m, command), text) == NULL) {
		if (story_now() > until_ms) {
			fail_msg("no '%s' in: %s", text, output_of(m, command));
		}
		pass_time(SECONDS / 2);
	}
}

void await_text(struct machine *m, const char *text, uint64_t limit_ms)
{
	await_output(m, "status -v", text, limit_ms);
}

void await_in_phase(struct machine *m, const char *phase, uint64_t limit_ms)
{
	char text[64];

	(void)snprintf(text, sizeof text, PHASE("%s"), phase);
	await_output(m, "status --json", text, limit_ms);
}

void start_with(struct machine *m, const char *conf)
{
	machine_write_conf(m, conf);
	start_agent(m);
}

void stop_agent(struct machine *m)
{
	struct process *p = agent_on(m);

	process_signal(p, SIGTERM);
	AWAIT(process_has_ended(p));
	assert_int_equal(p->code, 0);
}

void begin_with_standby(const char *conf, const char *standby_conf)
{
	begin_mirror(conf);
	start_with(host_b, standby_conf);
	await_in_phase(host_b, "STANDBY", TTL);
	pass_time(TTL);
}

unsigned led_by(struct machine *m)
{
	unsigned n = 0;

	for (const char *p = status_at(m); (p = strstr(p, LEADS)) != NULL;
	     p++) {
		n++;
	}
	return n;
}

/* ---- how often an agent has begun to lead a route ---- */

unsigned terms;

static void count_term(void *ctx, const char *line, size_t n)
{
	static const char text[] = "\"msg\":\"leading\"";

	terms += memmem(line, n, text, sizeof text - 1) != NULL;
	trace_log(ctx, line, n);
}

void count_terms_from_now(void)
{
	terms = 0;
	log_set_level(LOG_LEVEL_INFO);
	log_set_sink(count_term, NULL);
}
