/* cutover_watch.c: what `kvmirror cutover` and `failover` know of the routes
 * that they wait for, and how they show it. */
#include "agent/cli/switch/cutover_watch.h"

#include <inttypes.h>

#include "agent/cli/switch/result_text.h"
#include "conf/suggest.h"
#include "store/base/text/duration.h"
#include "store/base/text/shown.h"

/* The time between two lines about leases, if the number of keys has changed
 * and if it has not. */
#define COUNTDOWN_MS 1000
#define REMINDER_MS 10000

json_t *watch_cutover(const struct cutover_watch *w, size_t route)
{
	return json_object_get(w->answers[route], "cutover");
}

size_t watch_find(const struct cutover_watch *w, const char *result)
{
	size_t i = 0;

	while (i < w->args->n_args &&
	       strcmp(json_text_of(watch_cutover(w, i), "result"), result) !=
		   0) {
		i++;
	}
	return i;
}

bool watch_has(const struct cutover_watch *w, const char *result)
{
	return watch_find(w, result) < w->args->n_args;
}

static size_t count_true(const struct cutover_watch *w, const char *member)
{
	size_t n = 0;

	for (size_t i = 0; i < w->args->n_args; i++) {
		n += json_flag_of(w->answers[i], member) ? 1 : 0;
	}
	return n;
}

bool watch_any(const struct cutover_watch *w, const char *member)
{
	return count_true(w, member) > 0;
}

bool watch_all(const struct cutover_watch *w, const char *member)
{
	return count_true(w, member) == w->args->n_args;
}

/* Is this member true in the cutover of any route? */
static bool any_cutover(const struct cutover_watch *w, const char *member)
{
	for (size_t i = 0; i < w->args->n_args; i++) {
		if (json_flag_of(watch_cutover(w, i), member)) {
			return true;
		}
	}
	return false;
}

const char *watch_reason(const struct cutover_watch *w)
{
	for (size_t i = 0; i < w->args->n_args; i++) {
		const char *reason =
		    json_text_of(watch_cutover(w, i), "reason");

		if (reason[0] != '\0') {
			return reason;
		}
	}
	return "";
}

bool watch_is_superseded(struct cutover_watch *w)
{
	for (size_t i = 0; i < w->args->n_args; i++) {
		const json_t *c = watch_cutover(w, i);
		uint64_t since_ms = json_number_of(c, "since_ms");

		if (w->since_ms[i] == 0) {
			w->since_ms[i] = since_ms;
			w->generations[i] =
			    json_number_of(w->answers[i], "generation");
		}
		if (json_is_object(c) && since_ms != w->since_ms[i]) {
			return true;
		}
	}
	return false;
}

bool watch_is_contested(const struct cutover_watch *w)
{
	if (w->kind != CUTOVER_PLANNED || w->args->dry_run ||
	    watch_has(w, "done")) {
		return false;
	}
	return any_cutover(w, "contested");
}

bool watch_has_switched(const struct cutover_watch *w)
{
	for (size_t i = 0; i < w->args->n_args; i++) {
		if (json_number_of(w->answers[i], "generation") !=
		    w->generations[i]) {
			return true;
		}
	}
	return false;
}

size_t watch_step(const struct cutover_watch *w)
{
	size_t step = 0;

	for (; step < CUTOVER_SWITCH; step++) {
		for (size_t i = 0; i < w->args->n_args; i++) {
			if (strcmp(json_text_of(watch_cutover(w, i), "step"),
				   cutover_step_name(
				       (enum cutover_step)step)) == 0) {
				return step;
			}
		}
	}
	return step;
}

bool watch_is_off(const struct cutover_watch *w)
{
	return watch_reason(w)[0] != '\0';
}

/* ---- what a person reads ---- */

static void show_looked(struct cutover_watch *w)
{
	for (size_t i = 0; i < w->args->n_args; i++) {
		screen_print_looked(&w->out, w->args, watch_cutover(w, i));
	}
}

static void print_leases(struct cutover_watch *w, uint64_t keys,
			 uint64_t left_ms)
{
	struct out *o = &w->out;
	char left[DURATION_TEXT_MAX];

	if (keys == 0) {
		return;
	}
	out_text(o, "Waiting for the %s of %" PRIu64 " %s to end",
		 plural(keys, "lease or session", "leases or sessions"), keys,
		 plural(keys, "key", "keys"));
	if (left_ms > 0) {
		out_text(o, "; %s left unless renewed",
			 duration_about(left, sizeof left, left_ms));
	}
	out_text(o, "\n");
}

/* Counts down the keys whose leases the routes wait for. */
static void show_leases(struct cutover_watch *w)
{
	uint64_t keys = 0, left_ms = 0, pause_ms;

	for (size_t i = 0; i < w->args->n_args; i++) {
		const json_t *c = watch_cutover(w, i);

		keys += json_number_of(c, "awaited_keys");
		left_ms = KV_MAX(left_ms, json_number_of(c, "lease_left_ms"));
	}
	if (keys == 0 && w->awaited_keys == 0) {
		return;
	}
	pause_ms = keys == w->awaited_keys ? REMINDER_MS : COUNTDOWN_MS;
	if (keys > 0 && w->heard_ms - w->awaited_ms < pause_ms) {
		return;
	}
	w->awaited_keys = keys;
	w->awaited_ms = w->heard_ms;
	print_leases(w, keys, left_ms);
	out_flush(&w->out);
}

/* The store that all routes leave. */
static const char *old_store_of(const struct cutover_watch *w)
{
	const char *first = result_old_store(watch_cutover(w, 0));

	for (size_t i = 1; i < w->args->n_args; i++) {
		if (strcmp(first, result_old_store(watch_cutover(w, i))) != 0) {
			return "the stores that the applications leave";
		}
	}
	return first;
}

