/* api_get.c: what can be read. What memory has is answered on the loop; lists
 * and keys are read from the state file on its worker:
 *
 *   api_list, api_key --state's worker---> work: report_list, report_key
 *                                      --> done: web_answer
 */
#include <stdlib.h>

#include "agent/admin/api.h"
#include "agent/admin/page.h"
#include "agent/cutover/cutover_advice.h"
#include "agent/process/recent.h"
#include "agent/rules/advice/ways_out.h"
#include "conf/suggest.h"
#include "store/base/job.h"
#include "store/base/text/decimal.h"
#include "store/base/text/duration.h"
#include "store/base/text/shell_word.h"

#define LIMIT 100
#define LAG_MS 10000
#define STANDBY_MS 2000	       /* a standby takes up to this long to answer */
#define LAG_MAX_MS 31536000000 /* a year */

void api_page(struct api_call *c)
{
	web_answer(
	    c->q, &(struct web_reply){.status = 200,
				      .type = "text/html; charset=utf-8",
				      .text = kv_memdup(page_html, page_html_n),
				      .n = page_html_n,
				      .name = "Content-Security-Policy",
				      .value = page_csp});
}

void api_metrics(struct api_call *c)
{
	struct api *api = c->api;
	size_t n;
	char *text = metrics_text(
	    api->agent, api->process.config == NULL ? NULL : &api->config, &n);

	web_answer(c->q, &(struct web_reply){.status = 200,
					     .type = METRICS_TYPE,
					     .text = text,
					     .n = n});
}

/* What a command needs at `admin.listen`. NULL: there is no such listener. */
static const char *command_access(const struct conf_listen *admin)
{
	if (admin->listen == NULL) {
		return NULL;
	}
	if (admin->token_file != NULL) {
		return "token";
	}
	return admin->client_ca_file != NULL ? "certificate" : "none";
}

void api_status(struct api_call *c)
{
	json_t *status = report_agent(c->api->agent, &c->api->process);

	json_add_text(status, "command_access", command_access(c->api->admin));
	api_json(c->q, 200, status);
}

void api_one_route(struct api_call *c)
{
	struct agent_route *r = api_route(c);

	if (r != NULL) {
		api_json(c->q, 200,
			 report_route(c->api->agent, r, &c->api->process));
	}
}

void api_recent(struct api_call *c)
{
	struct agent_route *r = api_route(c);
	struct recent_step steps[RECENT_STEPS];
	json_t *object, *list;

	if (r == NULL) {
		return;
	}
	object = json_object();
	list = json_add_array(object, "steps");
	for (size_t i = recent_steps(agent_recent(r), steps); i-- > 0;) {
		json_t *step = json_object();

		json_add_uint(step, "ms", steps[i].ms);
		json_add_uint(step, "written", steps[i].written);
		json_add_uint(step, "lag_ms", (uint64_t)steps[i].lag_ms);
		json_array_append_new(list, step);
	}
	api_json(c->q, 200, object);
}

/* ---- synced ---- */

/* The argument as text. False: the request has been answered. *out is NULL if
 * it is not there. */
static bool text_arg(struct api_call *c, const char *name, char **out,
		     size_t *n)
{
	struct slice raw;

	*out = NULL;
	*n = 0;
	if (!web_arg(c->q, name, &raw)) {
		return true;
	}
	*out = api_decode(raw, n);
	if (*out == NULL) {
		api_error(c->q, 400,
			  "%s: a '%%' must be followed by two hexadecimal "
			  "digits; write '%%' itself as %%25",
			  name);
	}
	return *out != NULL;
}

static bool is_within_lag(const struct route_status *st, uint64_t lag_ms)
{
	return st->seeded && !st->is_one_tree && !st->is_target_doubted &&
	       !st->looks_for_hidden && st->lag_ms <= lag_ms;
}

/* The phase tells `kvmirror wait` whether the route is retrying. */
static void answer_behind(const struct api_call *c,
			  const struct route_status *st)
{
	json_t *object = json_object();
	struct kv_err err = {0};
	char behind[DURATION_TEXT_MAX];

	(void)kv_fail(
	    &err, KV_TIMED_OUT, "%s is %s, and its target %s %s behind%s%s",
	    c->route, route_phase_name(st->phase),
	    st->seeded ? "is" : "is incomplete and",
	    duration_about(behind, sizeof behind, st->lag_ms),
	    st->health.reason[0] == '\0' ? "" : ": ", st->health.reason);
	json_add_text(object, "error", err.text);
	json_add_text(object, "phase", route_phase_name(st->phase));
	api_json(c->q, 503, object);
}

