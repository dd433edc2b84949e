/* api.h: the paths that the agent answers. One table (api.c) has them all; the
 * handlers are in the files api_*.c.
 *
 *   GET  /                              the page
 *        /livez /healthz /readyz /metrics
 *        /api/v1/status                 the object of `status --json`
 *        /api/v1/routes/NAME            one route of it
 *        /api/v1/routes/NAME/synced?lag=10s                 200 or 503
 *        /api/v1/routes/NAME/recent     what the page plots
 *        /api/v1/routes/NAME/LIST?after=CURSOR&limit=100    a page of a list
 *        /api/v1/routes/NAME/key?key=%2Fa                   one key, explained
 *   POST /api/v1/routes/NAME/ORDER      pause, resume, ...
 *        /api/v1/routes/NAME/cutover    GET reports its progress
 *        /api/v1/failover               the same for several routes
 *        /api/v1/routes/NAME/refill     GET reports its progress
 *        /api/v1/reload, /api/v1/log-level
 *
 * An error is {"error":"what, where and what to do"}. To add a path, write a
 * function and a row.
 */
#ifndef KV_API_H
#define KV_API_H

#include <jansson.h>

#include "agent/admin/web.h"
#include "agent/process/agent.h"
#include "agent/report/metrics.h"
#include "agent/report/report.h"
#include "store/base/text/duration.h"

/* What the handlers see of the agent. */
struct api {
	struct agent *agent;
	bool ready;    /* the configuration is loaded and the state file open */
	bool draining; /* the agent ends */
	struct report_process process;
	const struct conf_listen *admin; /* the section `admin` */
	/* Without a configuration file: process.config is NULL. */
	struct metrics_extra config;
	/* Reads the configuration file again; NULL: there is none. */
	int (*reload)(void *ctx, json_t *answer, struct kv_err *err);
	void *ctx;
};

/* Who may ask for a path. */
enum api_right {
	API_PROBE,  /* free at health.listen: no key, value or error in it */
	API_PAGE,   /* the page, which has no data in it */
	API_READ,   /* shows keys and errors */
	API_COMMAND /* changes something */
};

/* One request, with what its path names. */
struct api_call {
	struct api *api;
	struct web_request *q;
	char *route;	   /* NAME, decoded; NULL: the path has none */
	const char *word;  /* the last part of the path: LIST or ORDER */
	uint64_t began_ms; /* when it arrived; see api_ask_again */
};

struct api_path {
	const char *method;
	const char *path; /* '*' matches one part */
	enum api_right right;
	void (*answer)(struct api_call *c);
};

/* Finds the row for a request. NULL: there is none, and *known says whether the
 * path exists with another method. */
const struct api_path *api_find(const char *method, const char *path,
				bool *known);

/* Answers a request, now or later. */
void api_ask(struct api *api, struct web_request *q);
/* Calls `answer`. Commands that it suggests get the client's options. */
void api_answer(struct api_call *c, void (*answer)(struct api_call *c));

/* ---- for handlers ---- */

/* The text of an object, for kv_free, and its length. Takes over the object.
 * Any thread may call it. */
char *api_dump(json_t *object, size_t *n);
/* Takes over the object. */
void api_json(struct web_request *q, unsigned status, json_t *object);
void api_text(struct web_request *q, unsigned status, const char *text);
void api_error(struct web_request *q, unsigned status, const char *fmt, ...)
    KV_PRINTF(3, 4);
/* Answers with the text of an error, and the HTTP status for its code. */
void api_fail(struct web_request *q, const struct kv_err *err);

/* How long ago the request arrived. */
uint64_t api_waited_ms(const struct api_call *c);
/* Leaves the request open, and calls its handler again soon. */
void api_ask_again(const struct api_call *c);
/* As api_fail, for a command. KV_CANNOT_LOCK means that the agent is taking the
 * lead (agent_ask_for_lead): the command is then repeated for some time. */
void api_fail_command(const struct api_call *c, const struct kv_err *err);

/* The route that the path names. NULL: there is none, and the request has been
 * answered. */
struct agent_route *api_route(struct api_call *c);

/* The JSON object that was sent, a new reference; an empty body is {}. It may
 * have these members (the last one NULL) and no other: a misspelled `dry_run`
 * must not begin a cutover. Those with a '?' after the name are true or false.
 * NULL: the body is wrong, and the request has been answered. */
json_t *api_body(struct web_request *q, const char *const *members);

/* Reads a duration, "1h" or a number of seconds, from the body. If it is
 * missing or null, *ms stays. */
int api_take_time(const json_t *body, const char *name,
		  const struct duration_bounds *bounds, uint64_t *ms,
		  struct kv_err *err) KV_MUSTCHECK;

/* An argument of the query or a part of a path: replaces %XX and adds a NUL.
 * NULL: a '%' is not followed by two digits. */
char *api_decode(struct slice text, size_t *n);

/* Calls `answer`, at a standby after it has read the journals of the routes
 * that the request is about. May take over c->route. */
void api_after_journals(struct api_call *c, void (*answer)(struct api_call *c));

/* The defaults for "quiet" and "timeout" of a switch. */
#define API_QUIET_MS 5000
#define API_SWITCH_MS 60000

void api_page(struct api_call *c);
void api_metrics(struct api_call *c);
void api_status(struct api_call *c);
void api_one_route(struct api_call *c);
void api_synced(struct api_call *c);
void api_recent(struct api_call *c);
void api_list(struct api_call *c);
void api_key(struct api_call *c);
void api_order(struct api_call *c);
void api_limit(struct api_call *c);
void api_cutover(struct api_call *c);
void api_cutover_status(struct api_call *c);
void api_failover(struct api_call *c);
void api_failover_status(struct api_call *c);
void api_refill(struct api_call *c);
void api_refill_status(struct api_call *c);
void api_reload(struct api_call *c);
void api_log_level(struct api_call *c);

#endif /* KV_API_H */
