/* cmd_wait.c: `kvmirror wait`: waits until a route has caught up.
 *
 *   find the agent --> /api/v1/routes/ROUTE/synced?lag=10s --200--> done
 *        ^                                |
 *        `------- a short pause <---------'  503, or nobody answers
 *
 * A 503 for held deletes or listed differences ends the command, because they
 * wait for a person.
 *
 * Without --lag, the lag to ask for is the time since the command started. That
 * needs no common clock, and holds across a restart of the agent.
 */
#include <inttypes.h>

#include "agent/cli/admin_client.h"
#include "agent/cli/clock.h"
#include "agent/cli/progress.h"
#include "agent/cli/status/catch_up.h"
#include "agent/cli/status/status_int.h"
#include "agent/cli/status/status_members.h"
#include "agent/cli/summary.h"
#include "agent/cli/waiting.h"
#include "agent/rules/advice/ways_out.h"
#include "store/base/text/duration.h"

#define ANSWER_MIN_MS 5000

struct wait {
	const struct cli *cli;
	const struct cli_args *args;
	char *route; /* NULL until the agent has named its only one */
	uint64_t start_ms;
	uint64_t end_ms;
	bool said_down, said_no_agent;
	struct kv_err err; /* why it still waits */
	bool reached;	   /* an agent has answered the last question */
	json_t *answer;	   /* the route's status, or a refusal; or NULL */
	bool saw_ready;	   /* /readyz has succeeded */
};

static bool needs_person(const struct wait *w)
{
	return wait_reason_named(word(w->answer, "reason")) != WAIT_NONE;
}

/* Can the answer become another without a change of the command line? An agent
 * that is starting does not know its routes yet, so only a question after
 * it was seen ready counts. */
static bool may_change(struct wait *w, struct admin_client *c, int status)
{
	struct kv_err err = {0};

	if (status == KV_BAD_ARGUMENT && c->code == 404) {
		bool was_ready = w->saw_ready;

		w->saw_ready =
		    admin_client_get(c, "/readyz", NULL, &err) == KV_OK;
		return !was_ready || !w->saw_ready;
	}
	return !needs_person(w) &&
	       (status == KV_NOT_REACHABLE || status == KV_TIMED_OUT);
}

static bool should_copy(const json_t *route)
{
	if (awaits_rejoin(route)) {
		return true;
	}
	return !is_phase(route, "CUT") && !is_phase(route, "UNCONFIGURED");
}

/* Chooses the agent's only route. After a cutover, that is the reverse route.
 */
static int choose_route(struct wait *w, const json_t *routes)
{
	size_t n = json_array_size(routes), candidates = 0;
	const json_t *chosen = json_array_get(routes, 0);

	if (n == 0) {
		return kv_fail(&w->err, KV_NOT_REACHABLE,
			       "the agent has not started any route yet");
	}
	for (size_t i = 0; i < n; i++) {
		if (should_copy(json_array_get(routes, i))) {
			chosen = json_array_get(routes, i);
			candidates++;
		}
	}
	if (n > 1 && candidates != 1) {
		return kv_fail(
		    &w->err, KV_BAD_ARGUMENT,
		    "wait: the agent has %zu routes; name one, such as '%s'", n,
		    word(chosen, "name"));
	}
	w->route = kv_strdup(word(chosen, "name"));
	return KV_OK;
}

/* The last question has time for an answer, too. */
static uint64_t answer_ms(const struct wait *w)
{
	uint64_t now = cli_now_ms();

	return KV_MAX(w->end_ms, now + ANSWER_MIN_MS) - now;
}

static int find_route(struct wait *w, struct admin_client *c)
{
	json_t *answer = NULL;
	int status;

	c->timeout_ms = answer_ms(w);
	status = admin_client_get(c, "/api/v1/status", &answer, &w->err);
	if (status == KV_OK) {
		status = choose_route(w, json_object_get(answer, "routes"));
		json_decref(answer);
	}
	return status;
}

static int get_synced(struct wait *w, struct admin_client *c)
{
	uint64_t now = cli_now_ms(), lag_ms = w->args->lag_ms;
	char lag[32], *path = admin_route_path(w->route, "synced");
	int status;

	if (lag_ms == 0) {
		lag_ms = now - KV_MIN(now, w->start_ms + 1); /* rounded down */
		path = admin_with(path, "exact", slice_str("1"));
	}
	(void)snprintf(lag, sizeof(lag), "%" PRIu64 "ms", lag_ms);
	path = admin_with(path, "lag", slice_str(lag));
	c->timeout_ms = answer_ms(w);
	status = admin_client_get(c, path, &w->answer, &w->err);
	kv_free(path);
	return status;
}

