/* api.c: the table of paths, and what all handlers need. */
#include "agent/admin/api.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/report/no_route.h"
#include "conf/suggest.h"
#include "store/base/text/err_text.h"
#include "store/base/text/percent.h"
#include "store/base/text/shown.h"
#include "store/internal/login_retry.h"

#define AGAIN_MS 20
#define LEAD_MS 20000 /* less than the default timeout of `ctl` */

/* ---- answers ---- */

struct dump {
	char *text;
	size_t n;
	size_t cap;
};

static int dump_cb(const char *more, size_t n, void *ctx)
{
	struct dump *d = ctx;

	mem_grow((void **)&d->text, &d->cap, d->n + n, 1);
	memcpy(d->text + d->n, more, n);
	d->n += n;
	return 0;
}

char *api_dump(json_t *object, size_t *n)
{
	struct dump d = {0};
	int failed = json_dump_callback(object, dump_cb, &d, JSON_COMPACT);

	POST(failed == 0);
	(void)dump_cb("\n", 1, &d);
	json_decref(object);
	*n = d.n;
	return d.text;
}

void api_json(struct web_request *q, unsigned status, json_t *object)
{
	size_t n;
	char *text = api_dump(object, &n);

	web_answer(
	    q, &(struct web_reply){
		   .status = status, .type = WEB_JSON, .text = text, .n = n});
}

void api_text(struct web_request *q, unsigned status, const char *text)
{
	web_answer(q, &(struct web_reply){.status = status,
					  .type = "text/plain; charset=utf-8",
					  .text = kv_strdup(text),
					  .n = strlen(text)});
}

void api_error(struct web_request *q, unsigned status, const char *fmt, ...)
{
	char text[KV_ERR_TEXT_MAX];
	json_t *object = json_object();
	va_list args;

	va_start(args, fmt);
	err_text_format(text, fmt, args);
	va_end(args);
	json_add_text(object, "error", text);
	api_json(q, status, object);
}

void api_fail(struct web_request *q, const struct kv_err *err)
{
	unsigned status = 503;

	switch (err->status) {
	case KV_BAD_ARGUMENT:
		status = 400;
		break;
	case KV_KEY_NOT_FOUND:
		status = 404;
		break;
	case KV_REFUSED:
		status = 409;
		break;
	default:
		break;
	}
	api_error(q, status, "%s", err->text);
}

/* ---- health ---- */

static void livez(struct api_call *c)
{
	api_text(c->q, 200, "ok\n");
}

static void readyz(struct api_call *c)
{
	if (c->api->draining) {
		api_text(c->q, 503, "stopping\n");
	} else if (!c->api->ready) {
		api_text(c->q, 503, "starting\n");
	} else {
		api_text(c->q, 200, "ok\n");
	}
}

/* ---- the table ---- */

#define ROUTE "/api/v1/routes/*"

/* clang-format off */
static const struct api_path paths[] = {
	{"GET", "/livez", API_PROBE, livez},
	{"GET", "/healthz", API_PROBE, livez},
	{"GET", "/readyz", API_PROBE, readyz},
	{"GET", "/metrics", API_PROBE, api_metrics},
	{"GET", "/", API_PAGE, api_page},
	{"GET", "/api/v1/status", API_READ, api_status},
	{"GET", ROUTE, API_READ, api_one_route},
	{"GET", ROUTE "/synced", API_READ, api_synced},
	{"GET", ROUTE "/recent", API_READ, api_recent},
	{"GET", ROUTE "/conflicts", API_READ, api_list},
	{"GET", ROUTE "/quarantine", API_READ, api_list},
	{"GET", ROUTE "/foreign", API_READ, api_list},
	{"GET", ROUTE "/held", API_READ, api_list},
	{"GET", ROUTE "/differences", API_READ, api_list},
	{"GET", ROUTE "/replaced", API_READ, api_list},
	{"GET", ROUTE "/key", API_READ, api_key},
	{"GET", ROUTE "/cutover", API_READ, api_cutover_status},
	{"POST", ROUTE "/cutover", API_COMMAND, api_cutover},
	{"GET", ROUTE "/refill", API_READ, api_refill_status},
	{"POST", ROUTE "/refill", API_COMMAND, api_refill},
	{"POST", ROUTE "/pause", API_COMMAND, api_order},
	{"POST", ROUTE "/resume", API_COMMAND, api_order},
	{"POST", ROUTE "/reconcile", API_COMMAND, api_order},
	{"POST", ROUTE "/verify", API_COMMAND, api_order},
	{"POST", ROUTE "/release", API_COMMAND, api_order},
	{"POST", ROUTE "/cancel", API_COMMAND, api_order},
	{"POST", ROUTE "/limit", API_COMMAND, api_limit},
	{"GET", "/api/v1/failover", API_READ, api_failover_status},
	{"POST", "/api/v1/failover", API_COMMAND, api_failover},
	{"POST", "/api/v1/reload", API_COMMAND, api_reload},
	{"POST", "/api/v1/log-level", API_COMMAND, api_log_level},
};
/* clang-format on */

/* Is it a path of this row? */
static bool matches(const char *row, const char *path)
{
	while (*row != '\0') {
		if (*row == '*') {
			size_t n = strcspn(path, "/");

			if (n == 0) {
				return false;
			}
			path += n;
			row++;
		} else if (*row++ != *path++) {
			return false;
		}
	}
	return *path == '\0';
}

