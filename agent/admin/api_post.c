/* api_post.c: commands. Each body is a JSON object.
 *
 *   api_order --agent_command--> saved --> order_done: {"ok":true,"route":{}}
 */
#include <stdio.h>
#include <stdlib.h>

#include "agent/admin/api.h"
#include "agent/context/text/topic.h"
#include "store/base/log.h"
#include "store/base/text/decimal.h"
#include "store/base/text/duration.h"
#include "store/base/text/shown.h"

#define PAUSE_MAX_MS UINT64_C(315360000000) /* ten years */

/* Finds the member in the list. NULL: it is not there. */
static const char *find_member(const char *const *members, const char *name)
{
	size_t n = strlen(name);

	while (*members != NULL &&
	       (strncmp(*members, name, n) != 0 ||
		((*members)[n] != '\0' && (*members)[n] != '?'))) {
		members++;
	}
	return *members;
}

/* False: a member is unknown or of another type, and the request has been
 * answered. */
static bool check_members(struct web_request *q, json_t *object,
			  const char *const *members)
{
	char word[SHOWN_MAX];
	const char *name;
	json_t *value;

	json_object_foreach(object, name, value)
	{
		const char *member = find_member(members, name);

		if (member == NULL) {
			api_error(q, 400, "unknown field %s",
				  shown_word(name, word));
			return false;
		}
		if (member[strlen(name)] == '?' && !json_is_boolean(value) &&
		    !json_is_null(value)) {
			api_error(q, 400, "%s: expected true or false", name);
			return false;
		}
	}
	return true;
}

json_t *api_body(struct web_request *q, const char *const *members)
{
	struct slice body = web_body(q);
	json_t *object;

	if (body.n == 0) {
		return json_object();
	}
	object = json_loadb((const char *)body.p, body.n, 0, NULL);
	if (!json_is_object(object)) {
		json_decref(object);
		api_error(q, 400, "the body is not a JSON object");
		return NULL;
	}
	if (!check_members(q, object, members)) {
		json_decref(object);
		return NULL;
	}
	return object;
}

void api_reload(struct api_call *c)
{
	json_t *answer =
	    json_pack("{s:b, s:{}, s:{}}", "ok", 1, "routes", "store_change");
	struct kv_err err = {0};

	if (c->api->reload == NULL) {
		api_error(c->q, 400,
			  "this agent runs without a configuration file");
	} else if (c->api->reload(c->api->ctx, answer, &err) != KV_OK) {
		api_fail(c->q, &err);
	} else {
		api_json(c->q, 200, json_incref(answer));
	}
	json_decref(answer);
}

void api_log_level(struct api_call *c)
{
	static const char *const members[] = {"level", NULL};
	json_t *body = api_body(c->q, members);
	const char *text = json_string_value(json_object_get(body, "level"));
	enum log_level level;
	struct kv_err err = {0};

	if (body == NULL) {
		return;
	}
	if (text == NULL) {
		api_error(
		    c->q, 400,
		    "expected {\"level\":\"debug\"}, info, warn or error");
	} else if (conf_log_level(text, &level, &err) != KV_OK) {
		api_fail(c->q, &err);
	} else {
		topic_set_log_level(level);
		LOG_INFO("log level changed", LOG_S("level", text));
		api_json(c->q, 200, json_pack("{s:b}", "ok", 1));
	}
	json_decref(body);
}

/* Answers that it is done, with the route's status. `r` may be NULL. */
static void answer_route(const struct api *api, struct web_request *q,
			 const struct agent_route *r)
{
	json_t *object = json_object();

	json_add_bool(object, "ok", true);
	if (r != NULL) {
		json_object_set_new(object, "route",
				    report_route(api->agent, r, &api->process));
	}
	api_json(q, 200, object);
}

/* ---- limits ---- */

/* Takes a limit from the body. It may be missing; 0: no limit. */
static int take_limit(json_t *body, const char *name, struct conf_route *to,
		      uint64_t *limit, struct kv_err *err)
{
	json_t *value = json_object_get(body, name);
	const char *text = json_string_value(value);
	char number[32];

	if (value == NULL) {
		return KV_OK;
	}
	if (json_is_integer(value)) {
		(void)snprintf(number, sizeof number, "%" JSON_INTEGER_FORMAT,
			       json_integer_value(value));
		text = number;
	}
	if (text != NULL && strcmp(text, "0") == 0) {
		*limit = 0;
		return KV_OK;
	}
	return conf_route_set(to, name, text == NULL ? "" : text, err);
}

/* The route's limits, with those of the body in their place. */
static int take_limits(json_t *body, const struct agent_route *r,
		       struct conf_route *to, struct kv_err *err)
{
	to->max_writes = agent_conf(r)->max_writes;
	to->max_bytes = agent_conf(r)->max_bytes;
	if (take_limit(body, "max_writes", to, &to->max_writes, err) != KV_OK) {
		return err->status;
	}
	return take_limit(body, "max_bytes", to, &to->max_bytes, err);
}

/* Limits the direction that runs. A switched route also keeps the limits
 * itself, for a rejoin or a switch back. */
static int limit_route(struct agent *a, struct agent_route *r, json_t *body,
		       struct kv_err *err)
{
	struct agent_route *running =
	    agent_find_running(a, agent_conf(r)->name);
	struct conf_route own = {0}, of_running = {0};

