/* ctl_verify.c: `kvmirror ctl verify --wait`: asks for a comparison, and polls
 * the route's status until it has ended.
 *
 * A comparison that somebody has asked for before this command may have passed
 * a key that has changed since, so the command lets it end, and then asks for
 * another.
 */
#include "agent/cli/ctl/ctl_verify.h"

#include "agent/cli/clock.h"
#include "agent/cli/ctl/verify_result.h"
#include "agent/cli/status/status_members.h"
#include "conf/suggest.h"
#include "store/base/text/duration.h"
#include "store/base/text/shell_word.h"

enum step { AWAIT_EARLIER, AWAIT_RESULT, FINISHED };

struct verify_wait {
	const struct cli *cli;
	const struct cli_args *args;
	const char *name;
	struct admin_client client;
	enum step step;
	json_t *route; /* its latest status, or NULL */
	/* By the agent's clock: when this command began, and when the last
	 * comparison ended that does not count. */
	uint64_t asked_ms, earlier_end_ms;
	uint64_t work;	      /* changes whenever there is progress */
	uint64_t progress_ms; /* when it last did, by our clock */
	uint64_t polled_ms;   /* when the status was last read, likewise */
	struct kv_err err;
};

static bool has_command(const json_t *route, const char *name)
{
	return strcmp(word(json_object_get(route, "command"), "name"), name) ==
	       0;
}

/* Held deletes do not stop a route, but a doubt and a conflict do. */
static bool stands_still(const json_t *route)
{
	if (!is_phase(route, "HELD")) {
		return false;
	}
	if (json_is_object(json_object_get(route, "doubt"))) {
		return true;
	}
	if (has_command(route, "release") || has_command(route, "reconcile")) {
		return false;
	}
	return text(route, "held") != NULL && number(route, "held_keys") == 0;
}

const char *ctl_verify_obstacle(const json_t *route)
{
	if (is_phase(route, "CUT")) {
		return "has switched, and copies nothing";
	}
	if (json_is_object(json_object_get(route, "paused"))) {
		return "is paused";
	}
	return stands_still(route) ? "waits for your decision" : NULL;
}

static const json_t *running_of(const json_t *route)
{
	const json_t *running =
	    json_object_get(json_object_get(route, "verify"), "running");

	return json_is_object(running) ? running : NULL;
}

static bool awaits_turn(const json_t *route)
{
	return json_flag_of(running_of(route), "awaits_turn");
}

/* ---- requests ---- */

/* Finds the agent anew each time: after a restart it may have another socket.
 */
static int find_agent(struct verify_wait *w)
{
	admin_client_close(&w->client);
	kv_err_clear(&w->err);
	return admin_client_find(&w->client, w->cli, w->args, &w->err);
}

static int read_clock(struct verify_wait *w)
{
	json_t *agent = NULL;
	int status =
	    admin_client_get(&w->client, "/api/v1/status", &agent, &w->err);

	w->asked_ms = number(agent, "now_ms");
	json_decref(agent);
	return status;
}

static int read_route(struct verify_wait *w)
{
	char *path = admin_route_path(w->name, NULL);
	json_t *route = NULL;
	int status = admin_client_get(&w->client, path, &route, &w->err);

	if (status == KV_OK) {
		json_decref(w->route);
		w->route = route;
	}
	kv_free(path);
	return status;
}

/* At a standby, this also takes the lead. */
static int send_order(struct verify_wait *w)
{
	char *path = admin_route_path(w->name, "verify");
	int status =
	    admin_client_post(&w->client, path, json_object(), NULL, &w->err);

	kv_free(path);
	return status;
}

/* ---- waiting ---- */

static uint64_t last_end_ms(const json_t *route)
{
	return number(json_object_get(route, "verify"), "ended_ms");
}

/* One that has compared nothing yet counts for this command, too. */
static bool is_earlier_request(const struct verify_wait *w)
{
	const json_t *running = running_of(w->route);

	if (strcmp(word(running, "kind"), "requested") != 0 ||
	    number(running, "since_ms") > w->asked_ms) {
		return false;
	}
	return !awaits_turn(w->route) || number(running, "keys") > 0;
}