/* Has a person yet to decide on the held deletes? Otherwise the route is about
 * to judge them, or to apply them. */
static bool awaits_decision(const struct agent_route *r, const json_t *route)
{
	const json_t *command = json_object_get(route, "command");
	struct route_status st;

	agent_status(r, &st);
	return json_text_of(route, "held")[0] != '\0' && !st.judges_deletes &&
	       strcmp(json_text_of(command, "name"), "release") != 0;
}

/* Only the member `reason` tells `kvmirror wait` not to ask again. */
static void answer_undecided(const struct api_call *c, json_t *route,
			     enum wait_reason reason, const char *what,
			     const char *list)
{
	static const char *const members[] = {"phase", "held_keys",
					      "quarantine", "advice"};
	json_t *object = json_object();
	char *text = kv_asprintf(
	    "%s has not caught up: %s; see kvmirror status %s%s --list %s",
	    c->route, what, ROUTE_WORD(c->route), suggest_options(), list);

	json_add_text(object, "error", text);
	json_add_text(object, "reason", wait_reason_name(reason));
	for (size_t i = 0; i < KV_COUNT(members); i++) {
		(void)json_object_set(object, members[i],
				      json_object_get(route, members[i]));
	}
	api_json(c->q, 503, object);
	kv_free(text);
}

static bool has_differences(const json_t *route)
{
	const json_t *v = json_object_get(route, "verify");

	return json_number_of(v, "missing") + json_number_of(v, "extra") +
		   json_number_of(v, "changed") >
	       0;
}

/* The route has dealt with all changes, but a person may have to decide on some
 * keys. */
static void answer_up_to_date(struct api_call *c)
{
	struct agent_route *r = api_route(c);
	json_t *route;

	if (r == NULL) {
		return;
	}
	route = report_route(c->api->agent, r, &c->api->process);
	if (json_number_of(route, "held_keys") > 0 &&
	    awaits_decision(r, route)) {
		answer_undecided(c, route, WAIT_DELETES_HELD,
				 json_text_of(route, "held"), "held");
	} else if (json_number_of(route, "held_keys") > 0) {
		api_error(c->q, 503, "%s still has deletes to apply", c->route);
	} else if (has_differences(route)) {
		answer_undecided(c, route, WAIT_KEYS_DIFFER,
				 "keys differ between the stores",
				 "differences");
	} else {
		api_json(c->q, 200, json_incref(route));
	}
	json_decref(route);
}

void api_synced(struct api_call *c)
{
	static const struct duration_bounds bounds = {.max_ms = LAG_MAX_MS};
	struct agent_route *r = api_route(c);
	struct route_status st;
	struct kv_err err = {0};
	struct slice exact;
	uint64_t lag = LAG_MS;
	const char *why = NULL;
	char *text;
	size_t n;

	if (r == NULL || !text_arg(c, "lag", &text, &n)) {
		return;
	}
	if (text != NULL &&
	    duration_parse("lag", text, &bounds, &lag, &err) != KV_OK) {
		kv_free(text);
		api_fail(c->q, &err);
		return;
	}
	kv_free(text);
	agent_status(r, &st);
	if (agent_awaits_rejoin(r)) {
		(void)cutover_refuse_before_rejoin(c->api->agent, c->route,
						   &err);
		api_error(c->q, 409, "%s", err.text);
	} else if (agent_runs_back(r)) {
		api_error(c->q, 409,
			  "route %s was cut over: changes at its source are no "
			  "longer copied to its target; wait for the reverse "
			  "route %s-back instead",
			  c->route, c->route);
	} else if (st.phase == ROUTE_CUT) {
		api_error(c->q, 409,
			  "route %s was cut over: changes at its source are no "
			  "longer copied to its target",
			  c->route);
	} else if (web_arg(c->q, "exact", &exact) || !agent_leads(r)
		       ? st.refused == 0 &&
			     agent_has_as_of(r, lag + api_waited_ms(c), &why)
		       : is_within_lag(&st, lag)) {
		api_after_journals(c, answer_up_to_date);
	} else if (why != NULL && api_waited_ms(c) < STANDBY_MS) {
		api_ask_again(c);
	} else if (why != NULL) {
		api_error(c->q, 503, "%s is not known to have caught up: %s",
			  c->route, why);
	} else if (st.looks_for_hidden && st.phase == ROUTE_FOLLOWING &&
		   st.health.level == HEALTH_FINE) {
		api_error(c->q, 503,
			  "%s is still comparing its stores, and may have "
			  "missed changes",
			  c->route);
	} else {
		answer_behind(c, &st);
	}
}

/* ---- from the state file ---- */