/* Asks once. KV_OK: the route has caught up. *again: it may do so later. */
static int ask(struct wait *w, bool *again)
{
	struct admin_client c = {0};
	int status;

	kv_err_clear(&w->err);
	json_decref(w->answer);
	w->answer = NULL;
	status = admin_client_find(&c, w->cli, w->args, &w->err);
	if (status == KV_OK && w->route == NULL) {
		status = find_route(w, &c);
	}
	if (status == KV_OK) {
		status = get_synced(w, &c);
	}
	w->reached = c.code != 0;
	if (status != KV_OK) {
		w->answer = json_incref(c.refusal);
	}
	*again = may_change(w, &c, status);
	admin_client_close(&c);
	return status;
}

/* Reports a server that does not answer. Scripts often wait for a local agent
 * to start, so only a terminal shows that. */
static void say_why(struct wait *w)
{
	bool is_down = w->reached ? is_phase(w->answer, "BACKOFF")
				  : w->args->admin != NULL;

	if (is_down) {
		waiting_say(w->err.text, &w->said_down);
	} else if (!w->reached && progress_has_terminal()) {
		waiting_say(w->err.text, &w->said_no_agent);
	}
}

static int wait_for_route(struct wait *w)
{
	bool again = true;

	while (ask(w, &again) != KV_OK) {
		uint64_t now = cli_now_ms();

		if (!again || now >= w->end_ms) {
			return w->err.status;
		}
		if (now - w->start_ms >= WAITING_SILENT_MS) {
			say_why(w);
		}
		cli_sleep_ms(
		    KV_MIN(cli_poll_pause_ms(w->start_ms), w->end_ms - now));
	}
	return KV_OK;
}

int catch_up_await(const struct cli *cli, const char *state, const char *route,
		   uint64_t timeout_ms, struct kv_err *err)
{
	struct cli_args args = {.state = state, .timeout_ms = timeout_ms};
	struct wait w = {.cli = cli,
			 .args = &args,
			 .route = kv_strdup(route),
			 .start_ms = cli_now_ms()};

	w.end_ms = w.start_ms + timeout_ms;
	if (wait_for_route(&w) != KV_OK &&
	    wait_reason_named(word(w.answer, "reason")) == WAIT_KEYS_DIFFER) {
		kv_err_clear(&w.err);
	}
	*err = w.err;
	json_decref(w.answer);
	kv_free(w.route);
	return err->status;
}

/* Also names the keys that the command does not wait for. */
static void say_caught_up(const struct wait *w, struct out *o)
{
	uint64_t quarantine = number(w->answer, "quarantine");
	char part[SUMMARY_MAX];

	if (w->args->lag_ms == 0) {
		out_text(o, "%s has caught up", w->route);
	} else {
		out_text(o, "%s is at most %s behind", w->route,
			 duration_text(w->args->lag_ms, part));
	}
	if (quarantine > 0) {
		out_text(o, "; %s could not be copied",
			 summary_count(part, sizeof part, quarantine, "key",
				       "keys"));
	}
	out_text(o, ".\n");
}

/* Returns the exit code. */
static int report_failure(struct wait *w)
{
	struct out err = {.f = stderr};
	char time[DURATION_TEXT_MAX];

	if (needs_person(w)) {
		(void)cli_complain(CLI_DIFFERENT, "%s",
				   word(w->answer, "error"));
		status_print_advice(&err, json_object_get(w->answer, "advice"));
		return CLI_DIFFERENT;
	}
	if (!w->reached || w->err.status != KV_TIMED_OUT) {
		return cli_error(&w->err);
	}
	(void)kv_wrap(&w->err, "timed out after %s",
		      duration_text(w->args->timeout_ms, time));
	(void)cli_error(&w->err);
	return CLI_DIFFERENT;
}

static void print_json(const struct wait *w, struct out *o)
{
	static const char *const members[] = {"reason", "held_keys",
					      "quarantine", "advice"};
	bool has_caught_up = w->err.status == KV_OK;
	json_t *object = json_object();

	json_add_text(object, "route", w->route);
	json_add_bool(object, "caught_up", has_caught_up);
	json_add_text(object, "error", has_caught_up ? NULL : w->err.text);
	for (size_t i = 0; i < KV_COUNT(members); i++) {
		json_t *value = json_object_get(w->answer, members[i]);

		(void)json_object_set(object, members[i],
				      value != NULL ? value : json_null());
	}
	out_json(o, object);
}

int cmd_wait(const struct cli *cli, struct cli_args *args)
{
	struct wait w = {.cli = cli, .args = args, .start_ms = cli_now_ms()};
	int code = CLI_OK;
	struct out o;

	out_init(&o);
	if (args->n_args > 0) {
		w.route = kv_strdup(args->args[0]);
	}
	w.end_ms = w.start_ms + args->timeout_ms;
	if (wait_for_route(&w) != KV_OK) {
		code = report_failure(&w);
	}
	if (args->json) {
		print_json(&w, &o);
	} else if (code == CLI_OK && o.terminal) {
		say_caught_up(&w, &o);
	}
	json_decref(w.answer);
	kv_free(w.route);
	return out_finish(&o, code);
}