/* Takes the next step for a route that follows its source. */
static int advance(struct verify_wait *w)
{
	if (w->step == AWAIT_RESULT) {
		if (!json_is_object(json_object_get(w->route, "command"))) {
			return kv_fail(&w->err, KV_CANCELED,
				       "the comparison was canceled");
		}
		return KV_OK;
	}
	if (is_earlier_request(w)) {
		return KV_OK;
	}
	/* The journal, which a standby shows, may be behind the leader. */
	if (is_standby(w->route)) {
		return send_order(w);
	}
	w->earlier_end_ms = last_end_ms(w->route);
	if (send_order(w) != KV_OK) {
		return w->err.status;
	}
	w->step = AWAIT_RESULT;
	return KV_OK;
}

/* A first copy or a reconcile has to end first, so it counts as progress.
 * The time in which the comparison waits for its turn does not count. */
static void note_progress(struct verify_wait *w)
{
	const json_t *copy = json_object_get(w->route, "progress");
	uint64_t work = number(running_of(w->route), "keys") +
			number(copy, "keys") + number(copy, "bytes");
	uint64_t now = cli_now_ms();

	if (work != w->work) {
		w->work = work;
		w->progress_ms = now;
	} else if (awaits_turn(w->route)) {
		w->progress_ms += now - w->polled_ms;
	}
	w->polled_ms = now;
}

static int poll_route(struct verify_wait *w)
{
	const char *obstacle;

	if (find_agent(w) != KV_OK || read_route(w) != KV_OK) {
		return w->err.status;
	}
	note_progress(w);
	if (w->step == AWAIT_RESULT && !has_command(w->route, "verify") &&
	    last_end_ms(w->route) > w->earlier_end_ms) {
		w->step = FINISHED;
		return KV_OK;
	}
	/* The agent's refusal names the reverse route, or what else to do. */
	if (is_phase(w->route, "CUT") && send_order(w) != KV_OK) {
		return w->err.status;
	}
	obstacle = ctl_verify_obstacle(w->route);
	if (obstacle != NULL) {
		return kv_fail(&w->err, KV_REFUSED,
			       "the route %s; see kvmirror status %s%s",
			       obstacle, ROUTE_WORD(w->name),
			       suggest_options());
	}
	/* In other phases, the route may not have loaded its last result yet.
	 */
	if (is_phase(w->route, "FOLLOWING") || is_phase(w->route, "HELD")) {
		return advance(w);
	}
	return KV_OK;
}

/* An agent that restarts is unreachable at first, and then has no routes. */
static bool may_pass(const struct verify_wait *w, int status)
{
	if (w->client.code == 404) {
		return w->route != NULL;
	}
	return status == KV_NOT_REACHABLE || status == KV_TIMED_OUT;
}

static int fail_stalled(struct verify_wait *w)
{
	char time[DURATION_TEXT_MAX];

	if (w->err.status == KV_OK) {
		const char *reason =
		    text(json_object_get(w->route, "health"), "reason");

		(void)kv_fail(
		    &w->err, KV_TIMED_OUT, "%s",
		    reason != NULL
			? reason
			: "the route is busy; try a longer --timeout");
	}
	return kv_wrap(&w->err, "no progress for %s",
		       duration_text(w->args->timeout_ms, time));
}

static int await_result(struct verify_wait *w)
{
	if (find_agent(w) != KV_OK || read_clock(w) != KV_OK) {
		return w->err.status;
	}
	w->progress_ms = w->polled_ms = cli_now_ms();
	for (uint64_t began_ms = cli_now_ms();;) {
		int status = poll_route(w);

		if (w->step == FINISHED ||
		    (status != KV_OK && !may_pass(w, status))) {
			return status;
		}
		if (cli_now_ms() - w->progress_ms >= w->args->timeout_ms) {
			return fail_stalled(w);
		}
		cli_sleep_ms(cli_poll_pause_ms(began_ms));
	}
}

int ctl_verify_and_wait(const struct cli *cli, const struct cli_args *args,
			const char *name, struct out *o)
{
	struct verify_wait w = {.cli = cli, .args = args, .name = name};
	int code;

	if (await_result(&w) == KV_OK) {
		code = verify_result_show(&w.client, w.route, args->json, o);
	} else {
		if (w.route != NULL) {
			(void)kv_wrap(&w.err, "%s was not verified", name);
		}
		code = cli_error(&w.err);
	}
	json_decref(w.route);
	admin_client_close(&w.client);
	return code;
}