struct read_job {
	struct worker_job job;
	const struct agent *agent;
	struct web_request *q;
	int (*read)(struct read_job *j, struct state *st, json_t **out);
	char *route;
	int64_t number;
	const char *list;
	char *text; /* the cursor, or the key */
	size_t n;
	size_t limit;
	enum report_filter filter;
	char *answer; /* made on the worker: a page can be large */
	size_t n_answer;
	struct kv_err err;
};

/* A route whose stores are not open has a row from an earlier run. A route that
 * never ran has none: then the number stays 0. */
static int find_row(struct read_job *j, struct state *st)
{
	struct arena arena = {0};
	struct state_summary *row = NULL;
	int status;

	if (j->number != 0) {
		return KV_OK;
	}
	status = state_summary_of(st, j->route, &arena, &row, &j->err);
	j->number = status == KV_OK && row != NULL ? row->route : 0;
	arena_free(&arena);
	return status;
}

static void read_work(struct worker_job *job)
{
	struct read_job *j = kv_container_of(job, struct read_job, job);
	struct state *st = agent_state(j->agent);
	json_t *object = NULL;

	if (find_row(j, st) == KV_OK && j->read(j, st, &object) == KV_OK) {
		j->answer = api_dump(object, &j->n_answer);
	}
}

static void free_job(struct read_job *j)
{
	kv_free(j->route);
	kv_free(j->text);
	kv_free(j);
}

static void read_done(struct worker_job *job)
{
	struct read_job *j = kv_container_of(job, struct read_job, job);

	if (j->err.status != KV_OK) {
		api_fail(j->q, &j->err);
	} else {
		web_answer(j->q, &(struct web_reply){.status = 200,
						     .type = WEB_JSON,
						     .text = j->answer,
						     .n = j->n_answer});
	}
	free_job(j);
}

/* Reads the state on its worker, then answers. Takes over j->text. */
static void read_state(struct api_call *c, struct agent_route *r,
		       const struct read_job *what)
{
	struct worker *worker = agent_state_worker(c->api->agent);
	struct read_job *j = kv_malloc(sizeof *j);

	*j = *what;
	j->q = c->q;
	j->number = agent_state_number(r);
	j->route = c->route; /* ours from here on */
	c->route = NULL;
	j->agent = c->api->agent;
	if (worker == NULL) {
		api_error(j->q, 503, "the agent is starting or stopping");
		free_job(j);
		return;
	}
	job_submit(worker, &j->job, read_work, read_done);
}

static int read_list(struct read_job *j, struct state *st, json_t **out)
{
	struct report_page p = {.name = j->route,
				.route = j->number,
				.list = j->list,
				.after = j->text,
				.limit = j->limit};

	return report_list(st, &p, out, &j->err);
}

/* A number from 1 to REPORT_PAGE_MAX; 0: the text is none. */
static size_t parse_limit(const char *text)
{
	uint64_t n;

	if (text == NULL) {
		return LIMIT;
	}
	if (!decimal_parse(slice_str(text), &n) || n > REPORT_PAGE_MAX) {
		return 0;
	}
	return n;
}

void api_list(struct api_call *c)
{
	struct agent_route *r = api_route(c);
	struct read_job j = {.read = read_list, .list = c->word};
	char *limit;
	size_t n;

	if (r == NULL || !text_arg(c, "limit", &limit, &n)) {
		return;
	}
	j.limit = parse_limit(limit);
	kv_free(limit);
	if (j.limit == 0) {
		api_error(c->q, 400, "limit: expected a number from 1 to %d",
			  REPORT_PAGE_MAX);
		return;
	}
	if (!text_arg(c, "after", &j.text, &j.n)) {
		return;
	}
	read_state(c, r, &j);
}

static int read_key(struct read_job *j, struct state *st, json_t **out)
{
	struct report_key k = {.name = j->route,
			       .route = j->number,
			       .key = slice_of(j->text, j->n),
			       .filter = j->filter};

	return report_key(st, &k, out, &j->err);
}

void api_key(struct api_call *c)
{
	struct agent_route *r = api_route(c);
	struct read_job j = {.read = read_key};

	if (r == NULL || !text_arg(c, "key", &j.text, &j.n)) {
		return;
	}
	/* "." is the value exactly at the prefix. */
	if (j.text == NULL || (j.text[0] != '/' && strcmp(j.text, ".") != 0)) {
		kv_free(j.text);
		api_error(c->q, 400,
			  "key: expected a key that begins with '/', such as "
			  "?key=%%2Fa%%2Fb");
		return;
	}
	j.filter = report_filter_key(agent_conf(r), slice_of(j.text, j.n));
	read_state(c, r, &j);
}