const struct api_path *api_find(const char *method, const char *path,
				bool *known)
{
	*known = false;
	if (strcmp(method, "HEAD") == 0) {
		method = "GET";
	}
	for (size_t i = 0; i < KV_COUNT(paths); i++) {
		if (matches(paths[i].path, path)) {
			*known = true;
			if (strcmp(paths[i].method, method) == 0) {
				return &paths[i];
			}
		}
	}
	return NULL;
}

char *api_decode(struct slice text, size_t *n)
{
	char *out = kv_malloc(text.n + 1);

	if (!percent_decode(text, out, text.n + 1, n)) {
		kv_free(out);
		return NULL;
	}
	return out;
}

/* Takes the name of the route out of the path, or from ?route=NAME: a browser
 * cannot send a path with "." or ".." in it. */
static bool take_route(struct api_call *c, const char *row, const char *path)
{
	const char *star = strchr(row, '*');
	struct slice name;
	size_t n = 0;

	if (star == NULL) {
		return true;
	}
	path += star - row;
	if (!web_arg(c->q, "route", &name)) {
		name = slice_of(path, strcspn(path, "/"));
	}
	c->route = api_decode(name, &n);
	return c->route != NULL && strlen(c->route) == n;
}

/* The options with which the client has selected this agent, for kv_free. NULL
 * if it sent none that can be shown. */
static char *client_options(const struct web_request *q)
{
	const char *header = web_header(q, SUGGEST_HEADER);
	char *options;
	size_t n = 0;

	if (header == NULL) {
		return NULL;
	}
	options = api_decode(slice_str(header), &n);
	if (options != NULL && (options[0] != ' ' || n >= SUGGEST_MAX)) {
		kv_free(options);
		return NULL;
	}
	return options;
}

void api_answer(struct api_call *c, void (*answer)(struct api_call *c))
{
	/* The headers are gone when the listener has closed. */
	char *options = c->api->draining ? NULL : client_options(c->q);
	bool only_files =
	    options != NULL && web_header(c->q, SUGGEST_FILES_HEADER) != NULL;

	suggest_for_client((struct suggest_client){
	    .options = options, .names_only_files = only_files});
	answer(c);
	suggest_for_client((struct suggest_client){0});
	kv_free(options);
}

static void ask(struct api *api, struct web_request *q, uint64_t began_ms)
{
	struct api_call c = {.api = api, .q = q, .began_ms = began_ms};
	const char *path = web_path(q);
	bool known;
	const struct api_path *row = api_find(web_method(q), path, &known);

	if (row == NULL && known) {
		api_error(q, 405, "method not allowed for this path");
	} else if (row == NULL || !take_route(&c, row->path, path)) {
		api_error(q, 404, "no such path");
	} else if (row->right == API_COMMAND &&
		   (!api->ready || api->draining)) {
		api_error(q, 503, "the agent is %s; try again later",
			  api->draining ? "stopping" : "starting");
	} else {
		c.word = strrchr(row->path, '/') + 1;
		if (row->answer == api_status || row->answer == api_one_route ||
		    row->answer == api_list || row->answer == api_key) {
			api_after_journals(&c, row->answer);
		} else {
			api_answer(&c, row->answer);
		}
	}
	kv_free(c.route);
}

void api_ask(struct api *api, struct web_request *q)
{
	if (strcmp(web_method(q), "POST") == 0) {
		login_retry_request();
	}
	ask(api, q, sched_now(agent_sched(api->agent)));
}

uint64_t api_waited_ms(const struct api_call *c)
{
	return sched_now(agent_sched(c->api->agent)) - c->began_ms;
}

struct again {
	struct sched_timer timer;
	struct api_call call;
};

static void again_fire(struct sched_timer *t)
{
	struct again *a = kv_container_of(t, struct again, timer);

	if (a->call.api->draining) {
		api_error(a->call.q, 503, "the agent is stopping");
	} else {
		ask(a->call.api, a->call.q, a->call.began_ms);
	}
	kv_free(a);
}

void api_ask_again(const struct api_call *c)
{
	struct again *a = kv_malloc(sizeof *a);

	*a = (struct again){.timer.fire = again_fire, .call = *c};
	sched_timer_start(agent_sched(c->api->agent), &a->timer, AGAIN_MS);
}

void api_fail_command(const struct api_call *c, const struct kv_err *err)
{
	if (err->status != KV_CANNOT_LOCK) {
		api_fail(c->q, err);
	} else if (api_waited_ms(c) < LEAD_MS) {
		api_ask_again(c);
	} else {
		api_error(
		    c->q, 503,
		    "the command was not carried out: %.400s; repeat it "
		    "when that is resolved or, with ha, run it at the leader",
		    err->text);
	}
}

struct agent_route *api_route(struct api_call *c)
{
	struct agent_route *r = agent_find(c->api->agent, c->route);
	char word[SHOWN_MAX];

	if (r == NULL && agent_may_add_way_back(c->api->agent, c->route)) {
		api_error(c->q, 503,
			  "no route named %s yet: its original route is "
			  "starting",
			  shown_word(c->route, word));
	} else if (r == NULL && c->api->ready) {
		struct kv_err err;

		(void)no_route_in_agent(c->api->agent, c->route, &err);
		api_error(c->q, 404, "%s", err.text);
	} else if (r == NULL) {
		api_error(c->q, 404, "no route named %s: the agent is starting",
			  shown_word(c->route, word));
	}
	return r;
}