static void show_freeze(struct cutover_watch *w)
{
	w->has_shown_freeze = true;
	show_looked(w);
	w->told = w->told || w->args->freeze == NULL;
	screen_print_freeze(&w->out, w->args, old_store_of(w));
}

/* Says what keeps a person waiting. */
static void show_delays(struct cutover_watch *w, size_t step)
{
	for (size_t i = 0; i < w->args->n_args; i++) {
		const json_t *c = watch_cutover(w, i);

		if (!result_has(c, "result", "running")) {
			continue;
		}
		if (step == CUTOVER_LOOK) {
			screen_print_looking(&w->screen, &w->out, c,
					     w->heard_ms);
		} else {
			screen_print_changing(&w->screen, &w->out, c,
					      w->heard_ms);
		}
	}
}

void watch_show_steps(struct cutover_watch *w)
{
	/* No writers are stopped for a cutover that is off already. */
	size_t now = watch_is_off(w) && !w->has_shown_freeze ? CUTOVER_LOOK
							     : watch_step(w);

	if (w->args->json || w->kind != CUTOVER_PLANNED) {
		return;
	}
	if (!w->has_shown_freeze && now >= CUTOVER_FREEZE) {
		show_freeze(w);
	}
	if (!watch_is_off(w)) {
		show_leases(w);
		show_delays(w, now);
	}
	out_flush(&w->out);
}

const char *watch_advice(const struct cutover_watch *w)
{
	return w->told
		   ? ": start the writers again, on the same store as before"
		   : "";
}

static void show_success(struct cutover_watch *w)
{
	if (w->args->dry_run) {
		show_looked(w);
	}
	for (size_t i = 0; !w->args->dry_run && i < w->args->n_args; i++) {
		screen_print_switched(&w->out, w->args, watch_cutover(w, i));
	}
	screen_print_next(&w->out, w->args);
}

/* Names each route that is itself a cause. */
static void show_failure(struct cutover_watch *w)
{
	size_t n = w->args->n_args;

	for (size_t i = 0; i < n; i++) {
		const json_t *c = watch_cutover(w, i);
		const char *result = json_text_of(c, "result");
		const char *reason = json_text_of(c, "reason");

		if (json_flag_of(c, "by_other_route")) {
			continue;
		}
		if (!w->args->json &&
		    strcmp(json_text_of(c, "step"), "look") == 0) {
			screen_print_looked(&w->out, w->args,
					    watch_cutover(w, i));
		}
		if (!w->args->json) {
			screen_print_different(&w->out, c);
		}
		out_flush(&w->out);
		if (n == 1) {
			(void)cli_complain(
			    CLI_FAILED,
			    "cutover %s: %s; route %s keeps running%s", result,
			    reason, json_text_of(c, "from"), watch_advice(w));
		} else if (reason[0] != '\0') {
			(void)cli_complain(CLI_FAILED,
					   "cutover %s: route %s: %s", result,
					   w->args->args[i], reason);
		}
	}
	if (watch_has(w, "done")) {
		(void)cli_complain(
		    CLI_FAILED, "the other routes have switched; " KEEP_STOPPED,
		    suggest_options());
	} else if (n > 1) {
		(void)cli_complain(
		    CLI_FAILED, "no route has switched, and all keep running%s",
		    watch_advice(w));
	}
}

struct outcome {
	const char *result;
	int code;
};

/* Of all routes together. It is a failure if only some have switched. */
static struct outcome outcome_of(const struct cutover_watch *w)
{
	bool is_aborted = watch_has(w, "aborted");

	if (watch_has(w, "failed") || (is_aborted && watch_has(w, "done"))) {
		return (struct outcome){"failed", CLI_FAILED};
	}
	if (is_aborted) {
		return (struct outcome){"aborted", CLI_DIFFERENT};
	}
	return (struct outcome){w->args->dry_run ? "looked" : "done", CLI_OK};
}

int watch_show_end(struct cutover_watch *w)
{
	size_t n = w->args->n_args;
	struct outcome outcome = outcome_of(w);
	int code = outcome.code;

	if (w->kind != CUTOVER_PLANNED) {
		return failover_show(&w->out, w->args, watch_cutover(w, 0));
	}
	watch_show_steps(w);
	if (w->args->json && n == 1) {
		out_json(&w->out, json_incref(watch_cutover(w, 0)));
	} else if (w->args->json) {
		json_t *routes = json_array();

		for (size_t i = 0; i < n; i++) {
			(void)json_array_append(routes, watch_cutover(w, i));
		}
		out_json(&w->out, json_pack("{s:s, s:o}", "result",
					    outcome.result, "routes", routes));
	} else if (code == CLI_OK) {
		show_success(w);
	}
	if (any_cutover(w, "outcome_unknown")) {
		out_flush(&w->out);
		(void)cli_complain(
		    code, "the result is unknown: %s; " MARK_MAY_ARRIVE,
		    watch_reason(w), suggest_options());
	} else if (code != CLI_OK && (!w->args->json || w->told)) {
		show_failure(w);
	}
	return code;
}

void watch_show_result(struct cutover_watch *w, const char *result,
		       const char *reason)
{
	json_t *routes = w->args->json ? json_array() : NULL;

	for (size_t i = 0; routes != NULL && i < w->args->n_args; i++) {
		(void)json_array_append_new(
		    routes,
		    json_pack("{s:s, s:s, s:s?}", "route", w->args->args[i],
			      "result", result, "reason", reason));
	}
	if (routes != NULL) {
		out_json(&w->out, w->args->n_args == 1
				      ? json_incref(json_array_get(routes, 0))
				      : json_pack("{s:s, s:O}", "result",
						  result, "routes", routes));
	}
	json_decref(routes);
}
