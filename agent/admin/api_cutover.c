/* api_cutover.c: POST /api/v1/routes/NAME/cutover begins a cutover, and GET
 * reports its progress. No client has to wait for it.
 *
 *   {"back":false,"dry_run":false,"accept":false,"quiet":"5s","timeout":"60s"}
 *   {"with":["B","C"]} these routes switch together with NAME
 *   {"without_mark":true} even if the primary mark is denied
 *   {"freezes":true}   ... and {"frozen":true} when the writers are stopped
 *   {"finish":true,"dry_run":false} ends the way back
 *   {"failover":true,"force":false}
 *   {"rejoin":true,"save":"FILE"}
 *   {"checks_file":true} ... and {"file_seen":"ID"} when that file is complete
 *   {"forget":true}
 */
#include "agent/admin/api.h"
#include "agent/cutover/cutover.h"
#include "agent/report/no_route.h"
#include "store/base/text/json_members.h"

#define TIME_MAX_MS 86400000
#define MARKS_MS 1000 /* see await_marks */

struct finish {
	struct cutover_finish finish;
	struct api *api;
	struct web_request *q;
	char *route;
};

/* The answers of the other routes of its group, by name. */
static json_t *report_peers(struct agent *a, const char *name)
{
	json_t *peers = json_object();

	for (const char *peer = cutover_next_peer(a, name);
	     strcmp(peer, name) != 0; peer = cutover_next_peer(a, peer)) {
		json_object_set_new(peers, peer, report_cutover(a, peer));
	}
	return peers;
}

static void answer_status(struct api *api, struct web_request *q,
			  const char *name)
{
	json_t *answer = report_cutover(api->agent, name);
	struct slice value;

	cutover_heartbeat(api->agent, name);
	if (web_arg(q, "peers", &value)) {
		json_object_set_new(answer, "peers",
				    report_peers(api->agent, name));
	}
	api_json(q, 200, answer);
}

static void finish_done(struct cutover_finish *f)
{
	struct finish *x = kv_container_of(f, struct finish, finish);
	struct agent_route *r = agent_find(x->api->agent, x->route);
	bool refused = f->err.status == KV_REFUSED;

	if (f->err.status != KV_OK && !refused) {
		api_fail(x->q, &f->err);
	} else if (r == NULL) {
		api_error(x->q, 404, "the route no longer exists");
	} else {
		json_t *object = report_cutover(x->api->agent, x->route);
		char *shared = cutover_warning_at_finish(r);
		char text[2 * KV_ERR_TEXT_MAX];
		uint64_t readers = agent_name_readers(
		    r, AGENT_SOURCE, NULL, NULL, false, text, sizeof text);

		report_old_store(object, &f->old);
		json_add_text(object, "shared_target", shared);
		kv_free(shared);
		json_add_text(object, "left_behind", readers > 0 ? text : NULL);
		if (refused) {
			json_add_text(object, "error", f->err.text);
		}
		api_json(x->q, refused ? 409 : 200, object);
	}
	kv_free(x->route);
	kv_free(x);
}

static void finish(struct api_call *c, struct agent_route *r,
		   const json_t *body)
{
	struct finish *x = kv_calloc(1, sizeof *x);
	struct kv_err err = {0};

	x->api = c->api;
	x->q = c->q;
	x->finish.done = finish_done;
	x->finish.accept = json_flag_of(body, "accept");
	x->finish.dry_run = json_flag_of(body, "dry_run");
	x->finish.waited_ms = api_waited_ms(c);
	x->route = c->route; /* ours from here on */
	c->route = NULL;
	if (agent_finish_cutover(r, &x->finish, &err) != KV_OK) {
		api_fail_command(c, &err);
		kv_free(x->route);
		kv_free(x);
	}
}

/* Adds the routes of "with" to the one that is in `routes`. */
static int take_others(struct agent *a, const json_t *with,
		       enum cutover_kind kind, struct agent_route **routes,
		       size_t *n, struct kv_err *err)
{
	if (with == NULL || json_is_null(with)) {
		return KV_OK;
	}
	if (!json_is_array(with) ||
	    json_array_size(with) >= CUTOVER_GROUP_MAX ||
	    kind != CUTOVER_PLANNED) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "with: expected up to %d names of routes, and "
			       "only for a cutover",
			       CUTOVER_GROUP_MAX - 1);
	}
	for (size_t i = 0; i < json_array_size(with); i++) {
		const char *name = json_string_value(json_array_get(with, i));

		routes[*n] = name == NULL ? NULL : agent_find(a, name);
		if (routes[(*n)++] == NULL) {
			return no_route_in_agent(a, name == NULL ? "" : name,
						 err);
		}
	}
	return KV_OK;
}

