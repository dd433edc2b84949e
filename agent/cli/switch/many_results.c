/* many_results.c: follows the routes of a failover until each has a result. */
#include "agent/cli/switch/many_results.h"

#include "agent/cli/clock.h"
#include "agent/cli/switch/many_screen.h"
#include "agent/cli/switch/result_text.h"
#include "agent/cli/waiting.h"
#include "agent/cutover/cutover.h"

/* A slow route holds back the lines of the others for this long. */
#define HOLD_BACK_MS 3000

/* In the order of the screen, which ends with the worst. */
static const struct {
	const char *name;
	int code;
} results[] = {{"done", CLI_OK},       {"looked", CLI_OK},
	       {"skipped", CLI_OK},    {"aborted", CLI_DIFFERENT},
	       {"invalid", CLI_USAGE}, {"failed", CLI_FAILED}};

static bool has_result(const struct many_results *m, const char *result)
{
	return many_count(m->routes, result) > 0;
}

static void show_lines(struct many_results *m, const char *result)
{
	const json_t *c;
	size_t i;

	json_array_foreach(m->routes, i, c)
	{
		if (!m->is_shown[i] && result_has(c, "result", result)) {
			m->is_shown[i] = true;
			many_print_line(m->out, m->args, c);
		}
	}
}

/* ---- progress ---- */

void many_begin(struct many_results *m, struct out *o,
		const struct cli_args *args, json_t *report)
{
	json_t *routes = json_incref(json_object_get(report, "routes"));

	*m = (struct many_results){
	    .args = args,
	    .out = o,
	    .routes = routes,
	    .is_shown = kv_calloc(json_array_size(routes) + 1, sizeof(bool)),
	    .said_waiting = args->json};
	json_decref(report);
}

static void set_unknown(json_t *c, const char *why)
{
	json_add_text(c, "result", "failed");
	json_add_text(c, "reason", why);
	json_add_bool(c, "outcome_unknown", true);
}

/* `now` is what the agent reports for route number `i`, or NULL. */
static void update_route(struct many_results *m, size_t i, json_t *now)
{
	json_t *c = json_array_get(m->routes, i);

	if (now == NULL) {
		set_unknown(c, "the agent was restarted");
	} else if (json_number_of(now, "since_ms") !=
		   json_number_of(c, "since_ms")) {
		set_unknown(c, "another command has been started since");
	} else if (result_has(now, "result", "running")) {
		waiting_say(json_text_of(now, "retrying"), &m->said_waiting);
	} else {
		(void)json_array_set(m->routes, i, now);
		m->ended_ms = cli_now_ms();
		if (result_has(now, "result", "done")) {
			m->switched_ms = m->ended_ms;
		}
	}
}

void many_update(struct many_results *m, json_t *report)
{
	json_t *by_name = json_object(), *c;
	size_t i;

	json_array_foreach(json_object_get(report, "routes"), i, c)
	{
		(void)json_object_set(by_name, json_text_of(c, "route"), c);
	}
	json_array_foreach(m->routes, i, c)
	{
		if (result_has(c, "result", "running")) {
			update_route(
			    m, i,
			    json_object_get(by_name, json_text_of(c, "route")));
		}
	}
	json_decref(by_name);
	json_decref(report);
	if (!m->args->json && cli_now_ms() - m->ended_ms >= HOLD_BACK_MS) {
		show_lines(m, "done");
		out_flush(m->out);
	}
}

bool many_is_running(const struct many_results *m)
{
	return has_result(m, "running");
}

void many_give_up(struct many_results *m, const char *why)
{
	json_t *c;
	size_t i;

	json_array_foreach(m->routes, i, c)
	{
		if (result_has(c, "result", "running")) {
			set_unknown(c, why);
		}
	}
}

uint64_t many_trust_left_ms(const struct many_results *m)
{
	uint64_t passed_ms = cli_now_ms() - m->switched_ms;

	if (m->switched_ms == 0 || passed_ms >= MARKS_TRUST_MS) {
		return 0;
	}
	return MARKS_TRUST_MS - passed_ms;
}

/* ---- the end ---- */

int many_end(struct many_results *m)
{
	const char *worst = m->args->dry_run ? "looked" : "done";
	int code = CLI_OK;

	PRE(!many_is_running(m));
	if (!has_result(m, worst)) {
		worst = "aborted";
		code = CLI_DIFFERENT;
	}
	for (size_t i = 0; i < KV_COUNT(results); i++) {
		if (results[i].code > code && has_result(m, results[i].name)) {
			worst = results[i].name;
			code = results[i].code;
		}
	}
	for (size_t i = 0; i < json_array_size(m->routes); i++) {
		if (result_report_open_error(m->out,
					     json_array_get(m->routes, i))) {
			code = CLI_FAILED;
		}
	}
	if (m->args->json) {
		out_json(m->out, json_pack("{s:s, s:O?}", "result", worst,
					   "routes", m->routes));
	} else {
		for (size_t i = 0; i < KV_COUNT(results); i++) {
			show_lines(m, results[i].name);
		}
		many_print_end(m->out, m->args, m->routes);
	}
	out_flush(m->out);
	json_decref(m->routes);
	kv_free(m->is_shown);
	m->routes = NULL;
	m->is_shown = NULL;
	return code;
}