	if (take_limits(body, r, &own, err) != KV_OK ||
	    take_limits(body, running, &of_running, err) != KV_OK ||
	    agent_ask_for_lead(running, false, err) != KV_OK) {
		return err->status;
	}
	agent_limit(r, own.max_writes, own.max_bytes);
	agent_limit(running, of_running.max_writes, of_running.max_bytes);
	return KV_OK;
}

/* {"max_writes":500,"max_bytes":"1M"} */
void api_limit(struct api_call *c)
{
	static const char *const members[] = {"max_writes", "max_bytes", NULL};
	struct agent_route *r = api_route(c);
	json_t *body = r == NULL ? NULL : api_body(c->q, members);
	struct kv_err err = {0};

	if (body == NULL) {
		return;
	}
	if (json_object_size(body) == 0) {
		api_error(c->q, 400,
			  "expected {\"max_writes\":500}, "
			  "{\"max_bytes\":\"1M\"} or both; 0 means no limit");
	} else if (limit_route(c->api->agent, r, body, &err) != KV_OK) {
		api_fail_command(c, &err);
	} else {
		answer_route(c->api, c->q, r);
	}
	json_decref(body);
}

/* ---- orders to a route ---- */

struct order {
	struct agent_command command;
	struct api_call call; /* owns the name of the route */
};

static const struct {
	const char *word;
	enum route_order order;
} orders[] = {
    {"pause", ROUTE_ORDER_PAUSE},	  {"resume", ROUTE_ORDER_RESUME},
    {"reconcile", ROUTE_ORDER_RECONCILE}, {"release", ROUTE_ORDER_RELEASE},
    {"verify", ROUTE_ORDER_VERIFY},	  {"cancel", ROUTE_ORDER_CANCEL},
};

static void free_order(struct order *o)
{
	kv_free(o->call.route);
	kv_free(o);
}

static void order_done(struct agent_command *command)
{
	struct order *o = kv_container_of(command, struct order, command);
	struct agent_route *r = agent_find(o->call.api->agent, o->call.route);

	/* The lead was lost meanwhile. Every command may be repeated, and a
	 * pause has seen to that itself. */
	if (command->err.status != KV_OK && r != NULL && !agent_leads(r) &&
	    command->order != ROUTE_ORDER_PAUSE) {
		command->err.status = KV_CANNOT_LOCK;
	}
	if (command->err.status == KV_CANNOT_LOCK) {
		api_fail_command(&o->call, &command->err); /* tries again */
	} else if (command->err.status != KV_OK) {
		LOG_WARN("command refused", LOG_S("route", o->call.route),
			 LOG_S("reason", command->err.text));
		api_fail_command(&o->call, &command->err);
	} else {
		answer_route(o->call.api, o->call.q, r);
	}
	free_order(o);
}

int api_take_time(const json_t *body, const char *name,
		  const struct duration_bounds *bounds, uint64_t *ms,
		  struct kv_err *err)
{
	const json_t *value = json_object_get(body, name);
	const char *text = json_string_value(value);
	char number[32];

	if (value == NULL || json_is_null(value)) {
		return KV_OK;
	}
	if (json_is_number(value)) {
		(void)snprintf(number, sizeof number, "%.3f",
			       json_number_value(value));
		text = number;
	}
	return duration_parse(name, text == NULL ? "" : text, bounds, ms, err);
}

/* {"for":"1h"}: how long a pause lasts. */
static int take_for(struct order *o, const json_t *body, struct kv_err *err)
{
	static const struct duration_bounds bounds = {.min_ms = 1,
						      .max_ms = PAUSE_MAX_MS};
	uint64_t now = sched_wall(agent_sched(o->call.api->agent)), ms = 0;
	int status = api_take_time(body, "for", &bounds, &ms, err);

	o->command.until_ms = status == KV_OK && ms != 0 ? now + ms : 0;
	return status;
}

/* {"hold":"ID"}, as the status has it. */
static int take_hold(struct order *o, json_t *value, struct kv_err *err)
{
	const char *text = json_string_value(value);

	if (!decimal_parse(slice_str(text), &o->command.hold) ||
	    o->command.hold == 0) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "hold: expected the ID that the route's status shows, "
		    "such as \"7524983\"");
	}
	return KV_OK;
}

static int fill_order(struct order *o, const char *word, json_t *body,
		      struct kv_err *err)
{
	size_t i = 0;

	while (strcmp(orders[i].word, word) != 0) {
		i++;
		PRE(i < KV_COUNT(orders));
	}
	o->command.order = orders[i].order;
	o->command.done = order_done;
	if (o->command.order == ROUTE_ORDER_PAUSE) {
		return take_for(o, body, err);
	}
	if (o->command.order == ROUTE_ORDER_RELEASE) {
		return take_hold(o, json_object_get(body, "hold"), err);
	}
	return KV_OK;
}

void api_order(struct api_call *c)
{
	static const char *const members[] = {"for", "hold", NULL};
	struct agent_route *r = api_route(c);
	json_t *body = r == NULL ? NULL : api_body(c->q, members);
	struct order *o;
	struct kv_err err = {0};

	if (body == NULL) {
		return;
	}
	o = kv_calloc(1, sizeof *o);
	o->call = *c;
	c->route = NULL;
	if (fill_order(o, c->word, body, &err) != KV_OK ||
	    agent_command(r, &o->command, &err) != KV_OK) {
		api_fail_command(c, &err);
		free_order(o);
	} else {
		LOG_INFO("command", LOG_S("route", agent_conf(r)->name),
			 LOG_S("command", c->word));
	}
	json_decref(body);
}