static enum cutover_kind kind_of(const json_t *body)
{
	if (json_flag_of(body, "forget")) {
		return CUTOVER_FORGET;
	}
	if (json_flag_of(body, "rejoin")) {
		return CUTOVER_REJOIN;
	}
	return json_flag_of(body, "failover") ? CUTOVER_FAILOVER
					      : CUTOVER_PLANNED;
}

/* With `ha`, another agent may just have made the rejoin that a route seems to
 * await. So the keeper gets a moment to read the marks before a cutover is
 * refused. KV_CANNOT_LOCK: the request is to be repeated. */
static int await_marks(struct agent_route **routes, size_t n,
		       struct kv_err *err)
{
	int status = KV_OK;

	for (size_t i = 0; i < n; i++) {
		if (agent_conf(routes[i])->ha_ttl_ms != 0 &&
		    agent_awaits_rejoin(routes[i])) {
			keeper_wake_route(routes[i]);
			status = kv_fail(err, KV_CANNOT_LOCK,
					 "the primary marks are being read");
		}
	}
	return status;
}

static int begin(const struct api_call *c, struct agent_route *r,
		 const json_t *body, struct kv_err *err)
{
	struct agent *a = c->api->agent;
	struct agent_route *routes[CUTOVER_GROUP_MAX] = {r};
	size_t n = 1;
	static const struct duration_bounds bounds = {.max_ms = TIME_MAX_MS};
	struct cutover_order o = {.back = json_flag_of(body, "back"),
				  .dry_run = json_flag_of(body, "dry_run"),
				  .freezes = json_flag_of(body, "freezes"),
				  .accept = json_flag_of(body, "accept"),
				  .quiet_ms = API_QUIET_MS,
				  .timeout_ms = API_SWITCH_MS};
	const json_t *save = json_object_get(body, "save");
	int status = api_take_time(body, "quiet", &bounds, &o.quiet_ms, err);

	o.kind = kind_of(body);
	o.is_named_failover =
	    o.kind == CUTOVER_FORGET && json_flag_of(body, "failover");
	o.without_mark = json_flag_of(body, "without_mark");
	o.force = json_flag_of(body, "force");
	o.save = json_string_value(save);
	o.checks_file = json_flag_of(body, "checks_file");
	if (save != NULL && !json_is_null(save) &&
	    (o.save == NULL || o.save[0] != '/')) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "save: expected an absolute path");
	}
	if (status == KV_OK) {
		status =
		    api_take_time(body, "timeout", &bounds, &o.timeout_ms, err);
	}
	if (status == KV_OK) {
		status = take_others(a, json_object_get(body, "with"), o.kind,
				     routes, &n, err);
	}
	/* The client waits for the answer only as long as its timeout. */
	if (status == KV_OK && o.kind == CUTOVER_PLANNED &&
	    api_waited_ms(c) < KV_MIN(MARKS_MS, o.timeout_ms / 2)) {
		status = await_marks(routes, n, err);
	}
	return status == KV_OK ? agent_cutover(routes, n, &o, err) : status;
}

void api_cutover(struct api_call *c)
{
	static const char *const members[] = {
	    "back?",	     "dry_run?", "freezes?",	 "accept?",
	    "quiet",	     "timeout",	 "frozen?",	 "finish?",
	    "failover?",     "force?",	 "rejoin?",	 "save",
	    "forget?",	     "with",	 "checks_file?", "file_seen",
	    "without_mark?", NULL};
	struct agent_route *r = api_route(c);
	json_t *body = r == NULL ? NULL : api_body(c->q, members);
	struct kv_err err = {0};

	if (body == NULL) {
		return;
	}
	if (json_flag_of(body, "finish") &&
	    json_array_size(json_object_get(body, "with")) > 0) {
		api_error(c->q, 400, "with: finish one route at a time");
	} else if (json_flag_of(body, "finish")) {
		finish(c, r, body);
	} else if (json_flag_of(body, "frozen")) {
		cutover_frozen(c->api->agent, c->route);
		answer_status(c->api, c->q, c->route);
	} else if (json_object_get(body, "file_seen") != NULL) {
		cutover_file_seen(c->api->agent, c->route,
				  json_text_of(body, "file_seen"));
		answer_status(c->api, c->q, c->route);
	} else if (begin(c, r, body, &err) != KV_OK) {
		api_fail_command(c, &err);
	} else {
		answer_status(c->api, c->q, c->route);
	}
	json_decref(body);
}

void api_cutover_status(struct api_call *c)
{
	/* A reload that removes the route ends its cutover, which says so. */
	if (cutover_status(c->api->agent, c->route) != NULL ||
	    api_route(c) != NULL) {
		answer_status(c->api, c->q, c->route);
	}
}
